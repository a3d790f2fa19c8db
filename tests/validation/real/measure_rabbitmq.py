"""Measures a RabbitMQ server: throughput and redeliveries against prefetch. Writes `data/rabbitmq.json`.

    pip install pika
    python -m tests.validation.real.measure_rabbitmq HOST PORT

The consumer is behind a proxy that delays each byte by 10 ms in each direction. It handles one message at a time, for a
time drawn from an exponential law of mean 10 ms, then acknowledges it.
"""

import json
import random
import socket
import sys
import time
from pathlib import Path
from typing import Any

import pika

from tests.validation.real.delay import start_proxy

HANDLER_S = 0.01
PREFETCH = (1, 2, 3, 5, 20)
MESSAGES = 1500
LIMIT = 5


def connect(host: str, port: int) -> Any:
    return pika.BlockingConnection(pika.ConnectionParameters(host, port))


def fill(channel: Any, name: str, count: int, **arguments: int) -> None:
    """A new quorum queue with so many messages in it."""
    channel.queue_delete(name)
    channel.queue_declare(name, durable=True, arguments={"x-queue-type": "quorum", **arguments})
    for _ in range(count):
        channel.basic_publish("", name, b"x" * 1000)


def round_trip_s(channel: Any, prefetch: int) -> float:
    """The mean time of a question that the server answers at once."""
    times = 100
    start = time.perf_counter()
    for _ in range(times):
        channel.basic_qos(prefetch_count=prefetch)
    return (time.perf_counter() - start) / times


def consume(channel: Any, name: str, prefetch: int) -> dict[str, float]:
    """Messages handled a second, of a queue that always has some, and how long the handler really took."""
    draws, ends, handled_s = random.Random(prefetch), [], 0.0
    for method, _, _ in channel.consume(name):
        start = time.perf_counter()
        time.sleep(draws.expovariate(1.0 / HANDLER_S))
        ends.append(time.perf_counter())
        handled_s += ends[-1] - start
        channel.basic_ack(method.delivery_tag)
        if len(ends) == MESSAGES:
            break
    rate = (len(ends) - 1) / (ends[-1] - ends[0])
    return {"throughput_per_s": round(rate, 2), "handler_s": round(handled_s / len(ends), 5)}


def redelivered_after_death(host: str, port: int, name: str, prefetch: int) -> int:
    """How many messages are delivered again when a consumer dies that has acknowledged three."""
    consumer = connect(host, port)
    channel = consumer.channel()
    channel.basic_qos(prefetch_count=prefetch)
    for number, (method, _, _) in enumerate(channel.consume(name), 1):
        channel.basic_ack(method.delivery_tag)
        if number == 3:
            break
    consumer.process_data_events(0.2)
    consumer._impl._transport_row._sock.shutdown(socket.SHUT_RDWR)
    time.sleep(0.5)
    successor = connect(host, port).channel()
    found = 0
    for method, _, _ in successor.consume(name, auto_ack=False, inactivity_timeout=0.5):
        if method is None or not method.redelivered:
            break
        found += 1
    successor.connection.close()
    return found


def deliveries_until_dropped(channel: Any, name: str) -> int:
    """How often a message is delivered that is always rejected and put back."""
    fill(channel, name, 1, **{"x-delivery-limit": LIMIT})
    deliveries = 0
    for method, _, _ in channel.consume(name, inactivity_timeout=1.0):
        if method is None:
            break
        deliveries += 1
        channel.basic_reject(method.delivery_tag, requeue=True)
    return deliveries


def main() -> None:
    host, port = sys.argv[1], int(sys.argv[2])
    near = connect(host, port)
    version = near._impl.server_properties["version"]
    far_port = start_proxy((host, port))
    rows = []
    for prefetch in PREFETCH:
        fill(near.channel(), "measured", MESSAGES + 100)
        far = connect("127.0.0.1", far_port)
        channel = far.channel()
        row = {"prefetch": prefetch, "round_trip_s": round(round_trip_s(channel, prefetch), 5)}
        row |= consume(channel, "measured", prefetch)
        far.close()
        rows.append(row | {"redelivered": redelivered_after_death(host, port, "measured", prefetch)})
        print(rows[-1], flush=True)
    dropped = deliveries_until_dropped(near.channel(), "limited")
    found = {"version": version, "messages": MESSAGES, "by_prefetch": rows}
    found |= {"delivery_limit": LIMIT, "deliveries_of_a_rejected_message": dropped}
    (Path(__file__).parent / "data" / "rabbitmq.json").write_text(json.dumps(found, indent=2) + "\n")


if __name__ == "__main__":
    main()
