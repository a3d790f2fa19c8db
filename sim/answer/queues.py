"""What became of the messages of each queue."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from sim.core.names import Backlog
from sim.core.numbers import write
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment import Results

BACKLOG = 20.0
"""Messages from which on it is worth a word when the queue was empty again."""


@dataclass(frozen=True, slots=True)
class Queue:
    """Means over the runs, but for the longest backlog and the oldest message, which are the largest of any window."""

    name: str
    longest: float
    """Messages that waited, in the worst window."""
    oldest_s: float
    """Age of the oldest of them, in the worst window."""
    empty_after_s: float
    """From then until no message waited any more; inf: that never came, nan: there was no backlog."""
    given_up: float
    redelivered: float
    doubled: float
    """Messages whose handler did again what one had done."""
    is_read: bool = True
    """By a service; otherwise its messages wait until somebody looks, as dead letters do."""
    out_of_order: float = 0.0
    """Times that a handler did a message after a later one of the same key."""
    late: float = 0.0
    """Those of the messages given up that came when their window was closed."""
    rebalances: float = 0.0
    prefetched: float = 0.0
    """Those of the `longest` backlog that waited inside consumers. `oldest_s` does not include their age."""

    @property
    def has_backlog(self) -> bool:
        return self.is_read and self.longest >= BACKLOG

    @property
    def sentence(self) -> str:
        """`jobs.mail: up to 1,210 messages waited, the oldest 24.1 s; 12 done twice`"""
        if not self.is_read:
            return f"{self.name}: {_whole(self.longest)} messages wait; no service reads them"
        counts = {
            "given up": round(self.given_up - self.late, 9),
            "too late for their window": self.late,
            "delivered again": self.redelivered,
            "done twice": self.doubled,
            "out of order": self.out_of_order,
            "rebalances" if self.rebalances > 1.0 else "rebalance": self.rebalances,
        }
        told = [f"{_whole(count)} {what}" for what, count in counts.items() if count]
        waited = f"{self.name}: never more than one message waited"
        if self.longest > 1.0 and self.prefetched > self.longest / 2.0:
            waited = f"{self.name}: up to {_whole(self.longest)} messages waited, mostly prefetched inside consumers"
        elif self.longest > 1.0:
            waited = (
                f"{self.name}: up to {_whole(self.longest)} messages waited, the oldest {write(self.oldest_s, 'time')}"
            )
        if self.has_backlog:
            never = math.isinf(self.empty_after_s)
            waited += ", some to the end" if never else f"; empty {write(self.empty_after_s, 'time', 2)} later"
        return "; ".join([waited, *told])


def _whole(count: float) -> str:
    return f"{math.ceil(count):,}"


def queues(results: Results, variant: str) -> tuple[Queue, ...]:
    runs = results.of(variant)
    names = [scope.name for scope in runs[0].scopes if scope.kind == "queue"]
    return tuple(_queue(runs, results.models[variant], name) for name in names)


def waiting(run: Run, outline: Outline, name: str) -> np.ndarray:
    """Return the messages that waited in each window, at the broker or inside a consumer; shape (windows,)."""
    return np.asarray(dict(run.windows.some("queue", [name]))[name]["queue"] + _prefetched(run, outline, name))


def _prefetched(run: Run, outline: Outline, name: str) -> np.ndarray:
    """Return the delivered messages that waited for a worker. Other requests may wait there too, so the number of
    unacknowledged messages is an upper bound."""
    columns = dict(run.windows.some("queue", [name]))[name]
    instances = [instance for service in outline.consumers_of(name) for instance in service.all_instances]
    for_workers = sum(instance["queue"] for _, instance in run.windows.some("instance", instances))
    return np.asarray(np.clip(for_workers, 0.0, np.maximum(columns["in_system"] - columns["queue"], 0.0)))


def _queue(runs: Sequence[Run], outline: Outline, name: str) -> Queue:
    scopes = [run.scope("queue", name) for run in runs]
    backlogs = [waiting(run, outline, name) for run in runs]
    worst = max(range(len(runs)), key=lambda number: backlogs[number].max(initial=0.0))
    longest = float(backlogs[worst].max(initial=0.0))

    def mean(counter: str) -> float:
        return float(np.mean([scope.attempts.get(counter, 0) for scope in scopes]))

    return Queue(
        name,
        longest,
        max(float(dict(run.windows.of("queue"))[name]["oldest_s"].max(initial=0.0)) for run in runs),
        float(np.mean([_empty_after_s(run, backlog) for run, backlog in zip(runs, backlogs, strict=True)])),
        float(np.mean([scope.total.outcomes["error"] for scope in scopes])),
        mean("redeliveries"),
        mean("doubled"),
        str(Backlog.read(name).queue) in read_queues(runs[0]),
        mean("out_of_order"),
        mean("late"),
        mean("rebalances"),
        float(_prefetched(runs[worst], outline, name)[np.argmax(backlogs[worst])]) if longest else 0.0,
    )


def _empty_after_s(run: Run, backlog: np.ndarray) -> float:
    """From the window with most messages to the next one without a message, on average."""
    if not len(backlog):
        return math.nan
    most = int(np.argmax(backlog))
    empty = np.flatnonzero(backlog[most:] < 1.0)
    return float(run.windows.start_s[most + int(empty[0])] - run.windows.start_s[most]) if len(empty) else math.inf


def read_queues(run: Run) -> set[str]:
    """Queues whose messages go to a service."""
    return {str(scope.call.caller) for scope in run.scopes if scope.kind == "call"}
