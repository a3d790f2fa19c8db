"""The objects that the functions of `sim` return print as their answer."""

import re
import subprocess
from collections.abc import Callable
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any

import pytest

import sim
from tools.reference.api import _returned_class

SYSTEM = """
run: {duration: 8s, warmup: 1s, replications: 2}
services: {web: {instances: 2, cpu: exponential(10ms)}}
traffic: {users: {to: web, arrivals: poisson(50/s), timeout: 1s}}
"""
CRASHES = "failures: {crash: {crash: web-1, mtbf: 1h, mttr: 10s}}"
VARIANTS = """registry: etcd
failures: {crash: {crash: web-1, at: 3s, for: 2s}}
variants: {two: {}, three: {services.web.instances: 3}}
"""
LOAD_TEST = "rate,p50_ms,p99_ms\n20,9,60\n100,14,95\n"
CLAIM = "p50 < 100ms"


def scenario(more: str = "") -> sim.Scenario:
    return sim.load_text(SYSTEM + more, "shop.yaml")


def with_files(function: Callable[..., Any], **texts: str) -> Any:
    """Call a function with temporary files, whose texts are given by suffix."""
    with TemporaryDirectory() as folder:
        for suffix, text in texts.items():
            Path(folder, f"shop.{suffix}").write_text(text, "utf-8")
        return function(*(Path(folder, f"shop.{suffix}") for suffix in texts))


def stopped_page() -> Any:
    with sim.play(scenario(), browser=False) as page:
        return page


CALLS: dict[str, Callable[[], Any]] = {
    "advise": lambda: sim.advise(scenario(), CLAIM, "services.web.instances=1..3", budget=30, workers=1),
    "breaking_points": lambda: sim.break_(scenario(), "availability > 99%", budget=40, workers=1),
    "calibrate": lambda: with_files(sim.calibrate, yaml=SYSTEM, csv=LOAD_TEST),
    "capacity": lambda: sim.capacity(scenario(), CLAIM, budget=20, workers=1),
    "capacity.of": lambda: returned("capacity").of("baseline"),
    "challenge": lambda: sim.challenge("slow-server"),
    "check": lambda: sim.check(scenario(f"expect: [{CLAIM}]"), workers=1),
    "check_prediction": lambda: sim.check_prediction(returned("run"), "p50", "10ms", variant="two"),
    "compare": lambda: sim.compare(returned("run")),
    "events": lambda: returned("run").events("two"),
    "explain": lambda: sim.explain(scenario()),
    "fit": lambda: sim.fit(Path(__file__).parents[2] / "scenarios/traces/compose.yml"),
    "follow": lambda: sim.follow(scenario().resolve("baseline"), lambda *progress: None),
    "grade": lambda: returned("grade_folder").grades[0],
    "grade_folder": lambda: with_files(
        lambda file: returned("challenge").grade_folder(file.parent, workers=1),
        yaml=returned("challenge").starting_text,
    ),
    "least": lambda: sim.least(scenario(), CLAIM, "services.web.instances=1..3", workers=1),
    "lint": lambda: sim.lint(scenario(), budget="4runs", workers=1),
    "load": scenario,
    "play": stopped_page,
    "rank": lambda: sim.rank(scenario(), "mean", budget=40, workers=1),
    "run": lambda: sim.run(scenario(VARIANTS).changed({"run.record": "all"}), workers=1),
    "select": lambda: returned("run").select(fault="crash"),
    "select.breakdown": lambda: returned("run").select().breakdown(),
    "select.long_run": lambda: sim.run(scenario(CRASHES), workers=1).select(),
    "start": lambda: sim.start(scenario()),
    "states": lambda: sim.states(scenario(CRASHES), years=0.01, replications=2),
    "structure": lambda: sim.structure(scenario()),
    "sweep": lambda: sim.sweep(scenario(), {"services.web.instances": [1, 2]}, workers=1),
    "trace": lambda: sim.trace(scenario()),
    "verify": lambda: with_files(sim.verify, yaml=SYSTEM, csv=LOAD_TEST),
    "why": lambda: sim.why(returned("run").only(["two"]))["two"],
}


@cache
def returned(call: str) -> Any:
    return CALLS[call]()


ANSWERS = {
    "capacity": "p50 < 100",
    "capacity.of": "p50 < 100",
    "check": "✓",
    "compare": "better  three",
    "follow": "requests succeeded",
    "run": "Outcome",
    "sweep": "p99",
    "why": "web-1",
}


@pytest.mark.parametrize("call", CALLS)
def test_a_result_prints_as_its_answer(call: str) -> None:
    for text in str(returned(call)), repr(returned(call)):
        assert 10 < len(text) < 5000 and not re.search(r"[A-Z]\w+\(\w+=| at 0x", text), text[:200]
    assert ANSWERS.get(call, "") in str(returned(call))


def test_every_class_that_a_function_returns_is_covered() -> None:
    functions = {name: getattr(sim, name) for name in sim.__all__}
    classes = {name: _returned_class(one) for name, one in functions.items() if hasattr(one, "__globals__")}
    others = set(filter(None, classes.values())) - {classes.get(call) for call in CALLS}
    assert [kind.__name__ for kind in others] == ["MaelstromResult"]  # it needs a program, and has no table
    assert all("__str__" in vars(kind) for kind in others)


def test_a_swept_column_is_plain_text() -> None:
    column = returned("sweep").to_frame()["services.web.instances"]
    assert list(column.map(int) * 30) == [30, 60] and column.apply(float).sum() == 3.0
    assert list(column + " pods") == ["1 pods", "2 pods"] and list(column.replace({"1": "one"})) == ["one", "2"]
    assert column.map({"1": 9, "2": 5}).min() == 5


@pytest.mark.parametrize("in_cell", [True, False])
def test_a_page_is_controlled_like_a_process(
    in_cell: bool, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    pytest.importorskip("anywidget")
    for module in "sim.ui.functions", "sim.ui.notebook.page":
        monkeypatch.setattr(f"{module}.notebook_shell", lambda: SimpleNamespace(execution_count=1))
    monkeypatch.setattr("sim.ui.notebook.page.MIN_SERVED_WAIT_S", 0.01)
    with sim.play(scenario(), browser=in_cell) as page:
        assert hasattr(page, "scenario") == hasattr(page, "changes") == in_cell
        assert page.poll() is page.returncode is None
        with pytest.raises(subprocess.TimeoutExpired):
            page.wait(timeout=0.01)
        assert capsys.readouterr().out.count("is ready at http://") == 1
        page.kill()
        assert page.wait() == page.poll() == page.returncode == 0
