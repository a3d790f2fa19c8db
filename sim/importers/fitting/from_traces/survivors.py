"""Correct the survivorship bias among the traced requests of an endpoint.

A request that a failed call cut short does not show its later calls. It passes its weight to the complete requests
that had made the same calls by that point, as a censored observation does in the Kaplan-Meier estimator.
"""

from collections import Counter
from typing import NamedTuple

import numpy as np

from sim.importers.fitting.from_traces.shapes import TOUCH_S
from sim.importers.fitting.spans.recording import group_rows

NEGLIGIBLE_WEIGHT_RATIO = 1.03


class RequestCalls(NamedTuple):
    """The calls of some requests, sorted by request and start. Times count from the first call of the request."""

    request: np.ndarray
    callee: np.ndarray
    start_s: np.ndarray
    end_s: np.ndarray
    is_fatal: np.ndarray


def request_weights(calls: RequestCalls, is_cut: np.ndarray) -> np.ndarray:
    """Return how many requests each one stands for. One that was cut short has 0, unless none resembles it.

    Without an exact match, any requests with the same callee will do, if they are at least as many.
    """
    weights, (history, depth) = np.ones(len(is_cut)), _call_histories(calls)
    is_complete = ~is_cut[calls.request]
    fatal = np.flatnonzero(calls.is_fatal & ~is_complete)
    fatal = fatal[np.unique(calls.request[fatal], return_index=True)[1]]
    has_match = np.isin(history[fatal], history[is_complete])
    by_callee = _requests_by_key(calls, calls.callee, is_complete)
    unmatched = Counter(calls.callee[fatal[~has_match]].tolist())
    common = [callee for callee, count in unmatched.items() if count <= len(by_callee.get(callee, ()))]
    lost = fatal[has_match | np.isin(calls.callee[fatal], common)]
    weights[calls.request[lost]] = 0.0
    by_history = _requests_by_key(calls, history, (weights[calls.request] > 0.0) & np.isin(history, history[lost]))
    # The latest failures come first, so that earlier ones are shared out by corrected weights.
    for _, part in sorted(group_rows(history[lost]), key=lambda group: -depth[lost[group[1][0]]]):
        call = lost[part[0]]
        similar = by_history.get(history[call], by_callee[calls.callee[call]])
        weights[similar] *= 1.0 + len(part) / weights[similar].sum()
    return weights


def _requests_by_key(calls: RequestCalls, keys: np.ndarray, among: np.ndarray) -> dict[int, np.ndarray]:
    """Return the requests that make a call with each key. `among` masks the calls."""
    return {key: np.unique(calls.request[part]) for (key,), part in group_rows(keys, among=among)}


def _call_histories(calls: RequestCalls) -> tuple[np.ndarray, np.ndarray]:
    """Return the id and the length of each call's history: its callee, and the calls that had begun when it ended."""
    offset_s = calls.request * (calls.end_s.max() + 1.0)
    first = np.searchsorted(calls.request, calls.request)
    last = np.searchsorted(offset_s + calls.start_s, offset_s + calls.end_s - TOUCH_S)
    last = np.maximum(last, np.arange(len(last)) + 1)
    hashes = (calls.callee.astype(np.uint64) * np.uint64(2) + np.uint64(3)) ** np.uint64(61)  # modulo 2**64
    sums = np.append(np.uint64(0), np.cumsum(hashes))
    # A sum of hashes ignores the order of parallel calls. The second term marks the call itself.
    keys = sums[last] - sums[first] + hashes * hashes * np.uint64(2**20 + 7)
    return np.unique(keys, return_inverse=True)[1], last - first


def resampled(rows: np.ndarray, weights: np.ndarray) -> np.ndarray:
    """Repeat each row as often as its weight says, unless all weights are nearly equal."""
    if weights.max() < NEGLIGIBLE_WEIGHT_RATIO * weights.min():
        return rows
    order = np.argsort(weights, kind="stable")  # Rounding then keeps the total of each kind of request.
    copies = np.diff(np.floor(np.cumsum(weights[order]) + 0.5), prepend=0.0)
    return np.sort(np.repeat(rows[order], copies.astype(int)))
