"""Read the figures of the output from `select`, and format them. A figure is one cell of `Selection.table`."""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sim.answer.tables.figure_text import utilization_text
from sim.core.errors import DsimError
from sim.core.numbers import DIGITS, Kind, format_estimate, format_quantity
from sim.core.statistics import Estimate
from sim.engine.observed.impacts import Impact
from sim.experiment import Results
from sim.experiment.selection.criteria import Criteria
from sim.experiment.selection.periods import Timing
from sim.experiment.selection.readers import Masks, SubjectReader, percentile
from sim.experiment.selection.selection import Selection
from sim.experiment.selection.series import Phase

NO_VALUE = Estimate(math.nan, reason="nothing was measured")
SHORTEST_S = 1e-5
"""A shorter time is only the latency within a host, and is shown as 0."""
ROUGH_DIGITS, MOST_DIGITS = 2, 6
FOUR_DIGITS_S = 1000.0
"""A percentile is exact to 0.1 %, so from here on it is rounded: its fourth digit could be false."""

_SELECTS_ALL: dict[str, dict[str, str]] = {"source": {}, "flow": {"flow": "*"}, "service": {"service": "*"}}
"""The arguments with which `select` finds all subjects of a keyword, for the keywords that tables list in full."""


class Subject(NamedTuple):
    """What a row is about: its label, and the arguments with which `select` finds it."""

    label: str
    keyword: str
    name: str
    region: str = ""

    @property
    def keywords(self) -> dict[str, str]:
        return {self.keyword: self.name} | ({"region": self.region} if self.region else {})


class Figure(NamedTuple):
    """One measure of one subject in one variant and phase."""

    variant: str
    subject: Subject
    measure: str
    phase: Phase
    unit: Kind = "count"
    estimate: Estimate = NO_VALUE

    @property
    def value(self) -> float:
        return self.estimate.value

    @property
    def text(self) -> str:
        """The value, with as many digits as its interval supports."""
        if self.unit == "time" and percentile(self.measure):
            return percentile_text(self.estimate)
        return self.rough_text if self.measure == "utilization" else estimate_text(self.estimate, self.unit)

    @property
    def rough_text(self) -> str:
        """The value with two digits, for a row in which only large changes matter."""
        if self.measure == "utilization":
            return utilization_text(self.value)
        if self.unit == "time" and self.value < SHORTEST_S:
            return "0"
        is_small_count = self.unit == "count" and self.value < 1.0
        return format_quantity(round(self.value, 1) if is_small_count else self.value, self.unit, ROUGH_DIGITS)


