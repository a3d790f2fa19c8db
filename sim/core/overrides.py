"""The three operators of a `KEY=VALUE` change. They differ only if the value is a mapping.

`+=` merges the mapping into the old one, and `:=` replaces the old one. A plain `=` merges on the command line. It
replaces in Python, in links and in stored results, so the command line converts it with `from_option`.
"""

import re
from typing import NamedTuple

PLAIN, MERGE, REPLACE = "=", "+=", ":="
_MAPPING = re.compile(r"""\s*(?:\{|(?:[\w.@*/-]+|"[^"]*"|'[^']*')\s*:\s)""")
_EMPTY_MAPPING = re.compile(r"\s*\{\s*\}\s*")


class Override(NamedTuple):
    key: str
    operator: str
    value: str

    def __str__(self) -> str:
        return f"{self.key}{self.operator}{self.value}"


def split_override(text: str) -> Override:
    """Split a change at its operator. Unless the value is a mapping, a last `:` or `+` belongs to the key."""
    key, _, value = text.partition(PLAIN)
    if (operator := key[-1:] + PLAIN) in (MERGE, REPLACE) and _MAPPING.match(value):
        return Override(key[:-1], operator, value)
    return Override(key, PLAIN, value)


def from_option(text: str) -> str:
    """Return the override that the value of `--set` or `--change` stands for."""
    return _with_operator(text, MERGE)


def from_options(texts: list[str] | None) -> list[str]:
    """Convert all values of a repeated option; a callback for Typer."""
    return [from_option(text) for text in texts or ()]


def to_option(text: str) -> str:
    """Return a value for `--set` or `--change` that has the same effect as an override, in any scenario."""
    return _with_operator(text, REPLACE)


def _with_operator(text: str, operator: str) -> str:
    key, given, value = split_override(text)
    # Merging {} would do nothing, so it always empties the mapping.
    is_open = given == PLAIN and _MAPPING.match(value) and not _EMPTY_MAPPING.fullmatch(value)
    return str(Override(key, operator, value)) if is_open else text
