"""The state of a user's process: its public attributes."""

import re
from collections import deque
from collections.abc import Iterator, Mapping
from typing import Any

from sim.engine.control.log_entries import State, Value

MOST_ITEMS, MOST_CHARACTERS = 12, 60
MOST_DISK_FIELDS = 3
"""A disk with more entries is shown as one collection."""


def itemized_state(process: Any) -> Iterator[tuple[str, str]]:
    """Yield the name and the value of each attribute, or of each of its items, as two parts of a statement."""
    for name, value in _attributes(process):
        if isinstance(value, set | frozenset):
            yield from ((f"{item} in {name}", "") for item in sorted(map(repr, value)))
        elif isinstance(value, Mapping | list):
            items = value.items() if isinstance(value, Mapping) else enumerate(value)
            yield from ((f"{name}[{key!r}]", f" = {item!r}") for key, item in items if _is_data(item))
        else:
            yield name, f" = {value!r}"


def abridged_state(process: Any) -> State:
    """Return the attributes and the entries of the disk, with only the last items of long collections."""
    fields = dict(_attributes(process))
    if isinstance(fields.get("disk"), Mapping) and len(fields["disk"]) <= MOST_DISK_FIELDS:
        fields |= {f"disk: {key}": value for key, value in fields.pop("disk").items()}
    return {name: _abridged(value) for name, value in fields.items()}


def _abridged(value: Any) -> Value:
    if isinstance(value, Mapping):
        items = [f"{_text(key)}: {_text(item)}" for key, item in deque(value.items(), MOST_ITEMS) if _is_data(item)]
    elif isinstance(value, set | frozenset | list | deque):
        ordered = sorted(value, key=repr) if isinstance(value, set | frozenset) else value
        items = [_text(item) for item in deque(ordered, MOST_ITEMS) if _is_data(item)]
    else:
        return _text(value)
    return (f"{len(value) - MOST_ITEMS:,} more", *items) if len(value) > MOST_ITEMS else tuple(items)


def _text(value: Any) -> str:
    text = f"{value:.6g}" if isinstance(value, float) else without_addresses(str(value))
    return text if len(text) <= MOST_CHARACTERS else f"{text[: MOST_CHARACTERS - 1]}…"


def _attributes(process: Any) -> Iterator[tuple[str, Any]]:
    for name, value in sorted(vars(process).items(), key=lambda item: item[0] == "disk"):
        is_own = name[0] != "_" and name not in ("name", "members", "peers", "clock", "random")
        if is_own and (isinstance(value, Mapping) or _is_data(value)):
            yield name, value


def _is_data(value: Any) -> bool:
    return not (callable(value) or hasattr(value, "_loop"))  # asyncio's tasks, locks and queues have a loop


def without_addresses(text: str) -> str:
    return re.sub(" at 0x[0-9a-fA-F]+", "", text)
