"""The table *Why*: where the flows that decide a verdict, or that are harmed, fail or spend their time."""

__lazy_modules__ = [
    "sim.answer.tables.breakdowns",
    "sim.answer.tables.over_time",
    "sim.experiment.verdicts.scorecard.cells",
    "sim.experiment.verdicts.scorecard.verdict",
]

import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.answer.overview.blocks import without_repeated_labels
from sim.answer.overview.flow_rows import MOST_SIDE_BY_SIDE, is_side_by_side, scorecard_name
from sim.answer.overview.flow_table import ABSENT
from sim.answer.overview.headline import ranked_verdicts
from sim.answer.tables.breakdown_tables import REST, TOTAL, UNFINISHED, Scale, few_samples_note, shown_rows
from sim.answer.tables.breakdowns import cells_to_explain, explain_cell
from sim.answer.tables.figures import SHORTEST_S, Figures, estimate_text
from sim.answer.tables.flows import FAILED, Flows, NamedFlow
from sim.answer.tables.over_time import MANY_FAILED
from sim.core.errors import DsimError
from sim.core.grid import TextTable
from sim.core.numbers import DIGITS, LEAST_SHARE, MISSING, Kind, choose_display_unit
from sim.experiment.selection.breakdown.breakdown import SubjectBreakdown
from sim.experiment.selection.breakdown.cohorts import Cohort
from sim.experiment.selection.breakdown.rows import Rows
from sim.experiment.selection.breakdown.sources import Part, PathSource
from sim.experiment.selection.flows import Users
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict

if TYPE_CHECKING:
    from sim.experiment.verdicts.comparison import Comparison

TITLE = "Why: "
MOST_ROWS, MOST_ROWS_OF_MANY = 4, 2
"""The rows of one flow before the rest is summed, and those that it gets if the variants have no columns."""
MOST_EXPLAINED_IN_FULL = 6
"""With more variants than this, each gets only the largest row of the cells that its verdict names."""
LONGEST_NAME = 60
NEGLIGIBLE = 0.1
"""A row below this share of a flow's largest row is part of the rest."""
INVISIBLE = 0.02
"""A rest below this share of the total in every variant gets no row."""
CONNECT = "connect"
"""The noun for a request of a long-lived client."""
FEW_LATE = 0.1
"""If fewer requests than this are late, the mean of all would hide their waits."""
FEW_FAILED = 0.01
"""If fewer items of a slow flow fail, its time is shown."""
LONG_TAIL = 10.0
"""If p99 is this multiple of the median, the mean of all would hide why a flow was slow."""


class Section(NamedTuple):
    """The rows of one flow. `variant` is empty if they have a column for every variant."""

    flow: str
    subject: SubjectBreakdown
    rows: Rows
    variant: str = ""


