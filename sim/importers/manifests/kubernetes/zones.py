"""Place pods on nodes and zones, according to node selectors, affinity and topology spread.

Manifests do not describe the nodes, so only workloads whose placement matters get nodes, with spare cores.
"""

import math
from collections.abc import Sequence

from sim.importers.known import Basis, Fact, SystemFacts
from sim.importers.manifests.kubernetes.objects import parse_quantity
from sim.importers.manifests.kubernetes.pods import DEFAULT_NODES, KubernetesWorkload
from sim.importers.manifests.syntax.documents import ManifestMap

ZONE_KEYS = ("topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone")
DEFAULT_ZONES = ("a", "b", "c")
REQUIRED, PREFERRED = (f"{how}DuringSchedulingIgnoredDuringExecution" for how in ("required", "preferred"))
MIN_CORES = 4
MANY_PODS, PODS_PER_NODE = 100, 50
"""Above `MANY_PODS`, a host and a kubelet per pod are slow to simulate, so pods with a CPU limit share nodes."""


def place_workloads(workloads: Sequence[KubernetesWorkload], known: SystemFacts) -> None:
    """Assign workloads to node pools. Disruption budgets matter only during a drain, so add a variant with one."""
    placed = [workload for workload in workloads if workload.serves and workload.part.store is None]
    allowed = {workload: _allowed_zones(workload.pod) for workload in placed}
    named = tuple(dict.fromkeys(zone for zones in allowed.values() for zone in zones))
    everywhere = (*named, *(zone for zone in DEFAULT_ZONES if zone not in named))[: max(len(named), len(DEFAULT_ZONES))]
    has_zones = any(allowed[workload] or _zone_spread_evidence(workload.pod) for workload in placed)
    for workload in () if has_zones else placed:
        _drop_default_locality(workload)
    is_local = any("locality" in workload.part.called | workload.part.mesh_policy for workload in placed)
    are_many = sum(map(_max_replicas, placed)) > MANY_PODS
    groups: dict[tuple[str, ...], list[tuple[KubernetesWorkload, str]]] = {}
    for workload in placed:
        why = f"{workload.pod.where('nodeSelector' if 'nodeSelector' in workload.pod else 'affinity')} names its zones"
        why = (
            why
            if allowed[workload]
            else _zone_spread_evidence(workload.pod) or ("assumed: calls prefer their own zone" if is_local else "")
        )
        is_limited = "cores" in workload.part.keys and "limit" in workload.part.keys["cores"].value
        if why or "disruption_budget" in workload.part.keys or (are_many and is_limited):
            zones = allowed[workload] or (everywhere if why else ())
            groups.setdefault(zones, []).append((workload, why or "assumed"))
    drained = []
    for zones, members in groups.items():
        name = "zoned" if zones == everywhere else f"in-{'-'.join(zones)}"[:60] if zones else "plain"
        known.sections["nodes", name] = _node_pool([workload for workload, _ in members], zones)
        if any("disruption_budget" in workload.part.keys for workload, _ in members):
            drained.append(name)
        for workload, why in members:
            workload.part.keys["nodes"] = Fact(name, why)
    if drained:
        drain = {"failures": {"upgrade": {"at": "20s", "drain": drained[0] if len(drained) == 1 else drained}}}
        known.sections["variants", "drain"] = Fact(drain, "exercises the disruption budgets", Basis.ASSUMED)


def _drop_default_locality(workload: KubernetesWorkload) -> None:
    """Remove Istio's default preference for the caller's zone from a cluster whose manifests name no zones."""
    locality = workload.part.mesh_policy.get("locality")
    if locality and locality.basis == Basis.ASSUMED:
        del workload.part.mesh_policy["locality"]
        workload.part.remarks.append(
            "if the cluster has several zones, Istio prefers the caller's: add locality: envoy"
        )


def _allowed_zones(pod: ManifestMap) -> tuple[str, ...]:
    if zone := next(filter(None, map(pod.map("nodeSelector").text, ZONE_KEYS)), ""):
        return (zone,)
    terms = pod.map("affinity", "nodeAffinity", REQUIRED).maps("nodeSelectorTerms")
    rules = [rule for term in terms for rule in term.maps("matchExpressions") if rule.text("key") in ZONE_KEYS]
    return tuple(sorted({zone for rule in rules if rule.text("operator") == "In" for zone in rule.texts("values")}))


def _zone_spread_evidence(pod: ManifestMap) -> str:
    """Return the location of a rule that spreads the pods over zones, or "". Instances always get different nodes."""
    apart = pod.map("affinity", "podAntiAffinity")
    terms = (*apart.maps(REQUIRED), *(term.map("podAffinityTerm") for term in apart.maps(PREFERRED)))
    rules = (*pod.maps("topologySpreadConstraints"), *terms)
    return next(
        (f"{rule.where('topologyKey')} spreads it" for rule in rules if rule.text("topologyKey") in ZONE_KEYS), ""
    )


def _node_pool(members: Sequence[KubernetesWorkload], zones: Sequence[str]) -> Fact:
    """Return a node pool in which all pods fit at their limits while one node is down."""
    count = max(
        DEFAULT_NODES, sum(map(_max_replicas, members)) // PODS_PER_NODE, *(workload.count for workload in members)
    )
    count += -count % (len(zones) or 1)
    cores = max(
        MIN_CORES,
        math.ceil(
            sum(math.ceil(_max_replicas(workload) / (count - 1)) * _requested_cores(workload) for workload in members)
        ),
    )
    found = {"count": count, "cores": cores} | ({"zones": list(zones)} if zones else {})
    return Fact(found, "assumed: manifests do not describe the nodes", Basis.ASSUMED)


def _max_replicas(workload: KubernetesWorkload) -> int:
    scaler = workload.part.keys.get("autoscale")
    return int(next(iter(scaler.value.values()))["max"]) if scaler else workload.count


def _requested_cores(workload: KubernetesWorkload) -> float:
    cores = workload.part.keys["cores"].value.values() if "cores" in workload.part.keys else (1,)
    return max(parse_quantity(str(value)) or 1.0 for value in cores)
