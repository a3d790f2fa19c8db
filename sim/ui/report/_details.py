"""What `--full` adds below the default output: totals, intervals, background work, and all resources."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from rich.console import Console
from rich.text import Text

from sim.answer import Answer
from sim.answer._breakdowns import outcome_breakdowns, verdict_breakdowns
from sim.answer._budget.wording import IN_RUNS, labelled_as_simulated
from sim.answer._filling_caches import FILLING
from sim.answer._outcome import ONLY_IN_JSON
from sim.answer._overview.headline import ranked_verdicts
from sim.answer._overview.overview import Overview
from sim.answer._overview.remarks import RELEASED
from sim.answer.long_runs import WORST_PERIOD
from sim.core.grid import TextTable
from sim.experiment._metrics.replications import Replications
from sim.experiment._selection.budgets import has_long_run
from sim.experiment._verdicts.comparison import Comparison
from sim.model.billing import cost_caveats
from sim.ui.report._detail_tables import background_grids, detail_tables
from sim.ui.report._labelled_lines import LABEL_WIDTH, MOST_BLOCKS
from sim.ui.report._variants_table import variants_grid
from sim.ui.report._wide_tables import print_tables
from sim.ui.report.screen import print_fitting_columns, print_paragraph, print_parts

ELSEWHERE = (WORST_PERIOD, FILLING, RELEASED, "Timeline", "Queues", "Why", "Fix", *ONLY_IN_JSON)
"""The lines of a summary that another part of the output has."""


def print_run_details(overview: Overview, console: Console) -> None:
    """Print the totals of each variant with its breakdowns, or a row for each of many variants; then the resources."""
    results, found = overview.results, overview.answers
    if len(found) > MOST_BLOCKS:
        _print_rows(results, found, console)
        for text in cost_caveats(model.billing for model in results.models.values()):
            print_paragraph(console, f"{text}.")
    for answer in found if len(found) <= MOST_BLOCKS else ():
        _print_totals(answer, console, is_alone=not found[1:], is_in_runs=has_long_run(results, answer.variant))
        print_tables(console, outcome_breakdowns(results, answer.variant))
    print_tables(console, resource_grids(overview))
    print_parts(console, dict.fromkeys(note for answer in found for note in answer.all_traffic.notes))


def _print_totals(answer: Answer, console: Console, *, is_alone: bool, is_in_runs: bool) -> None:
    console.print()
    if not is_alone:
        print_paragraph(console, answer.variant, style="bold")
    for label, text in (labelled_as_simulated(answer.lines) if is_in_runs else answer.lines).items():
        if label not in (*ELSEWHERE, *answer.uncertainty_lines):
            print_paragraph(console, text, Text(f"  {label} ", "dim"), indent=LABEL_WIDTH)
    print_parts(console, [*(detail_tables(answer) if is_alone else ()), *background_grids(answer)])


def _print_rows(results: Replications, found: Sequence[Answer], console: Console) -> None:
    """Print a table with one row per variant, followed by each variant's failures."""
    console.print()
    print_fitting_columns(console, titled_as_simulated(variants_grid(found), results))
    if failures := {answer.variant: answer.failures.sentence for answer in found if answer.failures.sentence}:
        console.print()
        print_paragraph(console, "Failed or late")
    for variant, text in failures.items():
        print_paragraph(console, text, f"  {variant}", indent=max(map(len, failures)) + 4)


def titled_as_simulated(grid: TextTable, results: Replications) -> TextTable:
    """Return a table of figures from the runs, with a title that says so if an error budget has others."""
    if not any(has_long_run(results, variant) for variant in results.variants):
        return grid
    return replace(grid, title=f"{grid.title} ({IN_RUNS})" if grid.title else IN_RUNS.capitalize())


def resource_grids(overview: Overview) -> list[TextTable]:
    return [grid] if (grid := overview.tables.resources) else []


def verdict_grids(results: Replications, comparison: Comparison) -> list[TextTable]:
    """Return the breakdowns of the verdicts with their intervals, in the order of the verdicts."""
    ranked = [name for name, verdict in ranked_verdicts(comparison) if verdict.leading_cells]
    by_variant = verdict_breakdowns(results, comparison) if ranked else {}
    return [grid for name in ranked for grid in by_variant[name]]
