"""Make the change of one variant in another variant, which keeps its own differences."""

from difflib import SequenceMatcher

from sim.scenario.variants.patch import NAMED_SECTIONS

PART_SECTIONS = *NAMED_SECTIONS, "stores", "registry"
NAMING_KEYS = "zones", "call", "publish"
"""The keys that say which link or step an item of a list is."""

type Keys = tuple[object, ...]


class MissingPartError(Exception):
    """The change is about a part, a link or a step that the other variant does not have."""


def transferred(old: object, new: object, other: object, path: Keys = ()) -> object:
    """Return `other` with the change from `old` to `new`. None stands for no value. Raises: MissingPartError."""
    if old == new:
        return other
    if other in (old, new):
        return new
    given = [value for value in (old, new, other) if value is not None]
    # A section, such as `network`, appears with its first entry and goes with its last.
    if all(isinstance(value, dict) for value in given) and (len(path) <= 1 or None not in (old, new)):
        changed = _transferred_keys(_mapping(old), _mapping(new), _mapping(other), path)
        if other is None and changed and len(path) == 2 and path[0] in PART_SECTIONS:
            raise MissingPartError
        return changed if changed or (new is not None and other is not None) else None
    if all(isinstance(value, list) and all(isinstance(item, dict) for item in value) for value in given):
        return _transferred_items(_items(old), _items(new), _items(other), path) or None
    return new


def _mapping(value: object) -> dict[object, object]:
    return value if isinstance(value, dict) else {}


def _items(value: object) -> list[dict[object, object]]:
    return value if isinstance(value, list) else []


def _transferred_keys(
    old: dict[object, object], new: dict[object, object], other: dict[object, object], path: Keys
) -> dict[object, object]:
    values = {key: transferred(old.get(key), new.get(key), other.get(key), (*path, key)) for key in other | old | new}
    return {key: value for key, value in values.items() if value is not None}


def _identity(item: dict[object, object]) -> str:
    """Return what a link or a step is, whatever its settings are."""
    key = next((key for key in NAMING_KEYS if key in item), None)
    if key is None:
        return str(next(iter(item), ""))
    named = item[key]
    return f"{key} {sorted(map(str, named)) if isinstance(named, list) else named}"


def _counterparts(items: list[dict[object, object]], others: list[dict[object, object]]) -> dict[int, int]:
    """Return the position in `others` of each item that is there too."""
    matcher = SequenceMatcher(None, list(map(_identity, items)), list(map(_identity, others)), autojunk=False)
    return {start + n: there + n for start, there, size in matcher.get_matching_blocks() for n in range(size)}


def _transferred_items(
    old: list[dict[object, object]], new: list[dict[object, object]], other: list[dict[object, object]], path: Keys
) -> list[object]:
    """An added item takes the place of the one that it replaces, or follows its predecessor. A link that `other` has
    already is changed instead."""
    was, there = _counterparts(new, old), _counterparts(old, other)
    deleted = {there[index] for index in there.keys() - was.values()}
    own = {_identity(item): n for n, item in enumerate(other) if n not in there.values() and "zones" in item}
    result: dict[tuple[int, int], object] = {(n, -1): item for n, item in enumerate(other) if n not in deleted}
    place = -1
    for index, item in enumerate(new):
        if index in was and was[index] in there:
            place = there[was[index]]
            result[place, -1] = transferred(old[was[index]], item, other[place], (*path, place))
        elif index in was:
            if item != old[was[index]]:
                raise MissingPartError
        elif _identity(item) in own:
            result[own[_identity(item)], -1] = item
        else:
            if (replaced := there.get(was.get(index - 1, -1) + 1)) in deleted and replaced is not None:
                place = max(place, replaced)
            result[place if old else len(other), index] = item
    return [result[position] for position in sorted(result)]
