"""Writes brokers, their queues and consumers, and the channels between workers into the kernel's tables."""

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.engine.tables.devices import add_device, add_node, check_table_capacity, store_in_arena
from sim.kernel.messaging.go_channels import GO_CHANNELS, handle_go_channel_operation
from sim.kernel.messaging.stopping import ON_STOP
from sim.kernel.state.codes import BY_LIBRARY, GOROUTINES, IN_PROCESS, NONE
from sim.model import ChannelWorkerPool, Model, Service
from sim.model.messaging import Consume, Consumption, Prefetching
from sim.model.policies.calls import JITTERS

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


def add_queue_gauges(S: Any, model: Model) -> dict[str, int]:
    """Add an instance row for each queue, which counts its messages. Return the rows by queue name."""
    names = [
        name
        for service in model.services
        if service.broker is not None
        for name in service.broker.backlogs(service.name)
    ]
    rows = {name: add_device(S, add_node(S, 1.0), GOROUTINES, 1.0) for name in names}
    S.instances += len(rows)
    return rows


def add_brokers(
    S: Any,
    model: Model,
    replication: int,
    places: Mapping[str, int],
    deliveries: Mapping[str, Sequence[int]],
    stats: int,
    edge_count: int,
    _job_edges: Callable[[Service, Consumption], list[int]] | None = None,
) -> dict[str, Any]:
    """Write the brokers, queues and consumers into the tables, and return each broker's own tables.

    `deliveries` has the edges from each queue to its consumers, which `_job_edges` orders by kind of job. `stats` is
    the first of the stat rows for end-to-end completion, one per source; the rows of the queues follow them.
    """
    kept: dict[str, Any] = {}
    if not places:
        return kept
    readers: dict[str, list[tuple[int, Consumption]]] = {}
    for row, service in enumerate(model.services):
        for one in service.consumes:
            readers.setdefault(one.backlog(service.name), []).append((row, one))
    check_table_capacity("queue", len(places))
    numbers = {name: number for number, name in enumerate(places)}
    ranks: dict[int, int] = {}
    for row, service in enumerate(model.services):
        if service.broker is None:
            continue
        broker = int(S.brokers)
        check_table_capacity("broker", broker + 1)
        S.brokers, S.broker[broker].instance = broker + 1, S.service[row].first_instance
        own = {name: numbers[name] for name in service.broker.backlogs(service.name)}
        for name, number in own.items():
            S.queue[number].broker, S.queue[number].place = broker, places[name]
            S.queue[number].stat = stats + len(model.sources) + number
            for reader, consumed in readers.get(name, ()):
                if _job_edges:
                    edges = _job_edges(model.services[reader], consumed)
                else:
                    into = deliveries[f"{consumed.broker}.{consumed.queue}"]
                    edges = [edge for edge in into if S.edge[edge].service == reader]
                first = int(S.consumers)
                _add_consumers(S, model.services[reader], consumed, number, edges)
                if isinstance(consumed.how, Consume) and consumed.how.queue_order == "strict":
                    rank = model.services[reader].consumes.index(consumed)
                    ranks |= dict.fromkeys(range(first, int(S.consumers)), rank)
                if service.broker.has_library or service.broker.delivers_in_process:
                    S.edge["route"][edges] = IN_PROCESS
        if service.broker.has_library:
            S.edge["route"][:edge_count][S.edge["service"][:edge_count] == row] = BY_LIBRARY
        rows = {name.removeprefix(f"{service.name}."): number for name, number in own.items()}
        key = stream_key(model.run.seed, replication, f"broker:{service.name}")
        zones = {node.name: node.zone for node in model.nodes}
        rules = service.broker.in_zones(tuple(zones[instance.node] for instance in service.instances))
        kept[service.name] = rules.lower(S, broker, rows, key)
    S.queue_count = len(places)
    _link_sharers(S.consumer, ranks)
    return kept


def _link_sharers(consumers: np.recarray, ranks: Mapping[int, int]) -> None:
    """Link the consumers of each instance that share a prefetch. `ranks` has the position of each one's queue."""
    by_instance: dict[int, list[int]] = {}
    for c in sorted(ranks, key=ranks.__getitem__):
        by_instance.setdefault(int(consumers[c].instance), []).append(c)
    for sharers in (sharers for sharers in by_instance.values() if len(sharers) > 1):
        consumers["first_sharer"][sharers] = 1 + sharers[0]
        consumers["next_sharer"][sharers[:-1]] = [1 + c for c in sharers[1:]]


