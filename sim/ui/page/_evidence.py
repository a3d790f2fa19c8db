"""The tables of `dsim compare` for a state of the page, for its whole runs or for a selected period."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from sim.answer import Answer
from sim.answer._breakdowns import outcome_breakdowns, verdict_breakdowns
from sim.answer._outcome import plain_lines
from sim.answer._overview.events import events_paragraph, violation_paragraphs
from sim.answer._tables import Tables
from sim.core.errors import DsimError
from sim.core.grid import TextTable
from sim.experiment import Results
from sim.experiment._selection.periods import Span
from sim.experiment._verdicts.comparison import Comparison, compare
from sim.ui.page._flow_table import flows_grid
from sim.ui.page._long_run import budget_grids, is_pending
from sim.ui.page._table_data import Json, tables_json
from sim.ui.report._scorecard import scorecard_grid

CAUSE_LABELS = ("Why", "Fix", "Slowest")


def measured_lines(answer: Answer) -> dict[str, str]:
    """Return the labelled lines of a summary without those about a cause. The tables and the events replace them."""
    return {label: text for label, text in plain_lines(answer).items() if label not in CAUSE_LABELS}


def evidence_json(now: Results, before: Results | None) -> Json:
    """Return the error budget, the breakdown of the verdict and what differs, and then the state's other tables."""
    variant = now.variants[0]
    tables = budget_grids(now, [variant])
    if before and len(now.runs) > 1:
        with suppress(DsimError):  # the states have nothing in common
            both = _side_by_side(before, now)
            comparison = compare(both)
            tables += [*verdict_breakdowns(both, comparison)[both.variants[1]], *_differences(comparison)]
    tables += [*Tables(now, [variant]).grids, *outcome_breakdowns(now, variant), *events_grids(now, variant)]
    with suppress(DsimError):  # the runs stopped in their warm-up
        tables.append(flows_grid({variant: now}))
    return tables_json(table for table in tables if table.rows)


def period_json(now: Results, before: Results | None, period: Span) -> Json:
    """Return the flows and the resources in a period, and the verdict on that period alone.

    Raises: DsimError if nothing was measured in it.
    """
    first = now.runs[0]
    if period[1] <= first.warmup_s:
        raise DsimError(f"This period lies in the warm-up. Measurements begin at {first.warmup_s:g} s.")
    if first.measured_s > 0.0 and not first._flow_periods:
        raise DsimError("The page keeps no periods of a long, sampled run. Use dsim compare --during.")
    selection = now.select(time=period)
    notes, variants = [f"{note[:1].upper()}{note[1:]}." for note in selection.notes], {now.variants[0]: now}
    if before:
        with suppress(DsimError):  # the other state has not measured this period
            before.select(time=period)
            both = _side_by_side(before, now)
            variants = dict(zip(both.variants, (before, now), strict=True))
            if len(now.runs) > 1:
                verdict = both.select(time=period).compare().overall[both.variants[1]]
                notes.insert(0, f"Compared with {both.variants[0]} in this period, {verdict.word}: {verdict.text}.")
    resources = Tables(now, now.variants, selection._timing).resources
    return tables_json((table for table in (flows_grid(variants, period), resources) if table and table.rows), notes)


def events_grids(results: Results, variant: str) -> Iterator[TextTable]:
    """Yield the timeline as a table, unless nothing was logged."""
    paragraphs = (events_paragraph(results, [variant]), *violation_paragraphs(results, [variant]))
    yield from (paragraph.grid for paragraph in paragraphs if paragraph)


def _differences(comparison: Comparison) -> list[TextTable]:
    return [replace(grid, title="What differs") for grid in scorecard_grid(comparison, full=True)]


def _side_by_side(before: Results, now: Results) -> Results:
    """Return two states as the variants of one experiment. Each has a scenario of its own, so nothing is replayed."""
    names = (*before.variants, *now.variants) if before.variants != now.variants else ("before", "now")
    states = dict(zip(names, (before, now), strict=True))
    outlines = {name: state.models[state.variants[0]] for name, state in states.items()}
    runs = [replace(run, variant=name) for name, state in states.items() for run in state.runs]
    both = Results(outlines, runs, 0.0, origin=now.origin, warmup=now.warmup)
    if not (is_pending(before) or is_pending(now)):
        both._long_runs.known = {name: state._long_run(state.variants[0]) for name, state in states.items()}
    return both
