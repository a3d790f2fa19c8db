"""Every module, exported name and documented name of the releases is still there."""

from __future__ import annotations

import math
from dataclasses import replace
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

import sim
from sim.answer import metrics
from sim.answer.without_effect import without_effect
from sim.core.statistics import Estimate
from sim.report import Comparison

HERE = Path(__file__).parent
IDLE_HEDGE = """
run: {duration: 1s, replications: 2}
services: {api: {io: 5ms}}
traffic: {users: {to: api, arrivals: constant(10/s), timeout: 100ms, hedge: {after: 1s}}}
"""


def test_released_modules_keep_their_exported_names() -> None:
    missing = []
    for line in (HERE / "exports.txt").read_text("utf-8").splitlines():
        module, _, name = line.partition(" ")
        if not (hasattr(import_module(module), name) if name else find_spec(module)):
            missing.append(line)
    assert missing == []


@pytest.mark.parametrize("name", ["instance_hours", "lost_writes"])
def test_a_comparison_takes_extra_measures_by_name_or_in_extras(name: str) -> None:
    estimates = {"base": Estimate(2.0)}
    by_name = Comparison("base", 2, (), (), **{name: estimates})  # type: ignore[arg-type]
    assert by_name == Comparison("base", 2, (), (), extras={name: estimates})
    assert getattr(by_name, name) == by_name.extras[name] == estimates
    assert replace(by_name, caveat="few runs").extras == {name: estimates}
    assert getattr(Comparison("base", 2, (), ()), name) == {}


def test_names_that_the_report_package_offered_without_exporting_them() -> None:
    from sim.experiment.states import States
    from sim.report.states import states_html

    assert (sim.report.States, sim.report.states_html) == (States, states_html)


def test_listed() -> None:
    from sim.forms import listed

    assert listed("abc", "or") == "a, b or c"


def test_metrics() -> None:
    names = ["throughput_per_s", "latency_p99_s", "availability"]
    assert [metrics.kind_of(name) for name in names] == ["rate", "time", "share"]
    assert [metrics.name_of(name) for name in (*names, "other")] == ["throughput", "p99", "availability", "other"]
    assert metrics.unit_of_all("latency_p99_s", [0.0, 2.0, -0.003, math.inf, math.nan]).symbol == "ms"
    differences = sim.load_results(HERE / "results" / "format5").compare().differences
    assert [metrics.meaning_of(entry) for entry in differences] == [entry.meaning for entry in differences] != []


def test_without_effect() -> None:
    scenario = sim.load_text(IDLE_HEDGE, "idle.yaml")
    [sentence] = without_effect(sim.run(scenario), "baseline")
    assert "hedge" in sentence.lower()
    assert without_effect(sim.load_results(HERE / "results" / "format5"), "none") == ()
