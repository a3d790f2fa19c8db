"""The messages that wait for a service, as the event source of a serverless platform sees them."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import numpy as np

    from sim.engine.cluster import Cluster


def reported_messages(gauges: np.ndarray, row: int) -> int:
    """Return the messages that a broker reports for a queue. Those that wait elsewhere for a retry are held back."""
    return int(gauges["in_system"][row] - gauges["held_back"][row])


class Backlog:
    """Reads the queues that one service consumes."""

    def __init__(self, cluster: Cluster, service: str) -> None:
        tables = cluster.env.tables
        consumer = next(one for one in tables.model.services if one.name == service)
        self._gauges = tables.state["instance"]
        self._queues = [
            (
                tables.queue_row[one.backlog(service)],
                tables.broker_rules_and_tables(one.broker)[0].most_at_once(one.queue),
                one.how._batch_size,
                [cluster.hosts.find_host(name) for name in cluster.instances_of(one.broker)],
            )
            for one in consumer.consumes
            if one.broker in tables.broker_tables
        ]

    def concurrency(self) -> int:
        """Return how many messages or full batches of running brokers could be handled at once: one per partition."""
        return sum(
            int(min(math.ceil(length / batch_size), limit))
            for row, limit, batch_size, brokers in self._queues
            if (length := reported_messages(self._gauges, row)) and any(broker.is_running for broker in brokers)
        )
