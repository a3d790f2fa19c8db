"""Worked examples of flows, batches, retries and concurrent consumers."""

import json
import math
import os
import subprocess
import sys

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.experiment.verdicts.judging import judge_all_claims

RABBITMQ = {"rabbitmq": {"queues": {"jobs": {}}}}
SQS = {"sqs": {"queues": {"jobs": {"visibility_timeout": "10s"}}}}
KAFKA = {"kafka": {"topics": {"jobs": {"partitions": 1}}}}
BROKERS = pytest.mark.parametrize("broker", [RABBITMQ, SQS, KAFKA], ids=lambda broker: next(iter(broker)))
JOBS = "bus.jobs → worker.main"


def system(broker: dict, consume: dict, steps: list, count: int = 1, **keys) -> dict:
    """Return a system in which one request, at 1 s, publishes `count` messages."""
    publish = {"repeat": {"times": count, "steps": [{"publish": "bus.jobs"}]}}
    return {
        "run": {"duration": "100s", "warmup": "0s", "replications": 1},
        "stores": {"bus": broker},
        "services": {"api": {"steps": [publish]}, "worker": {"consume": {"bus.jobs": consume}, "steps": steps}},
        "traffic": {"users": {"to": "api", "arrivals": {"once": "1s"}}},
    } | keys


def load(tree: dict):
    return sim.load_text(json.dumps(tree), "jobs.yaml")


def run(tree: dict):
    return sim.run(load(tree), workers=1)


def flow(tree: dict, name: str = JOBS):
    return run(tree).flows().loc["baseline", name]


def crash(at: str) -> dict:
    return {"failures": {"x": {"at": at, "crash": "worker-1", "for": "1s"}}}


def test_work_in_a_channel_is_timed_from_its_request() -> None:
    tree = system(RABBITMQ, {}, [{"io": "1ms"}])
    workers = {"scorers": {"range": "work", "steps": [{"io": "200ms"}, {"publish": "bus.jobs"}]}}
    tree["services"]["api"] = {"channels": {"work": {}}, "workers": workers, "steps": [{"io": "5ms"}, {"send": "work"}]}
    results = run(tree)
    times_s = results.flows()["latency_mean_s"]["baseline"]
    expected_s = {"users → api.main": 0.005, "api.work → api.scorers": 0.205, JOBS: 0.206}
    assert times_s.to_dict() == pytest.approx(expected_s, abs=5e-4)
    assert results.runs[0].scope("delivery", "worker").latency.mean_s == times_s[JOBS]
    assert results.runs[0].scope("done", "users").latency.mean_s == pytest.approx(0.206, abs=5e-4)


@pytest.mark.parametrize("is_nested", [False, True], ids=["own handler", "later call"])
@pytest.mark.parametrize("broker", [RABBITMQ, SQS, KAFKA, {}], ids=lambda broker: next(iter(broker), "channel"))
def test_the_drain_waits_for_the_job_of_a_request_that_has_timed_out(broker: dict, is_nested: bool) -> None:
    tree, name = system(broker, {}, [{"io": "4s"}]), JOBS
    if not broker:
        workers = {"scorers": {"range": "work", "steps": [{"io": "4s"}]}}
        api = {"channels": {"work": {}}, "workers": workers, "steps": [{"send": "work"}]}
        tree, name = tree | {"stores": {}, "services": {"api": api}}, "api.work → api.scorers"
    entry = "web" if is_nested else "api"
    tree["services"].setdefault(entry, {"steps": [{"call": "api"}]})["steps"].insert(0, {"io": "3s"})
    tree["traffic"] = {"users": {"to": entry, "arrivals": {"once": "99.5s"}, "timeout": "1s"}}
    found = flow(tree, name)
    assert (found.offered, found.ok, found.unfinished) == (1, 1, 0)


@BROKERS
def test_a_batch_runs_once_and_its_rest_waits_for_the_time_limit(broker: dict) -> None:
    found = flow(system(broker, {"batch": {"size": 4, "wait": "2s"}}, [{"io": "100ms", "each": "50ms"}], 6))
    assert (found.offered, found.ok, found.batch_size_mean) == (6, 6, 3)
    assert found.latency_mean_s == pytest.approx((4 * 0.3 + 2 * 2.2) / 6, abs=0.03)
    assert found.backlog_s == pytest.approx(2.0, abs=0.01)


@BROKERS
def test_a_killed_batch_is_delivered_again_and_counts_once(broker: dict) -> None:
    consume = {"batch": {"size": 3, "wait": "1s"}} | ({"commit": "after"} if broker is KAFKA else {})
    found = flow(system(broker, consume, [{"io": "2s"}], 3, **crash("2s")))
    assert (found.offered, found.ok, found.killed, found.redelivered, found.duplicates) == (3, 3, 3, 3, 0)
    assert found.expired == (3 if broker is SQS else 0)


