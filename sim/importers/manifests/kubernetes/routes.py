"""Ways to Services, and their call policies: Istio's VirtualService and DestinationRule, the Gateway API, Ingress.

Both count retries where dsim counts attempts. Their timeout of a whole request is a `deadline` where attempts have
their own, and else a `timeout` after which nobody tries again.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from sim.core.units import format_duration
from sim.importers.known import Basis, Fact, Keys
from sim.importers.manifests.calls import parse_manifest_duration
from sim.importers.manifests.documents import ManifestMap
from sim.importers.manifests.kubernetes.objects import Key, Object, Objects, given

OUTCOMES = ("error", "timeout", "refused", "reset", "shed", "connect_timeout")
RETRIED = {
    "5xx": ("error", "timeout", "refused", "reset", "shed"),
    "gateway-error": ("timeout", "refused", "reset", "shed"),
    "reset": ("timeout", "reset"),
    "503": ("refused", "reset", "shed"),
    "502": ("reset",),
    "connect-failure": ("refused",),
    **dict.fromkeys(("refused-stream", "unavailable", "resource-exhausted", "429"), ("shed",)),
    **dict.fromkeys(("500", "internal"), ("error",)),
    **dict.fromkeys(("504", "deadline-exceeded"), ("timeout",)),
}
"""The outcomes that each word of `retryOn` repeats (Envoy's `x-envoy-retry-on`)."""
BALANCERS = {
    "ROUND_ROBIN": "envoy_round_robin",
    "LEAST_REQUEST": "envoy_least_request",
    "LEAST_CONN": "envoy_least_request",
    "RANDOM": "random",
}
IN_MESH: Keys = {
    "retry": Fact("istio", "the default of Istio: two retries", Basis.ASSUMED),
    "balance": Fact("envoy_least_request", "the default of Istio", Basis.ASSUMED),
}
NGINX = "nginx.ingress.kubernetes.io/"
OF_NGINX = ("proxy-read-timeout", "proxy-next-upstream-tries", "limit-rps", "limit-rpm", "limit-connections")
"""Annotations that change calls, and are not read."""
UNLIMITED = 1_000_000
"""Istio's pools have no limits where none is set; Envoy's have."""


class Target(NamedTuple):
    service: Key
    subset: str = ""
    weight: float = 1.0


@dataclass
class Route:
    """`hosts`: the Services whose callers take it. `is_entry`: users do."""

    of: Object
    hosts: list[Key]
    is_entry: bool
    targets: list[Target]
    keys: Keys = field(default_factory=dict)


def service_of(host: str, namespace: str) -> Key:
    """Of `cart`, `cart.shop` and `cart.shop.svc.cluster.local`."""
    name, *rest = host.split(".")
    return (rest[0], name) if len(rest) == 1 or rest[1:2] == ["svc"] else (namespace, host)


def usual_rule(rules: tuple[ManifestMap, ...], matches: str = "match") -> ManifestMap | None:
    """The one for most requests: the first without conditions, else the last."""
    return next((rule for rule in rules if not rule.list(matches)), rules[-1] if rules else None)


def routes(objects: Objects, notes: list[str]) -> Iterator[Route]:
    """Those inside the cluster first."""
    found = [route for of in objects.of("VirtualService") for route in _virtual(of, objects, notes)]
    found += [route for of in objects.of("HTTPRoute", "GRPCRoute") for route in _gateway(of, objects, notes)]
    yield from sorted(found, key=lambda route: not route.hosts)
    yield from _ingresses(objects, notes)


def _ingresses(objects: Objects, notes: list[str]) -> Iterator[Route]:
    """A canary of ingress-nginx takes its weight from the Ingress of the same host and path."""
    usual, canaries = list[tuple[Object, tuple[str, str], Key]](), dict[tuple[str, str], Target]()
    for of in objects.of("Ingress", "Route"):
        said = of.body.map("metadata", "annotations")
        notes += [f"{key} at {said.where(NGINX + key)}" for key in OF_NGINX if NGINX + key in said]
        for way, name in _backends(of):
            if said.text(f"{NGINX}canary") == "true":
                weight, total = (objects.count(said, f"{NGINX}canary-weight{end}") for end in ("", "-total"))
                canaries[way] = Target((of.namespace, name), "", min(100.0 * (weight or 0) / (total or 100), 100.0))
            else:
                usual.append((of, way, (of.namespace, name)))
    for of, way, service in usual:
        other = [canaries[way]] if way in canaries else []
        yield Route(of, [], True, [Target(service, "", 100.0 - sum(to.weight for to in other)), *other])


def _backends(of: Object) -> Iterator[tuple[tuple[str, str], str]]:
    """The names of Services, each with its host and path."""
    rules = of.spec.maps("rules")
    ends = [
        ((at.text("host"), to.text("path")), to.map("backend")) for at in rules for to in at.map("http").maps("paths")
    ]
    for way, end in (*ends, *((("", key), of.spec.map(key)) for key in ("backend", "defaultBackend", "to"))):
        if name := end.text("serviceName") or end.map("service").text("name") or end.text("name"):
            yield way, name


def _virtual(of: Object, objects: Objects, notes: list[str]) -> Iterator[Route]:
    gateways = of.spec.texts("gateways") or ("mesh",)
    hosts = [service_of(host, of.namespace) for host in of.spec.texts("hosts")] if "mesh" in gateways else []
    rules = tuple(rule for rule in of.spec.maps("http") or of.spec.maps("tcp") if rule.maps("route"))
    usual, is_entry = usual_rule(rules), gateways != ("mesh",)
    for rule in sorted(rules, key=lambda rule: rule is not usual):
        if rule is not usual and not is_entry:
            notes.append(f"the route with conditions at {rule.where()}")
            continue
        notes += [f"{key} at {rule.where(key)}" for key in ("fault", "mirror", "mirrors") if key in rule]
        targets = [
            Target(
                service_of(to.map("destination").text("host"), of.namespace),
                to.map("destination").text("subset"),
                objects.count(to, "weight") or float(len(rule.maps("route")) == 1),
            )
            for to in rule.maps("route")
        ]
        retries = rule.map("retries")
        keys = _timeouts(objects, (rule, "timeout"), (retries, "perTryTimeout"))
        if retries:
            words = [word.strip() for word in retries.text("retryOn").split(",") if word.strip()]
            keys["retry"] = _retry(retries, objects.count(retries, "attempts") or 0, words, objects)
        yield Route(of, hosts if rule is usual else [], is_entry, targets, _ends_with_timeout(keys, rule))


def _gateway(of: Object, objects: Objects, notes: list[str]) -> Iterator[Route]:
    """Its `retry` repeats failed connections and attempts that timed out, beside its `codes` (GEP-1731)."""
    parents = of.spec.maps("parentRefs")
    hosts = [(to.text("namespace") or of.namespace, to.text("name")) for to in parents if to.text("kind") == "Service"]
    rules = tuple(rule for rule in of.spec.maps("rules") if rule.maps("backendRefs"))
    usual, is_entry = usual_rule(rules, "matches"), len(hosts) < len(parents) or not parents
    for rule in sorted(rules, key=lambda rule: rule is not usual):
        if rule is not usual and not is_entry:
            notes.append(f"the route with conditions at {rule.where()}")
            continue
        notes += [f"a mirror at {to.where()}" for to in rule.maps("filters") if "requestMirror" in to]
        weights = [objects.count(to, "weight") for to in rule.maps("backendRefs")]
        targets = [
            Target((to.text("namespace") or of.namespace, to.text("name")), "", 1 if weight is None else weight)
            for to, weight in zip(rule.maps("backendRefs"), weights, strict=True)
        ]
        keys = _timeouts(objects, (rule.map("timeouts"), "request"), (rule.map("timeouts"), "backendRequest"))
        if isinstance(retry := rule.get("retry"), ManifestMap):
            count, words = objects.count(retry, "attempts"), ["connect-failure", "reset", *retry.texts("codes")]
            keys["retry"] = _retry(retry, 1 if count is None else count, words, objects)
        yield Route(of, hosts if rule is usual else [], is_entry, targets, _ends_with_timeout(keys, rule))


def _ends_with_timeout(keys: Keys, rule: ManifestMap) -> Keys:
    """A request whose whole time is over is not tried again."""
    retry = keys.get("retry")
    has_own = "perTryTimeout" in rule.map("retries") or "backendRequest" in rule.map("timeouts")
    if retry and "timeout" in keys and not has_own and isinstance(retry.value, dict):
        own = retry.value["istio"]
        own |= {"on": [of for of in own["on"] if of != "timeout"] or ["refused"]} if "on" in own else {}
    return keys


def _timeouts(objects: Objects, whole: tuple[ManifestMap, str], each: tuple[ManifestMap, str]) -> Keys:
    found = [Fact(time, of.where(key)) for of, key in (each, whole) if (time := objects.time(of, key))]
    return dict(zip(("timeout", "deadline"), found, strict=False))


def _retry(body: ManifestMap, retries: int, words: list[str], objects: Objects) -> Fact:
    if not retries:
        return Fact("none", body.where("attempts"))
    on = [of for of in OUTCOMES if any(of in RETRIED.get(word, ()) for word in words)]
    first = objects.time(body, "backoff")
    backoff = first and {"initial": first, "max": format_duration(10 * (parse_manifest_duration(first) or 0.0))}
    found = given(attempts=retries + 1, on=on or None, backoff=backoff)
    return Fact({"istio": found}, f"{body.where('attempts')}, and the first attempt")


def traffic_policy(policy: ManifestMap, objects: Objects) -> Keys:
    """Of a DestinationRule, or of one of its subsets."""
    keys: Keys = {}
    balancer, pool = policy.map("loadBalancer"), policy.map("connectionPool")
    if hashed := balancer.map("consistentHash"):
        keys["balance"] = Fact("maglev" if "maglev" in hashed else "ring_hash", balancer.where("consistentHash"))
    elif name := BALANCERS.get(balancer.text("simple")):
        keys["balance"] = Fact(name, balancer.where("simple"))
    if limits := _pool(pool, objects):
        keys["limit"] = Fact({"envoy": limits}, policy.where("connectionPool"))
    outliers, near = policy.get("outlierDetection"), balancer.map("localityLbSetting")
    is_local = "localityLbSetting" in balancer and near.text("enabled").lower() != "false"
    if isinstance(outliers, ManifestMap) and (eject := _ejection(outliers, objects)) is not None:
        keys["eject"] = Fact({"envoy": eject}, policy.where("outlierDetection"))
        if is_local and "distribute" not in near:
            keys["locality"] = Fact("envoy", balancer.where("localityLbSetting"))
    if is_local and "locality" not in keys:
        text = "dsim reads only failover, which Istio does only with outlierDetection; left out"
        objects.warnings.append(f"{balancer.where('localityLbSetting')}: of localityLbSetting {text}.")
    return keys


POOL = {
    "connections": ("tcp", "maxConnections"),
    "pending": ("http", "http1MaxPendingRequests"),
    "requests": ("http", "http2MaxRequests"),
    "retries": ("http", "maxRetries"),
}


def _pool(pool: ManifestMap, objects: Objects) -> dict[str, int]:
    found = {key: min(n, UNLIMITED) for key, (at, name) in POOL.items() if (n := objects.count(pool.map(at), name))}
    return dict.fromkeys(POOL, UNLIMITED) | found if found else {}


def _ejection(outliers: ManifestMap, objects: Objects) -> dict[str, Any] | None:
    """Istio ejects only for errors in a row, and has no panic unless `minHealthPercent` asks for it."""
    names = ("consecutive5xxErrors", "consecutiveGatewayErrors", "consecutiveErrors")
    counts = [objects.count(outliers, name) for name in names]
    errors = min(filter(None, counts), default=None if counts[0] == 0 else 5)
    share = objects.count(outliers, "maxEjectionPercent")
    if errors is None:
        return None
    return given(
        errors=errors,
        sweep=objects.time(outliers, "interval"),
        out_for=objects.time(outliers, "baseEjectionTime"),
        share=f"{share}%" if share else None,
        panic=f"{objects.count(outliers, 'minHealthPercent') or 0}%",
    )
