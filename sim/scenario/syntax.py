"""The syntax of YAML 1.2, as PyYAML's events. What a scalar means is not its business (`sim.model.forms.scalar`).

libyaml reads thirty times as fast as PyYAML's own parser, which explains mistakes better. The two differ in few
places. Text that has any of them, or a mistake, is left to the thorough parser.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import yaml

NOT_YAML = (yaml.YAMLError, ValueError, ArithmeticError)
"""What the parser raises; the last two for escapes of impossible characters."""
_DIFFERENT = re.compile("[|>][-+0-9]*#|[\t\r\x85\u2028\u2029\ufeff&*!]|[\"']:\\S|^(?:%|---|\\.\\.\\.)", re.MULTILINE)
"""Tabs, other ends of lines, anchors, aliases, tags, `"a":1`, directives and ends of documents."""
_QUICK: Any = getattr(yaml, "CBaseLoader", None)
_ANCHOR = re.compile(r"[^\s\0,\[\]{}]+")


class _Thorough(yaml.BaseLoader):
    """PyYAML reads YAML 1.1. In 1.2, `{title: Does it pay?}` needs no quotes, tabs may stand between brackets, as in
    JSON, `&käufe.v2` is an anchor, and lines end where editors show it."""

    _in_plain = False

    def __init__(self, text: str) -> None:
        super().__init__(re.sub("[\x85\u2028\u2029]", " ", text))

    def scan_plain(self) -> Any:
        self._in_plain = True
        try:
            return super().scan_plain()
        finally:
            self._in_plain = False

    def peek(self, index: int = 0) -> str:
        character: str = self.buffer[self.pointer + index]
        if character == "\t" and self.flow_level:
            return " "
        return "x" if character == "?" and self._in_plain else character

    def scan_anchor(self, token: Any) -> Any:
        start, name = self.get_mark(), _ANCHOR.match(self.buffer, self.pointer + 1)
        if name is None:
            raise yaml.MarkedYAMLError(problem="found a character that cannot start any token", problem_mark=start)
        self.forward(1 + len(name[0]))
        return token(name[0], start, self.get_mark())


def events(text: str) -> Iterator[Any]:
    """The events of a text, with their places in it. Raises one of NOT_YAML where it arrives at a mistake."""
    return iter(quick_events(text) or yaml.parse(text, Loader=_Thorough))


def quick_events(text: str) -> list[Any] | None:
    """What the thorough parser would find; None where that is not certain."""
    if _QUICK is None or _DIFFERENT.search(text):
        return None
    try:
        found = list(yaml.parse(text, Loader=_QUICK))
    except NOT_YAML:
        return None
    has_gap = any(isinstance(event, yaml.ScalarEvent) and not (event.value or event.style) for event in found)
    return None if has_gap else found  # they disagree on the line of a missing value


def node_of(text: str) -> yaml.Node | None:
    """The text's value with the places of its parts; None where it has none, or is no YAML."""
    try:
        node: yaml.Node | None = yaml.compose(text, Loader=_Thorough)
    except (*NOT_YAML, RecursionError):
        return None
    return node
