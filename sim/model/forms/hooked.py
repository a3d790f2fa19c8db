"""Read the scenario syntax of policies, filters and limits: `name`, or `{name: {parameters}}`."""

from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from pydantic import ValidationInfo

from sim.core.plugins import PLUGIN_OPTION
from sim.core.readings import matching_names
from sim.core.words import listed
from sim.kernel.rpc.hooked import HookPlugin
from sim.model import PluginChoice
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.forms.base import (
    MistakeError,
    aliases_of,
    inside,
    read_each,
    read_named_kind,
    rename_keys,
    resolve_name,
    show,
    unknown,
)
from sim.model.forms.fields import custom_parser_metadata
from sim.model.forms.parameters import IDENTIFIER_SCHEMA, can_read, mapping_example, parameters_schema, read_parameters
from sim.model.forms.schemas import (
    Schema,
    any_of,
    choices_schema,
    exactly_one_key_rule,
    list_schema,
    one_key_schema,
    shared_schema,
    with_unversioned_names,
)
from sim.model.forms.spellings import means_disabled
from sim.model.limits import LIMITS
from sim.model.limits.token_bucket import TokenBucket


def read_plugin_choice(
    kinds: Mapping[str, type[HookPlugin]], noun: str, value: Any, info: ValidationInfo, usual: str = ""
) -> tuple[str, dict[str, Any]]:
    """Parse the choice of a balancer, filter or limit: its name and all its parameters. `usual` is an example name for
    error messages."""
    expected = f"one {noun} such as {usual or next(iter(kinds), noun).partition('@')[0]}"
    reject_settings_without_name(kinds, value, expected, usual)
    return read_named_kind(
        value, expected, lambda name, given: read_plugin_parameters(kinds, noun, name, given, info.context or {})
    )


def reject_settings_without_name(
    kinds: Mapping[str, type[HookPlugin]], value: Any, expected: str, usual: str = ""
) -> None:
    """Raise an error that shows the full syntax if a scenario gives a policy's settings without the policy's name, or a
    number without its key."""
    if isinstance(value, Mapping) and len(value) == 1:
        [(name, given)] = value.items()
        kind = kinds.get(resolve_name(name, kinds))
        if kind is not None and (lone := as_first_parameter(kind, given)):
            with inside(name):
                raise MistakeError(f"got {show(given)}; must be a mapping of its keys; write {name}: {lone}")
    if suggested := _suggest_full_form(kinds, value, usual):
        raise MistakeError(f"got {show(value)}; must be {expected}; write {suggested}")


def _suggest_full_form(kinds: Mapping[str, type[HookPlugin]], value: Any, usual: str) -> str:
    """Return the correct syntax to suggest when a scenario gives a policy's settings without its name, or only a
    number. Return an empty string if the policy cannot be inferred."""
    if isinstance(value, Mapping):
        if not value or any(
            isinstance(item, Mapping | list) or resolve_name(key, kinds) in kinds for key, item in value.items()
        ):
            return ""
        fitting = sorted(
            (name for name, kind in kinds.items() if can_read(kind.parameters, value)), key=lambda name: name != usual
        )
        fitting = fitting or [name for name, kind in kinds.items() if value.keys() <= kind.parameters.keys()]
        keys = ", ".join(f"{key}: {show(item)}" for key, item in value.items())
        return f"{{{fitting[0].partition('@')[0]}: {{{keys}}}}}" if fitting else ""
    needy = [name for name, kind in kinds.items() if _required_keys(kind)]
    found = ((name, as_first_parameter(kinds[name], value)) for name in [*needy, *list(kinds)[:1]])
    return next((f"{{{name.partition('@')[0]}: {lone}}}" for name, lone in found if lone), "")


def as_first_parameter(kind: type[HookPlugin], value: Any) -> str:
    """Format a bare number as the first parameter of a policy class, such as `{after: 10ms}`. Return an empty string if
    the number is not valid for that parameter."""
    key, rule = next(iter(kind.parameters.items()), ("", None))
    is_number = isinstance(value, int | float | str) and str(value)[:1].isdigit()
    if rule is None or not (is_number or rule.kind == "delay"):
        return ""
    return f"{{{key}: {value}}}" if can_read(kind.parameters, {key: value}) else ""


