"""Resolve Kubernetes Services to workloads, by labels and routes, and apply their call policies."""

from collections import defaultdict
from collections.abc import Sequence

from sim.importers.known import Fact, Keys, SystemFacts, SystemPart
from sim.importers.manifests.calls.store_addresses import guess_store_product
from sim.importers.manifests.kubernetes.mesh import apply_mesh_defaults
from sim.importers.manifests.kubernetes.objects import KubernetesObject, ObjectIndex, ObjectKey, labels_of
from sim.importers.manifests.kubernetes.pods import KubernetesWorkload
from sim.importers.manifests.kubernetes.routes import (
    MeshRoute,
    RouteTarget,
    read_routes,
    service_key,
    traffic_policy,
)
from sim.importers.manifests.roles.containers import describe_store

Shares = dict[KubernetesWorkload, float]


class ServiceResolver:
    """Resolves Services to parts.

    `names` has the part behind each Service, which is a `split` for several workloads. `unread` lists the route
    settings that a scenario cannot express.
    """

    def __init__(self, workloads: Sequence[KubernetesWorkload], objects: ObjectIndex, known: SystemFacts) -> None:
        self.objects, self.known, self.unread = objects, known, list[str]()
        self._labelled: dict[tuple[str, str, str], list[KubernetesWorkload]] = defaultdict(list)
        for workload in workloads:
            for label in workload.labels.items():
                self._labelled[workload.manifest.namespace, *label].append(workload)
        self._named = {workload.manifest.key: workload for workload in workloads}
        self.behind = {
            key: [workload] for key, workload in self._named.items() if workload.manifest.kind == "KnativeService"
        }
        self.behind |= {service.key: self._selected_workloads(service) for service in objects.of_kind("Service")}
        for service in objects.of_kind("Service"):
            if ".svc" in (host := service.spec.text("externalName")):  # an alias of another Service
                self.behind[service.key] = self.behind.get(service_key(host, service.namespace), [])
        self.names: dict[ObjectKey, str] = {}
        self._rules = {
            service_key(rule.spec.text("host"), rule.namespace): rule for rule in objects.of_kind("DestinationRule")
        }
        self._splits: dict[frozenset[tuple[str, float]], SystemPart] = {}
        self._routed: dict[ObjectKey, Shares] = {}
        self._reached: set[KubernetesWorkload] = set()
        self._ruled: set[KubernetesWorkload] = set()
        """The workloads that already have the timeouts and retries of a route. The first route wins."""
        apply_mesh_defaults(workloads)
        self._apply_destination_rules()
        entries = [
            (route, shares) for route in read_routes(objects, self.unread) if (shares := self._apply_route(route))
        ]
        for key in self.behind:
            self._resolve_service(key)
        for route, shares in entries:
            _mark_entry(self._service_part(route.manifest, shares), route.manifest)
        self._mark_other_entries(workloads)
        for workload in {workload for key in self._routed for workload in self.behind[key]} - self._reached:
            workload.part.role = "tool"

    def _mark_other_entries(self, workloads: Sequence[KubernetesWorkload]) -> None:
        """Mark the targets of Traefik's and Contour's routes, public Knative services, and pods with host ports."""
        for route in self.objects.of_kind("IngressRoute", "HTTPProxy"):
            for target in (target for rule in route.spec.maps("routes") for target in rule.maps("services")):
                if name := self.names.get((target.text("namespace") or route.namespace, target.text("name"))):
                    _mark_entry(self.known.parts[name], route)
        for workload in workloads:
            visibility = workload.manifest.body.map("metadata", "labels").text("networking.knative.dev/visibility")
            is_public = workload.manifest.kind == "KnativeService" and visibility != "cluster-local"
            if is_public or any("hostPort" in port for port in workload.main.maps("ports")):
                _mark_entry(workload.part, workload.manifest)

    def _selected_workloads(self, service: KubernetesObject) -> list[KubernetesWorkload]:
        selector = labels_of(service.spec.map("selector"))
        near = min((self._labelled[service.namespace, *label] for label in selector.items()), key=len, default=[])
        found = [workload for workload in near if selector.items() <= workload.labels.items()]
        if selector and not found:
            text = f"{service.spec.where('selector')}: {service.title} selects no pod, so its calls would fail"
            if meant := self._intended_workload(service, selector):
                wrong = next(key for key, value in selector.items() if meant.labels.get(key) != value)
                has = f"{wrong}: {meant.labels[wrong]}" if wrong in meant.labels else f"no label {wrong}"
                text += (
                    f": it asks for {wrong}: {selector[wrong]}, and {meant.manifest.title} has {has}. "
                    f"That workload was used"
                )
                found = [meant]
            self.objects.warnings.append(f"{text}{'' if meant else ', unless other files have them'}.")
        found = [workload for workload in found if _has_target_port(service, workload)] or found
        found = [workload for workload in found if not workload.part.consumer] or found
        for workload in found:
            if all(other.kind != "Service" for other in workload.beside):
                workload.beside.append(service)
        return [workload for workload in found if workload.serves] or found[:1]

    def _intended_workload(self, service: KubernetesObject, selector: dict[str, str]) -> KubernetesWorkload | None:
        stem = service.name.removesuffix("-service").removesuffix("-svc")
        names = (service.name, stem, f"{stem}-deployment", *selector.values())
        return next(filter(None, (self._named.get((service.namespace, name)) for name in names)), None)

    def _find(self, key: ObjectKey, by: KubernetesObject) -> list[KubernetesWorkload]:
        """Return the workloads behind a Service or, if there is no such Service, the workload of that name."""
        if key not in self.behind and key in self._named:
            self.behind[key] = [self._named[key]]
        if key not in self.behind and "*" not in key[1]:
            self.objects.warnings.append(f"{by.where}: {by.title} names {key[1]}, which is not in these files.")
        return self.behind.get(key, [])

    def _apply_destination_rules(self) -> None:
        """Apply the DestinationRules. A wildcard rule applies only where no rule has a longer host."""
        wide = [rule for key, rule in self._rules.items() if "*" in key[1]]
        wide.sort(key=lambda rule: -len(rule.spec.text("host")))
        for key in (key for key in self.behind if key not in self._rules):
            host = f"{key[1]}.{key[0]}.svc.cluster.local"
            for rule in [candidate for candidate in wide if host.endswith(candidate.spec.text("host").lstrip("*"))][:1]:
                for workload in self.behind[key]:
                    workload.part.mesh_policy |= traffic_policy(rule.spec.map("trafficPolicy"), self.objects)
        for key, rule in self._rules.items():
            policy = traffic_policy(rule.spec.map("trafficPolicy"), self.objects)
            for workload in self._find(key, rule):
                workload.beside.append(rule)
                workload.part.mesh_policy |= policy
                for subset in rule.spec.maps("subsets"):
                    if labels_of(subset.map("labels")).items() <= workload.labels.items():
                        workload.part.mesh_policy |= traffic_policy(subset.map("trafficPolicy"), self.objects)

    def _subset_workloads(self, target: RouteTarget, by: KubernetesObject) -> list[KubernetesWorkload]:
        """Return the workloads of a route's target. Without a DestinationRule, a subset matches the label `version`."""
        found, rule = self._find(target.service, by), self._rules.get(target.service)
        if not target.subset or not found:
            return found
        subsets = {
            subset.text("name"): labels_of(subset.map("labels"))
            for subset in (rule.spec.maps("subsets") if rule else ())
        }
        labels = subsets.get(target.subset, {"version": target.subset})
        if not (found := [workload for workload in found if labels.items() <= workload.labels.items()]):
            self.objects.warnings.append(f"{by.where}: subset {target.subset} of {by.title} has no pod; left out.")
        return found

    def _apply_route(self, route: MeshRoute) -> Shares:
        """Apply a route, and return the shares of the workloads that users reach through it."""
        shares: Shares = defaultdict(float)
        for target in route.targets:
            pods = self._subset_workloads(target, route.manifest) if target.weight else []
            for workload in pods:
                shares[workload] += target.weight * workload.count / sum(other.count for other in pods)
        self._reached |= shares.keys()
        for workload in shares:
            if route.manifest.kind not in ("Ingress", "Route"):
                workload.beside.append(route.manifest)
                workload.part.is_behind_gateway |= route.is_entry
            if route.keys and workload not in self._ruled:
                self._ruled.add(workload)
                workload.part.mesh_policy |= route.keys
            else:
                self.unread += [
                    f"the {key} of a further route to {workload.part.name} at {fact.why.partition(',')[0]}"
                    for key, fact in route.keys.items()
                    if key not in workload.part.mesh_policy or workload.part.mesh_policy[key].value != fact.value
                ]
        for host in route.hosts if shares else ():
            if host in self.behind or not route.is_entry:
                self.behind.setdefault(host, [])
                self._routed.setdefault(host, shares)
        return shares if route.is_entry else {}

    def _resolve_service(self, key: ObjectKey) -> None:
        service = self.objects.named("Service", *key)
        one_for_each_part = {workload.part.name: workload for workload in self.behind[key]}.values()
        shares = self._routed.get(key) or {workload: float(workload.count) for workload in one_for_each_part}
        self._reached |= shares.keys()
        if not shares:
            if service and not service.spec.map("selector"):
                part = SystemPart(
                    self._unused_name(key[1]), f"{service.title}, {service.where}: outside the cluster", "database"
                )
                ports = [port.text("port") for port in service.spec.maps("ports")]
                if product := guess_store_product(key[1], ports):
                    describe_store(part, product, "", service.where)
                self.known.parts[part.name], self.names[key] = part, part.name
            return
        part = self._service_part(service or next(iter(shares)).manifest, shares, key[1])
        part.also.append(key[1])
        self.names[key] = part.name
        part.listens |= not service or service.spec.text("clusterIP") != "None"
        if service:
            part.ports = part.ports or [port.text("port") for port in service.spec.maps("ports")]
            if service.spec.text("type") in ("LoadBalancer", "NodePort"):
                _mark_entry(part, service)
            for workload in shares:
                workload.part.called = _service_call_policy(service) | workload.part.called

    def _service_part(self, by: KubernetesObject, shares: Shares, name: str = "") -> SystemPart:
        if len(shares) == 1:
            return next(iter(shares)).part
        weights = {
            workload.part.name: int(share) if share % 1 == 0 else round(share, 3) for workload, share in shares.items()
        }
        if same := self._splits.get(frozenset(weights.items())):
            return same
        part = SystemPart(self._unused_name(name or by.name), f"{by.title}, {by.where}", "split", weights=weights)
        self.known.parts[part.name] = self._splits[frozenset(weights.items())] = part
        return part

    def _unused_name(self, name: str) -> str:
        while name in self.known.parts:
            name += "-all"
        return name


