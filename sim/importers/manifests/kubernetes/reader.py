"""Read the manifests of a Kubernetes cluster into facts about a system."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.words import listed, truncate_names
from sim.importers.known import Basis, Fact, QueueConsumer, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.builds.project_folders import ProjectFolders
from sim.importers.manifests.calls.address_directories import doubt_shared_addresses
from sim.importers.manifests.calls.calls import (
    HostResolver,
    infer_links,
    links_to_own_stores,
    unresolved_addresses,
)
from sim.importers.manifests.calls.code_links import code_links, drop_unread_variables, mark_unique_variables
from sim.importers.manifests.calls.discovery import discovery_links, registered_names
from sim.importers.manifests.calls.registries import Program, add_service_registry
from sim.importers.manifests.calls.store_addresses import StoreFinder, guess_store_product, store_addresses
from sim.importers.manifests.calls.store_replicas import merge_store_servers
from sim.importers.manifests.calls.unused_addresses import unused_address_notes
from sim.importers.manifests.kubernetes.mesh import mark_sidecars, note_unused_mesh_policies
from sim.importers.manifests.kubernetes.objects import VERSIONS, ObjectIndex
from sim.importers.manifests.kubernetes.pods import BARE, JOBS, SERVING, KubernetesWorkload, read_workloads
from sim.importers.manifests.kubernetes.routes import conditional_targets
from sim.importers.manifests.kubernetes.scalers import add_autoscalers, add_disruption_budgets
from sim.importers.manifests.kubernetes.services import ServiceResolver
from sim.importers.manifests.kubernetes.unread import MAX_NAMED_KEYS, describe_unread
from sim.importers.manifests.kubernetes.zones import place_workloads
from sim.importers.manifests.proxies.backends import backend_links
from sim.importers.manifests.syntax.documents import ManifestMap
from sim.importers.products import PRODUCTS

MAX_WARNINGS = 8


def read_kubernetes(documents: Sequence[ManifestMap], files: Sequence[Path] = ()) -> SystemFacts:
    """Return the facts in Kubernetes manifests. Raises: DsimError if they have no workload.

    `files` are the manifests' paths. The configuration in the source folders near them is read too.
    """
    known, missing = SystemFacts(), list[str]()
    objects = ObjectIndex(documents, known.warnings)
    project = ProjectFolders(files)
    found = read_workloads(objects, missing, project)
    if not found:
        raise DsimError(_no_workload_message(documents, objects))
    known.parts = {workload.part.name: workload.part for workload in found}
    known.read.append(f"{len(found)} Kubernetes workload{'' if len(found) == 1 else 's'}")
    mark_sidecars(found, objects)
    add_autoscalers(found, objects)
    add_disruption_budgets(found, objects)
    merged = merge_store_servers(known.parts, {workload.part.name: workload.containers[0] for workload in found})
    further_servers = {workload.manifest for workload in found if workload.part.name in merged}
    for workload in found:
        workload.part = known.parts[merged.get(workload.part.name, workload.part.name)]
    _mark_queue_consumers(objects, found)
    services = ServiceResolver(found, objects, known)
    lost, programs = _add_links(found, services, known)
    found = [workload for workload in found if workload.manifest not in further_servers]
    for namespace in dict.fromkeys(workload.manifest.namespace for workload in found):
        known.links += links_to_own_stores(
            {workload.manifest.name: workload.part for workload in found if workload.manifest.namespace == namespace},
            known.links,
        )
    _drop_unused_parts(found, services, known)
    note_unused_mesh_policies(known)
    place_workloads(found, known)
    _add_registry(found, known)
    add_service_registry(known, programs)
    for workload in found:
        workload.record_origin()
    jobs = [job.name for job in objects.of_kind(*JOBS) if not job.body.map("metadata").list("ownerReferences")]
    known.notes += project.notes()
    for names, text in (
        (missing, "These ConfigMaps or Secrets are not in the files, so calls may be missing: {}."),
        (lost, "These addresses match nothing in the files, so their calls are missing: {}."),
        (jobs, "Jobs serve no requests, and were left out: {}. If a job calls services, add traffic with cron."),
    ):
        if names:
            known.notes.append(text.format(listed(truncate_names(list(dict.fromkeys(names)), 5))))
    used = {workload.manifest for workload in found if workload.serves}
    left_out = [manifest for manifest in objects.of_kind(*SERVING, *BARE, "ScaledJob") if manifest not in used]
    if unread := list(dict.fromkeys([*describe_unread(objects, left_out), *services.unread])):
        known.notes.append(f"Not read: {listed(truncate_names(unread, MAX_NAMED_KEYS))}.")
    warnings = list(dict.fromkeys(known.warnings))
    more = len(warnings) - MAX_WARNINGS
    known.warnings = (
        warnings if more < 2 else [*warnings[:MAX_WARNINGS], f"The manifests have {more} more such problems."]
    )
    return known


def _no_workload_message(documents: Sequence[ManifestMap], objects: ObjectIndex) -> str:
    files = listed(truncate_names(list(dict.fromkeys(document.file for document in documents)), 3))
    kinds = Counter(manifest.kind for manifest in objects.everything())
    ranked = sorted(kinds, key=lambda kind: kind not in VERSIONS)
    has = listed(truncate_names([f"{kinds[kind]} {kind}{'s' if kinds[kind] > 1 else ''}" for kind in ranked], 4))
    needed = "give the manifests of the Deployments, StatefulSets or DaemonSets too, with their containers"
    needed += "".join(f". {text.rstrip('.')}" for text in objects.warnings[:2])
    return f"{files}: {f'has {has}, but ' if has else 'has '}no workload that serves requests; {needed}"


def _add_links(
    found: Sequence[KubernetesWorkload], services: ServiceResolver, known: SystemFacts
) -> tuple[list[str], list[Program]]:
    """Add the links between workloads, and return the variables with unresolved addresses, and all programs.

    A name without a namespace is resolved in the caller's.
    """
    anywhere = {f"{name}.{namespace}": part for (namespace, name), part in services.names.items()}
    near = defaultdict[str, dict[str, str]](dict)
    for workload in found:
        near[workload.manifest.namespace][workload.manifest.name] = workload.part.name
    for (namespace, name), target in services.names.items():
        near[namespace][name] = target
    programs = [(workload.part, workload.containers[0]) for workload in found]
    mark_unique_variables([container for _, container in programs])
    drop_unread_variables(container for _, container in programs)
    registered = registered_names(programs)
    hosts = {namespace: HostResolver(known.parts, registered | names | anywhere) for namespace, names in near.items()}
    lost = list[str]()
    stores = StoreFinder(known.parts, [(one.part, one.containers, hosts[one.manifest.namespace]) for one in found])
    for workload in found:
        here, links = workload.manifest.namespace, dict[str, ServiceLink]()
        for container in workload.containers:
            is_main = container is workload.containers[0]
            part = workload.part if is_main else SystemPart(workload.part.name, "")
            also = stores.store_links(part, workload.containers, hosts[here]) if is_main else []
            also += [*code_links(part, container, hosts[here]), *discovery_links(part, container, programs)]
            links = {link.callee: link for link in infer_links(part, container, hosts[here], also)} | links
            proxied = backend_links(part, container, hosts[here], known.notes, resolves_replicas=False)
            links |= {link.callee: link for link in proxied}
        own = [link for link in links.values() if workload.part.name not in known.parts[link.callee].weights]
        known.links += sorted(own, key=lambda link: _line_number(link.why))
        known.warnings += _double_retry_warnings(own, known)
        lost += [
            f"{name} of {workload.part.name}"
            for name in unresolved_addresses(workload.containers[0], hosts[here])
            if workload.serves and name not in {address.variable for address in store_addresses(workload.containers[0])}
        ]
    doubt_shared_addresses(known.parts, known.links)
    clients = [(one.part, one.containers[0], hosts[one.manifest.namespace]) for one in found if one.serves]
    known.notes += stores._notes()
    known.notes += unused_address_notes(known, clients, set(lost))
    return lost, [Program(one.part, one.containers[0], hosts[one.manifest.namespace]) for one in found]


def _mark_queue_consumers(objects: ObjectIndex, found: Sequence[KubernetesWorkload]) -> None:
    """Mark the workloads that KEDA scales by the length of a queue as its consumers."""
    parts = {(workload.manifest.kind == "ScaledJob", *workload.manifest.key): workload.part for workload in found}
    for scaler in objects.of_kind("ScaledObject", "ScaledJob"):
        is_job = scaler.kind == "ScaledJob"
        target = scaler.name if is_job else scaler.spec.map("scaleTargetRef").text("name")
        part = parts.get((is_job, scaler.namespace, target))
        products = [guess_store_product(trigger.text("type"), []) for trigger in scaler.spec.maps("triggers")]
        settings = part.keys["autoscale"].value if part and "autoscale" in part.keys else {}
        if part and part.role == "service" and not part.is_entry and ("keda" in settings or any(products)):
            consumer = part.consumer or QueueConsumer(Fact("", ""))
            program = (
                consumer.program if consumer.program.value else Fact("a worker", f"{scaler.where} its KEDA trigger")
            )
            part.consumer = replace(
                consumer, program=program, keeps_jobs_in=next(filter(None, products), consumer.keeps_jobs_in)
            )


def _line_number(why: str) -> int:
    return int(text) if (text := why.partition(" ")[0].rpartition(":")[2]).isdecimal() else 0


def _double_retry_warnings(links: Sequence[ServiceLink], known: SystemFacts) -> Iterator[str]:
    for link in links:
        own, mesh = link.keys.get("retry"), known.parts[link.callee].mesh_policy.get("retry")
        if own and mesh and not known.parts[link.caller].is_outside_mesh and "none" not in (own.value, mesh.value):
            both = f"the program ({own.why}) and the mesh ({mesh.why}) both retry, so their attempts multiply"
            yield f"{link.caller} → {link.callee}: {both}. The scenario uses the program's retries."


def _drop_unused_parts(found: Sequence[KubernetesWorkload], services: ServiceResolver, known: SystemFacts) -> None:
    """Drop ingress controllers, node agents without calls, workloads that only requests with a special header or path
    reach, and Services that only group other workloads' pods, as for scraping metrics."""
    named, linked = set(services.names.values()), {name for link in known.links for name in (link.caller, link.callee)}
    splits = [part for part in known.parts.values() if part.role == "split"]
    for part in splits:
        has_others = part.weights.keys() <= named and part.weights.keys() & linked
        if not part.is_entry and part.name not in linked and (has_others or not part.listens):
            del known.parts[part.name]
    is_routed = bool(services.objects.of_kind("Ingress", "IngressRoute", "HTTPRoute", "HTTPProxy"))
    for part in (workload.part for workload in found):
        if is_routed and part.product in PRODUCTS["kubernetes"]["ingress_controllers"] and part.name not in linked:
            part.role = "tool"
    for key in conditional_targets(services.objects):
        target = known.parts.get(services.names.get(key, ""))
        if target and not target.is_entry and target.name not in linked:
            target.role = "tool"
    needed = named | linked | {name for part in splits for name in part.weights}
    for workload in found:
        if workload.manifest.kind == "DaemonSet" and workload.part.name not in needed and len(found) > 1:
            workload.part.role = "tool"


def _add_registry(found: Sequence[KubernetesWorkload], known: SystemFacts) -> None:
    why = "only ready pods get requests; one API server is enough while it does not fail"
    known.sections["registry",] = Fact({"kubernetes": {"servers": 1}}, why, Basis.ASSUMED)
    for workload in found:
        workload.part.keys.setdefault("readiness_probe", Fact("none", "it has none"))
    for part in known.parts.values():
        if part.role == "split":
            part.keys["readiness_probe"] = Fact("none", "only a name", Basis.ASSUMED)
