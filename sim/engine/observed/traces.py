"""Traced requests: every attempt that a sample of requests caused, built from the kernel's trace records."""

import math
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.core.compiled.draws import GOLDEN, MASK
from sim.engine.observed.path_totals import PathFocus, PathTotals
from sim.kernel.state import traces
from sim.kernel.state.codes import CANCELLED, LOST, NONE, OK, OUTCOMES, REFUSED, SHED

if TYPE_CHECKING:
    import pandas as pd

FAILED_OUTCOMES = tuple(name for code, name in enumerate(OUTCOMES) if code != OK)
MOST_SHOWN = 8000
OUTCOME = np.array([*OUTCOMES, ""], dtype=object)
"""Outcome names by code; an empty string for -1, which means no outcome yet."""


@dataclass(frozen=True, slots=True)
class Tracing:
    """Selects the requests to trace: one in `one_in` of those that begin in [`from_s`, `to_s`).

    `until_s` ends the run early, if only the trace is needed. With `thins`, the sample is halved whenever the trace
    buffer fills.
    """

    from_s: float = 0.0
    to_s: float = np.inf
    one_in: int = 1
    until_s: float = np.inf
    thins: bool = False
    _focus: PathFocus | None = field(default=None, kw_only=True, repr=False)


def sampled_request_mask(index: np.ndarray, one_in: int) -> np.ndarray:
    """Return a mask of the request numbers that `one_in` selects. A smaller sample is a subset of a larger one."""
    chosen: np.ndarray = index.astype(np.uint64) * GOLDEN <= MASK // one_in
    return chosen


class AttemptSample(NamedTuple):
    """The attempts of one in `one_in` requests, with the columns of `Traced.spans`."""

    one_in: int
    sent_s: np.ndarray
    caller: np.ndarray
    instance: np.ndarray
    outcome: np.ndarray
    is_late: np.ndarray
    """For each attempt, whether its request succeeded, but later than the latency objective."""