@dataclass
class Why:
    """Chooses the sections for the flows of the first table. `slowed` names flows that were slow in some phase."""

    figures: Figures
    flows: Flows
    shown: Sequence[NamedFlow]
    slowed: Sequence[str]
    variants: Sequence[str]
    comparison: Comparison | None

    @property
    def _source(self) -> PathSource:
        return (self.comparison and self.comparison._paths) or PathSource(self.figures.results)

    def sections(self) -> list[Section]:
        """Return those that explain the verdicts, and those of the other harmed flows. A healthy system gets one."""
        source = self._source
        if source.reason_to_replay and not (self.comparison and self.comparison._may_replay):
            return []
        found = list(self._of_verdicts())
        if found and len(self.variants) > 2:
            if not (side_by_side := self._failures_side_by_side(source, found)):
                return found  # other flows would have no pair of columns to stand in
            found = side_by_side
        explained = {section.flow for section in found}
        explained |= {flow.label for flow in self.shown if flow.kind == "connections" and found}
        harmed = [flow for flow in self._harmed() if explained.isdisjoint([flow.label, flow.source])]
        if not (found or harmed or self.comparison):
            harmed = sorted(self.shown, key=self._total_time_s)[-1:]
        found += self._unexplained_failures(source, found) if len(self.variants) <= 2 else []
        return found + [section for flow in harmed for section in self._of_flow(source, flow)]

    def _unexplained_failures(self, source: PathSource, of_verdicts: Sequence[Section]) -> list[Section]:
        """Return the failures of the flows whose verdict rests on their time, although many of them fail."""
        only_timed = {one.flow for one in of_verdicts} - {one.flow for one in of_verdicts if one.rows.cohort is None}
        timed = (flow for flow in self.shown if flow.label in only_timed)
        failing = (flow for flow in timed if self._largest(flow, flow.failure_measure) > MANY_FAILED)
        return [section for flow in failing for section in self._section(source, flow, self.variants, None)]

    # Verdicts

    def _of_verdicts(self) -> Iterator[Section]:
        if self.comparison is None:
            return
        flows = {scorecard_name(flow): flow for flow in self.shown}
        for variant, verdict in ranked_verdicts(self.comparison):
            explained = set[tuple[str, bool]]()
            for cell in self._cells(verdict):
                if not (found := explain_cell(self._source.results, self.comparison, variant, cell)):
                    continue
                subject, rows = found
                flow, key = flows.get(cell.flow), (cell.flow, rows.cohort is None)
                if key in explained or (flow and _are_only_more_attempts(flow, rows, cell)):
                    continue
                explained.add(key)
                yield Section(flow.label if flow else cell.flow, _named(subject, flow), rows, self._column(variant))

    def _failures_side_by_side(self, source: PathSource, pairs: Sequence[Section]) -> list[Section]:
        """Return the same flows with a column for each variant, if they fit. Unlike times, failures need no pairs."""
        flows = {flow.label: flow for flow in self.shown if flow.kind == "requests"}
        if not is_side_by_side(self.variants) or any(one.rows.cohort or one.flow not in flows for one in pairs):
            return []
        chosen = [flows[label] for label in dict.fromkeys(one.flow for one in pairs)]
        return [section for flow in chosen for section in self._section(source, flow, self.variants, None)]

    def _column(self, variant: str) -> str:
        return variant if len(self.variants) > 2 else ""

    def _cells(self, verdict: OverallVerdict) -> list[Cell]:
        """Return the cells that the verdict names, and the most serious deciding cell of each other flow."""
        cells = list(cells_to_explain(verdict))
        if len(self.variants) > MOST_EXPLAINED_IN_FULL:
            return cells
        flows = {scorecard_name(flow): flow for flow in self.shown}
        for cell in (cell for cell in verdict.deciding_cells if cell.flow in flows):
            if not any(flows[cell.flow].overlaps(flows[other.flow]) for other in cells if other.flow in flows):
                cells.append(cell)
        return cells

    # Harm

    def _harmed(self) -> list[NamedFlow]:
        """Return the harmed flows. If the parts of a traffic class differ in their harm, they stand for it."""
        harmed = [flow for flow in self.shown if flow.label in self.slowed or self._is_harmed(flow)]
        uneven = {flow.source for flow in harmed if not flow.is_class and self.flows.has_own_harm(flow)}
        return [flow for flow in harmed if flow.kind == "jobs" or flow.is_class != (flow.source in uneven)]

    def _is_harmed(self, flow: NamedFlow) -> bool:
        return any(self.flows.is_harmed(variant, flow) for variant in self.variants)

    def _largest(self, flow: NamedFlow, measure: str) -> float:
        values = (self.figures.value(variant, flow.subject, measure) for variant in self.variants)
        return max((value for value in values if not math.isnan(value)), default=0.0)

    def _total_time_s(self, flow: NamedFlow) -> float:
        return self._largest(flow, "requests") * self._largest(flow, "mean")

    def _of_flow(self, source: PathSource, flow: NamedFlow) -> Iterator[Section]:
        cohort = self._cohort(flow)
        if len(self.variants) <= MOST_SIDE_BY_SIDE:
            yield from self._section(source, flow, self.variants, cohort)
            return
        for variant in [name for name in self.variants if self.flows.is_harmed(name, flow)] or self.variants[:1]:
            yield from (one._replace(variant=variant) for one in self._section(source, flow, [variant], cohort))

    def _section(
        self, source: PathSource, flow: NamedFlow, variants: Sequence[str], cohort: Cohort | None
    ) -> Iterator[Section]:
        """Yield the times of a cohort, or without one the failures, unless nothing was traced."""
        users = Users(regions=[flow.subject.region] if flow.subject.region else ())
        parts = [
            Part(flow.label, variant, flow.key, users)
            for variant in variants
            if self.figures.has(variant, flow.subject)
        ]
        subject = SubjectBreakdown(flow.label, "job" if flow.kind == "jobs" else "request")
        with suppress(DsimError):  # a replay is impossible
            for part in parts:
                subject.add(part.variant, source, part, replays=bool(source.reason_to_replay))
        if subject.populations:
            rows = subject.times(cohort) if cohort else subject.failures()
            yield from [Section(flow.label, _named(subject, flow), rows)] if rows.labels else []

    def _cohort(self, flow: NamedFlow) -> Cohort | None:
        """Return the items whose time shows a flow's harm, or None if that is mainly failures."""
        failed, late = self._largest(flow, flow.failure_measure), self._largest(flow, "late_share")
        has_backlog = any(self.flows.has_backlog(variant, flow) for variant in self.variants)
        if has_backlog and not self._largest(flow, FAILED):  # its jobs have only not finished
            return Cohort("all")
        is_slowed = has_backlog or flow.label in self.slowed
        if failed > 0.0 and failed >= late and self._is_harmed(flow) and not (is_slowed and failed < FEW_FAILED):
            return None
        has_long_tail = self._largest(flow, "p99_ok") > LONG_TAIL * self._largest(flow, "p50_ok")
        is_of_few = 0.0 < late < FEW_LATE or (flow.label in self.slowed and has_long_tail)
        return Cohort("slowest" if is_of_few and not has_backlog else "all")


