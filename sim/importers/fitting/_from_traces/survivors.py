"""Correct the survivorship bias among the traced requests of an endpoint.

A request that a failed call cut short does not show its later calls. It passes its weight to the complete requests
that had made the same calls by that point, as a censored observation does in the Kaplan-Meier estimator.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from sim.importers.fitting._from_traces.shapes import TOUCH_S
from sim.importers.fitting._spans.recording import group_rows

NEGLIGIBLE_WEIGHT_RATIO = 1.03


class RequestCalls(NamedTuple):
    """The calls of some requests, sorted by request and start. Times count from the first call of the request."""

    request: np.ndarray
    callee: np.ndarray
    start_s: np.ndarray
    end_s: np.ndarray
    is_fatal: np.ndarray


def request_weights(calls: RequestCalls, is_cut: np.ndarray) -> np.ndarray:
    """Return how many requests each one stands for. One that was cut short has 0, unless no other makes its call."""
    weights, (history, depth) = np.ones(len(is_cut)), _call_histories(calls)
    fatal = np.flatnonzero(calls.is_fatal & is_cut[calls.request])
    fatal = fatal[np.unique(calls.request[fatal], return_index=True)[1]]
    lost = fatal[np.isin(calls.callee[fatal], calls.callee[~is_cut[calls.request]])]
    weights[calls.request[lost]] = 0.0
    by_history, by_callee = (
        {key: np.unique(calls.request[part]) for (key,), part in group_rows(keys, among=is_donor)}
        for keys in (history, calls.callee)
        for is_donor in [(weights[calls.request] > 0.0) & np.isin(keys, keys[lost])]
    )
    # The latest failures come first, so that earlier ones are shared out by corrected weights.
    for _, part in sorted(group_rows(history[lost]), key=lambda group: -depth[lost[group[1][0]]]):
        call = lost[part[0]]
        donors = by_history.get(history[call], by_callee[calls.callee[call]])
        weights[donors] *= 1.0 + len(part) / weights[donors].sum()
    return weights


def _call_histories(calls: RequestCalls) -> tuple[np.ndarray, np.ndarray]:
    """Return a number for each call's callee and for all calls that had begun when it ended, and their count."""
    offset_s = calls.request * (calls.end_s.max() + 1.0)
    first = np.searchsorted(calls.request, calls.request)
    last = np.searchsorted(offset_s + calls.start_s, offset_s + calls.end_s - TOUCH_S)
    last = np.maximum(last, np.arange(len(last)) + 1)
    hashes = (calls.callee.astype(np.uint64) * np.uint64(2) + np.uint64(3)) ** np.uint64(61)  # modulo 2**64
    sums = np.append(np.uint64(0), np.cumsum(hashes))
    return np.unique(sums[last] - sums[first] + hashes * hashes * np.uint64(2**20 + 7), return_inverse=True)[
        1
    ], last - first


def resampled(rows: np.ndarray, weights: np.ndarray) -> np.ndarray:
    """Repeat each row as often as its weight says, unless all weights are nearly equal."""
    if weights.max() < NEGLIGIBLE_WEIGHT_RATIO * weights.min():
        return rows
    order = np.argsort(weights, kind="stable")  # Rounding then keeps the total of each kind of request.
    copies = np.diff(np.floor(np.cumsum(weights[order]) + 0.5), prepend=0.0)
    return np.sort(np.repeat(rows[order], copies.astype(int)))
