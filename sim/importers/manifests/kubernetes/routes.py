"""Read routes to Services and their call policies: Istio's VirtualService and DestinationRule, Gateway API, Ingress.

Istio and the Gateway API count retries, where dsim counts attempts. Their overall request timeout becomes a `deadline`
if attempts have their own timeout, and otherwise a `timeout` that is not retried.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from sim.core.units import format_duration
from sim.importers.known import Basis, Fact, Keys
from sim.importers.manifests.calls.calls import parse_manifest_duration
from sim.importers.manifests.kubernetes.objects import KubernetesObject, ObjectIndex, ObjectKey, without_none
from sim.importers.manifests.syntax.documents import ManifestMap

OUTCOMES = ("error", "timeout", "refused", "reset", "shed", "connect_timeout")
_UNCONNECTED = ("refused", "connect_timeout")
RETRIED = {
    "5xx": ("error", "timeout", "reset", "shed", *_UNCONNECTED),
    "gateway-error": ("timeout", "reset", "shed", *_UNCONNECTED),
    "reset": ("timeout", "reset", *_UNCONNECTED),
    "503": ("refused", "reset", "shed"),
    **dict.fromkeys(("connect-failure", "reset-before-request"), _UNCONNECTED),
    **dict.fromkeys(("429", "unavailable", "resource-exhausted"), ("shed",)),
    **dict.fromkeys(("500", "internal"), ("error",)),
}
"""The outcomes that each `retryOn` condition retries (`wouldRetryFromHeaders` and `wouldRetryFromReset` in Envoy's
`retry_state_impl.cc`). A status code matches only a response, never the proxy's own timeout. The callee's sidecar
responds with 503 if its server refuses or resets a connection."""
GRPC_CONDITIONS = ("unavailable", "resource-exhausted", "internal")
"""The conditions that match only the status of a gRPC response."""
_TCP_PROTOCOLS = ("tcp", "tls", "https", "mongo", "mysql")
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
UNLIMITED = 1_000_000
"""Represents "no limit", which is Istio's default for pools. Envoy's own defaults are limited."""


class RouteTarget(NamedTuple):
    service: ObjectKey
    subset: str = ""
    weight: float = 1.0


@dataclass
class MeshRoute:
    """A route to Services. It applies to callers of the Services in `hosts` and, if `is_entry`, to users."""

    manifest: KubernetesObject
    hosts: list[ObjectKey]
    is_entry: bool
    targets: list[RouteTarget]
    keys: Keys = field(default_factory=dict)


def service_key(host: str, namespace: str) -> ObjectKey:
    """Return the namespace and name for a host such as `cart`, `cart.shop` or `cart.shop.svc.cluster.local`."""
    name, *rest = host.split(".")
    return (rest[0], name) if len(rest) == 1 or rest[1:2] == ["svc"] else (namespace, host)


def service_protocol(service: KubernetesObject | None) -> str:
    """Return `grpc`, `http` or `tcp` as a Service declares it by `appProtocol` or port names, or "" if it does not.

    Source: `ConvertProtocol` of Istio 1.30. A gRPC port decides, since an HTTP port beside it usually serves metrics.
    """
    ports = service.spec.maps("ports") if service else ()
    names = {(port.text("appProtocol") or port.text("name")).lower().partition("-")[0] for port in ports}
    if "grpc" in names:
        return "grpc"
    if names and names <= {"http", *_TCP_PROTOCOLS}:
        return "http" if "http" in names else "tcp"
    return ""


def default_rule(rules: tuple[ManifestMap, ...], matches: str = "match") -> ManifestMap | None:
    """Return the rule that serves an ordinary request, which has no special path, header or parameter.

    Istio takes the first rule that matches. The Gateway API (`matches`) ranks rules by how specific they are, and then
    by their order, so in both the first rule that matches everything wins. Without one, the least specific rule is
    taken.
    """

    def specificity(rule: ManifestMap) -> tuple[int, int]:
        return min(map(_match_specificity, rule.maps(matches)), default=(0, 0))

    general = next((rule for rule in rules if specificity(rule) == (0, 0)), None)
    return general or min(reversed(rules), key=specificity, default=None)


def _match_specificity(match: ManifestMap) -> tuple[int, int]:
    """Return the number of conditions other than a path prefix, and the length of the prefix without slashes."""
    path, uri = match.map("path"), match.map("uri")
    is_prefix = "prefix" in uri or (bool(path) and path.text("type") in ("", "PathPrefix"))
    is_any_path = uri.text("regex") in (".*", "/.*") or path.text("value") in (".*", "/.*")
    others = [key for key in match if match[key] and key not in ("name", "path", "uri", "ignoreUriCase", "statPrefix")]
    is_exact = bool(path or uri) and not is_prefix and not is_any_path
    prefix = (uri.text("prefix") or path.text("value")).strip("/") if is_prefix else ""
    return len(others) + is_exact, len(prefix)


def conditional_targets(objects: ObjectIndex) -> set[ObjectKey]:
    """Return the Services that routes lead to only with a rule that is not the usual one, such as a canary's."""
    usual, others = set[ObjectKey](), set[ObjectKey]()
    for manifest in objects.of_kind("VirtualService", "HTTPRoute", "GRPCRoute"):
        is_istio = manifest.kind == "VirtualService"
        rules = manifest.spec.maps("http" if is_istio else "rules")
        chosen = default_rule(rules, "match" if is_istio else "matches")
        for rule in rules:
            keys = [service_key(to.map("destination").text("host"), manifest.namespace) for to in rule.maps("route")]
            keys += [(to.text("namespace") or manifest.namespace, to.text("name")) for to in rule.maps("backendRefs")]
            (usual if rule is chosen else others).update(keys)
    return others - usual


