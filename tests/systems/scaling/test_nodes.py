"""Drains, disruption budgets and node scaling, against the rules of Kubernetes 1.35 and hand-worked examples."""

import math
from collections.abc import Callable

import pytest

from sim.core.errors import DsimError
from sim.engine import Run, simulate
from sim.engine.measures import MEASURES, MeasureInput
from sim.engine.measures.nodes import blocked_drain_reason
from sim.model import Model
from sim.model.machines import DisruptionBudget
from sim.scenario import load_text
from sim.scenario.analysis import explain
from sim.systems.scaling import nodes
from tests.validation.reference.kernel_mutants import Mutant, planted

DRAINED = """
scenario: s
run: {duration: 100s, warmup: 0s, replications: 1}
nodes: {app: {count: 3, cores: 2}}
services:
  api: {nodes: app, instances: 3, io: 10ms, start: {boot: 12s}, stop: {pre_stop: 1500ms}}
traffic: {users: {to: api, arrivals: constant(2/s)}}
failures: {upgrade: {at: 10s, drain: app, for: 1s}}
"""
GROWING = """
scenario: s
run: {duration: 700s, warmup: 0s, replications: 1}
nodes: {app: {count: 1, cores: 2, autoscale: {max: 4, provision: 2min, unneeded: 1min}}}
services:
  api:
    nodes: app
    cores: {request: 1}
    io: 10ms
    autoscale: {kubernetes: {min: 1, max: 5, requests: 1/s, behavior: {scale_down: {window: 30s}}}}
traffic: {users: {to: api, arrivals: {spike: {base: 0/s, peak: 12/s, at: 10s, for: 5min}}}}
"""
BUDGET = "services.api.disruption_budget"


def model_of(text: str, changes: dict[str, str] | None = None) -> Model:
    return load_text(text, "s.yaml", changes or {}).resolve("baseline")


def run_of(text: str, changes: dict[str, str] | None = None) -> Run:
    return simulate(model_of(text, changes))


def times(run: Run, event: str) -> list[float]:
    return [round(line.time_s, 6) for line in run.logged(event)]


def measured(run: Run, name: str) -> float:
    return MEASURES[name].of_run(run, MeasureInput([run], ["users"]))


def failed(run: Run) -> int:
    cohort = run.scope("source", "users").cohort
    return cohort.offered - cohort.outcomes["ok"]


def test_shares_are_rounded_up() -> None:
    """Kubernetes' documentation, Specifying a Disruption Budget: 50 % of 7 is 4, for both keys."""
    assert DisruptionBudget(min_available=0.5).min_ready_instances(7) == 4
    assert DisruptionBudget(max_unavailable=0.5).min_ready_instances(7) == 3
    assert DisruptionBudget(max_unavailable=0.3).min_ready_instances(1) == 0
    assert DisruptionBudget(min_available=0.07).min_ready_instances(100) == 7
    assert [DisruptionBudget(min_available=one).min_ready_instances(5) for one in (1, 1.0)] == [1, 5]
    assert [DisruptionBudget(max_unavailable=count).min_ready_instances(5) for count in (0, 9)] == [5, 0]


def test_a_drain_does_not_wait_for_replacements() -> None:
    """An instance ends after 1.5 s, which is seen after 2 s; the node is down for 1 s. The first replacement goes to
    app-2 and is evicted in its turn; the first that stays starts at 13 s. So nobody serves from 16 to 25 s."""
    run = run_of(DRAINED)
    assert times(run, "cordoned") == [10, 13, 16]
    assert times(run, "eviction") == [10, 13, 13, 16]
    assert measured(run, "drain_time_s") == 9
    assert list(run.faults) == [("upgrade", 10, 19)]
    assert failed(run) == pytest.approx(2 * 9, abs=1)


def test_a_disruption_budget_makes_a_drain_wait() -> None:
    """At 13 s the booting replacement on app-2 may go, since two others are ready. Its own is ready at 25 s, which the
    retry at 28 s sees. That one's is ready at 40 s; app-3 asks from 31 s on."""
    run = run_of(DRAINED, {"services.api.podDisruptionBudget": "{maxUnavailable: 1}"})
    assert times(run, "eviction") == [10, 13, 28, 41]
    assert failed(run) == 0
    assert blocked_drain_reason(run) == ""


def test_a_budget_without_room_blocks_for_ever() -> None:
    run = run_of(DRAINED, {BUDGET: "{min_available: 3}"})
    assert times(run, "eviction") == []
    assert measured(run, "drain_time_s") == math.inf
    assert (
        "api-1: the budget of api needs 3 of 3 instances ready, which blocks the drain for ever"
        in blocked_drain_reason(run)
    )


def test_a_drain_that_outlasts_the_run_is_reported() -> None:
    assert blocked_drain_reason(run_of(DRAINED, {"failures.upgrade.for": "1h"})).endswith(
        "not complete when the run ended"
    )


def test_force_ends_the_wait() -> None:
    run = run_of(DRAINED, {BUDGET: "{min_available: 100%}", "failures.upgrade.force_after": "7s"})
    assert times(run, "eviction")[0] == times(run, "forced")[0] == 17
    assert measured(run, "drain_time_s") < math.inf


