"""Each command has a Python function, a group in the help, and the same budgets."""

import keyword
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from urllib.request import ProxyHandler, build_opener

import pytest

import sim
from sim.experiment.running.budget import Budget, parse_budget, sequential_budget
from sim.ui.cli import app
from sim.ui.cli.commands import COMMANDS
from tests.ui.cli.command import CachingRunner

SHOP = """\
run: {duration: 4s, warmup: 1s, replications: 2}
services: {api: {cpu: 10ms}}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1m30s}}
variants: {one: {}, two: {services.api.instances: 2}}
expect: [mean < 1s]
"""


@pytest.fixture(autouse=True)
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("shop.yaml").write_text(SHOP)


def test_each_command_has_a_function_and_a_group() -> None:
    assert all(callable(getattr(sim, f"{name}_" if keyword.iskeyword(name) else name)) for name in COMMANDS)
    assert not {"list", "format"} & {*sim.__all__}
    text = CachingRunner().invoke(app, ["--help"]).output
    assert text.index("Search") < text.index("advise") < text.index("Scenario files") < text.index("upgrade")


def test_the_functions_for_files() -> None:
    assert sim.load(sim.new("cart")).name == "cart"
    with pytest.raises(sim.DsimError, match="already exists"):
        sim.new("cart")
    assert "cart" in [entry["scenario"] for entry in sim.list(".")]
    assert "crash" in [entry["name"] for entry in sim.list("faults")]
    assert [str(change) for change in sim.diff("shop.yaml", variant="two")] == ["services.api.instances: not set → 2"]
    assert [change.new for change in sim.diff("shop.yaml", sim.load("shop.yaml", ["services.api.cpu=1ms"]))] == ["1ms"]
    assert sim.upgrade("shop.yaml") == {Path("shop.yaml"): []}
    assert sim.format("shop.yaml", check=True) == sim.format("shop.yaml")
    assert Path("shop.yaml").read_text("utf-8") == SHOP.replace("1m30s", "90s")


@pytest.mark.slow
def test_the_functions_for_the_page(capsys: pytest.CaptureFixture[str]) -> None:
    assert "dsim report shop.yaml" in sim.report("shop.yaml", workers=1).read_text("utf-8")
    with sim.play("shop.yaml", browser=False) as server:
        try:
            with build_opener(ProxyHandler({})).open(capsys.readouterr().out.split()[-1]) as page:
                assert page.status == 200
        finally:
            server.terminate()


def test_budgets_have_three_units() -> None:
    assert [parse_budget(text) for text in ("200runs", "2min", "5x")] == [Budget(runs=200), Budget(120), Budget(work=5)]
    assert parse_budget("200", is_unit_optional=True) == Budget(runs=200)
    assert sequential_budget("2x", 20).for_sequential_test(3) == Budget(120, replications=20)
    for text in ("200", "0runs", "1.5runs", "runs", "-1s", "", "9" * 5000 + "runs"):
        with pytest.raises(sim.DsimError, match="budget: got"):
            parse_budget(text)


@pytest.mark.slow
def test_check_and_lint_count_runs() -> None:
    checked = sim.check("shop.yaml", budget="8runs", workers=1)
    assert (checked.status, [judgement.runs for judgement in checked.judged]) == ("holds", [4, 4])
    with pytest.raises(sim.DsimError, match="at least 4runs"):
        sim.check("shop.yaml", budget="3runs")
    assert sim.lint("shop.yaml", rules=["single_replica"], budget="1run", workers=1).not_tried
    assert sim.lint("shop.yaml", rules=["single_replica"], budget="50runs", workers=1).findings


@pytest.mark.parametrize("seconds", [1, 50, 100, 200])
@pytest.mark.parametrize(
    "search, arguments",
    [("rank", ["mean"]), ("break_", []), ("advise", ["mean < 11ms", "services.api.instances=1..9"])],
)
def test_searches_end_at_a_wall_time(
    search: str, arguments: Any, seconds: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The clock advances by a second whenever it is read, which every run does."""
    clock = count()
    monkeypatch.setattr("sim.search.budget.time", SimpleNamespace(perf_counter=lambda: next(clock)))
    found = getattr(sim, search)("shop.yaml", *arguments, budget=f"{seconds}s", workers=1)
    assert 0 < found.runs <= max(seconds, 8) and found.sentences
    assert seconds > 1 or "within this budget" in found.sentences[0]
