"""Rewrite a YAML text so that it holds given data, changing as few characters as possible.

Each pass corrects the first difference and parses the text again. So if a change below an anchor also changes its
aliases, later passes restore their values.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from yaml import AliasEvent, CollectionEndEvent, MappingStartEvent, NodeEvent, ScalarEvent

from sim.core.errors import DsimError
from sim.model.forms.scalar import resolve_scalar, to_inline_yaml
from sim.scenario.yaml.layout import STEP, entry_lines
from sim.scenario.yaml.syntax import parse_events

LAYOUT = "x-canvas"
"""The extension key that holds the positions on the canvas. The scenario reader ignores it."""
MERGE = "<<"
MAX_PASSES = 1000
UNWRITABLE = "This change cannot be written into the text. Make it in the YAML instead."
_LINE_END = re.compile(r"\r?\n|\Z")
_COMMA = re.compile(r"((?:\s|#.*\n)*),[ \t]*")


@dataclass
class _Node:
    """A value and its extent in the text. `keys` is empty unless it is a mapping."""

    start: int
    end: int
    data: Any
    is_block: bool = False
    keys: list[_Node] = field(default_factory=list)
    values: list[_Node] = field(default_factory=list)
    alias_of: _Node | None = None


class _Splice(NamedTuple):
    start: int
    end: int
    text: str


def plain_document(text: str) -> Any:
    """Return the data of a text, with its extension keys. The text must have passed the reader's size limits."""
    return plain_copy(_Document(text).root.data)


def rewrite(text: str, wanted: dict[str, Any]) -> str:
    """Return the text changed to hold `wanted`. Raises: DsimError."""
    if "\r" in text and "\n" not in text:
        return rewrite(text.replace("\r", "\n"), wanted).replace("\n", "\r")
    newline = "\r\n" if "\r\n" in text else "\n"
    for _ in range(MAX_PASSES):
        document = _Document(text)
        if document.root.data == wanted:
            return text
        start, end, new = document.next_splice(wanted)
        text = text[:start] + re.sub(r"\r?\n", newline, new) + text[end:]
    raise DsimError(UNWRITABLE)


def plain_copy(data: Any) -> Any:
    """Return a deep copy of plain dicts and lists, in which aliases share nothing."""
    if isinstance(data, dict):
        return {key: plain_copy(value) for key, value in data.items()}
    return [plain_copy(item) for item in data] if isinstance(data, list) else data


def _inherited(merged: Any) -> dict[str, Any]:
    """Return the entries that the value of a merge key supplies."""
    sources = merged if isinstance(merged, list) else [merged]
    return {key: value for source in reversed(sources) if isinstance(source, dict) for key, value in source.items()}


def _block_lines(name: str, data: Any, depth: int) -> list[str]:
    """Return the lines of an entry, in block style for at least `depth` levels."""
    if not (depth and data and isinstance(data, dict)):
        return list(entry_lines(name, data, 0, STEP))
    lines = (line for key, value in data.items() for line in _block_lines(key, value, depth - 1))
    return [f"{to_inline_yaml(name)}:", *(" " * STEP + line for line in lines)]


