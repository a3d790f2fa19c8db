"""Classes with compiled hooks as a scenario names them: `name`, or `{name: {parameters}}`."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from pydantic import ValidationInfo

from sim.core.plugins import PLUGIN_OPTION
from sim.core.readings import matching_names
from sim.core.words import listed
from sim.kernel.rpc.hooked import Hooked
from sim.model import Use
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.forms.base import (
    MistakeError,
    inside,
    other_names,
    read_each,
    read_named,
    rename_keys,
    show,
    unknown,
    with_version,
)
from sim.model.forms.fields import read_by
from sim.model.forms.parameters import IDENTIFIER_SCHEMA, can_read, mapping_example, parameters_schema, read_parameters
from sim.model.forms.schemas import Schema, also_alone, any_of, choices_schema, list_schema, one_key, only_one_of, part
from sim.model.forms.spellings import is_none
from sim.model.limits import LIMITS


def read_use(
    kinds: Mapping[str, type[Hooked]], noun: str, value: Any, info: ValidationInfo, usual: str = ""
) -> tuple[str, dict[str, Any]]:
    """The name and all parameters. `usual`: an example of the noun. Raises MistakeError or MistakesError."""
    what = f"one {noun} such as {usual or next(iter(kinds), noun).partition('@')[0]}"
    refuse_unnamed(kinds, value, what, usual)
    return read_named(value, what, lambda name, given: read_keys(kinds, noun, name, given, info.context or {}))


def refuse_unnamed(kinds: Mapping[str, type[Hooked]], value: Any, what: str, usual: str = "") -> None:
    """Settings without their class, or a number without its key: the sentence says how one writes them."""
    if isinstance(value, Mapping) and len(value) == 1:
        [(name, given)] = value.items()
        kind = kinds.get(with_version(name, kinds))
        if kind is not None and (lone := with_lone(kind, given)):
            with inside(name):
                raise MistakeError(f"got {show(given)}; must be a mapping of its keys; write {name}: {lone}")
    if way := _completed(kinds, value, usual):
        raise MistakeError(f"got {show(value)}; must be {what}; write {way}")


def _completed(kinds: Mapping[str, type[Hooked]], value: Any, usual: str) -> str:
    """What somebody means who writes settings without their class, or a number alone; empty if that is unclear."""
    if isinstance(value, Mapping):
        if not value or any(
            isinstance(of, Mapping | list) or with_version(key, kinds) in kinds for key, of in value.items()
        ):
            return ""
        fitting = sorted(
            (name for name, kind in kinds.items() if can_read(kind.parameters, value)), key=lambda name: name != usual
        )
        fitting = fitting or [name for name, kind in kinds.items() if value.keys() <= kind.parameters.keys()]
        keys = ", ".join(f"{key}: {show(of)}" for key, of in value.items())
        return f"{{{fitting[0].partition('@')[0]}: {{{keys}}}}}" if fitting else ""
    needy = [name for name, kind in kinds.items() if _required(kind)]
    found = ((name, with_lone(kinds[name], value)) for name in [*needy, *list(kinds)[:1]])
    return next((f"{{{name.partition('@')[0]}: {lone}}}" for name, lone in found if lone), "")


def with_lone(kind: type[Hooked], value: Any) -> str:
    """A class's mapping where a lone number can only be its first parameter: `{after: 10ms}`; empty if it cannot."""
    key, rule = next(iter(kind.parameters.items()), ("", None))
    is_number = isinstance(value, int | float | str) and str(value)[:1].isdigit()
    if rule is None or not (is_number or rule.kind == "delay"):
        return ""
    return f"{{{key}: {value}}}" if can_read(kind.parameters, {key: value}) else ""


def sample(kinds: Mapping[str, type[Hooked]], name: str) -> str:
    """The shortest way to write a class: its name, with the keys that it needs."""
    kind, short = kinds[name], name.partition("@")[0]
    needed = {key: rule for key, rule in kind.parameters.items() if rule.default is None or key in kind.one_of[:1]}
    return f"{{{short}: {mapping_example(needed)}}}" if needed else short


def use_field(kinds: Mapping[str, type[Hooked]], noun: str) -> Any:
    """What stands beside the type of a field that names a class, or none."""

    def read(value: Any, info: ValidationInfo) -> Use | None:
        return None if is_none(value) else Use(*read_use(kinds, noun, value, info))

    return read_by(read, part(noun.capitalize(), lambda: any_of(choices_schema("none"), uses_schema(kinds))))


def uses_field(kinds: Mapping[str, type[Hooked]], noun: str) -> Any:
    """The same where it may also be a list of them."""

    def read(value: Any, info: ValidationInfo) -> tuple[Use, ...]:
        if is_none(value):
            return ()
        if value == []:
            raise MistakeError(f"got an empty list; must be at least one {noun}, or none")
        if not isinstance(value, list):
            return (Use(*read_use(kinds, noun, value, info)),)
        return tuple(Use(*use) for use in read_each(value, lambda item: read_use(kinds, noun, item, info)))

    def schema() -> Schema:
        return any_of(choices_schema("none"), uses_schema(kinds), list_schema(uses_schema(kinds)))

    return read_by(read, part(f"{noun.capitalize()}s", schema))


