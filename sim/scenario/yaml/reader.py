"""Parse YAML into trees that know the line of every key. Duplicate keys are errors; aliases and nesting are bounded.

The tree is built from the parser's events, not by a loader. So tags construct nothing, `on` remains a string (YAML
1.2), an alias counts with its expanded size, and reading stops at the first event that is nested too deeply.
"""

__lazy_modules__ = ["sim.scenario.yaml.spelling"]

import re
from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path as Folder
from typing import Any

from yaml import (
    AliasEvent,
    DocumentStartEvent,
    MappingEndEvent,
    MappingStartEvent,
    MarkedYAMLError,
    ScalarEvent,
    SequenceEndEvent,
)

from sim.core.errors import ScenarioErrors
from sim.core.words import listed
from sim.model.forms import show
from sim.model.forms.scalar import IncludedText, resolve_scalar
from sim.scenario.yaml.pasted import (
    FREE_TEXTS,
    TYPOGRAPHIC_QUOTES,
    clean_pasted_text,
    decimal_comma_message,
    diagnose_syntax_error,
    fix_inline_comment,
    may_lose_comments,
    strip_typographic_quotes,
    with_quoted_texts,
)
from sim.scenario.yaml.spelling import resolve_spellings, with_spelling
from sim.scenario.yaml.syntax import NOT_YAML, parse_events
from sim.scenario.yaml.tree import Path, SourceMark, YamlList, YamlMapping, copy_tree, count_values, nesting_depth

