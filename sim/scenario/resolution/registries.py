"""Resolve service discovery and built-in stores: `registry`, `stores`, `invariants` and `health`."""

__lazy_modules__ = [
    "sim.systems.registries.kubernetes.kubelets",
    "sim.systems.registries.kubernetes.names",
    "sim.systems.registries.static",
]

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.core.errors import Location
from sim.core.words import listed
from sim.model import Component, Directory, Endpoint, Goroutines, HealthCheck, Instance, Probe, Service, Source
from sim.model.default_health import HEALTH
from sim.model.forms import MistakeError, MistakesError
from sim.model.machines import ReadinessProbe
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedBlock
from sim.model.steps.guard import Guard
from sim.model.steps.leads import Leads
from sim.model.steps.lock import Lock, lock_steps_in
from sim.model.steps.step import EndpointName, calls_in, walk_steps
from sim.model.steps.transaction import TRANSACTION_ENDPOINT, TransactionSession
from sim.scenario.calls.calls import CallPolicyResolver, callees_in, iter_calls_with_policies
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.infrastructure.unplaced_parts import place_in_first_region
from sim.scenario.resolution.billing import provider_names
from sim.scenario.resolution.custom_code import any_custom
from sim.scenario.resolution.discovery import (
    STATIC,
    declared_registries,
    is_unlisted_provider,
    regional_entry_services,
    registry_kinds,
)
from sim.scenario.resolution.store_users import StoreUsers
from sim.scenario.sections.document import ScenarioForm
from sim.systems.base import System
from sim.systems.registries import REGISTRIES
from sim.systems.registries.health import HealthChecks
from sim.systems.registries.health_watch import HealthCheckTarget
from sim.systems.registries.kubernetes.kubelets import Kubelets, probe_requests
from sim.systems.registries.kubernetes.names import KUBELETS
from sim.systems.registries.static import Static
from sim.systems.roles import Broker, Cache, Discovery, Locks, ReplicatedLog
from sim.systems.workloads.base import WORKLOADS

POD_KEYS = ("nodes", "autoscale", "readiness_probe", "liveness_probe", "startup_probe", "start", "stop", "drain")
"""A service that sets one of these keys runs in the cluster, even if it otherwise looks like a provider."""


@dataclass(frozen=True, slots=True)
class RegistryContext:
    """The context in which one registry or store creates its services (`sim.systems.registries.RegistryScope`)."""

    name: str
    placement: Placement
    occupied: tuple[str, ...]
    uses_disk: bool
    described: Mapping[str, Service]
    """The services that the file declares."""

    def health_endpoint(self, service: str) -> str:
        return HEALTH

    def readiness(self, service: str) -> ReadinessProbe | None:
        return self.described[service].readiness

    def region_of(self, node: str) -> str:
        found = self.placement.nodes.get(node)
        return (found and found.region) or ""

    def servers(
        self, count: int, nodes: Sequence[str] | None, *, role: str = "", key: str = "nodes", shards: int = 1
    ) -> Service:
        name = self._check_unused(f"{self.name}-{role}" if role else self.name)
        instances = self.placement.add_servers(
            name, count, nodes, key, flushing=self.uses_disk, shards=shards, store=self.name
        )
        return self._new_service(name, instances)

    def node_count(self, groups: Sequence[str]) -> int:
        nodes = (node for group in groups for node in self.placement.pools.get(group, ()))
        return sum(node.name not in self.placement.start_slots.later for node in nodes)

    def zone_of(self, node: str) -> str:
        return self.placement.nodes[node].zone

    def agents(self, role: str) -> Service:
        name = self._check_unused(f"{self.name}-{role}")
        return self._new_service(name, self.placement.add_agents(name, list(self.occupied), flushing=self.uses_disk))

    def _check_unused(self, name: str) -> str:
        """Return the name if no service of the file has it. Raises: MistakeError otherwise."""
        if name in self.described:
            raise MistakeError(f"adds a service called {name}, but that name is taken; rename the existing service")
        return name

    def _new_service(self, name: str, instances: tuple[Instance, ...]) -> Service:
        if twice := self.placement.duplicate_instance_name(name):
            raise MistakeError(f"adds an instance called {twice}, but that name is taken; rename the other service")
        return Service(name, Goroutines(), instances, ())


