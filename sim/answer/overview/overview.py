"""Assemble the default output for some results, or for a comparison of their variants."""

__lazy_modules__ = ["sim.answer.tables.over_time", "sim.experiment.verdicts.comparison"]

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from sim.answer.budget.rows import BudgetRows
from sim.answer.budget.wording import IN_RUNS
from sim.answer.findings.remarks import Remarks, remarks_on
from sim.answer.judgements.claims import space_before_unit
from sim.answer.overview import headline as opening
from sim.answer.overview.acted_timers import Candidate, NamedTimers, RowTimers
from sim.answer.overview.blocks import Block, Line, Paragraph, labelled
from sim.answer.overview.budget_table import budget_blocks
from sim.answer.overview.events import Events, violation_paragraphs
from sim.answer.overview.flow_rows import FlowRows
from sim.answer.overview.flow_table import flow_table
from sim.answer.overview.headline import Headline
from sim.answer.overview.remarks import remarks_after, remarks_before, verdict_remarks
from sim.answer.overview.resources import resource_lines
from sim.answer.overview.why import Section, Why, first_row_sentence, shown_waits, why_table
from sim.answer.tables import Tables
from sim.answer.tables.incident_rows import IncidentRows
from sim.answer.tables.incident_table import NO_HARM, costliest, incident_table
from sim.answer.tables.over_time import OverTime
from sim.answer.traffic import display_order
from sim.answer.why.event_log import AFTERMATH_S
from sim.answer.why.simulated import simulated_scenario
from sim.core.units import format_duration
from sim.experiment import Results
from sim.experiment.selection.periods import Timing
from sim.experiment.verdicts.comparison import Comparison
from sim.scenario.analysis.timers import Timer, Timers


