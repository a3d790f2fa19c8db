"""Express call policies as edits of Istio's VirtualService and DestinationRule, or of a Gateway API route."""

from collections.abc import Callable, Iterator
from typing import Any

from sim.importers.manifests.kubernetes.objects import ObjectIndex, without_none
from sim.importers.manifests.kubernetes.origins import (
    ROUTES,
    InexpressibleError,
    ObjectEdit,
    ObjectName,
    ServiceOrigin,
    merge_patch,
)
from sim.importers.manifests.kubernetes.routes import (
    BALANCERS,
    OUTCOMES,
    POOL,
    RETRIED,
    UNLIMITED,
    default_rule,
    service_key,
)
from sim.importers.manifests.syntax.documents import ManifestMap
from sim.model import CallPolicy, Retry
from sim.model.filters.outliers import NEVER_AN_OUTLIER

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
    "servers",
    "failures",
    "at_least_one",
    "overprovisioning",
)
"""Call-policy settings that Istio cannot express."""
NUMERIC_FIELDS = (
    *("weight", "attempts", "number", "port", "httpStatus", "redirectCode", "statusCode", "codes", "status"),
    *("numerator", "denominator", "maxAge", "mirrorPercent", "share", "percent"),
)
BOOLEAN_FIELDS = ("allowCredentials", "ignoreUriCase", "retryRemoteLocalities", "retryIgnorePreviousHosts")
_SAME_IN_GRPC = {"429": ("unavailable",), "500": ("internal",)}
NEEDS_EXPERIMENTAL = "retry needs the experimental channel of the Gateway API."
NEEDS_ISTIO = "This needs Istio, which by default retries twice and balances by least requests."


def route_edits(
    origin: ServiceOrigin, policy: CallPolicy, objects: ObjectIndex, old: CallPolicy | None = None
) -> Iterator[ObjectEdit]:
    """Yield the edit that sets a route's timeout and retries. It needs the manifest, since a patch replaces all
    routes."""
    existing, host = origin.find(*ROUTES), _service_host(origin)
    if not existing:
        rule = {"route": [{"destination": {"host": host}}]} | without_none(**_istio_route_fields(policy))
        yield ObjectEdit(
            origin.new("VirtualService", host),
            {"hosts": [host], "http": [rule]},
            True,
            [NEEDS_ISTIO, *_retry_on_remarks(policy.retry)],
        )
        return
    section, matches = ("http", "match") if existing.kind == "VirtualService" else ("rules", "matches")
    rules = _matching_rules(existing, section, objects)
    usual = default_rule(tuple(rule for rule in rules if host in _rule_targets(rule)) or rules, matches)
    fields_of = _istio_route_fields if existing.kind == "VirtualService" else _gateway_route_fields
    before = _route_fields_or_empty(fields_of, old)
    changed = {key: value for key, value in fields_of(policy).items() if before.get(key, ...) != value}
    if usual and changed.get("retries", {}).get("attempts"):
        written = _with_schema_types(usual.map("retries"))
        changed["retries"] |= {key: value for key, value in written.items() if key in BOOLEAN_FIELDS}
    listed = [without_none(**(_with_schema_types(rule) | (changed if rule is usual else {}))) for rule in rules]
    remarks = ["Its other routes stay as they are."] if len(rules) > 1 else []
    remarks += [NEEDS_EXPERIMENTAL] if changed.get("retry") else []
    remarks += _retry_on_remarks(policy.retry) if "retries" in changed else []
    yield ObjectEdit(existing, {section: listed}, remarks=remarks)


def _route_fields_or_empty(
    fields_of: Callable[[CallPolicy], dict[str, Any]], policy: CallPolicy | None
) -> dict[str, Any]:
    try:
        return fields_of(policy) if policy else {}
    except InexpressibleError:
        return {}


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
    if isinstance(value, str) and key in NUMERIC_FIELDS and value.replace(".", "", 1).isdecimal():
        return float(value) if "." in value else int(value)
    return value == "true" if key in BOOLEAN_FIELDS else value


def _mesh_duration(time_s: float | None) -> str | None:
    if time_s and round(time_s * 1000, 6) % 1:
        raise InexpressibleError("meshes take only whole milliseconds")
    if not time_s:
        return None
    seconds, milliseconds = divmod(round(time_s * 1000), 1000)
    if milliseconds and seconds < 100:  # the Gateway API allows five digits for each unit
        return f"{1000 * seconds + milliseconds}ms"
    return f"{seconds}s" + (f"{milliseconds}ms" if milliseconds else "")


