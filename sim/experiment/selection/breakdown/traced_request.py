"""One traced request: its attempts, and the parts of its latency as the kernel's critical path divides it."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.core.names import fault_of_episode
from sim.engine.observed.run import Run
from sim.engine.observed.traces import AttemptSample, Traced
from sim.model import Model
from sim.model.reporting.waits import Wait


class AttemptSpan(NamedTuple):
    """One attempt of a call, as in `Traced.spans`. The times of events that did not happen are infinite."""

    parent: int
    call: int
    caller: str
    endpoint: str
    instance: str
    attempt: int
    sent_s: float
    arrived_s: float
    begun_s: float
    ended_s: float
    back_s: float
    outcome: str
    at_server: str
    waited_s: float


class TracedRequest(NamedTuple):
    source: str
    number: int
    """Its number in its traffic class."""
    started_s: float
    latency_s: float
    outcome: str
    attempts: Sequence[AttemptSpan]
    """In the order in which they were sent. A `parent` is a position in this list, or -1."""
    queued_s: Sequence[float]
    """For each attempt, how long its job was queued before it was sent."""
    parts_s: Mapping[Wait, float]
    """The rows of its breakdown, the largest first; empty if the run has not followed its critical path."""
    faults: Sequence[str]
    """The faults that were active at some time of its life."""


class RequestTraces:
    """The traced requests of one run."""

    def __init__(self, traced: Traced) -> None:
        self._traced, self._totals = traced, traced._path_totals

    def __len__(self) -> int:
        return len(self._traced.root_calls)

    def at_quantile(self, from_s: float, to_s: float, quantile: float) -> TracedRequest | None:
        """Return the request at a latency quantile of those that ended in [from_s, to_s); None if there is none.

        Failed requests count as infinitely slow. A large run keeps the critical paths of only some requests, and then
        the nearest of these in rank is returned.
        """
        columns = self._traced.request_columns
        ended_s = columns["intended_s"] + columns["latency_s"]
        rows = np.flatnonzero((ended_s >= from_s) & (ended_s < to_s))
        if not len(rows):
            return None
        ranked = rows[np.lexsort((columns["latency_s"][rows], columns["outcome"][rows] != "ok"))]
        rank = math.ceil(quantile * len(ranked) - 1e-9) - 1
        nearest_first = ranked[np.argsort(abs(np.arange(len(ranked)) - rank - 0.25))].tolist()  # ties: the slower
        return self._request(next((row for row in nearest_first if self._item(row) is not None), nearest_first[0]))

    def of_source(self, source: str) -> Iterator[TracedRequest]:
        """Yield the requests of a traffic class, in the order in which they began."""
        return map(self._request, np.flatnonzero(self._traced.request_columns["source"] == source).tolist())

    def _request(self, row: int) -> TracedRequest:
        requests, spans = self._traced.request_columns, self._traced.span_columns
        started_s, latency_s = float(requests["intended_s"][row]), float(requests["latency_s"][row])
        span_rows = np.flatnonzero(spans["request"] == row)
        active = (
            name for name, from_s, to_s in self._traced.faults if from_s < started_s + latency_s and to_s > started_s
        )
        return TracedRequest(
            requests["source"][row],
            int(requests["index"][row]),
            started_s,
            latency_s,
            requests["outcome"][row],
            self.attempts(span_rows),
            spans["queued_s"][span_rows].tolist(),
            self._parts_s(self._item(row)),
            list(dict.fromkeys(map(fault_of_episode, active))),
        )

    def attempts(self, rows: np.ndarray) -> list[AttemptSpan]:
        columns = {name: self._traced.span_columns[name][rows] for name in AttemptSpan._fields}
        columns |= {name: np.where(np.isnan(own), np.inf, own) for name, own in columns.items() if name.endswith("_s")}
        columns["parent"] = np.where(columns["parent"] < 0, -1, rows.searchsorted(columns["parent"]))
        return [AttemptSpan(*values) for values in zip(*(own.tolist() for own in columns.values()), strict=True)]

    def _item(self, row: int) -> int | None:
        """Return the position of a request among the followed items."""
        columns = self._traced.request_columns
        return self._items.get((columns["source"][row], int(columns["index"][row])))

    @cached_property
    def _items(self) -> dict[tuple[str, int], int]:
        if self._totals is None or (followed := self._totals.followed) is None:
            return {}
        keys = [self._totals.keys[key] for key in self._totals.key[followed.group].tolist()]
        numbered = enumerate(zip(keys, followed.index.tolist(), strict=True))
        return {(key.source, number): item for item, (key, number) in numbered if key and key.kind == "request"}

    def _parts_s(self, item: int | None) -> dict[Wait, float]:
        if item is None or self._totals is None or (followed := self._totals.followed) is None:
            return {}
        first, parts_s = int(followed.entries[:item].sum()), dict[Wait, float]()
        for entry in range(first, first + followed.entries[item]):
            wait = self._totals.labels[followed.entry_label[entry]]
            parts_s[wait] = parts_s.get(wait, 0.0) + float(followed.entry_s[entry])
        return dict(sorted(parts_s.items(), key=lambda part: -part[1]))


def without_warmup(model: Model) -> Model:
    """Return a model that simulates the same, and has the critical paths of the requests in the warm-up too."""
    return replace(model, run=replace(model.run, warmup_s=0.0))


def request_traces(run: Run) -> RequestTraces:
    """Return the traced requests of a run that was simulated with tracing."""
    assert run.traced is not None
    return RequestTraces(run.traced)


def message_sample(run: Run) -> AttemptSample | None:
    """Return as many attempts as an animation can show, or None if a run has none."""
    return run.traced.fewer() if run.traced else run.sample


def keep_only_messages(run: Run) -> bool:
    """Replace the traces of a run by its `message_sample`, and return whether it had any."""
    had_traces = run.traced is not None
    run.sample, run.traced = message_sample(run), None
    return had_traces
