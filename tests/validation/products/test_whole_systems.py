"""Whole systems with Kubernetes and PostgreSQL that once got a misleading answer."""

from pathlib import Path

import pytest

import sim

FOLDER = Path(__file__).parent


def run(file: str, **overrides: object) -> sim.Results:
    return sim.run(sim.load(FOLDER / file, {"run.replications": 1, **overrides}), workers=1)


def value(results: sim.Results, measure: str, **selection: object) -> float:
    return float(results.select(**selection).table(measure).value.item())


def test_a_rolling_update_with_a_pre_stop_sleep_fails_no_request() -> None:
    rollout = {"at": "10s", "service": "auth", "by": {"kubernetes": {"surge": 0, "unavailable": 1}}}
    changes = {"run.duration": "160s", "services.auth.stop.pre_stop": "5s", "registry.kubernetes.endpoint_batch": "2s"}
    results = run("cards.yaml", rollouts={"new auth": rollout}, **changes)
    assert results.runs[0].logged("completed") and value(results, "failed", source="network") == 0


@pytest.mark.parametrize("ttl_s, loop_wait_s", [(30, 10), (20, 5)])
def test_a_silent_synchronous_standby_blocks_commits_for_ttl_and_at_most_one_loop(ttl_s: int, loop_wait_s: int) -> None:
    timers = {"ttl": ttl_s, "loop_wait": loop_wait_s, "retry_timeout": loop_wait_s}
    changes = {f"stores.ledger.postgres.{key}": f"{seconds}s" for key, seconds in timers.items()}
    results = run(
        "cards.yaml", failures={"dies": {"at": "15s", "crash": "data-2"}}, **changes, **{"run.duration": "70s"}
    )
    blocked_s = value(results, "failed", source="network") / 300.0
    assert ttl_s - 3.0 < blocked_s < ttl_s + loop_wait_s + 1.0


def test_a_large_cluster_gets_slots_only_for_the_pods_of_the_lost_node() -> None:
    results = run("large-cluster.yaml", **{"traffic.users.arrivals": "poisson(20/s)"})
    services = results.scenario.resolve("baseline").services[:2]
    assert sum(len(service.spare) for service in services) < 200
    assert len(results.runs[0].logged("rescheduled")) == len(results.runs[0].logged("starting")) == 3


def test_the_remaining_pods_are_relieved_when_a_lost_one_is_replaced() -> None:
    scenario = {
        "scenario": "lost-node",
        "run": {"duration": "10min", "replications": 1},
        "registry": "kubernetes",
        "nodes": {"app": {"count": 3, "cores": 4}},
        "services": {"api": {"nodes": "app", "instances": 3, "cores": 1, "cpu": "20ms", "when_caller_leaves": "stop"}},
        "traffic": {"users": {"to": "api", "arrivals": "poisson(110/s)", "timeout": "1s"}},
        "failures": {"node dies": {"at": "10s", "crash": "app-2"}},
    }
    results = sim.run(sim.load(scenario), workers=1)
    assert value(results, "errors", time=("2min", "5min")) > 0.05 and value(results, "errors", after="8min") < 0.01