class Overview:
    """Which design is better, why, and when.

    With a `period`, it has only what was measured in that time. `has_details` shows all rows of each table.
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
        self.tables = Tables(results, self.variants, period, has_all_resources=has_details)

    @cached_property
    def remarks(self) -> Sequence[Remarks]:
        """The alerts and caveats of each variant; none for a period."""
        shown = () if self._period else (name for name in display_order(self.results) if name in self.variants)
        return [remarks_on(self.results, variant) for variant in shown]

    @cached_property
    def flow_rows(self) -> FlowRows:
        figures, flows = self.tables.figures, self.tables.flows
        return FlowRows(figures, flows, self.variants, self.comparison, has_all_rows=self._has_details)

    @cached_property
    def headline(self) -> Headline:
        """The answer in one line, for a page, a slide, a picture or a comment."""
        if self.comparison:
            return Headline(opening.comparison_headline(self.results, self.comparison, self.remarks))
        if len(self.variants) == 1:
            return opening.variant_headline(self.results, self.remarks[0])
        return Headline(". ".join(line.text for line in opening.outcome_lines(self.results, self.variants)))

    @cached_property
    def main_reason(self) -> str:
        """The first row of *Why* as a sentence, for a single variant; "" if nothing was traced."""
        (variant,) = self.variants
        return first_row_sentence(self.why_sections[0], variant) if self.why_sections else ""

    @cached_property
    def has_harmed_flow(self) -> bool:
        return any(self.tables.flows.is_harmed(name, flow) for name in self.variants for flow in self.flow_rows.flows)

    @cached_property
    def over_time(self) -> OverTime | None:
        return None if self._period else self.tables.rows_over_time(has_details=self._has_details)

    @cached_property
    def incidents(self) -> list[IncidentRows]:
        return self.tables.incidents if self._has_details else costliest(self.tables.incidents)

    @cached_property
    def events(self) -> Events | None:
        """The timeline, unless the system was healthy throughout."""
        if self._period or not (self._is_harmed or (self.over_time and self.over_time.rows) or self.incidents):
            return None
        return Events(self.results, self.variants)

    @cached_property
    def _is_harmed(self) -> bool:
        return any(run.faults for run in self.results.runs) or self.has_harmed_flow

    @cached_property
    def _why(self) -> Why:
        slowed = [row.subject.label for row in self.over_time.rows if row.is_slowdown] if self.over_time else []
        slowed += [row.subject.label for incident in self.incidents for row in incident.rows if row.slowness]
        return Why(self.tables.figures, self.tables.flows, self.flow_rows.flows, slowed, self.variants, self.comparison)

    @cached_property
    def why_sections(self) -> list[Section]:
        return self._why.sections()

    def blocks(self) -> list[Block]:
        return [*self.opening_blocks(), *self.evidence_blocks(), *self.closing_blocks()]

    def opening_blocks(self) -> list[Block]:
        """Return the alerts, and the verdicts or the outcome."""
        return _filled(self._opening())

    def evidence_blocks(self) -> list[Block]:
        """Return the tables and the events."""
        named = NamedTimers(self._acted_timers())
        return _filled([*self._which(), *self._why_blocks(named), *self._when(named)])

    def closing_blocks(self) -> list[Block]:
        is_compared = self.comparison is not None
        lines = remarks_after(self.results, self.remarks, is_compared=is_compared, has_details=self._has_details)
        return _filled([Paragraph(lines)])

    def _opening(self) -> Iterator[Block]:
        yield Paragraph(remarks_before(self.remarks, self.comparison))
        yield Paragraph(opening.alert_lines(self.remarks))
        if self.comparison is None:
            yield Paragraph(opening.outcome_lines(self.results, self.variants))
        else:
            title = opening.baseline_heading(self.comparison, with_runs=False)
            notes = list(verdict_remarks(self.comparison))
            verdicts = opening.verdict_lines(self.comparison)
            yield Paragraph(verdicts, title) if verdicts else Paragraph([Line("", title)])
            yield Paragraph(labelled("", notes))

    def _which(self) -> Iterator[Block | None]:
        baseline = self.comparison.baseline if self.comparison else None
        budget = (
            [] if self._period else budget_blocks(BudgetRows(self.results, self.variants, self.comparison), baseline)
        )
        yield from budget
        flows = flow_table(self.flow_rows.rows, self.variants)
        yield replace(flows, title=IN_RUNS.capitalize()) if flows and budget else flows

    def _why_blocks(self, named: NamedTimers) -> Iterator[Block | None]:
        def timers_text(section: Section, row: int) -> str:
            return named.suffix(self._row_timers(section, row))

        is_compared, sections = self.comparison is not None, self.why_sections
        yield why_table(
            sections, self.variants, is_compared=is_compared, has_all_rows=self._has_details, suffix=timers_text
        )
        notes = opening.with_owners(self.tables.odd_instances(), self.variants)
        timed = {row.subject.name for row in self.over_time.rows} if self.over_time else set()
        if self.incidents:  # a mean over the time before, during and after them describes none
            timed |= {one.subjects[0] for own in self.tables.saturated.values() for one in own}
        if self.tables.has_windows:
            yield Paragraph(resource_lines(self.tables.saturated, self.tables.busiest, notes, timed))
        if self._has_details:
            yield self.tables.resources

    def _incident_blocks(self) -> Iterator[Block]:
        for incident in self.incidents:
            yield (
                incident_table(incident)
                if incident.rows
                else Paragraph([Line("", NO_HARM, "note")], incident.case.title)
            )
        if hidden := len(self.tables.incidents) - len(self.incidents):
            yield Paragraph([Line("", f"--full has {hidden:,} more, which cost no more than these.", "note")])

    def _when(self, named: NamedTimers) -> Iterator[Block | None]:
        if self._period:
            return
        yield from self._incident_blocks()
        yield self.over_time.grid if self.over_time else None
        yield self.events.paragraph(named) if self.events else None
        yield from violation_paragraphs(self.results, self.variants)

    # Timers

    def _acted_timers(self) -> Iterator[Candidate]:
        for section, row in shown_waits(self.why_sections, len(self.variants)):
            yield Candidate(self._row_timers(section, row), is_during_harm=True)
        impacts = (one for incident in self.incidents for row in incident.rows for own in row.by_run for one in own)
        over_s = max((impact.normal_from_s for impact in impacts), default=math.inf) + AFTERMATH_S
        for wave, _ in self.events.waves if self.events else ():
            yield Candidate(wave.timers, wave.first_s <= over_s or math.isinf(wave.first_s))

    def _row_timers(self, section: Section, row: int) -> list[Timer]:
        """Return the defaults that acted in a row of *Why*, in all the variants that have it."""
        source = next((flow.source for flow in self.flow_rows.flows if flow.label == section.flow), "")
        having = (variant for variant, values in section.rows.values.items() if values[0, row] > 0.0)
        finders = filter(None, map(self._row_timer_finders.get, having))
        found = [finder.of_row(section.rows.labels[row], source) for finder in finders]
        return [timer for timer in (found[0] if found else ()) if all(timer in own for own in found)]

    @cached_property
    def _row_timer_finders(self) -> dict[str, RowTimers]:
        found = {}
        for variant in self.variants if self._is_harmed or any(self.tables.saturated.values()) else ():
            if scenario := simulated_scenario(self.results, variant):
                timers = Timers(scenario.forms[variant], scenario.models[variant])
                saturated = {name for resource in self.tables.saturated[variant] for name in resource.services}
                found[variant] = RowTimers(timers, self.results.of(variant), saturated)
        return found


def _filled(blocks: Iterable[Block | None]) -> list[Block]:
    return [block for block in blocks if block and (block.lines if isinstance(block, Paragraph) else block.rows)]


def runs_sentence(results: Results) -> str:
    """Return the number and length of the runs: `12 runs of 4 min`."""
    runs = len(results.of(results.variants[0]))
    lengths = {model.run.duration_s for model in results.models.values()}
    length = f" of {space_before_unit(format_duration(lengths.pop(), 3))}" if len(lengths) == 1 else ""
    sampled = ", steady periods sampled" if any(run.sampled for run in results.runs) else ""
    return f"{runs} run{'s' if runs != 1 else ''}{length}{sampled}"
