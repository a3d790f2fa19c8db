"""What the language allows fits into the kernel's tables, in time and memory that grow with the size of the system."""

import re
import sys
from pathlib import Path

import numpy as np
import pytest

import sim
from sim.core.compiled.histogram import BINS
from sim.core.errors import DsimError, ScenarioErrors
from sim.engine import simulate
from sim.engine.lowering.lower import build_kernel_tables
from sim.engine.observed.series import Series, SeriesBlock
from sim.engine.tables.histograms import allocate_histograms
from sim.kernel.state.tables import ANNEXED, CAPACITY, STATE, annex, new_state
from sim.model import Instance
from sim.scenario import Scenario, load_text
from sim.scenario.infrastructure.network import MAX_SITES
from sim.scenario.sections import document, topologies

SERVICE = "services: {api: {cpu: 1ms}}\n"
SMALL = "scenario: sizes\nrun: {duration: 2s, replications: 1}\ntraffic: {users: {to: api, arrivals: poisson(9/s)}}\n"
RELEASED_ROWS = {
    1 << 6: "impairment",
    1 << 10: "policy transport group broker",
    1 << 12: "timer queue source",
    1 << 14: "service limit spool replica consumer",
    1 << 16: "step branch edge distribution listing filter cache leader latency link peer epoch",
    1 << 17: "go_channel instance node",
    1 << 18: "stat peer_message",
    1 << 20: "call user channel cell waiter flight outbox pool connection packet proposal message origin bucket task",
    1 << 21: "ready held",
    1 << 22: "heap member",
    1 << 24: "route",
    1 << 25: "arena",
    (1 << 17) + (1 << 20): "armed position",
}


def scenario_of(text: str) -> Scenario:
    return load_text(text, "sizes.yaml")


def test_no_table_is_smaller_than_in_a_release() -> None:
    assert not [name for rows, names in RELEASED_ROWS.items() for name in names.split() if CAPACITY[name] < rows]


def test_the_state_has_room_to_grow() -> None:
    """Else move a table to the annex."""
    assert STATE.itemsize < (2048 - 128) << 20


@pytest.mark.parametrize("has_large_pages", [True, False])
def test_the_annex_keeps_its_last_rows(has_large_pages: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    if not has_large_pages:
        monkeypatch.delattr("mmap.MADV_HUGEPAGE", raising=False)
    state = new_state()
    for name in ANNEXED:
        annex(state)[name][CAPACITY[name] - 1 :].view("u1")[:] = 7
        assert set(annex(state)[name][-1:].tobytes()) == {7}


def test_the_largest_networks_fit() -> None:
    most = topologies.MAX_VERTICES
    assert most**2 <= min(CAPACITY["latency"], CAPACITY["route"])
    assert max(MAX_SITES**2, topologies.MAX_LINKS) <= CAPACITY["link"]


def test_a_graph_with_more_than_256_vertices_runs() -> None:
    ring = "network: {topology: {ring: {vertices: 300, latency: 1ms}}}\nnodes: {app: {count: 2}}\n"
    run = simulate(scenario_of(SMALL + ring + SERVICE.replace("cpu", "nodes: app, cpu")).resolve("baseline"))
    assert run.scope("source", "users").cohort.outcomes["ok"] > 5


def test_too_many_services_are_refused_before_they_are_read(monkeypatch: pytest.MonkeyPatch) -> None:
    assert CAPACITY["service"] == document.MAX_SERVICES
    monkeypatch.setattr(document, "MAX_SERVICES", 2)
    with pytest.raises(ScenarioErrors, match=re.escape("services: got 3; must be at most 2")):
        scenario_of(SMALL + "services: {api: {cpu: 1ms}, b: {cpu: 1ms}, c: {cpu: nonsense}}\n")


def test_spare_instances_are_not_compared_with_each_other(monkeypatch: pytest.MonkeyPatch) -> None:
    model = scenario_of(SMALL + SERVICE.replace("cpu", "spare: 300, cpu")).resolve("baseline")
    compared = 0

    def equals(one: Instance, other: object) -> bool:
        nonlocal compared
        compared += 1
        return one is other

    monkeypatch.setattr(Instance, "__eq__", equals)
    build_kernel_tables(model, 0)
    assert compared < 300


@pytest.mark.skipif(sys.platform != "linux", reason="reads how much memory the process has from /proc")
def test_histograms_take_memory_when_something_is_counted() -> None:
    def resident() -> int:
        return int(Path("/proc/self/statm").read_text("utf-8").split()[1]) * 4096

    before, count = resident(), 5000
    bins = allocate_histograms(count, count)
    bins[:: BINS * 10] = 1
    assert resident() - before < 0.05 * bins.nbytes


def test_a_model_that_needs_more_memory_than_there_is() -> None:
    with pytest.raises(DsimError, match=r"100,000 instances need [\d.]+ GB of memory"):
        allocate_histograms(10**11, 100_000)


def test_series_are_found_by_name() -> None:
    names = [f"i-{number}" for number in range(50)]
    series = Series(np.arange(2.0), [SeriesBlock("instance", names, {"ok": np.arange(100.0).reshape(2, 50)})])
    found = {
        name: columns["ok"].tolist()
        for name, columns in series.columns_of_scopes("instance", ["i-7", "i-3", "missing"])
    }
    assert list(found.items()) == [("i-3", [3.0, 53.0]), ("i-7", [7.0, 57.0])]  # in the order of the series


def test_a_whole_system_releases_its_tables_without_a_garbage_collection(monkeypatch: pytest.MonkeyPatch) -> None:
    """A full collection takes as long as ten thousand of its requests."""
    in_use = []
    monkeypatch.setattr("sim.engine.simulation.collect_until_freed", lambda memory: in_use.append(memory() is not None))
    tickets = sim.load(Path(__file__).parents[2] / "benchmarks/scenarios/tickets.yaml").changed({"run.duration": "25s"})
    sim.run(tickets, replications=1, workers=1)
    assert in_use == [False]
