"""The messages of every broker wake Lambda and Knative."""

import pytest

from sim.engine import Run, simulate
from sim.scenario import load_text
from sim.systems.base import STORES

BROKERS = {"rabbitmq": "queues: {mail: {}}", "sqs": "queues: {mail: {}}", "kafka": "topics: {mail: {partitions: 4}}"}
LAMBDA, KNATIVE = "{lambda: {max: 8, idle: 20s}}", "{knative: {max: 8, window: 6s}}"
BURSTS = """
scenario: s
run: {duration: 400s, warmup: 0s, replications: 1}
services:
  api: {steps: [{publish: jobs.mail}]}
  fn: {io: 1s, start: {boot: 2s}, consume: {jobs.mail: {}}}
traffic: {users: {to: api, key: uniform(1000), arrivals: {every: {period: 170s, at: 60s, requests: 40, within: 50ms}}}}
"""


def run(broker: str, scaler: str, text: str = BURSTS, **keys: str) -> Run:
    changes = {f"services.fn.{key}": value for key, value in (keys | {"autoscale": scaler}).items()}
    text += f"stores: {{jobs: {{{broker}: {{{BROKERS[broker]}}}}}}}"
    return simulate(load_text(text, "s.yaml", changes).resolve("baseline"))


def times_s(result: Run, event: str) -> list[float]:
    return [time_s for time_s, _, name, *_ in result.journal if name == event]


def handled(result: Run) -> int:
    return result.scope("service", "fn").total.outcomes["ok"]


def test_every_broker_takes_part() -> None:
    assert {name for name, kind in STORES.items() if kind.has_queues and kind.__module__[:4] == "sim."} == {*BROKERS}


@pytest.mark.parametrize("scaler", [LAMBDA, KNATIVE])
@pytest.mark.parametrize("broker", BROKERS)
def test_each_burst_wakes_the_consumer_which_then_scales_to_zero(broker: str, scaler: str) -> None:
    result = run(broker, scaler)
    starts_s = times_s(result, "starting")
    assert handled(result) == 80
    assert 60.0 < starts_s[0] < 60.3 and any(230.0 < time_s < 230.3 for time_s in starts_s)
    assert len(times_s(result, "stopping")) == len(starts_s) + 1


@pytest.mark.parametrize("broker", BROKERS)
def test_lambda_starts_five_instances_and_then_five_a_second_up_to_its_limits(broker: str) -> None:
    starts_s = [time_s - 60.0 for time_s in times_s(run(broker, LAMBDA), "starting") if time_s < 200.0]
    assert len(starts_s) == (4 if broker == "kafka" else 8)
    assert all(count <= 5 + 5 * time_s for count, time_s in enumerate(starts_s, 1))


@pytest.mark.parametrize("broker", BROKERS)
@pytest.mark.parametrize(
    "scaler, keys",
    [
        ("{lambda: {max: 1, idle: 1s}}", {"io": "1ms"}),
        ("{lambda: {max: 8, idle: 1s}}", {"io": "3s"}),
        (KNATIVE, {"start": "{boot: 50s}"}),
    ],
)
def test_short_idle_times_and_long_boots_lose_no_message(broker: str, scaler: str, keys: dict[str, str]) -> None:
    result = run(broker, scaler, **keys)
    assert handled(result) == result.scope("service", "fn").total.offered == 80


@pytest.mark.parametrize("broker", BROKERS)
def test_lambda_replaces_a_crashed_instance(broker: str) -> None:
    text = BURSTS.replace("requests: 40", "requests: 1") + "failures: {x: {at: 70s, crash: fn-1}}\n"
    assert handled(run(broker, "{lambda: {max: 2}}", text, io="20s")) == 2


def test_a_function_cannot_prefetch() -> None:
    with pytest.raises(Exception, match="one message at a time"):
        run("sqs", LAMBDA, consume="{jobs.mail: {prefetch: 5}}")
