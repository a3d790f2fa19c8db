"""A traffic class over time where it has no periods: in the warm-up, and in runs that did not record them.

A time window counts what ended in it, and has its percentiles but no histogram.
"""

import math
from collections.abc import Callable, Sequence

import numpy as np

from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows

POINTS = 240
"""Maximum number of points in a line that shows whole runs."""
FAILURE_RATE = "failures per second"
"""A name for `class_values` besides those of measures. It includes the requests that never ended."""


def step_edges_s(runs: Sequence[Run]) -> np.ndarray:
    """Return the bounds of the steps into which `average_windows` merges the windows of some runs."""
    longest = max(runs, key=lambda run: len(run.windows))
    return np.append(longest.windows.start_s[:: max(math.ceil(len(longest.windows) / POINTS), 1)], longest.end_s)


def average_windows(runs: Sequence[np.ndarray], average: Callable[..., np.ndarray]) -> np.ndarray:
    """Average (rows, windows) arrays over the runs, ignoring nan, and merge adjacent windows beyond `POINTS`."""
    longest = max(values.shape[1] for values in runs)
    step = -(-longest // POINTS)
    width = -(-longest // step) * step
    found = np.array(
        [np.pad(values, ((0, 0), (0, width - values.shape[1])), constant_values=np.nan) for values in runs]
    )
    found = found.reshape(len(runs), -1, width // step, step)
    unknown = np.isnan(found).all(axis=(0, 3))
    found[:, unknown] = 0.0
    return np.where(unknown, np.nan, average(found, axis=(0, 3)))


def class_values(runs: Sequence[Run], source: str, names: Sequence[str]) -> dict[str, np.ndarray]:
    """Return the rates, shares and percentiles of a traffic class in each step. A percentile is the runs' median."""
    by_run = [scope_outcome_windows(run, "source", source) for run in runs]
    counts = [np.array([one.good, one.ok, one.ended]) / one.length_s for one in by_run]
    good, ok, ended = average_windows(counts, np.nanmean)
    base = np.where(ended > 0.0, ended, np.nan)
    p50_s, p99_s = average_windows([_percentiles_s(run, source) for run in runs], np.nanmedian)
    values = {"goodput": good, "throughput": ok, FAILURE_RATE: ended - ok}
    values |= {"errors": (ended - ok) / base, "availability": good / base}
    # Only busy windows have a p99, so where slow windows have few requests, it may fall below the p50.
    values |= {"p50": p50_s, "p99": np.where(p99_s < p50_s, np.nan, p99_s)}
    values["mean"] = np.full_like(p50_s, np.nan)  # only periods have it
    return {name: values[name] for name in names}


def _percentiles_s(run: Run, source: str) -> np.ndarray:
    """Return the p50 and the p99 of each window, inf where requests arrived and none ended; shape (2, windows)."""
    columns = dict(run.windows.columns_of_scopes("source", [source])).get(source, {})
    is_stalled = scope_outcome_windows(run, "source", source).stalled_window_mask
    return np.array([np.where(is_stalled, np.inf, columns.get(name, np.nan)) for name in ("p50_s", "p99_s")])


def open_requests(run: Run, source: str) -> np.ndarray:
    """Return the requests that have arrived and not ended, at the end of each window; shape (1, windows)."""
    windows = scope_outcome_windows(run, "source", source)
    return np.cumsum(windows.offered - windows.finished_requests - windows.cancelled)[None]