MAX_DEPTH = 40
MAX_VALUES = 100_000
_UNREADABLE = re.compile("[^\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
Problem = tuple[SourceMark, str]

_ADVICE = (
    ("mapping values are not allowed", "a second `: ` on this line, or a wrong indentation; indent keys of one mapping"
     " alike, and put text with a colon in quotes"),
    ("found character '\\t'", "a tab in the indentation; use spaces"),
    ("that cannot start any token", "a value cannot begin with this character; put the text in quotes"),
    ("expected ',' or ']'", "a list lacks its ] or a comma; text with a comma or a bracket needs quotes"),
    ("expected ',' or '}'", "a mapping lacks its } or a comma; text with a comma or a colon needs quotes"),
    ("expected the node content", "a value is missing, or a bracket is not closed"),
    ("unexpected end of stream", "the text in quotes is never closed; add the closing quote"),
    ("expected <block end>", "the indentation does not match the lines above; indent keys of one mapping alike"),
    ("could not find expected ':'", "a key without a colon; write key: value"),
    ("sequence entries are not allowed", "a list item `- ` is not allowed here; put it on a line of its own"),
    ("unknown escape character", "an unknown \\ escape in double quotes; use single quotes"),
    ("undefined alias", "an alias without an anchor"),
)  # fmt: skip


def read_tree(text: str, name: str, included_from: Folder | None = None) -> tuple[YamlMapping, list[Problem]]:
    """Parse a scenario's text. Return its top-level mapping and the errors in its keys.

    For an included file, `included_from` is its folder, and its name is recorded in the marks.

    Raises: ScenarioErrors if the text is not a YAML mapping.
    """
    tree, problems = _cached_tree(text, name, included_from)
    return copy_tree(tree), [*problems]


@lru_cache(maxsize=8)
def _cached_tree(text: str, name: str, included_from: Folder | None) -> tuple[YamlMapping, list[Problem]]:
    """Parse a text with caching: parsing dominates loading, and a notebook's slider reloads the same file many
    times."""
    value, problems = _parse_leniently(text, name, included_from)
    begin = "begin with `scenario: NAME`" if included_from is None else "begin with a section such as nodes:"
    if value is None:
        then = ", then services: and traffic:" if included_from is None else ""
        raise ScenarioErrors([f"{name}:1: the file is empty; {begin}{then}"])
    if isinstance(value, YamlMapping):
        for key in [key for key in value if key.startswith("x-")]:  # extension keys, which hold anchors as in Compose
            value.drop(key)
    else:
        raise ScenarioErrors([f"{name}:1: got {show(value)} at the top; must be a mapping; {begin}"])
    return value, problems


def _parse_leniently(text: str, name: str, included_from: Folder | None) -> tuple[Any, list[Problem]]:
    try:
        return parse_yaml_value(text, name, included_from=included_from)
    except ScenarioErrors:
        quoted = with_quoted_texts(text)
        if quoted == text:
            raise
    return parse_yaml_value(quoted, name, included_from=included_from)


def parse_yaml_value(
    text: str, name: str, origin: str = "", path: Path = (), included_from: Folder | None = None
) -> tuple[Any, list[Problem]]:
    """Parse any YAML value, and return it with its errors. `origin` and `path` are recorded in the value's source
    positions. Raises: ScenarioErrors."""
    text = clean_pasted_text(text, name)
    unreadable = _UNREADABLE.search(text)
    if unreadable:
        line = text.count("\n", 0, unreadable.start()) + 1
        code = f"U+{ord(unreadable.group()):04X}"
        raise ScenarioErrors([f"{name}:{line}: has the control character {code}; must be plain text; remove it"])
    return _TreeBuilder(text, name, origin, included_from).build_document(path)


class _TreeBuilder:
    """Builds a tree from the parser events of one YAML document."""

    def __init__(self, text: str, name: str, origin: str, included_from: Folder | None) -> None:
        self.name = name
        self.origin = origin
        self.included_from = included_from
        self.text = text
        self.may_lose_comments = may_lose_comments(text)
        self.events = self._events(text)
        self.anchors: dict[str, Any] = {}
        self.open_anchors: set[str] = set()
        self.values = 0
        self.has_spellings = False
        self.depth = 0
        """The current nesting depth. It differs from the path's length, since a mapping used as a key has no path."""
        self.problems: list[Problem] = []

    def build_document(self, path: Path) -> tuple[Any, list[Problem]]:
        value: Any = None
        documents, self.depth = 0, len(path)
        for event in self.events:
            if isinstance(event, DocumentStartEvent):
                documents += 1
                if documents > 1:
                    raise self._syntax_error(
                        event, "a second document begins; a file must contain one scenario; remove the ---"
                    )
                value = self._read_node(next(self.events), path)
        if self.has_spellings:
            value = resolve_spellings(copy_tree(value), path)
        return value, self.problems

    def _events(self, text: str) -> Iterator[Any]:
        """Yield the parser's events, converting its exceptions to ScenarioErrors."""
        try:
            yield from parse_events(text)
        except MarkedYAMLError as error:
            raise ScenarioErrors([self._syntax_message(error)]) from None
        except NOT_YAML as error:
            text = f"not valid YAML: an escape or a directive is wrong ({type(error).__name__})"
            raise ScenarioErrors([f"{self.name}:1: {text}"]) from None

    def _read_node(self, event: Any, path: Path) -> Any:
        self._check_size_limits(event, 1)
        if isinstance(event, AliasEvent):
            return self._read_alias(event, path)
        if event.anchor:
            self.open_anchors.add(event.anchor)
        if isinstance(event, ScalarEvent):
            value = self._read_scalar(event, path)
        else:
            self._check_tag(event, path)
            self.depth += 1
            value = (
                self._read_mapping(event, path)
                if isinstance(event, MappingStartEvent)
                else self._read_sequence(event, path)
            )
            self.depth -= 1
        if event.anchor:
            self.open_anchors.discard(event.anchor)
            self.anchors[event.anchor] = value
        return value

    def _read_scalar(self, event: ScalarEvent, path: Path) -> Any:
        self._check_tag(event, path)
        if unreadable := _UNREADABLE.search(event.value):
            code = f"U+{ord(unreadable.group()):04X}"
            raise self._syntax_error(event, f"has an escape of {code}, which is not a valid text character; remove it")
        value = self._plain_scalar(event, path) if not event.style else event.value
        if isinstance(value, str) and self.included_from is not None:
            return IncludedText(value, self.included_from)
        return value

    def _plain_scalar(self, event: ScalarEvent, path: Path) -> Any:
        """Return the value of an unquoted scalar. Typographic quotes count as quotes."""
        inner = strip_typographic_quotes(event.value) if event.value[:1] in TYPOGRAPHIC_QUOTES else None
        if inner is not None:
            return inner
        lost = fix_inline_comment(event.value) if self.may_lose_comments and path[:1] not in FREE_TEXTS else None
        if lost:
            self._add_problem(
                event, path, f"got {show(event.value)}; a comment begins with a space and #; write {lost}"
            )
            return resolve_scalar(lost.partition("  #")[0])
        value = resolve_scalar(event.value)
        if type(value) in (int, float) and str(value) != event.value:
            self.has_spellings = True
            return with_spelling(value, event.value)
        return value

    def _read_mapping(self, event: Any, path: Path) -> YamlMapping:
        result = YamlMapping(self._mark_at(event, path))
        merged: list[YamlMapping] = []
        while not isinstance(start := next(self.events), MappingEndEvent):
            if not isinstance(start, ScalarEvent):
                self._read_node(start, path)
                self._add_problem(start, path, "got a list, a mapping or an alias as a key; must be a name")
                self._read_node(next(self.events), path)
                continue
            self._read_scalar(start, path)
            key = start.value
            if not start.style and key[:1] in TYPOGRAPHIC_QUOTES:
                key = strip_typographic_quotes(key) or key
            value = self._read_node(next(self.events), (*path, key))
            if key == "<<" and not start.style:
                merged += self._merge_key_mappings(start, value, path)
            elif value is None and result and (number := decimal_comma_message(*list(result.items())[-1], key)):
                self._add_problem(start, path, f"{number}; inside {{ }}, a comma begins the next key")
                last = next(reversed(result))
                result[last] = resolve_scalar(number.partition(f"; write {last}: ")[2].split()[0])
            elif key in result:
                line = result.marks[key].line
                self._add_problem(
                    start, (*path, key), f"the key was given before, in line {line}; remove one of the two"
                )
            else:
                result.put(key, value, self._mark_at(start, (*path, key)))
        return _apply_merge_keys(result, merged) if merged else result

    def _merge_key_mappings(self, event: Any, value: Any, path: Path) -> list[YamlMapping]:
        """Return the mappings that a YAML merge key (`<<`) refers to, with their source positions updated to the key
        path at which they are merged."""
        given = value if isinstance(value, YamlList) else [value]
        if not all(isinstance(mapping, YamlMapping) for mapping in given):
            self._add_problem(
                event, path, f"got {show(value)} after <<; must be a mapping, or a list of them: <<: *base"
            )
            return []
        return [copy_tree(mapping, path) for mapping in given]

    def _read_sequence(self, event: Any, path: Path) -> YamlList:
        result = YamlList(self._mark_at(event, path))
        while not isinstance(start := next(self.events), SequenceEndEvent):
            place = (*path, len(result))
            result.put(len(result), self._read_node(start, place), self._mark_at(start, place))
        return result

    def _read_alias(self, event: Any, path: Path) -> Any:
        if event.anchor in self.open_anchors:
            raise self._syntax_error(
                event, f"the alias {show('*' + event.anchor)} is inside its own anchor; write the value out"
            )
        if event.anchor not in self.anchors:
            known = f"must be {listed(sorted(self.anchors), 'or')}" if self.anchors else "no anchor was set before it"
            raise self._syntax_error(event, f"got the unknown alias {show('*' + event.anchor)}; {known}")
        value = self.anchors[event.anchor]
        self._check_size_limits(event, count_values(value), nesting_depth(value))
        return copy_tree(value, path)

    def _check_tag(self, event: Any, path: Path) -> None:
        if event.tag and event.tag != "!":
            self._add_problem(event, path, f"got the tag {show(event.tag)}; tags are not allowed; remove it")

    def _check_size_limits(self, event: Any, values: int, depth: int = 0) -> None:
        self.values += values
        if self.values > MAX_VALUES:
            raise self._syntax_error(event, f"more than {MAX_VALUES:,} values, aliases expanded; must be fewer")
        if self.depth + depth > MAX_DEPTH:
            raise self._syntax_error(event, f"nested more than {MAX_DEPTH} deep; must be flatter")

    def _mark_at(self, event: Any, path: Path) -> SourceMark:
        return SourceMark(path, event.start_mark.line + 1, self.origin, "" if self.included_from is None else self.name)

    def _add_problem(self, event: Any, path: Path, text: str) -> None:
        self.problems.append((self._mark_at(event, path), text))

    def _syntax_error(self, event: Any, text: str) -> ScenarioErrors:
        where = self.name if self.origin else f"{self.name}:{event.start_mark.line + 1}"
        return ScenarioErrors([f"{where}: {text}"])

    def _syntax_message(self, error: MarkedYAMLError) -> str:
        mark = error.problem_mark or error.context_mark
        known = diagnose_syntax_error(self.text, mark.line + 1) if mark and not self.origin else None
        if known:
            return f"{self.name}:{known[0]}: {known[1]}"
        problem = str(error.problem or error.context or "cannot be read")
        text = next((advice for key, advice in _ADVICE if key in problem), problem)
        line, column = (mark.line + 1, mark.column + 1) if mark else (1, 1)
        opened = ""
        if error.context_mark and error.context_mark.line + 1 < line and "expected" in problem:
            opened = f" (it begins in line {error.context_mark.line + 1})"
        where = self.name if self.origin else f"{self.name}:{line}"
        return f"{where}: not valid YAML at column {column}: {text}{opened}"


def _apply_merge_keys(own: YamlMapping, merged: list[YamlMapping]) -> YamlMapping:
    """Apply YAML 1.1 merge keys, as Compose does: a mapping's own keys win, then those of the earliest merged one."""
    result = YamlMapping(own.mark)
    for source in (own, *merged):
        for key, value in source.items():
            if key not in result:
                result.put(key, value, source.marks[key])
    return result
