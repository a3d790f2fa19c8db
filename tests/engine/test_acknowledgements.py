"""When a consumer acknowledges its messages, and what it does with them when it stops.

The rules are those of Celery 5.7.0 (`celery/worker/request.py`, `worker.py`) and of Sidekiq 8.1.7
(`lib/sidekiq/manager.rb`, `fetch.rb`, `job_retry.rb`).
"""

import pytest

from sim.core.errors import ScenarioErrors
from tests.engine.test_jobs import JOBS, KAFKA, load, run, system

BROKERS = pytest.mark.parametrize("kind", ["rabbitmq", "sqs"])
HIDDEN_S = 60
STOP = {"stop": {"at": "5s", "restart": "worker-1", "graceful": True, "for": "1s"}}
CRASH = {"crash": {"at": "5s", "crash": "worker-1", "for": "1s"}}


def worker(kind: str, consume: dict, steps: list | None = None, count: int = 8, failures: dict | None = None, **keys):
    """Return a system in which one instance with 2 workers gets `count` jobs of 12 s at 1 s."""
    queue = {"dead_letters": "dead"} | (
        {"max_receives": 100, "visibility_timeout": f"{HIDDEN_S}s"} if kind == "sqs" else {}
    )
    tree = system({kind: {"queues": {"jobs": queue, "dead": {}}}}, consume, steps or [{"io": "12s"}], count)
    tree["run"]["duration"] = "400s"
    tree["nodes"] = {"work": {}, "other": {}}
    tree["stores"]["bus"][kind]["nodes"] = tree["services"]["api"]["nodes"] = "other"
    tree["services"]["worker"] |= {"nodes": "work", "concurrency": {"threads": {"workers": 2}}} | keys
    return tree | ({"failures": failures} if failures else {})


def jobs(tree: dict):
    return run(tree).flows().loc["baseline", JOBS]


@BROKERS
@pytest.mark.parametrize("target", ["worker-1", "work-1"])
@pytest.mark.parametrize("ack, lost", [("after", 0), ("before", 2)])
def test_a_crash_loses_the_running_jobs_that_were_acknowledged(kind: str, target: str, ack: str, lost: int) -> None:
    found = jobs(worker(kind, {"ack": ack, "prefetch": 4}, failures={"x": CRASH["crash"] | {"crash": target}}))
    assert (found.killed, found.lost_jobs, found.failed, found.ok, found.dead_lettered) == (2, lost, lost, 8 - lost, 0)


@BROKERS
@pytest.mark.parametrize(
    "fault",
    [{"crash": "bus-1", "for": "20s"}, {"partition": [{"node": "work-1"}, {"node": "other-1"}], "for": "250s"}],
    ids=["broker crash", "partition"],
)
def test_an_acknowledged_job_is_never_delivered_again(kind: str, fault: dict) -> None:
    found = jobs(worker(kind, {"ack": "before"}, [{"io": "100s"}], 2, {"x": {"at": "5s"} | fault}))
    assert (found.ok, found.redelivered, found.expired, found.lost_jobs) == (2, 0, 0, 0)


def test_a_job_that_has_finished_behind_a_partition_is_not_lost_with_its_host() -> None:
    cut = {"at": "5s", "partition": [{"node": "work-1"}, {"node": "other-1"}], "for": "20s"}
    failures = {"cut": cut, "host": {"at": "20s", "crash": "work-1", "for": "1s"}}
    found = jobs(worker("rabbitmq", {"ack": "before"}, count=2, failures=failures))
    assert (found.ok, found.lost_jobs) == (2, 0)


def test_the_consumer_timeout_spares_an_acknowledged_job() -> None:
    expired = {}
    for ack in ("after", "before"):
        tree = worker("rabbitmq", {"ack": ack}, [{"io": "150s"}], 1)
        tree["stores"]["bus"]["rabbitmq"]["consumer_timeout"] = "1min"
        expired[ack] = jobs(tree).expired
    assert expired["after"] > 0 == expired["before"]


@BROKERS
@pytest.mark.parametrize("consume", [{"failed": "acknowledge"}, {"ack": "before"}], ids=str)
def test_an_acknowledged_failure_runs_once_and_is_no_dead_letter(kind: str, consume: dict) -> None:
    found = jobs(worker(kind, consume, [{"fail": "100%"}]))
    assert (found.failed, found.redelivered, found.dead_lettered, found.lost_jobs) == (8, 0, 0, 0)


@BROKERS
@pytest.mark.parametrize("failed, dead_letters", [({}, 1), ({"failed": "acknowledge"}, 0)])
def test_an_acknowledged_job_can_be_retried(kind: str, failed: dict, dead_letters: int) -> None:
    found = jobs(worker(kind, {"ack": "before", "retry": {"attempts": 3}} | failed, [{"fail": "100%"}], 1))
    assert (found.failed, found.retried, found.dead_lettered) == (1, 2, dead_letters)