@dataclass
class Traced:
    """The traced requests of a run, with all their calls and attempts."""

    tracing: Tracing
    end_s: float
    """Simulated time at which the run ended, in seconds."""
    notes: np.ndarray = field(repr=False)
    instances: list[str] = field(repr=False)
    sources: list[str] = field(repr=False)
    endpoints: list[str] = field(repr=False)
    """The name of the called endpoint for each edge of the call graph."""
    slo_s: np.ndarray = field(repr=False)
    faults: list[tuple[str, float, float]] = field(default_factory=list)
    """The (name, start_s, end_s) of each occurrence of a fault."""
    halved_s: list[float] = field(default_factory=list)
    """Times at which the sample of traced requests was halved, in seconds."""
    _path_totals: PathTotals | None = field(default=None, compare=False, repr=False, kw_only=True)
    """The critical paths of the traced requests, as far as the run has followed them."""

    def __repr__(self) -> str:
        return f"<Traces of {', '.join(self.sources)} up to {self.end_s:g} s; the tables are .requests and .spans>"

    @property
    def weights(self) -> np.ndarray:
        """Number of requests that each traced request represents."""
        halvings = np.searchsorted(self.halved_s, self.request_columns["intended_s"])
        return np.asarray(self.tracing.one_in * 2.0**halvings)

    @property
    def call_columns(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """The start time, end time and success of each call."""
        return self._traced_calls.begun["time"], self._traced_calls.over_s, self._traced_calls.outcome == OK

    @property
    def _call_edges(self) -> np.ndarray:
        """The edge of each call, as an index into `endpoints`."""
        return np.asarray(self._traced_calls.begun["what"])

    @property
    def _request_sources(self) -> np.ndarray:
        """The traffic class of each request, as an index into `sources`."""
        return np.asarray(self._traced_calls.begun["where"][self.root_calls])

    @property
    def root_calls(self) -> np.ndarray:
        """The number of each request among the calls."""
        return np.flatnonzero(self._traced_calls.made_by == NONE)

    @cached_property
    def requests(self) -> pd.DataFrame:
        """One row per request, in start order: source, index, endpoint, intended_s, latency_s, outcome, good (ok within
        its SLO latency), attempts. Latency and outcome are empty if it was still in flight at the end."""
        import pandas as pd

        return pd.DataFrame(self.request_columns)

    @cached_property
    def spans(self) -> pd.DataFrame:
        """A table with one row per traced call attempt, in the order in which the attempts were sent.

        request, parent: rows of `requests` and of this table (-1: the source made the call); call: a number that
        attempts of the same call share; caller: an instance or a source; endpoint; instance; attempt: 1 is the first.
        sent_s, arrived_s, begun_s (a worker took it), ended_s (at the instance), back_s (its caller knows the outcome,
        or has given up): empty for what did not happen. outcome: as its caller saw it. at_server: how it ended there;
        waited_s: how long it waited there, for a worker or the event loop, and for a job also in its queue.
        queued_s: the part of that in the queue, before `sent_s`, including the delay of a retry.
        Calls that were answered without an attempt, by a cache, have a row too: attempt 0, and no instance.
        """
        import pandas as pd

        return pd.DataFrame(self.span_columns)

    @cached_property
    def request_columns(self) -> dict[str, np.ndarray]:
        calls = self._traced_calls
        roots = calls.made_by == NONE
        spans = self._numbered_spans
        tries = (spans["parent"] == NONE) & (spans["attempt"] > 0)
        latency_s = (calls.over_s - calls.begun["time"])[roots]
        return {
            "source": _names_of_rows(self.sources, calls.begun["where"][roots]),
            "index": calls.begun["index"][roots],
            "endpoint": _names_of_rows(self.endpoints, calls.begun["what"][roots]),
            "intended_s": calls.begun["time"][roots],
            "latency_s": latency_s,
            "outcome": OUTCOME[calls.outcome[roots]],
            "good": (calls.outcome[roots] == OK) & (latency_s <= self.slo_s[calls.begun["what"][roots]]),
            "attempts": np.bincount(spans["request"][tries], minlength=int(roots.sum())),
        }

    @cached_property
    def span_columns(self) -> dict[str, np.ndarray]:
        columns = {name: values for name, values in self._all_span_columns.items() if name not in ("mark", "edge")}
        queued = self._trace_records.records_of_kind(traces.QUEUED)
        called_s = self._traced_calls.begun["time"]
        queued_s = np.zeros(len(called_s))
        queued_s[queued["mark"] - 1] = called_s[queued["mark"] - 1] - queued["time"]
        queued_s = queued_s[columns["call"]] * (columns["attempt"] <= 1)
        return columns | {"waited_s": columns["waited_s"] + queued_s, "queued_s": queued_s}

    @cached_property
    def _all_span_columns(self) -> dict[str, np.ndarray]:
        """The columns of `spans`, and the kernel's trace id (`mark`; 0 if it was never sent) and `edge` of each.
        Here, `waited_s` is only the wait at the server."""
        spans = self._numbered_spans
        return spans | {
            "caller": _names_of_rows([*self.sources, *self.instances], spans["caller"]),
            "endpoint": _names_of_rows(self.endpoints, spans["edge"]),
            "instance": _names_of_rows(self.instances, spans["instance"]),
            "outcome": OUTCOME[spans["outcome"]],
            "at_server": OUTCOME[spans["at_server"]],
        }

    @cached_property
    def _numbered_spans(self) -> dict[str, np.ndarray]:
        """`_all_span_columns` with numbers in place of names, which are much faster to sort and to count; -1 is none.

        `endpoint` and `instance` are positions in `endpoints` and `instances`, and `caller` is a position in `sources`
        followed by `instances`.
        """
        calls, tasks = self._traced_calls, _TracedAttempts(self._trace_records, self.end_s)
        sent, unsent = self._trace_records.sent, self._trace_records.records_of_kind(traces.UNSENT)
        moved, where = self._trace_records.records_of_kind(traces.MOVED), sent["where"].copy()
        where[moved["mark"] - 1] = moved["what"]
        silent = np.flatnonzero(calls.attempts == 0)  # calls without any attempt
        more = len(unsent) + len(silent)
        call = np.concatenate([sent["mark"] - 1, unsent["mark"] - 1, silent])
        sent_s = np.concatenate([sent["time"], unsent["time"], calls.begun["time"][silent]])
        order = np.argsort(sent_s, kind="stable")
        place = np.full(len(order) + 1, NONE)  # of each attempt in the table; the last entry stands for NONE
        place[order] = np.arange(len(order))
        parent = calls.made_by[call]
        callers = np.append(np.where(where == NONE, NONE, len(self.sources) + where), NONE)
        never = np.full(more, np.nan)
        outcome = np.concatenate([tasks.outcome, unsent["where"], calls.outcome[silent]])
        at_server = np.concatenate([tasks.at_server, np.full(more, NONE)])
        columns = {
            "request": calls.request[call],
            "parent": place[parent],
            "call": call,
            "caller": np.where(parent == NONE, calls.begun["where"][call], callers[parent]),
            "endpoint": calls.begun["what"][call],
            "instance": np.concatenate([where, np.full(more, NONE)]),
            "attempt": np.concatenate([sent["what"], unsent["what"], np.zeros(len(silent), np.int32)]),
            "sent_s": sent_s,
            "arrived_s": np.concatenate([tasks.arrived_s, never]),
            "begun_s": np.concatenate([tasks.begun_s, never]),
            "ended_s": np.concatenate([tasks.ended_s, never]),
            "back_s": np.concatenate([tasks.back_s, unsent["time"], calls.over_s[silent]]),
            "outcome": outcome,
            "at_server": at_server,
            "waited_s": np.concatenate([tasks.waited_s, np.zeros(more)]),
            "mark": np.concatenate([np.arange(1, len(sent) + 1), np.zeros(more, np.int64)]),
            "edge": calls.begun["what"][call],
        }
        return {name: values[order] for name, values in columns.items()}

    def fewer(self, most: int = MOST_SHOWN) -> AttemptSample:
        """Return a uniform sample of requests with at most about `most` attempts."""
        requests, spans, one_in = self.request_columns, self._all_span_columns, self.tracing.one_in
        attempts = float(self.weights[spans["request"]].sum())
        one_in *= max(math.ceil(attempts / one_in / most), 2 ** len(self.halved_s))
        kept = np.flatnonzero(sampled_request_mask(requests["index"], one_in)[spans["request"]])
        is_late = ((requests["outcome"] == "ok") & ~requests["good"])[spans["request"][kept]]
        return AttemptSample(one_in, is_late=is_late, **{key: spans[key][kept] for key in AttemptSample._fields[1:-1]})

    @cached_property
    def _traced_calls(self) -> _TracedCalls:
        return _TracedCalls(self._trace_records)

    @cached_property
    def _trace_records(self) -> _TraceRecords:
        return _TraceRecords(self.notes)


class _TraceRecords:
    def __init__(self, records: np.ndarray) -> None:
        self._all, self._kinds = records, records["kind"].astype(np.int8)
        self.sent = self.records_of_kind(traces.SENT)

    def records_of_kind(self, kind: int, other: int = NONE) -> np.ndarray:
        """Return the records of one or two kinds, in order."""
        is_chosen = self._kinds == kind if other == NONE else (self._kinds == kind) | (self._kinds == other)
        rows: np.ndarray = is_chosen.nonzero()[0]
        return self._all.take(rows)


def _names_of_rows(names: list[str], rows: np.ndarray) -> np.ndarray:
    """Return the names of rows; an empty string for -1."""
    named: np.ndarray = np.array([*names, ""], dtype=object)[rows]
    return named


class _TracedCalls:
    """The traced calls, in the order in which they began."""

    def __init__(self, records: _TraceRecords) -> None:
        self.begun = records.records_of_kind(traces.CALLED)
        n = len(self.begun)
        self.made_by = self.begun["mark"] - 1
        """The attempt whose handler made each traced call, or -1 if the call is a user's request."""
        over = records.records_of_kind(traces.OVER)
        self.over_s, self.outcome, self.attempts = np.full(n, np.nan), np.full(n, NONE), np.full(n, NONE)
        self.over_s[over["mark"] - 1] = over["time"]
        self.outcome[over["mark"] - 1] = over["what"]
        self.attempts[over["mark"] - 1] = over["where"]
        self.request = self._root_requests(records.sent["mark"] - 1)
        """For each traced call, the number of the user request that caused it."""

    def _root_requests(self, call_of: np.ndarray) -> np.ndarray:
        """Return the user request that caused each traced call, by following parent calls upwards, two levels at a
        time."""
        top = np.where(self.made_by == NONE, np.arange(len(self.begun)), np.append(call_of, NONE)[self.made_by])
        while not np.array_equal(above := top[top], top):
            top = above
        return np.searchsorted(np.flatnonzero(self.made_by == NONE), top)


class _TracedAttempts:
    """The times and outcomes of the attempts that were sent, in order."""

    def __init__(self, records: _TraceRecords, end_s: float) -> None:
        self.notes = records
        self.count = len(records.sent)
        self.arrived_s, _ = self._last_record(traces.ARRIVED)  # a dead host may have lost it before
        self.ended_s, self.at_server = self._last_record(traces.ENDED)
        self.back_s, self.outcome = self._first_record(traces.BACK)
        stalled_s, _ = self._first_record(traces.STALLED)
        # A paused host may have died with an earlier try of a request that was sent again.
        stalled_s[self._first_record(traces.ENDED)[1] == LOST] = np.nan
        self.begun_s, self.waited_s = self._waiting_times(np.where(np.isnan(self.ended_s), end_s, self.ended_s))
        self.waited_s += np.nan_to_num(self.arrived_s - stalled_s)
        self.arrived_s = np.fmin(stalled_s, self.arrived_s)
        never = (self.at_server == CANCELLED) & (self.begun_s == self.ended_s)
        self.begun_s[never | (self.at_server == REFUSED) | (self.at_server == SHED) | (self.at_server == LOST)] = np.nan
        for times_s in (self.arrived_s, self.ended_s):
            times_s[self.at_server == LOST] = np.nan

    def _first_record(self, kind: int) -> tuple[np.ndarray, np.ndarray]:
        """Return the time and the value of each attempt's first record of this kind."""
        return self._by_attempt(self.notes.records_of_kind(kind)[::-1])

    def _last_record(self, kind: int) -> tuple[np.ndarray, np.ndarray]:
        return self._by_attempt(self.notes.records_of_kind(kind))

    def _by_attempt(self, records: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the time and the value of each attempt's last record among these."""
        task = records["mark"] - 1
        time_s, value = np.full(self.count, np.nan), np.full(self.count, NONE)
        time_s[task], value[task] = records["time"], records["what"]
        return time_s, value

    def _waiting_times(self, until_s: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return when the server began to work on each attempt, and how long in total the attempt was queued there.
        Parallel branches of an attempt may be queued at the same time."""
        records = self.notes.records_of_kind(traces.WAITS, traces.GOES_ON)
        begun_s, waited_s = self.arrived_s.copy(), np.zeros(self.count)
        if not len(records):
            return begun_s, waited_s
        records = records[np.argsort(records["mark"], kind="stable")]
        task, time_s, by = records["mark"] - 1, records["time"], np.where(records["kind"] == traces.WAITS, 1, -1)
        is_first = np.append(True, task[1:] != task[:-1])
        first = np.flatnonzero(is_first)
        waiting = np.cumsum(by)
        waiting -= (waiting - by)[first][np.cumsum(is_first) - 1]
        next_s = np.where(np.append(is_first[1:], True), until_s[task], np.append(time_s[1:], 0.0))
        waited_s += np.bincount(task, np.maximum(next_s - time_s, 0.0) * (waiting > 0), self.count)
        went_on_s = np.full(self.count, np.nan)
        over = np.flatnonzero(waiting == 0)[::-1]
        went_on_s[task[over]] = time_s[over]
        at_once = task[first][time_s[first] == self.arrived_s[task[first]]]
        begun_s[at_once] = went_on_s[at_once]
        return begun_s, waited_s
