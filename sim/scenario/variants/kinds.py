"""Find the keys that exclude each other in a scenario, according to the schema.

A variant with `limit: {codel: {}}` replaces the file's `fixed` limit and does not add to it. So a patch displaces
whatever conflicts with it: another kind with its settings, or keys that exclude a given one.
"""

from collections.abc import Collection, Iterator, Mapping, Set
from functools import cache
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from pydantic import WithJsonSchema
from pydantic.fields import FieldInfo

from sim.core.readings import matching_names
from sim.model.forms import STEP_FORMS, CallPolicyForm, Form, StepForm
from sim.model.forms.base import FORMS, fields_by_key, rename_keys
from sim.model.forms.policy import EXCLUSIVE_KEYS
from sim.model.forms.schemas import ALSO, PARTS
from sim.model.forms.spellings import means_disabled
from sim.model.steps.process import coroutines_in
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.services import ServiceForm

Schema = Mapping[str, Any]
"""A JSON schema with two extensions: `x-form` where a form class declares the keys, and `x-schema-of` where the schema
refers to another part."""


class SchemaNode:
    """A position in the scenario schema, with the alternative schemas that a mapping there may follow."""

    def __init__(self, *options: Schema) -> None:
        self.options = [schema for option in options for schema in _mapping_schemas(option)]
        self._schemas = options

    def item_node(self) -> SchemaNode:
        """Return the position of the items of a list that stands here."""
        lists = (schema for option in self._schemas for schema in _alternatives(option))
        return SchemaNode(*(schema["items"] for schema in lists if isinstance(schema.get("items"), Mapping)))

    def child_node(self, key: str) -> SchemaNode:
        return SchemaNode(*(found for option in self.options if (found := _schema_at(option, key)) is not None))

    def rename_keys(self, here: dict[str, Any]) -> None:
        """Rename the keys of a mapping to their canonical names. Raises: MistakesError if two keys become the same."""
        if any(_schema_at(option, key) is None for option in self.options for key in here):
            rename_keys(here, self._allowed_keys(here))

    def canonical_key(self, key: str) -> str:
        """Return the canonical name of a key."""
        found = (
            []
            if any(_schema_at(option, key) is not None for option in self.options)
            else matching_names(key, self._allowed_keys(()))
        )
        return found[0] if len(found) == 1 else key

    def _allowed_keys(self, here: Collection[str]) -> dict[str, Collection[str]]:
        """Return the keys that the schema allows at this position, each with its aliases. User-chosen keys of the
        mapping `here`, such as service names, are included."""
        names: dict[str, Collection[str]] = {}
        for option in self.options:
            names |= option["x-form"].names() if "x-form" in option else dict.fromkeys(option.get("properties", {}), ())
        return names | {key: () for key in here if any(_schema_at(option, key) is not None for option in self.options)}

    def _is_another_step(self, there: Collection[str], given: Collection[str]) -> bool:
        """Return whether a step stands here, and a patch gives it another kind."""
        is_step = any(issubclass(option.get("x-form", Form), StepForm) for option in self.options)
        return is_step and any(key in STEP_FORMS and key not in there for key in given)

    def _can_have(self, option: Schema, key: str, value: object) -> bool:
        """Return whether an entry fits one alternative.

        An unknown kind may be a plugin's. Where settings can also stand by themselves, as in `retry: {attempts: 2}`,
        an unknown key with a plain value is a mistyped setting instead.
        """
        has_settings = any(other.get("maxProperties") != 1 for other in self.options)
        if option.get("maxProperties") == 1 and has_settings and not isinstance(value, Mapping | None):
            names = {name: schema.get(ALSO, ()) for name, schema in option.get("properties", {}).items()}
            return bool(matching_names(key.partition("@")[0], names))
        return _schema_at(option, key) is not None

    def displaced_keys(self, there: Mapping[str, Any], given: Mapping[str, Any]) -> set[str]:
        """Return the existing keys (`there`) that conflict with the entries that a patch gives."""
        rest = [key for key in there if key not in given]
        if self._is_another_step(there, given):
            return set(rest)
        if any(issubclass(option.get("x-form", Form), CallPolicyForm) for option in self.options):
            return {
                EXCLUSIVE_KEYS[key]
                for key, value in given.items()
                if key in EXCLUSIVE_KEYS and key not in there and not means_disabled(value)
            } & set(rest)
        same = set[str]()
        if any(option.get("x-form") is ServiceForm for option in self.options) and _replaces_process(there, given):
            same = {"process"}.intersection(rest)
        if len(self.options) == 1 and "x-form" not in (only := self.options[0]):
            names = {key: schema.get(ALSO, ()) for key, schema in only.get("properties", {}).items() if schema}
            named = {name for key in given for name in matching_names(key, names)}
            same = {key for key in rest if named.intersection(matching_names(key, names))}
        # A key that no kind has is a mistake. It stays, so that validation reports it.
        possible = [option for option in self.options if len(there) <= option.get("maxProperties", len(there))]
        rest = [key for key in rest if any(self._can_have(option, key, there[key]) for option in possible)]
        fitting = [option for option in self.options if all(self._can_have(option, *entry) for entry in given.items())]
        if not rest or not given or not fitting:
            return same
        return same | min(
            ({key for key in rest if not _may_coexist(option, given, key)} for option in fitting), key=len
        )


