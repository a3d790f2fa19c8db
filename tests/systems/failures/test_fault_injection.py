"""The actions that each kind of fault applies to the running system, and how they are undone."""

from typing import Any

import pytest

from sim.core.distributions import Constant
from sim.engine.tables.network import LinkChange
from sim.model import Once
from sim.systems.failures import FAULT_FORMS
from sim.systems.failures.clock_jump import ClockJump
from tests.systems.failures.recorder import Recorder, acts_of, model_with

pytestmark = pytest.mark.quick

Acts = list[tuple[Any, ...]]
CLIENTS_AND_A = ("app-1", "db-1", "source:users")
EVERYWHERE = ("app-1", "app-2", "app-3", "db-1", "source:users")
CUT = {"loss": 1.0}
DOWN = True, 1.0, 1.0, 0.0
ACTS: dict[str, Acts] = {
    "crash: app-2": [("crash", "node", "app-2")],
    "crash: api-2": [("crash", "instance", "api-2")],
    "pause: api-1": [("pause", "instance", "api-1")],
    "errors: api-1, share: 30%": [("_fail_requests", "api", "api-1", 0.3)],
    "errors: app-2": [("_fail_requests", "api", "api-2", 1.0)],
    "slow: app-2, factor: 0.2": [("slow_node", "app-2", 0.2)],
    "stress: app-2, cores: 2": [("stress_node", "app-2", 2.0)],
    "slow_disk: db-1, factor: 0.2": [("slow_disk", "db-1", 0.2)],
    "dns_outage: db": [("hide_address", "db")],
    "memory_pressure: {node: db-1}, bytes: 2GB": [("fill_memory", "node", "db-1", 2e9)],
    "outage: {zone: a}": [("crash", "node", "app-1"), ("crash", "node", "db-1")],
    "partition: [{zone: a}, {zone: [b, c]}]": [
        ("impair", CLIENTS_AND_A, ("app-2", "app-3"), CUT),
        ("impair", ("app-2", "app-3"), CLIENTS_AND_A, CUT),
    ],
    "partition: {from: {zone: a}, to: {zone: b}}": [("impair", CLIENTS_AND_A, ("app-2",), CUT)],
    "partition: [{node: app-1}, {node: app-2}, {node: db-1}]": [
        ("impair", ("app-1",), ("app-2", "db-1"), CUT),
        ("impair", ("app-2",), ("app-1", "db-1"), CUT),
        ("impair", ("db-1",), ("app-1", "app-2"), CUT),
    ],
    "loss: 5%": [("impair", EVERYWHERE, EVERYWHERE, {"loss": 0.05})],
    "latency: 50ms, from: {source: users}": [("impair", ("source:users",), EVERYWHERE, {"latency": Constant(0.05)})],
    "link_down: {between: [a, b]}": [("_change_links", [LinkChange(("a", "b"), *DOWN), LinkChange(("b", "a"), *DOWN)])],
    "link_slow: {from: a, to: c}, latency_factor: 10": [
        ("_change_links", [LinkChange(("a", "c"), False, 10.0, 1.0, 0.0)])
    ],
}


@pytest.mark.parametrize("entry", ACTS)
def test_each_fault_applies_and_undoes_its_actions(entry: str) -> None:
    model = model_with(f"{{at: 5s, for: 1s, {entry}}}")
    [fault] = model.faults
    assert acts_of(fault, model) == (ACTS[entry], [("undo", *act) for act in ACTS[entry]])


def test_every_fault_kind_is_covered() -> None:
    shown = {entry.partition(":")[0] for entry in ACTS}
    assert shown | {
        "restart",
        "rolling_restart",
        "drain",
        "clock_jump",
        "duplicate",
        "reorder",
        "intercept",
        "clock_drift",
        "replica_lag",
    } == set(FAULT_FORMS)


def test_a_restarted_process_is_killed_and_started_again() -> None:
    [fault] = model_with("{at: 5s, for: 1s, restart: api-1}").faults
    assert acts_of(fault) == ([("crash_instance", "api-1")], [("restore_instance", "api-1")])


def test_a_clock_is_shifted_and_restored() -> None:
    fault = ClockJump("x", "x", "node", "n", Once(1.0), -0.5)
    assert acts_of(fault) == ([("jump", "n", -0.5)], [("jump", "n", 0.5)])


def test_a_rolling_restart_is_sequential() -> None:
    faults = model_with("{at: 5s, rolling_restart: api, every: 10s, for: 1s}").faults
    assert [fault.when.at_s for fault in faults] == [5.0, 15.0, 25.0]
    assert [acts_of(fault)[0] for fault in faults] == [[("crash_instance", f"api-{n}")] for n in (1, 2, 3)]


def test_a_common_cause_fails_all_targets_at_once() -> None:
    entry = "{crash: [app-1, app-2], mtbf: exponential(10s), mttr: 1s, common_cause: 10%}"
    *own, shared = model_with(entry).faults
    assert [acts_of(fault)[0] for fault in own] == [[("crash", "node", "app-1")], [("crash", "node", "app-2")]]
    assert acts_of(shared) == (
        [("crash", "node", "app-1"), ("crash", "node", "app-2")],
        [("undo", "crash", "node", "app-1"), ("undo", "crash", "node", "app-2")],
    )
    assert shared.takes_down == (("node", "app-1"), ("node", "app-2"))


def test_overlapping_faults_of_one_kind_end_independently() -> None:
    first, second = model_with("{at: 5s, loss: 5%}", "{at: 6s, loss: 10%}").faults
    cluster = Recorder()
    ends = [first.start(cluster), second.start(cluster)]
    ends[0]()
    assert cluster.acts[-1][-1] == {"loss": 0.05}
    ends[1]()
    assert cluster.acts[-1][-1] == {"loss": 0.1}
