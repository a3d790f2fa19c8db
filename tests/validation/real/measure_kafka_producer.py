"""Measures a real producer of Kafka, librdkafka, against the mock broker that it comes with.

pip install confluent-kafka
python tests/validation/real/measure_kafka_producer.py     # writes data/kafka_producer.json
"""

import json
import time
from pathlib import Path
from typing import Any

import confluent_kafka
import numpy as np

ROUND_TRIP_S, RATE, SECONDS = 0.05, 100.0, 8.0
SIZE_BYTES, BATCH_RECORDS = 1000, 10


def producer(linger_s: float, in_flight: int, batch_records: int) -> Any:
    """With a mock broker on this host that answers after the round trip. It has found its leader."""
    settings = {
        "test.mock.num.brokers": 1,
        "test.mock.broker.rtt": round(1000 * ROUND_TRIP_S),
        "acks": 1,
        "linger.ms": 1000 * linger_s,
        "max.in.flight": in_flight,
        "batch.num.messages": batch_records,
        "socket.nagle.disable": True,
    }
    made = confluent_kafka.Producer(settings)
    made.produce("measured", b"", partition=0)
    made.flush()
    return made


def mean_latency_s(linger_s: float) -> float:
    """From `produce` to the acknowledgement, with Poisson arrivals and batches that are never full."""
    client, latencies_s = producer(linger_s, 100, 1000), []
    due_s = time.monotonic() + np.cumsum(np.random.default_rng(1).exponential(1 / RATE, round(RATE * SECONDS)))
    for at_s in due_s:
        while (left_s := at_s - time.monotonic()) > 0.0:
            client.poll(left_s)  # acknowledgements are timed when they are polled
        client.produce(
            "measured", bytes(SIZE_BYTES), partition=0, on_delivery=lambda _, m: latencies_s.append(m.latency())
        )
    while len(client):  # `flush` would cut the linger short
        client.poll(0.1)
    return float(np.mean(latencies_s))


def throughput_per_s(in_flight: int) -> float:
    """Of a producer that always has full batches."""
    client, count = producer(0.005, in_flight, BATCH_RECORDS), 60 * BATCH_RECORDS * in_flight
    began_s = time.monotonic()
    for _ in range(count):
        client.produce("measured", bytes(SIZE_BYTES), partition=0)
    client.flush()
    return count / (time.monotonic() - began_s)


if __name__ == "__main__":
    found = {
        "librdkafka": confluent_kafka.libversion()[0],
        "round_trip_s": ROUND_TRIP_S,
        "mean_latency_s_by_linger_s": {linger_s: round(mean_latency_s(linger_s), 5) for linger_s in (0.005, 0.05, 0.2)},
        "throughput_per_s_by_in_flight": {count: round(throughput_per_s(count), 1) for count in (1, 2, 5)},
    }
    (Path(__file__).parent / "data" / "kafka_producer.json").write_text(json.dumps(found, indent=2) + "\n")
