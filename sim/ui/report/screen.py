"""What `dsim run` and `dsim compare` have in common on the terminal: paragraphs, labelled lines, light tables."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable
from dataclasses import replace

from rich.console import Console
from rich.text import Text

from sim.core.grid import Grid, to_rich, within

WIDTH = 110
"""Longer lines are hard to read."""
NUMBER_AND_UNIT = re.compile(r"(\d) (?=%|m?s\b|µs|min\b)")


def say(console: Console, text: str, first: Text | str = "", *, indent: int = 0, style: str = "") -> None:
    """A paragraph that begins with `first`, which takes `indent` columns; the lines below it stand under its text."""
    width = min(console.width, WIDTH) - indent
    bound = NUMBER_AND_UNIT.sub("\\1\N{NO-BREAK SPACE}", text)
    lines = textwrap.wrap(bound, max(width, 20), break_long_words=False, break_on_hyphens=False) or [""]
    lines = [line.replace("\N{NO-BREAK SPACE}", " ") for line in lines]
    head = Text.assemble(first)
    head.pad_right(max(indent - head.cell_len, 0))
    console.print(Text.assemble(head, (lines[0], style)), soft_wrap=True, highlight=False)
    for line in lines[1:]:
        console.print(Text(" " * indent + line, style), soft_wrap=True, highlight=False)


def show(console: Console, parts: Iterable[Grid | str]) -> None:
    """Tables, in several parts where they are too wide, and sentences."""
    for part in parts:
        console.print()
        if isinstance(part, str):
            say(console, part)
        else:
            for grid in within(part, console.width, repeated=part.names):
                console.print(to_rich(grid))


def show_fitting(console: Console, grid: Grid) -> None:
    """Print as many leading columns as fit. If only one of p50 and p99 fits, it is p99, which decides verdicts."""
    shown = within(grid, console.width, repeated=1)[0]
    last = len(shown.headers) - 1
    if [header[:3] for header in grid.headers[last : last + 2]] == ["p50", "p99"]:
        headers, *rows = ([*row[:last], *row[last + 1 :]] for row in (grid.headers, *grid.rows))
        shown = within(replace(grid, headers=headers, rows=rows), console.width, repeated=1)[0]
    console.print(to_rich(replace(shown, caption=grid.caption)))


def heading(console: Console, title: str, beside: str) -> None:
    """The title at the left, what belongs to it at the right; below each other where they do not fit."""
    room = min(console.width, WIDTH) - len(title) - len(beside)
    if room < 2:
        say(console, title, style="bold")
        say(console, beside, style="dim")
    else:
        console.print(Text.assemble((title, "bold"), " " * room, (beside, "dim")), soft_wrap=True, highlight=False)