def record_broker_event(cluster: Cluster, row: int, event: int, subject: int, detail: int) -> None:
    """Record a message broker's event in the run's log of control-plane events."""
    tables = cluster.env.tables
    name = [service.name for service in tables.model.services if service.broker is not None][row]
    rules, own = tables.broker_rules_and_tables(name)
    news = rules.news(own, event, subject, detail, list(tables.instance_row))
    hosts = [cluster.hosts.find_host(broker) for broker in cluster.instances_of(name)]
    has_silent_broker = any(not (host.is_running or cluster.stops.is_stopping(host.name)) for host in hosts)
    cluster.record(name, *news, timed_by=rules.timers_of(name, news[0], news[2], has_silent_broker=has_silent_broker))


def _add_consumers(S: Any, service: Service, consumed: Consumption, number: int, edges: Sequence[int]) -> None:
    """Add a consumer row for each consuming instance. `edges` deliver the kinds of job of the queue `number`."""
    how, edge, job_edges = consumed.how, edges[0], store_in_arena(S, np.array(edges))
    S.queue[number].shard = 1 + S.edge[edge].service if consumed.shard_of else 0
    S.queue[number].has_windows |= getattr(how, "window", None) is not None
    first = int(S.service[int(S.edge[edge].service)].first_instance)
    consumers = {instance.name for instance in consumed.consumers_among(service.all_instances)}
    for ordinal in (number for number, one in enumerate(service.all_instances) if one.name in consumers):
        c = int(S.consumers)
        check_table_capacity("consumer", c + 1)
        S.consumers = c + 1
        row = S.consumer[c]
        row.queue, row.instance, row.ordinal, row.edge = number, first + ordinal, ordinal, edge
        row.prefetch, row.puts_back = how.at_once * how.slots, how.requeues_failures
        row.job_edges, row.batch_size = job_edges, how.batch_size
        if how.retry_policy:
            backoff = how.retry_policy.backoff
            row.attempts, row.backoff, row.factor = how.retry_policy.attempts, backoff.initial_s, backoff.factor
            row.longest_backoff, row.least_share = max(backoff.max_s, backoff.initial_s), JITTERS[backoff.jitter][0]
            row.backoff_power, row.backoff_spread = backoff.power or 0, backoff.spread_s
        if isinstance(how, Prefetching):
            row.acks_early, row.acks_failures = how.ack == "before", how.acknowledges_failures
            row.on_stop, row.stop_timeout = ON_STOP[how.on_stop], how.stop_timeout_s or 0.0
        row.up = not S.instance[first + ordinal].down


# Channels between workers -------------------------------------------------------------------------------------------


def go_channels_of(service: Service) -> list[str]:
    """Return the Go channels of a service in table order: those of the same workers are adjacent."""
    return [channel for workers in service.workers for channel in workers.channels]


def add_go_channels(S: Any, model: Model, entries: Mapping[tuple[str, str], int]) -> None:
    """Fill the kernel's tables for all services that use Go channels. `entries` holds the first instruction of each
    worker's program."""
    if not any(service.workers for service in model.services):
        return
    S.go_channels = GO_CHANNELS.address(handle_go_channel_operation)
    node, next_channel, instance = add_node(S, 0.0), 0, 0
    for number, service in enumerate(model.services):
        S.service[number].go_channel_count = len(go_channels_of(service))
        for _ in service.all_instances:
            S.instance[instance].go_channels = next_channel
            instance += 1
            for workers in service.workers:
                _add_workers(S, node, next_channel, workers, service.buffers, entries[service.name, workers.name])
                next_channel += len(workers.channels)


def _add_workers(
    S: Any, node: int, first: int, workers: ChannelWorkerPool, buffers: Mapping[str, int], entry: int
) -> None:
    """Add one worker pool of one instance: an instance row that measures it, and the rows of its channels."""
    row = add_device(S, node, GOROUTINES, 0.0)
    S.instances += 1
    S.instance[row].workers = workers.count
    check_table_capacity("go_channel", first + len(workers.channels))
    for channel_row, channel in enumerate(workers.channels, first):
        to = S.go_channel[channel_row]
        to.workers, to.first, to.count, to.entry = row, first, len(workers.channels), entry
        to.buffer = buffers[channel]
        to.head = to.tail = to.parked = NONE
