"""Keep the spelling of numbers in the initial data of stores that hold strings, where `1.10` is not `1.1`."""

import re
from collections.abc import Iterable
from typing import Any

from sim.scenario.yaml.tree import Path, YamlList, YamlMapping
from sim.systems.base import STORES

_DATA_PATH = re.compile(r"(?:^|\.)(?:stores\.[^.]+|registry)\.(?P<kind>\w+)(?:@[0-9.]+)?\.data\.")


def is_stored_as_text(path: Path) -> bool:
    """Return whether a path lies in the `data` of a store that holds only strings. A part may have several keys."""
    found = _DATA_PATH.search(".".join(map(str, path)))
    if not found or found["kind"] not in STORES:
        return False
    data = STORES[found["kind"]].parameters.get("data")
    return data is not None and data.kind in ("strings", "collections")


class _SpelledInteger(int):
    text: str


class _SpelledFloat(float):
    text: str


def with_spelling(number: float, text: str) -> float:
    """Return a number that remembers its text until `resolve_spellings`. An alias may yet copy it into `data`."""
    spelled = _SpelledInteger(number) if isinstance(number, int) else _SpelledFloat(number)
    spelled.text = text
    return spelled


def resolve_spellings(value: Any, path: Path) -> Any:
    """Replace the results of `with_spelling` in a tree by their text where a store keeps that, or by plain numbers."""
    if isinstance(value, _SpelledInteger | _SpelledFloat):
        return value.text if is_stored_as_text(path) else value.real
    entries: Iterable[tuple[str | int, object]] = value.entries() if isinstance(value, YamlMapping | YamlList) else ()
    for key, item in entries:
        value[key] = resolve_spellings(item, (*path, key))
    return value