def shortest_example(kinds: Mapping[str, type[HookPlugin]], name: str) -> str:
    """Return the shortest valid example of a class: its name and its required keys."""
    kind, short = kinds[name], name.partition("@")[0]
    needed = {key: rule for key, rule in kind.parameters.items() if rule.default is None or key in kind.one_of[:1]}
    return f"{{{short}: {mapping_example(needed)}}}" if needed else short


def plugin_choice_field(kinds: Mapping[str, type[HookPlugin]], noun: str) -> Any:
    """Return the `Annotated` metadata for a scenario key that selects one plugin class, such as a filter or limit, or
    `none`."""

    def read(value: Any, info: ValidationInfo) -> PluginChoice | None:
        return None if means_disabled(value) else PluginChoice(*read_plugin_choice(kinds, noun, value, info))

    return custom_parser_metadata(
        read, shared_schema(noun.capitalize(), lambda: any_of(choices_schema("none"), plugin_choice_schema(kinds)))
    )


def is_plain_rate(value: object) -> bool:
    """Return whether a server's limit is written as `{rate: 100/s}`, without the name of an algorithm."""
    return isinstance(value, Mapping) and "rate" in value and "rate" not in LIMITS


def _read_plain_rate(given: Mapping[str, Any], info: ValidationInfo) -> PluginChoice:
    """Read it as a token bucket. Without `burst`, that holds the requests of one second."""
    name, params = read_plugin_parameters(LIMITS, "limit", TokenBucket.name, given, info.context or {})
    return PluginChoice(name, params if "burst" in given else params | {"burst": max(round(params["rate"]), 1)})


def plugin_list_field(kinds: Mapping[str, type[HookPlugin]], noun: str) -> Any:
    """Return the `Annotated` metadata for a scenario key that selects one plugin class, a list of them, or `none`."""

    def read_one(value: Any, info: ValidationInfo) -> PluginChoice:
        if kinds is LIMITS and is_plain_rate(value):
            return _read_plain_rate(value, info)
        return PluginChoice(*read_plugin_choice(kinds, noun, value, info))

    def read(value: Any, info: ValidationInfo) -> tuple[PluginChoice, ...]:
        if means_disabled(value):
            return ()
        if value == []:
            raise MistakeError(f"got an empty list; must be at least one {noun}, or none")
        if not isinstance(value, list):
            return (read_one(value, info),)
        return tuple(read_each(value, lambda item: read_one(item, info)))

    def schema() -> Schema:
        one = plugin_choice_schema(kinds)
        one = any_of(one, plugin_parameters_schema(TokenBucket)) if kinds is LIMITS else one
        return any_of(choices_schema("none"), one, list_schema(one))

    return custom_parser_metadata(read, shared_schema(f"{noun.capitalize()}s", schema))


def plugin_choice_schema(kinds: Mapping[str, type[HookPlugin]]) -> Schema:
    """Return the JSON schema for the known classes, with or without a version. Any other name may be a plugin's."""
    kinds = with_unversioned_names(kinds)
    another = {"pattern": IDENTIFIER_SCHEMA["pattern"], "not": choices_schema(*kinds)}
    return any_of(
        choices_schema(*(name for name, kind in kinds.items() if not _required_keys(kind))),
        {"type": "string", **another},
        one_key_schema({name: plugin_parameters_schema(kind) for name, kind in kinds.items()}),
        {**one_key_schema({}), "propertyNames": another, "additionalProperties": {"type": "object"}},
    )


def plugin_parameters_schema(kind: type[HookPlugin]) -> Schema:
    """Return the JSON schema of a class's parameters, including mutually exclusive ones."""
    return parameters_schema(kind.parameters, _required_keys(kind)) | (
        exactly_one_key_rule(*kind.one_of) if kind.one_of else {}
    )


