"""Reads from replicas when there is none left."""

from sim.engine import simulate
from sim.scenario import load_text

TEXT = """
scenario: s
run: {duration: 60s, warmup: 0s, replications: 1}
stores: {db: {postgres: {}}}
services: {api: {steps: [{call: db.read_stale, timeout: 1s}]}}
traffic: {users: {to: api, arrivals: constant(50/s)}}
failures: {replica dies: {at: 20s, crash: db-host-2}}
"""


def test_replica_reads_fall_back_to_the_primary() -> None:
    """The third check that gets no answer within 3 s takes the replica out: after 15 to 18 s."""
    run = simulate(load_text(TEXT, "s.yaml").resolve("baseline"))
    assert 50 * 14.5 < run.scope("source", "users").total.outcomes["error"] < 50 * 18.5
    assert run.scope("instance", "db-1").total.outcomes["ok"] > 50 * 21


def test_replica_reads_go_to_the_primary_if_there_never_was_a_replica() -> None:
    changes = {"stores.db.postgres.replicas": 0, "failures": None}
    run = simulate(load_text(TEXT, "s.yaml", changes).resolve("baseline"))
    assert run.scope("instance", "db-1").total.outcomes["ok"] == run.scope("source", "users").total.offered >= 2999
