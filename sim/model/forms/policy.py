"""Parse call policies: balancing, timeouts, retries and filters."""

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any

from pydantic import ValidationInfo, create_model

from sim.core.distributions import Parameter
from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import BalancerChoice, PluginChoice, Retry
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.filters.clients import CLIENTS
from sim.model.forms.base import (
    Form,
    MistakeError,
    inside,
    read_each,
    read_named_kind,
    resolve_name,
    show,
    suggestion,
    unknown,
    validate_form,
)
from sim.model.forms.clients import HealthField, TransportField
from sim.model.forms.fields import (
    BitRate,
    Flag,
    Identifier,
    Probability,
    Reference,
    SizeLimit,
    TimeoutField,
    choice_field,
    custom_parser_metadata,
    declare_optional,
    require,
)
from sim.model.forms.hooked import (
    as_first_parameter,
    plugin_choice_schema,
    plugin_parameters_schema,
    read_plugin_choice,
    read_plugin_parameters,
    reject_settings_without_name,
    shortest_example,
)
from sim.model.forms.parameters import (
    READERS,
    ValueReader,
    mapping_example,
    parameters_schema,
    read_parameters,
    read_value,
    value_schema,
)
from sim.model.forms.schemas import Schema, any_of, choices_schema, one_key_schema, shared_schema
from sim.model.forms.spellings import means_disabled

DEFAULT_BALANCE = "round_robin"
BACKOFF = {key: Retry.parameters[key] for key in ("initial", "factor", "max", "jitter", "cap")}
RETRY = {
    "attempts": replace(Retry.parameters["attempts"], also=("max attempts", "tries")),
    "backoff": Parameter("backoff", "the delay before each retry", item=BACKOFF),
    "on": replace(Retry.parameters["on"], also=("retry on",)),
    "server": Retry.parameters["server"],
    "retry_after": Retry.parameters["retry_after"],
    "budget": Parameter("budget", "a budget that limits the client's retries", words={"none": ()}),
}
"""Keys of `retry` in a scenario file."""
NONE = choices_schema("none")
PERCENTILE_SCHEMA = {"type": "string", "pattern": r"^p[0-9]{1,2}(\.[0-9]+)?$"}


def _read_budget(rule: Parameter, value: Any, folder: Path | None) -> tuple[PluginChoice, ...]:
    def read(name: str, given: Mapping[str, Any]) -> PluginChoice:
        return PluginChoice(*read_plugin_parameters(FILTERS["budget"], "retry budget", name, given, {"folder": folder}))

    expected = "one retry budget such as envoy"
    reject_settings_without_name(FILTERS["budget"], value, expected, "envoy")
    return (read_named_kind(value, expected, read),)


def _read_delay(rule: Parameter, value: Any, folder: Path | None) -> float:
    """Parse a delay given as a time or as a latency percentile. Return the time in seconds, or the percentile as a
    negative fraction."""
    percentile = re.fullmatch(r"p([0-9]{1,2}(?:\.[0-9]+)?)", value) if isinstance(value, str) else None
    if percentile and float(percentile[1]) > 0.0:
        return -float(percentile[1]) / 100.0
    try:
        return float(read_value(replace(rule, kind="duration"), value))
    except MistakeError as error:
        raise MistakeError(f"{error.text}, or a percentile such as p98") from None


READERS["delay"] = ValueReader(
    "10ms",
    _read_delay,
    lambda rule: any_of(value_schema(replace(rule, kind="duration")), PERCENTILE_SCHEMA),
    lambda delay: f"p{-100.0 * delay:g}" if delay < 0.0 else format_duration(delay),
)
READERS["budget"] = ValueReader(
    "envoy", _read_budget, lambda _: shared_schema("Budget", lambda: plugin_choice_schema(FILTERS["budget"]))
)