def _route_timeouts(policy: CallPolicy) -> tuple[str | None, str | None]:
    """Return the overall timeout and the per-attempt timeout. They nearly coincide unless timeouts are retried."""
    if policy.deadline_s is None and not (policy.retry and "timeout" in policy.retry.on):
        return _mesh_duration(policy.timeout_s), None
    if policy.retry is None:
        return _mesh_duration(min(filter(None, (policy.deadline_s, policy.timeout_s)))), None
    each_s = policy.timeout_s and min(policy.timeout_s, policy.deadline_s or policy.timeout_s)
    return _mesh_duration(policy.deadline_s), _mesh_duration(each_s)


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
    """Return the `retryOn` conditions that cover the retried outcomes, or an empty list for Istio's default.

    Conditions that retry nothing else come first. An outcome without one gets the narrowest condition that has it.
    """
    allowed, words = {*retry.on, "connect_timeout"}, []
    left = set(retry.on) & set(OUTCOMES) - {"connect_timeout"}
    if left <= {"refused"}:
        return []
    exact = [word for word, outcomes in RETRIED.items() if allowed.issuperset(outcomes)]
    for word in (*exact, *sorted(RETRIED, key=lambda word: len(RETRIED[word]))):
        if left & set(RETRIED[word]):
            words += [word, *_SAME_IN_GRPC.get(word, ())]
            left -= set(RETRIED[word])
    return words


def _retry_on_remarks(retry: Retry | None) -> list[str]:
    """Return remarks on the difference between a retry policy and the conditions that express it."""
    if retry is None:
        return []
    words = _retry_on_conditions(retry)
    extra = {outcome for word in words for outcome in RETRIED[word]} - {*retry.on, "connect_timeout"}
    remarks = [f"retryOn also retries {' and '.join(sorted(extra))}, which the scenario does not."] if extra else []
    return remarks + (["If the server sheds load with status 503, add 503 to retryOn."] if "429" in words else [])


def _gateway_route_fields(policy: CallPolicy) -> dict[str, Any]:
    (whole, each), retry = _route_timeouts(policy), policy.retry
    codes = [code for code, outcome in ((500, "error"), (503, "shed")) if retry and outcome in retry.on]
    own = (
        without_none(attempts=retry.attempts - 1, codes=codes or None, backoff=_mesh_duration(retry.initial_s))
        if retry
        else None
    )
    return {"timeouts": without_none(request=whole, backendRequest=each) or None, "retry": own}


def destination_edits(origin: ServiceOrigin, key: str, old: CallPolicy | None, new: CallPolicy) -> Iterator[ObjectEdit]:
    existing, host = origin.find("DestinationRule"), _service_host(origin)
    policy, remarks = _destination_rule(key, new), []
    if key == "eject" and policy:
        is_added = old is None or "eject" not in old.filters
        # Outlier detection would also turn on Istio's locality failover.
        policy |= _locality_setting(is_enabled=False) if is_added and "locality" not in new.filters else {}
        if new.filters[key][0].params["deviations"] < NEVER_AN_OUTLIER:
            remarks.append("Istio never ejects by success rate; to simulate this, add deviations: none to eject.")
    if existing:
        patch = merge_patch(_destination_or_empty(key, old), policy)
        if "simple" in patch.get("loadBalancer", {}):
            patch["loadBalancer"]["consistentHash"] = None  # the schema allows only one of the two
        yield ObjectEdit(existing, {"trafficPolicy": patch}, remarks=remarks)
    else:
        spec = {"host": host, "trafficPolicy": merge_patch({}, policy)}
        remarks += [] if origin.find(*ROUTES) else [NEEDS_ISTIO]
        yield ObjectEdit(origin.new("DestinationRule", host), spec, True, remarks)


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
        is_on_by_default = key == "locality" and "eject" in policy.filters
        return (
            _locality_setting(is_enabled=False)
            if is_on_by_default
            else {"loadBalancer": {}}
            if key == "locality"
            else {}
        )
    if uses[0].name != "envoy":
        raise InexpressibleError(f"Istio has only {key}: envoy")
    params = uses[0].params
    if key == "locality":
        if "eject" not in policy.filters:
            raise InexpressibleError("Istio prefers nearby servers only in combination with eject: envoy")
        return _locality_setting(is_enabled=True)
    if key == "limit":
        pool: dict[str, dict[str, int]] = {"tcp": {}, "http": {}}
        for own, (at, name) in POOL.items():
            pool[at] |= {name: max(params[own], 1)} if params[own] < UNLIMITED else {}
        return {"connectionPool": pool}
    found = {"consecutive5xxErrors": int(params["errors"]), "interval": _mesh_duration(params["sweep"])}
    found |= {"baseEjectionTime": _mesh_duration(params["out_for"]), "maxEjectionPercent": round(100 * params["share"])}
    found |= {"consecutiveGatewayErrors": int(params["gateway_errors"])} if params["gateway_errors"] else {}
    return {"outlierDetection": found | {"minHealthPercent": round(100 * params["panic"])}}


def _locality_setting(*, is_enabled: bool) -> dict[str, Any]:
    return {"loadBalancer": {"localityLbSetting": {"enabled": is_enabled}}}


def _istio_balancer(name: str) -> str:
    same = {"round_robin": "ROUND_ROBIN", "power_of_two": "LEAST_REQUEST"}
    if found := same.get(name) or next((word for word, own in BALANCERS.items() if own == name), None):
        return found
    is_hash = name in ("ring_hash", "maglev")
    raise InexpressibleError("write consistentHash with the key to hash" if is_hash else "Istio has no such balancer")