@dataclass(slots=True)
class RegistryAdditions:
    """The services, components and probes that registries and stores add to a model."""

    clusters: dict[str, tuple[str, ...]]
    """The instances that may be leader, by store name. The first entry is the registry's, or `static` without one."""
    components: list[Component] = field(default_factory=list)
    probes: list[Probe] = field(default_factory=list)
    services: list[Service] = field(default_factory=list)
    talks: list[tuple[str, str]] = field(default_factory=list)
    """The pairs of services that exchange messages because of registries and stores."""
    lookups: list[tuple[str, str]] = field(default_factory=list)
    """Each service of a declared registry, with each of its clients."""
    internal_peers: list[tuple[str, str]] = field(default_factory=list)
    """The pairs of services that belong to the same registry or store."""
    directories: list[Directory] = field(default_factory=list)
    looked_up: set[str] = field(default_factory=set)
    """The services whose addresses are resolved by name."""
    wall_clocks: set[str] = field(default_factory=set)
    """The added services that depend on the wall clocks of their nodes."""

    def add(self, registry: System, own: Sequence[Service], called: set[str]) -> None:
        """Add a registry or store with its own services. `called` names the services that have callers."""
        self.services += own
        self.internal_peers += [(own[0].name, other.name) for other in own[1:]]
        hosts, agents, *_ = *(tuple(i.name for i in service.instances) for service in own), (), ()
        if registry._runs_daemons:
            self.components.append(replace(registry, hosts=hosts, agents=agents))
        self.clusters[registry.name] = hosts if registry.has_role(ReplicatedLog) else ()
        if own:
            details = registry.kind, registry.version, registry.registered, hosts, registry.keeps, registry
            self.directories.append(Directory(registry.name, *details))
        if registry.looks_up_names:
            self.looked_up |= called & set(registry.registered)
        if registry.reads_wall_clocks:
            self.wall_clocks |= {service.name for service in own}


