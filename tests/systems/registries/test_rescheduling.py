"""Kubernetes replaces the pods of a lost node.

The rules are those of `node_lifecycle_controller.go` (kubernetes/kubernetes 0b1dcaba) and of the admission plugin
`DefaultTolerationSeconds`.
"""

from math import inf

import pytest

import sim
from sim.engine.observed.run import Run
from sim.systems.registries.kubernetes import evictions

TEXT = """
scenario: s
run: {duration: 60s, warmup: 0s, drain: 1s, replications: 1}
registry: {kubernetes: {servers: 1, grace: 4s, lease: 2s, monitor: 2s, reschedule: true, toleration: 10s}}
nodes: {app: {count: 3, cores: 2}}
services: {api: {nodes: app, instances: 3, cores: {request: 1}, cpu: 1ms, start: {boot: 3s}}}
traffic: {users: {to: api, arrivals: constant(2/s), timeout: 1s}}
failures: {lost: {at: 5s, crash: app-2}}
"""
KUBERNETES = "registry.kubernetes"


def run(overrides: dict | None = None) -> Run:
    return sim.run(sim.load_text(TEXT, "s.yaml", overrides or {}), workers=1).runs[0]


def times_s(found: Run, event: str, subject: str = "") -> list[float]:
    return [line.time_s for line in found.logged(event) if line.time_s and subject in ("", line.subject)]


def test_the_default_delays_add_up_to_about_six_minutes() -> None:
    found = run(
        {KUBERNETES: None, "registry": {"kubernetes": {"servers": 1, "reschedule": True}}, "run.duration": "390s"}
    )
    [not_ready_s], [tainted_s] = times_s(found, "unhealthy", "api-2"), times_s(found, "tainted", "app-2")
    [evicted_s], [up_s] = times_s(found, "rescheduled", "api-2"), times_s(found, "up")
    assert 5 + 40 <= not_ready_s <= 5 + 55.1
    assert (tainted_s - not_ready_s, evicted_s - tainted_s, up_s - evicted_s) == pytest.approx((5, 300, 3), abs=0.1)
    [new] = [line.subject for line in found.logged("up")]
    assert found.scope("instance", new).total.outcomes["ok"] > 0


@pytest.mark.parametrize(
    "overrides",
    [
        {"services.api.stateful": True},
        {f"{KUBERNETES}.reschedule": False},
        {"failures.lost.for": "10s"},
        {"failures.control": {"at": "14s", "crash": "kubernetes-1"}},
    ],
    ids=["a StatefulSet", "switched off", "the node returns in time", "no API server"],
)
def test_pods_that_are_not_replaced(overrides: dict) -> None:
    assert not times_s(run(overrides), "starting")


def test_a_pod_is_pending_until_a_node_has_room() -> None:
    found = run({"nodes.app.cores": 1, "failures.lost.for": "40s"})
    assert times_s(found, "pending") == times_s(found, "rescheduled") != []
    [scheduled_s] = times_s(found, "scheduled")
    assert 45 <= scheduled_s <= 45 + 2.1


def test_the_node_autoscaler_adds_a_node_for_a_pending_pod() -> None:
    found = run({"nodes.app.cores": 1, "nodes.app.autoscale": {"max": 4, "provision": "5s", "scan": "1s"}})
    [pending_s], [scheduled_s] = times_s(found, "pending"), times_s(found, "scheduled")
    assert 5 <= scheduled_s - pending_s <= 6


def test_a_returning_node_does_not_start_its_deleted_pod() -> None:
    found = run({"failures.lost.for": "30s", "services.api.stop": {"grace": "30s"}})
    assert len(times_s(found, "starting")) == 1
    assert not times_s(found, "up", "api-2")


def test_a_partitioned_pod_runs_until_its_kubelet_is_back() -> None:
    cut = {"at": "5s", "partition": [{"node": "app-2"}, {"node": "control-1"}], "for": "35s"}
    found = run({"failures": None, "failures.cut": cut, "nodes.control": {}, f"{KUBERNETES}.nodes": "control"})
    assert times_s(found, "rescheduled")[0] < 25 < 40 < times_s(found, "stopping", "api-2")[0]


def test_a_lost_zone_is_tainted_one_node_in_ten_seconds() -> None:
    zones = {"nodes.app": {"count": 6, "cores": 4, "zones": ["a", "b"]}, "services.api.instances": 6}
    control = {"nodes.control": {"zones": ["a"]}, f"{KUBERNETES}.nodes": "control"}
    found = run(zones | control | {"failures": None, "failures.zone": {"at": "5s", "outage": {"zone": "b"}}})
    first_s, *later_s = times_s(found, "rescheduled")
    assert [time_s - first_s for time_s in later_s] == pytest.approx([10, 20], abs=0.1)
    assert len(times_s(found, "up")) == 3


def test_a_small_zone_that_has_lost_most_of_its_nodes_evicts_no_more() -> None:
    found = run({"nodes.app.count": 5, "services.api.instances": 5, "failures.lost.crash": ["app-1", "app-2", "app-3"]})
    assert len(times_s(found, "tainted")) <= 1  # one may be noticed a check before the others


@pytest.mark.parametrize(
    "lost, nodes, interval_s", [(2, 3, 10), (3, 3, 10), (3, 6, 10), (3, 5, inf), (28, 50, inf), (29, 51, 100)]
)
def test_the_rate_of_taints(lost: int, nodes: int, interval_s: float) -> None:
    assert evictions.taint_interval_s(lost, nodes) == interval_s


@pytest.mark.parametrize(
    "name, value, example",
    [
        ("TAINT_INTERVAL_S", 0.0, test_a_lost_zone_is_tainted_one_node_in_ten_seconds),
        ("UNHEALTHY_ZONE_SHARE", 1.0, test_a_small_zone_that_has_lost_most_of_its_nodes_evicts_no_more),
    ],
    ids=["no rate limit", "no disrupted zones"],
)
def test_mutants_are_caught(monkeypatch: pytest.MonkeyPatch, name: str, value: float, example) -> None:
    monkeypatch.setattr(evictions, name, value)
    with pytest.raises(AssertionError):
        example()


@pytest.mark.parametrize("is_stateful", [False, True])
def test_the_answer_says_only_of_pods_that_stay_that_they_are_not_rescheduled(is_stateful: bool) -> None:
    results = sim.run(sim.load_text(TEXT, "s.yaml", {"services.api.stateful": is_stateful}), workers=1)
    assert ("not rescheduled" in str(results)) == is_stateful


def test_the_answer_does_not_say_so_if_the_run_ends_before_the_eviction() -> None:
    overrides = {f"{KUBERNETES}.toleration": "5min"}
    assert "not rescheduled" not in str(sim.run(sim.load_text(TEXT, "s.yaml", overrides), workers=1))


def test_an_autoscaler_keeps_its_number_of_pods() -> None:
    scaled = {"services.api.instances": None, "services.api.autoscale": {"kubernetes": {"min": 3, "max": 5}}}
    assert len(times_s(run(scaled), "starting")) == 1


@pytest.mark.parametrize(
    "overrides, text",
    [
        ({"nodes.app.count": 1, "failures.lost.crash": "app-1"}, "no service that it lists could move"),
        ({f"{KUBERNETES}.reschedule": False}, "pods stay on a lost node"),
        ({"registry": "etcd", "services.api.stateful": True}, "nothing replaces its pods"),
    ],
)
def test_a_key_without_effect_gets_a_note(overrides: dict, text: str) -> None:
    assert text in " ".join(map(str, sim.load_text(TEXT, "s.yaml", overrides).notes))
