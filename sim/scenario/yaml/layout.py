"""Edit hand-written YAML text in place: replace scalars and insert entries, leaving every other character unchanged."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from yaml import MappingEndEvent, MappingStartEvent, NodeEvent, ScalarEvent, SequenceEndEvent, SequenceStartEvent

from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.yaml import syntax

WIDTH = 110
"""Maximum length of an entry that is written on one line."""
STEP = 2
"""Default number of spaces per indentation level."""


class TextSpan(NamedTuple):
    """The position of a YAML value in its text: its end and, for a mapping, the column of its keys and its entries."""

    end: int
    column: int = 0
    is_flow: bool = False
    entries: Mapping[str, TextSpan] = {}
    key_start: int = 0
    """Offset at which the key of a mapping's entry begins."""
    key_end: int = 0


def scalar_spans(text: str) -> Iterator[tuple[int, int, ScalarEvent]]:
    """Yield the start and end offsets of each key and scalar value, with its parser event."""
    for event in syntax.parse_events(text):
        if isinstance(event, ScalarEvent) and event.start_mark and event.end_mark:
            yield event.start_mark.index, event.end_mark.index, event


def with_replacements(text: str, replacements: Iterable[tuple[int, int, str]]) -> str:
    """Return the text with each (start, end, new text) applied. The ranges must not overlap."""
    for start, end, new in sorted(replacements, reverse=True):
        text = text[:start] + new + text[end:]
    return text


def root_span(text: str) -> TextSpan:
    """Return the span of a file's top-level mapping."""
    events = syntax.parse_events(text)
    return _span_of(next(event for event in events if isinstance(event, NodeEvent)), events, text)


def _event_end_offset(event: Any) -> int:
    return int(event.end_mark.index)


def _span_of(event: Any, events: Iterator[Any], text: str) -> TextSpan:
    if isinstance(event, MappingStartEvent):
        return _mapping_span(event, events, text)
    if isinstance(event, SequenceStartEvent):
        end = _event_end_offset(event)
        while not isinstance(item := next(events), SequenceEndEvent):
            end = _span_of(item, events, text).end
        return TextSpan(_event_end_offset(item) if event.flow_style else end)
    if isinstance(event, ScalarEvent) and event.style in ("|", ">"):  # ends with the lines below it
        return TextSpan(len(text[: _event_end_offset(event)].rstrip()))
    return TextSpan(_event_end_offset(event))


def _mapping_span(event: Any, events: Iterator[Any], text: str) -> TextSpan:
    end, column = _event_end_offset(event), event.start_mark.column
    entries: dict[str, TextSpan] = {}
    while not isinstance(key := next(events), MappingEndEvent):
        if not entries:
            column = key.start_mark.column
        after = _span_of(key, events, text).end
        value = _span_of(next(events), events, text)._replace(key_start=int(key.start_mark.index), key_end=after)
        entries[str(getattr(key, "value", ""))] = value
        end = max(after, value.end)
    return TextSpan(_event_end_offset(key) if event.flow_style else end, column, bool(event.flow_style), entries)


def indent_step(whole: TextSpan) -> int:
    """Return the number of spaces by which a level of the file is indented."""
    columns = (span.column for span in whole.entries.values() if span.entries and not span.is_flow)
    return next(columns, STEP) or STEP


def append_mapping_entries(text: str, mapping: TextSpan, entries: Mapping[str, Any], step: int) -> str:
    """Return the text with new entries after the last one of a mapping. `step` is the indentation per level."""
    newline = "\r\n" if "\r\n" in text else "\n"
    end = max(span.end for span in mapping.entries.values())
    if mapping.is_flow:
        piece = to_inline_yaml(entries)[1:-1]
        begin = text.rfind("\n", 0, end) + 1
        gap = " " if end - begin + len(piece) < WIDTH else newline + " " * mapping.column
        return f"{text[:end]},{gap}{piece}{text[end:]}"
    rest = text.find("\n", end)
    rest = len(text) if rest < 0 else rest - (newline == "\r\n")
    lines = [line for key, value in entries.items() for line in entry_lines(key, value, mapping.column, step)]
    return text[:rest] + "".join(f"{newline}{line}" for line in lines) + text[rest:]


def entry_lines(key: str, value: Any, indent: int, step: int) -> list[str]:
    """Return the lines of a mapping's entry: a single line if that is short enough."""
    line = f"{' ' * indent}{to_inline_yaml(key)}: {to_inline_yaml(value)}"
    if len(line) <= WIDTH or not isinstance(value, Mapping | list | tuple) or not value:
        return [line]
    lines = [f"{' ' * indent}{to_inline_yaml(key)}:"]
    if isinstance(value, Mapping):
        return lines + [line for below, item in value.items() for line in entry_lines(below, item, indent + step, step)]
    return lines + [line for item in value for line in _item_lines(item, indent + step, step)]


def _item_lines(value: Any, indent: int, step: int) -> list[str]:
    """Return the lines of a list item."""
    line = f"{' ' * indent}- {to_inline_yaml(value)}"
    if len(line) <= WIDTH or not isinstance(value, Mapping) or not value:
        return [line]
    lines = [line for key, item in value.items() for line in entry_lines(key, item, indent + 2, step)]
    return [f"{' ' * indent}- {lines[0].lstrip()}", *lines[1:]]
