"""Calls that never get a response: who waits, which fault is blamed, and how downtime is counted."""

import pytest

import sim
from sim.answer.causes.failures import summarize_failures
from sim.answer.findings.remarks import remarks_on
from sim.experiment import Results
from tests.answer.printed import lines_of

HEAD = "scenario: s\nrun: {duration: 60s, warmup: 0s, replications: 2, window: 1s}\n"
USERS = """
nodes: {a: {}, b: {}}
services: {api: {nodes: [a, b], instances: 2, io: 10ms}}
traffic: {users: {to: api, arrivals: {closed: {users: 40, think: 90ms}}}}
failures: {dies: {at: 20s, crash: a}}
"""
CHAIN = """
services: {shop: {steps: [{call: price}]}, price: {io: 20ms}}
traffic: {users: {to: shop, arrivals: poisson(10/s)}}
failures:
  process dies: {at: 10s, crash: {instance: price-1}, for: 4s}
  host is silent: {at: 40s, crash: price-host-1}
"""
POOL = """
services:
  pool:
    concurrency: {threads: {workers: 2}}
    endpoints: {outer: [{io: 10ms}, {call: pool.inner}], inner: [{io: 5ms}]}
traffic: {users: {to: pool.outer, arrivals: poisson(80/s)}}
"""


def run(text: str, *changes: str) -> Results:
    return sim.run(sim.load_text(HEAD + text, "s.yaml", changes))


def test_users_who_are_stuck_are_not_served() -> None:
    """Each of 40 users asks ten times a second, until one server is dead and all have met it: a third of the time."""
    results = run(USERS)
    assert results._estimates("baseline", "users")["availability"].value == pytest.approx(1 / 3, abs=0.01)
    assert results.availability().loc[("baseline", "source", "users"), "mttr_s"] == pytest.approx(40.0, abs=1.5)
    assert (
        remarks_on(results, "baseline").alerts[0].startswith("40 calls a run from users to api still wait at the end")
    )


def test_a_timeout_is_better_than_none() -> None:
    patient, impatient = (run(USERS, *changes) for changes in ((), ("traffic.users.timeout=1s",)))
    shares = [results._estimates("baseline", "users")["availability"].value for results in (patient, impatient)]
    assert shares[0] < shares[1]


def test_requests_that_never_end_are_called_unfinished() -> None:
    found = summarize_failures(run(CHAIN), "baseline")
    assert [reason.ended for reason in found.reasons] == ["unfinished", "refused", "reset"]  # in service at the crash


def test_workers_that_wait_for_workers_are_called_a_deadlock() -> None:
    (alert, *_) = remarks_on(run(POOL), "baseline").alerts
    assert alert.startswith("Deadlock in 2 of 2 runs: all workers of pool-1 hold requests that wait for another")
    warned = sim.explain(sim.load_text(HEAD + POOL, "s.yaml")).verdict
    assert any(sentence.startswith("pool: a request holds one of its 2 workers") for sentence in warned)
    assert not any(
        "Deadlock" in alert
        for alert in remarks_on(run(POOL, "services.pool.calls={pool: {timeout: 1s}}"), "baseline").alerts
    )


def test_requests_that_never_left_their_client_are_attributed_to_its_queue() -> None:
    text = """
    run: {duration: 1s, warmup: 0s, drain: 0s, replications: 1}
    services: {api: {io: 5s}}
    traffic: {users: {to: api, arrivals: constant(10/s), limit: {fixed: {concurrent: 1, queue: 50}}}}
    """
    results = sim.run(sim.load_text(text, "queued.yaml"))
    assert [(blame.how, blame.path) for blame in results.runs[0].blame] == [
        ("line", ["users", "api"]),
        ("work", ["users", "api"]),
    ]
    assert lines_of(results, "baseline")