@BROKERS
@pytest.mark.parametrize("on_stop, returned_s", [("requeue", 5.0), ("requeue_at_exit", 13.0)])
def test_a_stopping_consumer_gives_back_the_jobs_that_it_has_not_begun(
    kind: str, on_stop: str, returned_s: float
) -> None:
    tree = worker(kind, {"prefetch": 8, "on_stop": on_stop}, failures=STOP, stop={"grace": "30s"})
    tree["services"]["helper"] = {"consume": {"bus.jobs": {}}, "io": "12s", "nodes": "other"}
    tree["failures"] = STOP | {"late": {"at": "0s", "crash": "helper-1", "for": "2s"}}
    flows = run(tree).flows().loc["baseline"].query("kind == 'job'")
    assert (flows.ok.sum(), flows.killed.sum(), flows.redelivered.sum(), flows.duplicates.sum()) == (8, 0, 6, 0)
    assert flows.backlog_s.max() + 1.0 == pytest.approx(returned_s, abs=0.51)  # the exit is polled every 0.5 s


@BROKERS
def test_by_default_a_stopping_consumer_begins_its_prefetched_jobs(kind: str) -> None:
    assert jobs(worker(kind, {"prefetch": 8}, failures=STOP, stop={"grace": "30s"})).killed == 2


def test_a_killed_consumer_cannot_return_its_messages_to_sqs() -> None:
    tree = worker("sqs", {"prefetch": 4, "on_stop": "requeue_at_exit"}, count=4, failures=STOP, stop={"grace": "3s"})
    assert jobs(tree).backlog_s == pytest.approx(HIDDEN_S + 12, abs=0.1)  # the two killed jobs run first


@BROKERS
@pytest.mark.parametrize("grace, lost", [("30s", 0), ("10s", 2)])
def test_the_stop_timeout_saves_running_jobs_unless_sigkill_comes_first(kind: str, grace: str, lost: int) -> None:
    steps = [{"parallel": [[{"io": "40s"}], [{"cpu": "1s"}, {"io": "39s"}]]}]
    found = jobs(worker(kind, {"ack": "before", "stop_timeout": "25s"}, steps, 2, STOP, stop={"grace": grace}))
    assert (found.killed, found.lost_jobs, found.ok, found.redelivered) == (2, lost, 2 - lost, 2 - lost)
    assert lost or found.latency_max_s == pytest.approx(4 + 25 + 1 + 40, abs=2.0)


@BROKERS
def test_collected_batches_are_finished_at_a_stop(kind: str) -> None:
    consume = {"ack": "before", "on_stop": "requeue", "prefetch": 8, "batch": {"size": 2, "wait": "1s"}}
    found = jobs(worker(kind, consume, failures=STOP, stop={"grace": "30s"}))
    assert (found.ok, found.killed, found.redelivered) == (8, 0, 4)


@pytest.mark.parametrize(
    "consume, held",
    [
        ({"prefetch_per_worker": 4}, 8),
        ({"prefetch_per_worker": 4, "ack": "before"}, 10),
        ({"prefetch_per_worker": 0, "ack": "before"}, 2),
        ({"prefetch_per_worker": 0}, 2),
        ({"prefetch": 3, "ack": "before"}, 5),
    ],
    ids=str,
)
def test_prefetch_follows_the_workers_and_excludes_acknowledged_jobs(consume: dict, held: int) -> None:
    [one] = run(worker("rabbitmq", consume, count=30, failures=CRASH)).runs
    assert one.scope("instance", "worker-1").total.outcomes["killed"] == held


def test_polynomial_delays_with_a_growing_spread() -> None:
    backoff = {"initial": "15s", "factor": 1, "power": 4, "spread": "10s", "jitter": "none"}
    tree = worker("rabbitmq", {"retry": {"attempts": 5, "backoff": backoff}}, [{"fail": "100%"}], 400)
    tree["services"]["morgue"] = {"consume": {"bus.dead": {}}, "steps": []}
    dead = run(tree).flows().loc["baseline", "bus.dead → morgue.main"]
    fixed_s, spreads_s = sum(15 + count**4 for count in range(4)), [10, 20, 30, 40]
    error_s = (sum(spread_s**2 / 12 for spread_s in spreads_s) / 400) ** 0.5
    assert dead.latency_mean_s == pytest.approx(fixed_s + sum(spreads_s) / 2, abs=4 * error_s)


@pytest.mark.parametrize(
    "consume, text",
    [
        ({"ack": "before", "failed": "requeue"}, "write ack: after"),
        ({"stop_timeout": "5s", "batch": {"size": 2}}, "a batch cannot be interrupted"),
    ],
)
def test_contradictions_are_refused(consume: dict, text: str) -> None:
    with pytest.raises(ScenarioErrors, match=text):
        load(worker("rabbitmq", consume))


@pytest.mark.parametrize(
    "tree, text",
    [
        (system(KAFKA, {"ack": "before"}, []), "kafka has no ack"),
        (worker("sqs", {"prefetch_per_worker": 2, "prefetch": 3}), "prefetch is given too"),
        (worker("sqs", {"on_stop": "requeue"}, concurrency="goroutines"), "no pool of workers"),
        (worker("sqs", {"stop_timeout": "5s"}, failures=STOP, stop={"on_sigterm": "exit"}), "not stop gracefully"),
    ],
)
def test_a_key_without_effect_gets_a_note(tree: dict, text: str) -> None:
    assert text in " ".join(map(str, load(tree).notes))
