"""Express call policies as edits of Istio's VirtualService and DestinationRule, or of a Gateway API route."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from sim.importers.manifests.documents import ManifestMap
from sim.importers.manifests.kubernetes.objects import ObjectIndex, without_none
from sim.importers.manifests.kubernetes.origins import (
    ROUTES,
    InexpressibleError,
    ObjectEdit,
    ObjectName,
    ServiceOrigin,
    merge_patch,
)
from sim.importers.manifests.kubernetes.routes import BALANCERS, POOL, RETRIED, UNLIMITED, default_rule, service_key
from sim.model import CallPolicy, Retry

ROUTE_KEYS, DESTINATION_KEYS = ("timeout", "deadline", "retry"), ("balance", "limit", "eject", "locality")
UNSUPPORTED_KEYS = (
    "budget",
    "server",
    "factor",
    "max",
    "jitter",
    "streams",
    "choices",
    "weights",
    "bias",
    "slow_start",
    "longest",
    "deviations",
    "servers",
    "failures",
    "at_least_one",
    "overprovisioning",
)
"""Call-policy settings that Istio cannot express."""
NUMERIC_FIELDS = ("weight", "attempts", "number", "port", "httpStatus", "redirectCode", "statusCode", "codes", "status")
NEEDS_ISTIO = "This needs Istio, which by default retries twice and balances by least requests."


def route_edits(origin: ServiceOrigin, policy: CallPolicy, objects: ObjectIndex) -> Iterator[ObjectEdit]:
    """Yield the edit that sets a route's timeout and retries. It needs the manifest, since a patch replaces all
    routes."""
    existing, host = origin.find(*ROUTES), _service_host(origin)
    if not existing:
        rule = {"route": [{"destination": {"host": host}}]} | without_none(**_istio_route_fields(policy))
        yield ObjectEdit(origin.new("VirtualService", host), {"hosts": [host], "http": [rule]}, True, [NEEDS_ISTIO])
        return
    section, matches = ("http", "match") if existing.kind == "VirtualService" else ("rules", "matches")
    rules = _matching_rules(existing, section, objects)
    usual = default_rule(tuple(rule for rule in rules if host in _rule_targets(rule)) or rules, matches)
    new = _istio_route_fields(policy) if existing.kind == "VirtualService" else _gateway_route_fields(policy)
    listed = [without_none(**(_with_schema_types(rule) | (new if rule is usual else {}))) for rule in rules]
    yield ObjectEdit(
        existing, {section: listed}, remarks=["Its other routes stay as they are."] if len(rules) > 1 else []
    )


def _service_host(origin: ServiceOrigin) -> str:
    if not (service := origin.find("Service")):
        raise InexpressibleError(f"no Service leads to {origin.workload.name}")
    return service.name


def _matching_rules(name: ObjectName, section: str, objects: ObjectIndex) -> tuple[ManifestMap, ...]:
    same = [
        candidate
        for candidate in objects.of_kind(name.kind)
        if candidate.name == name.name and name.namespace in ("", candidate.namespace)
    ]
    if not same:
        raise InexpressibleError(
            f"a patch has to repeat all routes of {name.kind} {name.name}; give its file with --from"
        )
    rules = same[0].spec.maps(section)
    if name.kind == "GRPCRoute" or not rules:
        raise InexpressibleError(f"{name.kind} {name.name} has no routes with timeouts and retries")
    if any(word in repr(rules) for word in ("'set':", "'add':", "'appendHeaders':")):
        raise InexpressibleError(f"{name.kind} {name.name} sets headers, which may hold secrets; change it by hand")
    return rules


def _rule_targets(rule: ManifestMap) -> list[str]:
    hosts = [service_key(to.map("destination").text("host"), "")[1] for to in rule.maps("route")]
    return hosts + [to.text("name") for to in rule.maps("backendRefs")]


def _with_schema_types(value: Any, key: str = "") -> Any:
    """Restore the numbers and booleans that the schema requires, since the reader keeps all scalars as text."""
    if isinstance(value, dict):
        return {
            name: _with_schema_types(item, "share" if key.lower().endswith("percentage") else name)
            for name, item in value.items()
        }
    if isinstance(value, list):
        return [_with_schema_types(item, key) for item in value]
    if (
        isinstance(value, str)
        and key in (*NUMERIC_FIELDS, "share", "percent")
        and value.replace(".", "", 1).isdecimal()
    ):
        return float(value) if "." in value else int(value)
    return value == "true" if key in ("allowCredentials", "ignoreUriCase", "retryRemoteLocalities") else value


def _mesh_duration(time_s: float | None) -> str | None:
    if time_s and round(time_s * 1000, 6) % 1:
        raise InexpressibleError("meshes take only whole milliseconds")
    return (f"{round(time_s * 1000)}ms" if time_s % 1 else f"{time_s:.0f}s") if time_s else None


def _route_timeouts(policy: CallPolicy) -> tuple[str | None, str | None]:
    """Return the overall timeout and the per-attempt timeout. They nearly coincide unless timeouts are retried."""
    if policy.deadline_s is None and not (policy.retry and "timeout" in policy.retry.on):
        return _mesh_duration(policy.timeout_s), None
    if policy.retry is None:
        return _mesh_duration(min(filter(None, (policy.deadline_s, policy.timeout_s)))), None
    return _mesh_duration(policy.deadline_s), _mesh_duration(policy.timeout_s)


def _istio_route_fields(policy: CallPolicy) -> dict[str, Any]:
    (whole, each), retry = _route_timeouts(policy), policy.retry
    retries = {"attempts": retry.attempts - 1 if retry else 0}
    if retry:
        first = _mesh_duration(retry.initial_s) if retry.initial_s != 0.025 else None
        retries |= without_none(
            perTryTimeout=each, retryOn=",".join(_retry_on_conditions(retry)) or None, backoff=first
        )
    return {"timeout": whole, "retries": retries}


def _retry_on_conditions(retry: Retry) -> list[str]:
    """Return the fewest `retryOn` conditions that cover the retried outcomes, or an empty list for Istio's default."""
    left, words = set(retry.on) - {"unavailable", "connect_timeout"}, []
    if left == {"refused", "shed"}:
        return []
    for word, outcomes in RETRIED.items():
        if set(outcomes) <= set(retry.on) and left & set(outcomes):
            words.append(word)
            left -= set(outcomes)
    return words or ["connect-failure"]


