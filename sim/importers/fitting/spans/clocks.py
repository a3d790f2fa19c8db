"""Handle the clocks of traced hosts: millisecond resolution of start times (as in Node.js), and clock skew."""

import numpy as np

from sim.core.numbers import format_quantity
from sim.importers.fitting.spans.recording import Attempts, Recording, Visits, group_rows

COARSE_S, FINE_S = 1e-3, 2.5e-6
"""Largest error in the order of two timestamps from one host, for millisecond and microsecond clocks."""
MAX_SKEW_S = 0.002


def clock_resolution_s(start_s: np.ndarray) -> float:
    """Return the resolution of the clock behind these start times, judged by their differences since the epoch is
    arbitrary."""
    apart_ms = np.diff(np.unique(start_s)) * 1e3
    return COARSE_S if len(apart_ms) and np.mean(np.abs(apart_ms - np.round(apart_ms)) < 1e-4) > 0.5 else FINE_S


def remove_rounding_overlaps(visits: Visits, attempts: Attempts) -> None:
    """Remove the apparent overlap of sequential calls whose start times are truncated to milliseconds.

    A call that starts less than a millisecond before an earlier one ends is shifted to follow it, in place.
    """
    for _, rows in group_rows(visits.endpoint[attempts.visit], among=attempts.visit >= 0):
        if clock_resolution_s(attempts.start_s[rows]) < COARSE_S:
            continue
        rows = rows[np.lexsort((attempts.end_s[rows], attempts.start_s[rows], attempts.visit[rows]))]
        shifts_s, last, free_s = [], -1, -np.inf
        columns = attempts.visit[rows].tolist(), attempts.start_s[rows].tolist(), attempts.end_s[rows].tolist()
        for visit, start_s, end_s in zip(*columns, strict=True):
            free_s = free_s if visit == last else -np.inf
            shifts_s.append(free_s - start_s if 0.0 < free_s - start_s < COARSE_S else 0.0)
            last, free_s = visit, max(free_s, end_s + shifts_s[-1])
        attempts.start_s[rows] += shifts_s
        attempts.end_s[rows] += shifts_s


def clock_skew_notes(recording: Recording) -> list[str]:
    """Return a note if the hosts' clocks are skewed, which shows as a server span outside of its client span."""
    attempts, visits = recording.attempts, recording.visits
    rows = np.flatnonzero((attempts.served >= 0) & ~attempts.failed)
    served = attempts.served[rows]
    apart_s = np.maximum(attempts.start_s[rows] - visits.start_s[served], visits.end_s[served] - attempts.end_s[rows])
    apart_s = apart_s[visits.duration_s[served] <= attempts.duration_s[rows]]
    most_s = float(np.quantile(apart_s, 0.99)) if len(apart_s) else 0.0
    note = (
        f"The clocks of hosts differ by {format_quantity(most_s, 'time', 2)} or more. "
        f"Only span durations were compared."
    )
    return [note] if most_s > MAX_SKEW_S else []
