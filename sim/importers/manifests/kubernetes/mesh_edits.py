"""Call policies as changes of Istio's VirtualService and DestinationRule, or of a route of the Gateway API."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from sim.importers.manifests.documents import ManifestMap
from sim.importers.manifests.kubernetes.objects import Objects, given
from sim.importers.manifests.kubernetes.origins import ROUTES, Edit, InexpressibleError, Name, Origin, differing
from sim.importers.manifests.kubernetes.routes import BALANCERS, POOL, RETRIED, UNLIMITED, service_of, usual_rule
from sim.model import CallPolicy, Retry

OF_ROUTES, OF_DESTINATIONS = ("timeout", "deadline", "retry"), ("balance", "limit", "eject", "locality")
UNSAID = (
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
"""Keys inside them that Istio lacks."""
NUMBERS = ("weight", "attempts", "number", "port", "httpStatus", "redirectCode", "statusCode", "codes", "status")
NEEDS_ISTIO = "This needs Istio, which by default retries twice and balances by least requests."


def route_edits(origin: Origin, policy: CallPolicy, objects: Objects) -> Iterator[Edit]:
    """A patch replaces the whole list of routes, so it needs the manifest."""
    there, host = origin.find(*ROUTES), _host(origin)
    if not there:
        rule = {"route": [{"destination": {"host": host}}]} | given(**_of_istio(policy))
        yield Edit(origin.new("VirtualService", host), {"hosts": [host], "http": [rule]}, True, [NEEDS_ISTIO])
        return
    section, matches = ("http", "match") if there.kind == "VirtualService" else ("rules", "matches")
    rules = _rules(there, section, objects)
    usual = usual_rule(tuple(rule for rule in rules if host in _targets(rule)) or rules, matches)
    new = _of_istio(policy) if there.kind == "VirtualService" else _of_gateway(policy)
    listed = [given(**(_plain(rule) | (new if rule is usual else {}))) for rule in rules]
    yield Edit(there, {section: listed}, remarks=["Its other routes stay as they are."] * (len(rules) > 1))


def _host(origin: Origin) -> str:
    if not (service := origin.find("Service")):
        raise InexpressibleError(f"no Service leads to {origin.workload.name}")
    return service.name


def _rules(name: Name, section: str, objects: Objects) -> tuple[ManifestMap, ...]:
    same = [of for of in objects.of(name.kind) if of.name == name.name and name.namespace in ("", of.namespace)]
    if not same:
        raise InexpressibleError(
            f"a patch has to repeat all routes of {name.kind} {name.name}; give its file with --from"
        )
    rules = same[0].spec.maps(section)
    if name.kind == "GRPCRoute" or not rules:
        raise InexpressibleError(f"{name.kind} {name.name} has no routes with timeouts and retries")
    if any(word in repr(rules) for word in ("'set':", "'add':", "'appendHeaders':")):
        raise InexpressibleError(f"{name.kind} {name.name} sets headers, which may be secret; change it by hand")
    return rules


def _targets(rule: ManifestMap) -> list[str]:
    hosts = [service_of(to.map("destination").text("host"), "")[1] for to in rule.maps("route")]
    return hosts + [to.text("name") for to in rule.maps("backendRefs")]


def _plain(value: Any, key: str = "") -> Any:
    """With numbers and flags where the schema has them, since the reader keeps all as text."""
    if isinstance(value, dict):
        return {
            name: _plain(item, "share" if key.lower().endswith("percentage") else name) for name, item in value.items()
        }
    if isinstance(value, list):
        return [_plain(item, key) for item in value]
    if isinstance(value, str) and key in (*NUMBERS, "share", "percent") and value.replace(".", "", 1).isdecimal():
        return float(value) if "." in value else int(value)
    return value == "true" if key in ("allowCredentials", "ignoreUriCase", "retryRemoteLocalities") else value


def _time(time_s: float | None) -> str | None:
    if time_s and round(time_s * 1000, 6) % 1:
        raise InexpressibleError("meshes take only whole milliseconds")
    return (f"{round(time_s * 1000)}ms" if time_s % 1 else f"{time_s:.0f}s") if time_s else None


def _times(policy: CallPolicy) -> tuple[str | None, str | None]:
    """Of the whole request, and of each attempt. Without retries after timeouts they are nearly the same."""
    if policy.deadline_s is None and not (policy.retry and "timeout" in policy.retry.on):
        return _time(policy.timeout_s), None
    if policy.retry is None:
        return _time(min(filter(None, (policy.deadline_s, policy.timeout_s)))), None
    return _time(policy.deadline_s), _time(policy.timeout_s)


def _of_istio(policy: CallPolicy) -> dict[str, Any]:
    (whole, each), retry = _times(policy), policy.retry
    retries = {"attempts": retry.attempts - 1 if retry else 0}
    if retry:
        first = _time(retry.initial_s) if retry.initial_s != 0.025 else None
        retries |= given(perTryTimeout=each, retryOn=",".join(_words(retry)) or None, backoff=first)
    return {"timeout": whole, "retries": retries}


def _words(retry: Retry) -> list[str]:
    """Of `retryOn`: the fewest that repeat these outcomes. None for Istio's default."""
    left, words = set(retry.on) - {"unavailable", "connect_timeout"}, []
    if left == {"refused", "shed"}:
        return []
    for word, outcomes in RETRIED.items():
        if set(outcomes) <= set(retry.on) and left & set(outcomes):
            words.append(word)
            left -= set(outcomes)
    return words or ["connect-failure"]


