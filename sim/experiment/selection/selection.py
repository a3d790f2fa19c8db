"""`Selection`: some variants, subjects and periods of finished runs, as a table, a plot or a comparison."""

__lazy_modules__ = [
    "sim.experiment.selection.breakdown.waterfall",
    "sim.experiment.selection.cause_table",
    "sim.experiment.selection.restricted_long_run",
    "sim.experiment.storage.tables",
    "sim.experiment.verdicts",
    "sim.experiment.verdicts.comparison",
    "sim.experiment.verdicts.differences",
]

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple, Unpack

import numpy as np

from sim.core import renderers
from sim.core.errors import DsimError
from sim.core.names import RegionalUsers
from sim.core.statistics import Averages, Estimate, Latencies, Samples, Shares
from sim.core.statistics.means import CONFIDENCE, ONE_REPLICATION
from sim.core.words import listed
from sim.engine.measures import Measure
from sim.engine.measures.estimator import estimate_of
from sim.engine.measures.measure import MARGIN
from sim.engine.measures.names import claim_name
from sim.engine.observed.run import Run
from sim.engine.observed.unrecorded import unrecorded_message
from sim.experiment.display import NotebookDisplay
from sim.experiment.long_run.budget import ErrorBudget
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.metrics.replications import Replications, SelectedValue
from sim.experiment.selection.breakdown.breakdown import Breakdown, break_down
from sim.experiment.selection.breakdown.cohorts import read_cohort
from sim.experiment.selection.breakdown.sources import PathSource, parts_of
from sim.experiment.selection.breakdown.waterfall import choose_request, replay_request
from sim.experiment.selection.budgets import budget_measure, error_budget
from sim.experiment.selection.cause_table import cause_table
from sim.experiment.selection.criteria import SUBJECT_KEYWORDS, Criteria, Keywords, Names, Time, read_names
from sim.experiment.selection.flows import period_edges_s, restricted_run
from sim.experiment.selection.periods import SLACK_S, Span, Steps, Timing, covered_span, read_seconds, span_text
from sim.experiment.selection.readers import (
    LONG_RUN_MEASURES,
    FlowReader,
    Masks,
    SubjectReader,
    SystemReader,
    check_histograms,
)
from sim.experiment.selection.restricted_long_run import restricted_long_run
from sim.experiment.selection.subjects import ChosenSubjects, check_periods
from sim.experiment.storage.tables import make_data_frame
from sim.experiment.verdicts import comparison
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.differences import Difference, unpaired_difference
from sim.model.forms import unknown

if TYPE_CHECKING:
    import networkx as nx
    import pandas as pd
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure


TOO_SHORT = "no time window lies mostly within the selected time, so there is no value; lower run.window"
WHOLE_SYSTEM = "whole system"


class Row(NamedTuple):
    """One measure of one subject in one time range."""

    reader: SubjectReader
    replication: int | None
    span: Span
    name: str
    measure: Measure
    estimate: Estimate
    notes: Sequence[str]

    @property
    def owner(self) -> str:
        """What the value describes. Each traffic class repeats the measures of the whole system."""
        return WHOLE_SYSTEM if self.measure.shared and self.reader.subject.keyword == "source" else self.reader.name

    def columns(self) -> dict[str, object]:
        reader, estimate = self.reader, self.estimate
        reason = "" if self.replication is not None and estimate.reason == ONE_REPLICATION else estimate.reason
        return {
            "variant": reader.variant,
            **({} if self.replication is None else {"replication": self.replication}),
            "kind": reader.subject.keyword,
            "subject": str(reader.subject),
            "region": reader.region,
            "from_s": self.span[0],
            "to_s": self.span[1],
            "measure": self.name,
            "value": estimate.value,
            "low": estimate.low,
            "high": estimate.high,
            "note": "; ".join(filter(None, [*self.notes, reason])),
        }


