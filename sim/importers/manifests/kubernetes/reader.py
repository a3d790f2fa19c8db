"""What the manifests of a cluster tell about a system."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from sim.core.errors import DsimError
from sim.core.words import first_few, listed
from sim.importers.known import Basis, Fact, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.calls import HostResolver, infer_links, links_to_own_stores, unresolved_addresses
from sim.importers.manifests.documents import ManifestMap
from sim.importers.manifests.kubernetes.objects import VERSIONS, Objects
from sim.importers.manifests.kubernetes.pods import JOBS, Workload, workloads
from sim.importers.manifests.kubernetes.scalers import budget, scale
from sim.importers.manifests.kubernetes.services import Services
from sim.importers.manifests.kubernetes.zones import place
from sim.importers.manifests.nginx import nginx_links
from sim.systems.stores import STORES, Store

MOST_WARNINGS = 8
_PRODUCTS = "|".join(of.images for of in STORES.values() if issubclass(of, Store) and of.images)
NOT_READ = re.compile(
    r".*(TrafficPolicy|Cluster)|Canary|EnvoyFilter|HTTPProxy|IngressRoute|LimitRange|Middleware|ScaledJob"
    rf"|ServiceProfile|TCPRoute|TrafficSplit|VerticalPodAutoscaler|(?i:{_PRODUCTS})(Replication|Failover)?"
)
"""Kinds that run servers, or that change calls or limits."""


def read_kubernetes(documents: Sequence[ManifestMap]) -> SystemFacts:
    """Raises: DsimError where nothing runs in them."""
    known, missing = SystemFacts(), list[str]()
    objects = Objects(documents, known.warnings)
    found = workloads(objects, missing)
    if not found:
        raise DsimError(_nothing_runs(documents, objects))
    known.parts = {of.part.name: of.part for of in found}
    scale(found, objects)
    budget(found, objects)
    services = Services(found, objects, known)
    lost = _calls(found, services, known)
    for namespace in dict.fromkeys(of.of.namespace for of in found):
        known.links += links_to_own_stores(
            {of.of.name: of.part for of in found if of.of.namespace == namespace}, known.links
        )
    _leave_out(found, services, known)
    place(found, known)
    _registry(found, known)
    for of in found:
        of.sign()
    known.read.append(f"{len(found)} Kubernetes workload{'s' * (len(found) != 1)}")
    jobs = [of.name for of in objects.of(*JOBS) if not of.body.map("metadata").list("ownerReferences")]
    unread = [f"{of.kind} {of.name} at {of.where}" for of in objects.everything() if NOT_READ.fullmatch(of.kind)]
    for names, text in (
        (missing, "These ConfigMaps are not in the files, so calls may be missing: {}."),
        (lost, "These addresses lead to nothing in the files, so their calls are missing: {}."),
        ([*services.unread, *unread], "Not read: {}."),
        (jobs, "Jobs serve no requests, and were left out: {}. If one calls others, write traffic with cron."),
    ):
        known.notes += [text.format(listed(first_few(list(dict.fromkeys(names)), 5)))] * bool(names)
    told = list(dict.fromkeys(known.warnings))
    more = len(told) - MOST_WARNINGS
    known.warnings = told if more < 2 else [*told[:MOST_WARNINGS], f"The manifests have {more} more such places."]
    return known


def _nothing_runs(documents: Sequence[ManifestMap], objects: Objects) -> str:
    files = listed(first_few(list(dict.fromkeys(of.file for of in documents)), 3))
    kinds = Counter(of.kind for of in objects.everything())
    ranked = sorted(kinds, key=lambda kind: kind not in VERSIONS)
    has = listed(first_few([f"{kinds[kind]} {kind}{'s' * (kinds[kind] > 1)}" for kind in ranked], 4))
    needed = "give the manifests of the Deployments, StatefulSets or DaemonSets too, with their containers"
    needed += "".join(f". {text.rstrip('.')}" for text in objects.warnings[:2])
    return f"{files}: {f'has {has}, but ' if has else 'has '}no workload that serves requests; {needed}"


def _calls(found: Sequence[Workload], services: Services, known: SystemFacts) -> list[str]:
    """Gives the variables whose addresses lead nowhere. A bare name is one of the caller's namespace."""
    anywhere = {f"{name}.{namespace}": part for (namespace, name), part in services.names.items()}
    lost, hosts = list[str](), dict[str, HostResolver]()
    for of in found:
        if (here := of.of.namespace) not in hosts:
            near = {other.of.name: other.part.name for other in found if other.of.namespace == here}
            near |= {name: part for (namespace, name), part in services.names.items() if namespace == here}
            hosts[here] = HostResolver(known.parts, near | anywhere)
        links: dict[str, ServiceLink] = {}
        for container in of.containers:
            part = of.part if container is of.containers[0] else SystemPart(of.part.name, "")
            links = {link.callee: link for link in infer_links(part, container, hosts[here])} | links
            proxied = nginx_links(part, container, hosts[here], known.notes, resolves_replicas=False)
            links |= {link.callee: link for link in proxied}
        own = [link for link in links.values() if of.part.name not in known.parts[link.callee].weights]
        known.links += sorted(own, key=lambda link: _line(link.why))
        known.warnings += _doubled(own, known)
        lost += [
            f"{name} of {of.part.name}" for name in unresolved_addresses(of.containers[0], hosts[here]) if of.serves
        ]
    return lost


def _line(why: str) -> int:
    return int(text) if (text := why.partition(" ")[0].rpartition(":")[2]).isdecimal() else 0


def _doubled(links: Sequence[ServiceLink], known: SystemFacts) -> Iterator[str]:
    for link in links:
        own, mesh = link.keys.get("retry"), known.parts[link.callee].called.get("retry")
        if own and mesh and "none" not in (own.value, mesh.value):
            both = f"the program ({own.why}) and the mesh ({mesh.why}) both retry, so their attempts multiply"
            yield f"{link.caller} → {link.callee}: {both}. The scenario has those of the program."


def _leave_out(found: Sequence[Workload], services: Services, known: SystemFacts) -> None:
    """Agents of nodes that call nobody, and Services that only gather the pods of others, as for their metrics."""
    named, linked = set(services.names.values()), {name for of in known.links for name in (of.caller, of.callee)}
    splits = [part for part in known.parts.values() if part.role == "split"]
    for part in splits:
        if (
            not part.is_entry
            and part.name not in linked
            and part.weights.keys() <= named
            and part.weights.keys() & linked
        ):
            del known.parts[part.name]
    needed = named | linked | {name for part in splits for name in part.weights}
    for of in found:
        if of.of.kind == "DaemonSet" and of.part.name not in needed and len(found) > 1:
            of.part.role = "tool"


def _registry(found: Sequence[Workload], known: SystemFacts) -> None:
    why = "only ready pods get requests; one API server is enough while it does not fail"
    known.sections["registry",] = Fact({"kubernetes": {"servers": 1}}, why, Basis.ASSUMED)
    for of in found:
        of.part.keys.setdefault("readiness_probe", Fact("none", "it has none"))
    for part in known.parts.values():
        if part.role == "split":
            part.keys["readiness_probe"] = Fact("none", "only a name", Basis.ASSUMED)
