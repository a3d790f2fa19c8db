"""Message queues: worked examples with hand-calculated times. Rules: RabbitMQ 4.3, rabbit_fifo.erl and its docs."""

from itertools import product

import pytest

from sim.engine import Run, simulate
from sim.engine.observed.run import Scope
from sim.scenario import load_text

STORY = """
scenario: story
run: {{duration: {duration}, warmup: 0s, drain: 200s, window: 1s, seed: {seed}, replications: 1}}
nodes: {{web: {{cores: 99}}, queue: {{cores: 99{disk}}}, work: {{count: 2}}}}
network: {{same_zone: {{latency: {latency}}}}}
stores: {{jobs: {{rabbitmq: {{nodes: queue, cpu: 1ns, queues: {{mail: {{{queue}}}, failed: {{}}}}}}}}}}
services:
  api: {{nodes: web, steps: [{publish}], calls: {{jobs: {{{policy}}}}}}}
  mailer:
    nodes: work
    instances: {instances}
    concurrency: {{threads: {{workers: 1}}}}
    steps: {steps}
    consume: {{jobs.mail: {{{consume}}}}}
    {more}
  other: {{io: 1ms, consume: {{jobs.failed: {{}}}}}}
traffic: {{users: {{to: api, arrivals: constant({rate})}}}}
failures: {{{faults}}}
"""
PLAIN = {
    "duration": "1500ms", "disk": "", "latency": "0s", "queue": "", "publish": "{publish: jobs.mail}", "policy": "",
    "instances": "1", "steps": "[{io: 10ms}]", "consume": "prefetch: 10", "rate": "1/s", "faults": "", "more": "",
    "seed": "1",
}  # fmt: skip


def story(**told: str) -> Run:
    return simulate(load_text(STORY.format(**PLAIN | told), "story.yaml").resolve("baseline"))


def mail(run: Run) -> Scope:
    return run.scope("queue", "jobs.mail")


def close(seconds: float) -> object:
    """The broker's CPU takes a nanosecond, and latencies are told to 0.1 %."""
    return pytest.approx(seconds, rel=1e-3, abs=1e-6)


def test_a_request_is_done_when_its_messages_are_handled() -> None:
    run = story(latency="1ms", publish="{publish: jobs.mail}, {publish: jobs.mail}")
    assert run.scope("source", "users").latency.mean_s == close(0.004)  # to the broker and back, twice
    assert run.scope("done", "users").latency.mean_s == close(0.001 + 0.001 + 0.010 + 0.010 + 0.001)


def test_a_message_is_confirmed_once_it_is_on_the_disk() -> None:
    run = story(disk=", disk: {fsync: 10ms}")
    assert run.scope("source", "users").latency.mean_s == close(0.010)
    assert run.scope("done", "users").latency.mean_s == close(0.030)  # and so is the acknowledgement


def test_messages_that_arrive_during_a_flush_are_flushed_together() -> None:
    three = "{parallel: {times: 3, of: [{publish: jobs.mail}]}}"
    assert story(disk=", disk: {fsync: 10ms}", publish=three).scope("source", "users").latency.mean_s == close(0.020)


def test_a_consumer_has_no_more_messages_than_its_prefetch() -> None:
    """Each takes 10 ms and a round trip of 20 ms: one at a time, 100 of them take 3 s."""
    run = story(latency="10ms", consume="prefetch: 1", publish="{parallel: {times: 100, of: [{publish: jobs.mail}]}}")
    assert run.scope("done", "users").latency.mean_s == close(0.010 + 100 * 0.030)


def test_consumers_take_turns() -> None:
    """Ten messages for two consumers with room for all of them."""
    run = story(instances="2", publish="{parallel: {times: 10, of: [{publish: jobs.mail}]}}")
    assert [run.scope("instance", f"mailer-{n}").total.offered for n in (1, 2)] == [5, 5]


def test_a_dead_consumers_messages_go_to_another_before_new_ones() -> None:
    """The first consumer has every second of ten messages when it dies."""
    ten = "{parallel: {times: 10, of: [{publish: jobs.mail}]}}"
    run = story(instances="2", publish=ten, steps="[{io: 100ms}]", faults="dies: {at: 1050ms, crash: mailer-1}")
    found = mail(run)
    assert (found.total.outcomes["ok"], found.attempts["redeliveries"], found.attempts["doubled"]) == (10, 5, 0)


