"""The rows of a breakdown as a table of text. The terminal, notebooks, the page and the report all show these."""

__lazy_modules__ = ["sim.accounting.phrases"]

import math
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sim.accounting.phrases import counted
from sim.core.grid import TextTable
from sim.core.numbers import DisplayUnit, choose_display_unit
from sim.core.statistics import Estimate
from sim.engine.observed.unrecorded import Unrecorded, unrecorded_message
from sim.engine.recording.path_labels import INTERRUPTIONS
from sim.experiment.selection.breakdown.breakdown import Breakdown, SubjectBreakdown
from sim.experiment.selection.breakdown.rows import Rows
from sim.model.reporting.waits import NETWORK, Wait

MOST_ROWS = 12
FEW_TRACED = 30
SEVERAL_CALLS, WHOLE_CALLS = 1.5, 10.0
"""The mean numbers of calls from which a row gives that number, and from which it does so without decimals."""
UNFINISHED = INTERRUPTIONS["unfinished"]
REST, TOTAL = "everything else", "total"


def row_name(label: Wait, calls: Sequence[float] = (), noun: str = "request") -> str:
    """Return the text of a row, given the calls that it sums in each variant. Most reasons of failures name their place
    themselves."""
    if label.activity == NETWORK and label.detail.startswith("from "):  # a detail without a limit has only the caller
        label = label._replace(detail=f"latency, {label.detail}")
    is_named = re.search(rf"\b(by|in|of|to|from|when|after|before) {re.escape(label.place)}(?![\w-])", label.activity)
    name = str(label._replace(place="") if is_named else label) if label.activity else label.place
    # Without a place, a row sums the calls to all services, and only their network time grows with that number.
    if not (label.place or label.activity == NETWORK) or not any(count >= SEVERAL_CALLS for count in calls):
        return name
    counts = [f"{count:,.0f}" if count >= WHOLE_CALLS else f"{count:.2g}" for count in calls if count > 0.0]
    return f"{name}, {' → '.join(counts if len(set(counts)) > 1 else counts[:1])} calls per {noun}"


def shown_rows(rows: Rows, most: int, negligible: float = 0.0) -> Iterator[tuple[str, slice]]:
    """Yield the names and positions of the largest rows, and then of all others together. Those include the rows
    below the share `negligible` of the largest."""
    sizes = rows.sizes
    count = min(int((sizes >= negligible * sizes.max(initial=0.0)).sum()), most)
    count += len(sizes) == count + 1
    for number, label in enumerate(rows.labels[:count]):
        yield row_name(label, [own[number] for own in rows.calls.values()], rows.noun), slice(number, number + 1)
    if count < len(sizes):
        yield REST, slice(count, None)


def heading(subject: SubjectBreakdown, rows: Rows) -> str:
    return "{} ({})".format(*heading_parts(subject, rows))


def heading_parts(subject: SubjectBreakdown, rows: Rows) -> tuple[str, str]:
    """Return what the rows show, and which items they cover."""
    if rows.cohort is None:
        has_unfinished = any(label.activity == UNFINISHED for label in rows.labels)
        return f"Where {subject.noun}s fail{' or remain' if has_unfinished else ''}", "share of all"
    return f"Where a {subject.noun} spends its time", rows.cohort.description


def rows_table(
    subject: SubjectBreakdown, rows: Rows, period: str = "", most: int = MOST_ROWS, negligible: float = 0.0
) -> TextTable:
    """Return a column for each variant. A single variant, or the difference between two, has its 95 % interval."""
    variants, parts, scale = list(rows.values), list(shown_rows(rows, most, negligible)), _scale_of(rows)
    compared = variants[1:] if len(variants) == 2 else []
    scale = scale.limited_by([rows.difference(variant, part) for variant in compared for _, part in parts])
    parts = parts[:1] + [one for one in parts[1:] if any(scale.shows(rows.value(name, one[1])) for name in variants)]
    cells = [
        [
            name,
            *(scale.text(rows.value(variant, part), has_interval=len(variants) == 1) for variant in variants),
            *(scale.text(rows.difference(variant, part), has_interval=True, sign="+") for variant in compared),
        ]
        for name, part in [*parts, *([(TOTAL, slice(None))] if len(parts) > 1 else [])]
    ]
    headers = [heading(subject, rows), *variants, *(["difference"] if compared else [])]
    caption = "\n".join(filter(None, [few_samples_note(rows, subject.noun), _note_on_tcp_waits(subject, rows)]))
    return TextTable(f"{subject.name} {period}".strip(), headers, cells, caption=caption)


