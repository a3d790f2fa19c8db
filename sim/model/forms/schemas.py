"""Pieces of the JSON schema. Each stands beside the reader of what it describes; `sim.scenario.schema` joins them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

Schema = dict[str, Any]
Rules = Sequence[Mapping[str, Any]]
"""What holds between the keys of a mapping."""
PARTS: dict[str, Callable[[], Schema]] = {}
"""What the schema has once, by name. Each is made when it is asked for: by then the registries are full."""
ALSO = "x-also"
"""Of a key: its other names."""
ONLY_PATCHES = "x-only-patches"
"""Marks a rule of a form that a file may break with a note. Patches go by it."""
WEIGHT = {"type": "number", "exclusiveMinimum": 0}


def schema_of(name: str) -> Schema:
    """A reference to a part."""
    return {"x-schema-of": name}


def part(name: str, make: Callable[[], Schema]) -> Schema:
    """Declare a part, and refer to it."""
    PARTS[name] = make
    return schema_of(name)


def any_of(*ways: Schema) -> Schema:
    return {"anyOf": list(ways)}


def choices_schema(*allowed: str) -> Schema:
    return {"enum": list(allowed)}


def list_schema(items: Schema, **rules: Any) -> Schema:
    """A list that is not empty."""
    return {"type": "array", "items": items, "minItems": 1, **rules}


def one_or_several(schema: Schema) -> Schema:
    return any_of(schema, list_schema(schema, uniqueItems=True))


def some_keys(properties: Mapping[str, Any]) -> Schema:
    """A mapping with at least one of some keys."""
    return {"type": "object", "properties": dict(properties), "additionalProperties": False, "minProperties": 1}


def one_key(properties: Mapping[str, Any]) -> Schema:
    """A mapping with one of some keys."""
    return some_keys(properties) | {"maxProperties": 1}


def also_alone(kinds: Mapping[str, Any]) -> dict[str, Any]:
    """By their names, with their version or without."""
    return {**{name.partition("@")[0]: kind for name, kind in reversed(list(kinds.items()))}, **kinds}


def named_schema(kinds: Mapping[str, Schema], *words: str) -> Schema:
    """A name alone, or as a mapping to its keys; or one of some other words."""
    return any_of(choices_schema(*words, *also_alone(kinds)), one_key(also_alone(kinds)))


def one_way_of(*ways: tuple[Sequence[str], Sequence[str]]) -> Schema:
    """A rule between keys. Each way has keys that it needs, and keys that it may have; it has none of the others."""
    keys = dict.fromkeys(key for needs, may in ways for key in (*needs, *may))
    return {
        "oneOf": [
            {"required": list(needs), "properties": {key: False for key in keys if key not in (*needs, *may)}}
            for needs, may in ways
        ]
    }


def some_of(*keys: str) -> Schema:
    """A rule between keys: at least one of these."""
    return any_of(*({"required": [key]} for key in keys))


def only_one_of(*keys: str) -> Schema:
    """A rule between keys: exactly one of these."""
    return {"oneOf": [{"required": [key]} for key in keys]}
