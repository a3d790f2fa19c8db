"""Clocks of hosts: some give starts in whole milliseconds, as Node.js does, and they may differ from each other."""

from __future__ import annotations

import numpy as np

from sim.core.numbers import write
from sim.importers.fitting.recording import Attempts, Recording, Visits, groups

COARSE_S, FINE_S = 1e-3, 2.5e-6
"""By so much two times of one host may be in the wrong order."""
APART_S = 0.002


def slack_s(start_s: np.ndarray) -> float:
    """Of the clock that gave these starts. They count from any moment, so their differences tell."""
    apart_ms = np.diff(np.unique(start_s)) * 1e3
    return COARSE_S if len(apart_ms) and np.mean(np.abs(apart_ms - np.round(apart_ms)) < 1e-4) > 0.5 else FINE_S


def put_in_turn(visits: Visits, attempts: Attempts) -> None:
    """Where starts are cut to whole milliseconds, calls in turn seem to overlap. A call that seems to begin less than a
    millisecond before an earlier one ends is moved behind it, in place."""
    for _, rows in groups(visits.endpoint[attempts.visit], among=attempts.visit >= 0):
        if slack_s(attempts.start_s[rows]) < COARSE_S:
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


def differences(recording: Recording) -> list[str]:
    """A note, if they differ. An answered request lies within its call; where it seems not to, the clocks are wrong."""
    attempts, visits = recording.attempts, recording.visits
    rows = np.flatnonzero((attempts.served >= 0) & ~attempts.failed)
    served = attempts.served[rows]
    apart_s = np.maximum(attempts.start_s[rows] - visits.start_s[served], visits.end_s[served] - attempts.end_s[rows])
    apart_s = apart_s[visits.length_s[served] <= attempts.length_s[rows]]
    most_s = float(np.quantile(apart_s, 0.99)) if len(apart_s) else 0.0
    note = f"The clocks of hosts differ by {write(most_s, 'time', 2)} or more. Only lengths of spans were compared."
    return [note] * (most_s > APART_S)
