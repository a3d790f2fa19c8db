"""Merge overlapping intervals of time."""

import numpy as np


def merged_spans(starts_s: np.ndarray, ends_s: np.ndarray) -> np.ndarray:
    """Return the union of the intervals [start, end) in order of time; shape (spans, 2). Adjacent intervals merge."""
    if not starts_s.size:
        return np.empty((0, 2))
    order = np.argsort(starts_s, kind="stable")
    starts_s, latest_ends_s = starts_s[order], np.maximum.accumulate(ends_s[order])
    has_gap = starts_s[1:] > latest_ends_s[:-1]
    return np.column_stack([starts_s[np.append(True, has_gap)], latest_ends_s[np.append(has_gap, True)]])
