"""Delivery times and stale reads behind each kind of broker, against closed forms."""

import math

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine.measures import CLAIMED, MeasureInput
from sim.experiment.verdicts.judging import judge_all_claims
from tests.validation.effects.designs import BROKERS, load, runs_of

OUTDATE, UPDATE, READ = ({"read_model": {action: "view"}} for action in ("outdate", "update", "read"))
PUBLISH, KEYS = {"publish": "bus.jobs"}, 20


def pipeline(broker: str, *work: dict, **consume) -> dict:
    """Return a system with one write a second for each key, whose consumer has enough handlers."""
    store = BROKERS[broker]
    if broker == "kafka":
        store, consume = {"kafka": {"topics": {"jobs": {"partitions": 8}}}}, {"consumers": 8} | consume
    return {
        "stores": {"bus": store},
        "services": {
            "api": {"steps": [OUTDATE, {"io": "300ms"}, PUBLISH]},
            "worker": {"consume": {"bus.jobs": consume}, "steps": [*work, UPDATE]},
            "query": {"steps": [READ]},
        },
        "traffic": {
            "users": {"to": "api", "arrivals": f"poisson({KEYS}/s)", "key": f"uniform({KEYS})"},
            "readers": {"to": "query", "arrivals": "poisson(100/s)", "key": f"uniform({KEYS})"},
        },
    }


def value(runs: list, name: str, metric: str) -> float:
    measure = CLAIMED[metric]
    return measure.samples(measure.looks_at(MeasureInput(runs, [name]))).estimate().value


@pytest.mark.parametrize("broker", BROKERS)
def test_a_constant_lag_makes_reads_stale_as_often_as_a_write_falls_into_it(broker: str) -> None:
    runs = runs_of(pipeline(broker, {"io": "10ms"}), duration="300s")
    lag_s = value(runs, "worker", "delivery_mean")
    assert 0.31 <= lag_s + 1e-9 < 0.35 and value(runs, "worker", "delivered") == 1.0
    assert value(runs, "readers", "stale") == pytest.approx(1 - math.exp(-lag_s), rel=4 / math.sqrt(300 * KEYS))


@pytest.mark.parametrize("broker", BROKERS)
@pytest.mark.parametrize("fault", [{"crash": "worker-1"}, {"pause": "worker-1"}, {"crash": "bus-1"}], ids=str)
def test_each_message_is_counted_once_and_the_read_model_heals_after_a_fault(broker: str, fault: dict) -> None:
    tree = pipeline(broker, {"io": "exponential(50ms)"}, {"fail": "5%"})
    tree["traffic"]["users"]["arrivals"] = {"steps": [{"at": "0s", "rate": "20/s"}, {"at": "80s", "rate": "0/s"}]}
    tree["failures"] = {"x": fault | {"at": "5s", "for": "5s"}}
    (run,) = runs_of(tree | {"run": {"duration": "130s", "warmup": "120s"}})
    (queue,) = (scope.total for scope in run.scopes if scope.kind == "queue")
    delivered = run.scope("delivery", "worker").total
    assert delivered.offered == queue.offered - queue.outcomes["cancelled"] and delivered.unfinished == 0
    assert delivered.outcomes["ok"] == queue.outcomes["ok"] > 1000 and value([run], "readers", "stale") == 0.0


def test_the_steps_of_a_read_model_change_no_latency() -> None:
    work = {"cpu": "exponential(2ms)"}
    marked, plain = (
        runs_of({"services": {"api": {"steps": steps}}})
        for steps in ([OUTDATE, work, READ, UPDATE, work], [work, work])
    )
    assert value(marked, "users", "mean") == value(plain, "users", "mean")


def test_a_paused_projector_catches_up_as_a_fluid_does() -> None:
    tree = pipeline("rabbitmq", {"cpu": "25ms"}, prefetch=5)
    tree["traffic"]["users"]["arrivals"] = {"every": {"period": "50ms"}}
    tree["failures"] = {"x": {"pause": "worker-1", "at": "5s", "for": "10s"}}
    (run,) = runs_of(tree, duration="50s")
    catch_up_s = 10 * 20 / (40 - 20)
    assert value([run], "worker", "delivery_mean") - 0.325 == pytest.approx(10 / 2 * (10 + catch_up_s) / 50, rel=0.02)


