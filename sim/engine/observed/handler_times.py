"""How the traced requests of each endpoint spent their time at the server, apart from queueing."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable

import numpy as np

from sim.engine.observed.run import HandlerTime
from sim.engine.observed.traces import Traced

STANDARD_DEVIATIONS = 4.0


def handler_times(traced: Traced) -> tuple[HandlerTime, ...]:
    """Return the totals of each endpoint that began to serve a traced request. Unfinished ones count until the end."""
    spans = traced._numbered_spans
    begun_s, ended_s = spans["begun_s"], np.fmin(spans["ended_s"], traced.end_s)
    is_served = ~np.isnan(begun_s)
    in_calls_s, calls_s = _time_in_calls(traced, ended_s)
    self_s = np.maximum(ended_s - spans["arrived_s"] - spans["waited_s"] - in_calls_s, 0.0)
    numbers = {name: number for number, name in enumerate(dict.fromkeys(traced.endpoints))}
    endpoint_of_edge = np.array([numbers[name] for name in traced.endpoints], np.int64)
    endpoints = endpoint_of_edge[traced._call_edges[spans["call"][is_served]]]
    counts = np.bincount(endpoints, minlength=len(numbers)).tolist()
    totals = (np.bincount(endpoints, each[is_served], len(numbers)).tolist() for each in (self_s, in_calls_s, calls_s))
    uneven = _uneven_calls(traced, is_served)
    found = map(HandlerTime, numbers, counts, *totals, (tuple(uneven.get(name, ())) for name in numbers), strict=True)
    return tuple(one for one in found if one.requests)


def _uneven_calls(traced: Traced, is_served: np.ndarray) -> dict[str, list[tuple[str, str, float]]]:
    """Return `HandlerTime.uneven_calls` by endpoint, for the classes that differ by more than chance explains."""
    spans, found = traced._numbered_spans, defaultdict[str, list[tuple[str, str, float]]](list)
    if len(set(traced.request_columns["source"])) < 2:
        return found
    names, classes = [*traced.endpoints, ""], [*traced.sources, ""]  # background work has -1 for both
    edges, sources = spans["edge"], traced._request_sources[spans["request"]]
    requests = defaultdict[str, Counter[str]](Counter)
    for (edge, source), count in _row_counts(edges[is_served], sources[is_served]):
        requests[names[edge]][classes[source]] += count
    is_nested = (spans["parent"] >= 0) & (spans["instance"] >= 0)
    nested = edges[spans["parent"][is_nested]], edges[is_nested], sources[is_nested]
    attempts_by_call = defaultdict[tuple[str, str], Counter[str]](Counter)
    for (parent_edge, edge, source), count in _row_counts(*nested):
        attempts_by_call[names[parent_edge], names[edge]][classes[source]] += count
    for (handler, callee), attempts in attempts_by_call.items():
        for name, count in requests[handler].items():
            expected = count * attempts.total() / requests[handler].total()
            if abs(attempts[name] - expected) > STANDARD_DEVIATIONS * math.sqrt(expected):
                found[handler].append((callee, name, attempts[name] / expected))
    return found


def _row_counts(*columns: np.ndarray) -> Iterable[tuple[tuple[int, ...], int]]:
    """Return each distinct row of some columns with its count, in the order of their first occurrence."""
    return Counter(zip(*(column.tolist() for column in columns), strict=True)).items()


def _time_in_calls(traced: Traced, ended_s: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return, for each attempt, how long its handler had any call in flight, and the sum of its calls' durations."""
    spans, (called_s, over_s, _) = traced._numbered_spans, traced.call_columns
    parents = np.full(len(called_s), -1)
    parents[spans["call"]] = spans["parent"]
    calls = np.flatnonzero(parents >= 0)
    calls = calls[np.argsort(parents[calls], kind="stable")]  # the calls of one handler stay in their order
    parents, start_s, end_s = parents[calls], called_s[calls], np.fmin(over_s[calls], traced.end_s)
    # Shifting each handler to a time of its own lets one running maximum merge the overlapping calls of all of them.
    shift_s = parents * (traced.end_s + 1.0)
    shifted_end_s = np.minimum(end_s, ended_s[parents]) + shift_s
    covered_s = np.append(0.0, np.maximum.accumulate(shifted_end_s))[:-1]
    new_s = np.maximum(shifted_end_s - np.maximum(start_s + shift_s, covered_s), 0.0)
    # A queue delivers a message in the name of the attempt that published it, but that attempt does not wait for it.
    lengths_s = np.where(start_s < ended_s[parents], end_s - start_s, 0.0)
    return np.bincount(parents, new_s, len(ended_s)), np.bincount(parents, lengths_s, len(ended_s))