def uses_schema(kinds: Mapping[str, type[Hooked]]) -> Schema:
    """Known classes in full, with their version or without; any other name may be a plugin's."""
    kinds = also_alone(kinds)
    another = {"pattern": IDENTIFIER_SCHEMA["pattern"], "not": choices_schema(*kinds)}
    return any_of(
        choices_schema(*(name for name, kind in kinds.items() if not _required(kind))),
        {"type": "string", **another},
        one_key({name: keys_schema(kind) for name, kind in kinds.items()}),
        {**one_key({}), "propertyNames": another, "additionalProperties": {"type": "object"}},
    )


def keys_schema(kind: type[Hooked]) -> Schema:
    """Its parameters, with those of which it takes one."""
    return parameters_schema(kind.parameters, _required(kind)) | (only_one_of(*kind.one_of) if kind.one_of else {})


def _required(kind: type[Hooked]) -> list[str]:
    return [key for key, rule in kind.parameters.items() if rule.default is None]


def read_keys(
    kinds: Mapping[str, type[Hooked]], noun: str, name: str, given: Mapping[str, Any], context: Mapping[str, Any]
) -> tuple[str, dict[str, Any]]:
    """A class by its name, with all parameters; without its `@version`, the first one. Raises MistakeError or
    MistakesError."""
    name = with_version(name, kinds)
    if name not in kinds and len(matching_names(name, other_names(kinds))) > 1:
        raise MistakeError(unknown(noun, name, kinds))
    if name not in kinds:
        way = f"a {noun} of your own needs {PLUGIN_OPTION} FILE.py"
        text = unknown(noun, name, kinds, _elsewhere(name, kinds) or way)
        if not kinds:
            text = f"got the unknown {noun} {show(name)}; {way}"
        raise MistakeError(text if way in text else f"{text} ({way})")
    parameters, written = kinds[name].parameters, canonical(kinds, name)
    rename_keys(given, other_names(parameters))
    missing = [key for key in _required(kinds[name]) if key not in given]
    is_short = name != noun and len(parameters) < 4
    values = read_parameters(parameters, given, context.get("folder"), written if is_short else "")
    ways = kinds[name].one_of
    chosen = [way for way in ways if way in given]
    if ways and len(chosen) != 1:
        text = f"got {listed(chosen)}; must be one of them" if chosen else f"{name} needs {listed(ways, 'or')}"
        raise MistakeError(f"{text}; write e.g. {written}")
    if missing:
        raise MistakeError(f"{name} needs the key {missing[0]}; write e.g. {written}")
    for key in values:
        if parameters[key].kind == "label":
            with inside(key):
                values[key] = _bit_of(values[key], context.get("labels", {}))
    if text := kinds[name].contradiction(values):
        raise MistakeError(text)
    values = {key: rule.default for key, rule in parameters.items()} | values
    for lower, upper in pairwise(kinds[name].rising):
        if values[lower] > values[upper]:
            text = f"got {lower}: {values[lower]:,} and {upper}: {values[upper]:,}; must have {lower} at most {upper}"
            raise MistakeError(f"{text}; write {listed(kinds[name].rising)}")
    return name, {key: tuple(of) if isinstance(of, list) else of for key, of in values.items()}


def _elsewhere(name: str, kinds: Mapping[str, type[Hooked]]) -> str:
    """Where a name that is unknown here has a meaning."""
    places: dict[str, Mapping[str, type[Hooked]]] = {"balance: {}": POLICIES}
    places |= {f"{stage}: {{}}": known for stage, known in FILTERS.items()}
    places |= {"limit: {} in calls": places.pop("limit: {}"), "limit: {} in a service": LIMITS}
    found = [place.format(name) for place, known in places.items() if with_version(name, known) in known]
    return f"did you mean {listed(found, 'or')}?" if found else ""


def _bit_of(label: str, bits: Mapping[str, int]) -> int:
    if label not in bits:
        raise MistakeError(unknown("label", label, bits, f"add labels: [{label}] to a class of traffic"))
    return bits[label]


def canonical(kinds: Mapping[str, type[Hooked]], name: str) -> str:
    """The class with example values, as one writes it in full; or with the parameters that it calls `shown`."""
    parameters = kinds[name].parameters if name in kinds else {}
    others = kinds[name].one_of[1:] if name in kinds else ()
    parameters = {key: rule for key, rule in parameters.items() if key not in others and rule.needs not in others}
    if shown := getattr(kinds.get(name), "shown", ()):
        parameters = {key: parameters[key] for key in shown}
    return f"{{{name}: {mapping_example(parameters)}}}" if parameters else name