def resolve_registries(
    form: ScenarioForm, placement: Placement, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> RegistryAdditions:
    """Resolve all registries and stores."""
    store_users = StoreUsers(services, sources)
    called, cached = store_users.called, find_cached_endpoints(services, sources)
    registries, outside = declared_registries(form), _outside_providers(form, services, sources)
    listed_by: dict[Location, tuple[str, ...]] = {
        one.at: tuple(name for name in one.services if name not in outside) for one in registries
    }
    written: dict[Location, object] = {one.at: one.written.get(one.at) for one in registries}
    described = {service.name: service for service in services}
    added = RegistryAdditions({registries[0].name if registries else STATIC: ()})
    discoverable = tuple(name for name in described if form.services[name].registry != STATIC and name not in outside)
    nodes_for_stores = _occupied_nodes(services, _with_callers(discoverable, services))  # they may need agents on any
    for at, name, registry in _declared_registries(form):
        is_registry = at in listed_by
        if not is_registry and name in added.clusters:
            text = f"got {name}, but the registry already provides a store of that name; remove it, or rename it"
            findings.add(form, at, text, ("registry",))
            continue
        registered = listed_by.get(at, ())
        concerned = _with_callers(registered, services) if is_registry else {}
        occupied = _occupied_nodes(services, concerned) if is_registry else nodes_for_stores
        if registry._copy_region:
            occupied = tuple(node for node in occupied if placement.nodes[node].region == registry._copy_region)
        registry, using = replace(registry, name=name, registered=registered), store_users.services_using(name)
        if not is_registry:
            place_in_first_region(form, placement, registry, using, sources)
        scope = RegistryContext(name, placement, occupied, registry.uses_disk, described)
        try:
            own = registry.services(scope)
            if own and own[0].name in called:
                servers = _callable_servers(registry, own[0], store_users.endpoints_called(name), cached)
                own = (_with_transaction_endpoint(servers, using), *own[1:])
            probed = registry.probes(scope, own)
            _check_probed_endpoints(probed, described)
        except (MistakeError, MistakesError) as error:
            given = written[at] if is_registry else form.given["stores"][name]
            findings.add_error(form, error, *at, *(given if isinstance(given, Mapping) else ()))
            continue
        added.probes += probed
        added.add(registry, own, called)
        for text in registry.objections(services if any_custom([registry]) else using):  # a plugin may judge any
            findings.add(form, at, text, ("services",))
        users = [s.name for s in using if any(lock.store == name for lock in lock_steps_in(s.steps))]
        clients = [*concerned, *users, *(service.name for service in own)]
        added.talks += [(one, other.name) for one in clients for other in own]
        if is_registry and written[at] is not None:
            added.lookups += [(server.name, client) for server in own for client in concerned]
        if not is_registry:
            text = f"no service uses it; remove it, or write e.g. {registry.use()}"
            findings.record_visible_effect(form, at, bool(users) or name in called, text)
    kinds = {name: kind for name, kind in registry_kinds(form).items() if name not in outside and kind != STATIC}
    if fixed := regional_entry_services(form) - kinds.keys():  # users enter these at the nearest region too
        added.components.append(Static(name=STATIC, registered=tuple(sorted(fixed))))
    _check_registry_effects(form, called, kinds, findings)
    _check_invariants(form, services, findings)
    return added


def _check_probed_endpoints(probes: Sequence[Probe], described: Mapping[str, Service]) -> None:
    """Raise MistakeError if a registry probes an endpoint that one of the file's services lacks."""
    for probe in (probe for probe in probes if probe.service in described):
        if probe.endpoint not in (HEALTH, *(endpoint.name for endpoint in described[probe.service].endpoints)):
            text = f"probes the endpoint {probe.endpoint}, which {probe.service} does not have"
            raise MistakeError(f"{text}; add it there, or write endpoint: {HEALTH}")


def _outside_providers(form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source]) -> set[str]:
    """Return the providers outside the scenario's Kubernetes cluster, which have static addresses."""
    providers = provider_names(form, services, sources) if form.registry and form.registry.kind == "kubernetes" else ()
    return {name for name in providers if not form.services[name].model_fields_set & {*POD_KEYS, "registry"}}


def _with_callers(registered: Sequence[str], services: Sequence[Service]) -> dict[str, None]:
    """Return the names of the registered services, and then those of their callers."""
    found = dict.fromkeys(registered)
    return found | dict.fromkeys(s.name for s in services if any(callee in found for callee, _ in callees_in(s.steps)))


def _occupied_nodes(services: Sequence[Service], names: Collection[str]) -> tuple[str, ...]:
    """Return the nodes on which the named services run."""
    return tuple(dict.fromkeys(i.node for s in services if s.name in names for i in s.all_instances))


def _callable_servers(store: System, servers: Service, called: set[str], all_cached: set[EndpointName]) -> Service:
    """Return a store's servers with their endpoints, adapted to the calls that they get."""
    cached = {endpoint for endpoint in called if (store.name, endpoint) in all_cached}
    return store.adapt_to_caches(store.adapt_to_calls(store.serving(servers), called), called, cached)


def _with_transaction_endpoint(servers: Service, services: Sequence[Service]) -> Service:
    """Return a store's servers with the endpoint that holds the connections of transactions, if any step needs it."""
    steps = (step for service in services for step in walk_steps(service.steps))
    if servers.broker or not any(
        call.callee == (servers.name, TRANSACTION_ENDPOINT) for step in steps for call in step.calls_made()
    ):
        return servers
    endpoint = Endpoint(TRANSACTION_ENDPOINT, (TransactionSession(servers.name),))
    return replace(servers, endpoints=(*servers.endpoints, endpoint))