def test_nodes_are_drained_in_parallel() -> None:
    model = model_of(DRAINED, {"failures.upgrade.at_once": "2"})
    run, node_of = simulate(model), {i.name: i.node for i in model.services[0].all_instances}
    assert times(run, "cordoned") == [10, 10, 13]
    assert [node_of[line.subject] for line in run.logged("starting")][:2] == ["app-3", "app-3"]


def test_a_replacement_waits_for_cores() -> None:
    """The others are full with the instances of two services, so these wait for their own node."""
    other = {"services.other": "{nodes: app, instances: 3, cores: 1, io: 1ms}", "services.api.cores": "{request: 600m}"}
    run = run_of(DRAINED, other | {"traffic.more": "{to: other, arrivals: constant(1/s)}"})
    assert times(run, "starting") == [13, 13, 16, 16, 19, 19]
    assert measured(run, "pending_s") == 3


def test_spare_instance_slots_do_not_count_as_capacity() -> None:
    working = {"services.api.cpu": "100ms", "services.api.cores": "1"}
    calm = DRAINED.replace("failures:", "x-failures:").replace(", start: {boot: 12s}, stop: {pre_stop: 1500ms}", "")
    assert explain(model_of(DRAINED, working)).factor == explain(model_of(calm, working)).factor


def test_pods_are_packed_largest_first() -> None:
    assert nodes.nodes_needed_for_pods([1, 1, 1, 3, 3, 3], 4) == 3
    assert nodes.nodes_needed_for_pods([0.1] * 10, 1) == 1
    assert nodes.nodes_needed_for_pods([5], 4) == 0


def test_a_scale_out_waits_for_nodes() -> None:
    """Two of five fit. The other three need two nodes, which are requested once, and go when they are empty."""
    run = run_of(GROWING)
    pending, requested, added = (times(run, event) for event in ("pending", "node_requested", "node_added"))
    assert (len(pending), len(requested)) == (3, 2)
    assert 0 <= requested[0] - pending[0] <= 10
    assert added == pytest.approx([at_s + 120 for at_s in requested])
    assert times(run, "starting")[1:] == [added[0], added[0], added[1]]
    assert 120 <= measured(run, "pending_s") <= 130
    assert 60 <= times(run, "node_removed")[-1] - times(run, "off")[-1] <= 70


def test_pending_pods_are_given_up_first() -> None:
    run = run_of(GROWING, {"nodes.app.autoscale.provision": "1h"})
    assert [line.detail for line in run.logged("scheduled")] == ["", "", ""]
    assert len(times(run, "stopping")) == 1


@pytest.mark.parametrize(
    "text, changes, message",
    [
        (DRAINED, {BUDGET: "{min_available: 1, max_unavailable: 1}"}, "only one of them"),
        (DRAINED, {"services.alone": "{cpu: 1ms}", "failures.upgrade.drain": "alone"}, "must be a group of nodes"),
        (DRAINED, {"failures.upgrade.drain": "app-9"}, "unknown node or group of nodes app-9"),
        (GROWING, {"services.api.instances": "3"}, "has 2 cores at first, but the first instances there request 3"),
        (GROWING, {"nodes.app.count": "5"}, "must be at least the count, 5"),
    ],
)
def test_invalid_node_settings_are_reported(text: str, changes: dict[str, str], message: str) -> None:
    with pytest.raises(DsimError, match=message):
        model_of(text, changes)


@pytest.mark.parametrize(
    "module, where, right, wrong, check",
    [
        (
            "model.machines",
            "DisruptionBudget.min_ready_instances",
            "math.ceil",
            "math.floor",
            test_shares_are_rounded_up,
        ),
        (
            "systems.failures.drain",
            "DrainOperation._budget_violation",
            "ready > needed",
            "ready >= needed",
            test_a_disruption_budget_makes_a_drain_wait,
        ),
        (
            "systems.failures.drain",
            "DrainOperation._budget_violation",
            "ready == needed > 0",
            "False",
            test_a_disruption_budget_makes_a_drain_wait,
        ),
        (
            "systems.failures.drain",
            "DrainOperation._evict",
            "min(RETRY_S",
            "min(POLL_S",
            test_a_disruption_budget_makes_a_drain_wait,
        ),
        (
            "engine.lifecycle.pods",
            "PodScheduler._candidate",
            "min(len(free_slots), room)",
            "len(free_slots)",
            test_a_replacement_waits_for_cores,
        ),
        (
            "systems.scaling.nodes",
            "nodes_needed_for_pods",
            "reverse=True",
            "reverse=False",
            test_pods_are_packed_largest_first,
        ),
        (
            "systems.scaling.nodes",
            "ClusterAutoscaler._scale_up_group",
            "- len(self._",
            "- 0 * len(self._",
            test_a_scale_out_waits_for_nodes,
        ),
    ],
)
def test_node_scaling_mutants_are_caught(
    module: str, where: str, right: str, wrong: str, check: Callable[[], None]
) -> None:
    with planted(Mutant(f"sim.{module}", where, right, wrong)), pytest.raises(AssertionError):
        check()
