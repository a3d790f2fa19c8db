"""Render the blocks of the default output for a terminal, a notebook or Markdown."""

__lazy_modules__ = ["sim.core.markdown"]

from collections.abc import Iterable
from dataclasses import replace
from html import escape

from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

from sim.answer.overview.blocks import Block, Emphasis, Line, Paragraph
from sim.core.grid import TextTable, to_html
from sim.core.markdown import bullet_list, escape_markdown, join_blocks, markdown_table
from sim.ui.report.terminal.screen import WIDTH, print_paragraph
from sim.ui.report.terminal.table_lines import NARROW_GAP, table_lines

LABEL_STYLES: dict[Emphasis, str] = {
    "alert": "bold red",
    "trade-off": "bold magenta",
    "better": "bold blue",
    "worse": "bold red",
    "equal": "dim",
    "undecided": "bold yellow",
}
TEXT_STYLES: dict[Emphasis, str] = {"alert": "bold red", "headline": "bold", "note": "dim"}
WIDEST_LABEL = 44
"""A longer label of a line stands above its text."""


def print_blocks(console: Console, blocks: Iterable[Block]) -> None:
    for block in blocks:
        console.print()
        if isinstance(block, Paragraph):
            _print_lines(console, block)
        else:
            _print_table(console, block)


def _print_lines(console: Console, paragraph: Paragraph) -> None:
    if paragraph.title:
        print_paragraph(console, paragraph.title, style="bold")
    widths = [cell_len(line.label) for line in paragraph.lines if line.label]
    is_indented = bool(paragraph.title) and all(line.emphasis == "plain" for line in paragraph.lines)
    margin = " " if is_indented else ""
    indent = len(margin) + min(max(widths), WIDEST_LABEL, console.width // 2) + NARROW_GAP if widths else 0
    for line in paragraph.lines:
        label = Text(margin + line.label, LABEL_STYLES.get(line.emphasis, "dim"))
        if label.cell_len >= max(indent, 1):
            console.print(label, soft_wrap=True, highlight=False)
            label = Text()
        print_paragraph(console, line.text, label, indent=indent, style=TEXT_STYLES.get(line.emphasis, ""))


def _print_table(console: Console, grid: TextTable) -> None:
    header, body = table_lines(grid, min(console.width, WIDTH))
    title = grid.title
    if header and header[0].startswith(" " * (cell_len(title) + NARROW_GAP)):
        header[0], title = title + header[0][cell_len(title) :], ""
    if title:
        print_paragraph(console, title, style="bold")
    for lines, style in ((header, "bold"), (body, "")):
        for line in lines:
            console.print(Text(line, style), soft_wrap=True, highlight=False)
    if grid.caption:
        print_paragraph(console, grid.caption, " ", indent=1, style="dim")


def blocks_html(blocks: Iterable[Block]) -> str:
    return "".join(_paragraph_html(block) if isinstance(block, Paragraph) else to_html(block) for block in blocks)


def _paragraph_html(paragraph: Paragraph) -> str:
    if paragraph.title or any(line.label for line in paragraph.lines):
        return to_html(paragraph.grid)
    return "".join(f"<p>{escape(line.text)}</p>" for line in paragraph.lines)


def blocks_markdown(blocks: Iterable[Block]) -> str:
    return join_blocks(
        *(_paragraph_markdown(one) if isinstance(one, Paragraph) else _table_markdown(one) for one in blocks)
    )


def _table_markdown(grid: TextTable) -> str:
    return markdown_table(replace(grid, title=f"{grid.title}:" if grid.title.isalpha() else grid.title))


def _paragraph_markdown(paragraph: Paragraph) -> str:
    return join_blocks(escape_markdown(paragraph.title), bullet_list(map(_line_markdown, paragraph.lines)))


def _line_markdown(line: Line) -> str:
    label = "Warning" if line.emphasis == "alert" else " ".join(line.label.split())
    return escape_markdown(f"{label}: {line.text}" if label else line.text)
