"""SQS: worked examples with hand-calculated times, by the rules of the AWS API reference and of ElasticMQ."""

import random
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest
import simpy

from sim.answer.findings.queues import summarize_queues
from sim.core.errors import DsimError
from sim.engine import Run, simulate
from sim.experiment import run_scenario
from sim.scenario import Scenario, load_text
from sim.systems.stores.store import broker_for_traces
from sim.ui.page.content.simplified import simplifications_used
from tests.importers.manifests.test_compose import tree

TEXT = """
run: {{duration: 10min, warmup: 0s, drain: 0s, window: 1s, replications: 1}}
nodes: {{work: {{count: 4}}}}
network: {{same_zone: {{latency: {latency}}}}}
stores: {{jobs: {{sqs: {{queues: {{{queues}}}}}}}}}
services:
  api: {{steps: [{{publish: jobs.reports}}]}}
  worker: {{nodes: work, {worker}, consume: {{jobs.reports: {{{consume}}}}}}}
traffic: {{users: {{to: api, arrivals: {{every: {{period: 1h, at: 1s, requests: {jobs}}}}}}}}}
failures: {{{faults}}}
"""
DEFAULTS = {"latency": "1us", "queues": "reports: {}", "worker": "io: 1s", "consume": "", "jobs": 1, "faults": ""}
ONE_THREAD = "concurrency: {threads: {workers: 1}}"
REDRIVE = "reports: {max_receives: 3, dead_letters: failed}, failed: {}"


def scenario_with(**changes: Any) -> Scenario:
    return load_text(TEXT.format(**DEFAULTS | changes), "sqs.yaml")


def run_with(**changes: Any) -> Run:
    return simulate(scenario_with(**changes).resolve("baseline"))


def executions(run: Run) -> int:
    return run.scope("endpoint", "worker.main").total.offered


def done_after_s(run: Run) -> float:
    return run.scope("done", "users").latency.max_s


def last_execution_end_s(run: Run) -> float:
    """Return the start of the last window in which a handler succeeded, counted from the arrival of the jobs."""
    successes = dict(run.windows.columns_of_kind("service"))["worker"]["ok"]
    return float(run.windows.start_s[successes.nonzero()[0][-1]]) - 1.0


def reference_model(prefetch: int, timeout_s: int) -> tuple[int, float]:
    """Return the executions and the last end for 16 jobs of 20 s at 4 workers, which refill after each job."""
    env, visible_at, ends = simpy.Environment(), dict.fromkeys(range(16), 0.0), list[float]()

    def worker() -> Generator[simpy.Event]:
        held: list[int] = []
        while visible_at or held:
            received = [job for job, time_s in visible_at.items() if time_s <= env.now][: prefetch - len(held)]
            visible_at.update(dict.fromkeys(received, env.now + timeout_s))
            held += received
            yield env.timeout(20 if held else 1)
            if held:
                visible_at.pop(held.pop(0), None)
                ends.append(env.now)

    for _ in range(4):
        env.process(worker())
    env.run()
    return len(ends), ends[-1]


@pytest.mark.parametrize("prefetch, timeout_s, expected", [(4, 30, (27, 160)), (1, 30, (16, 80)), (4, 120, (16, 80))])
def test_the_timeout_runs_while_a_message_waits_for_a_worker(
    prefetch: int, timeout_s: int, expected: tuple[int, int]
) -> None:
    queues, worker = f"reports: {{visibility_timeout: {timeout_s}s}}", f"instances: 4, {ONE_THREAD}, io: 20s"
    run = run_with(queues=queues, worker=worker, consume=f"prefetch: {prefetch}", jobs=16)
    assert (executions(run), last_execution_end_s(run)) == expected == reference_model(prefetch, timeout_s)
    assert run.scope("queue", "jobs.reports").attempts["doubled"] == expected[0] - 16


def test_a_failing_message_is_received_max_receives_times_a_timeout_apart() -> None:
    run = run_with(queues=REDRIVE, worker="io: 1s, fail: 100%")
    assert executions(run) == 3 and run.scope("done", "users").total.outcomes["error"] == 1
    waiting = dict(run.windows.columns_of_kind("queue"))["jobs.failed"]["queue"]
    assert waiting[90] == 0 and waiting[92] == pytest.approx(1)


def test_without_a_dead_letter_queue_a_failing_message_returns_for_ever() -> None:
    assert executions(run_with(worker="io: 1s, fail: 100%")) == 20
    assert executions(run_with(worker="io: 1s, fail: 100%", consume="failed: discard")) == 1


def test_a_delete_with_an_old_receipt_works_unless_it_is_ignored() -> None:
    deleted = run_with(queues=REDRIVE, worker="io: 45s")
    assert executions(deleted) == 2 and done_after_s(deleted) == pytest.approx(45, rel=1e-3)
    ignored = run_with(queues=REDRIVE.replace("3,", "3, old_receipts: ignore,"), worker="io: 45s")
    assert executions(ignored) == 3 and ignored.scope("queue", "jobs.reports").attempts["dead_lettered"] == 1
    too_late = run_with(queues=REDRIVE, worker="io: 100s")
    assert too_late.scope("queue", "jobs.failed").total.unfinished == 1


