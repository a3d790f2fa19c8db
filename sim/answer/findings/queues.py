"""Summarize the backlog and the message outcomes of each queue."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.core.equality import equal_nan
from sim.core.names import BacklogName
from sim.engine.observed.backlog_growth import backlog_by_window, prefetched_messages
from sim.engine.observed.flow_backlogs import NOTABLE_WAIT_S, feeds, job_flows, notable_backlogs
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.selection.levels import oldest_message_s
from sim.systems.roles import BrokerCounter
from sim.systems.stores.store import broker_counters

BACKLOG = 20.0
"""The number of messages from which a backlog is described as a burst. Whether it is harm depends on its seconds."""


@equal_nan
@dataclass(frozen=True, slots=True)
class QueueSummary:
    """The backlog and message outcomes of one queue. `longest` and `oldest_s` are maxima; the rest are means over
    runs."""

    name: str
    longest: float
    """Largest number of waiting messages in any window."""
    oldest_s: float
    """Largest age of a waiting message in any window, in seconds."""
    empty_after_s: float
    """Seconds from the peak backlog until the queue was empty; inf if it never was, nan if there was no backlog."""
    given_up: float
    redelivered: float
    doubled: float
    """Number of messages that were processed more than once."""
    is_read: bool = True
    """True if a service consumes the queue; otherwise messages accumulate, as in a dead-letter queue."""
    prefetched: float = 0.0
    """Number of messages in the peak backlog (`longest`) that waited inside consumers, not at the broker. `oldest_s`
    does not include their age."""
    counters: tuple[tuple[BrokerCounter, float], ...] = ()
    """The counters that the queue's broker declares, each with its mean."""
    is_backlog_harmful: bool | None = None
    """Whether one of its flows waited so long that it is harm; None if the results have no flows."""

    @property
    def has_backlog(self) -> bool:
        if self.is_backlog_harmful is None:
            return self.is_read and (self.oldest_s > NOTABLE_WAIT_S or self.prefetched >= BACKLOG)
        return self.is_backlog_harmful

    @property
    def counts(self) -> dict[str, float]:
        """The messages that were given up, repeated and so on, by label, without zeros."""
        given_up = _counts_by_label(self.counters, is_given_up=True)
        counts = {
            "given up": round(self.given_up - sum(given_up.values()), 9),
            **given_up,
            "delivered again": self.redelivered,
            "processed twice": self.doubled,
            **_counts_by_label(self.counters, is_given_up=False),
        }
        return {label: count for label, count in counts.items() if count}


def _counts_by_label(counters: Sequence[tuple[BrokerCounter, float]], *, is_given_up: bool) -> dict[str, float]:
    return {
        counter.singular_label if count <= 1.0 and counter.singular_label else counter.label: count
        for counter, count in counters
        if counter.is_given_up == is_given_up
    }


def summarize_queues(results: Results, variant: str) -> tuple[QueueSummary, ...]:
    runs = results.of(variant)
    names = [scope.name for scope in runs[0].scopes if scope.kind == "queue"]
    outline = results.models[variant]
    found = tuple(_summarize_queue(runs, outline, name) for name in names)
    if not job_flows(runs[:1]):
        return found
    flows = notable_backlogs(runs, outline)
    return tuple(
        replace(one, is_backlog_harmful=any(feeds(outline, one.name, flow) for flow in flows)) for one in found
    )


def _summarize_queue(runs: Sequence[Run], outline: Outline, name: str) -> QueueSummary:
    scopes = [run.scope("queue", name) for run in runs]
    backlogs = [backlog_by_window(run, outline, name) for run in runs]
    worst = max(range(len(runs)), key=lambda number: backlogs[number].max(initial=0.0))
    longest = float(backlogs[worst].max(initial=0.0))

    def mean(counter: str) -> float:
        return float(np.mean([scope.attempts.get(counter, 0) for scope in scopes]))

    return QueueSummary(
        name,
        longest,
        max(float(oldest_message_s(run, name).max(initial=0.0)) for run in runs),
        float(np.mean([_empty_after_s(run, backlog) for run, backlog in zip(runs, backlogs, strict=True)])),
        float(np.mean([scope.total.outcomes["error"] for scope in scopes])),
        mean("redeliveries"),
        mean("doubled"),
        str(BacklogName.parse(name).queue) in runs[0]._callers,
        float(prefetched_messages(runs[worst], outline, name)[np.argmax(backlogs[worst])]) if longest else 0.0,
        tuple((counter, mean(counter.name)) for counter in broker_counters() if counter.name in scopes[0].attempts),
    )


def _empty_after_s(run: Run, backlog: np.ndarray) -> float:
    """Return the seconds from the window with the largest backlog to the next one with a mean backlog below 1, or back
    at its level from before the first fault or the peak."""
    if not len(backlog):
        return math.nan
    most = int(np.argmax(backlog))
    earlier = backlog[:most][run.windows.start_s[:most] < min((fault[1] for fault in run.faults), default=math.inf)]
    usual = float(np.median(earlier)) if len(earlier) else 0.0
    empty = np.flatnonzero(backlog[most:] < 1.0 + (usual if usual < backlog[most] / 4 else 0.0))
    return float(run.windows.start_s[most + int(empty[0])] - run.windows.start_s[most]) if len(empty) else math.inf