def add_kubelets(
    form: ScenarioForm, placement: Placement, services: Sequence[Service], added: RegistryAdditions, findings: Findings
) -> None:
    """Add a kubelet on each node that has instances with liveness or startup probes, whatever the registry."""
    nodes = dict.fromkeys(i.node for service in services for runs, i in service.versioned_instances if runs.probes)
    if not nodes:
        return
    scope = RegistryContext(KUBELETS, placement, tuple(nodes), False, {service.name: service for service in services})
    probed = [service for service in services if any(runs.probes for runs, _ in service.versioned_instances)]
    try:
        agents = scope.agents("prober")
    except MistakeError as error:
        findings.add_error(form, error, "services", probed[0].name)
        return
    added.services.append(agents)
    added.components.append(Kubelets(tuple(agent.name for agent in agents.instances)))
    added.probes += [probe for service in probed for probe in probe_requests(service, agents.name, scope)]


def store_endpoints(form: ScenarioForm) -> dict[str, tuple[tuple[str, ...], int]]:
    """Return the endpoint names and the instance count of each registry or store that can be called."""
    found = {name: (registry.endpoints(), registry.members) for _, name, registry in _declared_registries(form)}
    return {name: (tuple(e.name for e in endpoints), count) for name, (endpoints, count) in found.items() if endpoints}


def broker_stores(form: ScenarioForm) -> dict[str, System]:
    """Return the stores whose endpoints are queues."""
    return {name: store for _, name, store in _declared_registries(form) if store.has_role(Broker)}


def lock_stores(form: ScenarioForm) -> list[str]:
    """Return the names of the stores that support locks, including the registry if it does."""
    return [name for _, name, registry in _declared_registries(form) if registry.has_role(Locks)]


def database_stores(form: ScenarioForm) -> list[str]:
    """Return the names of the stores whose locks belong to transactions."""
    return [name for _, name, registry in _declared_registries(form) if registry.has_transactions]


def cache_store_names(form: ScenarioForm) -> list[str]:
    """Return the names of the cache stores."""
    return [name for _, name, registry in _declared_registries(form) if registry.has_role(Cache)]


def required_balancers_by_store(form: ScenarioForm) -> dict[str, str]:
    """Return the balancing policy that each store requires of its clients."""
    return {name: registry.balance for _, name, registry in _declared_registries(form) if registry.balance}


def session_stores(form: ScenarioForm) -> list[str]:
    """Return the names of the stores in which a live process keeps its locks."""
    return [name for _, name, registry in _declared_registries(form) if registry.keeps_alive]


def _declared_registries(form: ScenarioForm) -> Iterator[tuple[Location, str, System]]:
    for registry in declared_registries(form):
        yield registry.at, registry.name, registry.settings
    for name, store in form.stores.items():
        yield ("stores", name), name, store


def health_checks(
    form: ScenarioForm,
    services: Sequence[Service],
    sources: Sequence[Source],
    policies: CallPolicyResolver,
    findings: Findings,
) -> tuple[HealthChecks, ...]:
    """Return the single control-plane component that runs all client-side health checks, or nothing if the scenario has
    no health checks."""
    watches: dict[tuple[str, str], HealthCheck | None] = {}
    for (section, caller), (service, _), policy in iter_calls_with_policies(services, sources):
        client = caller if section == "services" else f"source:{caller}"
        if (client, service) in watches:
            continue
        check, *others = policies.health_checks_for(client, service) or [policy.health]
        watches[client, service] = check
        if any(other != check for other in others):
            text = f"calls {service} with different health checks, but has one list of its instances; use one check"
            findings.add(form, (section, caller), text)
    found = tuple(HealthCheckTarget(*pair, check) for pair, check in watches.items() if check is not None)
    return (HealthChecks(found),) if found else ()


