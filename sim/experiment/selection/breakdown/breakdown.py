"""`Breakdown`: where the time of a selection went, and where its failures arose."""

__lazy_modules__ = ["sim.experiment.selection.breakdown.pairs", "sim.experiment.storage.tables"]

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from sim.core import renderers
from sim.core.errors import DsimError
from sim.experiment.display import NotebookDisplay
from sim.experiment.selection.breakdown.cohorts import PAIRED, Cohort
from sim.experiment.selection.breakdown.pairs import PairedItems, pair_items
from sim.experiment.selection.breakdown.population import NOT_TRACED, Population, Table
from sim.experiment.selection.breakdown.rows import Grouping, Rows, rows_of
from sim.experiment.selection.breakdown.sources import Part, PathSource
from sim.experiment.storage.tables import make_data_frame

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

ENOUGH_SAMPLES, MOST_UNTRACED = 100, 0.01
"""The saved sample serves if it has this many items of the cohort, and misses at most this share of their time."""
FIGURES = ("value", "low", "high", "difference", "difference_low", "difference_high", "traced")


@dataclass
class SubjectBreakdown:
    """One subject in each variant that has it."""

    name: str
    noun: str
    populations: dict[str, Population] = field(default_factory=dict)
    services: list[frozenset[str]] = field(default_factory=list)
    """The services and stores of each variant."""

    def add(self, column: str, source: PathSource, part: Part, *, replays: bool) -> None:
        if samples := [source.sample(part, run, replays=replays) for run in source.runs(part.variant)]:
            self.populations[column] = Population(samples)
            vars(self).pop("pairs", None)  # they were those of the earlier populations
            self.services.append(frozenset(one.name for one in source.results.models[part.variant].services))

    def times(self, cohort: Cohort, by: Grouping | None = None) -> Rows:
        """Return the time of a cohort, or of the one that `available_cohort` puts in its place.

        By default, the rows are grouped by activity if the variants do the same work in different parts.
        """
        cohort = self.available_cohort(cohort)
        tables = self._tables(cohort)
        rows = rows_of(tables, cohort, self.noun, by or "row")
        return rows_of(tables, cohort, self.noun, "activity") if by is None and self._has_moved_work(rows) else rows

    def _has_moved_work(self, rows: Rows) -> bool:
        """Return whether the rows pass through a part that some variant lacks, and that takes over the work of another.

        That is so if each variant has parts of its own, or if other places cancel most of the largest difference.
        """
        shared = frozenset.intersection(*self.services)
        unshared = frozenset.union(*self.services) - shared
        if not any(label.place in unshared for label in rows.labels):
            return False
        is_alike = [label.activity == rows.labels[0].activity for label in rows.labels]
        totals = np.array([own[0, is_alike].sum() for own in rows.values.values()])
        return shared not in self.services or not np.ptp(totals) > rows.sizes[0] / 2.0

    def failures(self) -> Rows:
        return rows_of(self._tables(None), None, self.noun)

    def available_cohort(self, cohort: Cohort) -> Cohort:
        """Return what a paired cohort comes to: a wider tail if few items were followed, and the mean if the items
        cannot be paired. Without failures, all items are the same ones, and their totals are exact."""
        if cohort.name != PAIRED:
            return cohort
        if cohort.quantile and self.pairs and (quantile := self.pairs.supported_quantile(cohort.quantile)):
            return Cohort(PAIRED, quantile)
        if not any(population.has_failures for population in self.populations.values()):
            return Cohort("all")
        return Cohort(PAIRED if self.pairs else "successful")

    @cached_property
    def pairs(self) -> PairedItems | None:
        """The items that succeed in all variants; None if they cannot be paired."""
        return pair_items({variant: population.samples for variant, population in self.populations.items()})

    def _tables(self, cohort: Cohort | None) -> dict[str, Table]:
        if cohort and cohort.name == PAIRED and self.pairs:
            return self.pairs.tables(cohort.quantile)
        return {variant: population.table(cohort) for variant, population in self.populations.items()}


