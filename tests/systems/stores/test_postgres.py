"""`postgres`: a failover minute by minute, and which writes it loses. Expectations follow from the timers of Patroni
4.1 (loop_wait 10 s, ttl 30 s, retry_timeout 10 s, 2 s for a member's status) and of its haproxy.cfg (3 s, fall 3,
rise 2)."""

from pathlib import Path
from textwrap import dedent

import pandas as pd
import pytest

from sim.engine import Simulation
from sim.scenario import load_text

SYSTEM = """
scenario: s
run: {{duration: {duration}s, warmup: 0s, drain: 5s, seed: {seed}, record: all}}
nodes: {{db: {{count: 3, disk: {{fsync: 1ms}}}}, front: {{}}, third: {{}}}}
network: {{same_zone: {{latency: 1ms}}}}
services: {{web: {{nodes: front, steps: [{{call: orders.write, timeout: 1s}}]}}}}
stores: {{orders: {{postgres@17: {{nodes: db, dcs_nodes: third{keys}}}}}}}
traffic: {{shoppers: {{to: web, arrivals: constant(20/s)}}}}
failures: {{f: {{at: 60s, {fault}}}}}
"""
TIMEOUT = "timeout: 1s"
FROM_S = 60.0
"""When the fault strikes."""


class Story:
    """A run: what Patroni did, and what became of each write."""

    def __init__(
        self, folder: Path, fault: str, keys: str = "", seed: int = 1, duration: float = 120.0, call: str = TIMEOUT
    ) -> None:
        text = SYSTEM.format(fault=fault, keys=keys, seed=seed, duration=duration).replace(TIMEOUT, call)
        simulation = Simulation(load_text(text, "s.yaml").resolve("baseline"), requests_path=folder / f"{seed}.parquet")
        self.run = simulation.run()
        self.log = self.run.control
        self.writes = pd.read_parquet(folder / f"{seed}.parquet").astype({"outcome": str})
        self.lost = sum(int(detail) for detail in self.log.loc[self.log["event"] == "lost_writes", "detail"])

    def after_s(self, event: str, subject: str | None = None) -> float:
        """Seconds from the fault until something happened first."""
        found = self.log[(self.log["event"] == event) & (self.log["time_s"] >= FROM_S)]
        found = found if subject is None else found[found["subject"] == subject]
        return float(found["time_s"].min()) - FROM_S

    def answered(self, from_s: float, to_s: float) -> int:
        """Writes that were made so many seconds after the fault, and were acknowledged."""
        at_s = self.writes["intended_s"] - FROM_S
        return int(((at_s >= from_s) & (at_s < to_s) & (self.writes["outcome"] == "ok")).sum())


def test_a_dead_primary_is_replaced_when_its_lock_has_expired(tmp_path: Path) -> None:
    """The lock was renewed up to 10 s before. The replica asks the dead host for 2 s, and clients see it up in two
    checks, of which the first comes within 3 s. The old primary comes back as a replica. All writes had been sent."""
    for seed in (1, 2, 3):
        story = Story(tmp_path, "crash: db-1, for: 50s", seed=seed)
        elected_s = story.after_s("elected", "orders-2")
        assert 22.0 < elected_s < 32.1
        assert 15.0 < story.after_s("view", "web-1") < 18.1, "three checks time out, each 3 s after the last"
        assert story.answered(0.1, elected_s + 2.9) == 0
        assert story.answered(elected_s + 6.1, elected_s + 16.1) == 200
        assert story.lost == 0


@pytest.mark.parametrize("transport", ["ideal", "tcp", "grpc-go"])
@pytest.mark.parametrize("fault", ["crash: db-1", "pause: db-1, for: 25s"])
def test_open_calls_end_when_the_check_takes_their_server_out(tmp_path: Path, fault: str, transport: str) -> None:
    """Patroni's haproxy.tmpl: `on-marked-down shutdown-sessions`. Without a timeout they would wait for ever, or for
    the server to go on."""
    story = Story(tmp_path, fault, duration=90.0, call=f"transport: {transport}")
    out_s = story.after_s("view", "web-1")
    assert 15.0 < out_s < 18.1
    writes = story.writes.assign(since_s=story.writes["intended_s"] - FROM_S)
    stuck = writes[(writes["since_s"] > 0.01) & (writes["since_s"] < out_s)]
    assert len(stuck) == pytest.approx(20.0 * out_s, abs=2.0)
    assert set(stuck["outcome"]) == {"error"}
    assert (stuck["since_s"] + stuck["latency_s"]).to_numpy() == pytest.approx(out_s, abs=0.001)


