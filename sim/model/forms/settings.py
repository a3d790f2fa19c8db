"""Read `sim.core.parameters.Settings` classes from a scenario, either singly or as a mapping by name."""

from collections.abc import Iterable, Mapping, MutableMapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from sim.core.errors import InputProblem
from sim.core.parameters import Parameter, Settings
from sim.core.words import listed
from sim.model.forms.base import MistakeError, MistakesError, read_each, show
from sim.model.forms.fields import parameter_field, read_identifier
from sim.model.forms.parameters import (
    IDENTIFIER_SCHEMA,
    READERS,
    ValueReader,
    default_as_yaml,
    example_value,
    parameters_schema,
    read_parameters,
)
from sim.model.forms.schemas import DEFAULTS, Schema, at_least_one_key_rule, shared_schema

_NAMES = {"type": "object", "propertyNames": IDENTIFIER_SCHEMA, "minProperties": 1}


def translate_native_settings(kinds: Iterable[type[Settings]], given: Mapping[str, Any]) -> None:
    """Translate settings written in a real system's own syntax, by calling `Settings.adopt` of each class on the given
    keys. Raise MistakesError for invalid settings."""
    if isinstance(given, MutableMapping) and (found := [problem for kind in kinds for problem in kind.adopt(given)]):
        raise MistakesError(found)


def read_settings[SettingsType: Settings](
    cls: type[SettingsType], given: Mapping[str, Any], folder: Path | None, version: str = "", /, **others: Any
) -> SettingsType:
    """Create a version of a settings class from the keys in a scenario. Raise MistakesError if they are invalid."""
    translate_native_settings([cls], given)
    values = read_parameters(cls.parameters, given, folder)
    missing = {key: example_value(cls.parameters[key]) for key in cls.required() if key not in given}
    found = [
        InputProblem((key,), f"the key {key} is missing; write e.g. {key}: {sample}", sample)
        for key, sample in missing.items()
    ]
    if cls.some_of and not any(key in given for key in cls.some_of):
        options = (
            f"{listed(cls.some_of, 'or')}; write e.g. {cls.some_of[0]}: {example_value(cls.parameters[cls.some_of[0]])}"
        )
        found.append(InputProblem((), f"nothing is declared; must have {options}"))
    if not found:
        settings = cls.made(version, values, **others)
        found += settings.contradictions(given)
    if found:
        raise MistakesError(found)
    return settings


def _read_settings_value(rule: Parameter, value: Any, folder: Path | None) -> Any:
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping such as {example_value(rule)}")
    return read_settings(rule.of, value, folder)


def _read_named_settings(rule: Parameter, value: Any, folder: Path | None) -> dict[str, Any]:
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(
            f"got {show(value)}; must be a mapping with at least one name; write e.g. {example_value(rule)}"
        )
    read_each(value, lambda pair: read_identifier(pair[0]))
    return dict(zip(value, read_each(value, lambda pair: _read_settings_value(rule, pair[1], folder)), strict=True))


def settings_schema(cls: type[Settings]) -> Schema:
    rules = {"allOf": [at_least_one_key_rule(*cls.some_of)]} if cls.some_of else {}
    schema = parameters_schema(cls.parameters, cls.required())
    for key, part in schema["properties"].items():
        part[DEFAULTS] = lambda key=key: _by_version(cls, cls.parameters[key])
    return schema | rules


def _by_version(cls: type[Settings], rule: Parameter) -> dict[str, Parameter]:
    """Return a key with the default of each version. A name without a version stands for its first one."""
    found: dict[str, Parameter] = {}
    for name, defaults in cls.versions.items():
        own = replace(rule, default=defaults[rule.attribute], left_out="") if rule.attribute in defaults else rule
        for spelling in "", name.partition("@")[0], name:
            found.setdefault(spelling, own)
    return found


def settings_schema_reference(cls: type[Settings]) -> Schema:
    """Return a reference to the shared schema of a settings class that is used under several names."""
    return shared_schema(cls.__name__, lambda: settings_schema(cls))


def settings_field(cls: type[Settings]) -> Any:
    return parameter_field(Parameter("settings", of=cls))


def _show_settings(settings: Settings | None) -> str:
    """Return settings as the mapping that a scenario file would have for them."""
    if not isinstance(settings, Settings):
        return show(settings)
    rules = {key: replace(rule, default=getattr(settings, rule.attribute)) for key, rule in settings.parameters.items()}
    entries = (f"{key}: {default_as_yaml(rule)}" for key, rule in rules.items() if rule.default is not None)
    return f"{{{', '.join(entries)}}}"


READERS["settings"] = ValueReader("", _read_settings_value, lambda rule: settings_schema(rule.of), _show_settings)
READERS["named"] = ValueReader(
    "", _read_named_settings, lambda rule: _NAMES | {"additionalProperties": settings_schema(rule.of)}
)