class Figures:
    """The figures of some results. `whole` is their measured time, or the part of it that `period` selects."""

    def __init__(self, results: Results, period: Timing | None = None) -> None:
        self.results, self.period = results, period
        self.whole = Phase.between("", 0.0, math.inf)
        if period:
            self.whole = Phase("", lambda run, edges_s: period.mask(edges_s, run.replication, run.variant))
        self._readers: dict[Subject, dict[str, SubjectReader]] = {}
        self._readers_by_keyword: dict[str, dict[str, list[SubjectReader]]] = {}
        self._known: dict[tuple[str, Subject, str, Phase], Figure] = {}

    def read(self, variant: str, subject: Subject, measure: str, phase: Phase | None = None) -> Figure:
        """Return a figure, by default of the whole time. Its value is nan if the variant has not measured it."""
        key = variant, subject, measure, phase or self.whole
        if key not in self._known:
            self._known[key] = self._read(Figure(*key))
        return self._known[key]

    def value(self, variant: str, subject: Subject, measure: str, phase: Phase | None = None) -> float:
        return self.read(variant, subject, measure, phase).value

    def count(self, variant: str, subject: Subject, phase: Phase | None = None) -> float:
        """Return the number of requests, jobs or calls in all runs together."""
        reader = self._reader(variant, subject)
        per_run = self.value(variant, subject, "requests", phase)
        return 0.0 if reader is None or math.isnan(per_run) else per_run * len(_masks(reader, phase or self.whole))

    def by_run(self, figure: Figure, least_items: int) -> list[float]:
        """Return the value of a flow's figure in each run that has enough items."""
        reader = self._reader(figure.variant, figure.subject)
        if reader is None or math.isnan(figure.value):
            return []
        masks = _masks(reader, figure.phase).items()
        runs = (reader.read([figure.measure, "requests"], {position: mask}) for position, mask in masks)
        return [own.estimate.value for own, items in runs if items.estimate.value >= least_items]

    def impacts(self, variant: str, subject: Subject) -> dict[int, list[Impact]]:
        """Return the impact of each incident on a flow or a queue, by replication."""
        if (reader := self._reader(variant, subject)) is None:
            return {}
        masks = _masks(reader, self.whole)
        return {
            reader.runs[position].replication: own for position, own in zip(masks, reader.impacts(masks), strict=True)
        }

    def has(self, variant: str, subject: Subject) -> bool:
        return self._reader(variant, subject) is not None

    def _reader(self, variant: str, subject: Subject) -> SubjectReader | None:
        if subject not in self._readers:
            is_listed = subject.keyword in _SELECTS_ALL and not subject.region
            listed = self._all_readers(subject.keyword).get(subject.name) if is_listed else None
            self._readers[subject] = {reader.variant: reader for reader in listed or self._select(subject.keywords)}
        return self._readers[subject].get(variant)

    def _all_readers(self, keyword: str) -> dict[str, list[SubjectReader]]:
        """Return the readers of all subjects of a kind, by name. One selection for each would take quadratic time."""
        if keyword not in self._readers_by_keyword:
            found = self._readers_by_keyword[keyword] = {}
            for reader in self._select(_SELECTS_ALL[keyword]):
                found.setdefault(str(reader.subject), []).append(reader)
        return self._readers_by_keyword[keyword]

    def _select(self, keywords: Mapping[str, str]) -> Sequence[SubjectReader]:
        try:
            return Selection(self.results, Criteria().with_keywords(keywords))._readers
        except DsimError:  # all runs stopped in their warm-up, or it was not recorded
            return []

    def _read(self, figure: Figure) -> Figure:
        reader = self._reader(figure.variant, figure.subject)
        masks = _masks(reader, figure.phase) if reader else {}
        if reader is None or not masks or not reader.has(figure.measure):
            return figure
        try:
            (reading,) = reader.read([figure.measure], masks)
        except DsimError:  # it exists only for whole runs
            return figure
        return figure._replace(unit=reading.measure.unit, estimate=reading.estimate)


def percentile_text(estimate: Estimate) -> str:
    if FOUR_DIGITS_S <= estimate.value < math.inf:
        return format_quantity(float(f"{estimate.value:.{DIGITS}g}"), "time")
    return estimate_text(estimate, "time")


def estimate_text(estimate: Estimate, unit: Kind) -> str:
    """Return a value with as many digits as its interval supports, but with two or three."""
    value = estimate.value
    if unit == "time" and abs(value) < SHORTEST_S:
        return "0"
    rough = format_quantity(value, unit, ROUGH_DIGITS)
    if not estimate.has_interval or math.isinf(estimate.high) or (unit == "share" and value in (0.0, 1.0)):
        return rough if estimate.has_interval else format_quantity(value, unit)
    supported = min(format_quantity(value, unit), format_estimate(estimate, unit, spread=False), key=len)
    return max(rough, supported, key=len)


def _masks(reader: SubjectReader, phase: Phase) -> Masks:
    masks = map(phase.mask, reader.runs, reader.edges_s, strict=True)
    return {position: mask for position, mask in enumerate(masks) if mask.any()}


def distinct_texts(figures: Sequence[Figure]) -> list[str]:
    """Return some figures with as many digits as it takes to tell them apart."""
    for digits in range(DIGITS, MOST_DIGITS + 1):
        texts = [format_quantity(figure.value, figure.unit, digits) for figure in figures]
        if len(set(texts)) == len(texts):
            break
    return texts
