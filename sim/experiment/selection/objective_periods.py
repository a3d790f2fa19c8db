"""Divide simulated runs into the periods over which an availability objective is judged."""

import math
from collections.abc import Sequence

import numpy as np

from sim.engine.observed.period_table import CLIENT_TIME, DISCONNECTED_TIME
from sim.engine.observed.run import Run
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.selection.flows import FlowInRun, Users, period_edges_s


def judged_period_s(runs: Sequence[Run], per_s: float | None) -> float:
    """Return `slo.per` if the runs measure at least that long, and otherwise their measured time."""
    measured_s = max(run.measured_s for run in runs)
    return min(per_s or measured_s, measured_s)


def period_availabilities(
    runs: Sequence[Run], subject: TrafficClass | Flow, users: Users, period_s: float
) -> np.ndarray:
    """Return the share of good items in each period that has any, run by run.

    The rest of a run counts if it is at least half a period, and a time window that lies in two periods is divided in
    proportion. Runs without periods are left out.
    """
    shares = [np.zeros(0)]
    for run in (run for run in runs if run._flow_periods and period_s > 0.0):
        totals, edges_s = FlowInRun(run, subject, users).by_period(), period_edges_s(run)
        items, good = totals["offered"], totals["good"]
        if isinstance(subject, TrafficClass) and CLIENT_TIME in totals and totals[CLIENT_TIME].any():
            items, good = totals[CLIENT_TIME], totals[CLIENT_TIME] - totals.get(DISCONNECTED_TIME, 0.0)
        count = math.floor((edges_s[-1] - edges_s[0]) / period_s + 0.5)
        ends_s = edges_s[0] + period_s * np.arange(count + 1)
        items, bad = (
            np.diff(np.interp(ends_s, edges_s, np.append(0.0, np.cumsum(counts)))) for counts in (items, items - good)
        )
        shares.append(1.0 - bad[items > 0.0] / items[items > 0.0])
    return np.concatenate(shares).clip(0.0, 1.0)