def is_name_with_settings(value: Any, keys: Mapping[str, Any]) -> bool:
    """Return whether a value has the form `{name: {…}}`, where the name is not one of `keys` or a misspelling of
    one."""
    if not isinstance(value, Mapping) or len(value) != 1:
        return False
    [(name, given)] = value.items()
    return isinstance(given, Mapping) and name not in keys and not suggestion(name, keys)


def _read_backoff(rule: Parameter, value: Any, folder: Path | None) -> dict[str, Any]:
    """Read a backoff mapping, or a single time that every retry waits."""
    if isinstance(value, Mapping):
        return read_parameters(rule.item, value, folder)
    try:
        wait_s = 0.0 if means_disabled(value) else read_value(rule.item["initial"], value)
    except MistakeError as error:
        text = f"{error.text.partition(', which')[0].partition('; must')[0]}; must be a time such as 10ms, none"
        raise MistakeError(f"{text}, or a mapping such as {mapping_example(rule.item)}") from None
    return {"initial": wait_s, "factor": 1.0, "max": wait_s, "jitter": "none"}


def _backoff_schema(rule: Parameter) -> Schema:
    return any_of(NONE, value_schema(rule.item["initial"]), parameters_schema(rule.item))


READERS["backoff"] = ValueReader("", _read_backoff, _backoff_schema)


def _read_retry(value: Any) -> dict[str, Any] | None:
    """Read `retry` as a flat mapping of the given keys, including those of `backoff`. A preset gives all keys."""
    if means_disabled(value):
        return None
    if isinstance(value, str) or is_name_with_settings(value, RETRY):
        return read_named_kind(value, "", _read_retry_preset)
    count = value.get("retries") if isinstance(value, Mapping) else value
    if isinstance(count, int) and not isinstance(count, bool) and count > 0:
        options = f"{{attempts: {count + 1}}} for {count} more after the first"
        options = f"{{attempts: {count}}} for {count} tries in all, or {options}" if count > 1 else options
        raise MistakeError(
            f"got {count} retries, which is ambiguous: some tools count the first attempt too; write {options}"
        )
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping such as {{attempts: 3}}, or none")
    return _read_retry_keys(value)


def _read_retry_preset(name: str, given: Mapping[str, Any]) -> dict[str, Any]:
    if (name := resolve_name(name, CLIENTS)) not in CLIENTS:
        raise MistakeError(unknown("client", name, CLIENTS, "write e.g. retry: {attempts: 3}"))
    usual = {key: rule.default for key, rule in Retry.parameters.items() if rule.default is not None}
    return usual | _read_retry_keys(CLIENTS[name]) | _read_retry_keys(given)


def _read_retry_keys(value: Mapping[str, Any]) -> dict[str, Any]:
    if value.get("attempts") == 1:
        with inside("attempts"):
            raise MistakeError("got 1; must be at least 2, the first try included; write retry: none for no retries")
    given: dict[str, Any] = read_parameters(RETRY, value, None)
    backoff: dict[str, Any] = given.pop("backoff", {})
    return backoff | given


def _retry_schema() -> Schema:
    keys = parameters_schema(RETRY)
    return any_of(choices_schema("none", *CLIENTS), one_key_schema(dict.fromkeys(CLIENTS, keys)), keys)


def read_balance(value: Any, info: ValidationInfo) -> BalancerChoice:
    return BalancerChoice(*read_plugin_choice(POLICIES, "balancing policy", value, info, "power_of_two"))


NOUNS = {"eject": "server ejection", "stick": "kind of sticky session"}
"""Nouns that error messages use for the call policy keys that are verbs (`eject`, `stick`)."""
MEANINGS = {
    "cache": "caches responses, so that calls need not be made",
    "hedge": "sends copies of a slow request",
    "breaker": "fails calls at once after too many have failed",
    "eject": "ejects individual servers that fail",
    "locality": "prefers instances that are near",
    "subset": "the caller uses only some of the instances",
    "stick": "routes requests with the same `key` to the same instance",
    "limit": "limits the caller's concurrency or request rate",
}
"""Description of each filter stage's key, for editors and the reference."""


