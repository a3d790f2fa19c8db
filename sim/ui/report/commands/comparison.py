"""The output of `dsim compare`."""

from collections.abc import Collection

from rich.console import Console

from sim.answer import runs_sentence
from sim.answer.overview.overview import Overview
from sim.experiment import Results
from sim.experiment.verdicts.comparison import Comparison
from sim.scenario.editing.pairing import ScenarioPair
from sim.ui.report.commands.summary import print_causes, print_claims, print_notes
from sim.ui.report.tables.causes import known_causes
from sim.ui.report.tables.comparison_blocks import comparison_blocks, whole_overview
from sim.ui.report.tables.scorecard import interval_grids
from sim.ui.report.terminal.blocks import blocks_html, print_blocks
from sim.ui.report.terminal.screen import print_heading, print_paragraph, print_parts

MOST_CHANGES = 12
LONGEST_CHANGE = 200
"""The number of characters after which a changed setting is cut off."""


def print_comparison(
    results: Results,
    comparison: Comparison,
    console: Console,
    *,
    full: bool = False,
    why: bool = False,
    pending: Collection[str] = (),
    file_notes: bool = True,
) -> None:
    """Print the verdicts, the flows, why and when they differ, and the claims.

    `full` shows all rows. Causes follow if `sim.why` has tested them; `why` calls it first.
    Those of the `pending` variants are left to a later
    `print_causes`. `file_notes` is as in `print_summary`.
    """
    overview = Overview(results, comparison, has_details=full)
    if isinstance(results._fresh_scenario, ScenarioPair):
        print_paragraph(console, overview.headline.text, style="bold")
        _print_key_changes(results._fresh_scenario, console, full)
    print_heading(console, results.title, runs_sentence(results))
    print_blocks(console, overview.blocks())
    print_notes(results, console, file_notes=file_notes)
    print_claims(results, console)
    if full:
        from sim.ui.report.tables.evidence import full_details

        print_parts(console, (*interval_grids(comparison), *full_details(results)))
    if why:
        from sim.search.causes.why import find_causes

        find_causes(results)
    print_causes(results, known_causes(results, pending), console, full=full)


def key_change_lines(pair: ScenarioPair) -> list[str]:
    """Return the settings that differ between two files, one per line as in `dsim diff`, with long values cut off."""
    lines = map(str, pair.key_changes)
    return [line if len(line) <= LONGEST_CHANGE else f"{line[:LONGEST_CHANGE]}…" for line in lines]


def _print_key_changes(pair: ScenarioPair, console: Console, full: bool) -> None:
    lines = key_change_lines(pair)
    shown = lines if full else lines[:MOST_CHANGES]
    for line in shown:
        print_paragraph(console, line, "  ", indent=4)
    if len(shown) < len(lines):
        print_paragraph(console, f"and {len(lines) - len(shown)} more: --full", indent=2)
    console.print()


def comparison_html(comparison: Comparison) -> str:
    """Return a comparison as a slide for a notebook, with the tables folded below it; that of a selection as tables."""
    from sim.ui.report.slide.slide import notebook_html  # matplotlib takes long to import

    if overview := whole_overview(comparison):
        return notebook_html(overview, overview.blocks())
    return blocks_html(comparison_blocks(comparison))