def check_silence(fault: str) -> None:
    told = {"instances": "2", "steps": "[{io: 100ms}]", "faults": f"dies: {{at: 1050ms, {fault}}}"}
    waits = [
        story(**told, seed=str(seed)).scope("done", "users").latency.mean_s - 0.050 - 0.100 for seed in range(1, 21)
    ]
    assert 120.0 < min(waits) < max(waits) < 180.0
    assert sum(waits) / 20 == pytest.approx(150.0, abs=3 * 17.3 / 20**0.5)


def test_a_dead_host_is_detected_after_two_missed_heartbeats() -> None:
    """The broker looks every 60 s. The first time it finds what came before the death, then twice nothing."""
    check_silence("crash: work-1")


@pytest.mark.slow
def test_a_paused_or_partitioned_consumer_is_detected_by_heartbeats() -> None:
    """Measured with RabbitMQ 3.10.8 and consumers stopped by SIGSTOP: after 11.1 to 14.8 s with a heartbeat of 5 s, and
    after 23.3 to 30.0 s with 10 s."""
    broker, consumer = "{nodes: queue}", "{node: work-1}"
    check_silence("pause: mailer-1")
    check_silence("pause: work-1")
    check_silence(f"partition: [{broker}, {consumer}]")
    check_silence(f"partition: {{from: {consumer}, to: {broker}}}")


def test_a_short_silence_changes_nothing() -> None:
    """What was sent meanwhile comes later, on the same connection."""
    faults = "pause: mailer-1", "partition: [{nodes: queue}, {node: work-1}]", "pause: jobs-1"
    for fault, time in product(faults, ("100ms", "190s")):
        run = story(instances="2", steps=f"[{{io: {time}}}]", faults=f"dies: {{at: 1050ms, {fault}, for: 80s}}")
        assert run.scope("done", "users").latency.mean_s > 80.0
        assert (mail(run).attempts["redeliveries"], mail(run).attempts["doubled"]) == (0, 0)


def test_a_consumer_that_returns_too_late_has_worked_in_vain() -> None:
    """The other one has done all messages that the first had got in its sleep, one in 20 s until the broker missed it.
    Then they take turns again, 5 s after its return."""
    run = story(
        instances="2", steps="[{io: 100ms}]", rate="0.1/s", duration="401s",
        faults="dies: {at: 10050ms, pause: mailer-1, for: 190s}",
    )  # fmt: skip
    twice = mail(run).attempts["doubled"]
    assert mail(run).attempts["redeliveries"] == twice == pytest.approx(7.5, abs=1.6)
    assert run.scope("instance", "mailer-1").total.offered == pytest.approx(twice + 10, abs=1)


def test_a_broker_paused_for_too_long_loses_its_consumers() -> None:
    """They have closed their connections. What they had sent before counts."""
    fault = "dies: {at: 1050ms, pause: jobs-1, for: 185s}"
    both = fault.replace("jobs-1", "[jobs-1, mailer-1]")
    for steps, redelivered in (("[{io: 100ms}]", 0), ("[{io: 190s}]", 1)):
        run = story(steps=steps, faults=fault)
        assert mail(run).attempts["redeliveries"] == redelivered
        assert mail(story(steps=steps, faults=both)).attempts["redeliveries"] == 0, "nobody was awake to notice"


def test_a_message_that_fails_too_often_is_given_up() -> None:
    run = story(steps="[{io: 1ms}, {fail: 100%}]", queue="delivery_limit: 3, dead_letters: failed")
    assert (mail(run).total.outcomes["error"], mail(run).attempts["deliveries"]) == (1, 4)
    failed = run.scope("queue", "jobs.failed")
    assert (failed.total.outcomes["ok"], failed.attempts["redeliveries"]) == (1, 0)
    dropped = story(steps="[{io: 1ms}, {fail: 100%}]", queue="dead_letters: none", consume="failed: discard")
    assert mail(dropped).attempts["deliveries"] == 1
    assert dropped.scope("done", "users").total.outcomes["error"] == 1


def test_reading_a_dead_letter_does_not_do_the_work() -> None:
    """The second message of each request is handled well, so only the first decides."""
    two = "{repeat: {times: 2, steps: [{publish: jobs.mail}]}}"
    for read in ("failed", "none"):
        run = story(publish=two, steps="[{io: 1ms}, {fail: 100%}]", queue=f"delivery_limit: 0, dead_letters: {read}")
        assert (run.scope("done", "users").total.outcomes["error"], run.scope("done", "users").total.unfinished) == (
            1,
            0,
        )


