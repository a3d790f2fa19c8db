"""The tables of `dsim compare` for a state of the page, for its whole runs or for a selected period."""

from contextlib import suppress
from dataclasses import replace

from sim.answer import Overview
from sim.answer.overview.blocks import as_table
from sim.answer.tables import Tables
from sim.core.errors import DsimError
from sim.experiment import Results
from sim.experiment.selection.periods import Span
from sim.experiment.verdicts.comparison import compare
from sim.ui.page.content.flow_table import flows_grid
from sim.ui.page.content.long_run import is_pending
from sim.ui.page.content.table_data import Json, tables_json


def evidence_json(now: Results, before: Results | None) -> Json:
    """Return the tables of `dsim compare --full`, or without an earlier state those of `dsim run --full`."""
    overview = Overview(now, has_details=True)
    if before and len(now.runs) > 1:
        with suppress(DsimError):  # the states have nothing in common
            both = _side_by_side(before, now)
            overview = Overview(both, compare(both), has_details=True)
    return tables_json(map(as_table, overview.evidence_blocks()))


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
