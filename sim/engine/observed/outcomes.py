"""What became of the requests or jobs of a flow in each period, in the form from which harm is found."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from sim.core.names import FlowName, RegionalUsers
from sim.engine.observed.flow_periods import totals_by_period
from sim.engine.observed.period_table import CLIENT_TIME, DISCONNECTED_TIME, UNSENT, SeriesKey
from sim.engine.observed.run import Run
from sim.engine.observed.windows import OutcomeWindows, scope_outcome_windows

FAILED, LATE, UNFINISHED, DISCONNECTED = "failed", "late", "unfinished", "disconnected"
FEW_HUNG = 0.05
"""If no larger share of the users hangs, their unfinished requests are the harm, and it does not last."""


class Outcomes(NamedTuple):
    """Each array has an element for each period of the measured time, and `edges_s` has one more."""

    edges_s: np.ndarray
    items: np.ndarray
    """The requests or jobs; for long-lived clients, their seconds."""
    bad: Mapping[str, np.ndarray]
    """The items that were harmed, by the kind of harm."""
    latency_s: np.ndarray
    """The mean latency of the successful items; nan without any."""
    weight: int = 1
    """The most items that a simulated one stands for."""
    are_jobs: bool = False


def period_outcomes(run: Run, series: Sequence[int], work: Sequence[int], *, has_clients: bool) -> Outcomes:
    """Return the outcomes of some series of a run's periods. An item counts when its request began.

    `has_clients` says that they are whole traffic classes, for which the time of long-lived clients is known.
    """
    table = run._flow_periods
    assert table
    totals = totals_by_period(table, series, work)
    if has_clients and np.any(totals.get(CLIENT_TIME, 0.0)):  # their attempts to connect are not their availability
        disconnected_s = totals.get(DISCONNECTED_TIME, np.zeros(len(table.lengths_s)))
        no_latency = np.full(len(table.lengths_s), np.nan)
        return Outcomes(table.edges_s, totals[CLIENT_TIME], {DISCONNECTED: disconnected_s}, no_latency)
    ok, unsent = totals["ok"], totals.get(UNSENT, np.zeros(len(table.lengths_s)))
    failed = totals["offered"] - unsent - ok - totals[UNFINISHED] - totals["cancelled"]
    many_unsent = np.where(unsent > FEW_HUNG * totals["offered"], unsent, 0.0)
    bad = {FAILED: failed.round(), LATE: ok - totals["good"], UNFINISHED: totals[UNFINISHED], UNSENT: many_unsent}
    latency_s = totals["latency_total_s"] / np.where(ok > 0.0, ok, np.nan)
    are_jobs = any(table.keys[number].kind == "flow" for number in series)
    return Outcomes(table.edges_s, totals["offered"], bad, latency_s, run.highest_weight, are_jobs)


def window_outcomes(windows: Sequence[OutcomeWindows], latencies_s: Sequence[np.ndarray] = ()) -> Outcomes:
    """Return the sum of some time series. An item counts when it ended, or if it never did, when it began."""
    first, measured = windows[0], windows[0].measured

    def total(column: Callable[[OutcomeWindows], np.ndarray]) -> np.ndarray:
        return np.asarray(np.sum([column(one)[measured] for one in windows], axis=0))

    ok, ended, finished = (
        total(lambda one: one.ok),
        total(lambda one: one.ended),
        total(lambda one: one.finished_requests),
    )
    bad = {FAILED: finished - ok, LATE: ok - total(lambda one: one.good), UNFINISHED: ended - finished}
    totals_s = [np.nan_to_num(mean_s * one.ok)[measured] for one, mean_s in zip(windows, latencies_s, strict=False)]
    latency_s = np.sum(totals_s, axis=0) / np.where(ok > 0.0, ok, np.nan)
    edges_s = np.append(first.start_s[measured], first.end_s[-1:])
    return Outcomes(edges_s, ended, bad, latency_s, int(np.max(first.weight)))


def traffic_outcomes(run: Run, sources: Sequence[str]) -> Outcomes:
    """Return the outcomes of some traffic classes together: by period, or by window if the run has no periods."""
    if run._flow_periods:
        return _matching_outcomes(run, lambda key: key.kind == "request" and key.source in sources, has_clients=True)
    windows = [scope_outcome_windows(run, "source", name) for name in sources]
    columns = (columns for _, columns in run.windows.columns_of_scopes("source", sources))
    return window_outcomes(windows, [one["latency_mean_s"] for one in columns if "latency_mean_s" in one])


def referenced_outcomes(run: Run, reference: str) -> Outcomes:
    """Return the outcomes of the flow, or of the regional users, that a claim names. The run must have periods."""
    users = RegionalUsers.parse(reference)

    def is_meant(key: SeriesKey) -> bool:
        is_of_users = key.kind == "request" and (key.source, key.region) == users
        return is_of_users or (
            key.kind != "done" and isinstance(key.flow, FlowName) and key.flow.is_meant_by(reference)
        )

    return _matching_outcomes(run, is_meant, has_clients=False)


def _matching_outcomes(run: Run, matches: Callable[[SeriesKey], bool], *, has_clients: bool) -> Outcomes:
    table = run._flow_periods
    assert table
    series, work = (
        [number for number, key in enumerate(keys) if matches(key)] for keys in (table.keys, table.work_keys)
    )
    return period_outcomes(run, series, work, has_clients=has_clients)
