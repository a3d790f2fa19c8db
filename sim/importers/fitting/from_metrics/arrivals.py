"""Build the traffic of a scenario without traces: replay a log, follow a rate metric, or use a constant rate."""

import math
from typing import Any

import numpy as np

from sim.core.numbers import format_quantity
from sim.importers.fitting.from_metrics.measured import MetricsHandlerFitter
from sim.importers.fitting.spans.traffic import (
    MIN_REQUESTS,
    RUN_REQUESTS,
    format_rough_duration,
    rate_text,
    run_duration_s,
)
from sim.importers.fitting.writing.counts import percentages
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.yaml_text import CommentedValue
from sim.importers.known import Basis, Fact, MeasuredLoad
from sim.importers.monitoring.loads import RateSeries, rate_or_count

MAX_VISITS = 2_000_000
"""Maximum number of service visits in a run that replays a recording."""
MAX_STEPS = 48
PROFILE_S = 1800.0
LENGTHS_S = (96, 240, 480, 720, 1440, 2880, 7200, 14400, 43200)
"""Run durations into which a time series may be compressed: a day in 24 min is one hour per minute."""


def significant_variation(series: RateSeries | None) -> RateSeries | None:
    """Return the rate series resampled to fewer steps, or None if it varies no more than by chance."""
    if series is None or len(series[1]) < 3:
        return None
    at, rates = series
    edges = np.linspace(at[0], at[-1], min(len(rates), MAX_STEPS) + 1)
    counts = np.diff(np.interp(edges, at, np.concatenate([[0.0], np.cumsum(rates * np.diff(at))])))
    is_steady = np.ptp(counts) <= max(0.3 * counts.mean(), 7.0 * math.sqrt(counts.mean()))
    return None if is_steady else (edges, counts / np.diff(edges))


def rate_profile(series: RateSeries | None) -> RateSeries | None:
    """Return the recorded request rate over time if the scenario should follow it, or else None. Changes within a short
    recording are incidental: the scenario then has the mean rate, as it does from traces, and `run.load` scales
    that."""
    return significant_variation(series) if series is not None and np.ptp(series[0]) >= PROFILE_S else None