def test_requests_are_done_when_the_work_that_their_batch_hands_on_is() -> None:
    tree = system(SQS, {"batch": {"size": 3, "wait": "1min"}}, [{"publish": "next.jobs"}])
    tree["stores"]["next"], tree["services"]["last"] = RABBITMQ, {"consume": {"next.jobs": {}}, "io": "1s"}
    tree["traffic"]["users"]["arrivals"] = {"every": {"period": "2s"}}
    tree["run"]["duration"] = "7s"
    results = run(tree)
    done = results.runs[0].scope("done", "users").latency
    assert (done.count, done.min_s, done.max_s) == pytest.approx((3, 1.0, 5.0), abs=0.01)
    assert results.flows().loc["baseline", "next.jobs → last.main"].latency_mean_s == pytest.approx(5.0, abs=0.01)


def test_a_kafka_consumer_fills_the_batches_of_its_service() -> None:
    tree = system(KAFKA, {"commit": "after", "max.poll.records": 500}, [{"cpu": "10us"}])
    tree["services"]["worker"]["batch"] = {"size": 500, "wait": "200ms", "takes": "10ms", "each": "0.05ms"}
    tree["traffic"]["users"]["arrivals"], tree["run"]["duration"] = "poisson(500/s)", "5s"
    found = flow(tree)
    assert found.ok == found.offered > 2000 and found.latency_max_s < 0.25


def test_a_concurrent_consumer_commits_nothing_behind_an_unfinished_message() -> None:
    tree = system(KAFKA, {"concurrent": 4, "commit": "after"}, [], **crash("3s"))
    tree["services"]["api"]["steps"] = [{"publish": "bus.jobs", "endpoint": kind} for kind in ("a", "slow", "b", "b")]
    handlers = {"a": [{"io": "1ms"}], "slow": [{"io": "5s"}], "b": [{"io": "1ms"}]}
    tree["services"]["worker"] = {"consume": tree["services"]["worker"]["consume"], "endpoints": handlers}
    table = run(tree).flows().loc["baseline"].query("kind == 'job'")
    counts = {name.rpartition(".")[2]: (row.ok, row.killed, row.duplicates) for name, row in table.iterrows()}
    assert counts == {"a": (1, 0, 0), "slow": (1, 1, 0), "b": (2, 0, 2)}


@pytest.mark.parametrize("kind", ["rabbitmq", "sqs"])
def test_a_job_that_always_fails_is_retried_after_growing_delays_and_ends_in_the_dead_letters(kind: str) -> None:
    queue = {"dead_letters": "dead"} | ({"max_receives": 100} if kind == "sqs" else {})
    retry = {"attempts": 4, "backoff": {"initial": "1s", "max": "3s", "jitter": "none"}}
    tree = system({kind: {"queues": {"jobs": queue, "dead": {}}}}, {"retry": retry}, [{"fail": "100%"}])
    tree["services"]["morgue"] = {"consume": {"bus.dead": {}}, "steps": []}
    results = run(tree)
    found, dead = (results.flows().loc["baseline", name] for name in (JOBS, "bus.dead → morgue.main"))
    assert (found.offered, found.failed, found.retried, found.redelivered, found.dead_lettered) == (1, 1, 3, 0, 1)
    assert dead.latency_mean_s == pytest.approx(1 + 2 + 3, abs=0.01)
    assert results.runs[0].scope("queue", "bus.jobs").attempts["redeliveries"] == 0


@pytest.mark.parametrize(
    "length, timeout, runs_again", [("40min", None, True), ("29min", None, False), ("40min", "none", False)]
)
def test_rabbitmq_delivers_a_job_again_that_outlasts_its_timeout(length: str, timeout: str, runs_again: bool) -> None:
    broker = {"rabbitmq": RABBITMQ["rabbitmq"] | ({"consumer_timeout": timeout} if timeout else {})}
    tree = system(broker, {"prefetch": 1}, [{"io": length}])
    tree["run"] |= {"duration": "50min", "drain": "0s"}
    found = flow(tree)
    assert (found.offered, found.ok, found.expired, found.redelivered) == (1, 1, runs_again, runs_again)


def test_the_backlog_includes_items_that_still_wait() -> None:
    tree = system(RABBITMQ, {"prefetch": 1}, [{"io": "1h"}], 2)
    tree["run"]["drain"] = "0s"
    found = flow(tree)
    assert (
        found.unfinished == 2 and found.backlog_s == pytest.approx(99.0, abs=0.01) and math.isnan(found.latency_mean_s)
    )


