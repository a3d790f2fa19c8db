"""Terminal output shared by the commands: paragraphs, labelled lines and compact tables."""

import re
import textwrap
from collections.abc import Iterable

from rich.console import Console
from rich.text import Text

from sim.core.grid import TextTable, split_to_width, to_rich

WIDTH = 100
"""Maximum line width, since longer lines are hard to read."""
NUMBER_AND_UNIT = re.compile(r"(\d) (?=%|m?s\b|µs|min\b)")


def print_paragraph(console: Console, text: str, first: Text | str = "", *, indent: int = 0, style: str = "") -> None:
    """Print a wrapped paragraph with the label `first` in its first `indent` columns, and a hanging indent."""
    width = min(console.width, WIDTH) - indent
    bound = NUMBER_AND_UNIT.sub("\\1\N{NO-BREAK SPACE}", text)
    lines = textwrap.wrap(bound, max(width, 20), break_long_words=False, break_on_hyphens=False) or [""]
    lines = [line.replace("\N{NO-BREAK SPACE}", " ") for line in lines]
    head = Text.assemble(first)
    head.pad_right(max(indent - head.cell_len, 0))
    console.print(Text.assemble(head, (lines[0], style)), soft_wrap=True, highlight=False)
    for line in lines[1:]:
        console.print(Text(" " * indent + line, style), soft_wrap=True, highlight=False)


def print_parts(console: Console, parts: Iterable[TextTable | str]) -> None:
    """Print tables and sentences. A table that is too wide is split into several."""
    for part in parts:
        console.print()
        if isinstance(part, str):
            print_paragraph(console, part)
        else:
            for grid in split_to_width(part, console.width, repeated=part.names):
                console.print(to_rich(grid))


def print_heading(console: Console, title: str, beside: str) -> None:
    """Print a title on the left and `beside` on the right, or on two lines if they do not fit."""
    room = min(console.width, WIDTH) - len(title) - len(beside)
    if room < 2:
        print_paragraph(console, title, style="bold")
        print_paragraph(console, beside, style="dim")
    else:
        console.print(Text.assemble((title, "bold"), " " * room, (beside, "dim")), soft_wrap=True, highlight=False)
