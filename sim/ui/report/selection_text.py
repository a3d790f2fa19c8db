"""How a selection prints: its main measures, with a row for each variant and subject."""

from rich.console import Console

from sim.answer import runs_sentence
from sim.answer.overview.overview import Overview
from sim.answer.tables.breakdown_tables import breakdown_tables
from sim.core.grid import TextTable, html_paragraph, to_html
from sim.experiment import Results
from sim.experiment.selection.breakdown.breakdown import Breakdown
from sim.experiment.selection.selection import Selection
from sim.experiment.verdicts.comparison import Comparison
from sim.ui.report.commands.document import to_json_data
from sim.ui.report.terminal.blocks import blocks_markdown, print_blocks
from sim.ui.report.terminal.screen import print_heading, print_paragraph
from sim.ui.report.terminal.wide_tables import print_tables

MOST_ROWS = 40


def selection_grid(selection: Selection) -> TextTable:
    texts: dict[tuple[str, str], dict[str, str]] = {}
    for row in selection._rows(None, None):
        texts.setdefault((row.reader.variant, row.reader.name), {})[row.name] = row.measure.text(row.estimate)
    names = selection._measure_names(None)
    rows = [[*keys, *(own.get(name, "") for name in names)] for keys, own in texts.items()]
    caption = f"table() has {len(rows) - MOST_ROWS:,} more rows." if len(rows) > MOST_ROWS else ""
    return TextTable(f"Measured {selection._text}", ["variant", "subject", *names], rows[:MOST_ROWS], 2, caption)


def selection_html(selection: Selection) -> str:
    return to_html(selection_grid(selection)) + html_paragraph(list(selection.notes))


def breakdown_html(breakdown: Breakdown) -> str:
    return "".join(map(to_html, breakdown_tables(breakdown))) + html_paragraph(list(breakdown.notes))


def selection_rows(selection: Selection) -> object:
    """Return the rows of the main measures as data for JSON."""
    return to_json_data([row.columns() for row in selection._rows(None, None)])


def _period_overview(selection: Selection, comparison: Comparison, *, full: bool = False) -> Overview:
    results = selection._results
    assert isinstance(results, Results)
    return Overview(results, comparison, selection._timing, has_details=full)


def print_selection_comparison(selection: Selection, comparison: Comparison, console: Console, *, full: bool) -> None:
    """Print the verdicts and the values of a period, without anything that describes the whole run."""
    overview = _period_overview(selection, comparison, full=full)
    print_heading(console, overview.results.title, runs_sentence(overview.results))
    print_blocks(console, overview.blocks())
    if full:
        print_tables(console, [selection_grid(selection)])
    if selection._paths.reason_to_replay and not comparison._may_replay:
        console.print()
        print_paragraph(console, "--full replays the runs, and adds the breakdown of this period", style="dim")


def selection_comment(selection: Selection, comparison: Comparison) -> str:
    """Return the default output for a period as Markdown."""
    return blocks_markdown(_period_overview(selection, comparison).blocks())