def test_each_group_has_its_own_delivery_time_which_includes_earlier_queues() -> None:
    tree = pipeline("kafka", {"publish": "second.jobs"})
    tree["stores"]["second"] = BROKERS["rabbitmq"]
    tree["services"]["pusher"] = {"consume": {"second.jobs": {}}, "io": "1s"}
    tree["services"]["joiner"] = {"consume": {"bus.jobs": {"window": {"size": "4s", "idle": "1s"}}}, "io": "1ms"}
    tree["expect"] = ["worker.delivery_p95 < 350ms", "pusher.delivery_p50 > 1.29s", "joiner.delivery_p50 > 2s"]
    results = sim.run(load(tree, duration="60s"), workers=1, replications=4)
    assert [judged.status for judged in judge_all_claims(results)] == ["holds"] * 3


def test_dropped_messages_are_not_delivered_and_leave_their_keys_stale() -> None:
    runs = runs_of(pipeline("rabbitmq", {"fail": "50%"}, failed="discard"), duration="200s")
    noise = 4 * 0.5 / math.sqrt(200 * KEYS)
    assert value(runs, "worker", "delivered") == pytest.approx(0.5, abs=noise)
    assert value(runs, "worker", "delivery_p95") == math.inf
    assert value(runs, "readers", "stale") == pytest.approx(1 - 0.5 * math.exp(-0.3), abs=math.sqrt(2) * noise)


@pytest.mark.parametrize(
    "broker, limit", [("rabbitmq", {"delivery_limit": 1}), ("sqs", {"max_receives": 1, "visibility_timeout": "1s"})]
)
def test_a_dead_letter_fails_for_its_first_consumer_and_counts_for_the_next(broker: str, limit: dict) -> None:
    tree = pipeline(broker, {"fail": "100%"})
    tree["stores"]["bus"] = {broker: {"queues": {"jobs": {"dead_letters": "dead"} | limit, "dead": {}}}}
    tree["services"]["janitor"] = {"consume": {"bus.dead": {}}, "io": "1ms"}
    runs = runs_of(tree)
    assert value(runs, "worker", "delivered") == 0.0 and value(runs, "janitor", "delivered") > 0.95


@pytest.mark.parametrize("steps, share", [([UPDATE, OUTDATE, READ], 0), ([OUTDATE, READ, UPDATE], 1)])
def test_a_request_misses_its_own_change_only_before_the_update(steps: list, share: int) -> None:
    runs = runs_of({"services": {"api": {"steps": steps}}}, duration="1s")
    assert value(runs, "users", "stale_own") == share and math.isnan(value(runs, "users", "delivery_p50"))


@pytest.mark.slow
def test_versions_survive_a_backlog_that_is_longer_than_the_table_of_requests() -> None:
    tree = pipeline("rabbitmq", {"io": "1ms"})
    burst = {"steps": [{"at": "0s", "rate": "50000/s"}, {"at": "4s", "rate": "0/s"}]}
    tree["traffic"]["users"] |= {"arrivals": burst, "key": "uniform(100000)"}
    tree["traffic"]["readers"]["key"] = "uniform(100000)"
    tree["failures"] = {"x": {"pause": "worker-1", "at": "1ms", "for": "5s"}}
    tree["run"] = {"duration": "40s", "warmup": "30s", "max_in_flight": 1_000_000}
    assert value(runs_of(tree), "readers", "stale") == 0.0


@pytest.mark.parametrize(
    "change, message",
    [
        ({"expect": ["users.delivery_p99 < 1s"]}, "measured for each service with `consume`"),
        ({"expect": ["worker.p99 < 1s"]}, "worker.delivery_p99"),
        ({"variants": {"baseline": {"services.query.steps": []}}}, r"add \{read_model: \{read: view"),
        ({"variants": {"baseline": {"services.query.steps": [READ, {"purge": "bus"}]}}}, "purge: got bus"),
    ],
)
def test_errors_name_their_cause(change: dict, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        load(pipeline("rabbitmq") | change)
