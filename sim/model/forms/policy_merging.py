"""Merge call policies, so that specific settings override general ones."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from sim.core.errors import InputProblem
from sim.core.units import format_duration
from sim.model import BalancerChoice, CallPolicy, PluginChoice, Retry, Transport
from sim.model.filters import FILTERS
from sim.model.filters.bulkheads import is_bulkhead
from sim.model.forms.base import MistakesError
from sim.model.forms.policy import (
    BACKOFF,
    DEFAULT_BALANCE,
    EXCLUSIVE_KEYS,
    STAGES,
    CallPolicyForm,
)
from sim.model.policies.clients import Tcp

DECORRELATED_FACTOR = 3.0
"""Default backoff factor for decorrelated jitter (Brooker 2015)."""
MAX_BACKOFF_FACTOR = 10.0
"""Ratio of the maximum to the initial backoff if no suitable `max` is given (Envoy's default `max_interval`)."""


class IgnoredPolicyKey(NamedTuple):
    """A key of a general call policy (such as `defaults.calls`) that has no effect on some calls, because a more
    specific policy excludes it."""

    layer: CallPolicyForm
    key: str
    reason: str
    is_incomplete: bool = False
    """Whether the policy key is ignored because none of the merged policies sets one of its required sub-keys."""


def merge_policies(layers: Iterable[CallPolicyForm], transport: Transport) -> tuple[CallPolicy, list[IgnoredPolicyKey]]:
    """Merge policies key by key, widest first, and return the result with the keys that were ignored.

    The keys of `retry` and `backoff` are merged too, and `transport` is the default transport. Of two alternative
    keys, such as `hedge` and `retry`, the narrower one wins unless a layer names both.
    Raise MistakesError, located in the last layer that has the key.
    """
    kept: dict[str, Any] = {"balance": BalancerChoice(DEFAULT_BALANCE, {}), "transport": transport}
    givers: dict[str, CallPolicyForm] = {}
    lost: list[IgnoredPolicyKey] = []
    for layer in layers:
        given = {key: getattr(layer, key) for key in layer.model_fields_set}
        for key in given:
            for other in [other for other in _conflicting_keys(key, given, kept) if other not in given]:
                del kept[other]
                lost.append(IgnoredPolicyKey(givers[other], other, f"these calls have {key} instead"))
        if given.get("retry") is not None:
            given["retry"] = _merge_retry(kept.get("retry") or {}, given["retry"])
        kept |= given
        givers |= dict.fromkeys(given, layer)
    if kept.get("retry") is not None and "attempts" not in kept["retry"]:
        text = "the key attempts is missing; write e.g. retry: {attempts: 3}"
        lost.append(IgnoredPolicyKey(givers["retry"], "retry", text, is_incomplete=True))
        del kept["retry"]
    if kept["balance"].policy == "fewest_connections" and isinstance(kept["transport"], Tcp):
        kept.setdefault("balance_by", "connection")
    if kept.get("balance_by") == "connection" and not isinstance(kept["transport"], Tcp):
        lost.append(
            IgnoredPolicyKey(
                givers["balance_by"], "balance_by", "these calls have no connections; write transport: tcp"
            )
        )
        del kept["balance_by"]
    if kept.get("limit_counts") == "calls" and not (kept.get("retry") and _has_bulkhead(kept)):
        text = "these calls need both a retry and a bulkhead such as limit: {fixed: {concurrent: 50}}; remove it"
        lost.append(IgnoredPolicyKey(givers["limit_counts"], "limit_counts", text))
        del kept["limit_counts"]
    if kept.get("pool_per") == "process" and not (_has_bulkhead(kept) or isinstance(kept["transport"], Tcp)):
        text = "these calls have no pool; write transport: tcp, or a limit such as {fixed: {concurrent: 15}}"
        lost.append(IgnoredPolicyKey(givers["pool_per"], "pool_per", text))
        del kept["pool_per"]
    return _build_policy(kept), lost


def _has_bulkhead(kept: Mapping[str, Any]) -> bool:
    return any(map(is_bulkhead, kept.get("limit") or ()))


def _merge_retry(wider: Mapping[str, Any], narrower: Mapping[str, Any]) -> dict[str, Any]:
    """Merge general retry settings with more specific ones (`narrower`). If the `initial` backoff would exceed `max`,
    adjust whichever of the two `narrower` omits."""
    keys = {**wider, **narrower}
    initial_s, max_s = (keys.get(key, BACKOFF[key].default) for key in ("initial", "max"))
    if initial_s > max_s and "max" not in narrower:
        keys["max"] = MAX_BACKOFF_FACTOR * initial_s
    elif initial_s > max_s and "initial" not in narrower:
        keys["initial"] = max_s
    return keys


def _conflicting_keys(key: str, given: Mapping[str, Any], kept: Mapping[str, Any]) -> list[str]:
    """Return the keys in `kept` that cannot be combined with the given `key`."""
    if key == "transport":
        return ["balance_by"] if kept.get("balance_by") == "connection" and not isinstance(given[key], Tcp) else []
    if not given[key] or (kept.get(key) and key in EXCLUSIVE_KEYS):  # a combined pair stays combined
        return []
    own = _excluded_stage(key, given[key])
    return [other for other, value in kept.items() if value and (other == own or _excluded_stage(other, value) == key)]


def _excluded_stage(key: str, value: Any) -> str:
    """Return the call policy key that cannot be combined with the filter selected under `key`, or an empty string."""
    return FILTERS[key][value[0].name].excludes if key in STAGES and value else ""


def _build_policy(kept: dict[str, Any]) -> CallPolicy:
    filters = {stage: kept[stage] for stage in FILTERS if stage != "retry" and kept.get(stage)}
    _check_exclusive_stages(filters, kept.get("retry") is not None)
    retry = None
    if kept.get("retry") is not None:
        budget = kept["retry"].pop("budget", ())
        retry = _build_retry(kept["retry"])
        filters |= {"budget": _configure_budget(budget, retry.on)}
    if "hedge" in filters:
        filters["hedge"], own = _split_hedge_budget(filters["hedge"][0])
        shared = filters.get("budget", ())
        own = _configure_budget(own, retry.on) if retry else own
        filters["budget"] = (*shared, *(use for use in own if use not in shared))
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
        leaves_silently=kept.get("on_timeout") == "abandon",
        bandwidth_bps=kept.get("bandwidth"),
        read_timeout_s=kept.get("read_timeout"),
        total_timeout_s=kept.get("total_timeout"),
        max_response_bytes=kept.get("max_response_size"),
        keeps_slot=kept.get("limit_counts") == "calls",
        is_pool_per_process=kept.get("pool_per") == "process",
        sends_edns=kept.get("edns"),
    )