def test_a_process_that_is_back_in_time_stays_the_primary(tmp_path: Path) -> None:
    story = Story(tmp_path, "crash: orders-1, for: 5s", duration=90.0)
    assert 5.0 <= story.after_s("elected", "orders-1") < 5.1
    assert story.answered(5.5, 15.5) == 200


CUT = "partition: [[{node: db-1}, {node: front-1}], [{node: db-2}, {node: db-3}, {node: third-1}]], for: 50s"


@pytest.mark.parametrize("seed", [1, 2])
def test_a_partitioned_primary_loses_the_writes_it_accepts_until_it_steps_down(tmp_path: Path, seed: int) -> None:
    """It cannot renew its lock, notices that up to 10 s later, and tries for 10 s. Its client is with it: all that it
    wrote meanwhile is lost."""
    story = Story(tmp_path, CUT, seed=seed)
    steps_down_s = story.after_s("unwritable", "orders-1")
    assert 10.0 < steps_down_s < 20.1
    assert steps_down_s < story.after_s("elected")
    assert story.lost == story.answered(0.0, steps_down_s) == pytest.approx(20.0 * steps_down_s, abs=2.0)


def test_synchronous_writes_wait_instead(tmp_path: Path) -> None:
    story = Story(tmp_path, CUT, ", synchronous: on")
    assert story.after_s("elected", "orders-2") > 20.0
    assert (story.lost, story.answered(0.1, 45.0)) == (0, 0)


def test_without_its_synchronous_replica_a_primary_soon_goes_on_alone(tmp_path: Path) -> None:
    """A process that dies ends its connection: Patroni sees that within 10 s. A host that dies is silent: its member
    key lasts 30 s, and Patroni sees its end in the next cycle. In strict mode writes wait until the replica is back."""
    process = Story(tmp_path, "crash: orders-2", ", synchronous: on", duration=90.0)
    assert process.answered(0.1, 0.2) == 0
    assert process.answered(11.0, 21.0) == 200
    strict = Story(tmp_path, "crash: orders-2, for: 20s", ", synchronous: on, strict: true", duration=100.0)
    assert strict.answered(0.1, 18.9) == 0
    assert strict.answered(31.0, 36.0) == 100
    host = Story(tmp_path, "crash: db-2", ", synchronous: on", duration=150.0)
    assert host.answered(0.1, 25.0) == 0
    assert host.answered(40.1, 50.1) == 200


def test_too_many_connections_are_refused(tmp_path: Path) -> None:
    """Each waiting commit keeps its process, also when its client has given up."""
    story = Story(tmp_path, "crash: db-2", ", synchronous: on, strict: true, max_connections: 30")
    orders = story.run.scope("service", "orders").total.outcomes
    assert orders["shed"] > 1000


def test_stale_reads_go_to_replicas(tmp_path: Path) -> None:
    text = SYSTEM.format(fault="crash: orders-3, for: 9s", keys=", replicas: 2", seed=1, duration=90.0)
    text = text.replace("orders.write", "orders.read_stale").replace(", record: all", "")
    run = Simulation(load_text(text, "s.yaml").resolve("baseline")).run()
    served = [run.scope("instance", f"orders-{number}").total.outcomes.get("ok", 0) for number in (1, 2, 3)]
    assert served[0] == 0
    assert served[1] > served[2] > 500


def test_a_short_absence_of_the_dcs_changes_nothing(tmp_path: Path) -> None:
    """Patroni tries for 10 s; then the primary steps down."""
    for seed in (1, 2):
        story = Story(tmp_path, "crash: orders-dcs-1, for: 9s", seed=seed, duration=80.0)
        assert story.answered(0.0, 18.0) == 360
    gone = Story(tmp_path, "crash: orders-dcs-1", duration=90.0)
    assert 9.0 < gone.after_s("stepped_down", "orders-1") < 20.1


def test_a_delayed_request_for_the_leader_lock_does_not_unseat_its_sender() -> None:
    """The new primary's first request for the lock times out, and arrives after its second has succeeded."""
    text = """
    run: {duration: 60s, warmup: 40s, replications: 1}
    stores: {db: {postgres: {synchronous: on, ttl: 4s, loop_wait: 1s, retry_timeout: 1s}}}
    services: {web: {steps: [{call: db.write}]}}
    traffic: {users: {to: web, arrivals: constant(4/s)}}
    failures: {delay: {at: 5s, for: 10s, latency: 3s}}
    """
    run = Simulation(load_text(dedent(text), "delay.yaml").resolve("baseline")).run()
    assert run.scope("source", "users").unsuccessful_count == 0