def read_routes(objects: ObjectIndex, notes: list[str]) -> Iterator[MeshRoute]:
    """Yield all routes, those inside the cluster first."""
    found = [
        route
        for manifest in objects.of_kind("VirtualService")
        for route in _virtual_service_routes(manifest, objects, notes)
    ]
    found += [
        route
        for manifest in objects.of_kind("HTTPRoute", "GRPCRoute")
        for route in _gateway_routes(manifest, objects, notes)
    ]
    yield from sorted(found, key=lambda route: not route.hosts)
    yield from _ingress_routes(objects)


def _ingress_routes(objects: ObjectIndex) -> Iterator[MeshRoute]:
    """Yield the routes of Ingresses. An ingress-nginx canary takes its weight from the Ingress with the same host and
    path."""
    usual, canaries = list[tuple[KubernetesObject, tuple[str, str], ObjectKey]](), dict[tuple[str, str], RouteTarget]()
    for manifest in objects.of_kind("Ingress", "Route"):
        annotations = manifest.body.map("metadata", "annotations")
        for host_and_path, name in _ingress_backends(manifest):
            if annotations.text(f"{NGINX}canary") == "true":
                weight, total = (objects.count(annotations, f"{NGINX}canary-weight{end}") for end in ("", "-total"))
                canaries[host_and_path] = RouteTarget(
                    (manifest.namespace, name), "", min(100.0 * (weight or 0) / (total or 100), 100.0)
                )
            else:
                usual.append((manifest, host_and_path, (manifest.namespace, name)))
    for manifest, host_and_path, service in usual:
        other = [canaries[host_and_path]] if host_and_path in canaries else []
        yield MeshRoute(manifest, [], True, [RouteTarget(service, "", 100.0 - sum(to.weight for to in other)), *other])


def _ingress_backends(manifest: KubernetesObject) -> Iterator[tuple[tuple[str, str], str]]:
    """Yield the host and path of each backend of an Ingress, with the name of its Service."""
    rules = manifest.spec.maps("rules")
    ends = [
        ((at.text("host"), to.text("path")), to.map("backend")) for at in rules for to in at.map("http").maps("paths")
    ]
    for host_and_path, end in (
        *ends,
        *((("", key), manifest.spec.map(key)) for key in ("backend", "defaultBackend", "to")),
    ):
        if name := end.text("serviceName") or end.map("service").text("name") or end.text("name"):
            yield host_and_path, name