def _check_exclusive_stages(used: Mapping[str, tuple[PluginChoice, ...]], retries: bool) -> None:
    """Raise MistakesError if a policy combines filters that exclude each other."""
    for stage, uses in used.items():
        kind = FILTERS[stage][uses[0].name]
        other = "" if kind._combines else kind.excludes
        if other in used or (other == "retry" and retries):
            text = f"a call cannot have both {stage} and {other}; remove one of them"
            raise MistakesError([InputProblem((stage,), text)])


def _configure_budget(uses: tuple[PluginChoice, ...], on: Sequence[str]) -> tuple[PluginChoice, ...]:
    """Pass the retried outcomes `on` to the retry budgets that need them."""
    knows = {name for name, kind in FILTERS["budget"].items() if "on" in kind.client_state}
    return tuple(PluginChoice(use.name, use.params | {"on": on}) if use.name in knows else use for use in uses)


def _split_hedge_budget(use: PluginChoice) -> tuple[tuple[PluginChoice, ...], tuple[PluginChoice, ...]]:
    """Split a hedging filter into the filter itself and its retry budget."""
    params = dict(use.params)
    budget = params.pop("budget", ())
    return (PluginChoice(use.name, params),), _configure_budget(budget, params.get("on", ()))


def _build_retry(given: Mapping[str, Any]) -> Retry:
    usual = {"factor": DECORRELATED_FACTOR} if given.get("jitter") == "decorrelated" else {}
    retry = Retry.made("", {**usual, **given})
    if retry.initial_s > retry.max_s:
        text = f"got initial {format_duration(retry.initial_s)} with max {format_duration(retry.max_s)}"
        raise MistakesError([InputProblem(("retry", "backoff"), f"{text}; initial must be at most max; raise max")])
    return retry
