"""Where a file has one of several kinds of things, by the declarations of the language.

A variant that says `limit: {codel: {}}` means another limit than the `fixed` one of the file, not both. So a patch
pushes out what cannot stand beside it: another kind with its settings, or keys that exclude a given one.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Set
from functools import cache
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from pydantic import WithJsonSchema

from sim.core.readings import matching_names
from sim.model.forms import CallPolicyForm, Form
from sim.model.forms.base import FORMS, keys_of, rename_keys
from sim.model.forms.policy import RIVALS
from sim.model.forms.schemas import ALSO, PARTS
from sim.model.forms.spellings import is_none
from sim.scenario.document import ScenarioForm
from sim.scenario.services import ServiceForm

Schema = Mapping[str, Any]
"""JSON schema, with `x-form` where a form declares the keys, and `x-schema-of` where it refers to a part."""


class Place:
    """A place of the language: what a mapping there may have."""

    def __init__(self, *ways: Schema) -> None:
        self.ways = [of for way in ways for of in _mappings(way)]

    def below(self, key: str) -> Place:
        return Place(*(found for way in self.ways if (found := _at(way, key)) is not None))

    def rename_keys(self, here: dict[str, Any]) -> None:
        """Give the keys of a mapping their usual names. Raises MistakesError where that makes two keys the same."""
        if any(_at(way, key) is None for way in self.ways for key in here):
            rename_keys(here, self._names(here))

    def usual(self, key: str) -> str:
        """The usual name of a key."""
        found = [] if any(_at(way, key) is not None for way in self.ways) else matching_names(key, self._names(()))
        return found[0] if len(found) == 1 else key

    def _names(self, here: Collection[str]) -> dict[str, Collection[str]]:
        """The keys that a mapping may have here, with their other names; so are those of `here` that people choose."""
        names: dict[str, Collection[str]] = {}
        for way in self.ways:
            names |= way["x-form"].names() if "x-form" in way else dict.fromkeys(way.get("properties", {}), ())
        return names | {key: () for key in here if any(_at(way, key) is not None for way in self.ways)}

    def pushed_out(self, there: Collection[str], given: Mapping[str, Any]) -> set[str]:
        """The keys of a mapping that cannot stay when a patch gives these, with their values."""
        rest = [key for key in there if key not in given]
        if any(issubclass(way.get("x-form", Form), CallPolicyForm) for way in self.ways):
            return {RIVALS[key] for key, value in given.items() if key in RIVALS and not is_none(value)} & set(rest)
        same = set[str]()
        if len(self.ways) == 1 and "x-form" not in (only := self.ways[0]):  # unknown keys are of no other kind here
            names = {key: of.get(ALSO, ()) for key, of in only.get("properties", {}).items() if of}
            named = {name for key in given for name in matching_names(key, names)}
            same = {key for key in rest if named.intersection(matching_names(key, names))}
            rest = [key for key in rest if _at(only, key) is not None]
        fitting = [way for way in self.ways if all(_at(way, key) is not None for key in given)]
        if not rest or not given or not fitting:
            return same
        return same | min(({key for key in rest if not _stays(way, given, key)} for way in fitting), key=len)


def scenario() -> Place:
    """The whole file, or a variant."""
    return Place({"x-form": ScenarioForm})


def service() -> Place:
    return Place({"x-form": ServiceForm})


def _stays(way: Schema, given: Collection[str], key: str) -> bool:
    """May a key stay beside those that are given?"""
    if _at(way, key) is None or len(given) >= way.get("maxProperties", len(given) + 1):
        return False
    rules = [way, *way.get("allOf", ()), *(way["x-form"].rules if "x-form" in way else ())]
    return not any(_excludes(rule, set(given), key) for rule in rules)


def _excludes(rule: Schema, given: Set[str], key: str) -> bool:
    """Does a rule between keys forbid one beside those that are given? Of several ways to say something, one that is
    given in full excludes the keys of the others."""
    if set(never := rule.get("not", {})) == {"required"} and {key} < set(never["required"]) <= given | {key}:
        return True
    if set(condition := rule.get("if", {})) == {"required"} and set(condition["required"]) <= given:
        return _forbids(rule.get("then", {}), key)
    ways = rule.get("oneOf", ())
    chosen = [way for way in ways if "required" in way and set(way["required"]) <= given]
    others = {name for way in ways for name in _named_in(way)}
    return any(_forbids(way, key) or key in others - _named_in(way) for way in chosen)


def _named_in(way: Schema) -> set[str]:
    return {*way.get("required", ()), *(name for one in way.get("anyOf", ()) for name in one.get("required", ()))}


def _forbids(way: Schema, key: str) -> bool:
    return way.get("properties", {}).get(key) is False


def _at(way: Schema, key: str) -> Schema | None:
    """What stands at a key; None where there is no such key."""
    if "x-form" in way:
        fields = keys_of(way["x-form"])
        return _of_type(fields[key].annotation, tuple(fields[key].metadata)) if key in fields else None
    if key in way.get("properties", {}):
        found: Schema | None = way["properties"][key] or None
        return found
    if way.get("maxProperties") == 1:
        return {}  # of a plugin
    rest = way.get("additionalProperties", {})
    return rest if isinstance(rest, Mapping) else None


def _mappings(schema: Schema) -> Iterator[Schema]:
    """The ways in which a value may be a mapping."""
    if "x-schema-of" in schema:
        yield from _mappings(_part(schema["x-schema-of"]))
    elif "anyOf" in schema:
        for way in schema["anyOf"]:
            yield from _mappings(way)
    elif "x-form" in schema or schema.get("type") == "object":
        yield schema


@cache
def _part(name: str) -> Schema:
    """What the JSON schema has by this name."""
    form = FORMS.get(name.removesuffix(".mapping"))
    return {"x-form": form} if form else PARTS[name]()


def _of_type(kind: Any, metadata: tuple[Any, ...] = ()) -> Schema:
    """The schema of a field, as far as mappings are concerned."""
    written = next((of.json_schema for of in metadata if isinstance(of, WithJsonSchema)), None)
    if written is not None:
        return written
    if get_origin(kind) is Annotated:
        inner, *more = get_args(kind)
        return _of_type(inner, tuple(more))
    if get_origin(kind) in (Union, UnionType):
        return {"anyOf": [_of_type(of) for of in get_args(kind)]}
    if get_origin(kind) is dict:
        return {"type": "object", "additionalProperties": _of_type(get_args(kind)[1])}
    return {"x-form": kind} if isinstance(kind, type) and issubclass(kind, Form) else {}