def _mark_entry(part: SystemPart, by: KubernetesObject) -> None:
    part.has_only_port = by.spec.text("type") == "NodePort" and (part.has_only_port or not part.is_entry)
    part.is_entry, part.entry_evidence = True, part.entry_evidence or f"{by.where} {by.kind.removeprefix('Knative')}"


def _has_target_port(service: KubernetesObject, workload: KubernetesWorkload) -> bool:
    """Return whether a pod is an endpoint of a Service. A named `targetPort` selects only pods with a port of that
    name (`FindPort` in Kubernetes)."""
    containers = (*workload.pod.maps("containers"), *workload.pod.maps("initContainers"))
    names = {port.text("name") for body in containers for port in body.maps("ports")}
    targets = [port.text("targetPort") for port in service.spec.maps("ports")]
    return not targets or any(not target or target.isdecimal() or target in names for target in targets)


def _service_call_policy(service: KubernetesObject) -> Keys:
    spec, notes, keys = service.spec, service.body.map("metadata", "annotations"), Keys()
    modes = ("service.kubernetes.io/topology-mode", "service.kubernetes.io/topology-aware-hints")
    if spec.text("trafficDistribution") in ("PreferClose", "PreferSameZone"):
        keys["locality"] = Fact("prefer_close", spec.where("trafficDistribution"))
    if mode := next((key for key in modes if notes.text(key).lower() == "auto"), None):
        keys["locality"] = Fact("kubernetes", notes.where(mode))
    return keys