def test_a_stopping_consumer_gets_no_more_messages() -> None:
    """It has one of three then, and time to handle it."""
    three = "{parallel: {times: 3, of: [{publish: jobs.mail}]}}"
    told = "told: {at: 1050ms, restart: mailer-1, graceful: true, for: 1s}"
    run = story(publish=three, consume="prefetch: 1", steps="[{io: 100ms}]", faults=told, more="drain: 200ms")
    assert mail(run).attempts["redeliveries"] == 0
    assert run.scope("done", "users").latency.mean_s == close(0.250 + 1.0 + 0.200)


def test_confirmed_messages_survive_the_broker() -> None:
    """Its consumers try to connect every 5 s. What they had finished meanwhile is done again."""
    run = story(steps="[{io: 100ms}]", faults="dies: {at: 1050ms, crash: jobs-1, for: 7s}")
    assert run.scope("done", "users").latency.mean_s == close(0.050 + 10.0 + 0.100)
    assert mail(run).attempts["doubled"] == 1


def test_unwritten_messages_are_lost_in_a_broker_crash() -> None:
    """The second message comes during the flush of the first. The process dies then; its disk goes on."""
    two = "{parallel: {times: 2, of: [{publish: jobs.mail, optional: true}]}}"
    faults = "dies: {at: 1005ms, crash: CULPRIT, for: 1s}"
    process = story(disk=", disk: {fsync: 10ms}", publish=two, faults=faults.replace("CULPRIT", "jobs-1"))
    host = story(
        disk=", disk: {fsync: 10ms}", publish=two, policy="timeout: 1s", faults=faults.replace("CULPRIT", "queue")
    )
    assert (mail(process).cohort.offered, mail(host).cohort.offered) == (1, 0)


def test_a_publisher_that_does_not_wait_long_enough_leaves_two_messages() -> None:
    run = story(disk=", disk: {fsync: 30ms}", policy="timeout: 20ms, retry: {attempts: 2, backoff: {initial: 1ms}}")
    assert (mail(run).total.outcomes["ok"], mail(run).attempts["doubled"]) == (2, 1)


def test_a_publisher_need_not_wait_for_the_confirmation() -> None:
    """Then the request is answered at once, and still done only when its message is handled."""
    alone = "{publish: jobs.mail, confirm: false}"
    run = story(latency="1ms", disk=", disk: {fsync: 10ms}", publish=alone)
    assert run.scope("source", "users").latency.mean_s == close(0.0)
    assert run.scope("done", "users").latency.mean_s == close(0.001 + 0.010 + 0.001 + 0.010 + 0.001 + 0.010)
    lost = story(publish=alone, faults="dies: {at: 500ms, crash: jobs-1, for: 1s}")
    assert lost.scope("source", "users").cohort.outcomes["ok"] == 1
    assert lost.scope("done", "users").cohort.outcomes["error"] == 1


def test_a_message_has_the_key_of_its_request() -> None:
    """API and consumer both call `db` by the request's key, so that each of its instances gets every request twice."""
    by_key = "{call: db, balance: rendezvous_hash}"
    told = {"duration": "3s", "rate": "10/s", "publish": f"{by_key}, {{publish: jobs.mail}}", "steps": f"[{by_key}]"}
    text = STORY.format(**PLAIN | told).replace("  other:", "  db: {instances: 5, io: 1ms}\n  other:")
    run = simulate(load_text(text, "story.yaml").resolve("baseline"))
    found = [run.scope("instance", f"db-{n}").cohort.offered for n in range(1, 6)]
    assert sum(found) == 2 * run.scope("source", "users").cohort.offered
    assert not any(count % 2 for count in found)


def test_the_age_of_the_oldest_message_is_known_in_every_window() -> None:
    """Nobody is there from 1 s to 4.5 s. Means over windows of a second."""
    run = story(duration="6s", rate="1/s", faults="away: {at: 0s, crash: mailer-1, for: 4500ms}")
    ages = dict(run.windows.columns_of_kind("queue"))["jobs.mail"]["oldest_s"]
    assert ages[1:5].tolist() == close([0.5, 1.5, 2.5, 3.25 / 2])