def _check_registry_effects(form: ScenarioForm, called: set[str], kinds: Mapping[str, str], findings: Findings) -> None:
    """Record whether each key of discovery has an effect. `kinds` has the kind of each listed service's registry."""
    has_default = form.registry is not None and form.registry.kind != STATIC
    if has_default:
        default = declared_registries(form)[0]
        text = f"all called services have {'their own registry' if called & kinds.keys() else 'registry: static'}"
        if {is_unlisted_provider(form.services[name]) for name in called & form.services.keys()} == {True}:
            text = "it lists no provider, and no other service is called"
        is_used = bool(called & {*(kinds.keys() & default.services), default.name})
        findings.record_visible_effect(form, ("registry",), is_used, text)
    entries = regional_entry_services(form)
    for name, service in form.services.items():
        if service.readiness_probe is not None:
            text = (
                f"only Kubernetes runs this probe, and it does not list {name}; write registry: kubernetes at the top"
            )
            is_asked = kinds.get(name) == "kubernetes"
            findings.record_setting_effect(form, ("services", name, "readiness_probe"), is_asked, text)
        if service.registry is not None:
            text = "there is no registry; remove it, or write e.g. registry: etcd at the top"
            differs = has_default or name in kinds or (form.registry is None and name in entries)
            useful = differs and name in called
            if differs:
                text = f"no service or traffic calls {name}"
            findings.record_setting_effect(form, ("services", name, "registry"), useful, text)


def applicable_invariants(form: ScenarioForm, services: Sequence[Service]) -> tuple[str, ...]:
    """Return the declared invariants that can be checked in this variant. Variants with different registries or stores
    may each support only some."""
    return tuple(check for check in form.invariants if not _why_inapplicable(check, form, services))


def _why_inapplicable(check: str, form: ScenarioForm, services: Sequence[Service]) -> str:
    """Return why an invariant does not apply to this scenario and what to add, or "" if it applies."""
    if any(check in WORKLOADS[one.workload.name].guarantees for one in form.traffic.values() if one.workload):
        return ""
    steps = [step for service in services for step in walk_steps(service.steps)]
    able = [name for _, name, registry in _declared_registries(form) if check in registry.checks]
    if not able:
        kinds = [kind for kind, other in REGISTRIES.items() if check in other.checks and other.has_role(Discovery)]
        if not any_custom((*steps, *(registry for _, _, registry in _declared_registries(form)))):
            return f"nothing in this scenario can violate it; write e.g. registry: {listed(kinds, 'or')}"
        scope = "workloads and the locks of " if check == "linearizable" else ""
        advice = "workload: key_value" if scope else f"a workload that has invariant_{check}"
        return f"it checks only {scope}{listed(kinds)}, so your code is not checked; use a process with {advice}"
    if check == "linearizable" and not any(isinstance(step, Lock | Leads) and step.store in able for step in steps):
        example = f"lock: {{store: {able[0]}, key: orders, steps: [{{cpu: 5ms}}]}}"
        return f"it checks locks, and no step takes a lock in {listed(able, 'or')}; write e.g. {example}"
    if check == "fencing" and not any(isinstance(step, Guard) for step in steps):
        example = "guard: {resource: ledger, fencing: true}"
        return f"it checks writes under a lock, and no step has a guard; write e.g. {example}"
    return ""


def _check_invariants(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    """Report the declared invariants that nothing in the scenario could violate."""
    for position, check in enumerate(form.invariants):
        text = _why_inapplicable(check, form, services)
        findings.record_setting_effect(form, ("invariants", position), not text, f"{text}, or remove it")


def find_cached_endpoints(services: Sequence[Service], sources: Sequence[Source]) -> set[EndpointName]:
    """Return the endpoints that are called through a cache, and all that they call, directly or not."""
    calls = iter_calls_with_policies(services, sources)
    pending = [callee for _, callee, policy in calls if "cache" in policy.filters]
    for step in (step for service in services for step in walk_steps(service.steps)):
        if isinstance(step, Cached):
            pending.append(step.call.callee)
        elif isinstance(step, CachedBlock) and step.hits is None:
            pending += [call.callee for call in calls_in(step.steps)]
    callees: dict[EndpointName, list[EndpointName]] = {}
    for service in services if pending else ():
        for endpoint in (endpoint for version in service.versions for endpoint in version.endpoints):
            callees.setdefault((service.name, endpoint.name), []).extend(c.callee for c in calls_in(endpoint.steps))
    found: set[EndpointName] = set()
    while pending:
        found.add(callee := pending.pop())
        pending += callees.pop(callee, ())
    return found