class Selection(NotebookDisplay):
    """The result of `Results.select`. It prints as a table of its main measures.

    Only `breakdown` and `waterfall` may simulate its runs again. The first use of an error budget may simulate the
    long run.
    """

    def __init__(self, results: Replications, criteria: Criteria) -> None:
        self._all_results, self._criteria = results, criteria
        self._chosen = ChosenSubjects(results, criteria)
        self._results, self._readers = self._chosen.results, self._chosen.readers
        declared = [fault for outline in results.models.values() for fault in outline.faults]
        self._timing = Timing(criteria.conditions, self._results.runs, results.runs, declared)
        if self._readers and not any(self._masks(one) or self._unresolved_span(one) for one in self._readers):
            measured = span_text((results.runs[0].warmup_s, max(run.end_s for run in self._results.runs)))
            overlap = ", and all selected periods must overlap" if len(criteria.conditions) > 1 else ""
            raise DsimError(f"select: nothing of that time was measured; these runs cover {measured}{overlap}")

    def select(self, **keywords: Unpack[Keywords]) -> Selection:
        """Select again, as in `Results.select`. A period narrows this one; new subjects replace the earlier ones."""
        return Selection(self._all_results, self._criteria.with_keywords(keywords))

    @property
    def subjects(self) -> list[str]:
        """Return the full names of the selected subjects."""
        return list(dict.fromkeys(str(reader.subject) for reader in self._readers))

    @property
    def measures(self) -> list[str]:
        """Return the names of the measures that the subjects have for any period."""
        return list(dict.fromkeys(name for reader in self._readers for name in reader.measures))

    @cached_property
    def notes(self) -> tuple[str, ...]:
        """Return sentences on the times that were rounded, and on the variants that lack the subjects."""
        notes = [note for reader in self._readers for note in self._rounding_notes(reader)]
        notes += [TOO_SHORT for reader in self._readers if self._unresolved_span(reader)]
        measured = {one.variant for one in self._readers if self._masks(one) or self._unresolved_span(one)}
        if lacking := [variant for variant in self._results.variants if variant not in measured]:
            notes.append(f"nothing of this selection was measured in {listed(lacking)}")
        return tuple(dict.fromkeys(notes))

    def table(self, measures: Names | None = None, *, every: Time | None = None, each: bool = False) -> "pd.DataFrame":
        """Return one row per variant, subject, region, time range and measure, with its `value`, and with `low` and
        `high` for its 95 % interval. Times are in seconds, rates per second, shares from 0 to 1, and counts per run.

        Args:
            measures: names as in claims, such as `p99` or `errors`; by default the main ones. Whole runs of a flow also
                have `long_run_availability`, `downtime` per `slo.per` or 30 days, and the share of `missed_periods`.
            every: divide the time into ranges of this length, such as "10s".
            each: return a row for each replication, without intervals.

        Raises: DsimError for a measure that no subject has.
        """
        return make_data_frame([row.columns() for row in self._rows(measures, every, each=each)])

    def plot(
        self, measures: Names | None = None, *, every: Time | None = None, ax: "Axes | Sequence[Axes] | None" = None
    ) -> "Figure | Axes | Sequence[Axes]":
        """Plot measures over time with their 95 % intervals, and return the new figure, or `ax` if it is given.

        Args:
            measures: as for `table`; each gets a panel. With a measure of whole runs, such as `cost`, all are bars.
            every: the time for which each point stands; by default one that has enough items.
        """
        drawn: Figure | Axes | Sequence[Axes] = renderers.plot_selection(self, measures, every, ax=ax)
        return drawn

    def downtime_by_cause(self) -> "pd.DataFrame":
        """Return the long-run downtime of the selected flows, one row per variant, subject, region and cause.

        `downtime_s` is the length of a full outage that would fail as many items, in each `period_s` (`slo.per`, or
        30 days). `low_s` and `high_s` are its 95 % interval, and `share` is its part of the subject's downtime.
        The largest cause comes first. A subject without downtime has one row, with the cause `no fault`.

        Raises: DsimError for a period, or for subjects that are not flows.
        """
        return cause_table(self._budgets("downtime_by_cause", splits_causes=True))

    def plot_downtime(self, *, ax: "Axes | None" = None) -> "Figure | Axes":
        """Plot `downtime_by_cause` as stacked bars with the objective, and return the new figure, or `ax`."""
        drawn: Figure | Axes = renderers.plot_downtime(self, ax=ax)
        return drawn

    def plot_periods(self, *, ax: "Axes | Sequence[Axes] | None" = None) -> "Figure | Axes | Sequence[Axes]":
        """Plot the downtime in each period of the objective, such as a month, and return the new figure, or `ax`.

        Each variant and subject has a panel, in which the periods that miss the objective stand out.
        """
        drawn: Figure | Axes | Sequence[Axes] = renderers.plot_periods(self, ax=ax)
        return drawn

    def compare(
        self, baseline: str | None = None, *, margin: float = MARGIN, confidence: float = CONFIDENCE
    ) -> Comparison:
        """Compare the variants on this selection, as `Results.compare` does on everything.

        Without a subject, all requests and jobs of the selected time and users count. Regions are judged together.
        Without a period, the availability of flows is that of the long run if the runs see too few faults.
        """
        if len(self._results.variants) < 2 <= len(self._all_results.variants):
            raise DsimError("compare: this selection has one variant; select at least two")
        if self._readers and not self._replications():
            raise DsimError(f"compare: {TOO_SHORT}")
        if self._chosen.has_components:
            found = comparison.compare_samples(
                self._samples(),
                baseline or self._results.variants[0],
                part=self._text,
                margin=margin,
                confidence=confidence,
            )
        else:
            found = comparison.compare(self._restricted(), baseline, margin=margin, confidence=confidence)
        compare_one = partial(self._difference, found.baseline, margin, confidence)
        return replace(found, notes=(*self.notes, *found.notes), _paths=self._paths, _compare_one=compare_one)

    def breakdown(self, of: str = "all", *, replay: bool | None = None) -> Breakdown:
        """Return where the selected requests or jobs spent their time, and where they failed.

        Args:
            of: `all`, `successful`, `failed`, the `slowest` 1 %, or those at a percentile, such as `p99`. `paired`
                has the same requests in all variants, and `paired p99` those of them that are above p99 in any.
            replay: whether to simulate the runs again and follow every request. By default, that is done for a period,
                a call, a service or an instance, and if the saved sample has too few such requests.

        Raises: DsimError if a replay is needed, but impossible.
        """
        return break_down([("", self._paths)], read_cohort("breakdown", of), replay, self.notes, self._period_text)

    def waterfall(
        self, request: str | int = "slowest", *, variant: str | None = None, ax: "Axes | Sequence[Axes] | None" = None
    ) -> "Figure | Axes | Sequence[Axes]":
        """Draw one request and its jobs in all selected variants, and return the new figure, or `ax` if it is given.

        It replays the first selected replication that has such a request.

        Args:
            request: the `slowest`, a typical `failed` one, one near a percentile such as `p50`, or a request's number.
            variant: the variant in which to choose it; by default the one in which that request takes longest.
        """
        chosen = choose_request(self._paths, request, variant)
        drawn: Figure | Axes | Sequence[Axes] = renderers.plot_waterfall(
            chosen, replay_request(self._paths, chosen), ax=ax
        )
        return drawn

    def network_graph(self, variant: str | None = None) -> "nx.DiGraph":
        """Return the network with its loads in the selected runs and time, as `Results.network_graph` does for all.

        Raises: DsimError if the selection has subjects, since a link's load is measured for all its traffic together.
        """
        from sim.experiment.selection.network_graph import loaded_network

        if subjects := [key for key in self._criteria.names if key not in ("variant", "replication")]:
            raise DsimError(
                f"network: got a selection by {subjects[0]}; the graph has all links with all their traffic, so select "
                "only variants, replications and times"
            )
        return loaded_network(self._results, variant, self._timing)

    def plot_network(self, variant: str | None = None, *, ax: "Axes | None" = None) -> "Figure | Axes":
        """Draw `network_graph` as `Results.plot.network` does, and return the new figure, or `ax` if it is given."""
        drawn: Figure | Axes = renderers.simulated_loads(self.network_graph(variant), self._results.title, ax=ax)
        return drawn

    @cached_property
    def _paths(self) -> PathSource:
        parts = [part for reader in self._readers for part in parts_of(reader)]
        return PathSource(self._results, self._timing, parts, self._chosen.users)

    @property
    def _period_text(self) -> str:
        if not (self._criteria.conditions and self._readers):
            return ""
        faults, span = self._timing.fault_phrases(), span_text(self._span)
        return f"{' '.join(faults)}, {span}" if faults else f"from {span}"

    def _of_runs(self, runs: Sequence[Run]) -> Selection:
        """Return the same subjects and times in some runs of one variant."""
        part = self.select(replication=[run.replication for run in runs])
        part._readers = [reader for reader in part._readers if reader.variant == runs[0].variant]
        return part

    def _about(self, subject: str, measure: str) -> Selection:
        """Return the same runs and times of a subject of any kind that has this measure. Raises: DsimError."""
        candidates: list[Mapping[str, object]] = [{keyword: subject} for keyword in SUBJECT_KEYWORDS]
        source, region = RegionalUsers.parse(subject)
        if source in self._results.sources and region:
            candidates.append({"source": source, "region": region})
        if any(subject == service.name for model in self._results.models.values() for service in model.services):
            candidates.insert(subject in self._results.sources, {"service": subject})  # a flow also has this short name
        errors = []
        for keywords in candidates:
            try:
                selection = Selection(self._all_results, self._criteria.with_keywords(keywords))
            except DsimError as error:
                errors.append(error)
                continue
            try:
                selection._measure_names(measure)
            except DsimError as error:
                errors.insert(0, error)
            else:
                return selection
        raise errors[0]

    # Periods

    def _masks(self, reader: SubjectReader) -> Masks:
        """Return the selected periods of the runs that have any."""
        runs = zip(reader.runs, reader.edges_s, strict=True)
        masks = (self._timing.mask(edges_s, run.replication, run.variant) for run, edges_s in runs)
        return {position: mask for position, mask in enumerate(masks) if mask.any()}

    def _unresolved_span(self, reader: SubjectReader) -> Span | None:
        """Return the selected time if the runs have covered it, but all their windows lie mostly outside it."""
        if self._masks(reader):
            return None
        runs = zip(reader.runs, reader.edges_s, strict=True)
        spans = [span for run, edges_s in runs if (span := self._timing.measured_span(edges_s, run.replication))]
        return _joined(spans) if spans else None

    def _rounding_notes(self, reader: SubjectReader) -> list[str]:
        """Return the notes of the first run that has any. Random faults would give other ones for each run."""
        for run, edges_s in zip(reader.runs, reader.edges_s, strict=True):
            if notes := list(self._timing.rounding_notes(edges_s, run.replication, run.variant)):
                return notes
        return []

    @cached_property
    def _span(self) -> Span:
        spans = [_span_of(reader, masks) for reader in self._row_readers if (masks := self._masks(reader))]
        return _joined(spans or list(filter(None, map(self._unresolved_span, self._row_readers))))

    @property
    def _text(self) -> str:
        """A description such as `web.search during app-2 dies (60 s to 70 s)`."""
        names = dict(self._criteria.names)
        regions = names.pop("region", ())
        subjects = [name for key, given in names.items() if key not in ("variant", "replication") for name in given]
        words = [f"for {listed(subjects)}"] if subjects and "*" not in subjects else []
        words += [f"in {listed(self._chosen.users.regions)}"] if regions else []
        if faults := self._timing.fault_phrases():
            return " ".join([*words, *faults, f"({span_text(self._span)})"])
        return " ".join([*words, f"from {span_text(self._span)}"])

    def _time_ranges(self, reader: SubjectReader, every_s: float | None) -> Iterator[tuple[Masks, list[str]]]:
        """Yield the periods of each row, with the notes on their rounding."""
        masks, notes = self._masks(reader), self._rounding_notes(reader)
        if not masks:
            return
        if every_s is None:
            yield masks, notes
            return
        starts_later = not all(mask[0] for mask in masks.values())
        steps = Steps.nearest(every_s, reader.regular_edges_s, _span_of(reader, masks)[0] if starts_later else 0.0)
        if abs(steps.length_s - every_s) > SLACK_S and every_s < self._span[1]:
            notes.append(f"every {every_s:g} s was rounded to {steps.length_s:g} s; run.window sets the resolution")
        numbers = {position: steps.numbers(reader.edges_s[position]) for position in masks}
        for step in np.unique(np.concatenate([numbers[position][mask] for position, mask in masks.items()])):
            in_step = {position: mask & (numbers[position] == step) for position, mask in masks.items()}
            yield {position: mask for position, mask in in_step.items() if mask.any()}, notes

    # Rows

    @cached_property
    def _row_readers(self) -> Sequence[SubjectReader]:
        """The readers of the subjects, or of the whole system if the scenario has no traffic."""
        return self._readers or [SystemReader(self._results, variant) for variant in self._results.variants]

    def _measure_names(self, measures: Names | None) -> list[str]:
        if not self._readers and measures is None:
            raise DsimError('select: this scenario has no traffic; name a subject, such as service="*"')
        if measures is None:
            return list(dict.fromkeys(name for reader in self._readers for name in reader.default_measures))
        names = list(dict.fromkeys(map(claim_name, read_names("measures", measures))))
        for name in names:
            if not any(_has(reader, name) for reader in self._row_readers):
                first = self._row_readers[0]
                of_budgets = (one for one in LONG_RUN_MEASURES if _has(first, one))
                known = dict.fromkeys([*self.measures, *of_budgets, *first.whole_run_measures])
                problem = f"measure of {first.name}: {unknown('measure', name, known)}"
                if missing := {group for run in self._results.runs for group in run.unrecorded}:
                    problem += f"\nNote: {unrecorded_message(missing)}"
                raise DsimError(problem)
        return names

    def _has_over_time(self, name: str) -> bool:
        return all(reader.has_by_period(name) for reader in self._row_readers if _has(reader, name))

    def _rows(self, measures: Names | None, every: Time | None, *, each: bool = False) -> Iterator[Row]:
        names = self._measure_names(measures)
        every_s = None if every is None else read_seconds("every", every)
        if every_s == 0.0:
            raise DsimError(f'every: got {every!r}; must be longer than 0, such as "10s"')
        if every_s and any(isinstance(reader, FlowReader) for reader in self._readers):
            check_periods(self._results)
        if of_budgets := [name for name in names if name in LONG_RUN_MEASURES]:
            self._check_whole_runs(of_budgets[0], "every" if every_s else "each" if each else "")
        for reader in self._row_readers:
            own = reader.default_measures if measures is None else [name for name in names if _has(reader, name)]
            if span := self._unresolved_span(reader):
                unknown_value = Estimate(math.nan, reason=TOO_SHORT)
                for replication in [run.replication for run in reader.runs] if each else [None]:
                    yield from (
                        Row(reader, replication, span, one, reader.measure(one), unknown_value, ()) for one in own
                    )
            for masks, notes in self._time_ranges(reader, every_s):
                groups: dict[int | None, Masks] = {None: masks}
                if each:
                    groups = {reader.runs[position].replication: {position: mask} for position, mask in masks.items()}
                for replication, group in groups.items():
                    for name, measure, estimate in self._read(reader, own, group):
                        yield Row(reader, replication, _span_of(reader, group), name, measure, estimate, notes)

    def _read(
        self, reader: SubjectReader, names: Sequence[str], masks: Masks
    ) -> Iterator[tuple[str, Measure, Estimate]]:
        of_runs = [name for name in names if reader.has(name)]
        readings = dict(zip(of_runs, reader.read(of_runs, masks), strict=True))
        needs_budget = len(of_runs) < len(names)
        budget = error_budget(self._all_results, reader) if needs_budget and isinstance(reader, FlowReader) else None
        for name in names:
            if name in readings:
                yield name, readings[name].measure, readings[name].estimate
            else:
                yield name, LONG_RUN_MEASURES[name], budget_measure(budget, name)

    # Error budgets

    def _check_whole_runs(self, subject: str, keyword: str = "") -> None:
        """Raises: DsimError if a period was selected, or if `keyword` names an argument that divides the runs."""
        if self._criteria.conditions or keyword:
            given = keyword or "a period (time, fault, before or after)"
            raise DsimError(
                f"{subject}: got {given}, but an error budget covers the long run as a whole; leave that out, or use "
                "the measure availability for a part of the simulated runs"
            )

    def _budgets(self, caller: str, *, splits_causes: bool = False) -> list[tuple[FlowReader, ErrorBudget]]:
        """Return the error budget of each selected flow in each variant. Raises: DsimError if there is none."""
        self._check_whole_runs(caller)
        flows = [reader for reader in self._readers if isinstance(reader, FlowReader)]
        found = [(one, error_budget(self._all_results, one, splits_causes=splits_causes)) for one in flows]
        if not any(budget for _, budget in found):
            raise DsimError(
                f"{caller}: this selection has no error budget; select traffic classes, their regions, or flows that "
                "have requests or jobs"
            )
        return [(reader, budget) for reader, budget in found if budget]

    # Comparisons

    def _replications(self) -> set[int]:
        """Return the replications that have a selected period. A random fault may spare the others."""
        return {reader.runs[position].replication for reader in self._row_readers for position in self._masks(reader)}

    def _restricted(self) -> Replications:
        """Return results with only the selected flows and periods."""
        results, chosen = self._results, self._chosen
        whole_variants = () if self._criteria.conditions else results.variants
        long_runs = {variant: self._all_results._long_run(variant) for variant in whole_variants}
        if not self._criteria.conditions and self._criteria.names.keys() <= {"variant", "replication"}:
            return results
        self._measure_names(None)
        if chosen.users.sources:
            check_periods(results)
        check_histograms(results.runs)
        runs, models, replications = [], {}, self._replications()
        for variant, model in results.models.items():
            flows = chosen.compared_flows(variant)
            for run in (run for run in results.of(variant) if run.replication in replications):
                periods = self._timing.mask(period_edges_s(run), run.replication, variant)
                runs.append(restricted_run(run, flows, chosen.users, periods))
            sources = tuple(source for source in model.sources if ("source", source.name) in runs[-1].scope_of)
            models[variant] = replace(model, sources=sources)
            if long_run := long_runs.get(variant):
                long_runs[variant] = restricted_long_run(long_run, results.of(variant), flows, chosen.users)
        origin = replace(results.origin, expectations=())
        part = type(results)(models, runs, 0.0, origin=origin, warmup=results.warmup, _part=self._text)
        part._long_runs = LongRuns(known=long_runs)
        return part

    def _difference(
        self, baseline: str, margin: float, confidence: float, variant: str, subject: str, metric: str
    ) -> Difference:
        """Compare any measure of one subject, or of the whole system if `subject` is empty. Raises: DsimError."""
        both = self.select(variant=[baseline, variant])
        chosen = both._about(subject, metric) if subject else both
        (name,) = chosen._measure_names(metric)
        rows = {(row.reader.variant, row.owner): row for row in chosen._rows(name, None)}
        owners = list(dict.fromkeys(owner for _, owner in rows))
        if len(owners) != 1 or len(rows) != 2:
            problem = f"must be one of {'; '.join(owners)}" if len(owners) > 1 else "must be measured in both variants"
            raise DsimError(f"comparison: got {subject!r} for {name}; {problem}")
        base, other = rows[baseline, owners[0]], rows[variant, owners[0]]
        entry = unpaired_difference(variant, subject, base.measure, base.estimate, other.estimate)
        if name in LONG_RUN_MEASURES or math.isnan(other.estimate.value - base.estimate.value):
            return entry
        samples = {row.reader.variant: [(subject, row.measure, chosen._paired_samples(row))] for row in (base, other)}
        tested = comparison.compare_samples(samples, baseline, margin=margin, confidence=confidence).differences
        if not tested:
            return entry
        return replace(tested[0], metric=entry.metric, base=entry.base, other=entry.other, _measure=base.measure)

    def _claimed_value(self, subject: str, name: str, confidence: float) -> SelectedValue:
        """Return one measure of the only variant. Raises: DsimError unless exactly one subject has it."""
        chosen = self._about(subject, name) if subject else self
        rows = list(chosen._rows(name, None))
        if len(rows) != 1:
            subjects = "; ".join(row.reader.name for row in rows)
            raise DsimError(f"the claim must name one of {subjects}" if rows else "nothing was measured")
        if name in LONG_RUN_MEASURES:
            return SelectedValue(rows[0].estimate, None)
        samples = chosen._paired_samples(rows[0])
        return SelectedValue(estimate_of(rows[0].measure, samples, confidence), samples)

    def _paired_masks(self, reader: SubjectReader, replications: set[int]) -> Masks:
        """Return the selected periods of the same replications in every variant, even if a run has none."""
        return {
            position: self._timing.mask(reader.edges_s[position], run.replication, run.variant)
            for position, run in enumerate(reader.runs)
            if run.replication in replications
        }

    def _paired_samples(self, row: Row) -> Samples:
        masks = self._paired_masks(row.reader, self._replications())
        (reading,) = row.reader.read([row.name], masks)
        if isinstance(reading.samples, Averages | Latencies | Shares):
            return reading.samples
        return Averages([row.reader.read([row.name], {at: mask})[0].estimate.value for at, mask in masks.items()])

    def _samples(self) -> dict[str, list[tuple[str, Measure, Samples]]]:
        samples: dict[str, list[tuple[str, Measure, Samples]]] = {variant: [] for variant in self._results.variants}
        replications = self._replications()
        for reader in self._readers:
            readings = reader.read(reader.default_measures, self._paired_masks(reader, replications))
            samples[reader.variant] += [(reader.name, one.measure, one.samples) for one in readings]
        return samples


def _has(reader: SubjectReader, name: str) -> bool:
    return reader.has(name) or (name in LONG_RUN_MEASURES and isinstance(reader, FlowReader))


def _span_of(reader: SubjectReader, masks: Masks) -> Span:
    spans = [covered_span(reader.edges_s[position], mask) for position, mask in masks.items()]
    return _joined(spans)


def _joined(spans: Sequence[Span]) -> Span:
    return min(start_s for start_s, _ in spans), max(end_s for _, end_s in spans)
