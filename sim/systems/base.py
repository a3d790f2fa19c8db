"""`System`, the base class of ready-made systems, and the tables in which each kind registers itself."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple, Protocol

from sim.core.errors import InputProblem
from sim.core.kind_table import KindTable
from sim.core.parameters import Parameters, Settings, parameters_of, setting
from sim.core.timer_names import ProductConstant
from sim.core.units import format_duration
from sim.model import BalancerChoice, CallPolicy, Component, Endpoint, Probe, Service
from sim.model.machines import ReadinessProbe
from sim.model.regional_copies import PER_REGION
from sim.model.steps.leads import Leads
from sim.model.steps.lock import lock_steps_in
from sim.systems.roles import ROLE_FLAGS

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

REGISTRIES: KindTable[type[System]] = KindTable()
"""Kinds allowed under the scenario key `registry`, by name."""
STORES: KindTable[type[System]] = KindTable()
"""Kinds allowed under the scenario key `stores`: those of `sim.systems.stores`, and registries with locks."""


class RegistryScope(Protocol):
    """Interface through which a registry reads the scenario and adds its own servers.
    `sim.scenario.resolution.registries` implements it."""

    def health_endpoint(self, service: str) -> str:
        """Return the endpoint that health checks call: `health`, which is trivial unless the service declares it."""

    def readiness(self, service: str) -> ReadinessProbe | None:
        """Return the readiness probe of a registered service, or None if it defines none."""

    def region_of(self, node: str) -> str:
        """Return the region of a node, or an empty string if it has none."""

    def servers(
        self, count: int, nodes: Sequence[str] | None, *, role: str = "", key: str = "nodes", shards: int = 1
    ) -> Service:
        """Return a service NAME, or NAME-ROLE, with `count` instances NAME-1, NAME-2 …. Raises MistakesError.

        They are placed on the node groups `nodes` (the registry's scenario key `key`) like the scenario's own services,
        and after them. Without `nodes`, each gets its own host. Instances whose numbers differ by a multiple of
        `shards` hold the same data, and get different zones where possible.
        """

    def node_count(self, groups: Sequence[str]) -> int:
        """Return the number of nodes in some groups."""

    def zone_of(self, node: str) -> str:
        """Return the zone of a node."""

    def agents(self, role: str) -> Service:
        """Return a service NAME-ROLE with one instance, NAME-ROLE-NODE, on each node that runs registered services or
        their clients, in scenario order."""


class RegistryUser(NamedTuple):
    """A process that uses a registry: a service instance, or the clients of one traffic source."""

    host: str
    service: str | None
    """The name of the service under which this process registers, or None if it only looks up other services."""
    wanted: dict[str, tuple[str, ...]]
    """The instances of each service that this process calls, by service name."""


_PLACES = ("region", "primary", "leader", "leader_region", "leader_zone")
"""The keys that put a store, or its leader, into one region."""


class _SystemParameters:
    """Descriptor for the scenario keys of a kind of system. Only stores have `per`."""

    def __get__(self, _: object, cls: type[System]) -> Parameters:
        keys = parameters_of(cls)
        return keys if cls.is_store else {key: rule for key, rule in keys.items() if key != "per"}


@dataclass(frozen=True)
class System(Settings, Component):
    """Base class of ready-made systems: registries and stores. Its fields are its scenario keys.

    What a system can do is a set of roles (`sim.systems.roles`), each of which a flag below declares.
    """

    name: str = ""
    """The registry's kind, or its name under `stores`."""
    version: str = ""
    registered: tuple[str, ...] = ()
    """Services that are discovered through this registry; empty for a store."""
    hosts: tuple[str, ...] = ()
    """The registry's server instances: the instances of the first service that the registry adds to the model."""
    agents: tuple[str, ...] = ()
    """The instances of the second service that the registry adds to the model: its per-node agents."""
    members: int = 1
    """Number of servers, if the scenario can call them as a service."""
    _: KW_ONLY
    per: str | None = setting(
        "word",
        "`region`: an independent copy in each region; callers and consumers use that of their own",
        None,
        words=PER_REGION,
        example="region",
        left_out="one store for all callers",
    )
    _copy_region: str = ""
    """The region of all its servers, if it is one copy of a store with `per: region`."""

    parameters = _SystemParameters()

    @property
    def addresses(self) -> tuple[str, ...]:
        """The addresses of this registry's main daemons, one on each of its servers. Each daemon has the registry's
        name."""
        return tuple(f"{host}/{self.name}" for host in self.hosts)

    @property
    def balance(self) -> str:
        """Load-balancing policy that overrides that of every call to these servers; empty for no override."""
        return ""

    @property
    def _unused_timers(self) -> tuple[str, ...]:
        """The scenario keys of failover timers that have no effect with these settings."""
        return ()

    def _constants(self) -> Mapping[str, ProductConstant]:
        """Return the timers and limits without a scenario key that its events name."""
        return {}

    @property
    def _runs_daemons(self) -> bool:
        """Whether `start` does anything, so that the model needs this system as a component."""
        return type(self).start is not System.start

    def _placement_contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        """Yield the conflicts between the keys that say where the servers of a store run."""
        for key in _PLACES if self.per else ():
            if key in given:
                yield InputProblem((key,), f"got {key} with per: region, which gives each region a copy; remove one")

    @property
    def _is_single_cache_server(self) -> bool:
        """Whether it is one cache server without initial data (`sim.systems.stores.placement.RegionalCache`)."""
        return False

    kind: ClassVar[str]
    is_registry: ClassVar[bool] = False
    """Whether the kind is allowed under `registry`."""
    _has_only_inside_clients: ClassVar[bool] = False
    """Whether users outside the system cannot find a service through this registry, as they can through DNS."""
    _holds_data: ClassVar[bool] = False
    """Whether processes have a client for it (`sim.systems.data`)."""
    _packages: ClassVar[tuple[str, ...]] = ()
    """The Python packages that this client needs. A site ships them."""
    _has_client_while_resharded: ClassVar[bool] = True
    """Whether processes can use its client in a run that changes its shards."""
    _reads_last: ClassVar[tuple[str, ...]] = ()
    """The endpoints at which the command of a process gets its value after all other steps."""
    _declared_only: ClassVar[tuple[str, ...]] = ()
    """The endpoints that a process can call only if the `calls` of its service name them."""
    is_store: ClassVar[bool] = False
    """Whether the kind is allowed under `stores`."""
    is_cache: ClassVar[bool] = False
    """Whether calls can cache responses in this store (`cache: {shared: {in: …}}`). See
    `sim.systems.stores.CacheStore`."""
    of_discovery: ClassVar[tuple[str, ...]] = ()
    """Keys that apply only to service discovery, and are rejected under `stores`."""
    _replication_keys: ClassVar[tuple[str, ...]] = ()
    """For a store that has an asynchronous replica by default: the keys by which a scenario chooses its replication."""
    _lacks_fencing_tokens: ClassVar[bool] = False
    """Whether its locks give no token by which a resource could reject a late write."""
    has_locks: ClassVar[bool] = False
    """Whether `lock` steps can take locks in this kind of store. If so, the component that `start` puts into
    `cluster.components` has the attribute `locks` (`sim.systems.registries.locks`)."""
    has_transactions: ClassVar[bool] = False
    """Whether `lock` steps in this kind of store are transactions. If so, its component has the attribute
    `transactions` (`sim.model.steps.transaction`)."""
    keeps_alive: ClassVar[bool] = False
    """Whether a live process keeps renewing its locks, and is notified when it loses one (`HeldLock.lose`)."""
    shortest_lease_s: ClassVar[float] = 0.0
    """Minimum lease of a lock, in seconds."""
    reads_wall_clocks: ClassVar[bool] = False
    """Whether the servers of this kind use their nodes' wall clocks, so that `clock_jump` affects them."""
    checks: ClassVar[tuple[str, ...]] = ()
    """Names of the scenario's `invariants` that can be checked for this kind."""
    has_leader: ClassVar[bool] = False
    """Whether the servers of this registry or store elect a leader that faults can target. If so, the component that
    `start` puts into `cluster.components` has a method `leader()`, which returns an instance's name, or None while
    there is no leader."""
    looks_up_names: ClassVar[bool] = False
    """Whether clients resolve addresses through this registry, so that `dns_outage` affects it."""
    uses_disk: ClassVar[bool] = False
    """Whether the servers of this registry or store flush to their nodes' disks."""
    keeps: ClassVar[str] = "keys"
    """The noun that error messages use for the data in this kind of store, such as `keys`."""
    has_queues: ClassVar[bool] = False
    """Whether this store's endpoints are queues to which steps publish. See `sim.systems.stores.BrokerStore`."""
    is_partitioned: ClassVar[bool] = False
    """Whether this store divides its data into replicated partitions (`sim.systems.roles.Partitioned`)."""
    finds_its_servers: ClassVar[bool] = False
    """Whether this store's own client library selects and connects to a server, so that callers cannot configure
    this."""
    probed_as: ClassVar[str] = ""
    """Text between the registry's name and the service's name in the name of a probe."""

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        for kinds, may_stand in ((REGISTRIES, cls.is_registry), (STORES, cls.is_store)):
            if may_stand and hasattr(cls, "kind"):
                kinds[cls.kind] = cls

    @classmethod
    def names(cls) -> tuple[str, ...]:
        """Return the names by which a scenario can select this kind: `kind`, and `kind@version` for each version."""
        return (cls.kind, *(f"{cls.kind}@{version}" for version in cls.versions if version))

    @classmethod
    def has_role(cls, role: type) -> bool:
        """Return whether this kind of system has a role, which is one of the protocols of `sim.systems.roles`."""
        return bool(getattr(cls, ROLE_FLAGS[role]))

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        """Return the services that this registry or store adds to the model: its servers, then its agents. Raises
        MistakeError or MistakesError."""
        return ()

    def endpoints(self) -> tuple[Endpoint, ...]:
        """Return the endpoints that the scenario's services can call on this registry or store."""
        return ()

    def serving(self, servers: Service) -> Service:
        """Return the `Service` of this store's servers with their callable endpoints added. It is used if the scenario
        calls the store."""
        return replace(servers, endpoints=self.endpoints())

    def adapt_to_calls(self, servers: Service, called: Collection[str]) -> Service:
        """Return the result of `serving`, changed for the endpoints that the scenario calls."""
        return servers

    def adapt_to_caches(self, servers: Service, called: Collection[str], cached: Collection[str]) -> Service:
        """Return the result of `adapt_to_calls`, changed for the `cached` endpoints, whose responses can end up in a
        cache."""
        return servers

    def use(self) -> str:
        """Return an example of a scenario step that uses this store."""
        if self.has_locks:
            return f"lock: {{store: {self.name}, key: orders, steps: [{{cpu: 5ms}}]}}"
        return f"call: {self.name}"

    def objections(self, services: Sequence[Service]) -> Iterator[str]:
        """Yield an error message for each invalid use of this registry or store by the scenario's services."""
        for service in services:
            for lock in lock_steps_in(service.steps):
                if lock.store == self.name and lock.lease_s < self.shortest_lease_s:
                    least, asked = format_duration(self.shortest_lease_s), format_duration(lock.lease_s)
                    use = "to elect its leader" if isinstance(lock, Leads) else f"in its lock {lock.key}"
                    text = f"{service.name} asks for a lease of {asked} {use}"
                    yield f"{text}; must be at least {least}, as {self.kind} demands"

    def start(self, cluster: "Cluster") -> None:
        """Start the daemons of this registry or store, before time 0."""

    def probes(self, scope: RegistryScope, services: tuple[Service, ...]) -> tuple[Probe, ...]:
        """Return the health check requests that this registry's daemons may send (`Daemon.probe`). `services` are the
        services that the registry added to the model."""
        return ()

    def probes_from(
        self, scope: RegistryScope, client: Service, timeout_s: float, endpoint: str | None = None
    ) -> tuple[Probe, ...]:
        """Return a probe from the instances of `client` to each registered service."""
        policy = CallPolicy(BalancerChoice("round_robin"), timeout_s)
        return tuple(
            Probe(self.probe_name(name), client.name, name, endpoint or scope.health_endpoint(name), policy)
            for name in self.registered
        )

    def parties(self, cluster: Cluster) -> Iterator[RegistryUser]:
        """Yield the processes that are registered, or that call registered services."""
        members = {service: tuple(cluster.instances_of(service)) for service in self.registered}
        services = {instance: service for service, names in members.items() for instance in names}
        called: dict[str, dict[str, tuple[str, ...]]] = {instance: {} for instance in services}
        for service, instances in members.items():
            for host in cluster.clients_of(service):
                called.setdefault(host, {})[service] = instances
        for host, callees in called.items():
            yield RegistryUser(host, services.get(host), callees)

    def probe_name(self, service: str) -> str:
        return f"{self.name}: {self.probed_as}{service}"
