"""The messages that wait for a service, as the event source of a serverless platform sees them."""

import math
from typing import TYPE_CHECKING

from sim.systems.scaling.regional_view import region_of_view

if TYPE_CHECKING:
    import numpy as np

    from sim.engine.cluster import Cluster
    from sim.model.messaging import Consumption


def consumed_queues(cluster: Cluster, service: str) -> list[Consumption]:
    """Return the queues that a service consumes. The autoscaler of one region ignores the copies of the others."""
    region, consumer = region_of_view(cluster), cluster.env.tables.services[service]
    return [one for one in consumer.consumes if not region or one.region in ("", region)]


def reported_messages(gauges: np.ndarray, row: int) -> int:
    """Return the messages that a broker reports for a queue. Those that wait elsewhere for a retry are held back."""
    return int(gauges["in_system"][row] - gauges["held_back"][row])


class Backlog:
    """Reads the queues that one service consumes."""

    def __init__(self, cluster: Cluster, service: str) -> None:
        tables = cluster.env.tables
        self.gauges = tables.state["instance"]
        self._queues = [
            (
                tables.queue_row[one.backlog(service)],
                tables.broker_rules_and_tables(one.broker)[0].most_at_once(one.queue),
                one.how.batch_size,
                [cluster.hosts.find_host(name) for name in cluster.instances_of(one.broker)],
            )
            for one in consumed_queues(cluster, service)
            if one.broker in tables.broker_tables
        ]

    def concurrency(self) -> int:
        """Return how many messages or full batches of running brokers could be handled at once: one per partition."""
        return sum(
            int(min(math.ceil(length / batch_size), limit))
            for row, limit, batch_size, brokers in self._queues
            if (length := reported_messages(self.gauges, row)) and any(broker.is_running for broker in brokers)
        )
