"""Random channels in the services of a model, and their invariants between any two events."""

import random
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

from sim.kernel.state.codes import AT_CHANNEL, IN_WORK, NONE
from sim.model import ChannelWorkerPool, Endpoint, Model, Service
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.fail import Fail
from sim.model.steps.send import Send, SendCase
from tests.validation.swarm.snapshot import Snapshot, chain, doubly_linked


def with_channels(model: Model, seed: int) -> Model:
    """Of most services: handlers do their first steps, and send the rest to workers, perhaps in two stages."""
    draw = random.Random(seed)
    return replace(model, services=tuple(_changed(s, draw) if draw.random() < 0.7 else s for s in model.services))


def _changed(service: Service, draw: random.Random) -> Service:
    endpoints, workers = list(service.endpoints), list[ChannelWorkerPool]()
    for number, endpoint in enumerate(endpoints):
        if len(endpoint.steps) == 1 and isinstance(endpoint.steps[0], Behaviour):
            continue
        names = (f"a{number}", f"b{number}")
        cut = draw.randint(0, len(endpoint.steps))
        rest, last = endpoint.steps[cut:], draw.randint(0, len(endpoint.steps) - cut)
        steps = (*endpoint.steps[:cut], _send(service.name, names if draw.random() < 0.3 else names[:1], draw))
        endpoints[number] = Endpoint(endpoint.name, steps, endpoint.request_bytes, endpoint.response_bytes)
        first = (*rest[:last], _send(service.name, names[1:], draw))
        if draw.random() < 0.2:  # one kind of workers for both channels
            workers.append(ChannelWorkerPool(f"w{number}", draw.randint(1, 3), names, rest))
        else:
            workers.append(ChannelWorkerPool(f"w{number}", draw.randint(1, 3), names[:1], first))
            workers.append(ChannelWorkerPool(f"v{number}", draw.randint(1, 3), names[1:], rest[last:]))
    buffers = {channel: draw.choice((0, 0, 1, 5)) for kind in workers for channel in kind.channels}
    return replace(service, endpoints=tuple(endpoints), workers=tuple(workers), buffers=buffers)


def _send(service: str, channels: tuple[str, ...], draw: random.Random) -> Send:
    patience_s = draw.choice((None, None, 0.0, 0.001, 0.01))
    other: tuple[Any, ...] = (Fail(1.0),) if draw.random() < 0.5 else ()
    return Send(tuple(SendCase(service, name) for name in channels), draw.random() < 0.6, patience_s, other)


# Invariants ---------------------------------------------------------------------------------------------------------


def pipes(t: Snapshot) -> Iterator[str]:
    """A pipe's list holds its work, that of waiting senders behind the buffer; workers are idle only without work."""
    listed: set[int] = set()
    waiting: Counter[int] = Counter()
    for p in range(t.pipe.count):
        rows = chain(t.task.next, t.pipe.head[p], t.task.count)
        yield from doubly_linked(f"pipe {p}", rows, t.task.previous, t.pipe.tail[p])
        listed |= {*rows}
        waiting[t.pipe.workers[p]] += len(rows)
        if t.pipe.length[p] != len(rows):
            yield f"pipe {p}: holds {rows}, length says {t.pipe.length[p]}"
        if t.pipe.parked[p] != (rows[t.pipe.buffer[p]] if len(rows) > t.pipe.buffer[p] else NONE):
            yield f"pipe {p}: holds {rows}, parked from {t.pipe.parked[p]} on"
        for place, row in enumerate(rows):
            if not t.is_task(row) or t.task.state[row] != AT_CHANNEL or t.task.holds_worker[row] != p + 1:
                yield f"pipe {p}: holds task {row}, which is no work of it"
            sender = t.task.awaits[row]
            if place >= t.pipe.buffer[p] and (not t.is_task(sender) or t.task.state[sender] != AT_CHANNEL):
                yield f"pipe {p}: the sender {sender} of {row} does not wait"
    work = t.task.where(lambda row: t.used[row] and not t.is_root(row) and t.task.holds_worker[row] > 0)
    running = Counter(t.pipe.workers[t.task.holds_worker[row] - 1] for row in work if row not in listed)
    for host in {*t.pipe.workers}:
        told = t.instance.in_system[host], t.instance.queue_length[host], t.instance.busy_workers[host]
        if told != (waiting[host] + running[host], waiting[host], running[host]):
            yield f"workers {host}: say {told}, {waiting[host]} wait and {running[host]} run"
        if running[host] > t.instance.workers[host] or (waiting[host] and running[host] < t.instance.workers[host]):
            yield f"workers {host}: {running[host]} of {t.instance.workers[host]} run, {waiting[host]} wait"


def replies(t: Snapshot) -> Iterator[str]:
    """A task that waits for a reply waits for as much work as there is with its name."""
    pipes_of = {row for p in range(t.pipe.count) for row in chain(t.task.next, t.pipe.parked[p], t.task.count)}
    owed: Counter[int] = Counter()
    for row in t.task.where(lambda row: t.used[row] and not t.is_root(row) and t.task.holds_worker[row] > 0):
        waiting = t.task.carries[row]
        if row not in pipes_of and waiting != NONE and t.task.generation[waiting] == t.task.carries_generation[row]:
            owed[waiting] += 1
    for row in t.task.where(lambda row: t.task.state[row] == IN_WORK):
        if t.task.join_open[row] != owed[row] or not owed[row]:
            yield f"task {row}: waits for {t.task.join_open[row]} pieces of work, there are {owed[row]}"


CHECKS: tuple[Callable[[Snapshot], Iterator[str]], ...] = (pipes, replies)
