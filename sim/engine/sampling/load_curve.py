"""The arrival rates over a scenario's time, and their transfer to a simulation whose clock runs slower."""

import numpy as np

from sim.core.compiled.jit import KERNEL
from sim.core.errors import DsimError
from sim.core.traffic import Closed, Diurnal
from sim.core.traffic.base import CLOSED, CONSTANT, EVERY, TRACE, lower_arrivals
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.engine.clock import Environment
from sim.engine.kernel_loop import loop
from sim.kernel.resources.calendar_tuning import empty_calendar
from sim.kernel.state.codes import ARRIVE
from sim.kernel.state.events import KIND_MASK
from sim.model import Model

MOST_CHANGE = 0.1
"""The share by which a rate may change within a period that is sampled."""
NEGLIGIBLE = 0.02
"""A change by less than this share of a source's own peak rate is always allowed, so that a rate may approach 0."""
POINTS_PER_CYCLE = 200


class LoadCurve:
    """The expected rate of each open-loop source as a piecewise linear function of the scenario's time."""

    def __init__(self, model: Model) -> None:
        duration_s = model.run.duration_s
        self._arrivals = [source.arrivals for source in model.sources if not isinstance(source.arrivals, Closed)]
        self._curves = [_corner_points(arrivals, duration_s) for arrivals in self._arrivals]
        times_s = np.unique(np.concatenate([[0.0], *(times_s for times_s, _ in self._curves)]))
        times_s = times_s[times_s <= duration_s]
        total = sum((np.interp(times_s, *curve) for curve in self._curves), np.zeros(len(times_s)))
        self.peak_s: float | None = float(times_s[total.argmax()]) if np.ptp(total) else None
        """The first time of the highest total rate, or None if the rate is constant."""

    def is_smooth(self, start_s: float, end_s: float) -> bool:
        """Return whether every source's rate changes little within an interval."""
        for times_s, rates in self._curves:
            inside = _rates_within(times_s, rates, start_s, end_s)
            if np.ptp(inside) > max(MOST_CHANGE * inside.min(), NEGLIGIBLE * rates.max()):
                return False
        return True

    def growth(self, then_s: float, start_s: float, end_s: float) -> float:
        """Return the factor by which the total rate in an interval can exceed that at `then_s`; at least 1."""
        before = sum(float(np.interp(then_s, *curve)) for curve in self._curves)
        highest = sum(float(_rates_within(*curve, start_s, end_s).max()) for curve in self._curves)
        return max(highest / before, 1.0) if before > 0.0 else 1.0


def _rates_within(times_s: np.ndarray, rates: np.ndarray, start_s: float, end_s: float) -> np.ndarray:
    first, end = times_s.searchsorted([start_s, end_s])
    return np.append(rates[first:end], np.interp([start_s, end_s], times_s, rates))


def _corner_points(arrivals: object, duration_s: float) -> tuple[np.ndarray, np.ndarray]:
    """Return increasing times in seconds and the rates at these times. A step has a point on each side."""
    if isinstance(arrivals, Diurnal):
        count = int(min(POINTS_PER_CYCLE * max(duration_s / arrivals.period_s, 1.0), 1e6))
        times_s = np.linspace(0.0, duration_s, count + 1)
        wave = np.sin(2.0 * np.pi * (times_s / arrivals.period_s + arrivals.phase))
        return times_s, arrivals.mean_per_s * (1.0 + arrivals.amplitude * wave)
    if isinstance(arrivals, PiecewiseLinearRate):
        points = []
        for (start_s, _, _), (length_s, rate, slope) in zip(
            arrivals.segments(), arrivals.segments_with_lengths(duration_s), strict=False
        ):
            points += [(start_s, rate), (start_s + length_s * (1.0 - 1e-9), rate + slope * length_s)]
        times_s, rates = np.array(points).T
        return times_s, rates
    return np.zeros(1), np.array([arrivals.mean_rate(duration_s)])  # type: ignore[attr-defined]


def retime_arrivals(env: Environment, weight: int) -> None:
    """From now on, let the time-varying rates advance by `weight` seconds of the scenario in each simulated second."""
    tables, now_s, scenario_s = env.tables, env.now, env.scenario_time_s
    for row, source in enumerate(tables.model.sources):
        arrivals, arrival = source.arrivals, tables.state["source"][row]["arrival"]
        if isinstance(arrivals, Diurnal):
            arrival["c"] = arrivals.period_s / weight
            arrival["d"] = (arrivals.phase + (scenario_s - weight * now_s) / arrivals.period_s) % 1.0
        elif isinstance(arrivals, PiecewiseLinearRate):
            segments = np.array(arrivals.segments())
            segments = segments[segments[:, 0].searchsorted(scenario_s, side="right") - 1 :]
            segments[:, 0] = now_s + (segments[:, 0] - scenario_s) / weight
            segments[:, 2] *= weight
            arrival["start"] = tables.distributions.append(segments.ravel())
            arrival["length"], arrival["position"] = len(segments), 0
            tables.update_distributions()
        else:
            continue
        # The next arrival was drawn for the old timing. A Poisson process has no memory, so it is drawn again.
        _cancel_next_arrival(env, row)
        arrival["time_s"] = now_s
        env.apply_control_action(loop.START, row)


def replace_arrivals(env: Environment, rows: list[int], load: float) -> None:
    """From now on, let some traffic classes arrive at `load` times their rate in the model."""
    tables = env.tables
    for source in (tables.model.sources[row] for row in rows):
        if source.arrivals.code in (CLOSED, TRACE):
            text = f"the {source.arrivals.name} arrivals of {source.name} have no rate"
            raise DsimError(f"set_load: {text}; name another class with traffic=")
    for row in rows:
        _cancel_next_arrival(env, row)
        if load > 0.0:
            state = tables.state["source"][row]
            arrival, index = state["arrival"], int(state["arrival"]["index"])
            arrivals = tables.model.sources[row].arrivals.scaled(load)
            lower_arrivals(arrival, arrivals, state["key"], tables.distributions)
            tables.update_distributions()
            # The index is a position in time for regular arrivals, and selects fresh draws for the others.
            arrival["index"] = 0 if arrivals.code in (CONSTANT, EVERY) else index
            KERNEL.callable(loop.resume_arrivals)(tables.entry, row, env.now)


def _cancel_next_arrival(env: Environment, source_row: int) -> None:
    """Remove a source's next arrival from the kernel's event heap. A sorted array is a valid heap."""
    KERNEL.callable(empty_calendar)(env.tables.entry)
    state = env.tables.state
    events = state["heap"][: int(state["heap_length"])]
    kept = events[(events["order"] & KIND_MASK != ARRIVE) | (events["slot"] != source_row)]
    events[: len(kept)] = kept[np.lexsort((kept["order"], kept["time"]))]
    state["heap_length"] = len(kept)