class Breakdown(NotebookDisplay):
    """The result of `Selection.breakdown`. It prints its largest rows, with the variants side by side.

    Each instant on the critical path of a request belongs to one row, so the rows add up to the latency.
    """

    notes: tuple[str, ...]
    """Sentences on the times that were rounded, and on what could not be measured."""

    def __init__(
        self,
        subjects: Sequence[SubjectBreakdown],
        cohort: Cohort,
        notes: Iterable[str],
        period: str,
        variant_order: Sequence[str] = (),
    ) -> None:
        self._variant_order = variant_order
        self._subjects, self._cohort, self._period = subjects, cohort, period
        self.notes = tuple(dict.fromkeys([*notes, *self._notes_on_missing_values()]))

    def table(self, by: Grouping = "row") -> "pd.DataFrame":
        """Return one row per subject, variant, `place`, `activity` and `detail`, the largest difference first.

        `value` is in seconds per request or job, and `low` and `high` are its 95 % interval. `difference` is that from
        the first variant, with an interval from the paired runs. `traced` counts the items behind a variant's rows.
        `calls` is the mean number of calls per request or job whose time a row sums.

        Args:
            by: `activity` or `place` adds up the rows of each.
        """
        return _data_frame(((one.name, one.times(self._cohort, by)) for one in self._subjects), "activity", "calls")

    def failures(self) -> "pd.DataFrame":
        """Return the failures by `place` and `reason`, in the form of `table`.

        `value` is the share of all requests or jobs, so a variant's rows add up to its `errors`. For a timeout, the
        place is where the attempt spent the most time, and `detail` is what it did there.
        """
        return _data_frame(((one.name, one.failures()) for one in self._subjects), "reason")

    def plot(
        self, by: Grouping | None = None, *, ax: "Axes | Sequence[Axes] | None" = None
    ) -> "Figure | Axes | Sequence[Axes]":
        """Draw the largest rows as bars with their intervals, and return the new figure, or `ax` if it is given.

        Args:
            by: as for `table`; by default `activity` if the variants have different parts, and otherwise `row`.
        """
        drawn: Figure | Axes | Sequence[Axes] = renderers.plot_breakdown(self, by, ax=ax)
        return drawn

    def _notes_on_missing_values(self) -> Iterator[str]:
        for subject in self._subjects:
            if self._cohort.name == PAIRED:
                yield from _notes_on_pairing(subject, self._cohort)
                continue
            for variant, population in subject.populations.items():
                if not np.isnan(population.times_s(self._cohort, np.ones(population.blocks))).any():
                    continue
                if self._cohort.quantile and population.has_failures:
                    advice = 'see failures(), or breakdown("failed")'
                    yield f"in {variant}, the {self._cohort.name} of {subject.name} falls among the failures; {advice}"
                else:
                    kind = f"{self._cohort.name} " if self._cohort.name in ("failed", "successful") else ""
                    yield f"in {variant}, no {kind}{subject.noun} of {subject.name} was traced"


def _notes_on_pairing(subject: SubjectBreakdown, wanted: Cohort) -> Iterator[str]:
    given = subject.available_cohort(wanted)
    if subject.pairs and given.quantile == wanted.quantile:
        return
    if subject.pairs:
        reason = f"too few {subject.noun}s of {subject.name} were traced for that tail"
    else:
        reason = f"the {subject.noun}s of {subject.name} cannot be paired between the variants"
    yield f"{reason}, so the rows have the {given.description}"


def break_down(
    sources: Iterable[tuple[str, PathSource]], cohort: Cohort, replay: bool | None, notes: Sequence[str], period: str
) -> Breakdown:
    """Return the breakdown of some selections. Each comes with a text that follows the names of its variants."""
    subjects: dict[str, SubjectBreakdown] = {}
    all_notes, variant_order = list(notes), list[str]()

    def add_parts(suffix: str, source: PathSource, *, replays: bool) -> list[Population]:
        for part in source.parts:
            subject = subjects.setdefault(part.name, SubjectBreakdown(part.name, part.noun))
            subject.add(part.variant + suffix, source, part, replays=replays)
        added = (subjects[part.name].populations.get(part.variant + suffix) for part in source.parts)
        return [population for population in added if population]

    for suffix, source in sources:
        variant_order = source.results._variant_order
        replays = bool(source.reason_to_replay) if replay is None else replay
        populations = add_parts(suffix, source, replays=replays)
        if replay is None and not replays and any(_is_thin(one, cohort) for one in populations):
            try:
                add_parts(suffix, source, replays=True)
            except DsimError as error:
                all_notes.append(f"the saved sample is small, and a replay was not possible ({error})")
    if not any(subject.populations for subject in subjects.values()):
        raise DsimError('breakdown: this selection has no requests or jobs; name a subject, such as service="*"')
    return Breakdown([one for one in subjects.values() if one.populations], cohort, all_notes, period, variant_order)


def _is_thin(population: Population, cohort: Cohort) -> bool:
    """Return whether following all requests would make the rows much more reliable."""
    if population.is_followed_in_full or cohort.name == PAIRED:  # that has the rows below a verdict, as they are
        return False
    if population.has_failures and population.sample_size(Cohort("failed")) < ENOUGH_SAMPLES:
        return True
    times_s = population.times_s(cohort, np.ones(population.blocks))
    is_untraced = times_s[population.labels.index(NOT_TRACED)] > MOST_UNTRACED * times_s.sum()
    return bool(times_s.sum() > 0.0 and (is_untraced or population.sample_size(cohort) < ENOUGH_SAMPLES))


def _data_frame(subjects: Iterable[tuple[str, Rows]], label_column: str, *more_columns: str) -> pd.DataFrame:
    columns = ["subject", "variant", "place", label_column, "detail", *FIGURES]
    records = []
    for subject, rows in subjects:
        for variant, traced in rows.sample_sizes.items():
            for row, label in enumerate(rows.labels):
                estimates = rows.value(variant, row), rows.difference(variant, row)
                figures = [figure for one in estimates for figure in (one.value, one.low, one.high)]
                cells = subject, variant, label.place, label.activity, label.detail, *figures, traced
                records.append(dict(zip(columns, cells, strict=True), calls=float(rows.calls[variant][row])))
    return make_data_frame(records).reindex(columns=[*columns, *more_columns])