def _replaces_process(there: Collection[str], given: Mapping[str, Any]) -> bool:
    """Return whether a patch gives a service its first steps, and these run no coroutine."""
    handlers = {"steps", "endpoints"}
    return handlers.isdisjoint(there) and not handlers.isdisjoint(given) and not coroutines_in(given)


def scenario_node() -> SchemaNode:
    """Return the schema node of a whole file or a variant."""
    return SchemaNode({"x-form": ScenarioForm})


def service_node() -> SchemaNode:
    """Return the schema node of a service."""
    return SchemaNode({"x-form": ServiceForm})


def _may_coexist(option: Schema, given: Collection[str], key: str) -> bool:
    """Return whether the schema allows an existing key to stay in a mapping together with the keys that a patch
    gives."""
    if _schema_at(option, key) is None or len(given) >= option.get("maxProperties", len(given) + 1):
        return False
    rules = [option, *option.get("allOf", ()), *(option["x-form"].rules if "x-form" in option else ())]
    return not any(_schema_excludes_key(rule, set(given), key) for rule in rules)


def _schema_excludes_key(rule: Schema, given: Set[str], key: str) -> bool:
    """Return whether a schema rule forbids a key beside the given ones.

    In a `oneOf`, an alternative that is given in full excludes the keys of the others.
    """
    if set(never := rule.get("not", {})) == {"required"} and {key} < set(never["required"]) <= given | {key}:
        return True
    if set(condition := rule.get("if", {})) == {"required"} and set(condition["required"]) <= given:
        return _option_forbids_key(rule.get("then", {}), key)
    options = rule.get("oneOf", ())
    chosen = [option for option in options if "required" in option and set(option["required"]) <= given]
    others = {name for option in options for name in _required_keys(option)}
    return any(_option_forbids_key(option, key) or key in others - _required_keys(option) for option in chosen)


def _required_keys(option: Schema) -> set[str]:
    return {*option.get("required", ()), *(name for one in option.get("anyOf", ()) for name in one.get("required", ()))}


def _option_forbids_key(option: Schema, key: str) -> bool:
    return option.get("properties", {}).get(key) is False


def _schema_at(option: Schema, key: str) -> Schema | None:
    """Return the schema of a key's value, or None if the key is not allowed."""
    if "x-form" in option:
        fields = fields_by_key(option["x-form"])
        return _schema_of_field(fields[key]) if key in fields else None
    if key in option.get("properties", {}):
        found: Schema | None = option["properties"][key] or None
        return found
    if option.get("maxProperties") == 1:
        return {}  # of a plugin
    rest = option.get("additionalProperties", {})
    return rest if isinstance(rest, Mapping) else None


def _mapping_schemas(schema: Schema) -> Iterator[Schema]:
    """Yield the alternatives of a schema that are mappings."""
    return (option for option in _alternatives(schema) if "x-form" in option or option.get("type") == "object")


def _alternatives(schema: Schema) -> Iterator[Schema]:
    if "x-schema-of" in schema:
        yield from _alternatives(_named_schema(schema["x-schema-of"]))
    elif "anyOf" in schema:
        for option in schema["anyOf"]:
            yield from _alternatives(option)
    else:
        yield schema


@cache
def _named_schema(name: str) -> Schema:
    """Return the schema that is registered under this name."""
    form = FORMS.get(name.removesuffix(".mapping"))
    return {"x-form": form} if form else PARTS[name]()


@cache
def _schema_of_field(field: FieldInfo) -> Schema:
    return _schema_of_type(field.annotation, tuple(field.metadata))


def _schema_of_type(kind: Any, metadata: tuple[Any, ...] = ()) -> Schema:
    """Return the schema of a field's type, as far as mappings are concerned."""
    written = next((item.json_schema for item in metadata if isinstance(item, WithJsonSchema)), None)
    if written is not None:
        return written
    if get_origin(kind) is Annotated:
        inner, *more = get_args(kind)
        return _schema_of_type(inner, tuple(more))
    if get_origin(kind) in (Union, UnionType):
        return {"anyOf": [_schema_of_type(member) for member in get_args(kind)]}
    if get_origin(kind) in (list, tuple):
        return {"type": "array", "items": _schema_of_type(get_args(kind)[0])}
    if get_origin(kind) is dict:
        return {"type": "object", "additionalProperties": _schema_of_type(get_args(kind)[1])}
    return {"x-form": kind} if isinstance(kind, type) and issubclass(kind, Form) else {}
