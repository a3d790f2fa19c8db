"""The lists of a comparison, derived from its cells: `differences`, `endpoints` and `changes`."""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice

from sim.core.statistics import (
    Estimate,
)
from sim.core.statistics.means import ONE_REPLICATION
from sim.engine.measures import MEASURES, Measure, measures_of
from sim.engine.observed.subjects import Flow
from sim.experiment.metrics.bimodal import BimodalOutcome
from sim.experiment.metrics.estimates import Estimates, stop_caveat
from sim.experiment.verdicts.differences import ENDPOINT_METRICS, LOWER_PERCENTILES, Difference, difference_of_cell
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.readings import SUMS, Reading, measure_reading
from sim.experiment.verdicts.scorecard.verdict import Meaning, OverallVerdict, Side

CellIndex = Mapping[tuple[str, str], Cell]
ChangeLine = tuple[Meaning, str, str]
MEDIAN = "latency_p50_s"


def index_cells(verdict: OverallVerdict) -> CellIndex:
    """Return the cells about the whole measured period, by flow and metric."""
    return {(cell.flow, cell.metric): cell for cell in (*verdict.cells, *verdict.details) if cell.span is None}


class ClassMetrics:
    """The metrics of one traffic class that `Comparison.differences` lists for one variant."""

    def __init__(self, base_side: Side, other_side: Side, source: str) -> None:
        (before, self.baseline), (after, self.variant) = base_side, other_side
        self.source, self.judged = source, after.judged
        self.base, self.other = before._measured(self.baseline, source), after._measured(self.variant, source)
        measures = measures_of("traffic") if after._part else measures_of("traffic", "windows")
        if before._has_background_work or after._has_background_work:
            measures += measures_of("done")
        if self.judged and self.judged.measure.table == "done":
            measures.append(self.judged.measure)
        names = [measure.name for measure in measures]
        self._stopped = _stopped_reason(base_side, other_side)
        self.stand_ins = {} if self._stopped else _fallback_percentiles(self.base, self.other, names)
        if self.judged:
            self.stand_ins.pop(self.judged.measure.name, None)
        self.metrics = list(dict.fromkeys([*names, *self.stand_ins]))

    def obstacle(self, metric: str) -> str:
        """Return why a metric cannot be compared, or ""."""
        return self._stopped or _missing_reason({self.baseline: self.base[metric], self.variant: self.other[metric]})

    def readings(self, side: Estimates) -> list[Reading]:
        """Return the figures of `base` or `other` that can be compared."""
        comparable = (metric for metric in self.metrics if not self.obstacle(metric))
        return [measure_reading(MEASURES[metric], side.seen, self.source) for metric in comparable]

    def differences(self, cells: CellIndex) -> Iterator[Difference]:
        for metric in self.metrics:
            base, other = self.base[metric], self.other[metric]
            if cell := cells.get((self.source, metric)):
                entry = difference_of_cell(self.variant, cell)
                if not self.obstacle(metric):  # these estimates also have the caveats
                    entry = replace(entry, base=base, other=other)
            else:
                entry = _untested_difference(self.variant, self.source, metric, (base, other), self.obstacle(metric))
            called = self.judged.label if self.judged and self.judged.measure.name == metric else ""
            yield replace(entry, primary=self._is_primary(metric), called=called)

    def _is_primary(self, metric: str) -> bool:
        metric = self.stand_ins.get(metric, metric)
        if self.judged and self.judged.measure.name in self.metrics:
            return metric == self.judged.measure.name
        return MEASURES[metric].primary


def _untested_difference(
    variant: str, source: str, metric: str, values: tuple[Estimate, Estimate], obstacle: str
) -> Difference:
    """Return the entry of a metric that has no cell."""
    unknown = Estimate(math.nan, reason=obstacle or "not measured in both variants")
    nan = math.nan
    return Difference(variant, source, metric, True, *values, unknown, unknown, nan, nan, nan, "undecided", nan, None)


def without_verdict(verdict: OverallVerdict) -> OverallVerdict:
    """Return the outcome of a single pair of runs, which has figures but decides nothing."""
    details = []
    for cell in (*verdict.cells, *verdict.details):
        bare = Estimate(cell.evidence.difference.value, reason=ONE_REPLICATION)
        evidence = replace(
            cell.evidence, verdict="undecided", difference=bare, unpaired=bare, p_value=math.nan, adjusted_p=math.nan
        )
        details.append(replace(cell, state="open", more_runs=None, remark="", evidence=evidence))
    return OverallVerdict("undecided", details=tuple(details), unshared=verdict.unshared)


