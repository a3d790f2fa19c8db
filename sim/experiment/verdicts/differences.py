"""One cell of a comparison, as `Comparison.of` and `Comparison.differences` give it."""

import math
from dataclasses import dataclass, field, fields, replace
from typing import Literal

from sim.core.equality import equal_nan
from sim.core.statistics import (
    Estimate,
    Verdict,
)
from sim.engine.measures import MEASURES, Measure
from sim.engine.measures.wording import subject
from sim.experiment.long_run.budget import independent_difference
from sim.experiment.verdicts.scorecard.cells import Cell, State
from sim.experiment.verdicts.scorecard.evidence import LARGE_MARGINS, Evidence
from sim.experiment.verdicts.scorecard.readings import topic_of
from sim.experiment.verdicts.scorecard.verdict import Meaning

Outcome = Meaning | Literal["trade-off"]
"""The overall result of comparing a variant with the baseline. `trade-off` means better in one respect, and worse in
another."""
LOWER_PERCENTILES = {"latency_p99_s": ("latency_p95_s", "latency_p50_s"), "done_p99_s": ("done_p95_s", "done_p50_s")}
"""Lower percentiles that replace a p99 which cannot be compared; the first comparable one gives the verdict."""
_STATES: dict[Meaning, State] = {
    "better": "better",
    "worse": "worse",
    "differs": "not counted",
    "equal": "same",
    "undecided": "open",
}
ENDPOINT_METRICS = ("availability", "answered_share", "latency_p99_s", "latency_p50_s")


@equal_nan
@dataclass(frozen=True, slots=True)
class Difference:
    """The difference that one variant makes to one metric of one traffic class or flow, in the metric's unit."""

    variant: str
    source: str
    metric: str
    primary: bool
    """True for the main metrics, which the forest plot shows."""
    base: Estimate
    other: Estimate
    difference: Estimate
    """`other` − `base`, estimated from paired replications."""
    unpaired: Estimate
    """The confidence interval that the same number of independent (unpaired) runs would have given, at the same
    confidence level."""
    correlation: float
    """The correlation of the two variants across replications; nan where one does not vary."""
    p_value: float
    """The p-value for no difference; nan where there is no test."""
    adjusted_p: float
    """The p-value, adjusted for the number of the variant's cells (Benjamini and Hochberg)."""
    verdict: Verdict
    margin: float
    """Equivalence margin: a difference of up to this size counts as no difference."""
    more_replications: int | None
    """Estimated number of additional replications needed for a verdict; None if decided or not estimable."""
    called: str = ""
    """The scenario's own label for the metric, or ""."""
    _cell: Cell | None = field(default=None, kw_only=True, repr=False, compare=False)
    _measure: Measure | None = field(default=None, kw_only=True, repr=False, compare=False)

    @property
    def label(self) -> str:
        return self.called or self.measure.label

    @property
    def measure(self) -> Measure:
        if self._measure:
            return self._measure
        return _CellMeasure(self._cell) if self._cell and self.metric not in MEASURES else MEASURES[self.metric]

    @property
    def meaning(self) -> Meaning:
        """Return the verdict with its direction: better, worse, differs, equal or undecided.

        `differs` is a difference that the scorecard does not count as a gain or a loss.
        """
        if self._cell and self._cell.state == "not counted":
            return self.verdict
        return self.measure.meaning(self.difference.value) if self.verdict == "differs" else self.verdict

    @property
    def state(self) -> State:
        """Return the result in the words of the scorecard: better, worse, same, open or not counted."""
        return self._cell.state if self._cell else _STATES[self.meaning]

    def columns(self) -> dict[str, object]:
        """Return what tables and JSON show, by name."""
        names = [one.name for one in fields(self) if not one.name.startswith("_")]
        return {name: getattr(self, name) for name in (*names, "state")}


def difference_of_cell(variant: str, cell: Cell, *, primary: bool = True) -> Difference:
    found = cell.evidence
    return Difference(
        variant=variant,
        source=cell.flow,
        metric=cell.metric,
        primary=primary,
        base=found.base,
        other=found.other,
        difference=found.difference,
        unpaired=found.unpaired,
        correlation=found.correlation,
        p_value=found.p_value,
        adjusted_p=found.adjusted_p,
        verdict=found.verdict,
        margin=found.margin,
        more_replications=cell.more_runs,
        called=cell.label if cell.span else "",
        _cell=cell,
    )


def unpaired_difference(variant: str, source: str, measure: Measure, base: Estimate, other: Estimate) -> Difference:
    """Return the difference of two values that cannot be paired by run, such as estimates over months of faults."""
    change, nan = independent_difference(other, base), math.nan
    if math.isnan(change.value):
        change = replace(change, reason=other.reason or base.reason)
    verdict: Verdict = "differs" if change.low > 0.0 or change.high < 0.0 else "undecided"
    metric = measure.select_name if measure._yields_claim else measure.name
    return Difference(
        variant, source, metric, False, base, other, change, change, nan, nan, nan, verdict, nan, None, _measure=measure
    )


def cell_of_difference(entry: Difference) -> Cell:
    """Return the cell for a difference that a caller has tested, for a comparison that was built without runs."""
    measure = entry.measure
    return Cell(
        entry.source,
        entry.metric,
        subject(entry.label),
        measure.unit,
        topic_of(measure),
        entry.base.value,
        entry.other.value,
        entry.state,
        direction="better" if measure.meaning(entry.difference.value) == "better" else "worse",
        is_large=entry.state == "open" or abs(entry.difference.value) > LARGE_MARGINS * entry.margin,
        more_runs=entry.more_replications,
        evidence=Evidence(**{one.name: getattr(entry, one.name) for one in fields(Evidence)}),
    )


class _CellMeasure(Measure):
    """Describes a row that has no registered measure, such as killed jobs."""

    def __init__(self, cell: Cell) -> None:
        self.name, self.label, self.unit, self.better = cell.metric, cell.label, cell.unit, cell.better
