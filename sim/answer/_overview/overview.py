"""Assemble the default output for some results, or for a comparison of their variants."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from sim.answer._budget.rows import BudgetRows
from sim.answer._budget.wording import IN_RUNS
from sim.answer._overview import headline
from sim.answer._overview.blocks import Block, Line, Paragraph, labelled
from sim.answer._overview.budget_table import budget_blocks
from sim.answer._overview.events import events_paragraph, violation_paragraphs
from sim.answer._overview.flow_rows import FlowRows
from sim.answer._overview.flow_table import flow_table
from sim.answer._overview.remarks import remarks_after, remarks_before, verdict_remarks
from sim.answer._overview.resources import resource_lines
from sim.answer._overview.why import Section, Why, why_table
from sim.answer._remarks import Remarks, remarks_on
from sim.answer._tables import Tables
from sim.answer._tables.over_time import OverTime
from sim.answer.answer import Answer, answers
from sim.answer.traffic import display_order
from sim.experiment import Results
from sim.experiment._selection.periods import Timing
from sim.experiment._verdicts.comparison import Comparison


class Overview:
    """Which design is better, why, and when.

    With a `period`, it has only what was measured in that time. `has_details` adds rows to the table *When*.
    """

    def __init__(
        self,
        results: Results,
        comparison: Comparison | None = None,
        period: Timing | None = None,
        *,
        has_details: bool = False,
    ) -> None:
        self.results, self.comparison, self._period, self._has_details = results, comparison, period, has_details
        self.variants = list(display_order(results))
        if comparison:
            self.variants = [comparison.baseline, *(name for name in self.variants if name in comparison.overall)]
        self.tables = Tables(results, self.variants, period)

    @cached_property
    def answers(self) -> Sequence[Answer]:
        """The summaries of the whole runs; none for a period."""
        found = () if self._period else answers(self.results, None if self._has_details else 0)
        return [answer for answer in found if answer.variant in self.variants]

    @cached_property
    def remarks(self) -> Sequence[Remarks]:
        """The part of `answers` that the blocks show."""
        shown = () if self._period else (name for name in display_order(self.results) if name in self.variants)
        return [remarks_on(self.results, variant) for variant in shown]

    @cached_property
    def flow_rows(self) -> FlowRows:
        return FlowRows(self.tables.figures, self.tables.flows, self.variants, self.comparison)

    @cached_property
    def over_time(self) -> OverTime | None:
        return None if self._period else self.tables.rows_over_time(has_details=self._has_details)

    @cached_property
    def _why(self) -> Why:
        slowed = [row.subject.label for row in self.over_time.rows if row.is_slowdown] if self.over_time else []
        return Why(self.tables.figures, self.tables.flows, self.flow_rows.flows, slowed, self.variants, self.comparison)

    @cached_property
    def why_sections(self) -> list[Section]:
        return self._why.sections()

    def blocks(self) -> list[Block]:
        found = [
            *self._which(),
            *self._why_blocks(),
            *self._when(),
            Paragraph(remarks_after(self.results, self.remarks, is_compared=self.comparison is not None)),
        ]
        return [block for block in found if block and (block.lines if isinstance(block, Paragraph) else block.rows)]

    def _which(self) -> Iterator[Block | None]:
        yield Paragraph(remarks_before(self.remarks, self.comparison))
        yield Paragraph(headline.alert_lines(self.remarks))
        if self.comparison is None:
            yield Paragraph(headline.outcome_lines(self.results, self.variants))
        else:
            title = headline.baseline_heading(self.comparison, with_runs=False)
            notes = list(verdict_remarks(self.comparison))
            verdicts = headline.verdict_lines(self.comparison)
            yield Paragraph(verdicts, title) if verdicts else Paragraph([Line("", title)])
            yield Paragraph(labelled("", notes))
        baseline = self.comparison.baseline if self.comparison else None
        budget = (
            [] if self._period else budget_blocks(BudgetRows(self.results, self.variants, self.comparison), baseline)
        )
        yield from budget
        flows = flow_table(self.flow_rows.rows, self.variants)
        yield replace(flows, title=IN_RUNS.capitalize()) if flows and budget else flows

    def _why_blocks(self) -> Iterator[Block | None]:
        yield why_table(self.why_sections, self.variants, is_compared=self.comparison is not None)
        notes = headline.with_owners(self.tables.odd_instances(), self.variants)
        timed = {row.subject.name for row in self.over_time.rows} if self.over_time else set()
        if self.tables.has_windows:
            yield Paragraph(resource_lines(self.tables.saturated, self.tables.busiest, notes, timed))

    def _when(self) -> Iterator[Block | None]:
        if self._period:
            return
        grid = self.over_time.grid if self.over_time else None
        yield grid
        flows = self.flow_rows.flows
        is_harmed = any(self.tables.flows.is_harmed(variant, flow) for variant in self.variants for flow in flows)
        if grid or is_harmed or any(run.faults for run in self.results.runs):
            yield events_paragraph(self.results, self.variants)
        yield from violation_paragraphs(self.results, self.variants)
