"""Services: which pods a name leads to, by labels and by routes, and how those are called."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from sim.importers.known import Fact, Keys, SystemFacts, SystemPart
from sim.importers.manifests.kubernetes.objects import Key, Object, Objects, labels_of
from sim.importers.manifests.kubernetes.pods import Workload
from sim.importers.manifests.kubernetes.routes import IN_MESH, Route, Target, routes, service_of, traffic_policy

Shares = dict[Workload, float]


class Services:
    """`names` has the part that each Service leads to: a `split` where that are several workloads. `unread` has what
    routes say and no scenario does."""

    def __init__(self, workloads: Sequence[Workload], objects: Objects, known: SystemFacts) -> None:
        self.objects, self.known, self.unread = objects, known, list[str]()
        self._labelled: dict[tuple[str, str, str], list[Workload]] = defaultdict(list)
        for of in workloads:
            for label in of.labels.items():
                self._labelled[of.of.namespace, *label].append(of)
        self._named = {of.of.key: of for of in workloads}
        self.behind = {key: [of] for key, of in self._named.items() if of.of.kind == "KnativeService"}
        self.behind |= {service.key: self._selected(service) for service in objects.of("Service")}
        self.names: dict[Key, str] = {}
        self._rules = {service_of(of.spec.text("host"), of.namespace): of for of in objects.of("DestinationRule")}
        self._routed: dict[Key, Shares] = {}
        self._reached: set[Workload] = set()
        self._ruled: set[Workload] = set()
        """Those that have the timeouts and retries of a route. The first one holds."""
        self._mesh(workloads)
        self._destinations()
        entries = [(route, shares) for route in routes(objects, self.unread) if (shares := self._follow(route))]
        for key in self.behind:
            self._name(key)
        for route, shares in entries:
            self._part(route.of, shares).is_entry = True
        for of in {of for key in self._routed for of in self.behind[key]} - self._reached:
            of.part.role = "tool"

    def _selected(self, service: Object) -> list[Workload]:
        selector = labels_of(service.spec.map("selector"))
        near = min((self._labelled[service.namespace, *label] for label in selector.items()), key=len, default=[])
        found = [of for of in near if selector.items() <= of.labels.items()]
        if selector and not found:
            text = f"{service.spec.where('selector')}: {service.title} selects no pod, so its calls would fail"
            if meant := self._meant(service, selector):
                wrong = next(key for key, value in selector.items() if meant.labels.get(key) != value)
                has = f"{wrong}: {meant.labels[wrong]}" if wrong in meant.labels else f"no label {wrong}"
                text += (
                    f": it asks for {wrong}: {selector[wrong]}, and {meant.of.title} has {has}. It was taken for that"
                )
                found = [meant]
            self.objects.warnings.append(f"{text}{'' if meant else ', unless other files have them'}.")
        for of in found:
            of.beside += [service] * all(other.kind != "Service" for other in of.beside)
        return [of for of in found if of.serves] or found[:1]

    def _meant(self, service: Object, selector: dict[str, str]) -> Workload | None:
        stem = service.name.removesuffix("-service").removesuffix("-svc")
        names = (service.name, stem, f"{stem}-deployment", *selector.values())
        return next(filter(None, (self._named.get((service.namespace, name)) for name in names)), None)

    def _mesh(self, workloads: Sequence[Workload]) -> None:
        """Istio is taken to be everywhere if it has rules and no namespace says where it is."""
        labels = {of.name: of.body.map("metadata", "labels") for of in self.objects.of("Namespace")}
        meshed = {
            name for name, of in labels.items() if of.text("istio-injection") == "enabled" or "istio.io/rev" in of
        }
        everywhere = not meshed and bool(self.objects.of("VirtualService", "DestinationRule"))
        for of in workloads:
            key = "sidecar.istio.io/inject"
            own = (of.labels.get(key) or of.template.map("metadata", "annotations").text(key)).lower()
            has_proxy = own == "true" or any(container.product == "proxyv2" for container in of.containers[1:])
            is_in = has_proxy or (own != "false" and (everywhere or of.of.namespace in meshed))
            if is_in and of.part.role in ("service", "proxy"):
                of.part.called |= IN_MESH

    def _find(self, key: Key, by: Object) -> list[Workload]:
        """Without a Service of that name, a workload of that name is taken."""
        if key not in self.behind and key in self._named:
            self.behind[key] = [self._named[key]]
        if key not in self.behind and "*" not in key[1]:
            self.objects.warnings.append(f"{by.where}: {by.title} names {key[1]}, which is not in these files.")
        return self.behind.get(key, [])

    def _destinations(self) -> None:
        """A rule for `*.shop.svc.cluster.local` holds where there is none with a longer host."""
        wide = [rule for key, rule in self._rules.items() if "*" in key[1]]
        wide.sort(key=lambda rule: -len(rule.spec.text("host")))
        for key in (key for key in self.behind if key not in self._rules):
            host = f"{key[1]}.{key[0]}.svc.cluster.local"
            for rule in [of for of in wide if host.endswith(of.spec.text("host").lstrip("*"))][:1]:
                for of in self.behind[key]:
                    of.part.called |= traffic_policy(rule.spec.map("trafficPolicy"), self.objects)
        for key, rule in self._rules.items():
            if "portLevelSettings" in (body := rule.spec.map("trafficPolicy")):
                self.unread.append(f"portLevelSettings at {body.where('portLevelSettings')}")
            policy = traffic_policy(body, self.objects)
            for of in self._find(key, rule):
                of.beside.append(rule)
                of.part.called |= policy
                for subset in rule.spec.maps("subsets"):
                    if labels_of(subset.map("labels")).items() <= of.labels.items():
                        of.part.called |= traffic_policy(subset.map("trafficPolicy"), self.objects)

    def _subset(self, target: Target, by: Object) -> list[Workload]:
        """Without a DestinationRule, a subset is taken for the label `version`."""
        found, rule = self._find(target.service, by), self._rules.get(target.service)
        if not target.subset or not found:
            return found
        subsets = {of.text("name"): labels_of(of.map("labels")) for of in (rule.spec.maps("subsets") if rule else ())}
        labels = subsets.get(target.subset, {"version": target.subset})
        if not (found := [of for of in found if labels.items() <= of.labels.items()]):
            self.objects.warnings.append(f"{by.where}: subset {target.subset} of {by.title} has no pod; left out.")
        return found

    def _follow(self, route: Route) -> Shares:
        """Gives the workloads that users reach by it."""
        shares: Shares = defaultdict(float)
        for target in route.targets:
            pods = self._subset(target, route.of) if target.weight else []
            for of in pods:
                shares[of] += target.weight * of.count / sum(other.count for other in pods)
        self._reached |= shares.keys()
        for of in shares:
            of.beside += [route.of] * (route.of.kind not in ("Ingress", "Route"))
            if route.keys and of not in self._ruled:
                self._ruled.add(of)
                of.part.called |= route.keys
        for host in route.hosts if shares else ():
            if host in self.behind or not route.is_entry:
                self.behind.setdefault(host, [])
                self._routed.setdefault(host, shares)
        return shares if route.is_entry else {}

    def _name(self, key: Key) -> None:
        service = self.objects.named("Service", *key)
        shares = self._routed.get(key) or {of: float(of.count) for of in self.behind[key]}
        self._reached |= shares.keys()
        if not shares:
            if service and not service.spec.map("selector"):
                part = SystemPart(
                    self._free(key[1]), f"{service.title}, {service.where}: outside the cluster", "database"
                )
                self.known.parts[part.name], self.names[key] = part, part.name
            return
        part = self._part(service or next(iter(shares)).of, shares, key[1])
        part.also.append(key[1])
        self.names[key] = part.name
        if service:
            part.is_entry |= service.spec.text("type") in ("LoadBalancer", "NodePort")
            for of in shares:
                of.part.called = _of_service(service) | of.part.called

    def _part(self, by: Object, shares: Shares, name: str = "") -> SystemPart:
        if len(shares) == 1:
            return next(iter(shares)).part
        weights = {of.part.name: int(share) if share % 1 == 0 else round(share, 3) for of, share in shares.items()}
        if same := next((part for part in self.known.parts.values() if part.weights == weights), None):
            return same
        part = SystemPart(self._free(name or by.name), f"{by.title}, {by.where}", "split", weights=weights)
        self.known.parts[part.name] = part
        return part

    def _free(self, name: str) -> str:
        while name in self.known.parts:
            name += "-all"
        return name


def _of_service(service: Object) -> Keys:
    spec, notes, keys = service.spec, service.body.map("metadata", "annotations"), Keys()
    modes = ("service.kubernetes.io/topology-mode", "service.kubernetes.io/topology-aware-hints")
    if spec.text("trafficDistribution") in ("PreferClose", "PreferSameZone"):
        keys["locality"] = Fact("prefer_close", spec.where("trafficDistribution"))
    if mode := next((key for key in modes if notes.text(key).lower() == "auto"), None):
        keys["locality"] = Fact("kubernetes", notes.where(mode))
    return keys
