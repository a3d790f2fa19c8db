"""Where pods run: node selectors, affinity and topology spread, as far as they are about zones and nodes.

Manifests do not say which nodes there are. So only workloads whose places matter get some, with cores to spare.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from sim.importers.known import Basis, Fact, SystemFacts
from sim.importers.manifests.documents import ManifestMap
from sim.importers.manifests.kubernetes.objects import parse_quantity
from sim.importers.manifests.kubernetes.pods import DEFAULT_NODES, KubernetesWorkload

ZONE_KEYS = ("topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone")
USUAL_ZONES = ("a", "b", "c")
REQUIRED, PREFERRED = (f"{how}DuringSchedulingIgnoredDuringExecution" for how in ("required", "preferred"))
LEAST_CORES = 4
MANY_PODS, PODS_A_NODE = 100, 50
"""A host and a kubelet for each of so many pods are slow to simulate. Those with a limit do not need their own."""


def place(workloads: Sequence[KubernetesWorkload], known: SystemFacts) -> None:
    """A budget only shows when nodes are drained, so that becomes a variant."""
    placed = [of for of in workloads if of.serves and of.part.store is None]
    allowed = {of: _allowed(of.pod) for of in placed}
    named = tuple(dict.fromkeys(zone for zones in allowed.values() for zone in zones))
    everywhere = (*named, *(zone for zone in USUAL_ZONES if zone not in named))[: max(len(named), len(USUAL_ZONES))]
    is_local = any("locality" in of.part.called for of in placed)
    are_many = sum(map(_most, placed)) > MANY_PODS
    groups: dict[tuple[str, ...], list[tuple[KubernetesWorkload, str]]] = {}
    for of in placed:
        why = f"{of.pod.where('nodeSelector' if 'nodeSelector' in of.pod else 'affinity')} names its zones"
        why = why if allowed[of] else _spread(of.pod) or "assumed: calls prefer their own zone" * is_local
        is_limited = "cores" in of.part.keys and "limit" in of.part.keys["cores"].value
        if why or "disruption_budget" in of.part.keys or (are_many and is_limited):
            zones = allowed[of] or (everywhere if why else ())
            groups.setdefault(zones, []).append((of, why or "assumed"))
    drained = []
    for zones, members in groups.items():
        name = "zoned" if zones == everywhere else f"in-{'-'.join(zones)}"[:60] if zones else "plain"
        known.sections["nodes", name] = _nodes([of for of, _ in members], zones)
        drained += [name] * any("disruption_budget" in of.part.keys for of, _ in members)
        for of, why in members:
            of.part.keys["nodes"] = Fact(name, why)
    if drained:
        drain = {"failures": {"upgrade": {"at": "20s", "drain": drained[0] if len(drained) == 1 else drained}}}
        known.sections["variants", "drain"] = Fact(drain, "what the budgets are for", Basis.ASSUMED)


def _allowed(pod: ManifestMap) -> tuple[str, ...]:
    if zone := next(filter(None, map(pod.map("nodeSelector").text, ZONE_KEYS)), ""):
        return (zone,)
    terms = pod.map("affinity", "nodeAffinity", REQUIRED).maps("nodeSelectorTerms")
    rules = [rule for term in terms for rule in term.maps("matchExpressions") if rule.text("key") in ZONE_KEYS]
    return tuple(sorted({zone for rule in rules if rule.text("operator") == "In" for zone in rule.texts("values")}))


def _spread(pod: ManifestMap) -> str:
    """Where it says that its pods stand in different zones. Instances are on different nodes in any case."""
    apart = pod.map("affinity", "podAntiAffinity")
    terms = (*apart.maps(REQUIRED), *(of.map("podAffinityTerm") for of in apart.maps(PREFERRED)))
    rules = (*pod.maps("topologySpreadConstraints"), *terms)
    return next((f"{of.where('topologyKey')} spreads it" for of in rules if of.text("topologyKey") in ZONE_KEYS), "")


def _nodes(members: Sequence[KubernetesWorkload], zones: Sequence[str]) -> Fact:
    """So large that all pods fit at their limits while one node is gone."""
    count = max(DEFAULT_NODES, sum(map(_most, members)) // PODS_A_NODE, *(of.count for of in members))
    count += -count % (len(zones) or 1)
    cores = max(LEAST_CORES, math.ceil(sum(math.ceil(_most(of) / (count - 1)) * _cores(of) for of in members)))
    found = {"count": count, "cores": cores} | ({"zones": list(zones)} if zones else {})
    return Fact(found, "assumed: manifests do not tell the nodes", Basis.ASSUMED)


def _most(of: KubernetesWorkload) -> int:
    scaler = of.part.keys.get("autoscale")
    return int(next(iter(scaler.value.values()))["max"]) if scaler else of.count


def _cores(of: KubernetesWorkload) -> float:
    cores = of.part.keys["cores"].value.values() if "cores" in of.part.keys else (1,)
    return max(parse_quantity(str(value)) or 1.0 for value in cores)
