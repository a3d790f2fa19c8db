"""The data that the page draws, computed from runs."""

import json
from dataclasses import replace
from functools import cache
from statistics import fmean

import pytest

from sim.engine.observed.series import Series, SeriesBlock
from sim.ui.page.content.incidents import InstanceOutages
from sim.ui.page.content.structure import Cell
from sim.ui.page.content.time_series import cell_series, traffic_series
from sim.ui.page.content.view_data import SimulatedState, partial_run_json, state_json
from tests.ui.page.seen import WINDOWS, seen

SHORT = {
    "quickstart": {"run.duration": "70s", "run.warmup": "14s"},
    "questions/cache": {"run.duration": "75s"},
    "questions/queue-or-call": {"run.duration": "50s"},
    "questions/canary": {"run.duration": "90s"},
    "questions/daily-peak": {"run.duration": "4h"},
    "database-failover": {"run.duration": "250s"},
}


@cache
def short(name: str, variant: str) -> SimulatedState:
    return seen(name, variant, SHORT[name])


@pytest.mark.parametrize(
    "name, variant",
    [
        ("quickstart", "microservices"),
        ("questions/cache", "redis_cold"),
        ("questions/queue-or-call", "queue"),
        ("questions/canary", "canary"),
        ("questions/daily-peak", "autoscaled"),
        ("database-failover", "machine_dies"),
    ],
)
def test_arrays_of_the_state_json_have_consistent_shapes(name: str, variant: str) -> None:
    simulated = short(name, variant)
    found = state_json(simulated, None, None, None, 10)
    json.dumps(found, allow_nan=False)
    windows = len(found["course"]["starts_s"])
    assert windows == WINDOWS
    for series in ("offered", "good", "late", "failed", "p50_s", "p99_s"):
        assert len(found["course"][series]) == windows
    for series in ("present", "waiting", "busy"):
        assert [len(values) for values in found["cells"][series]] == [windows] * len(simulated.system_layout.cells)
    for row, start_s, end_s in found["down"]:
        assert row < len(simulated.system_layout.rows)
        assert 0.0 <= start_s < end_s <= simulated.model.run.duration_s


def test_the_time_series_adds_up_to_the_measured_totals() -> None:
    simulated = seen("concurrency-models", "goroutines", {"run.duration": "20s", "run.warmup": "4s"})
    run, found = simulated.runs[0], traffic_series(simulated.runs[0].windows, 0.4)
    scopes = [scope for scope in run.scopes if scope.kind == "source"]
    assert len(scopes) == 2
    measured = {name: sum(found[name][10:]) for name in ("offered", "good", "late", "failed")}
    assert measured["offered"] == sum(scope.cohort.offered for scope in scopes)
    assert {name: sum(came[10:]) for name, came in found["each"].items()} == {
        scope.name: scope.cohort.offered for scope in scopes
    }
    answered = sum(scope.throughput_per_s for scope in scopes) * run.measured_s
    assert measured["good"] + measured["late"] == pytest.approx(answered)


def test_a_single_request_is_its_own_median() -> None:
    rare = seen("map-reduce", "one_slow", {"run.duration": "100s", "run.warmup": "0s"})
    found = traffic_series(rare.runs[0].windows, 2.0)
    ended = [sum(counts) for counts in zip(found["good"], found["late"], found["failed"], strict=True)]
    assert set(ended) == {0, 1}
    assert [median is not None for median in found["p50_s"]] == [count == 1 for count in ended]


def test_cells_hold_what_the_gauges_say() -> None:
    simulated = short("quickstart", "microservices")
    run, model = simulated.runs[0], simulated.model
    found = state_json(simulated, None, None, None, 1)["cells"]
    first = round(model.run.warmup_s / model.run.window_s)
    gauges = {gauge.name: gauge for gauge in run.gauges if gauge.kind == "instance"}
    for cell, present, busy in zip(simulated.system_layout.cells, found["present"], found["busy"], strict=True):
        (name,) = cell.instances
        assert fmean(present[first:]) == pytest.approx(gauges[name].in_system_mean, abs=0.02)
        assert fmean(busy[first:]) == pytest.approx(gauges[name].utilization, abs=0.02)


def test_instances_that_are_off_are_not_idle() -> None:
    """Of seven instances in one cell, two run at first: the cell is as busy as they are."""
    simulated = short("questions/daily-peak", "autoscaled")
    run = simulated.runs[0]
    instances = tuple(name for cell in simulated.system_layout.cells for name in cell.instances)
    together = replace(
        simulated.system_layout,
        rows=simulated.system_layout.rows[:1],
        cells=(Cell(0, 0, instances, len(instances) - 2),),
    )
    (busy,) = cell_series(run, together, InstanceOutages(run).spans)["busy"]
    uses = [columns["utilization"][0] for _, columns in run.windows.columns_of_kind("instance")]
    assert busy[0] == pytest.approx(sum(uses) / 2, abs=0.01)


def test_failed_instances_are_distinguished_from_stopped_ones() -> None:
    simulated = short("quickstart", "microservices")
    found = state_json(simulated, None, None, None, 1)
    names = [row.name for row in simulated.system_layout.rows]
    assert found["down"] == [(names.index("app-2"), 60.0, 70.0)]
    assert found["down_cells"] == []
    assert found["shaded"] == [{"name": "app-2 dies", "from_s": 60.0, "to_s": 70.0, "kind": "fault"}]
    found = state_json(short("questions/canary", "canary"), None, None, None, 1)
    assert {kind for *_, kind in found["down_cells"]} == {"off"}
    assert [episode["kind"] for episode in found["shaded"]] == ["release"]
    assert (60.0, "stock-canary-1 is started") in found["events"]
    assert found["down"] == []


def test_a_partial_run_has_the_same_time_series() -> None:
    simulated = seen("concurrency-models", "goroutines", {"run.duration": "25s", "run.warmup": "5s"})
    windows = simulated.runs[0].windows
    sources = next(block for block in windows.blocks if block.kind == "source")
    columns = {name: values[:7] for name, values in sources.columns.items()}
    part = Series(windows.start_s[:7], [SeriesBlock("source", sources.names, columns)])
    whole = partial_run_json(simulated.model, windows)["course"]
    begun = {name: values[:7] if isinstance(values, list) else values for name, values in whole.items()}
    begun["each"] = {name: values[:7] for name, values in whole["each"].items()}
    assert partial_run_json(simulated.model, part) == {"growing": True, "course": begun}


def test_a_machine_that_is_slow_is_marked() -> None:
    simulated = seen("map-reduce", "one_slow", {"run.duration": "50s"})
    rows = [simulated.system_layout.rows[row].name for row, *_ in state_json(simulated, None, None, None, 1)["hurt"]]
    assert rows == ["cluster-7"]