def _of_gateway(policy: CallPolicy) -> dict[str, Any]:
    (whole, each), retry = _times(policy), policy.retry
    codes = [code for code, outcome in ((500, "error"), (503, "shed")) if retry and outcome in retry.on]
    own = given(attempts=retry.attempts - 1, codes=codes or None, backoff=_time(retry.initial_s)) if retry else None
    return {"timeouts": given(request=whole, backendRequest=each) or None, "retry": own or {"attempts": 0}}


def destination_edits(origin: Origin, key: str, old: CallPolicy | None, new: CallPolicy) -> Iterator[Edit]:
    there, host = origin.find("DestinationRule"), _host(origin)
    policy = _destination(key, new)
    if there:
        yield Edit(there, {"trafficPolicy": differing(_lenient(key, old), policy)})
    else:
        spec = {"host": host, "trafficPolicy": differing({}, policy)}
        yield Edit(origin.new("DestinationRule", host), spec, True, [NEEDS_ISTIO] * (not origin.find(*ROUTES)))


def _lenient(key: str, policy: CallPolicy | None) -> dict[str, Any]:
    try:
        return _destination(key, policy) if policy else {}
    except InexpressibleError:
        return {}


def _destination(key: str, policy: CallPolicy) -> dict[str, Any]:
    if key == "balance":
        return {"loadBalancer": {"simple": _balancer(policy.balance.policy)}}
    uses = policy.filters.get(key, ())
    if not uses:
        return {"loadBalancer": {}} if key == "locality" else {}
    if uses[0].name != "envoy":
        raise InexpressibleError(f"Istio has only {key}: envoy")
    params = uses[0].params
    if key == "locality":
        if "eject" not in policy.filters:
            raise InexpressibleError("Istio prefers near servers only together with eject: envoy")
        return {"loadBalancer": {"localityLbSetting": {"enabled": True}}}
    if key == "limit":
        pool: dict[str, dict[str, int]] = {"tcp": {}, "http": {}}
        for own, (at, name) in POOL.items():
            pool[at] |= {name: max(params[own], 1)} if params[own] < UNLIMITED else {}
        return {"connectionPool": pool}
    found = {"consecutive5xxErrors": int(params["errors"]), "interval": _time(params["sweep"])}
    found |= {"baseEjectionTime": _time(params["out_for"]), "maxEjectionPercent": round(100 * params["share"])}
    return {"outlierDetection": found | {"minHealthPercent": round(100 * params["panic"])}}


def _balancer(name: str) -> str:
    same = {"round_robin": "ROUND_ROBIN", "power_of_two": "LEAST_REQUEST"}
    if found := same.get(name) or next((word for word, own in BALANCERS.items() if own == name), None):
        return found
    is_hash = name in ("ring_hash", "maglev")
    raise InexpressibleError("write consistentHash with the key to hash" if is_hash else "Istio has no such balancer")
