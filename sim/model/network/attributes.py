"""Read the optional attributes of vertices, and find misspelt attributes.

Graphs carry attributes for other purposes too, so a value that does not fit is never an error here.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from functools import lru_cache
from typing import Any

from sim.model.network.geography import Place, find_cities
from sim.model.network.maps import location_attribute

MAP_KEYS = ("latitude", "longitude", "city")
"""Attributes of vertices that are read in any case of letters."""
LEAST_SIMILARITY = 0.8
"""The similarity from which a name counts as misspelt. `cost` and `host`, or `rank` and `rack`, have 0.75."""
_FLAGS = {"true": True, "1": True, "1.0": True, "false": False, "0": False, "0.0": False}


def host_flag(attributes: Mapping[str, Any]) -> bool | None:
    """Return a vertex's `host`, which GML writes as 0 or 1; None if it is missing or is not a flag."""
    return _FLAGS.get(str(attributes.get("host")).lower())


def hosts_among(flags: Mapping[str, bool | None]) -> list[str]:
    """Return the vertices that are marked as hosts or, if there are none, those that are not marked at all."""
    return [name for name, flag in flags.items() if flag] or [name for name, flag in flags.items() if flag is None]


def place_of(attributes: Mapping[str, Any]) -> Place | None:
    """Return a vertex's place on Earth; None if it has no valid coordinates and no unambiguous city."""
    location = location_attribute(attributes)
    if isinstance(location, str):
        return cities[0] if len(cities := find_cities(location)) == 1 else None
    degrees = number_pair(location)
    return Place(*degrees) if degrees and abs(degrees[0]) <= 90.0 and abs(degrees[1]) <= 180.0 else None


def number_pair(value: Any) -> tuple[float, float] | None:
    """Return a value as two finite numbers, or None if it is anything else."""
    try:
        x, y = map(float, () if isinstance(value, str | Mapping) else value)
    except TypeError, ValueError, OverflowError:
        return None
    return (x, y) if math.isfinite(x) and math.isfinite(y) else None


def misspellings(
    noun: str, items: Iterable[tuple[str, Mapping[Any, Any]]], keys: tuple[str, ...]
) -> Iterator[tuple[str, str]]:
    """Yield each misspelt attribute of some edges or vertices once, with a sentence about it."""
    owners: dict[tuple[str, str], list[str]] = {}
    for name, attributes in items:
        for given in map(str, attributes):
            if (meant := _meant_key(given, keys)) and meant not in attributes:
                owners.setdefault((given, meant), []).append(name)
    for (given, meant), names in owners.items():
        yield given, f"the attribute {given} of {first_of(noun, names)} is unknown (did you mean {meant}?); rename it"


def first_of(noun: str, names: Sequence[str]) -> str:
    """Return `the edge a – b`, or `the edge a – b and 3 more`."""
    return f"the {noun} {names[0]}" + (f" and {len(names) - 1:,} more" if len(names) > 1 else "")


@lru_cache(maxsize=1024)
def _meant_key(given: str, keys: tuple[str, ...]) -> str | None:
    """Return the key that differs from a name only by case, a unit (`latency_ms`), swapped letters or a typo."""
    lower = given.lower()
    if given in keys or (lower in keys and lower in MAP_KEYS):
        return None
    alike = [key for key in keys if sorted(lower) == sorted(key) or (len(key) > 4 and lower.startswith(f"{key}_"))]
    return next(iter(alike or get_close_matches(lower, keys, 1, LEAST_SIMILARITY)), None)