def _fallback_percentiles(base: Estimates, other: Estimates, metrics: Iterable[str]) -> dict[str, str]:
    """For each p99 that cannot be estimated or is infinite in both variants, return the highest lower percentile that
    has confidence intervals."""

    def has_intervals(metric: str) -> bool:
        return base[metric].has_interval and other[metric].has_interval

    found: dict[str, str] = {}
    for metric in metrics:
        if metric in LOWER_PERCENTILES and _missing_reason({"base": base[metric], "other": other[metric]}):
            found |= dict.fromkeys(islice(filter(has_intervals, LOWER_PERCENTILES[metric]), 1), metric)
    return found


def _stopped_reason(*sides: Side) -> str:
    """Return why two variants cannot be compared if a run of one was aborted by a simulator limit such as
    `run.max_in_flight`, or ""."""
    caveats = [(variant, stop_caveat(results.of(variant))) for results, variant in sides]
    return "; ".join(f"{variant} is unstable, {caveat}" for variant, caveat in caveats if caveat)


def _missing_reason(estimates: Mapping[str, Estimate]) -> str:
    """Return why a metric cannot be compared if one variant has no value or both are infinite, or ""."""
    if all(math.isinf(e.value) for e in estimates.values()):
        return f"in both, {next(iter(estimates.values())).reason}"
    return "; ".join(f"in {v}, {e.reason}" for v, e in estimates.items() if math.isnan(e.value))


def endpoint_view(variant: str, verdict: OverallVerdict, of_classes: Sequence[Difference]) -> list[Difference]:
    """Return the decided cells of single endpoints, unless their traffic class shows the same kind of difference."""
    shown = {
        (entry.source, entry.metric == MEDIAN and not entry.primary, entry.measure.unit, entry.state)
        for entry in of_classes
        if entry.variant == variant and (entry.primary or entry.metric == MEDIAN)
    }
    hidden: dict[tuple[str, str, str], Cell] = {}
    decided = [cell for cell in verdict.cells if cell.state in ("better", "worse")]
    for cell in sorted(decided, key=lambda cell: cell.metric == MEDIAN):
        if not isinstance(cell.key, Flow) or cell.key.is_job:
            continue
        is_listed = cell.is_large if cell.metric == MEDIAN else cell.metric in (*ENDPOINT_METRICS, "latency_p95_s")
        kinds = {
            (cell.key.name.origin, is_median, cell.unit, cell.state) for is_median in (False, cell.metric == MEDIAN)
        }
        if is_listed and shown.isdisjoint(kinds):
            hidden.setdefault((cell.flow, cell.unit, cell.state), cell)
    return [difference_of_cell(variant, cell) for cell in hidden.values()]


def measure_changes(measure: Measure, overall: Mapping[str, OverallVerdict]) -> Iterator[ChangeLine]:
    """Yield the main decided cell of an optional measure, for each variant that has one."""
    for variant, verdict in overall.items():
        scored = [cell for cell in verdict.cells if cell.metric == measure.name and cell.span is None]
        cells = scored or [cell for cell in verdict.details if cell.metric == measure.name]
        cell = next((cell for cell in cells if cell.evidence.verdict == "differs"), None)
        if cell and measure.name not in SUMS:
            entry = difference_of_cell(variant, cell)
            text = verdict.clause(cell) if cell.flow else measure.change_text(entry.base, entry.other)
            yield entry.meaning, variant, text


def bimodal_changes(
    bimodal: Sequence[BimodalOutcome], found: Sequence[Difference], baseline: str, replications: int
) -> Iterator[ChangeLine]:
    """Yield the numbers of runs that went badly, for each decided cell whose runs fall into two groups."""
    groups = {(outcome.variant, outcome.source): outcome for outcome in bimodal}
    several = len({entry.source for entry in found}) > 1
    for entry in found:
        own, base = (groups.get((variant, entry.source)) for variant in (entry.variant, baseline))
        outcome = own or base
        if outcome is None or outcome.metric != entry.metric or (own and base and own.happened != base.happened):
            continue
        bad, bad_before = (side.groups[0].count if side else 0 for side in (own, base))
        # The counts can point the other way, because all runs may be bad in a variant without two groups.
        if bad != bad_before and entry.meaning == ("worse" if bad > bad_before else "better"):
            whose = f" for {entry.source}" if several else ""
            text = f"{bad} of {replications} runs {outcome.happened}{whose}, instead of {bad_before}"
            yield entry.meaning, entry.variant, text
