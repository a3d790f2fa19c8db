"""How clients learn where services are, and clusters that keep keys: `registry`, `stores`, `invariants`, `health`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.core.words import listed
from sim.model import Component, Directory, Goroutines, HealthCheck, Instance, Probe, Service, Source
from sim.model.forms import MistakeError, MistakesError
from sim.model.forms.base import Location
from sim.model.machines import ReadinessProbe
from sim.model.steps.guard import Guard
from sim.model.steps.leads import Leads
from sim.model.steps.lock import Lock, locks_in
from sim.model.steps.step import calls_in, walk
from sim.scenario.calls import CallPolicyResolver, calls_of
from sim.scenario.document import ScenarioForm
from sim.scenario.findings import Findings
from sim.scenario.placement import Placement
from sim.systems.registries import REGISTRIES, Registry
from sim.systems.registries.dns import Dns
from sim.systems.registries.health import HealthChecks
from sim.systems.registries.health_watch import Watch
from sim.systems.registries.kubernetes.kubelets import Kubelets, requests_of
from sim.systems.registries.kubernetes.names import KUBELETS

STATIC = "static"
CHECKED = HealthCheck.made("route53@2024", {}, system="route53@2024")
ENTRY = Dns.made("go-1.22", {"health": CHECKED}, version="go-1.22")
"""By which clients from regions find their service, where no registry is declared."""


@dataclass(frozen=True, slots=True)
class Scope:
    """What one registry or store may ask (`sim.systems.registries.RegistryScope`)."""

    name: str
    placement: Placement
    occupied: tuple[str, ...]
    uses_disk: bool
    described: Mapping[str, Service]
    """The services of the file."""

    def health_endpoint(self, service: str) -> str:
        names = [endpoint.name for endpoint in self.described[service].endpoints]
        return next((name for name in ("health", "main") if name in names), names[0])

    def readiness(self, service: str) -> ReadinessProbe | None:
        return self.described[service].readiness

    def has_spare(self, service: str) -> bool:
        return bool(self.described[service].elastic)

    def servers(self, count: int, nodes: Sequence[str] | None, *, role: str = "", key: str = "nodes") -> Service:
        name = self._free(f"{self.name}-{role}" if role else self.name)
        return self._made(name, self.placement.add_servers(name, count, nodes, key, flushing=self.uses_disk))

    def agents(self, role: str) -> Service:
        name = self._free(f"{self.name}-{role}")
        return self._made(name, self.placement.add_agents(name, list(self.occupied), flushing=self.uses_disk))

    def _free(self, name: str) -> str:
        """A name that no service of the file has. Raises MistakeError."""
        if name in self.described:
            raise MistakeError(f"adds a service called {name}, but the scenario has one of that name; rename that one")
        return name

    def _made(self, name: str, instances: tuple[Instance, ...]) -> Service:
        others = {i.name for other, group in self.placement.instances.items() if other != name for i in group}
        if twice := next((i.name for i in instances if i.name in others), None):
            raise MistakeError(f"adds an instance called {twice}, but there is one of that name; rename its service")
        return Service(name, Goroutines(), instances, ())


@dataclass(slots=True)
class Added:
    """What registries and stores add to a model."""

    clusters: dict[str, tuple[str, ...]]
    """The members that may lead, by the name of the registry (the first; `static` where there is none) or store."""
    components: list[Component] = field(default_factory=list)
    probes: list[Probe] = field(default_factory=list)
    services: list[Service] = field(default_factory=list)
    talks: list[tuple[str, str]] = field(default_factory=list)
    """Pairs of services that exchange messages because of them."""
    directories: list[Directory] = field(default_factory=list)
    looked_up: set[str] = field(default_factory=set)
    """Services whose addresses are asked for by name."""
    wall_clocks: set[str] = field(default_factory=set)
    """Services that it added and that go by the wall clocks of their nodes."""

    def add(self, registry: Registry, own: Sequence[Service], called: set[str]) -> None:
        """A registry or store with its own services; `called` are services that somebody calls."""
        self.services += own
        hosts, agents, *_ = *(tuple(i.name for i in service.instances) for service in own), (), ()
        if type(registry).start is not Registry.start:
            self.components.append(replace(registry, hosts=hosts, agents=agents))
        self.clusters[registry.name] = hosts if registry.has_leader else ()
        if own:
            what = registry.kind, registry.version, registry.registered, hosts, registry.keeps, registry
            self.directories.append(Directory(registry.name, *what))
        if registry.looks_up_names:
            self.looked_up |= called & set(registry.registered)
        if registry.reads_wall_clocks:
            self.wall_clocks |= {service.name for service in own}


def registries(
    form: ScenarioForm, placement: Placement, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> Added:
    """The registry, if there is one, and all stores."""
    called = {callee for _, (callee, _), _ in calls_of(services, sources)}
    by_name = entered(form) if form.registry is None else set()
    registered = tuple(
        s.name for s in services if form.services[s.name].registry is None and (not by_name or s.name in by_name)
    )
    callers = [s.name for s in services if any(call.service in registered for call in calls_in(s.steps))]
    concerned = dict.fromkeys([*registered, *callers])
    occupied = tuple(dict.fromkeys(i.node for s in services if s.name in concerned for i in s.all_instances))
    described = {service.name: service for service in services}
    added = Added({_kind(form): ()})
    for at, name, registry in _declared(form):
        is_registry = at == ("registry",)
        if not is_registry and name in added.clusters:
            text = f"got {name}, which is the registry, and a store itself under that name; remove it, or rename it"
            findings.add(form, at, text, ("registry",))
            continue
        registry = replace(registry, name=name, registered=registered if is_registry else ())
        scope = Scope(name, placement, occupied, registry.uses_disk, described)
        try:
            own = registry.services(scope)
            if own and own[0].name in called:
                own = (registry.serving(own[0]), *own[1:])
            probed = registry.probes(scope, own)
        except (MistakeError, MistakesError) as error:
            given = form.given.get("registry") if is_registry else form.given["stores"][name]
            findings.add_error(form, error, *at, *(given if isinstance(given, Mapping) else ()))
            continue
        added.probes += probed
        added.add(registry, own, called)
        for text in registry.objections(services):
            findings.add(form, at, text, ("services",))
        users = [s.name for s in services if any(lock.store == name for lock in locks_in(s.steps))]
        clients = [*(concerned if is_registry else ()), *users, *(service.name for service in own)]
        added.talks += [(one, other.name) for one in clients for other in own]
        if not is_registry:
            text = f"nobody uses it; remove it, or write e.g. {registry.use()}"
            findings.weigh(form, at, bool(users) or name in called, text)
    _weigh(form, called, registered, findings)
    _check_checks(form, services, findings)
    return added


def add_kubelets(
    form: ScenarioForm, placement: Placement, services: Sequence[Service], added: Added, findings: Findings
) -> None:
    """A process on each node that has instances with liveness or startup probes, whatever the registry."""
    nodes = dict.fromkeys(i.node for service in services for runs, i in service.versioned_instances if runs.probes)
    if not nodes:
        return
    scope = Scope(KUBELETS, placement, tuple(nodes), False, {service.name: service for service in services})
    probed = [service for service in services if any(runs.probes for runs, _ in service.versioned_instances)]
    try:
        agents = scope.agents("prober")
    except MistakeError as error:
        findings.add_error(form, error, "services", probed[0].name)
        return
    added.services.append(agents)
    added.components.append(Kubelets(tuple(agent.name for agent in agents.instances)))
    added.probes += [probe for service in probed for probe in requests_of(service, agents.name, scope)]


def answering(form: ScenarioForm) -> dict[str, tuple[tuple[str, ...], int]]:
    """Endpoints and number of instances of what registries and stores let the scenario call."""
    found = {name: (registry.endpoints(), registry.members) for _, name, registry in _declared(form)}
    return {name: (tuple(e.name for e in endpoints), count) for name, (endpoints, count) in found.items() if endpoints}


def brokers_of(form: ScenarioForm) -> dict[str, Registry]:
    """Stores whose endpoints are queues."""
    return {name: store for _, name, store in _declared(form) if store.has_queues}


def stores_of(form: ScenarioForm) -> list[str]:
    """Names of what has locks: the stores, and a registry that does."""
    return [name for _, name, registry in _declared(form) if registry.has_locks]


def caches_of(form: ScenarioForm) -> list[str]:
    """The stores that keep answers for others."""
    return [name for _, name, registry in _declared(form) if registry.is_cache]


def balances_of(form: ScenarioForm) -> dict[str, str]:
    """The policies that stores demand of their clients."""
    return {name: registry.balance for _, name, registry in _declared(form) if registry.balance}


def sessions_of(form: ScenarioForm) -> list[str]:
    """Those whose locks a living process keeps."""
    return [name for _, name, registry in _declared(form) if registry.keeps_alive]


def entered(form: ScenarioForm) -> set[str]:
    """Services that clients from regions enter by, but for those whose addresses all clients know."""
    sources = [source for source in form.traffic.values() if source.from_ is not None and source.from_.region]
    called = {reference.partition(".")[0] for source in sources for reference in source.to}
    return {name for name in called if name in form.services and form.services[name].registry is None}


def _kind(form: ScenarioForm) -> str:
    """Of the registry."""
    return next((name for at, name, _ in _declared(form) if at == ("registry",)), STATIC)


def _declared(form: ScenarioForm) -> Iterator[tuple[Location, str, Registry]]:
    registry = form.registry or (ENTRY if entered(form) else None)
    if registry is not None:
        yield ("registry",), registry.kind, registry
    for name, store in form.stores.items():
        yield ("stores", name), name, store


def health_checks(
    form: ScenarioForm,
    services: Sequence[Service],
    sources: Sequence[Source],
    policies: CallPolicyResolver,
    findings: Findings,
) -> tuple[HealthChecks, ...]:
    """One component for all health checks, or none."""
    watches: dict[tuple[str, str], HealthCheck | None] = {}
    for (section, caller), (service, _), policy in calls_of(services, sources):
        client = caller if section == "services" else f"source:{caller}"
        if (client, service) in watches:
            continue
        check, *others = policies.checks(client, service) or [policy.health]
        watches[client, service] = check
        if any(other != check for other in others):
            text = f"calls {service} with different health checks, but has one list of its instances; make them alike"
            findings.add(form, (section, caller), text)
    found = tuple(Watch(*pair, check) for pair, check in watches.items() if check is not None)
    return (HealthChecks(found),) if found else ()


def _weigh(form: ScenarioForm, called: set[str], registered: Sequence[str], findings: Findings) -> None:
    kind = _kind(form)
    if kind != STATIC:
        text = "all called services have registry: static"
        findings.weigh(form, ("registry",), bool(called & {*registered, kind}), text)
    for name, service in form.services.items():
        if service.readiness_probe is not None:
            text = f"only Kubernetes asks it, and does not list {name}; write registry: kubernetes at the top"
            is_asked = kind == "kubernetes" and name in registered
            findings.weigh(form, ("services", name, "readiness_probe"), is_asked, text)
        if service.registry is not None:
            text = "there is no registry; remove it, or write e.g. registry: etcd at the top"
            useful = kind != STATIC and name in called
            if kind != STATIC:
                text = f"nobody calls {name}"
            findings.weigh(form, ("services", name, "registry"), useful, text)


def held(form: ScenarioForm, services: Sequence[Service]) -> tuple[str, ...]:
    """The checks that something here can be held against: of variants with several kinds, not all can everywhere."""
    return tuple(check for check in form.invariants if not _missing(check, form, services))


def _missing(check: str, form: ScenarioForm, services: Sequence[Service]) -> str:
    """Why nothing here can be held against a check, and what to write; empty where something can."""
    able = [name for _, name, registry in _declared(form) if check in registry.checks]
    if not able:
        kinds = [kind for kind, other in REGISTRIES.items() if check in other.checks and other.is_registry]
        return f"nothing here can break it; write e.g. registry: {listed(kinds, 'or')}"
    steps = [step for service in services for step in walk(service.steps)]
    if check == "linearizable" and not any(isinstance(step, Lock | Leads) and step.store in able for step in steps):
        way = f"lock: {{store: {able[0]}, key: orders, steps: [{{cpu: 5ms}}]}}"
        return f"it checks locks, and no step takes a lock in {listed(able, 'or')}; write e.g. {way}"
    if check == "fencing" and not any(isinstance(step, Guard) for step in steps):
        way = "guard: {resource: ledger, fencing: true}"
        return f"it checks writes under a lock, and no step has a guard; write e.g. {way}"
    return ""


def _check_checks(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    """Something in the scenario keeps, or does, what is to be checked."""
    for position, check in enumerate(form.invariants):
        text = _missing(check, form, services)
        findings.weigh(form, ("invariants", position), not text, f"{text}, or remove it")
