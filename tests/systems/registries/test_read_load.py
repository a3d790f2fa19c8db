"""Reads and watches of etcd and Consul use the CPU of the member that serves them."""

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine import simulate

SYSTEM = """\
run: {duration: 5s, warmup: 0s, drain: 1s}
nodes: {srv: {count: 3, cores: 1, zones: [a, b, c]}}
stores: {kv: {%s: {nodes: srv, %s}}}
services: {api: {steps: [{call: kv.%s}]}}
traffic: {users: {to: api, arrivals: constant(%s/s)}}
"""


def run_of(kind: str, settings: str, endpoint: str, rate: int, *changes: str):
    return simulate(sim.load_text(SYSTEM % (kind, settings, endpoint, rate), "s.yaml", changes).resolve("baseline"))


def utilizations(run) -> list[float]:
    return [run.gauge_of["instance", f"kv-{number}"].utilization for number in (1, 2, 3)]


@pytest.mark.parametrize(
    "kind, endpoint, expected",
    [
        ("etcd", "get_stale", [0.1, 0.1, 0.1]),
        ("consul", "get_stale", [0.1, 0.1, 0.1]),
        ("consul", "get", [0.0, 0.3, 0.0]),
        # A read index costs the leader four messages and each follower two, and two more each if a follower asks.
        ("consul", "get_consistent", [0.06, 0.3 + 0.12, 0.06]),
        ("etcd", "get", [0.1 + 0.06 + 0.02, 0.1 + 0.12 + 0.04, 0.1 + 0.06 + 0.02]),
    ],
)
def test_each_kind_of_read_loads_its_members(kind: str, endpoint: str, expected: list[float]) -> None:
    run = run_of(kind, "read_cpu: 1ms, message_cpu: 100us, leader_zone: b", endpoint, 300)
    assert utilizations(run) == pytest.approx(expected, abs=0.002)


def test_reads_follow_a_new_leader() -> None:
    run = run_of(
        "consul", "raft_multiplier: 1", "get", 50, "run.duration=20s", "failures.x={crash: {leader: kv}, at: 1s}"
    )
    first, *_, elected = run.logged("elected")
    served = run.scope("instance", elected.subject).cohort.outcomes["ok"]
    assert elected.subject != first.subject and served == pytest.approx(
        50 * (20 - 1), abs=2
    )  # they wait for the election


@pytest.mark.parametrize("kind, settings", [("etcd", ""), ("consul", "raft_multiplier: 1")])
def test_only_an_overloaded_leader_loses_its_leadership(kind: str, settings: str) -> None:
    def elections(rate: int) -> int:
        run = run_of(kind, f"read_cpu: 1ms, message_cpu: 1ms, {settings}", "get_stale", rate, "run.duration=15s")
        return len(run.logged("stepped_down"))

    assert elections(2900) == 0 < elections(4500)


@pytest.mark.parametrize("kind", ["etcd", "consul"])
def test_each_watcher_costs_cpu(kind: str) -> None:
    text = f"""\
run: {{duration: 4s, warmup: 0s}}
registry: {{{kind}: {{watch_cpu: 20ms}}}}
services: {{web: {{instances: 12, steps: [{{call: db}}]}}, db: {{instances: 2, io: 1ms, drain: 1s}}}}
traffic: {{users: {{to: web, arrivals: poisson(1/s)}}}}
failures: {{x: {{restart: db-1, graceful: true, at: 1s, for: 1min}}}}
"""
    run = simulate(sim.load_text(text, "s.yaml").resolve("baseline"))
    used_s = sum(4 * run.gauge_of["instance", f"{kind}-{number}"].busy_cores_mean for number in (1, 2, 3))
    assert used_s == pytest.approx(12 * 0.02, rel=0.02)


def test_the_leader_needs_a_member_in_its_zone() -> None:
    with pytest.raises(DsimError, match="leader_zone"):
        run_of("etcd", "leader_zone: d", "get", 1)