class _Document:
    def __init__(self, text: str) -> None:
        self.text = text
        self.anchors: dict[str | None, _Node] = {}
        self.aliases: list[_Node] = []
        events = iter(parse_events(text))
        self.root = self._read(next(event for event in events if isinstance(event, NodeEvent)), events)

    def _read(self, event: Any, events: Iterator[Any]) -> _Node:
        node = _Node(event.start_mark.index, event.end_mark.index, None)
        if isinstance(event, AliasEvent):
            node.alias_of = self.anchors[event.anchor]
            node.data = node.alias_of.data
            self.aliases.append(node)
            return node
        self.anchors[event.anchor] = node
        if isinstance(event, ScalarEvent):
            node.data = event.value if event.style else resolve_scalar(event.value)
            node.end = node.start + len(self.text[node.start : node.end].rstrip())
            return node
        is_mapping = isinstance(event, MappingStartEvent)
        while not isinstance(child := next(events), CollectionEndEvent):
            if is_mapping:
                if not isinstance(child, ScalarEvent):
                    raise DsimError(UNWRITABLE)
                node.keys.append(self._read(child, events))
                node.keys[-1].data, child = child.value, next(events)
            node.values.append(self._read(child, events))
        closing: Any = child
        node.is_block = not event.flow_style
        is_bracketed = closing.end_mark.index > closing.start_mark.index
        node.end = closing.end_mark.index if is_bracketed else node.values[-1].end
        node.data = [value.data for value in node.values]
        if is_mapping:
            own = {key.data: value for key, value in zip(node.keys, node.data, strict=True)}
            node.data = _inherited(own.pop(MERGE, None)) | own
        return node

    def next_splice(self, wanted: dict[str, Any]) -> _Splice:
        """Return the next change. Before an anchor is removed, its aliases are written out."""
        splice = self._change_mapping(self.root, wanted)
        for alias in self.aliases:
            if alias.alias_of and splice.start <= alias.alias_of.start < splice.end <= alias.start:
                return _Splice(alias.start, alias.end, to_inline_yaml(alias.data))
        return splice

    def _change(self, node: _Node, wanted: Any, key: _Node | None = None) -> _Splice:
        if isinstance(node.data, dict) and isinstance(wanted, dict) and wanted:
            if node.alias_of and node.data.keys() <= wanted.keys():
                return _Splice(node.start, node.end, f"{{{MERGE}: {self.text[node.start : node.end]}}}")
            if node.keys and (node.is_block or node.start < node.keys[0].start):  # not the pair in `[cpu: 1ms]`
                return self._change_mapping(node, wanted)
        if isinstance(node.data, list) and isinstance(wanted, list) and wanted and node.values:
            return self._change_list(node, wanted)
        if key and (node.is_block or node.start == node.end):
            comment = re.search(r"\s+#.*", self.text[key.end : min(node.end, self._line_end(key.end))])
            return _Splice(key.end, node.end, f": {to_inline_yaml(wanted)}{comment[0] if comment else ''}")
        return _Splice(node.start, node.end, to_inline_yaml(wanted))

    def _change_mapping(self, node: _Node, wanted: dict[str, Any]) -> _Splice:
        own = {key.data: index for index, key in enumerate(node.keys)}
        renamed = dict(zip(node.data, wanted, strict=False)) if len(wanted) == len(node.data) else {}
        for name, index in own.items():
            key, value = node.keys[index], node.values[index]
            if name in wanted and value.data != wanted[name]:
                return self._change(value, wanted[name], key)
            if name not in wanted and name in renamed and renamed[name] not in node.data:
                return _Splice(key.start, key.end, to_inline_yaml(renamed[name]))
        for name, data in wanted.items():
            if name not in node.data or node.data[name] != data:
                return self._add_entry(node, name, data)
        removed = next(name for name in node.data if name not in wanted)
        if removed in own:
            return self._remove(node, own[removed])
        merged = node.values[own[MERGE]]
        kept = {name: data for name, data in _inherited(merged.data).items() if name in wanted}
        return self._change(merged, kept, node.keys[own[MERGE]])

    def _change_list(self, node: _Node, wanted: list[Any]) -> _Splice:
        old = node.data
        common = min(len(old), len(wanted))
        index = next((index for index in range(common) if old[index] != wanted[index]), common)
        if len(old) > len(wanted):
            return self._remove(node, index)
        if len(old) == len(wanted):
            return self._change(node.values[index], wanted[index])
        item = ("- " if node.is_block else "") + to_inline_yaml(wanted[index])
        if index:
            return self._insert_after(node, index - 1, [item])
        start = self._entry_start(node, 0)
        return _Splice(start, start, item + ("\n" + " " * self._column(start) if node.is_block else ", "))

    def _add_entry(self, node: _Node, name: str, data: Any) -> _Splice:
        last = len(node.keys) - 1
        if not node.is_block:
            return self._insert_after(node, last, [to_inline_yaml({name: data})[1:-1]])
        if node is not self.root:
            follows_block = bool(node.values[last].is_block and node.values[last].keys)
            return self._insert_after(node, last, _block_lines(name, data, int(follows_block)))
        if last and node.keys[last].data == LAYOUT:  # it stays at the end
            last -= 1
        lines = _block_lines(name, data, 2 if name in ("services", "traffic") else 1)
        return self._insert_after(node, last, ["", *lines] if isinstance(data, dict) else lines)

    def _insert_after(self, node: _Node, index: int, lines: list[str]) -> _Splice:
        end = node.values[index].end
        if not node.is_block:
            return _Splice(end, end, f", {lines[0]}")
        end, indent = self._line_end(end), " " * self._column(self._entry_start(node, index))
        return _Splice(end, end, "".join(f"\n{line and indent}{line}" for line in lines))

    def _remove(self, node: _Node, index: int) -> _Splice:
        """Remove one of several entries. Comments on other lines stay."""
        start, end = self._entry_start(node, index), node.values[index].end
        if not node.is_block:
            if comma := _COMMA.match(self.text, end):
                return _Splice(start, comma.end(), comma[1])
            previous = node.values[index - 1].end
            return _Splice(start if "#" in self.text[previous:start] else previous, end, "")
        line_start = start - self._column(start)
        if not line_start or self.text[line_start:start].strip():  # the first line, or the key after a dash
            rest = self.text[self._line_end(end) :]
            return _Splice(start, len(self.text) - len(rest.lstrip()), "")
        before = self.text[:line_start]
        before = before.rstrip("\r\n") if node is self.root else before[:-1].removesuffix("\r")
        return _Splice(len(before), self._line_end(end), "")

    def _entry_start(self, node: _Node, index: int) -> int:
        if node.keys or not node.is_block:
            return (node.keys or node.values)[index].start
        after = node.values[index - 1].end if index else node.start
        tokens = re.compile(r"#.*|&\S+|-").finditer(self.text, after)
        return next(token.start() for token in tokens if token[0] == "-")

    def _column(self, index: int) -> int:
        return index - self.text.rfind("\n", 0, index) - 1

    def _line_end(self, index: int) -> int:
        found = _LINE_END.search(self.text, index)
        assert found is not None
        return found.start()
