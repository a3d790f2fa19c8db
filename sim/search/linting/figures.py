"""The metrics by which lint trials are judged. `dsim run` shows each of them."""

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial

from sim.core.numbers import Kind, format_configured_duration, format_quantity
from sim.engine.measures.amplification import amplification
from sim.engine.measures.availability import pooled_availability
from sim.engine.measures.measure import MeasureInput
from sim.engine.measures.stale_reads import StaleReads
from sim.engine.observed.run import Run, combine_scopes
from sim.experiment.verdicts.scorecard.evidence import holds_in_every_pair
from sim.experiment.verdicts.scorecard.readings import Reading
from sim.experiment.verdicts.scorecard.rows import Row

MIN_FIXED_SHARE = 1.0 / 3.0
"""A fix must remove at least this fraction of the harm. The rest may have other causes, such as the fault itself."""
FAILING = ((1.0, "no"), (0.999, "very few"), (0.95, "some"), (0.5, "many"), (-math.inf, "most"))
"""The word that describes how many requests fail ("some", "many"), each with the lowest availability to which it
applies."""


@dataclass(frozen=True)
class TrialMetric:
    """A metric by which lint measures the harm in a stress test: a drop if the metric is availability, and a rise
    otherwise."""

    name: str
    kind: Kind
    compute: Callable[[Sequence[Run]], float]
    least: float
    """The smallest worsening that is reported: an absolute difference if the metric is a fraction, and a factor
    otherwise."""
    is_bad_share: bool = False
    """Whether the metric is a fraction that should be 0, such as the share of stale reads."""

    @property
    def is_availability(self) -> bool:
        return self.kind == "share" and not self.is_bad_share

    @property
    def is_a_detail(self) -> bool:
        """Whether `dsim run` needs `--full` to show it, however small it is."""
        return self.kind == "count" or self.is_bad_share

    @property
    def ideal_value(self) -> float:
        return 1.0 if self.is_availability else 0.0

    def format_value(self, value: float) -> str:
        return format_quantity(value, self.kind)

    def describe_value(self, value: float, *, is_rough: bool = False) -> str:
        """Return "availability 77.8 %"; if rough, only the order of magnitude, such as "many requests fail"."""
        if not is_rough or not math.isfinite(value):
            return f"{self.name} {self.format_value(value)}"
        if self.is_availability:
            return f"{next(amount for lowest, amount in FAILING if value >= lowest)} requests fail"
        rounded = float(f"{value:.1g}")
        if self.is_bad_share:
            return f"{self.name} roughly {100.0 * rounded:g} %"
        return f"{self.name} roughly {format_configured_duration(rounded) if self.kind == 'time' else f'{rounded:g}'}"

    def harm_score(self, worse: float, better: float) -> float:
        """Return the harm, from 0 to 1; negative if `worse` is actually better, and nan if either value is unknown."""
        if self.kind == "share":
            return worse - better if self.is_bad_share else better - worse
        return 1.0 - better / worse if worse > 0.0 else 0.0

    def is_worse(self, one: Sequence[Run], other: Sequence[Run]) -> bool:
        """Return whether `one` is worse than `other` by at least `least`, by the scorecard's rule for few runs."""
        least = self.least if self.kind == "share" else 1.0 - 1.0 / self.least
        pairs = min(len(one), len(other))
        row = Row(self._reading(other, pairs), self._reading(one, pairs))
        return self.harm_score(row.after.value, row.before.value) >= least and holds_in_every_pair(row)

    def _reading(self, runs: Sequence[Run], pairs: int) -> Reading:
        by_run = tuple(self.compute([run]) for run in runs[:pairs])
        return Reading("", self.name, self.name, self.kind, "other", self.compute(runs), by_run, self.is_availability)


def _mean_ignoring_nan(values: Iterable[float]) -> float:
    known = [value for value in values if not math.isnan(value)]
    return sum(known) / len(known) if known else math.nan


def _mean_amplification(runs: Sequence[Run]) -> float:
    return _mean_ignoring_nan(map(amplification, runs))


def _p99_s(runs: Sequence[Run]) -> float:
    """Return the p99 latency of successful requests, pooled over all runs, in seconds."""
    latency = combine_scopes([scope for run in runs for scope in run.scopes if scope.kind == "source"]).latency
    return latency.quantile_s(0.99) if latency.count else math.nan


def _stale_read_share(runs: Sequence[Run]) -> float:
    sources = [scope.name for scope in runs[0].scopes if scope.kind == "source"]
    return StaleReads().samples(MeasureInput(runs, sources)).estimate().value


def _mean_queue_count(counter: str, runs: Sequence[Run]) -> float:
    """Return the mean per run of one of the counters of message queues, summed over all queues."""
    queues = (scope for run in runs for scope in run.scopes if scope.kind == "queue")
    return sum(queue.attempts.get(counter, 0) for queue in queues) / len(runs)


AVAILABILITY = TrialMetric("availability", "share", pooled_availability, 0.001)
RARE_FAILURES = TrialMetric("availability", "share", pooled_availability, 0.00003)
"""Availability with a much lower threshold, for cases in which no request should fail."""
P99 = TrialMetric("p99", "time", _p99_s, 1.5)
AMPLIFICATION = TrialMetric("amplification", "count", _mean_amplification, 1.5)
STALE_READS = TrialMetric("stale reads", "share", _stale_read_share, 0.001, is_bad_share=True)
PROCESSED_TWICE = TrialMetric("messages processed twice", "count", partial(_mean_queue_count, "doubled"), 1.5)
REDELIVERIES = TrialMetric("redeliveries", "count", partial(_mean_queue_count, "redeliveries"), 1.5)
