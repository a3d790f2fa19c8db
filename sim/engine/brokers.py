"""Brokers with their queues and consumers, and channels between workers, in the kernel's tables."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.compiled.draws import stream_key
from sim.engine.devices import add_device, add_node, check_room
from sim.kernel.codes import GOROUTINES, NONE
from sim.kernel.deliveries import append_idle
from sim.kernel.pipes import PIPES, pipes
from sim.kernel.queues import QUEUES, queues
from sim.messaging import Broker, MessageQueue
from sim.model import Model, Service, Workers


def queues_of(model: Model) -> Iterator[tuple[Service, Broker, str, MessageQueue]]:
    """All queues of a model, in the order of their rows."""
    for service in model.services:
        if service.broker is not None:
            for name, queue in service.broker.queues.items():
                yield service, service.broker, name, queue


def add_places(S: Any, model: Model) -> dict[str, int]:
    """A row of the instance table for each queue, which counts its messages; rows by the queue's name."""
    rows = {
        f"{service.name}.{name}": add_device(S, add_node(S, 1.0), GOROUTINES, 1.0)
        for service, _, name, _ in queues_of(model)
    }
    S.instances += len(rows)
    return rows


def add_brokers(
    S: Any,
    model: Model,
    replication: int,
    places: Mapping[str, int],
    deliveries: Mapping[str, Sequence[int]],
    stats: int,
) -> None:
    """`deliveries`: the edges by which messages of each queue reach its consumers; `stats`: the stat row of the first
    source's requests once all is done, behind which those of the queues stand."""
    if not places:
        return
    S.queues = QUEUES.address(queues)
    for row, (_, number) in enumerate(model.crowds):
        S.source[row].done = stats + number
    check_room("queue", len(places))
    numbers = {name: number for number, name in enumerate(places)}
    brokers: dict[str, int] = {}
    for service, _, name, queue in queues_of(model):
        if service.name not in brokers:
            brokers[service.name] = len(brokers)
            _add_broker(S, model, replication, service, brokers[service.name])
        number = numbers[f"{service.name}.{name}"]
        row = S.queue[number]
        row.broker, row.place = brokers[service.name], places[f"{service.name}.{name}"]
        row.stat = stats + len(model.sources) + number
        row.limit = NONE if queue.delivery_limit is None else queue.delivery_limit
        row.dead_letters = NONE if queue.dead_letters is None else numbers[f"{service.name}.{queue.dead_letters}"]
        for end in ("returned", "ready", "idle"):
            row[f"{end}_head"] = row[f"{end}_tail"] = NONE
        for edge in deliveries.get(f"{service.name}.{name}", ()):
            _add_consumers(S, model, f"{service.name}.{name}", number, edge)
    S.brokers, S.queue_count = len(brokers), len(places)


def _add_broker(S: Any, model: Model, replication: int, service: Service, number: int) -> None:
    check_room("broker", number + 1)
    names = [known.name for known in model.services]
    row, declared = S.broker[number], service.broker
    assert declared is not None
    row.instance = S.service[names.index(service.name)].first_instance
    row.up = 1
    row.writing = row.pending_head = row.pending_tail = NONE
    row.heartbeat, row.reconnect = declared.heartbeat_s, declared.reconnect_s
    row.key = stream_key(model.run.seed, replication, f"broker:{service.name}")


def _add_consumers(S: Any, model: Model, queue: str, number: int, edge: int) -> None:
    """All instances of a service that consumes a queue. They are connected at time 0, and take turns in their order."""
    service = model.services[int(S.edge[edge].service)]
    how = next(one.how for one in service.consumes if f"{one.broker}.{one.queue}" == queue)
    first = int(S.service[int(S.edge[edge].service)].first_instance)
    for ordinal in range(len(service.all_instances)):
        c = int(S.consumers)
        check_room("consumer", c + 1)
        S.consumers = c + 1
        row, is_up = S.consumer[c], not S.instance[first + ordinal].down
        row.queue, row.instance, row.ordinal, row.edge = number, first + ordinal, ordinal, edge
        row.prefetch, row.puts_back = how.prefetch, how.failed == "requeue"
        row.first = row.last = row.next = NONE
        row.up = row.subscribed = row.listed = is_up
        if is_up:
            row.room = how.prefetch
            append_idle(S.queue[number], S.consumer, c)


# Channels between workers -------------------------------------------------------------------------------------------


def pipes_of(service: Service) -> list[str]:
    """Its channels in the order of an instance's pipes: those of the same workers stand together."""
    return [channel for workers in service.workers for channel in workers.channels]


def add_pipes(S: Any, model: Model, entries: Mapping[tuple[str, str], int]) -> None:
    """Fill the tables of all services with channels; `entries` are the first rows of the workers' programs."""
    if not any(service.workers for service in model.services):
        return
    S.pipes = PIPES.address(pipes)
    node, next_pipe, instance = add_node(S, 0.0), 0, 0
    for number, service in enumerate(model.services):
        S.service[number].pipe_count = len(pipes_of(service))
        for _ in service.all_instances:
            S.instance[instance].pipes = next_pipe
            instance += 1
            for workers in service.workers:
                _add_workers(S, node, next_pipe, workers, service.buffers, entries[service.name, workers.name])
                next_pipe += len(workers.channels)


def _add_workers(S: Any, node: int, first: int, workers: Workers, buffers: Mapping[str, int], entry: int) -> None:
    """The workers of one kind in one instance: a row by which they are measured, as a disk is, and their pipes."""
    row = add_device(S, node, GOROUTINES, 0.0)
    S.instances += 1
    S.instance[row].workers = workers.count
    check_room("pipe", first + len(workers.channels))
    for pipe, channel in enumerate(workers.channels, first):
        to = S.pipe[pipe]
        to.workers, to.first, to.count, to.entry = row, first, len(workers.channels), entry
        to.buffer = buffers[channel]
        to.head = to.tail = to.parked = NONE