def _are_only_more_attempts(flow: NamedFlow, rows: Rows, cell: Cell) -> bool:
    """Return whether failed connects contradict a cell. Clients that notice a dead connection sooner try more often."""
    if flow.kind != "connections" or rows.cohort:
        return False
    return (rows.difference(list(rows.values)[1]).value > 0.0) == (cell.direction == "better")


def _named(subject: SubjectBreakdown, flow: NamedFlow | None) -> SubjectBreakdown:
    return replace(subject, noun=CONNECT) if flow and flow.kind == "connections" else subject


def shown_waits(sections: Sequence[Section], variants: int) -> Iterator[tuple[Section, int]]:
    """Yield each section with the position of each of its rows that `why_table` names."""
    for section in sections:
        yield from ((section, part.start) for name, part in _parts(section, variants, has_total=False) if name != REST)


def why_table(
    sections: Sequence[Section],
    variants: Sequence[str],
    *,
    is_compared: bool,
    has_all_rows: bool = False,
    suffix: Callable[[Section, int], str] = lambda section, row: "",
) -> TextTable | None:
    """Return one table for all sections, or None if there is none. `suffix` returns what follows the name of a row."""
    if not sections:
        return None
    is_by_variant = any(section.variant for section in sections)
    has_difference = is_compared and any(one.rows.cohort and len(one.rows.values) == 2 for one in sections)
    headers = list(variants) if len(variants) > 1 else [""]
    if is_by_variant:
        headers = [variants[0], "variant"] if len(sections[0].rows.values) > 1 else [""]
    cohorts = {_cohort_text(section) for section in sections}
    rows = []
    for section in sections:
        flow = f"{section.flow} connecting" if section.subject.noun == CONNECT and len(sections) > 1 else section.flow
        flow += f" ({_cohort_text(section)})" if len(cohorts) > 1 else ""
        columns = list(section.rows.values) if is_by_variant else variants
        has_total = has_difference and len(sections) == 1
        for name, part in _all_parts(section) if has_all_rows else _parts(section, len(variants), has_total=has_total):
            texts = [_value_text(section.rows, variant, part) for variant in columns]
            texts += [_difference_text(section.rows, part)] if has_difference else []
            remark = "" if name in (REST, TOTAL) else suffix(section, part.start)
            fits = not remark or len(name + remark) <= LONGEST_NAME
            rows.append([section.variant, flow, name + remark if fits else name, *texts])
            rows += [] if fits else [[section.variant, flow, remark, *[""] * len(texts)]]
    grid = TextTable("", ["", "", "", *headers, *(["difference"] if has_difference else [])], rows, names=3)
    return _with_title(grid, sections)


