"""The load curve of each traffic class, continued beyond the run.

A daily curve, a cron schedule, a repeated trace and a table that covers the run keep their own period. Any other load
repeats what the measured part of the run has.
"""

import math
from dataclasses import dataclass, replace

import numpy as np

from sim.core.traffic import Arrivals, Closed, Cron, Diurnal, Every, Trace
from sim.core.traffic.cron import firing_times
from sim.core.traffic.once import OneJob
from sim.core.traffic.rate_tables.rate_table import RateTable
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.model import RunPlan, Source

GRID_POINTS = 288
"""A smooth curve is approximated by this many steps in each cycle."""
RUN_UP_STEPS, LEAST_FIRST_SHARE = 60, 0.02
RARE_ROUNDS_S = 600.0
"""A job that starts less often than this would miss most excerpts, so its rounds are put on the timeline."""
ROUND_S = 1e-3
"""The time within which the requests of a round without jitter count as sent."""


@dataclass(frozen=True, eq=False)
class LoadCurve:
    """A periodic load. `totals[i]` is the expected number of requests from `times_s[0]` to `times_s[i]`."""

    arrivals: Arrivals
    times_s: np.ndarray
    totals: np.ndarray
    rounds_s: np.ndarray | None = None
    """For periodic jobs, the start of each round in one cycle."""

    @property
    def cycle_s(self) -> float:
        return float(self.times_s[-1] - self.times_s[0])

    @property
    def mean_per_s(self) -> float:
        return float(self.totals[-1]) / self.cycle_s

    @property
    def has_rare_rounds(self) -> bool:
        return self.interval_s > RARE_ROUNDS_S

    @property
    def interval_s(self) -> float:
        """The mean time between two rounds of a job; 0 for any other load."""
        return 0.0 if self.rounds_s is None else self.cycle_s / len(self.rounds_s)

    def between(self, starts_s: np.ndarray, ends_s: np.ndarray) -> np.ndarray:
        """Return the load in some time ranges, as seconds at the mean rate."""
        return np.asarray(np.maximum(ends_s - starts_s + self._lead_s(ends_s) - self._lead_s(starts_s), 0.0))

    def steady_per_s(self, time_s: float) -> float:
        """Return the rate at a time; for frequent jobs their mean rate, and for rare ones 0."""
        if self.rounds_s is not None:
            return 0.0 if self.has_rare_rounds else self.mean_per_s
        return self.mean_per_s * float(self.between(np.array([time_s]), np.array([time_s + 1.0]))[0])

    def _lead_s(self, times_s: np.ndarray) -> np.ndarray:
        """Return how far the requests are ahead of the mean rate. Unlike their total, this keeps its precision."""
        into_cycle_s = self._within_cycle(times_s)
        sent_s = np.interp(into_cycle_s, self.times_s, self.totals) / self.mean_per_s
        return np.asarray(sent_s - (into_cycle_s - self.times_s[0]))

    def _within_cycle(self, times_s: np.ndarray | float) -> np.ndarray:
        return np.asarray(self.times_s[0] + np.mod(times_s - self.times_s[0], self.cycle_s))

    def starting_at(self, clock_s: float, duration_s: float, run_up_s: float = 0.0) -> Arrivals:
        """Return the arrivals of a run of this duration whose time 0 is `clock_s`.

        In the first `run_up_s`, a rate rises gradually from that with which the scenario begins.
        """
        arrivals, clock_s = self.arrivals, float(self._within_cycle(clock_s))
        match arrivals:
            case Diurnal() if not run_up_s:
                return replace(arrivals, phase=(arrivals.phase + clock_s / self.cycle_s) % 1.0)
            case Cron():
                return replace(arrivals, clock_s=(arrivals.clock_s + clock_s) % self.cycle_s)
            case Every():
                return replace(arrivals, at_s=(arrivals.first_round_s - clock_s) % self.cycle_s)
            case Trace():
                return self._trace_from(arrivals, clock_s, duration_s)
        starts_s, steps = self._repeated(self.times_s[:-1], clock_s, duration_s)
        rates_per_s = np.diff(self.totals) / np.diff(self.times_s)
        first = int(starts_s.searchsorted(0.0, side="right")) - 1
        starts_s, rates_per_s = np.maximum(starts_s[first:], 0.0), rates_per_s[steps[first:]]
        if not run_up_s or not rates_per_s.any():
            return RateTable(starts_s, rates_per_s)
        # An autoscaler can follow a constant growth factor, but not the start of a straight line.
        peak_per_s = rates_per_s[starts_s <= run_up_s].max()
        first_share = np.clip(arrivals.mean_rate(1.0) / (peak_per_s or 1.0), LEAST_FIRST_SHARE, 1.0)
        times_s = np.unique(np.append(starts_s, np.linspace(0.0, run_up_s, RUN_UP_STEPS + 1)))
        limits_per_s = np.where(
            times_s < run_up_s, peak_per_s * first_share ** (1.0 - times_s.clip(max=run_up_s) / run_up_s), np.inf
        )
        return RateTable(times_s, np.minimum(rates_per_s[starts_s.searchsorted(times_s, "right") - 1], limits_per_s))

    def _repeated(self, times_s: np.ndarray, clock_s: float, duration_s: float) -> tuple[np.ndarray, np.ndarray]:
        """Return the times of one cycle as they recur in a run, some before its start, and the index of each."""
        cycles = math.ceil(duration_s / self.cycle_s) + 1
        repeated_s = (np.arange(cycles)[:, None] * self.cycle_s + times_s).ravel() - clock_s
        kept = np.flatnonzero(repeated_s <= duration_s)
        return repeated_s[kept], kept % max(len(times_s), 1)

    def _trace_from(self, trace: Trace, clock_s: float, duration_s: float) -> Trace:
        rows = np.flatnonzero((self.times_s[0] <= trace.times_s) & (trace.times_s <= self.times_s[-1]))
        times_s, positions = self._repeated(trace.times_s[rows], clock_s, duration_s)
        times_s, rows = times_s[times_s >= 0.0], rows[positions[times_s >= 0.0]]
        if not len(rows):  # a trace cannot be empty
            times_s, rows = np.array([2.0 * duration_s]), np.zeros(1, int)
        columns = {name: getattr(trace, name) for name in ("endpoints", "keys", "sizes_bytes", "field_values")}
        chosen = {name: column[rows] for name, column in columns.items() if column is not None}
        return replace(trace, times_s=times_s, repeat_s=None, **chosen)


