"""Helpers that write Markdown which GitHub and MkDocs render alike."""

from __future__ import annotations

from collections.abc import Iterable, Sequence


def page(blocks: Iterable[str]) -> str:
    """Join headings, paragraphs and tables, skipping empty ones."""
    return "\n\n".join(block.strip("\n") for block in blocks if block) + "\n"


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table, or an empty string if there are no rows."""
    lines = ["| " + " | ".join(" ".join(cell.split()) for cell in row) + " |" for row in rows]
    return "\n".join([f"| {' | '.join(header)} |", "|" + " --- |" * len(header), *lines]) if lines else ""
