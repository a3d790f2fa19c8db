"""Helpers that write Markdown which GitHub and MkDocs render alike."""

import inspect
import re
import textwrap
from collections.abc import Iterable, Sequence

CODE_SPAN = re.compile(r"(`[^`]*`)")
SECTION = re.compile(r"^(Args|Attributes|Returns|Yields|Raises):", re.MULTILINE)


def page(blocks: Iterable[str]) -> str:
    """Join headings, paragraphs and tables, skipping empty ones."""
    return "\n\n".join(block.strip("\n") for block in blocks if block) + "\n"


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table, or an empty string if there are no rows."""
    lines = ["| " + " | ".join(map(_cell, row)) + " |" for row in rows]
    return "\n".join([f"| {' | '.join(header)} |", "|" + " --- |" * len(header), *lines]) if lines else ""


def _cell(text: str) -> str:
    # GitHub and MkDocs disagree on how to escape a bar inside a code span, so the span is closed around it.
    spans = CODE_SPAN.sub(lambda span: re.sub(r" ?\| ?", "` | `", span[0]), " ".join(text.split()))
    return spans.replace("|", "\\|")


def code(text: str, language: str) -> str:
    """Return a code block. Its fence is tildes, because the tests run every block that is fenced by backticks."""
    return f"~~~{language}\n{text}\n~~~"


def from_docstring(text: str | None) -> str:
    """Convert a docstring or a help text: sections such as `Args:` become lists, indented paragraphs become code."""
    text = SECTION.sub(r"\n\1:", inspect.cleandoc(text or "").replace("\b\n", ""))
    return "\n\n".join(_paragraph(paragraph) for paragraph in re.split(r"\n{2,}", text.strip("\n")) if paragraph)


def summary(text: str | None) -> str:
    """Return the first paragraph of a docstring or a help text as one line, without a section such as `Raises:`."""
    first = re.split(r"\n\n|\s(?:Args|Attributes|Returns|Yields|Raises):", inspect.cleandoc(text or ""))[0]
    return _escape(" ".join(first.split()))


def _paragraph(text: str) -> str:
    if text.startswith("  "):
        return code(textwrap.dedent(text), "text")
    if not (section := SECTION.match(text)):
        return _escape(text)
    title, rest = f"**{section[1]}:**", text[section.end() :]
    if not rest.startswith("\n"):
        return f"{title} {_escape(' '.join(rest.split()))}"
    entries = re.split(r"\n(?=\S)", textwrap.dedent(rest).strip())
    items = (re.sub(r"^(\w+(?:, \w+)*):", r"`\1`:", " ".join(entry.split())) for entry in entries)
    return f"{title}\n\n" + "\n".join(f"- {_escape(item)}" for item in items)


def _escape(text: str) -> str:
    """Keep `<` and `*` outside code spans from being read as HTML and emphasis."""
    parts = CODE_SPAN.split(text)
    parts[::2] = [part.replace("<", "&lt;").replace("*", "\\*") for part in parts[::2]]
    return "".join(parts)
