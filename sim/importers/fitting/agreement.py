"""Validate a fitted scenario: simulate it at the recorded load, and report where it differs from the recording."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

import numpy as np

from sim.core.numbers import format_quantity
from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.importers.known import FittedHandler, SystemFacts
from sim.importers.monitoring.latency import FixedRandom
from sim.scenario import Scenario

TOLERANCE = 0.2
"""Relative difference between recorded and simulated values that is not reported."""
VISITS = 400_000
"""Approximate number of service visits to simulate."""
MAX_RUNS = 8
MAX_LENGTH_FACTOR = 9.0
"""Maximum simulated length as a multiple of the recording's. Beyond it, the recording's sampling error dominates."""


@dataclass(frozen=True)
class EndpointStatistics:
    """The statistics of an endpoint, as measured by its own spans or metrics. Latencies are those of successful
    requests."""

    p50_s: float
    p99_s: float
    errors: float
    count: int


@dataclass(frozen=True)
class RecordedVersusSimulated:
    """The recorded and simulated figures of one class of traffic."""

    source: str
    shown: str
    per_s: float
    recorded: EndpointStatistics
    simulated: EndpointStatistics
    difference: str
    """A description of the difference and its likely cause; empty if the figures agree."""


def recorded_speed_overrides(system: SystemFacts) -> dict[str, str]:
    """Return the overrides that undo the scenario's assumptions about CPU time above the recorded load, unless
    `cpu_wait` already makes up for them."""
    scaled = (name for name, part in system.parts.items() if "cpu_scale" in part.keys and "cpu_wait" not in part.keys)
    return {f"services.{name}.cpu_scale": "100%" for name in scaled}


def compare_with_recording(system: SystemFacts, scenario: Scenario) -> list[RecordedVersusSimulated]:
    """Simulate the scenario, and return recorded and simulated statistics for each labelled endpoint."""
    handlers = {
        f"{part.name}.{name}": handler for part in system.parts.values() for name, handler in part.handlers.items()
    }
    rows = [
        (name, handler, handler.recorded) for name, handler in handlers.items() if handler.label and handler.recorded
    ]
    if not rows:
        return []
    order = {name: place for place, name in enumerate(system.traffic)}
    rows.sort(key=lambda row: order.get(row[1].label, len(order)))
    model, per_s = (
        scenario.resolve(scenario.baseline, recorded_speed_overrides(system)),
        sum(load.per_s or 0.0 for *_, load in rows),
    )
    visits_per_s = max(float(np.nansum([part.per_s for part in system.parts.values()])), per_s)
    count = min(VISITS / (visits_per_s * model.run.duration_s), MAX_RUNS)
    if any(part.observed for part in system.parts.values()):
        count = min(
            count, 1.0 + MAX_LENGTH_FACTOR * sum(load.count for *_, load in rows) / (per_s * model.run.duration_s)
        )
    check = _EndpointComparison(handlers, [simulate(model, number) for number in range(max(int(count), 1))])
    return [
        RecordedVersusSimulated(
            handler.label,
            handler.route,
            load.per_s or 0.0,
            _recorded_statistics(handler),
            check.simulated_span_statistics(name),
            check.explain_difference(name),
        )
        for name, handler, load in rows
    ]


def simulated_statistics(runs: list[Run], endpoints: list[str]) -> EndpointStatistics:
    """Return the combined statistics of these endpoints over all runs."""
    scopes = [run.scope("endpoint", endpoint) for run in runs for endpoint in endpoints]
    counts = np.sum([scope.latency.histogram for scope in scopes], axis=0)
    together = replace(scopes[0].latency, bins=np.flatnonzero(counts), bin_counts=counts[counts > 0])
    ended = sum(sum(scope.cohort.outcomes.values()) for scope in scopes)
    p50_s, p99_s = (together.quantile_s(q) if counts.any() else np.nan for q in (0.5, 0.99))
    return EndpointStatistics(p50_s, p99_s, 1.0 - int(counts.sum()) / ended if ended else np.nan, ended)


def _recorded_latencies_s(handler: FittedHandler) -> np.ndarray:
    load = handler.recorded
    return load.latency.sample_s if load and load.latency and load.errors != 1.0 else np.zeros(0)


def _recorded_statistics(handler: FittedHandler) -> EndpointStatistics:
    load, sample_s = handler.recorded, _recorded_latencies_s(handler)
    assert load
    quantiles_s = np.quantile(sample_s, [0.5, 0.99]).tolist() if len(sample_s) else (np.nan, np.nan)
    low, high = load.latency.seen_s if load.latency else (0.0, 0.0)
    p50_s, p99_s = (time_s if low <= time_s <= high else np.nan for time_s in quantiles_s)
    return EndpointStatistics(p50_s, p99_s, np.nan if load.errors is None else load.errors, round(load.count))


def latency_shares_within_spans(handler: FittedHandler) -> tuple[float, float]:
    """Return the shares of the service's p50 and p99 latency that lie within its spans."""
    sample_s = _recorded_latencies_s(handler)
    if handler.unseen_s is None or not len(sample_s):
        return 1.0, 1.0
    repeated_s = np.tile(sample_s, len(handler.unseen_s) // len(sample_s) + 1)
    whole_s = repeated_s + np.resize(FixedRandom().shuffled(handler.unseen_s), len(repeated_s))
    p50, p99 = np.quantile(sample_s, [0.5, 0.99]) / np.quantile(whole_s, [0.5, 0.99])
    return float(p50), float(p99)


def entry_latency_shares_within_spans(handlers: Iterable[FittedHandler]) -> tuple[float, float]:
    """Return the fractions of the p50 and of the p99 latency that trace spans cover, for the requests of all entry
    points together."""
    rows = [(*latency_shares_within_spans(h), h.recorded.per_s or 0.0) for h in handlers if h.label and h.recorded]
    if not rows:
        return 1.0, 1.0
    shares, rates = np.array(rows)[:, :2], [row[2] for row in rows]
    p50, p99 = np.average(shares, axis=0, weights=rates)
    return float(p50), float(p99)


class _EndpointComparison:
    def __init__(self, handlers: dict[str, FittedHandler], runs: list[Run]) -> None:
        self.handlers, self.runs = handlers, runs

    def simulated_span_statistics(self, name: str) -> EndpointStatistics:
        """Return the figures as spans would show them: without the time before a span starts and after it ends."""
        found, (p50, p99) = simulated_statistics(self.runs, [name]), latency_shares_within_spans(self.handlers[name])
        return replace(found, p50_s=p50 * found.p50_s, p99_s=p99 * found.p99_s)

    def describe_difference(self, name: str) -> str:
        handler = self.handlers[name]
        if handler.recorded is None:
            return ""
        return next(
            _significant_differences(
                _recorded_latencies_s(handler), _recorded_statistics(handler), self.simulated_span_statistics(name)
            ),
            "",
        )

    def explain_difference(self, entry: str) -> str:
        """Describe how an endpoint differs from the recording, and name the deepest callee that also differs."""
        if not (first := self.describe_difference(entry)):
            return ""
        path = [entry]
        while below := next(
            (name for name in self.handlers[path[-1]].callees if name not in path and self.describe_difference(name)),
            "",
        ):
            path.append(below)
        where = f" It begins in {path[-1]}, where {self.describe_difference(path[-1])}." if len(path) > 1 else ""
        return f"{first}.{where} {self.handlers[path[-1]].suspicion}"


def _significant_differences(
    length_s: np.ndarray, recorded: EndpointStatistics, simulated: EndpointStatistics
) -> Iterator[str]:
    """Yield the differences that exceed both 20 % and the sampling error. `length_s` holds the recorded latencies."""
    for name, q, recorded_s, simulated_s in (
        ("p50", 0.5, recorded.p50_s, simulated.p50_s),
        ("p99", 0.99, recorded.p99_s, simulated.p99_s),
    ):
        chance = 2.5 * np.sqrt(q * (1.0 - q) / max(min(len(length_s), recorded.count, simulated.count), 1))
        if (
            q + chance < 1.0
            and len(length_s)
            and abs(simulated_s / max(recorded_s, 1e-9) - 1.0) > TOLERANCE
            and abs(simulated_s - recorded_s) > 1e-4
        ):
            low, high = np.quantile(length_s, [max(q - chance, 0.0), q + chance])
            if not 0.98 * low <= simulated_s <= 1.02 * high:  # numbers in the scenario are rounded
                yield (
                    f"{name} is {format_quantity(simulated_s, 'time')} instead of {format_quantity(recorded_s, 'time')}"
                )
    most = max(recorded.errors, simulated.errors)
    if abs(simulated.errors - recorded.errors) > TOLERANCE * most + 3.0 * np.sqrt(
        most / max(min(recorded.count, simulated.count), 1)
    ):
        yield (
            f"{format_quantity(simulated.errors, 'share', 2)} fail instead of "
            f"{format_quantity(recorded.errors, 'share', 2)}"
        )