class TrafficBuilder:
    """Builds a scenario's traffic (`sources`), its `run` section, and the data files that it needs (`files`)."""

    def __init__(self, name: str, measured: MetricsHandlerFitter, is_given: bool) -> None:
        self.name, self.measured, self.flows, self.is_given = name, measured, measured.flows, is_given
        self.files: dict[str, bytes] = {}
        self.peak = 1.0
        """The peak arrival rate, as a multiple of the mean rate."""
        basis, self.visits_per_s = self.flows.basis, sum(self.flows.rates.values())
        self.profiles = {entry: series for entry, load in basis.items() if (series := rate_profile(load.rate_series))}
        self.logged_s = max(
            (self._logged_arrival_times_s(entry).max() for entry in basis if self._has_logged_arrivals(entry)),
            default=0.0,
        )
        self.begin_s = min((at[0] for at, _ in self.profiles.values()), default=0.0)
        self.length_s = max((at[-1] - self.begin_s for at, _ in self.profiles.values()), default=0.0)
        self.speedup = 1.0
        self.run = self._run_section()
        is_one = len(self.flows.users) == 1
        self.sources = {"users" if is_one else entry: self._source_fact(entry) for entry in self.flows.users}

    def _has_logged_arrivals(self, entry: str) -> bool:
        return self.flows.basis[entry].times_s is not None and self.flows.basis[entry] is self.flows.served.get(entry)

    def _logged_arrival_times_s(self, entry: str, load: MeasuredLoad | None = None) -> np.ndarray:
        times_s = (load or self.flows.basis[entry]).times_s
        assert times_s is not None
        return np.asarray(times_s / self.flows.scale)

    def _run_section(self) -> Any:
        most_s, notes = MAX_VISITS / self.visits_per_s, self.flows.graph.known.notes
        if self.logged_s:
            whole_s = math.floor(self.logged_s) + 1.0
            per_s = sum(self.flows.users.values())
            if per_s * whole_s < RUN_REQUESTS:
                duration = format_duration(max(run_duration_s(per_s, self.visits_per_s), whole_s))
                return CommentedValue({"duration": duration, "warmup": "0s"}, f"the log has {whole_s:.0f}s")
            if whole_s < 2.0 * most_s:
                return CommentedValue({"duration": f"{whole_s:.0f}s", "warmup": "0s"}, "as long as the log")
            notes.append(
                f"A run replays the first {format_rough_duration(most_s)} of the log. "
                f"For all of it: --set run.duration={whole_s:.0f}s."
            )
            return CommentedValue({"duration": f"{math.ceil(most_s)}s", "warmup": "0s"}, f"the log has {whole_s:.0f}s")
        if self.profiles:
            short_s = max((length_s for length_s in LENGTHS_S if length_s <= most_s), default=LENGTHS_S[0])
            self.speedup = max(self.length_s / short_s, 1.0) if self.length_s > most_s else 1.0
            why = f"the {format_rough_duration(self.length_s)} of the metrics"
            if self.speedup > 1.0:
                why += f" are compressed into {format_rough_duration(short_s)}, at their true rates"
                notes.append(
                    f"To keep runs short, {why}. Slow mechanisms, such as an autoscaler, "
                    "then appear slower than they are."
                )
            return CommentedValue({"duration": _offset_text(self.length_s / self.speedup), "warmup": "0s"}, why)
        if self.flows.basis:
            return {"duration": format_duration(run_duration_s(sum(self.flows.users.values()), self.visits_per_s))}
        return {"duration": "5min" if len(self.flows.rates) < 50 else "1min"}

    def _source_fact(self, entry: str) -> Fact:
        routes = [(f"{entry}.{name}", load) for name, load in self.measured.endpoints[entry].values()]
        queues = [queue for queue in self.flows.graph.queues if queue.broker == entry]
        routes = [(f"{entry}.{queue.name}", None) for queue in queues] or routes
        shares = percentages([rate_or_count(load) if load else 1.0 for _, load in routes])
        names = [name for name, _ in routes]
        to: Any = names[0].removesuffix(".main") if len(names) == 1 else dict(zip(names, shares, strict=True))
        basis, per_s = self.flows.basis.get(entry), self.flows.users[entry]
        arrivals: Any = f"poisson({rate_text(per_s)})"
        why = "--rate" if self.is_given else basis.why if basis and self.flows.has_rates else "assumed"
        if basis and self._has_logged_arrivals(entry):
            arrivals, why = (
                self._logged_arrivals(entry, routes),
                f"{basis.why}: as logged" + (", at --rate" if self.is_given else ""),
            )
            if _is_short_and_steady(self._logged_arrival_times_s(entry)):
                why = f"{basis.why}: steady; {arrivals['trace']['file']} has the logged times"
                arrivals = f"poisson({rate_text(per_s)})"
        elif entry in self.profiles:
            arrivals, why = (
                self._stepped_arrivals(entry),
                f"{why}, over time; {format_quantity(per_s, 'rate')} on average",
            )
        elif basis and (series := significant_variation(basis.rate_series)):
            self.peak = max(self.peak, peak := float(series[1].max() / series[1].mean()))
            self.flows.graph.known.notes.append(peak_rate_note(peak))
        elif not basis and not self.flows.graph.parts[entry].is_entry:
            why += "; it has no known caller"
        to = CommentedValue(to, is_block=True) if len(routes) > 3 else to
        known = (
            Basis.CONFIGURED if self.is_given else Basis.OBSERVED if basis and self.flows.has_rates else Basis.ASSUMED
        )
        return Fact({"to": to, "arrivals": arrivals}, why, known, len(routes) > 1 or not isinstance(arrivals, str))

    def _logged_arrivals(self, entry: str, routes: list[tuple[str, MeasuredLoad | None]]) -> Any:
        each = [self._logged_arrival_times_s(entry, load) for _, load in routes]
        times_s, names = (
            np.concatenate(each),
            np.repeat(np.arange(len(each)), [len(route_times_s) for route_times_s in each]),
        )
        order = np.argsort(times_s)
        rows = (
            "".join(
                f"{at:.6f},{routes[route][0]}\n"
                for at, route in zip(times_s[batch].tolist(), names[batch].tolist(), strict=True)
            ).encode()
            for batch in np.array_split(order, len(order) // 50_000 + 1)
        )
        file = f"{self.name}-arrivals-{entry}.csv" if self.files else f"{self.name}-arrivals.csv"
        self.files[file] = b"".join([b"time_s,endpoint\n", *rows])
        window_s = max(10.0, 10.0 / self.flows.users[entry])  # One request in a sparse log is not a peak.
        self.peak = max(
            self.peak, float(np.bincount((times_s // window_s).astype(int)).max()) / window_s / self.flows.users[entry]
        )
        period_s = math.ceil(1e3 * max(len(times_s) / self.flows.users[entry], self.logged_s + 1e-6)) / 1e3
        columns = {"column": "time_s", "endpoint": "endpoint"}
        return {"trace": {"file": file, **columns, "from_zero": False, "repeat": f"{period_s:.3f}s"}}

    def _stepped_arrivals(self, entry: str) -> Any:
        at, rates = self.profiles[entry]
        self.peak = max(self.peak, float(rates.max() / rates.mean()))
        starts_s, rates = (at[:-1] - self.begin_s) / self.speedup, rates * self.flows.users[entry] / rates.mean()
        return {
            "steps": [
                {"at": _offset_text(start_s), "rate": rate_text(rate)}
                for start_s, rate in zip(starts_s, rates, strict=True)
            ]
        }


def _is_short_and_steady(times_s: np.ndarray) -> bool:
    """Return whether arrivals look like a Poisson process, and are so few that repeating their chance bursts would bias
    the tail latency. The index of dispersion is tested at three time scales."""
    if not MIN_REQUESTS <= len(times_s) < RUN_REQUESTS:
        return False
    for windows in (5, max(len(times_s) // 20, 5), len(times_s) // 2):
        counts = np.histogram(times_s, windows)[0]
        if abs(counts.var(ddof=1) / counts.mean() - 1.0) > 3.5 * math.sqrt(2.0 / (windows - 1)):
            return False
    return True


def peak_rate_note(peak: float) -> str:
    return f"The scenario uses the mean rate. For the peak of the metrics: --set run.load={100 * peak:.0f}%."


def _offset_text(time_s: float) -> str:
    return f"{time_s / 60.0:.0f}min" if time_s and round(time_s, 1) % 60.0 == 0.0 else f"{round(time_s, 1):.10g}s"
