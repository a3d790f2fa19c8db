"""Any scenario key can be corrected, and corrections survive a refit."""

import shutil
from pathlib import Path

import pytest
import yaml

import sim
from sim.core.errors import DsimError
from sim.ui.cli.fit import fit as fit_command
from tests.importers.test_stated_facts import DATA, lambda_traces

COMPOSE = DATA / "refit-forgets.compose.yml"


def refit(folder: Path, source: Path = COMPOSE, **flags) -> dict:
    fit_command([str(source)], out=folder / "o.yaml", force=True, **flags)
    return yaml.safe_load((folder / "o.yaml").read_text("utf-8"))


def test_corrections_survive_until_others_replace_them(tmp_path: Path) -> None:
    changes = ["services.web.instances=3", "services.web.calls.stock.retry={attempts: 2}"]
    first = refit(tmp_path, call=["web=stock"], changes=changes)["services"]
    assert first["web"]["instances"] == 3 and {"call": "stock"} in first["web"]["steps"]
    assert refit(tmp_path)["services"] == first
    refit(tmp_path, no_call=["web=stock"], changes=["services.web.instances=4"])
    web = refit(tmp_path)["services"]["web"]
    assert web["instances"] == 4 and {"call": "stock"} not in web["steps"]


@pytest.mark.parametrize(
    "flags", [{"same": ["stock=web"]}, {"worker": ["stock"]}, {"ignore": ["stock"]}, {"entry": ["stock"]}]
)
def test_each_flag_is_saved(tmp_path: Path, flags: dict) -> None:
    plain, corrected, again = refit(tmp_path), refit(tmp_path, **flags), refit(tmp_path)
    assert plain != corrected and all(corrected[key] == again[key] for key in ("services", "traffic"))


def test_a_value_settles_its_unknown_and_its_question() -> None:
    values = {"services.web.cpu_scale": "50%", "traffic.users.arrivals": "poisson(5/s)", "services.web.replicas": 2}
    fit = sim.fit(COMPOSE, corrections={"set": values})
    tree = yaml.safe_load(fit.text)
    assert "unknowns" not in tree and tree["origins"]["traffic.users.arrivals"]["basis"] == "configured"
    assert "request rate?" not in str(fit.assumptions) and fit.services[0].instances == 2
    assert "poisson(5/s)}  # corrected" in fit.text


@pytest.mark.slow
@pytest.mark.usefixtures("all_agreement_runs")
def test_a_file_corrects_traces(tmp_path: Path) -> None:
    (tmp_path / "traces.json").write_text(lambda_traces(0.02))
    values = "traffic.users.retry: {attempts: 2}, run.seed: 7".replace("users", sim.fit(tmp_path).agreements[0].source)
    (tmp_path / "mine.yaml").write_text(f"corrections: {{set: {{{values}}}}}")
    fit = sim.fit(tmp_path)
    assert "retry: {attempts: 2}" in fit.text and "seed: 7" in fit.text and "no effect" not in str(fit.warnings)


def test_a_load_test_alone_can_be_corrected(tmp_path: Path) -> None:
    refit(tmp_path, DATA / "rate-limit-as-saturation", changes=["traffic.users.timeout=1s"])
    assert refit(tmp_path, DATA / "rate-limit-as-saturation")["traffic"]["users"]["timeout"] == "1s"


def test_an_outdated_correction_is_reported_and_kept(tmp_path: Path) -> None:
    refit(tmp_path, call=["web=stock"], changes=["services.stock.cores=2", "services.web.cores=3"])
    fit = sim.fit(DATA / "unicorn.compose.yml", refit=tmp_path / "o.yaml")
    assert sum("was not applied" in text for text in fit.warnings) == 2
    assert "cores: 3" in fit.text and "services.stock.cores" in fit.corrections


def test_saved_corrections_belong_to_one_scenario(tmp_path: Path) -> None:
    shutil.copy(COMPOSE, tmp_path)
    refit(tmp_path, tmp_path, call=["web=stock"])
    assert "call: stock" not in sim.fit(tmp_path).text


@pytest.mark.parametrize("values, text", [({"services.web.corse": 2}, "cores"), (["a"], "mapping of scenario keys")])
def test_a_wrong_correction_is_refused(values, text: str) -> None:
    with pytest.raises(DsimError, match=text):
        sim.fit(COMPOSE, corrections={"set": values})
