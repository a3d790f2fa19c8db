"""Compare variants with a baseline on common random numbers: differences, confidence intervals and verdicts.

docs/reference/statistics.md explains the methods.
"""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from sim.core.errors import DsimError
from sim.core.listing import HidesInternals
from sim.core.statistics import (
    Estimate,
    Samples,
)
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures import MEASURES, Measure
from sim.engine.measures.measure import MARGIN
from sim.engine.measures.names import ERRORS, SUCCESSES, column_name, subtracted_from
from sim.engine.observed.subjects import Flow
from sim.experiment.display import NotebookDisplay
from sim.experiment.metrics.bimodal import BimodalOutcome
from sim.experiment.metrics.replications import Replications
from sim.experiment.storage.tables import estimate_columns, make_data_frame, record_to_row
from sim.experiment.verdicts import views
from sim.experiment.verdicts.differences import Difference, cell_of_difference, difference_of_cell
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.readings import VariantReadings, measure_reading, read_variant, samples_reading
from sim.experiment.verdicts.scorecard.verdict import Meaning, OverallVerdict, judge
from sim.model.reporting.billing import cost_caveats

if TYPE_CHECKING:
    import pandas as pd

    from sim.experiment.selection.breakdown.sources import PathSource
    from sim.experiment.verdicts.corner_verdicts import VerdictRobustness
    from sim.scenario.analysis.outlook import Outlook


__all__ = ["Comparison", "compare", "compare_samples"]

KEYS = ("variant", "source", "metric")
_PART_NOTE = "Measures of the whole run, such as cost and lost writes, are not compared."
_TEST_COLUMNS = ("difference", "difference_low", "difference_high", "margin")
UNSHARED_SOURCE = "source {} is compared only where both variants have it: "
_CELL_COLUMNS = ("flow", "metric", "label", "before", "after", "state", "is_large", "more_runs")


