"""Recognize JMeter's transactions by their timing, for files without response messages.

Source: `TransactionController.java` at commit 12732a8. A transaction has the thread name of its samples, starts before
the first and ends after the last. It has no URL and no data type. Pauses are part of `elapsed` or else of `IdleTime`.
"""

import numpy as np

_ROUNDING_S = 0.0015
_MAX_OVERLAP_SHARE = 0.02
_MIN_ENCLOSING_SHARE = 0.8
"""Share of a label's rows that must enclose another row for all its rows to be transactions."""


def find_transactions(
    start_s: np.ndarray,
    elapsed_s: np.ndarray,
    idle_s: np.ndarray,
    thread: np.ndarray,
    label: np.ndarray,
    is_candidate: np.ndarray,
) -> np.ndarray:
    """Return which of the candidates enclose other rows of their thread. All arrays have one entry for each row.

    A thread sends one request at a time. If the remaining rows still overlap, as when several machines use the same
    thread names, the timing proves nothing and no row is marked. Rows that took no time are no evidence.
    """
    found, duration_s = np.zeros(len(start_s), bool), elapsed_s + idle_s
    order = np.lexsort((label, ~is_candidate, -duration_s, start_s, thread))
    order = order[elapsed_s[order] > 0.0]
    start_s, duration_s, thread = start_s[order], duration_s[order], thread[order]
    if not idle_s.any() and not _overlaps(start_s - duration_s, start_s, thread).any():
        return found  # these may be sequential requests that are stamped at their end
    end_s = start_s + duration_s
    found[order[:-1]] = _overlaps(start_s, end_s, thread) & (end_s[1:] < end_s[:-1] + _ROUNDING_S)
    is_transaction_label = np.bincount(label, found) > _MIN_ENCLOSING_SHARE * np.bincount(label, is_candidate)
    found[:] = is_candidate & is_transaction_label[label]
    is_kept = ~found[order]
    if _overlaps(start_s[is_kept], end_s[is_kept], thread[is_kept]).sum() >= _MAX_OVERLAP_SHARE * is_kept.sum():
        found[:] = False
    return found


def _overlaps(start_s: np.ndarray, end_s: np.ndarray, thread: np.ndarray) -> np.ndarray:
    """Return, for each row but the last, whether the next row of its thread starts before it ends."""
    return np.asarray((thread[1:] == thread[:-1]) & (start_s[1:] < end_s[:-1] - _ROUNDING_S))
