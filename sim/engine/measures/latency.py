"""Latency measures. In `p99`, failed and unfinished requests rank as +∞; `p99_ok` and the mean exclude them."""

from sim.core.statistics import Latencies
from sim.core.statistics.quantiles import count_below
from sim.engine.measures.histograms import shared_histogram
from sim.engine.measures.measure import Measure, MeasureInput, Table, register
from sim.engine.observed.run import Run

QUANTILES = {"p50": 0.5, "p95": 0.95, "p99": 0.99, "p999": 0.999}
NO_REPLY = "no reply"
"""Stands for a percentile that is infinite, because it lies among the failures."""


class _Latency(Measure):
    """A measure of latency. That of all traffic leaves out scheduled jobs, which are judged by their duration, and
    long-lived clients, which are judged by the time for which they are disconnected."""

    def looks_at(self, seen: MeasureInput) -> MeasureInput:
        return super().looks_at(seen.without_jobs.without_reconnects)


@register
class MeanLatency(_Latency):
    name, claim, label = "latency_mean_s", "mean", "mean latency"
    unit, better, place = "time", "less", 20
    table: Table = "traffic"
    limits_load = _leaves_out_failures = True

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return seen.scope(run).latency.mean_s

    def _weight(self, run: Run, seen: MeasureInput) -> float:
        return seen.scope(run).latency.count

    def excess(self, run: Run, seen: MeasureInput, limit: float) -> tuple[float, float]:
        latency = seen.scope(run).latency
        return (latency.mean_s / limit * latency.count if latency.count else 0.0), float(latency.count)


class LatencyQuantile(_Latency):
    unit, better, place = "time", "less", 21
    table: Table = "traffic"
    limits_load = True
    counts_failures = True
    infinite_word = NO_REPLY

    def __init__(self, p: str) -> None:
        self.q = QUANTILES.get(p) or float(p.removeprefix("p")) / 100.0
        self.name, self.claim, self.label = f"latency_{p}_s", p, f"p{100.0 * self.q:.10g}"
        self.infinite = f"infinite, since more than {100.0 * (1.0 - self.q):g} % of the requests failed"
        self._leaves_out_failures = not self.counts_failures
        if p == "p99" and self.counts_failures:
            self.primary, self.phrase = True, "p99 {}"

    def samples(self, seen: MeasureInput) -> Latencies:
        failures = [scope.unsuccessful_count * self.counts_failures for scope in seen.scopes]
        histograms = [shared_histogram(scope.latency) for scope in seen.scopes]
        return Latencies(histograms, failures, self.q, seen.resolution)

    def excess(self, run: Run, seen: MeasureInput, limit: float) -> tuple[float, float]:
        """Measure the slow requests against the error budget: `p99 < 300ms` allows 1 % of the requests to take longer
        or to fail."""
        scope = seen.scope(run)
        slow = scope.latency.count - count_below(scope.latency.histogram, limit)
        failed = float(scope.unsuccessful_count * self.counts_failures)
        return (slow + failed) / (1.0 - self.q), scope.latency.count + failed


class SuccessLatencyQuantile(LatencyQuantile):
    place, counts_failures = 22, False

    def __init__(self, p: str) -> None:
        super().__init__(p)
        self.name, self.claim, self.label = f"latency_{p}_ok_s", f"{p}_ok", f"{self.label}_ok"


for _kind in (LatencyQuantile, SuccessLatencyQuantile):
    for _p in QUANTILES:
        register(_kind, _p)
