"""YAML text that people wrote, with new entries in it: every other character stays as it is."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from yaml import MappingEndEvent, MappingStartEvent, NodeEvent, ScalarEvent, SequenceEndEvent, SequenceStartEvent

from sim.model.forms.scalar import written
from sim.scenario import syntax

WIDTH = 110
"""Of a line that is still written as one."""
STEP = 2
"""Spaces of a level, where a file does not show its own."""


class Place(NamedTuple):
    """Where a value ends; of a mapping also the column of its keys, and the places of its entries."""

    end: int
    column: int = 0
    is_flow: bool = False
    entries: Mapping[str, Place] = {}
    key_start: int = 0
    """Where the key of a mapping's entry begins."""
    key_end: int = 0


def top(text: str) -> Place:
    """The place of a file's mapping."""
    events = syntax.events(text)
    return _place(next(event for event in events if isinstance(event, NodeEvent)), events, text)


def _end(event: Any) -> int:
    return int(event.end_mark.index)


def _place(event: Any, events: Iterator[Any], text: str) -> Place:
    if isinstance(event, MappingStartEvent):
        return _mapping(event, events, text)
    if isinstance(event, SequenceStartEvent):
        end = _end(event)
        while not isinstance(item := next(events), SequenceEndEvent):
            end = _place(item, events, text).end
        return Place(_end(item) if event.flow_style else end)
    if isinstance(event, ScalarEvent) and event.style in ("|", ">"):  # ends with the lines below it
        return Place(len(text[: _end(event)].rstrip()))
    return Place(_end(event))


def _mapping(event: Any, events: Iterator[Any], text: str) -> Place:
    end, column = _end(event), event.start_mark.column
    entries: dict[str, Place] = {}
    while not isinstance(key := next(events), MappingEndEvent):
        if not entries:
            column = key.start_mark.column
        after = _place(key, events, text).end
        value = _place(next(events), events, text)._replace(key_start=int(key.start_mark.index), key_end=after)
        entries[str(getattr(key, "value", ""))] = value
        end = max(after, value.end)
    return Place(_end(key) if event.flow_style else end, column, bool(event.flow_style), entries)


def indent_step(whole: Place) -> int:
    """Return the number of spaces by which a level of the file is indented."""
    columns = (place.column for place in whole.entries.values() if place.entries and not place.is_flow)
    return next(columns, STEP) or STEP


def with_entries(text: str, mapping: Place, entries: Mapping[str, Any], step: int) -> str:
    """The text with new entries behind the last one of a mapping. `step` is what a level is indented by."""
    newline = "\r\n" if "\r\n" in text else "\n"
    end = max(place.end for place in mapping.entries.values())
    if mapping.is_flow:
        piece = written(entries)[1:-1]
        begin = text.rfind("\n", 0, end) + 1
        gap = " " if end - begin + len(piece) < WIDTH else newline + " " * mapping.column
        return f"{text[:end]},{gap}{piece}{text[end:]}"
    rest = text.find("\n", end)
    rest = len(text) if rest < 0 else rest - (newline == "\r\n")
    lines = [line for key, value in entries.items() for line in lines_of(key, value, mapping.column, step)]
    return text[:rest] + "".join(f"{newline}{line}" for line in lines) + text[rest:]


def lines_of(key: str, value: Any, indent: int, step: int) -> list[str]:
    """An entry of a mapping: on one line where that is short enough."""
    line = f"{' ' * indent}{written(key)}: {written(value)}"
    if len(line) <= WIDTH or not isinstance(value, Mapping | list | tuple) or not value:
        return [line]
    lines = [f"{' ' * indent}{written(key)}:"]
    if isinstance(value, Mapping):
        return lines + [line for below, item in value.items() for line in lines_of(below, item, indent + step, step)]
    return lines + [line for item in value for line in _item(item, indent + step, step)]


def _item(value: Any, indent: int, step: int) -> list[str]:
    """An item of a list."""
    line = f"{' ' * indent}- {written(value)}"
    if len(line) <= WIDTH or not isinstance(value, Mapping) or not value:
        return [line]
    lines = [line for key, item in value.items() for line in lines_of(key, item, indent + 2, step)]
    return [f"{' ' * indent}- {lines[0].lstrip()}", *lines[1:]]