def breakdown_tables(breakdown: Breakdown) -> Iterator[TextTable]:
    for subject in breakdown._subjects:
        for rows in (subject.times(breakdown._cohort), subject.failures()):
            if rows.labels:
                yield rows_table(subject, rows, breakdown._period)


class Scale(NamedTuple):
    """All figures of a table have the same unit and decimals, so that they can be added up by eye."""

    unit: DisplayUnit
    decimals: int

    def limited_by(self, estimates: Sequence[Estimate]) -> Scale:
        """Return the scale without the decimals that would give the widest interval more than two digits."""
        widest = max((one.half_width for one in estimates if one.has_interval), default=0.0) / self.unit.scale
        if not 0.0 < widest < math.inf:
            return self
        return self._replace(decimals=min(self.decimals, max(1 - math.floor(math.log10(widest)), 0)))

    def shows(self, estimate: Estimate) -> bool:
        """Return whether a value does not round to zero."""
        return abs(estimate.value) >= self.unit.scale * 10.0**-self.decimals / 2.0

    def text(self, estimate: Estimate, *, has_interval: bool, sign: str = "") -> str:
        if math.isnan(estimate.value):
            return "–"
        interval = self._interval_text(estimate) if has_interval and estimate.has_interval else ""
        return f"{self._number(estimate.value, sign)}{interval} {self.unit.symbol}"

    def _number(self, value: float, sign: str = "") -> str:
        rounded = round(value / self.unit.scale, self.decimals) or 0.0
        return f"{rounded:{sign if rounded else ''},.{self.decimals}f}"

    def _interval_text(self, estimate: Estimate) -> str:
        """Return the half-width, or both ends if one of them is cut off at 0 or at 100 %."""
        above, below = self._number(estimate.high - estimate.value), self._number(estimate.value - estimate.low)
        if above != below:
            return f" ({self._number(estimate.low)} to {self._number(estimate.high)})"
        return "" if above == self._number(0.0) else f" ±{above}"


def _scale_of(rows: Rows) -> Scale:
    """Give the smallest total three digits, unless the largest would then have more than five."""
    totals = [total for own in rows.values.values() if (total := float(own[0].sum())) > 0.0] or [1.0]
    size = max(min(totals), max(totals) / 100.0) * (1.0 + 1e-9)
    unit = choose_display_unit("time", min(size, 1.0)) if rows.cohort else DisplayUnit("%", 0.01)
    return Scale(unit, max(2 - math.floor(math.log10(size / unit.scale)), 0))


def few_samples_note(rows: Rows, noun: str) -> str:
    few = [f"{size} for {variant}" for variant, size in rows.sample_sizes.items() if 0 < size < FEW_TRACED]
    if few and len(rows.values) == 1:
        return f"Based on only {counted(rows.sample_sizes[rows.baseline], noun)}."
    return f"Based on few traced {noun}s: {', '.join(few)}." if few else ""


def _note_on_tcp_waits(subject: SubjectBreakdown, rows: Rows) -> str:
    lacks_tcp_waits = any(sample.totals.calls is None for one in subject.populations.values() for sample in one.samples)
    if lacks_tcp_waits and any(label.activity == NETWORK and label.detail for label in rows.labels):
        return f"Latency and bandwidth include all waits for TCP, because {unrecorded_message([Unrecorded.TCP_WAITS])}."
    return ""
