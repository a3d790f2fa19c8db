"""Test the forecast on the recording itself: fit its quiet periods, and predict its busiest one."""

from collections.abc import Container, Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.core.errors import DsimError
from sim.core.numbers import format_quantity
from sim.engine import simulate
from sim.importers.fitting.agreement import entry_latency_shares_within_spans, simulated_statistics
from sim.importers.fitting.cpu.cpu_metrics import entry_for_part, resample_rates
from sim.importers.fitting.description import FitOptions, describe_traces
from sim.importers.fitting.spans.periods import Period
from sim.importers.known import SystemFacts
from sim.importers.monitoring.loads import combine_loads
from sim.importers.telemetry.spans import MISSING, SpanTable

MIN_LOAD_RATIO = 1.4
"""The busiest period must have this many times the load of those that are fitted."""
MAX_SPANS = 30_000
REQUESTS = 10_000
"""Approximate number of requests to simulate."""
MIN_WINDOWS = 3


@dataclass(frozen=True)
class BacktestPrediction:
    """The predicted and the recorded value of one metric in the recording's busiest period. `unit` is `time` (seconds)
    or `cores`."""

    figure: str
    unit: str
    recorded: float
    predicted: float

    @property
    def relative_error(self) -> float:
        """The relative error of the prediction."""
        return self.predicted / self.recorded - 1.0

    @property
    def describe_prediction(self) -> str:
        predicted, recorded = (
            format_quantity(value, "time") if self.unit == "time" else f"{value:.2g} cores"
            for value in (self.predicted, self.recorded)
        )
        return f"{self.figure} {predicted} against {recorded} recorded ({100.0 * self.relative_error:+.0f} %)"


@dataclass(frozen=True)
class Backtest:
    quiet_per_s: float
    busy_per_s: float
    predictions: tuple[BacktestPrediction, ...]

    @property
    def summary_sentence(self) -> str:
        rates = format_quantity(self.quiet_per_s, "rate"), format_quantity(self.busy_per_s, "rate")
        figures = ", and ".join(prediction.describe_prediction for prediction in self.predictions)
        return (
            f"Backtest: fitted to the quiet periods ({rates[0]}), "
            f"the model predicts for the busiest ({rates[1]}): {figures}."
        )


def backtest_traces(
    spans: SpanTable,
    sources: Sequence[SystemFacts],
    options: FitOptions,
    named: Container[str],
    periods: Sequence[Period],
) -> Backtest | None:
    """Predict the busiest period of the traces from their quiet periods and the manifests; None if the load was steady.

    Metrics and logs are left out, because they cover the busiest period too.
    """
    busiest = max(periods, key=lambda period: period.per_s)
    quiet = [period for period in periods if MIN_LOAD_RATIO * period.per_s <= busiest.per_s]
    if not quiet or not len(busiest.latencies_s):
        return None
    traces = np.concatenate([period.traces for period in quiet])
    traces = traces[: max(MAX_SPANS * sum(len(period.traces) for period in periods) // len(spans), 200)]
    manifests = [
        source for source in sources if not source.busy_cores and not any(p.routes for p in source.parts.values())
    ]
    sampled = min(len(busiest.traces) / (busiest.per_s * (busiest.end_s - busiest.start_s)), 1.0)
    options = replace(options, sampled=sampled, per_s=None)
    try:
        description = describe_traces(_spans_of_traces(spans, traces), manifests, options, named)
        scenario = description.write("backtest.yaml").scenario
    except DsimError:
        return None
    handlers = {
        f"{part.name}.{name}": h for part in description.system.parts.values() for name, h in part.handlers.items()
    }
    entries = {name: handler for name, handler in handlers.items() if handler.label and handler.recorded}
    rates = [handler.recorded.per_s or 0.0 for handler in entries.values() if handler.recorded]
    duration_s = min(max(busiest.end_s - busiest.start_s, 30.0), max(REQUESTS / busiest.per_s, 10.0))
    changes = {"run.load": f"{100.0 * busiest.per_s / sum(rates):.1f}%", "run.duration": f"{duration_s:.0f}s"}
    model = scenario.resolve(scenario.baseline, changes)
    runs = [simulate(model, number) for number in range(min(max(round(REQUESTS / (duration_s * busiest.per_s)), 1), 8))]
    figures = simulated_statistics(runs, list(entries))
    p50, p99 = entry_latency_shares_within_spans(entries.values())
    recorded = np.quantile(busiest.latencies_s, [0.5, 0.99]).tolist()
    predictions = (
        BacktestPrediction("p50", "time", recorded[0], p50 * figures.p50_s),
        BacktestPrediction("p99", "time", recorded[1], p99 * figures.p99_s),
    )
    return Backtest(sum(rates), busiest.per_s, predictions)


def _spans_of_traces(spans: SpanTable, traces: np.ndarray) -> SpanTable:
    """Return the spans of these traces."""
    is_kept = np.isin(spans.trace, traces)
    parent, row = spans.parent[is_kept], np.where(is_kept, np.cumsum(is_kept) - 1, MISSING)
    columns = {name: getattr(spans, name)[is_kept] for name in ("trace", "start_s", "end_s", "label")}
    return replace(spans, parent=np.where(parent >= 0, row[parent], parent), **columns)


def backtest_metrics(known: SystemFacts) -> Backtest | None:
    """Predict the CPU usage of the busiest service at its peak from its quiet periods; None if the load was steady."""
    measured = [(part, series) for part in known.parts.values() if (series := entry_for_part(known.cpu_series, part))]
    for part, (edges_s, busy) in sorted(measured, key=lambda pair: -pair[1][1].mean()):
        rate_series = combine_loads(list(part.routes.values())).rate_series if part.routes else None
        if rate_series is None:
            continue
        per_s = resample_rates(rate_series, edges_s)
        is_busy = per_s >= np.quantile(per_s, 0.85)
        is_quiet = (per_s > 0.0) & (2.0 * per_s <= per_s[is_busy].mean())
        if min(is_busy.sum(), is_quiet.sum()) >= MIN_WINDOWS and busy[is_busy].any():
            quiet_per_s, busy_per_s = float(per_s[is_quiet].mean()), float(per_s[is_busy].mean())
            predicted = float(busy[is_quiet].mean()) * busy_per_s / quiet_per_s
            prediction = BacktestPrediction(
                f"a CPU usage in {part.name} of", "cores", float(busy[is_busy].mean()), predicted
            )
            return Backtest(quiet_per_s, busy_per_s, (prediction,))
    return None
