"""The labelled lines that stand above or below a table of variants."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console
from rich.text import Text

from sim.answer import Answer
from sim.answer._jobs import JOBS
from sim.answer.long_runs import period_label
from sim.answer.unknowns import LabelledLine
from sim.core.grid import TextTable, to_html
from sim.ui.report.screen import print_paragraph

LABEL_WIDTH = 16
"""Width of the label column, including its indent."""
MOST_BLOCKS = 3
"""With more variants than this, they are printed as rows of one table."""


def print_first_lines(lines: Sequence[LabelledLine], console: Console) -> None:
    """Print labelled lines as a paragraph, if there are any."""
    if lines:
        console.print()
    for label, text in lines:
        print_paragraph(console, text, Text(label, "dim"), indent=LABEL_WIDTH - 2)


def first_lines_html(lines: Sequence[LabelledLine]) -> str:
    """Return the notes about uncertain values and about extrapolation beyond the recorded load as HTML, for a notebook
    or a report."""
    return to_html(TextTable("", ["", ""], [list(line) for line in lines], names=2)) if lines else ""


def job_lines(found: Sequence[Answer]) -> list[LabelledLine]:
    """Return a line for each variant that has scheduled jobs."""
    return labelled_lines(JOBS, [f"In {answer.variant}, {answer.jobs}" for answer in found if answer.jobs])


def worst_period_lines(found: Sequence[Answer]) -> list[LabelledLine]:
    """Return a line for each variant of a long run, with its verdict on the objective and its worst window."""
    label = period_label(one.worst_period for one in found)
    return labelled_lines(label, [f"{one.variant}: {one.worst_period}" for one in found if one.worst_period])


def labelled_lines(label: str, texts: Sequence[str]) -> list[LabelledLine]:
    return [("" if number else label, text) for number, text in enumerate(texts)]
