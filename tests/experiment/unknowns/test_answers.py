"""Every command answers across the unknowns in its first lines."""

import json
from pathlib import Path
from typing import Any

import pytest

import sim
from sim.experiment.running.execution import run_experiments
from sim.search.capacity.unknowns import POINT_EXECUTIONS
from sim.ui.page.html_report.precomputed import PrecomputedReport
from sim.ui.report.commands.capacity import capacity_sentences
from tests.experiment.unknowns.website import SITE, SLEEPING, SYSTEM, site
from tests.ui.cli.command import Command

RANGE = "saturates between 32 and 200 requests/s (most likely 40)"
FEW_WORKERS = "services.web.concurrency.threads.workers=2"


@pytest.fixture(autouse=True)
def _files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in {"site": SITE, "plain": SYSTEM, "sleeping": SLEEPING}.items():
        Path(f"{name}.yaml").write_text(text, "utf-8")


def printed(command: str, *arguments: str) -> str:
    """Return what a command prints, with single spaces between its words."""
    result = Command(command)(*arguments, *([] if command == "explain" else ["--workers", "1"]))
    assert result.exit_code == 0, result.output
    return " ".join(result.stdout.split())


def as_json(command: str, *arguments: str) -> Any:
    return json.loads(printed(command, *arguments, "--json"))


def answer(*arguments: str) -> Any:
    return as_json("run", *arguments)["variants"]["baseline"]


def test_run_leads_with_the_range_and_gives_no_other_limit() -> None:
    text = printed("run", "site.yaml")
    assert (
        text.index(RANGE)
        < text.index("latencies and all other figures are those of the most")
        < text.index("throughput")
    )
    assert "times the recorded load (10/s)" in text
    assert "saturates at" not in text


@pytest.mark.parametrize("override", ["run.load=35%", "recorded.peak=28/s"])
def test_a_recorded_load_is_no_extrapolation(override: str) -> None:
    assert "recorded load" not in printed("run", "site.yaml", "--set", override)


def test_json_has_the_range_and_null_for_no_bound() -> None:
    assert answer("site.yaml")["saturation_per_s"] == pytest.approx({"value": 40, "low": 32, "high": 200})
    assert answer("sleeping.yaml")["saturation_per_s"] == {"value": None, "low": pytest.approx(40), "high": None}


def test_without_unknowns_json_has_no_saturation_load() -> None:
    assert "saturation_per_s" not in answer("plain.yaml")


def test_an_invalid_unknown_is_refused_before_anything_is_written() -> None:
    message = Command("run").refused("site.yaml", "--set", "unknowns.services.db.cores.optimistic=many", "--out", "x")
    assert "got many" in message


def test_compare_says_that_a_verdict_holds() -> None:
    text = printed("compare", "site.yaml", "--change", "services.db.io=2s", "--set", "run.load=80%")
    assert text.index("the verdict holds across the unknowns: worse") < text.index(RANGE) < text.index("Compared with")
    assert "latencies and all other figures are those of the most plausible values" in text


@pytest.mark.slow
def test_compare_says_how_a_verdict_changes_and_why() -> None:
    change = ["--change", "services.web.cores=2", "--replications", "5", "--margin", "20%"]
    found = as_json("compare", "site.yaml", *change)["comparison"]["across_unknowns"]["changed"]
    assert (found["holds"], found["verdict"], found["optimistic"]) == (False, "better", "equal")
    assert found["depends_on"] == ["services.web.cpu_share"]
    assert "depends on whether web is CPU-bound" in found["sentence"]


@pytest.mark.slow
@pytest.mark.usefixtures("short_confirmations")
def test_capacity_leads_with_the_range() -> None:
    found = as_json("capacity", "site.yaml", "p99 < 1s")
    across = found["ranges"]["baseline"]
    assert 16 < across["low"] < 32 and across["low"] < across["value"] < 40 < 150 < across["high"] <= 200
    assert across["value"] == found["variants"][0]["rate_per_s"]
    assert found["answers"][0].startswith("site carries between ")
    assert any("times the recorded load" in note for note in found["notes"])


@pytest.mark.slow
@pytest.mark.usefixtures("short_confirmations")
def test_capacity_without_an_upper_bound_is_an_answer() -> None:
    text = printed("capacity", "sleeping.yaml", "p99 < 1s")
    assert text.startswith("sleeping carries at least 3")
    assert "/s (pessimistic) with p99 < 1s; the data shows no upper bound" in text


@pytest.mark.slow
@pytest.mark.usefixtures("short_confirmations")
def test_capacity_does_not_simulate_huge_loads() -> None:
    scenario = sim.load("sleeping.yaml", ["unknowns.services.web.cpu_share.pessimistic=0.01%"])
    found = sim.capacity(scenario, "p99 < 1s", replications=1, workers=1)
    assert max(point.offered_per_s for point in found.found[0].curve) * 20 < 1.1 * POINT_EXECUTIONS
    assert "no upper bound" in capacity_sentences(found)[0]


@pytest.mark.slow
def test_capacity_over_a_key_leads_with_the_range() -> None:
    over = ["--over", "services.web.instances=1..6", "--set", "run.load=330%", "--set", "run.duration=20s"]
    found = as_json("capacity", "site.yaml", "p99 < 1s", *over)
    assert [found["range"][key] for key in ("low", "value", "high")] == ["1", "3", "4"]
    assert "needs between 1 and 4 (most likely 3)" in found["answer"][0]


@pytest.mark.parametrize("command", [["explain"], ["lint", "--rule", "overload"]])
def test_explain_and_lint_begin_with_what_is_unknown(command: list[str]) -> None:
    text = printed(*command, "site.yaml")
    assert text.index(RANGE) < 50
    assert "Not known: whether web is CPU-bound, how fast web is and how many cores db has." in text


@pytest.mark.slow
def test_notebooks_begin_with_the_range() -> None:
    variants = "variants: {a: {}, b: {services: {db: {io: 2s}}}, c: {}, d: {}}"
    results = sim.run(site("run.load=80%", more=variants), replications=2, workers=1)
    compared = results.compare()._repr_html_()
    for html in (results._repr_html_(), results.only(["a"])._repr_html_(), compared):
        assert html.index(RANGE) < html.index("throughput")
    assert "b: the verdict holds across the unknowns" in compared


def test_the_page_shows_the_range() -> None:
    baked = PrecomputedReport(site(), ["baseline"])
    baked.simulate_variants(lambda groups, finish: run_experiments(groups, finish, 1))
    assert baked.states[0]["point"]["outlook"].startswith(f"It {RANGE}")