def _virtual_service_routes(manifest: KubernetesObject, objects: ObjectIndex, notes: list[str]) -> Iterator[MeshRoute]:
    gateways = manifest.spec.texts("gateways") or ("mesh",)
    hosts = (
        [service_key(host, manifest.namespace) for host in manifest.spec.texts("hosts")] if "mesh" in gateways else []
    )
    rules = tuple(rule for rule in manifest.spec.maps("http") or manifest.spec.maps("tcp") if rule.maps("route"))
    usual, is_entry = default_rule(rules), gateways != ("mesh",)
    for rule in sorted(rules, key=lambda rule: rule is not usual):
        if rule is not usual and not is_entry:
            notes.append(f"the route with conditions at {rule.where()}")
            continue
        targets = [
            RouteTarget(
                service_key(to.map("destination").text("host"), manifest.namespace),
                to.map("destination").text("subset"),
                objects.count(to, "weight") or float(len(rule.maps("route")) == 1),
            )
            for to in rule.maps("route")
        ]
        retries = rule.map("retries")
        keys = _timeout_keys(objects, (rule, "timeout"), (retries, "perTryTimeout"))
        if retries:
            words = [word.strip() for word in retries.text("retryOn").split(",") if word.strip()]
            protocol = service_protocol(objects.named("Service", *targets[0].service))
            keys["retry"] = _retry_policy(retries, objects.count(retries, "attempts") or 0, words, objects, protocol)
        yield MeshRoute(
            manifest, hosts if rule is usual else [], is_entry, targets, _without_timeout_retries(keys, rule)
        )


def _gateway_routes(manifest: KubernetesObject, objects: ObjectIndex, notes: list[str]) -> Iterator[MeshRoute]:
    """Yield the routes of a Gateway API object. Its `retry` covers connection failures, timeouts and `codes`
    (GEP-1731)."""
    parents = manifest.spec.maps("parentRefs")
    hosts = [
        (to.text("namespace") or manifest.namespace, to.text("name")) for to in parents if to.text("kind") == "Service"
    ]
    rules = tuple(rule for rule in manifest.spec.maps("rules") if rule.maps("backendRefs"))
    usual, is_entry = default_rule(rules, "matches"), len(hosts) < len(parents) or not parents
    for rule in sorted(rules, key=lambda rule: rule is not usual):
        if rule is not usual and not is_entry:
            notes.append(f"the route with conditions at {rule.where()}")
            continue
        notes += [f"a mirror at {to.where()}" for to in rule.maps("filters") if "requestMirror" in to]
        weights = [objects.count(to, "weight") for to in rule.maps("backendRefs")]
        targets = [
            RouteTarget(
                (to.text("namespace") or manifest.namespace, to.text("name")), "", 1 if weight is None else weight
            )
            for to, weight in zip(rule.maps("backendRefs"), weights, strict=True)
        ]
        keys = _timeout_keys(objects, (rule.map("timeouts"), "request"), (rule.map("timeouts"), "backendRequest"))
        if isinstance(retry := rule.get("retry"), ManifestMap):
            count, words = objects.count(retry, "attempts"), ["connect-failure", "reset", *retry.texts("codes")]
            keys["retry"] = _retry_policy(retry, 1 if count is None else count, words, objects)
        yield MeshRoute(
            manifest, hosts if rule is usual else [], is_entry, targets, _without_timeout_retries(keys, rule)
        )


def _without_timeout_retries(keys: Keys, rule: ManifestMap) -> Keys:
    """Remove timeouts from the retried outcomes unless attempts have their own timeout: an expired request is not
    retried."""
    retry = keys.get("retry")
    has_own = "perTryTimeout" in rule.map("retries") or "backendRequest" in rule.map("timeouts")
    if retry and "timeout" in keys and not has_own and isinstance(retry.value, dict):
        (own,) = retry.value.values()
        own |= {"on": [outcome for outcome in own["on"] if outcome != "timeout"] or ["refused"]} if "on" in own else {}
    return keys


def _timeout_keys(objects: ObjectIndex, whole: tuple[ManifestMap, str], each: tuple[ManifestMap, str]) -> Keys:
    found = [Fact(time, mapping.where(key)) for mapping, key in (each, whole) if (time := objects.time(mapping, key))]
    return dict(zip(("timeout", "deadline"), found, strict=False))