def _required_keys(kind: type[HookPlugin]) -> list[str]:
    return [key for key, rule in kind.parameters.items() if rule.default is None]


def read_plugin_parameters(
    kinds: Mapping[str, type[HookPlugin]], noun: str, name: str, given: Mapping[str, Any], context: Mapping[str, Any]
) -> tuple[str, dict[str, Any]]:
    """Resolve a class by name and return its full name and all parameters, with defaults applied.

    A name without `@version` selects the first version. Raise MistakeError or MistakesError.
    """
    name = resolve_name(name, kinds)
    if name not in kinds and len(matching_names(name, aliases_of(kinds))) > 1:
        raise MistakeError(unknown(noun, name, kinds))
    if name not in kinds:
        advice = f"a {noun} of your own needs {PLUGIN_OPTION} FILE.py"
        text = unknown(noun, name, kinds, _suggest_other_key(name, kinds) or advice)
        if not kinds:
            text = f"got the unknown {noun} {show(name)}; {advice}"
        raise MistakeError(text if advice in text else f"{text} ({advice})")
    parameters, written = kinds[name].parameters, canonical_example(kinds, name)
    rename_keys(given, aliases_of(parameters))
    missing = [key for key in _required_keys(kinds[name]) if key not in given]
    is_short = name != noun and len(parameters) < 4
    values = read_parameters(parameters, given, context.get("folder"), written if is_short else "")
    alternatives = kinds[name].one_of
    chosen = [key for key in alternatives if key in given]
    if alternatives and len(chosen) != 1:
        text = f"got {listed(chosen)}; must be one of them" if chosen else f"{name} needs {listed(alternatives, 'or')}"
        raise MistakeError(f"{text}; write e.g. {written}")
    if missing:
        raise MistakeError(f"{name} needs the key {missing[0]}; write e.g. {written}")
    for key in values:
        if parameters[key].kind == "label":
            with inside(key):
                values[key] = _label_bit(values[key], context.get("labels", {}))
    if text := kinds[name].contradiction(values):
        raise MistakeError(text)
    values = {key: rule.default for key, rule in parameters.items()} | values
    for lower, upper in pairwise(kinds[name].rising):
        if values[lower] > values[upper]:
            text = f"got {lower}: {values[lower]:,} and {upper}: {values[upper]:,}; must have {lower} at most {upper}"
            raise MistakeError(f"{text}; write {listed(kinds[name].rising)}")
    return name, {key: tuple(item) if isinstance(item, list) else item for key, item in values.items()}


def _suggest_other_key(name: str, kinds: Mapping[str, type[HookPlugin]]) -> str:
    """Return an error hint that lists the other scenario keys under which an unknown policy name would be valid."""
    registries: dict[str, Mapping[str, type[HookPlugin]]] = {"balance: {}": POLICIES}
    registries |= {f"{stage}: {{}}": known for stage, known in FILTERS.items()}
    registries |= {"limit: {} in calls": registries.pop("limit: {}"), "limit: {} in a service": LIMITS}
    found = [template.format(name) for template, known in registries.items() if resolve_name(name, known) in known]
    return f"did you mean {listed(found, 'or')}?" if found else ""


def _label_bit(label: str, bits: Mapping[str, int]) -> int:
    if label not in bits:
        raise MistakeError(unknown("label", label, bits, f"add labels: [{label}] to a class of traffic"))
    return bits[label]


def canonical_example(kinds: Mapping[str, type[HookPlugin]], name: str) -> str:
    """Return an example of a class with all its parameters, or with only those in its `shown` attribute."""
    parameters = kinds[name].parameters if name in kinds else {}
    others = kinds[name].one_of[1:] if name in kinds else ()
    parameters = {key: rule for key, rule in parameters.items() if key not in others and rule.needs not in others}
    if shown := getattr(kinds.get(name), "shown", ()):
        parameters = {key: parameters[key] for key in shown}
    return f"{{{name}: {mapping_example(parameters)}}}" if parameters else name
