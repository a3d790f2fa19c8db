"""How a caller calls: balancing, timeout and retries, laid over each other from the widest to the narrowest."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, NamedTuple

from pydantic import ValidationInfo, create_model

from sim.core.distributions import Parameter
from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import Balance, CallPolicy, Retry, Transport, Use
from sim.model.balancing import POLICIES
from sim.model.clients import Tcp
from sim.model.filters import FILTERS
from sim.model.filters.clients import CLIENTS
from sim.model.forms.base import (
    Form,
    InputProblem,
    MistakeError,
    MistakesError,
    inside,
    read_as,
    read_each,
    read_named,
    show,
    suggestion,
    unknown,
    with_version,
)
from sim.model.forms.clients import HealthField, TransportField
from sim.model.forms.fields import Probability, Reference, TimeoutField, choice_field, declare, read_by, require
from sim.model.forms.hooked import keys_schema, read_keys, read_use, refuse_unnamed, sample, uses_schema, with_lone
from sim.model.forms.parameters import (
    READERS,
    Reader,
    mapping_example,
    parameters_schema,
    read_parameters,
    read_value,
    value_schema,
)
from sim.model.forms.schemas import Schema, any_of, choices_schema, one_key, part
from sim.model.forms.spellings import is_none

DEFAULT_BALANCE = "round_robin"
BACKOFF = {key: Retry.parameters[key] for key in ("initial", "factor", "max", "jitter")}
RETRY = {
    "attempts": replace(Retry.parameters["attempts"], also=("max attempts", "tries")),
    "backoff": Parameter("backoff", "how long it waits before each retry", item=BACKOFF),
    "on": replace(Retry.parameters["on"], also=("retry on",)),
    "server": Retry.parameters["server"],
    "budget": Parameter("budget", "how many retries the client may make", words={"none": ()}),
}
"""As a file has them."""
NONE = choices_schema("none")
PERCENTILE_SCHEMA = {"type": "string", "pattern": r"^p[0-9]{1,2}(\.[0-9]+)?$"}
DECORRELATED_FACTOR = 3.0
"""The factor of decorrelated jitter where a file has none (Brooker 2015)."""
LONGEST_WAITS = 10.0
"""The longest wait in first waits, where no `max` fits (Envoy's default of `max_interval`)."""


def _read_budget(rule: Parameter, value: Any, folder: Path | None) -> tuple[Use, ...]:
    def read(name: str, given: Mapping[str, Any]) -> Use:
        return Use(*read_keys(FILTERS["budget"], "retry budget", name, given, {"folder": folder}))

    what = "one retry budget such as envoy"
    refuse_unnamed(FILTERS["budget"], value, what, "envoy")
    return (read_named(value, what, read),)


def _read_delay(rule: Parameter, value: Any, folder: Path | None) -> float:
    """Seconds; or, below zero, the share of answers that take no longer."""
    percentile = re.fullmatch(r"p([0-9]{1,2}(?:\.[0-9]+)?)", value) if isinstance(value, str) else None
    if percentile and float(percentile[1]) > 0.0:
        return -float(percentile[1]) / 100.0
    try:
        return float(read_value(replace(rule, kind="duration"), value))
    except MistakeError as error:
        raise MistakeError(f"{error.text}, or a percentile such as p98") from None


READERS["delay"] = Reader(
    "10ms",
    _read_delay,
    lambda rule: any_of(value_schema(replace(rule, kind="duration")), PERCENTILE_SCHEMA),
    format_duration,
)
READERS["budget"] = Reader("envoy", _read_budget, lambda _: part("Budget", lambda: uses_schema(FILTERS["budget"])))


def is_named(value: Any, keys: Mapping[str, Any]) -> bool:
    """Does a value consist of a name and a mapping, and not of some of these keys?"""
    if not isinstance(value, Mapping) or len(value) != 1:
        return False
    [(name, given)] = value.items()
    return isinstance(given, Mapping) and name not in keys and not suggestion(name, keys)


def _read_backoff(rule: Parameter, value: Any, folder: Path | None) -> dict[str, Any]:
    """A lone time is what each retry waits."""
    if isinstance(value, Mapping):
        return read_parameters(rule.item, value, folder)
    try:
        wait_s = 0.0 if is_none(value) else read_value(rule.item["initial"], value)
    except MistakeError as error:
        text = f"{error.text.partition(', which')[0].partition('; must')[0]}; must be a time such as 10ms, none"
        raise MistakeError(f"{text}, or a mapping such as {mapping_example(rule.item)}") from None
    return {"initial": wait_s, "factor": 1.0, "max": wait_s, "jitter": "none"}


def _backoff_schema(rule: Parameter) -> Schema:
    return any_of(NONE, value_schema(rule.item["initial"]), parameters_schema(rule.item))


READERS["backoff"] = Reader("", _read_backoff, _backoff_schema)


def _read_retry(value: Any) -> dict[str, Any] | None:
    """The keys that are given, those of `backoff` among them; of a real client all of them."""
    if is_none(value):
        return None
    if isinstance(value, str) or is_named(value, RETRY):
        return read_named(value, "", _read_client)
    count = value.get("retries") if isinstance(value, Mapping) else value
    if isinstance(count, int) and not isinstance(count, bool) and count > 0:
        ways = f"{{attempts: {count + 1}}} for {count} more after the first"
        ways = f"{{attempts: {count}}} for {count} tries in all, or {ways}" if count > 1 else ways
        raise MistakeError(f"got {count} retries, which tools count in two ways; write {ways}")
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping such as {{attempts: 3}}, or none")
    return _read_keys(value)


def _read_client(name: str, given: Mapping[str, Any]) -> dict[str, Any]:
    if (name := with_version(name, CLIENTS)) not in CLIENTS:
        raise MistakeError(unknown("client", name, CLIENTS, "write e.g. retry: {attempts: 3}"))
    usual = {key: rule.default for key, rule in Retry.parameters.items() if rule.default is not None}
    return usual | _read_keys(CLIENTS[name]) | _read_keys(given)


def _read_keys(value: Mapping[str, Any]) -> dict[str, Any]:
    if value.get("attempts") == 1:
        with inside("attempts"):
            raise MistakeError("got 1; must be at least 2, the first try included; write retry: none for no retries")
    given: dict[str, Any] = read_parameters(RETRY, value, None)
    backoff: dict[str, Any] = given.pop("backoff", {})
    return backoff | given


def _retry_schema() -> Schema:
    keys = parameters_schema(RETRY)
    return any_of(choices_schema("none", *CLIENTS), one_key(dict.fromkeys(CLIENTS, keys)), keys)


def read_balance(value: Any, info: ValidationInfo) -> Balance:
    return Balance(*read_use(POLICIES, "balancing policy", value, info, "power_of_two"))


NOUNS = {"eject": "server ejection", "stick": "kind of sticky session"}
"""What sentences call the filters of a stage whose key is a verb."""
MEANINGS = {
    "cache": "keeps answers, so that calls need not be made",
    "hedge": "sends copies of a slow request; not together with `retry`",
    "breaker": "fails calls at once after too many have failed",
    "eject": "leaves out single servers that fail",
    "locality": "prefers instances that are near",
    "subset": "the caller uses only some of the instances",
    "stick": "requests with the same `key` stay at one instance",
    "limit": "how much the caller may ask for at once",
}
"""Of the keys that filters make."""


def _reader(stage: str) -> Callable[[Any, ValidationInfo], tuple[Use, ...]]:
    """Reads the one filter of a stage, or none. Where one has the stage's name, its keys may stand alone."""

    def read(value: Any, info: ValidationInfo) -> tuple[Use, ...]:
        kinds = FILTERS[stage]
        if is_none(value):
            return ()
        others = {name: kind for name, kind in kinds.items() if name != stage}
        if stage in kinds and others and not isinstance(value, Mapping) and not _is_like(value, others):
            way = with_lone(kinds[stage], value) or example_of(stage)
            names = listed([*others, "none"], "or")
            raise MistakeError(f"got {show(value)}; must be a mapping, {names}; write {stage}: {way}")
        if stage not in kinds or (others and (isinstance(value, str) or is_named(value, kinds[stage].parameters))):
            return (Use(*read_use(others, NOUNS.get(stage, stage), value, info)),)
        if not isinstance(value, Mapping):
            raise MistakeError(f"got {show(value)}; must be a mapping such as {example_of(stage)}, or none")
        return (Use(*read_keys(kinds, stage, stage, value, info.context or {})),)

    return read


def _is_like(value: Any, names: Mapping[str, Any]) -> bool:
    return isinstance(value, str) and (value in names or bool(suggestion(value, names)))


def example_of(stage: str) -> str:
    """A value of a stage's key."""
    kinds = FILTERS[stage]
    if stage not in kinds:
        return sample(kinds, next(iter(kinds)))
    first = next(iter(kinds[stage].parameters.items()))
    return mapping_example(dict([first]))


def _stage_schema(stage: str) -> Schema:
    """The filter of a stage: named, unless it is the only one."""
    kinds = FILTERS[stage]
    others = {name: kind for name, kind in kinds.items() if name != stage}
    alone = [keys_schema(kinds[stage])] if stage in kinds else []
    return any_of(NONE, *alone, *([uses_schema(others)] if others else []))


def _field(stage: str) -> Any:
    schema = part(stage.capitalize(), lambda: _stage_schema(stage))
    meaning = MEANINGS.get(stage) or listed(FILTERS[stage], "or")
    return Annotated[tuple[Use, ...] | None, *read_by(_reader(stage), schema)], declare(meaning, example_of(stage))


STAGES = tuple(stage for stage, kinds in FILTERS.items() if kinds and stage not in ("retry", "budget"))
"""Keys of call policies that built-in filters have made."""


RIVALS = {
    one: other
    for stage in STAGES
    for kind in FILTERS[stage].values()
    if kind.excludes
    for one, other in ((stage, kind.excludes), (kind.excludes, stage))
}
"""For a key of call policies, the one that cannot stand beside it."""


def _read_filters(value: Any, info: ValidationInfo) -> tuple[Use, ...]:
    if is_none(value):
        return ()
    if not isinstance(value, list):
        raise MistakeError(f"got {show(value)}; must be a list of filters, the outermost first, or none")
    return tuple(Use(*use) for use in read_each(value, lambda item: read_use(FILTERS["filters"], "filter", item, info)))


class MirrorForm(Form):
    shape = "a mapping such as {to: next_api, share: 10%}"

    to: Reference = require("the endpoint that gets the copies", "next_api")
    share: Probability = declare("of the calls", "10%", "100%")


def _read_mirror(value: Any, info: ValidationInfo) -> MirrorForm | None:
    return None if is_none(value) else read_as(MirrorForm, value, info.context)


_FILTERS = part("Filters", lambda: any_of(NONE, {"type": "array", "items": uses_schema(FILTERS["filters"])}))
BalanceField = Annotated[Balance, *read_by(read_balance, part("Balance", lambda: uses_schema(POLICIES)))]
MirrorField = Annotated[MirrorForm | None, *read_by(_read_mirror, any_of(NONE, MirrorForm.schema_part()))]
RetryField = Annotated[dict[str, Any] | None, *read_by(_read_retry, part("Retry", _retry_schema))]
FiltersField = Annotated[tuple[Use, ...] | None, *read_by(_read_filters, _FILTERS)]


class CallPolicyForm(create_model("StagesForm", __base__=Form, **{stage: _field(stage) for stage in STAGES})):  # type: ignore
    """Keys left out are taken from the next wider policy."""

    shape = "a mapping such as {balance: power_of_two, timeout: 250ms}"

    balance: BalanceField | None = declare(
        "which instance gets the next request", "power_of_two", left_out=f"`{DEFAULT_BALANCE}`"
    )
    mirror: MirrorField = declare("copies of calls go to another endpoint too", "{to: next_api, share: 10%}")
    balance_by: Annotated[str | None, *choice_field("request", "connection")] = declare(
        "a server is picked for each `request`, or each `connection`", "connection", left_out="`request`"
    )
    timeout: TimeoutField = declare("of one attempt", "250ms")
    deadline: TimeoutField = declare("of the call with all its attempts, and of all calls made for it", "1s")
    on_timeout: Annotated[str | None, *choice_field("abandon", "cancel")] = declare(
        "what follows a timeout or a passed deadline", "cancel", left_out="`abandon`"
    )
    retry: RetryField = declare("repeats attempts that failed", "{attempts: 3}")
    transport: TransportField | None = declare("how messages travel", "tcp", left_out="the network's")
    health: HealthField = declare("how the caller probes the instances that it calls", "haproxy@2.6")
    filters: FiltersField = declare("your own filters, the outermost first", "[my_filter]")


class Lost(NamedTuple):
    """A key of a wide policy that a narrower one excludes: its line is without effect for these calls."""

    layer: CallPolicyForm
    key: str
    reason: str
    is_incomplete: bool = False
    """Does a key lack what only wide policies may leave to others?"""


def merge_policies(layers: Iterable[CallPolicyForm], transport: Transport) -> tuple[CallPolicy, list[Lost]]:
    """Lay policies over each other, the widest first, key by key, the keys of `retry` and `backoff` too; `transport` is
    what none of them says otherwise. Of two keys that exclude each other the narrower one stays.

    Raises MistakesError, located within the last layer that has the key.
    """
    kept: dict[str, Any] = {"balance": Balance(DEFAULT_BALANCE, {}), "transport": transport}
    givers: dict[str, CallPolicyForm] = {}
    lost: list[Lost] = []
    for layer in layers:
        given = {key: getattr(layer, key) for key in layer.model_fields_set}
        for key in given:
            for other in [other for other in _excluded(key, given, kept) if other not in given]:
                del kept[other]
                lost.append(Lost(givers[other], other, f"these calls have {key} instead"))
        if given.get("retry") is not None:
            given["retry"] = _retry_over(kept.get("retry") or {}, given["retry"])
        kept |= given
        givers |= dict.fromkeys(given, layer)
    if kept.get("retry") is not None and "attempts" not in kept["retry"]:
        text = "the key attempts is missing; write e.g. retry: {attempts: 3}"
        lost.append(Lost(givers["retry"], "retry", text, is_incomplete=True))
        del kept["retry"]
    if kept["balance"].policy == "fewest_connections" and isinstance(kept["transport"], Tcp):
        kept.setdefault("balance_by", "connection")
    if kept.get("balance_by") == "connection" and not isinstance(kept["transport"], Tcp):
        lost.append(Lost(givers["balance_by"], "balance_by", "these calls have no connections; write transport: tcp"))
        del kept["balance_by"]
    return _merged(kept), lost


def _retry_over(wider: Mapping[str, Any], narrower: Mapping[str, Any]) -> dict[str, Any]:
    """The keys of both. Where `initial` would be above `max`, the one that `narrower` leaves out gives way."""
    keys = {**wider, **narrower}
    initial_s, max_s = (keys.get(key, BACKOFF[key].default) for key in ("initial", "max"))
    if initial_s > max_s and "max" not in narrower:
        keys["max"] = LONGEST_WAITS * initial_s
    elif initial_s > max_s and "initial" not in narrower:
        keys["initial"] = max_s
    return keys


def _excluded(key: str, given: Mapping[str, Any], kept: Mapping[str, Any]) -> list[str]:
    """Which of the keys that are kept cannot stand beside a given one."""
    if key == "transport":
        return ["balance_by"] if kept.get("balance_by") == "connection" and not isinstance(given[key], Tcp) else []
    if not given[key]:
        return []
    own = _excludes(key, given[key])
    return [other for other, value in kept.items() if value and (other == own or _excludes(other, value) == key)]


def _excludes(key: str, value: Any) -> str:
    """The key that a filter's own excludes, or nothing."""
    return FILTERS[key][value[0].name].excludes if key in STAGES and value else ""


def _merged(kept: dict[str, Any]) -> CallPolicy:
    filters = {stage: kept[stage] for stage in FILTERS if stage != "retry" and kept.get(stage)}
    _check_company(filters, kept.get("retry") is not None)
    retry = None
    if kept.get("retry") is not None:
        budget = kept["retry"].pop("budget", ())
        retry = _retry(kept["retry"])
        filters |= {"budget": _budget(budget, retry.on)}
    elif "hedge" in filters:
        filters["hedge"], filters["budget"] = _hedge(filters["hedge"][0])
    return CallPolicy(
        balance=kept["balance"],
        timeout_s=kept.get("timeout"),
        retry=retry,
        transport=kept["transport"],
        health=kept.get("health"),
        filters={stage: uses for stage, uses in filters.items() if uses},
        deadline_s=kept.get("deadline"),
        by_connection=kept.get("balance_by") == "connection",
        recalls=kept.get("on_timeout") == "cancel",
    )


def _check_company(used: Mapping[str, tuple[Use, ...]], retries: bool) -> None:
    """Raises MistakesError where a filter stands beside one that it excludes."""
    for stage, uses in used.items():
        other = FILTERS[stage][uses[0].name].excludes
        if other in used or (other == "retry" and retries):
            text = f"a call cannot have both {stage} and {other}; remove one of them"
            raise MistakesError([InputProblem((stage,), text)])


def _budget(uses: tuple[Use, ...], on: Sequence[str]) -> tuple[Use, ...]:
    """A retry budget, which may have to know which failures are repeated."""
    knows = {name for name, kind in FILTERS["budget"].items() if "on" in kind.client_state}
    return tuple(Use(use.name, use.params | {"on": on}) if use.name in knows else use for use in uses)


def _hedge(use: Use) -> tuple[tuple[Use, ...], tuple[Use, ...]]:
    """Hedging and its budget."""
    params = dict(use.params)
    budget = params.pop("budget", ())
    return (Use(use.name, params),), _budget(budget, params.get("on", ()))


def _retry(given: Mapping[str, Any]) -> Retry:
    usual = {"factor": DECORRELATED_FACTOR} if given.get("jitter") == "decorrelated" else {}
    retry = Retry.made("", {**usual, **given})
    if retry.initial_s > retry.max_s:
        text = f"got initial {format_duration(retry.initial_s)} with max {format_duration(retry.max_s)}"
        raise MistakesError([InputProblem(("retry", "backoff"), f"{text}; initial must be at most max; raise max")])
    return retry