def load_curve(arrivals: Arrivals, run: RunPlan, schedule_s: float) -> LoadCurve | None:
    """Return the curve of a load that changes with the time, or None for a stationary one and for one without requests.

    A job that starts `once` does so every `schedule_s`, like the scheduled faults.
    """
    match arrivals:
        case OneJob():
            curve = _rounds(Every(schedule_s, at_s=arrivals.at_s), np.array([arrivals.at_s]), schedule_s)
        case Every():
            curve = _rounds(arrivals, np.array([arrivals.first_round_s]), arrivals.period_s)
        case Cron():
            curve = _rounds(arrivals, *firing_times(arrivals.schedule, arrivals.clock_s))
        case Diurnal():
            curve = _on_grid(arrivals, np.linspace(0.0, arrivals.period_s, GRID_POINTS + 1))
        case Trace():
            cycle_s = (0.0, arrivals.repeat_s) if arrivals.repeat_s else (run.warmup_s, run.duration_s)
            curve = _on_grid(arrivals, np.linspace(*cycle_s, GRID_POINTS + 1))
        case RateTable() if arrivals.starts_s[-1] >= run.duration_s:
            totals = np.append(0.0, np.cumsum(np.diff(arrivals.starts_s) * arrivals.rates_per_s[:-1]))
            curve = LoadCurve(arrivals, arrivals.starts_s, totals)
        case PiecewiseLinearRate():
            changes_s = [start_s for start_s, _, _ in arrivals.segments() if run.warmup_s < start_s < run.duration_s]
            grid_s = np.linspace(run.warmup_s, run.duration_s, GRID_POINTS + 1)
            curve = _on_grid(arrivals, np.unique(np.append(grid_s, changes_s).round(6)))
        case _:
            return None
    return curve if curve.totals[-1] > 0.0 else None


def _on_grid(arrivals: Arrivals, times_s: np.ndarray) -> LoadCurve:
    totals = np.array([arrivals.mean_rate(time_s) * time_s if time_s else 0.0 for time_s in times_s])
    return LoadCurve(arrivals, times_s, np.maximum.accumulate(totals) - totals[0])


def _rounds(arrivals: Every | Cron, rounds_s: np.ndarray, cycle_s: float) -> LoadCurve:
    """Return the curve of periodic jobs. Its cycle begins with the first round."""
    sending_s = max(arrivals.within_s, min(ROUND_S, arrivals.period_s))
    times_s = np.append(np.column_stack([rounds_s, rounds_s + sending_s]).ravel(), rounds_s[0] + cycle_s)
    rounds_sent = (np.arange(len(times_s)) + 1) // 2
    return LoadCurve(arrivals, times_s, arrivals.requests_per_round * rounds_sent, rounds_s)


def can_be_thinned(source: Source) -> bool:
    """Return whether fewer requests of a traffic class leave the system otherwise the same."""
    return not (source.long_lived or isinstance(source.arrivals, Closed | Trace))


def steady_arrivals(
    rate_per_s: float, run_up_s: float, thinned_s: tuple[float, float], share: float, return_s: float
) -> RateTable:
    """Return a constant rate that rises in `run_up_s`, falls to a share for some time, and returns in `return_s`."""
    steps = np.linspace(0.0, 1.0, RUN_UP_STEPS + 1)
    times_s = np.concatenate([steps * run_up_s, [thinned_s[0]], thinned_s[1] + steps * return_s])
    shares = np.concatenate([LEAST_FIRST_SHARE ** (1.0 - steps), [share], share ** (1.0 - steps)])
    is_last = np.append(np.diff(times_s) > 0.0, True)
    return RateTable(times_s[is_last], rate_per_s * shares[is_last])


class Loads:
    """The load curves of a model's traffic classes. Column 0 of `between` stands for all stationary classes."""

    def __init__(self, curves: dict[str, LoadCurve]) -> None:
        self.curves = curves
        self.columns = {name: number for number, name in enumerate(curves, 1)}

    def between(self, starts_s: np.ndarray, ends_s: np.ndarray) -> np.ndarray:
        """Return the load in some time ranges as seconds at the mean rate; shape (ranges, 1 + curves)."""
        varying = [curve.between(starts_s, ends_s) for curve in self.curves.values()]
        return np.column_stack([ends_s - starts_s, *varying])

    @property
    def varies(self) -> bool:
        """Whether the load depends on the time, apart from the rare jobs."""
        return any(not curve.has_rare_rounds for curve in self.curves.values())

    def level(self, starts_s: np.ndarray, length_s: np.ndarray | float) -> np.ndarray:
        """Return the mean rate of all varying classes in the given time after each start, relative to their average."""
        curves = [curve for curve in self.curves.values() if not curve.has_rare_rounds]
        requests = (curve.mean_per_s * curve.between(starts_s, starts_s + length_s) for curve in curves)
        average = (sum(curve.mean_per_s for curve in curves) or 1.0) * length_s
        return np.asarray(sum(requests, np.zeros(len(starts_s))) / average).round(3)
