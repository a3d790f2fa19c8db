"""Format a scenario as readable YAML: short values on one line, and comments beside the numbers."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any

from sim.importers.known import Basis
from sim.model.forms.scalar import to_inline_yaml

WIDTH = 100
"""Maximum length of a line without its comment."""
Path = tuple[str | int, ...]


@dataclass(frozen=True)
class CommentedValue:
    """A YAML value with a comment. Equality compares only the values."""

    value: Any
    comment: str = ""
    is_block: bool = False
    """Whether the value is written on several lines, however short it is."""
    basis: Basis | None = None
    """How the value is known, such as measured or assumed, for the scenario's `origins` section."""
    source: str = ""
    """The location of the value's definition, for the scenario's `origins`."""
    is_line: bool = False
    """Whether the value is written on one line, however long it is."""


def count_with_noun(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def without_own_comment(value: Any) -> Any:
    """Return the value without its own comment."""
    return value.value if isinstance(value, CommentedValue) else value


def without_comments(value: Any) -> Any:
    """Return a value with all nested comments removed."""
    if isinstance(value, CommentedValue):
        return without_comments(value.value)
    if isinstance(value, float):  # NumPy's floats would be written with their type's name
        return float(value)
    if isinstance(value, dict):
        return {key: without_comments(item) for key, item in value.items()}
    return [without_comments(item) for item in value] if isinstance(value, list) else value


def format_yaml(tree: dict[str, Any], above: list[str]) -> tuple[str, dict[Path, int]]:
    """Return the YAML text, headed by the comment lines `above`, and the line number of each key that has its own
    line."""
    lines, places = [f"# {make_printable(line)}" for line in above], dict[Path, int]()
    for key, value in tree.items():
        if isinstance(value, CommentedValue) and value.is_block:
            lines.append("")
        for path, text, comment in _yaml_lines(f"{to_inline_yaml(key)}:", value, "", (key,)):
            lines.append(text + (f"  # {make_printable(comment)}" if comment else ""))
            places.setdefault(path, len(lines))
    return "\n".join(lines) + "\n", places


def make_printable(comment: str) -> str:
    """Replace unprintable characters, which names from traces may contain, with spaces."""
    return comment if comment.isprintable() else "".join(char if char.isprintable() else " " for char in comment)


def _collect_comments(value: Any) -> Iterator[str]:
    if isinstance(value, CommentedValue):
        if value.comment:
            yield value.comment
        yield from _collect_comments(value.value)
    for item in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from _collect_comments(item)


def _yaml_lines(head: str, value: Any, indent: str, path: Path) -> Iterator[tuple[Path, str, str]]:
    """Yield the path, text and comment of each line of a value. `head` is a key with its colon, or a list item's
    dash."""
    commented, comments = (
        value if isinstance(value, CommentedValue) else CommentedValue(value),
        list(islice(_collect_comments(value), 3)),
    )
    inner = commented.value
    is_open = (commented.is_block or len(comments) > 2) and isinstance(inner, dict | list) and inner
    plain = None if is_open else without_comments(value)
    is_step = head == "-" and isinstance(plain, dict) and len(plain) == 1
    line = f"{indent}{head} {to_inline_yaml(plain)[1:-1] if is_step else to_inline_yaml(plain)}"
    is_short = len(line) <= WIDTH and not commented.is_block
    is_short &= len(comments) < 2 or (
        len(comments) == 2 and head == "-" and len(line + "".join(comments)) < 1.2 * WIDTH
    )
    if (
        is_short
        or commented.is_line
        or not isinstance(inner, dict | list)
        or not inner
        or (len(comments) <= 1 and _fits_one_line_style(plain) and not commented.is_block)
    ):
        yield path, line, "; ".join(comments)
    elif head == "-" and isinstance(inner, dict):
        lines = [
            nested_line
            for key, item in inner.items()
            for nested_line in _yaml_lines(f"{to_inline_yaml(key)}:", item, indent + "  ", (*path, key))
        ]
        yield path, f"{indent}- {lines[0][1].lstrip()}", "; ".join(filter(None, (commented.comment, lines[0][2])))
        yield from lines[1:]
    else:
        yield path, indent + head, commented.comment
        for key, item in inner.items() if isinstance(inner, dict) else enumerate(inner):
            yield from _yaml_lines(
                f"{to_inline_yaml(key)}:" if isinstance(inner, dict) else "-", item, indent + "  ", (*path, key)
            )


def _fits_one_line_style(value: Any) -> bool:
    """Return whether a value, such as a distribution, is best kept on one line even if it is long."""
    return "steps" not in (text := to_inline_yaml(value)) and "call" not in text and len(text) < 1.6 * WIDTH