def _retry_policy(body: ManifestMap, retries: int, words: list[str], objects: ObjectIndex, protocol: str = "") -> Fact:
    """Return the retry policy for the `retryOn` conditions in `words`, or for Istio's default if there are none."""
    if not retries:
        return Fact("none", body.where("attempts"))
    effective = [word for word in words if protocol != "http" or word not in GRPC_CONDITIONS]
    on = [outcome for outcome in OUTCOMES if any(outcome in RETRIED.get(word, ()) for word in effective)]
    if words and not on:
        return Fact("none", f"{body.where('retryOn')}: retryOn matches no simulated failure")
    first = objects.time(body, "backoff")
    backoff = first and {"initial": first, "max": format_duration(10 * (parse_manifest_duration(first) or 0.0))}
    found = without_none(attempts=retries + 1, on=on or None, backoff=backoff)
    preset = "istio_grpc" if protocol == "grpc" and not on else "istio"
    return Fact({preset: found}, f"{body.where('attempts')}, and the first attempt")


def traffic_policy(policy: ManifestMap, objects: ObjectIndex) -> Keys:
    """Return the call policy in the `trafficPolicy` of a DestinationRule or of one of its subsets."""
    keys: Keys = {}
    balancer, pool = policy.map("loadBalancer"), policy.map("connectionPool")
    if hashed := balancer.map("consistentHash"):
        keys["balance"] = Fact("maglev" if "maglev" in hashed else "ring_hash", balancer.where("consistentHash"))
    elif name := BALANCERS.get(balancer.text("simple")):
        keys["balance"] = Fact(name, balancer.where("simple"))
    if limits := _connection_pool_limits(pool, objects):
        keys["limit"] = Fact({"envoy": limits}, policy.where("connectionPool"))
    outliers, near = policy.get("outlierDetection"), balancer.map("localityLbSetting")
    is_explicit, is_enabled = "localityLbSetting" in balancer, near.text("enabled").lower() != "false"
    if isinstance(outliers, ManifestMap):
        if (eject := _outlier_detection(outliers, objects)) is not None:
            keys["eject"] = Fact({"envoy": eject}, policy.where("outlierDetection"))
        if is_enabled and "distribute" not in near:
            by_default = f"{policy.where('outlierDetection')}: outlierDetection enables Istio's locality failover"
            why = balancer.where("localityLbSetting") if is_explicit else by_default
            keys["locality"] = Fact("envoy", why, Basis.CONFIGURED if is_explicit else Basis.ASSUMED)
    if is_explicit and is_enabled and "locality" not in keys:
        text = "dsim reads only locality failover, which needs outlierDetection in Istio"
        objects.warnings.append(f"{balancer.where('localityLbSetting')}: localityLbSetting was left out: {text}.")
    return keys


POOL = {
    "connections": ("tcp", "maxConnections"),
    "pending": ("http", "http1MaxPendingRequests"),
    "requests": ("http", "http2MaxRequests"),
    "retries": ("http", "maxRetries"),
}


def _connection_pool_limits(pool: ManifestMap, objects: ObjectIndex) -> dict[str, int]:
    found = {key: min(n, UNLIMITED) for key, (at, name) in POOL.items() if (n := objects.count(pool.map(at), name))}
    return dict.fromkeys(POOL, UNLIMITED) | found if found else {}


def _outlier_detection(outliers: ManifestMap, objects: ObjectIndex) -> dict[str, Any] | None:
    """Return the outlier detection settings. Istio ejects only for consecutive errors, and panics only with
    `minHealthPercent`."""
    errors, gateway_errors = (objects.count(outliers, f"consecutive{kind}Errors") for kind in ("5xx", "Gateway"))
    share = objects.count(outliers, "maxEjectionPercent")
    if errors == 0 and not gateway_errors:
        return None
    return without_none(
        errors=5 if errors is None else errors or "none",
        gateway_errors=gateway_errors or None,
        deviations="none",
        sweep=objects.time(outliers, "interval"),
        out_for=objects.time(outliers, "baseEjectionTime"),
        share=f"{share}%" if share else None,
        panic=f"{objects.count(outliers, 'minHealthPercent') or 0}%",
    )