@pytest.mark.parametrize("target", ["worker-1", "work-1"])
def test_the_message_of_a_dead_consumer_returns_only_after_its_timeout(target: str) -> None:
    run = run_with(worker="io: 5s", consume="prefetch: 1", faults=f"dies: {{at: 2s, crash: {target}, for: 1s}}")
    assert done_after_s(run) == pytest.approx(35, rel=1e-3)


def test_an_outage_loses_deletes_but_no_messages() -> None:
    run = run_with(worker="io: 5s", faults="outage: {at: 2s, crash: jobs-1, for: 59s}")
    assert executions(run) == 2 and done_after_s(run) == pytest.approx(65, rel=1e-3)


def test_a_send_a_receive_and_a_delete_each_cross_the_network() -> None:
    assert done_after_s(run_with(latency="100ms")) - done_after_s(run_with()) == pytest.approx(0.3, abs=0.005)


def test_the_answer_names_dead_letters_and_expired_timeouts() -> None:
    results = run_scenario(scenario_with(queues=REDRIVE, worker="io: 1s, fail: 100%"))
    counts = summarize_queues(results, "baseline")[0].counts
    assert counts == {"moved to the dead-letter queue": 1, "delivered again": 2, "visibility timeouts expired": 3}


@pytest.mark.parametrize("seed", range(4))
def test_every_message_is_deleted_or_dead_lettered_under_random_faults(seed: int) -> None:
    dice = random.Random(seed)
    kinds = ("crash: worker-1", "crash: work-2", "pause: worker-3", "crash: jobs-1", "pause: jobs-1", "loss: 30%")
    kinds += ("partition: [{node: work-1}, {node: jobs-host-1}]",)
    faults = ", ".join(
        f"f{n}: {{at: {dice.randint(2, 40)}s, for: {dice.randint(1, 20)}s, {k}}}" for n, k in enumerate(kinds)
    )
    queues, worker = REDRIVE.replace("3,", "3, visibility_timeout: 4s,"), "instances: 3, io: exponential(2s), fail: 20%"
    run = run_with(queues=queues, worker=worker, jobs=300, faults=faults, latency="exponential(10ms)")
    queue, done = run.scope("queue", "jobs.reports").total, run.scope("done", "users").total
    assert queue.outcomes["ok"] + queue.outcomes["error"] == queue.offered == 300 and done.unfinished == 0
    assert run.scope("queue", "jobs.failed").total.offered == queue.outcomes["error"] == done.outcomes["error"] > 0
    assert executions(run) <= 3 * 300


@pytest.mark.parametrize(
    "queues, message",
    [
        ("reports: {max_receives: 3}", "only with a dead-letter queue"),
        ("reports: {maxReceiveCount: 3, dead_letters: reports}", "not another queue"),
        ("reports: {dead_letters: failed}, failed: {}", "needs a maximum receive count"),
        ("reports: {visibility_timeout: 13h}", "12 ?h"),
    ],
)
def test_invalid_queues_are_refused(queues: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        scenario_with(queues=queues)


def test_fit_and_reports_know_the_store_from_its_folder(tmp_path: Path) -> None:
    compose = """
services:
  api: {build: ., ports: ["80:80"], depends_on: [queue]}
  worker: {build: ., depends_on: [queue]}
  queue: {image: softwaremill/elasticmq-native}
"""
    found = tree(tmp_path, compose)
    assert found["stores"] == {"queue": {"sqs": {"queues": {"worker": {}}}}}
    assert any("Amazon SQS" in entry.feature for entry in simplifications_used([found]))
    kinds = [broker_for_traces(names).kind for names in ({"aws_sqs"}, {"aws_sqs", "kafka"}, set())]
    assert kinds == ["sqs", "rabbitmq", "rabbitmq"]


def test_a_failed_message_does_not_occupy_a_consumer_while_it_is_hidden() -> None:
    """Three receives of 1 s each, although the message is hidden for 90 s."""
    run = run_with(queues=REDRIVE, worker="io: 1s, fail: 100%", consume="prefetch: 2")
    gauge = run.gauge_of["queue", "jobs.reports"]
    assert (gauge.busy_cores_mean, gauge.utilization) == pytest.approx((3 / 600, 3 / 600 / 2), rel=1e-4)


def test_a_slow_handler_occupies_its_consumer_after_the_visibility_timeout() -> None:
    run = run_with(worker="io: 120s", consume="prefetch: 1")
    assert run.gauge_of["queue", "jobs.reports"].utilization == pytest.approx(120 / 600, rel=1e-4)


def test_consumer_utilization_follows_littles_law_in_a_sampled_run() -> None:
    """A message is received 1 / 0.95 times, and each receive occupies one of ten slots for 100 ms."""
    text = """
scenario: s
run: {duration: 1h, window: 5min, sampling: always}
stores: {jobs: {sqs: {queues: {reports: {visibility_timeout: 2s}}}}}
services:
  web: {steps: [{publish: jobs.reports}]}
  worker: {io: 100ms, fail: 5%, consume: {jobs.reports: {prefetch: 10}}}
traffic: {users: {to: web, arrivals: poisson(50/s)}}
"""
    run = simulate(load_text(text, "s.yaml").resolve("baseline"))
    assert run.sampled
    assert run.gauge_of["queue", "jobs.reports"].utilization == pytest.approx(50 / 0.95 * 0.1 / 10, rel=0.05)