def _stage_reader(stage: str) -> Callable[[Any, ValidationInfo], tuple[PluginChoice, ...]]:
    """Return a parser for the call policy key of a filter stage, such as `breaker`. The value selects one filter, or
    `none`. A filter named after its stage is given by its settings alone."""

    def read(value: Any, info: ValidationInfo) -> tuple[PluginChoice, ...]:
        kinds = FILTERS[stage]
        if means_disabled(value):
            return ()
        others = {name: kind for name, kind in kinds.items() if name != stage}
        if stage in kinds and others and not isinstance(value, Mapping) and not _resembles_name(value, others):
            suggested = as_first_parameter(kinds[stage], value) or stage_example(stage)
            names = listed([*others, "none"], "or")
            raise MistakeError(f"got {show(value)}; must be a mapping, {names}; write {stage}: {suggested}")
        if stage not in kinds or (
            others and (isinstance(value, str) or is_name_with_settings(value, kinds[stage].parameters))
        ):
            return (PluginChoice(*read_plugin_choice(others, NOUNS.get(stage, stage), value, info)),)
        if not isinstance(value, Mapping):
            raise MistakeError(f"got {show(value)}; must be a mapping such as {stage_example(stage)}, or none")
        return (PluginChoice(*read_plugin_parameters(kinds, stage, stage, value, info.context or {})),)

    return read


def _resembles_name(value: Any, names: Mapping[str, Any]) -> bool:
    return isinstance(value, str) and (value in names or bool(suggestion(value, names)))


def stage_example(stage: str) -> str:
    """Return an example value for the call policy key of a filter stage, such as `breaker`."""
    kinds = FILTERS[stage]
    if stage not in kinds:
        return shortest_example(kinds, next(iter(kinds)))
    first = next(iter(kinds[stage].parameters.items()))
    return mapping_example(dict([first]))


def _stage_schema(stage: str) -> Schema:
    """Return the JSON schema for the call policy key of a filter stage: `none`, a named filter, or the settings of the
    filter named after the stage."""
    kinds = FILTERS[stage]
    others = {name: kind for name, kind in kinds.items() if name != stage}
    alone = [plugin_parameters_schema(kinds[stage])] if stage in kinds else []
    return any_of(NONE, *alone, *([plugin_choice_schema(others)] if others else []))


def _stage_field(stage: str) -> Any:
    schema = shared_schema(stage.capitalize(), lambda: _stage_schema(stage))
    meaning = MEANINGS.get(stage) or listed(FILTERS[stage], "or")
    return Annotated[
        tuple[PluginChoice, ...] | None, *custom_parser_metadata(_stage_reader(stage), schema)
    ], declare_optional(meaning, stage_example(stage))


STAGES = tuple(stage for stage, kinds in FILTERS.items() if kinds and stage not in ("retry", "budget"))
"""The call policy keys that select a built-in filter, such as `breaker` or `eject`."""


EXCLUSIVE_KEYS = {
    one: other
    for stage in STAGES
    for kind in FILTERS[stage].values()
    if kind.excludes
    for one, other in ((stage, kind.excludes), (kind.excludes, stage))
}
"""For each call policy key, the key that it replaces in a wider policy or in a variant's base."""


def _read_filters(value: Any, info: ValidationInfo) -> tuple[PluginChoice, ...]:
    if means_disabled(value):
        return ()
    if not isinstance(value, list):
        raise MistakeError(f"got {show(value)}; must be a list of filters, the outermost first, or none")
    return tuple(
        PluginChoice(*use)
        for use in read_each(value, lambda item: read_plugin_choice(FILTERS["filters"], "filter", item, info))
    )


class MirrorForm(Form):
    shape = "a mapping such as {to: next_api, share: 10%}"

    to: Reference = require("the endpoint that gets the copies", "next_api")
    share: Probability = declare_optional("the share of calls that are copied to the mirror", "10%", "100%")


