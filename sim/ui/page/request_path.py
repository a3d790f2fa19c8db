"""One request's way, and the messages that move over the page: all from traced requests, nothing invented."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any

import numpy as np

from sim.core.names import Endpoint, cause_of
from sim.engine.observed import blame
from sim.engine.observed.traces import Sample, Traced, Tracing
from sim.model import Model
from sim.ui.page.critical_path import AttemptSpan, CriticalPath, sentence
from sim.ui.page.structure import Structure

LOOKED_THROUGH = 10_000
"""Requests among which one is chosen that took as long as the curve says."""
ANSWERED = ("ok", "cancelled", "")
"""Outcomes of messages that did not fail: answered, not needed any more, or still under way."""
QUANTILES = {True: 0.99, False: 0.5}


def one_in_for(model: Model, wanted: int) -> int:
    """Which part of all requests makes a sample of about so many."""
    return blame.one_in(model, model.run.duration_s, wanted)


def around(model: Model, at_s: float, window_s: float) -> Tracing:
    """What to trace for the journey of a request that ended in a window. It may have begun long before."""
    end_s = at_s + window_s
    return Tracing(to_s=end_s, one_in=blame.one_in(model, end_s, LOOKED_THROUGH), until_s=end_s + window_s)


# One request --------------------------------------------------------------------------------------------------------


def journey(traced: Traced, at_s: float, window_s: float, slow: bool) -> dict[str, Any]:
    """The way of a request that ended in a window [at_s, at_s + window_s): the one at the 99 % quantile, or at the
    median, where failed requests count as infinitely slow. Of several sources it is one of the slowest."""
    number = _chosen(traced, at_s, at_s + window_s, QUANTILES[slow])
    if number is None:
        return {"error": f"no request ended between {at_s:.6g} s and {at_s + window_s:.6g} s; choose another time"}
    requests = {name: column[number] for name, column in traced.request_columns.items()}
    started_s, took_s = float(requests["intended_s"]), float(requests["latency_s"])
    spans = list(_spans(traced, number))
    way = CriticalPath(spans, started_s, started_s + took_s)
    return {
        "source": requests["source"],
        "started_s": round(started_s, 6),
        "took_s": _short(took_s),
        "outcome": requests["outcome"],
        "sentence": sentence(spans, requests["outcome"], took_s, way.spent),
        "faults": _faults(traced, started_s, started_s + took_s),
        "spans": [_drawn(span, started_s) for span in spans],
    }


def _chosen(traced: Traced, from_s: float, to_s: float, quantile: float) -> int | None:
    """The number of the request at a quantile; of several sources that of the slowest."""
    of = traced.request_columns
    ended_s = of["intended_s"] + of["latency_s"]
    ranked = np.where(of["outcome"] == "ok", of["latency_s"], np.inf)
    found = []
    for source in traced.sources:
        there = np.flatnonzero((of["source"] == source) & (ended_s >= from_s) & (ended_s < to_s))
        if len(there):
            order = there[np.lexsort((of["latency_s"][there], ranked[there]))]
            found.append(int(order[math.ceil(quantile * len(order) - 1e-9) - 1]))
    return max(found, key=lambda number: (ranked[number], of["latency_s"][number]), default=None)


def _spans(traced: Traced, request: int) -> Iterator[AttemptSpan]:
    """Those of a request, whose parents are numbered as they come."""
    columns = traced.span_columns
    rows = np.flatnonzero(columns["request"] == request)
    place = {int(row): number for number, row in enumerate(rows)} | {-1: -1}
    for row in rows.tolist():
        values: dict[str, Any] = {name: columns[name][row] for name in AttemptSpan._fields}
        values |= {name: _or_never(float(value)) for name, value in values.items() if name.endswith("_s")}
        yield AttemptSpan(**values)._replace(parent=place[int(values["parent"])])


def _or_never(time_s: float) -> float:
    return math.inf if math.isnan(time_s) else time_s


def _drawn(span: AttemptSpan, started_s: float) -> dict[str, Any]:
    times = {name: getattr(span, name) for name in ("sent_s", "arrived_s", "begun_s", "ended_s", "back_s")}
    return {
        "parent": span.parent,
        "who": span.instance or (Endpoint.read(span.endpoint).service if span.attempt else f"cache of {span.caller}"),
        "what": span.endpoint,
        "attempt": int(span.attempt) or 1,
        "outcome": span.outcome,
        **{name: _short(time_s - started_s) for name, time_s in times.items()},
    }


def _short(seconds: float) -> float | None:
    """To the microsecond."""
    return round(seconds, 6) if math.isfinite(seconds) else None


def _faults(traced: Traced, from_s: float, to_s: float) -> list[str]:
    """Those in force in a time; what strikes several targets at once is one."""
    in_force = (name for name, start_s, end_s in traced.faults if start_s < to_s and end_s > from_s)
    return list(dict.fromkeys(cause_of(name) for name in in_force))


# All messages -------------------------------------------------------------------------------------------------------


def moving(sample: Sample | None, system: Structure) -> dict[str, Any]:
    """`messages` and `one_in` of a point: when which message set out, from where to which cell, and what became of it.

    It is failed (2) where no good answer to it came; else late (1) where the request that caused it was answered too
    late; else good (0).
    """
    if sample is None:
        return {"messages": {"routes": [], "at_s": [], "route": [], "fate": []}, "one_in": 1}
    cell_of = {name: number for number, cell in enumerate(system.cells) for name in cell.instances}
    shown = np.flatnonzero([name in cell_of for name in sample.instance])
    is_failed = [outcome not in ANSWERED for outcome in sample.outcome[shown]]
    routes: dict[tuple[str | int, int], int] = {}
    route = [
        routes.setdefault((cell_of.get(caller, caller), cell_of[instance]), len(routes))
        for caller, instance in zip(sample.caller[shown], sample.instance[shown], strict=True)
    ]
    messages = {
        "routes": [list(ends) for ends in routes],
        "at_s": np.round(sample.sent_s[shown], 3).tolist(),
        "route": route,
        "fate": np.where(is_failed, 2, sample.is_late[shown]).tolist(),
    }
    return {"messages": messages, "one_in": sample.one_in}
