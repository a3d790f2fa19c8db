"""Building blocks of the JSON schema. Each part is declared next to its parser, and `sim.scenario.schema` joins
them."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

Schema = dict[str, Any]
Rules = Sequence[Mapping[str, Any]]
"""JSON schema constraints between the keys of a mapping."""
PARTS: dict[str, Callable[[], Schema]] = {}
"""Factories of the schema's shared definitions, by name. They run on demand, after all classes are registered."""
DEFAULTS = "x-defaults"
"""Holds a function that returns a key's `Parameter` by product or version; `sim.scenario.schema` writes the texts."""
ALSO = "x-also"
"""Schema keyword that lists a key's aliases."""
ONLY_PATCHES = "x-only-patches"
"""Schema keyword that marks a constraint which is enforced only on patches to a scenario. A scenario file that violates
it gets a note, not an error."""
WEIGHT = {"type": "number", "exclusiveMinimum": 0}


def schema_reference(name: str) -> Schema:
    """Return a reference to the shared schema definition `name`."""
    return {"x-schema-of": name}


def shared_schema(name: str, make: Callable[[], Schema]) -> Schema:
    """Register a shared schema definition, and return a reference to it."""
    PARTS[name] = make
    return schema_reference(name)


def any_of(*options: Schema) -> Schema:
    return {"anyOf": list(options)}


def choices_schema(*allowed: str) -> Schema:
    return {"enum": list(allowed)}


def list_schema(items: Schema, **rules: Any) -> Schema:
    """Return the schema of a non-empty list."""
    return {"type": "array", "items": items, "minItems": 1, **rules}


def one_or_list_schema(schema: Schema) -> Schema:
    return any_of(schema, list_schema(schema, uniqueItems=True))


def some_keys_schema(properties: Mapping[str, Any]) -> Schema:
    """Return the schema of a mapping with at least one of the given keys, and no others."""
    return {"type": "object", "properties": dict(properties), "additionalProperties": False, "minProperties": 1}


def one_key_schema(properties: Mapping[str, Any]) -> Schema:
    """Return the schema of a mapping with exactly one of the given keys."""
    return some_keys_schema(properties) | {"maxProperties": 1}


def with_unversioned_names(kinds: Mapping[str, Any]) -> dict[str, Any]:
    """Return `kinds` with additional entries for the names without their `@version`."""
    return {**{name.partition("@")[0]: kind for name, kind in reversed(list(kinds.items()))}, **kinds}


def named_schema(kinds: Mapping[str, Schema], *words: str) -> Schema:
    """Return the schema of `name`, `{name: {keys}}`, or one of the additional `words`."""
    return any_of(choices_schema(*words, *with_unversioned_names(kinds)), one_key_schema(with_unversioned_names(kinds)))


def exactly_one_key_set_rule(*options: tuple[Sequence[str], Sequence[str]]) -> Schema:
    """Return a JSON schema constraint that a mapping matches exactly one of `options`, each a pair of (required keys,
    optional keys), and has no keys of the other options."""
    keys = dict.fromkeys(key for needs, may in options for key in (*needs, *may))
    return {
        "oneOf": [
            {"required": list(needs), "properties": {key: False for key in keys if key not in (*needs, *may)}}
            for needs, may in options
        ]
    }


def at_least_one_key_rule(*keys: str) -> Schema:
    """Return a rule that requires at least one of the keys."""
    return any_of(*({"required": [key]} for key in keys))


def exactly_one_key_rule(*keys: str) -> Schema:
    """Return a rule that requires exactly one of the keys."""
    return {"oneOf": [{"required": [key]} for key in keys]}
