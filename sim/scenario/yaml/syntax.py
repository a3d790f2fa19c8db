"""Parse YAML 1.2 syntax into PyYAML events. `sim.model.forms.scalar` interprets the scalars.

libyaml is thirty times as fast as PyYAML's own parser, which has better error messages. The two differ in a few
constructs. Text with any of those, or with an error, goes to the slower parser.
"""

import re
from collections.abc import Iterator
from typing import Any

import yaml

NOT_YAML = (yaml.YAMLError, ValueError, ArithmeticError)
"""The exceptions that the parser raises; the last two for escapes of invalid characters."""
_DIFFERENT = re.compile("[|>][-+0-9]*#|[\t\r\x85\u2028\u2029\ufeff&*!]|[\"']:\\S|^(?:%|---|\\.\\.\\.)", re.MULTILINE)
"""Constructs on which the parsers differ: tabs, unusual line ends, anchors, aliases, tags, `"a":1`, directives,
`...`."""
_QUICK: Any = getattr(yaml, "CBaseLoader", None)
_ANCHOR = re.compile(r"[^\s\0,\[\]{}]+")


class _Yaml12Loader(yaml.BaseLoader):
    """Adapts PyYAML, which reads YAML 1.1, to YAML 1.2.

    In 1.2, `{title: Does it pay?}` needs no quotes, tabs are allowed between brackets as in JSON, `&käufe.v2` is an
    anchor, and lines end where editors show it.
    """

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


def parse_events(text: str) -> Iterator[Any]:
    """Return the parser events of a text, with their positions. Iterating raises one of NOT_YAML at a syntax error."""
    return iter(libyaml_events(text) or yaml.parse(text, Loader=_Yaml12Loader))


def libyaml_events(text: str) -> list[Any] | None:
    """Return the events from libyaml, or None unless they are certain to equal those of the slower parser."""
    if _QUICK is None or _DIFFERENT.search(text):
        return None
    try:
        found = list(yaml.parse(text, Loader=_QUICK))
    except NOT_YAML:
        return None
    has_gap = any(isinstance(event, yaml.ScalarEvent) and not (event.value or event.style) for event in found)
    return None if has_gap else found  # they disagree on the line of a missing value


def compose_yaml_node(text: str) -> yaml.Node | None:
    """Return a text's YAML node with the positions of its parts, or None if it is empty or not valid YAML."""
    try:
        node: yaml.Node | None = yaml.compose(text, Loader=_Yaml12Loader)
    except (*NOT_YAML, RecursionError):
        return None
    return node