def test_a_backlog_from_the_warm_up_counts() -> None:
    tree = system(RABBITMQ, {"prefetch": 1}, [{"io": "20s"}], 3)
    tree["run"]["warmup"] = "10s"
    found = flow(tree)
    assert found.offered == 0 and found.backlog_s == pytest.approx(40.0, abs=0.01)


def test_several_outbox_rows_of_one_request_are_no_duplicates() -> None:
    tree = system(RABBITMQ, {}, [])
    rows = {"repeat": {"times": 3, "steps": [{"transaction": {"store": "db", "steps": [{"outbox": "relay"}] * 2}}]}}
    relay = {"relay": {"store": "db", "steps": [{"publish": "bus.jobs"}]}}
    tree["services"] |= {"api": {"steps": [rows]}, "relay": {"steps": [relay]}}
    tree["stores"]["db"] = "postgres"
    found = flow(tree)
    assert (found.ok, found.duplicates) == (6, 0)


def test_a_query_can_cost_something_for_each_row_of_its_batch() -> None:
    tree = system(SQS, {"batch": {"size": 4, "wait": "1s"}}, [{"call": "db.read", "server_cpu": "1s", "each": "2s"}], 4)
    tree["stores"]["db"] = "postgres"
    assert flow(tree).latency_mean_s == pytest.approx(1 + 4 * 2, abs=0.01)


def test_stale_reads_belong_to_the_flow_that_read() -> None:
    tree = system(RABBITMQ, {}, [{"call": "db.read_stale"}])
    tree["stores"]["db"] = {"postgres": {"replicas": 1, "lag": "1s"}}
    tree["services"]["api"]["steps"] = [{"call": "db.write"}, {"call": "db.read"}, {"publish": "bus.jobs"}]
    tree["traffic"]["users"]["key"] = "uniform(1)"
    table = run(tree).flows().loc["baseline"]
    assert table["stale_reads"].to_dict() == {"users → api.main": 0, JOBS: 1}


def test_a_device_sends_over_its_own_connection() -> None:
    tree = {
        "run": {"duration": "20s", "warmup": "0s", "replications": 1, "record": "all"},
        "services": {"gateway": {"instances": 4, "endpoints": {"connect": [], "reading": []}}},
        "traffic": {
            "devices": {
                "to": "gateway.connect",
                "arrivals": {"closed": {"users": 8, "think": "24h"}},
                "long_lived": {},
            },
            "readings": {"to": "gateway.reading", "arrivals": "poisson(50/s)", "over": "devices", "key": "connection"},
        },
    }
    instances = run(tree).requests().query("source == 'readings'").groupby("key")["instance"].nunique()
    assert len(instances) == 8 and (instances == 1).all()


def test_a_claim_names_a_flow_by_either_side() -> None:
    claims = ["worker.main.mean > 1s", "bus.jobs.mean < 1s", "bus.jobs -> main.backlog < 1s", "backlog > 1s"]
    tree = system(RABBITMQ, {}, [{"io": "2s"}], expect=claims)
    tree["run"]["replications"], tree["traffic"]["users"]["arrivals"] = 3, "constant(1/s)"
    assert [verdict.status == "holds" for verdict in judge_all_claims(run(tree))] == [True, False, True, False]


@pytest.mark.parametrize(
    "change, message",
    [
        ({"expect": ["worker.mian.p99 < 1s"]}, "worker.main"),
        ({"consume": {"prefetch": 2, "batch": {"size": 3}}}, "holds at most 2 messages"),
        ({"consume": {"failed": "discard", "retry": {"attempts": 2}}}, "remove one of them"),
        ({"consume": {"batch": {"size": 3}}, "steps": [{"effect": "paid"}]}, "runs once for a batch"),
        ({"steps": [{"call": "api", "each": "1ms"}]}, "needs server_cpu"),
        ({"publish": {"endpoint": "mial"}}, "mial"),
    ],
)
def test_mistakes_are_named(change: dict, message: str) -> None:
    tree = system(RABBITMQ, change.get("consume", {}), change.get("steps", []), expect=change.get("expect", []))
    tree["services"]["api"]["steps"] = [{"publish": "bus.jobs"} | change.get("publish", {})]
    with pytest.raises(ScenarioErrors, match=message):
        load(tree)


def test_flows_survive_saving(tmp_path) -> None:
    tree = system(SQS, {"batch": {"size": 2}}, [{"io": "1s"}], 5, **crash("1.5s"))
    results = sim.run(load(tree), workers=1, directory=tmp_path / "saved")
    assert sim.load_results(tmp_path / "saved").flows().equals(results.flows())


@pytest.mark.slow
def test_every_mutant_is_caught() -> None:
    command = [sys.executable, "-m", "tests.engine.job_mutants"]
    done = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"NUMBA_DISABLE_JIT": "1"})
    assert done.returncode == 0 and done.stdout.count(": test_") == 10, done.stdout + done.stderr