def _read_mirror(value: Any, info: ValidationInfo) -> MirrorForm | None:
    return None if means_disabled(value) else validate_form(MirrorForm, value, info.context)


_FILTERS = shared_schema(
    "Filters", lambda: any_of(NONE, {"type": "array", "items": plugin_choice_schema(FILTERS["filters"])})
)
BalanceField = Annotated[
    BalancerChoice,
    *custom_parser_metadata(read_balance, shared_schema("Balance", lambda: plugin_choice_schema(POLICIES))),
]
MirrorField = Annotated[
    MirrorForm | None, *custom_parser_metadata(_read_mirror, any_of(NONE, MirrorForm.schema_part()))
]
RetryField = Annotated[
    dict[str, Any] | None, *custom_parser_metadata(_read_retry, shared_schema("Retry", _retry_schema))
]
FiltersField = Annotated[tuple[PluginChoice, ...] | None, *custom_parser_metadata(_read_filters, _FILTERS)]


class CallPolicyForm(create_model("StagesForm", __base__=Form, **{stage: _stage_field(stage) for stage in STAGES})):  # type: ignore
    """A call policy in a scenario. Omitted keys are inherited from the next wider policy."""

    shape = "a mapping such as {balance: power_of_two, timeout: 250ms}"

    profile: Identifier | None = declare_optional(
        "the client library whose call policy applies, unless other keys override it",
        "grpc-go",
        left_out="the caller's",
    )
    balance: BalanceField | None = declare_optional(
        "which instance gets the next request", "power_of_two", left_out=f"`{DEFAULT_BALANCE}`"
    )
    mirror: MirrorField = declare_optional("copies of calls go to another endpoint too", "{to: next_api, share: 10%}")
    balance_by: Annotated[str | None, *choice_field("request", "connection")] = declare_optional(
        "a server is picked for each `request`, or each `connection`", "connection", left_out="`request`"
    )
    timeout: TimeoutField = declare_optional("the timeout of each attempt", "250ms")
    read_timeout: TimeoutField = declare_optional(
        "an attempt that has its connection times out when none of its bytes has moved for this long", "60s"
    )
    total_timeout: TimeoutField = declare_optional(
        "the time limit of all attempts together; nested calls do not learn it", "15s"
    )
    deadline: TimeoutField = declare_optional("the time limit of the whole call, including all nested calls", "1s")
    on_timeout: Annotated[str | None, *choice_field("abandon", "cancel")] = declare_optional(
        "what happens to a call after its timeout or deadline",
        "cancel",
        left_out="`abandon`, unless the callee has `when_caller_leaves`",
    )
    retry: RetryField = declare_optional("repeats attempts that failed", "{attempts: 3}")
    transport: TransportField | None = declare_optional("how messages travel", "tcp", left_out="the network's")
    bandwidth: BitRate | None = declare_optional(
        "the highest rate of each call; in `traffic`, the bandwidth of each client", "5Mbps", left_out="unlimited"
    )
    max_response_size: SizeLimit = declare_optional(
        "a larger response fails the attempt with `error`", "4MiB", left_out="unlimited"
    )
    pool_per: Annotated[str | None, *choice_field("instance", "process")] = declare_optional(
        "whether a bulkhead in `limit` and the connections of `transport` belong to each `instance` or `process`",
        "process",
        left_out="`instance`",
    )
    limit_counts: Annotated[str | None, *choice_field("attempts", "calls")] = declare_optional(
        "what a bulkhead in `limit` counts: `attempts`, or `calls`, which keep their slot while they wait to retry",
        "calls",
        left_out="`attempts`",
    )
    edns: Flag | None = declare_optional(
        "whether the caller's DNS queries allow large answers; without EDNS, Consul answers with few instances",
        False,
        left_out="it gets all instances, unless `udp_answer_limit` is given",
    )
    health: HealthField = declare_optional("how the caller probes the instances that it calls", "haproxy@2.6")
    filters: FiltersField = declare_optional("your own filters, the outermost first", "[my_filter]")