def _with_title(grid: TextTable, sections: Sequence[Section]) -> TextTable:
    """Add the title and the caption, and move the labels that all rows share into the title."""
    variants, flows = (list(dict.fromkeys(row[column] for row in grid.rows)) for column in (0, 1))
    kept = [column for column, labels in enumerate((variants, flows)) if len(labels) > 1 or (column == 0 and labels[0])]
    grid = grid.select_columns([*kept, *range(2, len(grid.headers))])
    nouns = {section.subject.noun for section in sections}
    noun, owner = nouns.pop() if len(nouns) == 1 else "request", "" if len(flows) > 1 else f" of {flows[0]}"
    cohorts = {_cohort_text(section) for section in sections}
    if all(section.rows.cohort is None for section in sections):
        remains = any(label.activity == UNFINISHED for section in sections for label in section.rows.labels)
        title = f"where {noun}s{owner} fail{' or remain' if remains else ''} (share of all)"
    elif len(cohorts) == 1:
        title = f"where a {noun}{owner} spends its time ({cohorts.pop()})"
    elif all(section.rows.cohort for section in sections):
        title = f"where a {noun} spends its time"
    else:
        title = f"where a {noun} fails or spends its time"
    sampled = (one for one in sections if not all(own.is_followed_in_full for own in one.subject.populations.values()))
    notes = (f"{one.flow}: {note}" for one in sampled if (note := few_samples_note(one.rows, one.subject.noun)))
    missing = [f"{MISSING}: no such {noun} was traced."] if any(MISSING in row for row in grid.rows) else []
    rows = without_repeated_labels(grid.rows, names=len(kept))
    return TextTable(TITLE + title, grid.headers, rows, grid.names, " ".join(dict.fromkeys([*notes, *missing])))


def _cohort_text(section: Section) -> str:
    return section.rows.cohort.description if section.rows.cohort else "failed"


def _parts(section: Section, variants: int, *, has_total: bool) -> list[tuple[str, slice]]:
    parts = list(shown_rows(section.rows, MOST_ROWS, NEGLIGIBLE))
    if variants > MOST_SIDE_BY_SIDE:
        named = [(name, part) for name, part in parts if name != REST]
        return named[: MOST_ROWS_OF_MANY if variants <= MOST_EXPLAINED_IN_FULL else 1]
    values = np.nan_to_num([own[0] for own in section.rows.values.values()])
    if len(parts) > 1 and (values[:, parts[-1][1]].sum(axis=1) <= INVISIBLE * values.sum(axis=1)).all():
        parts.pop()
    return [*parts, (TOTAL, slice(None))] if has_total and len(parts) > 1 else parts


def _all_parts(section: Section) -> list[tuple[str, slice]]:
    parts = list(shown_rows(section.rows, len(section.rows.labels)))
    return [*parts, (TOTAL, slice(None))] if len(parts) > 1 else parts


def first_row_sentence(section: Section, variant: str) -> str:
    """Return `where requests of users fail (share of all): db: timed out, 3.1 %`."""
    table = why_table([section], [variant], is_compared=False)
    assert table is not None
    name, value = table.rows[0]
    return f"{table.title.removeprefix(TITLE)}: {name}, {value}"


def _unit(rows: Rows) -> Kind:
    return "time" if rows.cohort else "share"


def _value_text(rows: Rows, variant: str, part: slice) -> str:
    return estimate_text(rows.value(variant, part), _unit(rows)) if variant in rows.values else ABSENT


def _difference_text(rows: Rows, part: slice) -> str:
    if len(rows.values) != 2 or any(math.isnan(rows.value(variant).value) for variant in rows.values):
        return ""
    variant = list(rows.values)[1]
    largest = max(abs(rows.difference(variant, slice(row, row + 1)).value) for row in range(len(rows.labels)))
    if not largest > (SHORTEST_S if rows.cohort else LEAST_SHARE):
        return "0"
    # The differences of a flow have one unit, so that the largest stands out.
    unit = choose_display_unit(_unit(rows), largest)
    decimals = max(DIGITS - 1 - math.floor(math.log10(largest / unit.scale)), 0)
    return Scale(unit, decimals).text(rows.difference(variant, part), has_interval=True, sign="+")