@dataclass(frozen=True, repr=False)
class Comparison(NotebookDisplay, HidesInternals):
    """The differences between each variant and `baseline`, for each traffic class and metric."""

    _internal = frozenset({"decided", "offered_per_s", "outlooks"})

    baseline: str
    replications: int
    differences: tuple[Difference, ...]
    fates: tuple[BimodalOutcome, ...]
    """Bimodal outcomes: the variants, including the baseline, whose replications fall into two groups."""
    notes: tuple[str, ...] = ()
    """Notes on the metrics or traffic classes that could not be compared between variants, or only with a caveat."""
    caveat: str = ""
    """A caveat that applies to every difference, or ""."""
    extras: Mapping[str, Mapping[str, Estimate]] = field(default_factory=dict)
    """Estimates of the optional measures, by measure name and variant; only relevant ones are included."""
    changes: tuple[tuple[Meaning, str, str], ...] = ()
    """Differences from the baseline in the optional measures (`extras`) or in the number of runs that went badly, as
    (meaning, variant, sentence)."""
    outlooks: "Mapping[str, Outlook]" = field(default_factory=dict)
    """For each variant, its range of saturation loads and how far its load exceeds the recorded one. Empty if the
    scenario has neither uncertain parameters nor a recorded load."""
    offered_per_s: Mapping[str, float] = field(default_factory=dict)
    """The measured load of each variant in `outlooks`, in requests per second."""
    robustness: "tuple[VerdictRobustness, ...]" = ()
    """Whether the comparison's verdicts also hold with all uncertain parameters pessimistic and with all optimistic.
    Empty if there are no such parameters, or those cases were not simulated."""
    endpoints: tuple[Difference, ...] = ()
    """Differences of single endpoints that the verdicts on their class do not show; `source` is `fans → web.buy`."""
    overall: Mapping[str, OverallVerdict] = field(default_factory=dict, kw_only=True, repr=False)
    """The verdict on each variant, which follows from its `scorecard`: its `word` (better, worse, trade-off, equal or
    undecided), its `text`, and its `gains` and `losses`. `unshared` lists the work that it adds or removes."""
    part: str = field(default="", kw_only=True)
    """The selection that was compared, such as `during app-2 dies (60 s to 70 s)`; empty for the whole runs."""
    _paths: "PathSource | None" = field(default=None, kw_only=True, compare=False)
    """The followed requests of that selection, for the breakdown of its verdicts."""
    _compare_one: Callable[[str, str, str], Difference] | None = field(default=None, kw_only=True, compare=False)
    """Compares a variant, a subject and a measure that have no cell, from the runs."""
    _may_replay: bool = field(default=False, kw_only=True, compare=False)
    """Whether that breakdown may simulate the runs again. A period needs it, because runs keep only their totals."""

    def __post_init__(self) -> None:
        """Derive each missing overall verdict from the differences."""
        for variant in dict.fromkeys(entry.variant for entry in self.differences if entry.variant not in self.overall):
            entries = (one for one in (*self.differences, *self.endpoints) if one.primary and one.variant == variant)
            verdict = OverallVerdict.from_cells(
                [cell_of_difference(one) for one in entries if one.difference.has_interval]
            )
            object.__setattr__(self, "overall", {**self.overall, variant: verdict})

    def __getstate__(self) -> dict[str, object]:
        """Pickle it without the runs, which only its display in a notebook and further measures need."""
        return vars(self) | {"_paths": None, "_compare_one": None}

    def decided(self, variant: str) -> str:
        """Return a variant's verdict if it is `better`, `worse` or `trade-off`, and otherwise ""."""
        found = self.overall.get(variant)
        return found.word if found and found.word not in ("equal", "undecided") else ""

    def scorecard(self) -> "pd.DataFrame":
        """Return the cells from which the verdicts follow, with one row per variant, flow and measure.

        `flow` is empty for a measure of the whole system. `before` and `after` are the values of the baseline and the
        variant, in seconds, shares from 0 to 1, or counts per run. `state` is `better`, `worse`, `same`, `open` or
        `not counted`, and `more_runs` estimates the further runs that would decide an open cell. `difference` is
        that of the paired runs, with its interval in `difference_low` and `difference_high`. A cell is the same if that
        interval lies within ±`margin`, or if its paired runs are identical.
        """
        return make_data_frame(self._scorecard_rows()).reindex(columns=["variant", *_CELL_COLUMNS, *_TEST_COLUMNS])

    def _scorecard_rows(self) -> list[dict[str, object]]:
        return [
            {"variant": variant}
            | {name: getattr(cell, name) for name in _CELL_COLUMNS}
            | estimate_columns("difference", cell.evidence.difference)
            | {"margin": cell.evidence.margin}
            for variant, verdict in self.overall.items()
            for cell in verdict.cells
        ]

    def of(self, variant: str, source: str, metric: str) -> Difference:
        """Return the difference for one variant, traffic class and any measure of `select`, such as `p99`.

        `source` can also name another subject, such as the flow `worker.thumbnail` or a service, or be "" for the whole
        system. A measure that is not part of the scorecard is tested by itself, and does not affect the verdict.

        Raises: DsimError if a variant lacks the subject or the measure, or if `source` fits several subjects.
        """
        column = SUCCESSES if metric == ERRORS else column_name(metric)
        cells = views.index_cells(self.overall[variant]).values() if variant in self.overall else ()
        entries = [*self.differences, *(difference_of_cell(variant, cell, primary=False) for cell in cells)]
        own = [entry for entry in entries if entry.variant == variant]
        reference = source
        source = source if any(entry.source == source for entry in own) else _flow_meant_by(source, cells)
        for entry in own:
            if entry.source == source and entry.metric in (column, metric):
                return _as_errors(entry) if (metric, entry.metric) == (ERRORS, SUCCESSES) else entry
        if self._compare_one and variant in self.overall:
            return self._compare_one(variant, reference, metric)
        known = {key: dict.fromkeys(getattr(entry, key) or '""' for entry in entries) for key in KEYS}
        known["metric"] = dict.fromkeys(entry.metric for entry in own if entry.source == source) or known["metric"]
        allowed = "; ".join(f"{key}: {', '.join(names) or 'none'}" for key, names in known.items())
        why = "".join(f"; {note}" for note in self.notes)
        for key, given in zip(KEYS, (variant, source or '""', column), strict=True):
            if given not in known[key]:
                why += f"; the {key} {given} is not among these"
        if column in MEASURES and column not in known["metric"]:
            why += ", so look for it in scorecard()"
        raise DsimError(
            f"comparison: got {variant}, {source}, {metric}; must be part of this comparison ({allowed}){why}"
        )

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per variant, traffic class and metric. Each estimate has value, `_low` and `_high` columns."""
        rows = (record_to_row(entry, *entry.columns()) for entry in self.differences)
        return make_data_frame(rows).drop(
            columns=["unpaired", "called"], errors="ignore"
        )  # `unpaired` has the same value


def _flow_meant_by(reference: str, cells: Iterable[Cell]) -> str:
    """Return the full name of the flow that a claim would mean, or else the reference itself."""
    names = sorted({cell.flow for cell in cells if isinstance(cell.key, Flow) and cell.key.name.is_meant_by(reference)})
    if len(names) > 1:
        raise DsimError(f"comparison: got {reference}, which fits several flows; must be one of {'; '.join(names)}")
    return names[0] if names else reference


def _as_errors(successes: Difference) -> Difference:
    return replace(
        successes,
        metric=ERRORS,
        called="",
        base=subtracted_from(1.0, successes.base),
        other=subtracted_from(1.0, successes.other),
        difference=subtracted_from(0.0, successes.difference),
        unpaired=subtracted_from(0.0, successes.unpaired),
    )


def compare(
    results: Replications, baseline: str | None = None, *, margin: float = MARGIN, confidence: float = CONFIDENCE
) -> Comparison:
    """Compare every variant with the baseline.

    Args:
        baseline: the name of a variant; by default the first.
        margin: the relative difference that still counts as equal. It is a share of the value for rates and latencies,
            and of the unavailability for availability (at least 1 request in 10,000 by default).
        confidence: the confidence level of each interval, and of all decided cells of a variant together.

    Raises: DsimError if there is nothing to compare.
    """
    _check_margin(margin)
    baseline = _choose_baseline(results.variants, baseline)
    replications = len(results.of(baseline))
    results._estimate_long_runs()
    extra = [] if results._part else results.extra_measures()
    before = _read_with_extras(results, baseline, extra)
    overall, found, endpoints = {}, list[Difference](), list[Difference]()
    for variant in (variant for variant in results.variants if variant != baseline):
        after, classes = _read_with_extras(results, variant, extra), _shared_classes(results, baseline, variant)
        old = replace(before, details=[*before.details, *(r for one in classes for r in one.readings(one.base))])
        new = replace(after, details=[*after.details, *(r for one in classes for r in one.readings(one.other))])
        verdict = judge(old, new, margin, confidence, with_details=True)
        overall[variant] = verdict = verdict if replications > 1 else views.without_verdict(verdict)
        cells = views.index_cells(verdict)
        found += [entry for one in classes for entry in one.differences(cells)]
        if results._part and not classes:
            found += _all_differences(variant, verdict)
        elif results.judged is None:
            endpoints += views.endpoint_view(variant, verdict, found)
    notes = tuple(_comparison_notes(results, baseline))
    comparison = Comparison(
        baseline, replications, tuple(found), (), notes, results.caveat, endpoints=tuple(endpoints), overall=overall
    )
    return replace(comparison, part=results._part) if results._part else _with_whole_run(comparison, results, extra)


def compare_samples(
    samples: Mapping[str, Sequence[tuple[str, Measure, Samples]]],
    baseline: str | None = None,
    *,
    part: str = "",
    margin: float = MARGIN,
    confidence: float = CONFIDENCE,
) -> Comparison:
    """Compare any measurements, such as those of calls or resources, with the same test as `compare`.

    Args:
        samples: for each variant, the name of a subject, a measure, and its `Averages`, `Latencies` or `Shares` in the
            order of the replications. The measure need not be registered.
        part: describes the selection.

    Raises: DsimError if there is nothing to compare.
    """
    _check_margin(margin)
    baseline = _choose_baseline(list(samples), baseline)
    readings = {variant: _read_samples(own) for variant, own in samples.items()}
    counts = {len(reading.by_run) for own in readings.values() for reading in own.others}
    if len(counts) != 1:
        given = f"{' and '.join(map(str, sorted(counts)))} replications" if counts else "no measurements"
        raise DsimError(f"comparison: got {given}; must be the same replications of every variant")
    replications, overall = counts.pop(), {}
    for variant in (variant for variant in samples if variant != baseline):
        verdict = judge(readings[baseline], readings[variant], margin, confidence)
        overall[variant] = verdict if replications > 1 else views.without_verdict(verdict)
    found = tuple(entry for variant, verdict in overall.items() for entry in _all_differences(variant, verdict))
    subjects = [{name for name, _, _ in own} for own in samples.values()]
    partial = sorted(set.union(*subjects) - set.intersection(*subjects))
    notes = [f"Compared only where both variants have it: {', '.join(partial)}."] if partial else []
    return Comparison(baseline, replications, found, (), (*notes, _PART_NOTE), overall=overall, part=part)


def _read_samples(samples: Sequence[tuple[str, Measure, Samples]]) -> VariantReadings:
    readings = []
    for name, measure, values in samples:
        reading = replace(samples_reading(measure, values, name), is_relevant=True)
        if measure.name == "mean":  # that of the successes, so it is no gain if more requests fail
            reading = replace(reading, topic="latency", is_of_survivors=True)
        is_withheld = math.isnan(values.estimate().value)
        readings.append(replace(reading, value=math.nan) if is_withheld else reading)
    return VariantReadings([], readings, [], has_stopped=False, design={})


def _all_differences(variant: str, verdict: OverallVerdict) -> list[Difference]:
    return [difference_of_cell(variant, cell) for cell in verdict.cells or verdict.details]


def _check_margin(margin: float) -> None:
    if not isinstance(margin, int | float) or not 0.0 <= margin < 1.0:
        raise DsimError(f"margin: got {margin!r}; must be a share from 0 to below 1; give e.g. 0.05 for 5 %")


def _read_with_extras(results: Replications, variant: str, extra: Sequence[Measure]) -> VariantReadings:
    details = [measure_reading(measure, results._measured(variant).seen, "") for measure in extra]
    return replace(read_variant(results, variant), details=details)


def _with_whole_run(comparison: Comparison, results: Replications, extra: Sequence[Measure]) -> Comparison:
    """Add what only whole runs have: optional measures, bimodal outcomes and outlooks."""
    measured = {variant: results._measured(variant) for variant in results.variants}
    bimodal, outlooks = results.fates(), _variant_outlooks(results)
    changes = [change for measure in extra for change in views.measure_changes(measure, comparison.overall)]
    changes += views.bimodal_changes(bimodal, comparison.differences, comparison.baseline, comparison.replications)
    return replace(
        comparison,
        fates=bimodal,
        extras={measure.name: {variant: own[measure.name] for variant, own in measured.items()} for measure in extra},
        changes=tuple(changes),
        outlooks=outlooks,
        offered_per_s={variant: measured[variant]["offered_per_s"].value for variant in outlooks},
    )


def _variant_outlooks(results: Replications) -> dict[str, Outlook]:
    if results.scenario is not None and not results.scenario.unknowns and results.scenario.recorded is None:
        return {}
    outlooks = {variant: found for variant in results.variants if (found := results.outlook(variant))}
    return outlooks if any(found.unknowns or found.recorded_per_s for found in outlooks.values()) else {}


def _choose_baseline(variants: Sequence[str], baseline: str | None) -> str:
    if len(variants) < 2:
        raise DsimError(
            f"comparison: got the results of variant {variants[0]} alone; must be at least two; "
            "add variants: to the scenario, or run them all"
        )
    baseline = variants[0] if baseline is None else baseline
    if baseline not in variants:
        raise DsimError(f"baseline: got {baseline}; must be one of {', '.join(variants)}")
    return baseline


def _shared_classes(results: Replications, baseline: str, variant: str) -> list[views.ClassMetrics]:
    numbers = [sorted(run.replication for run in results.of(name)) for name in (baseline, variant)]
    if numbers[0] != numbers[1]:
        raise DsimError(
            f"comparison: got {len(numbers[1])} replications of {variant} and {len(numbers[0])} of {baseline}; must be "
            "the same ones, since they are compared in pairs; run both again"
        )
    shared = [source for source in results.sources if {variant, baseline} <= set(results.variants_with(source))]
    return [views.ClassMetrics((results, baseline), (results, variant), source) for source in shared]


def _comparison_notes(results: Replications, baseline: str) -> Iterator[str]:
    for source in results.sources:
        having = results.variants_with(source)
        lacking = [variant for variant in results.variants if variant not in having]
        if lacking:
            place = f"{baseline} has no source {source}" if baseline in lacking else f"{', '.join(lacking)} lacks it"
            yield UNSHARED_SOURCE.format(source) + place
    if results.scenario is not None:
        yield from results.scenario.comparison_notes
    if results.warmup is not None and not results.warmup.found:
        yield results.warmup.sentence
    yield from (f"{text}." for text in cost_caveats(model.billing for model in results.models.values()))
    if results._part:
        yield _PART_NOTE
