"""A scenario as text that a person would write: short things on one line, and comments beside the numbers."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any

from sim.importers.known import Basis
from sim.model.forms.scalar import written

WIDTH = 100
"""Of a line without its comment."""
Path = tuple[str | int, ...]


@dataclass(frozen=True)
class Said:
    """A value with a comment. Two are equal if their values are."""

    value: Any
    comment: str = ""
    is_block: bool = False
    """It takes several lines, however short it is."""
    basis: Basis | None = None
    """How the value is known, for the scenario's `origins`."""
    source: str = ""
    """Where it is defined, if programs need to know."""
    is_line: bool = False
    """It takes one line, however long it is."""


def so_many(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def inside(value: Any) -> Any:
    """Return the value without its own comment."""
    return value.value if isinstance(value, Said) else value


def bare(value: Any) -> Any:
    """Without comments."""
    if isinstance(value, Said):
        return bare(value.value)
    if isinstance(value, dict):
        return {key: bare(item) for key, item in value.items()}
    return [bare(item) for item in value] if isinstance(value, list) else value


def text_of(tree: dict[str, Any], above: list[str]) -> tuple[str, dict[Path, int]]:
    """Below some lines of comment; and the line of each key, as far as it has one of its own."""
    lines, places = [f"# {_plain(line)}" for line in above], dict[Path, int]()
    for key, value in tree.items():
        lines += [""] * (isinstance(value, Said) and value.is_block)
        for path, text, comment in _lines(f"{written(key)}:", value, "", (key,)):
            lines.append(text + (f"  # {_plain(comment)}" if comment else ""))
            places.setdefault(path, len(lines))
    return "\n".join(lines) + "\n", places


def _plain(comment: str) -> str:
    """Names come from traces, and may have anything in them."""
    return comment if comment.isprintable() else "".join(letter if letter.isprintable() else " " for letter in comment)


def _comments(value: Any) -> Iterator[str]:
    if isinstance(value, Said):
        yield from [value.comment] * bool(value.comment)
        yield from _comments(value.value)
    for item in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from _comments(item)


def _lines(head: str, value: Any, indent: str, path: Path) -> Iterator[tuple[Path, str, str]]:
    """`head` is a key with its colon, or the dash of an item."""
    said, comments = value if isinstance(value, Said) else Said(value), list(islice(_comments(value), 3))
    inner = said.value
    is_open = (said.is_block or len(comments) > 2) and isinstance(inner, dict | list) and inner
    plain = None if is_open else bare(value)
    is_step = head == "-" and isinstance(plain, dict) and len(plain) == 1
    line = f"{indent}{head} {written(plain)[1:-1] if is_step else written(plain)}"
    is_short = len(line) <= WIDTH and not said.is_block
    is_short &= len(comments) < 2 or (
        len(comments) == 2 and head == "-" and len(line + "".join(comments)) < 1.2 * WIDTH
    )
    if (
        is_short
        or said.is_line
        or not isinstance(inner, dict | list)
        or not inner
        or (len(comments) <= 1 and _is_flat(plain) and not said.is_block)
    ):
        yield path, line, "; ".join(comments)
    elif head == "-" and isinstance(inner, dict):
        lines = [
            of for key, item in inner.items() for of in _lines(f"{written(key)}:", item, indent + "  ", (*path, key))
        ]
        yield path, f"{indent}- {lines[0][1].lstrip()}", "; ".join(filter(None, (said.comment, lines[0][2])))
        yield from lines[1:]
    else:
        yield path, indent + head, said.comment
        for key, item in inner.items() if isinstance(inner, dict) else enumerate(inner):
            yield from _lines(f"{written(key)}:" if isinstance(inner, dict) else "-", item, indent + "  ", (*path, key))


def _is_flat(value: Any) -> bool:
    """A law is read best on one line, however long."""
    return "steps" not in (text := written(value)) and "call" not in text and len(text) < 1.6 * WIDTH
