"""The blocks of the default output, before they are rendered for a terminal, a notebook or Markdown."""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from sim.core.grid import TextTable

Emphasis = Literal["plain", "note", "headline", "alert", "better", "worse", "trade-off", "equal", "undecided"]


class Line(NamedTuple):
    """A sentence with a label. The label is empty if the sentence needs none, or if it would repeat the one above."""

    label: str
    text: str
    emphasis: Emphasis = "plain"


class Paragraph(NamedTuple):
    """Lines whose labels form a column."""

    lines: Sequence[Line]
    title: str = ""

    @property
    def grid(self) -> TextTable:
        return TextTable(self.title, ["", ""], [[line.label.strip(), line.text] for line in self.lines], names=2)


Block = Paragraph | TextTable


def as_table(block: Block) -> TextTable:
    return block.grid if isinstance(block, Paragraph) else block


def labelled(label: str, texts: Sequence[str], emphasis: Emphasis = "plain") -> list[Line]:
    """Return lines of which the first has the label."""
    return [Line("" if number else label, text, emphasis) for number, text in enumerate(texts)]


def without_repeated_labels(rows: Sequence[Sequence[str]], names: int) -> list[list[str]]:
    """Blank each of a row's first `names` cells that, like those before it, is the same as in the row above."""
    found = [list(row) for row in rows]
    for own, row, above in zip(found[1:], rows[1:], rows, strict=False):
        for column in range(names):
            if row[column] != above[column]:
                break
            own[column] = ""
    return found