def _gateway_route_fields(policy: CallPolicy) -> dict[str, Any]:
    (whole, each), retry = _route_timeouts(policy), policy.retry
    codes = [code for code, outcome in ((500, "error"), (503, "shed")) if retry and outcome in retry.on]
    own = (
        without_none(attempts=retry.attempts - 1, codes=codes or None, backoff=_mesh_duration(retry.initial_s))
        if retry
        else None
    )
    return {"timeouts": without_none(request=whole, backendRequest=each) or None, "retry": own or {"attempts": 0}}


def destination_edits(origin: ServiceOrigin, key: str, old: CallPolicy | None, new: CallPolicy) -> Iterator[ObjectEdit]:
    existing, host = origin.find("DestinationRule"), _service_host(origin)
    policy = _destination_rule(key, new)
    if existing:
        yield ObjectEdit(existing, {"trafficPolicy": merge_patch(_destination_or_empty(key, old), policy)})
    else:
        spec = {"host": host, "trafficPolicy": merge_patch({}, policy)}
        yield ObjectEdit(origin.new("DestinationRule", host), spec, True, [] if origin.find(*ROUTES) else [NEEDS_ISTIO])


def _destination_or_empty(key: str, policy: CallPolicy | None) -> dict[str, Any]:
    try:
        return _destination_rule(key, policy) if policy else {}
    except InexpressibleError:
        return {}


def _destination_rule(key: str, policy: CallPolicy) -> dict[str, Any]:
    if key == "balance":
        return {"loadBalancer": {"simple": _istio_balancer(policy.balance.policy)}}
    uses = policy.filters.get(key, ())
    if not uses:
        return {"loadBalancer": {}} if key == "locality" else {}
    if uses[0].name != "envoy":
        raise InexpressibleError(f"Istio has only {key}: envoy")
    params = uses[0].params
    if key == "locality":
        if "eject" not in policy.filters:
            raise InexpressibleError("Istio prefers nearby servers only in combination with eject: envoy")
        return {"loadBalancer": {"localityLbSetting": {"enabled": True}}}
    if key == "limit":
        pool: dict[str, dict[str, int]] = {"tcp": {}, "http": {}}
        for own, (at, name) in POOL.items():
            pool[at] |= {name: max(params[own], 1)} if params[own] < UNLIMITED else {}
        return {"connectionPool": pool}
    found = {"consecutive5xxErrors": int(params["errors"]), "interval": _mesh_duration(params["sweep"])}
    found |= {"baseEjectionTime": _mesh_duration(params["out_for"]), "maxEjectionPercent": round(100 * params["share"])}
    return {"outlierDetection": found | {"minHealthPercent": round(100 * params["panic"])}}


def _istio_balancer(name: str) -> str:
    same = {"round_robin": "ROUND_ROBIN", "power_of_two": "LEAST_REQUEST"}
    if found := same.get(name) or next((word for word, own in BALANCERS.items() if own == name), None):
        return found
    is_hash = name in ("ring_hash", "maglev")
    raise InexpressibleError("write consistentHash with the key to hash" if is_hash else "Istio has no such balancer")
