"""Write GitHub Flavored Markdown in which names and texts from files cannot become markup, links or mentions."""

import re
from collections.abc import Iterable
from html import escape

from sim.core.grid import TextTable

ZERO_WIDTH_SPACE = "&#8203;"
_MARKUP = re.compile(r"[\\`*\[\]|~$#]|(?<![^\W_])_|_(?![^\W_])|^[-+=]")
_NUMBERED_ITEM = re.compile(r"^(\d+)([.)])(?= |$)")
_LINK_TRIGGER = re.compile(r"@|#(?=\w)|:(?=[\w/+-])|www(?=\.)|\bgh-(?=\d)", re.IGNORECASE)
"""The start of a mention, an issue reference, an emoji or a URL. GitHub finds some of these in the rendered text, where
a backslash has no effect, so an invisible character interrupts them."""


def escape_markdown(text: str) -> str:
    """Return Markdown that renders as `text` on one line, in a paragraph, a list item or a table cell."""
    escaped = _MARKUP.sub(r"\\\g<0>", escape(_printable_line(text), quote=False))
    return _LINK_TRIGGER.sub(rf"\g<0>{ZERO_WIDTH_SPACE}", _NUMBERED_ITEM.sub(r"\1\\\2", escaped))


def code_span(text: str) -> str:
    """Return `text` as inline code, which can be copied unchanged. It must not be used in a table cell."""
    line = _printable_line(text)
    fence = "`" * (1 + max(map(len, re.findall("`+", line)), default=0))
    return f"{fence} {line} {fence}" if "`" in line else f"{fence}{line}{fence}"


def bold_text(text: str) -> str:
    """Return `text` escaped and in bold."""
    return f"**{escape_markdown(text)}**"


def bullet_list(items: Iterable[str]) -> str:
    """Return a list of items that are already Markdown."""
    return "\n".join(f"- {item}" for item in items)


def markdown_table(grid: TextTable) -> str:
    """Return a table with its title and caption, all escaped."""
    rule = ["---" if column < grid.names else "---:" for column in range(len(grid.headers))]
    header, *rows = ([escape_markdown(cell) for cell in row] for row in (grid.headers, *grid.rows))
    table = "\n".join(f"| {' | '.join(row)} |" for row in (header, rule, *rows))
    return join_blocks(escape_markdown(grid.title), table, escape_markdown(grid.caption))


def join_blocks(*blocks: str) -> str:
    """Join the non-empty paragraphs, lists and tables with blank lines."""
    return "\n\n".join(filter(None, blocks))


def _printable_line(text: str) -> str:
    """Replace line breaks with spaces, and other invisible characters with their escape sequences."""
    line = re.sub(r"\s*[^\S ]\s*", " ", text).strip()
    return "".join(character if character.isprintable() else ascii(character)[1:-1] for character in line)
