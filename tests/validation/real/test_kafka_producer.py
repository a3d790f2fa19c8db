"""A real producer of Kafka, librdkafka 2.16, with a mock broker; see the README beside this."""

import json
from pathlib import Path
from typing import Any

import pytest

from sim.engine import simulate
from sim.engine.observed.run import Scope
from sim.scenario import load_text

MEASURED: dict[str, Any] = json.loads((Path(__file__).parent / "data" / "kafka_producer.json").read_text("utf-8"))
PRODUCER = """
scenario: producer
run: {{duration: 8s, warmup: 500ms, drain: 1s}}
network: {{same_zone: {{latency: {one_way_s}s}}}}
stores: {{log: {{kafka: {{brokers: 1, topics: {{measured: {{acks: 1, {topic}}}}}}}}}}}
services:
  client: {{steps: [{{publish: log.measured}}]}}
  reader: {{io: 1us, consume: {{log.measured: {{}}}}}}
traffic: {{messages: {{to: client, arrivals: poisson({rate})}}}}
"""


def published(topic: str, rate: str) -> Scope:
    text = PRODUCER.format(one_way_s=MEASURED["round_trip_s"] / 2, topic=topic, rate=rate)
    return simulate(load_text(text, "producer.yaml").resolve("baseline")).scope("source", "messages")


@pytest.mark.parametrize("linger_s, measured_s", MEASURED["mean_latency_s_by_linger_s"].items())
def test_latency_by_linger(linger_s: str, measured_s: float) -> None:
    found = published(f"linger: {linger_s}s, in_flight: 100, idempotent: false, batch: 1MB", "100/s")
    assert found.latency.mean_s == pytest.approx(measured_s, rel=0.15)


@pytest.mark.parametrize("in_flight, measured_per_s", MEASURED["throughput_per_s_by_in_flight"].items())
def test_throughput_by_batches_in_flight(in_flight: str, measured_per_s: float) -> None:
    found = published(f"in_flight: {in_flight}, batch: 10kB", "2000/s")
    assert found.throughput_per_s == pytest.approx(measured_per_s, rel=0.15)
