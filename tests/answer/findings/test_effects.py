"""What faults and rollouts leave behind: a backlog behind a dead consumer, and the cost of a rollout."""

from textwrap import dedent

import pytest

import sim
from sim.answer.causes.failures import summarize_failures
from sim.answer.findings.queues import summarize_queues
from sim.answer.findings.remarks import remarks_on

HEAD = "scenario: s\nrun: {duration: 100s, warmup: 10s, replications: 2, window: 1s}\n"


def run(text: str) -> sim.Results:
    return sim.run(sim.load_text(HEAD + dedent(text), "s.yaml"))


def test_the_time_at_which_a_backlog_clears_is_reported() -> None:
    """50 messages a second for 20 s wait for two workers, who do 200 a second: 1,000 / (200 - 50) s."""
    results = run("""
    stores: {jobs: {rabbitmq: {queues: {mail: {}}, reconnect: 1s}}}
    services:
      api: {steps: [{publish: jobs.mail}]}
      mailer: {concurrency: {threads: {workers: 2}}, io: 10ms, consume: {jobs.mail: {prefetch: 2}}}
    traffic: {users: {to: api, arrivals: constant(50/s)}}
    failures: {mailer dies: {at: 30s, crash: mailer-1, for: 20s}}
    """)
    (mail,) = summarize_queues(results, "baseline")
    assert mail.longest == pytest.approx(1000.0, rel=0.1)
    assert mail.empty_after_s == pytest.approx(1000.0 / 150.0, abs=1.5)


def test_a_roll_out_says_what_it_cost() -> None:
    """Without a drain, each old instance resets the requests that it has: 5 of them on average."""
    results = run("""
    services: {api: {instances: 2, io: 100ms, start: {boot: 3s}}}
    traffic: {users: {to: api, arrivals: constant(100/s)}}
    rollouts: {two: {at: 40s, service: api}}
    """)
    (release,) = remarks_on(results, "baseline").releases
    assert release.cost == pytest.approx(10.0, abs=3.0)
    assert release.sentence.startswith("two: complete after 6")


def test_a_dead_cache_fails_no_request() -> None:
    """Both endpoints fail only by their timeouts of `pay`; many more calls to Redis are refused, and nobody minds."""
    results = run("""
    stores: {hot: {redis: {}}}
    services:
      gate: {endpoints: {one: [{call: api}], two: [{call: api}], three: [{call: api}]}}
      api: {steps: [{call: db, cache: {shared: {in: hot}}}, {call: db}, {call: pay, timeout: 40ms}]}
      db: {io: 1ms}
      pay: {io: exponential(10ms)}
    traffic: {users: {to: {gate.one: 1, gate.two: 1, gate.three: 1}, arrivals: constant(200/s), key: uniform(200)}}
    failures: {cache restarts: {at: 60s, restart: hot-1, for: 10s}}
    """)
    (reason,) = summarize_failures(results, "baseline").reasons
    assert (reason.ended, list(reason.at)) == ("timeout", ["pay"])
