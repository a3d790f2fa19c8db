"""RabbitMQ 4.2.5, a quorum queue and one consumer behind a slow network; see the README beside this.

To hold: throughput within 15 % for each prefetch, and exactly as many redeliveries.
"""

import json
from pathlib import Path
from typing import Any

import pytest

from sim.engine import Run, simulate
from sim.scenario import load

FOLDER = Path(__file__).parent
MEASURED: dict[str, Any] = json.loads((FOLDER / "data" / "rabbitmq.json").read_text("utf-8"))


def simulated(prefetch: int, **changes: str) -> Run:
    overrides = {"services.handler.consume": f"{{jobs.measured: {{prefetch: {prefetch}}}}}", **changes}
    return simulate(load(FOLDER / "rabbitmq.yaml", overrides).resolve("baseline"))


@pytest.mark.parametrize("row", MEASURED["by_prefetch"], ids=lambda row: f"prefetch {row['prefetch']}")
def test_throughput_follows_prefetch(row: dict[str, float]) -> None:
    one_way, handler = f"{row['round_trip_s'] / 2}s", f"exponential({row['handler_s']}s)"
    network = f"{{between: [{{zones: [near, far], latency: {one_way}}}]}}"
    run = simulated(int(row["prefetch"]), **{"network": network, "services.handler.io": handler})
    assert run.scope("queue", "jobs.measured").throughput_per_s == pytest.approx(row["throughput_per_s"], rel=0.15)


@pytest.mark.parametrize("row", MEASURED["by_prefetch"], ids=lambda row: f"prefetch {row['prefetch']}")
def test_a_dead_consumers_messages_are_delivered_again(row: dict[str, int]) -> None:
    """All that it had not acknowledged; here it dies in the middle of a message."""
    fault = "{dies: {at: 20s, crash: handler-1, for: 1s}}"
    run = simulated(row["prefetch"], **{"services.handler.io": "7s", "failures": fault, "run.duration": "24s"})
    assert run.scope("queue", "jobs.measured").attempts["redeliveries"] == row["redelivered"]


def test_a_message_that_always_fails_is_delivered_once_more_than_its_limit() -> None:
    changes = {
        "stores.jobs.rabbitmq@4.2.queues.measured.delivery_limit": str(MEASURED["delivery_limit"]),
        "services.handler.fail": "100%",
        "traffic.messages.arrivals": "constant(1/s)",
        "run.drain": "10s",
    }
    queue = simulated(1, **changes).scope("queue", "jobs.measured")
    assert queue.cohort.outcomes["error"] == queue.cohort.offered > 0
    assert queue.attempts["deliveries"] == queue.total.offered * MEASURED["deliveries_of_a_rejected_message"]
