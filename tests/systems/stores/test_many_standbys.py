"""Synchronous standbys count towards a commit, however many there are."""

from sim.engine import simulate
from sim.scenario import load_text

SYSTEM = """
run: {duration: 2s, warmup: 0s}
stores: {db: {postgres: {replicas: 66, synchronous: remote_write, quorum: 66}}}
traffic: {users: {to: db.write, arrivals: constant(10/s), timeout: 500ms}}
failures: {last: {pause: db-67, at: 1050ms}}
"""


def test_commits_wait_for_a_standby_beyond_the_64th() -> None:
    outcomes = simulate(load_text(SYSTEM, "s.yaml").resolve("baseline")).scope("source", "users").total.outcomes
    assert outcomes["ok"] == 10 and outcomes["timeout"] >= 9
