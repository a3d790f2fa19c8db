"""The kernel's tables for one replication, with the names of their rows."""

__lazy_modules__ = ["sim.engine.tables.subnets"]

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

import numpy as np

from sim.core.compiled.addresses import release_addresses
from sim.core.distributions import Distribution, DistributionTable
from sim.core.names import CallerName, Endpoint
from sim.engine.tables.columns import Columns
from sim.engine.tables.devices import check_table_capacity
from sim.engine.tables.network import LinkTables
from sim.engine.tables.subnets import add_subnets
from sim.kernel.links.entry import LINKS_UNIT, handle_link_operation
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import set_array
from sim.kernel.state.metric_tables import SIGNAL
from sim.kernel.state.tables import NODES, annex
from sim.kernel.transport.entry import TRANSPORT_UNIT, handle_transport_operation
from sim.model import CallPolicy, ClientGroup, Model, Service
from sim.model.messaging import BrokerRules
from sim.model.policies.cache_protection import CacheProtection
from sim.model.steps.lock import lock_steps_in
from sim.model.steps.step import Step, calls_in


@dataclass
class CallEdge:
    """An edge of the call graph: the calls from one endpoint or traffic class to one endpoint, under one call
    policy."""

    caller: CallerName
    service: str
    endpoint: str
    policy: CallPolicy
    name: str
    channel: int
    slo_s: float = float("inf")
    is_root: bool = False
    client: str = ""
    """Name of the caller on this edge: a service, or `source:NAME`."""
    counts: str = ""
    """What this edge counts if it carries no calls: `done` for end-to-end completions, `queue` for a queue's
    messages, `delivery` for their end-to-end latency, or `flow` for that of a channel's or an outbox's items."""
    about: int = NONE
    """For a call to a shared cache: the edge whose responses are cached."""
    asks: bool = False
    """For a call to a shared cache: True for a read, False for a write."""
    ttl_s: float = float("inf")
    """The time to live of a cached response."""
    protection: CacheProtection | None = None
    """For a call to a shared cache: the protection against stampedes."""
    block_bytes: float = 0.0
    """For a call of a cached block: the size of an entry. The block's read and write are both about the write."""

    flow: str = ""
    """The name of the flow of background work that this edge counts, if any."""

    @property
    def callee_endpoint(self) -> Endpoint:
        return Endpoint(self.service, self.endpoint)

    @property
    def probe_name(self) -> str:
        """The name of the control-plane probe that uses this edge, if any."""
        return self.caller.probe


@dataclass
class KernelTables:
    """The kernel's tables for one replication, with the names of their rows."""

    state: Any
    """The kernel's state as a record."""
    entry: Any
    """The kernel's state, in the form in which it is passed to the compiled entry points."""
    distributions: DistributionTable
    data: np.ndarray
    bins: np.ndarray
    kept: tuple[np.ndarray, ...]
    """Arrays that the state points to: cache entries and buckets, load reports, and lookup tables."""
    model: Model
    replication: int
    sites: dict[str, int]
    edges: list[CallEdge]
    endpoint_rows: list[tuple[str, str]]
    """The (instance, "service.endpoint") of each server-side statistics row, in order. The statistics rows of the edges
    come after these."""
    instance_row: dict[str, int]
    node_row: dict[str, int]
    disk_row: dict[str, int]
    """Row of each node's disk in the kernel's instance table, by node name."""
    behaviours: list[tuple[Any, list[int]]]
    """The generator function of each user-written handler, with the program rows of the calls that it may make."""
    policies: list[str]
    clients: dict[str, dict[str, list[int]]]
    """The load balancers (channels) that follow service discovery's server list, by client (an instance, or
    `source:NAME`) and service."""
    probe_row: dict[str, int]
    """Row of each probe in the kernel's edge table, by probe name."""
    queue_row: dict[str, int]
    """Row in the kernel's instance table that counts the messages of each queue, by `broker.queue`."""
    broker_tables: dict[str, Any]
    """Each broker's own tables, by broker name."""
    wires: LinkTables | None = None
    """The link tables, or None if messages only have a latency."""
    has_windows: bool = False
    """Whether a message can be larger than its first window."""
    default_health: set[str] = field(default_factory=set)
    """The services whose instances have one more statistics row than endpoints, for default probes."""
    version_entries: dict[int, list[int]] = field(default_factory=dict)
    """The program row of each endpoint in a version of a service, by the `id` of that version."""
    program_steps: dict[int, Step | None] = field(default_factory=dict)
    """The step to which each program row belongs."""

    def __post_init__(self) -> None:
        """Cache NumPy views of the state fields that the control plane reads often. Reading a record's field directly
        takes thirty times as long."""
        state = np.asarray(self.state)
        self.now: Any = state["now"]
        self.recalled: Any = state["recalled"]
        self.signals: Any = state["outbox"].view(np.int32).reshape(-1, len(SIGNAL.names or ()))
        self.tasks: Any = state["task"]
        self.steps: Any = state["step"]
        self.replicas: Any = state["replica"]
        self.epochs: Any = state["epoch"]

    @cached_property
    def columns(self) -> Any:
        return Columns(self.state)

    @cached_property
    def client_groups(self) -> list[tuple[ClientGroup, int]]:
        """The client group of each row in the kernel's traffic table, with the index of its traffic class in the
        model."""
        return self.model.client_groups

    @cached_property
    def location_rows(self) -> dict[str, int]:
        """The kernel's index of each location that sends messages: nodes by name, and traffic classes as
        `source:NAME`."""
        return self.node_row | {group.name: NODES + row for row, (group, _) in enumerate(self.client_groups)}

    @cached_property
    def services(self) -> dict[str, Service]:
        """The model's services by name."""
        return {service.name: service for service in self.model.services}

    @cached_property
    def clients_by_callee(self) -> dict[str, list[str]]:
        """For each called service, its callers among `clients`."""
        found: dict[str, list[str]] = {}
        unused = set(self._copies_of_other_regions()) if self.model.regional_copies else set()
        for client, callees in self.clients.items():
            for callee in (view for view in callees if (client, view.partition("/")[0]) not in unused):
                found.setdefault(callee, []).append(client)
        return found

    def _copies_of_other_regions(self) -> Iterator[tuple[str, str]]:
        """Yield each instance with each callee that only its service's instances in other regions call."""
        for service in self.model.services:
            calling: dict[str, set[str]] = {}
            for call in calls_in(service.steps):
                calling.setdefault(call.service, set()).add(call.policy.from_region)
            regional = {callee: regions for callee, regions in calling.items() if "" not in regions}
            for name, region in self.model.instance_regions(service.name).items() if regional else ():
                yield from ((name, callee) for callee, regions in regional.items() if region not in regions)

    @cached_property
    def lock_users(self) -> dict[str, list[Service]]:
        """For each store, the services that take locks in it or elect a leader with it."""
        found: dict[str, list[Service]] = {}
        for service in self.model.services:
            for store in {lock.store for lock in lock_steps_in(service.steps)}:
                found.setdefault(store, []).append(service)
        return found

    @cached_property
    def reserve_instances(self) -> frozenset[str]:
        """Names of the reserve instances, which get requests only while no other instance is healthy."""
        nodes = {node.name for node in self.model.nodes if node.reserve}
        return frozenset(i.name for service in self.model.services for i in service.all_instances if i.node in nodes)

    @cached_property
    def caller_rows(self) -> dict[str, dict[str, Any]]:
        """The kernel's row of each instance of a service, and of each client group of a `source:NAME`, by name."""
        instances, sources = self.state["instance"], self.model.sources
        rows = {
            service.name: {one.name: instances[self.instance_row[one.name]] for one in service.all_instances}
            for service in self.model.services
        }
        for row, (group, number) in enumerate(self.client_groups):
            rows.setdefault(f"source:{sources[number].name}", {})[group.name] = self.state["source"][row]
        return rows

    @cached_property
    def callees_with_locality(self) -> dict[str, set[str]]:
        """By client, the services that it calls with a `locality` policy."""
        return self._callees_with_filter_stages("locality")

    @cached_property
    def callees_with_server_filters(self) -> dict[str, set[str]]:
        """For each client, the called services whose full server list is needed by its call filters other than
        `locality`."""
        return self._callees_with_filter_stages("eject", "subset", "filters")

    @cached_property
    def callees_with_subsets(self) -> set[str]:
        """The services of which some client uses only a subset."""
        return set[str]().union(*self._callees_with_filter_stages("subset").values())

    def _callees_with_filter_stages(self, *stages: str) -> dict[str, set[str]]:
        called: dict[str, set[str]] = {}
        for edge in self.edges:
            if any(map(edge.policy.filters.get, stages)):
                called.setdefault(edge.client, set()).add(edge.service)
        services = {service.name: service.all_instances for service in self.model.services if service.name in called}
        found = {instance.name: called[name] for name, group in services.items() for instance in group}
        names = {group.name: f"source:{self.model.sources[number].name}" for group, number in self.client_groups}
        return found | {name: called[client] for name, client in names.items() if client in called}

    def call_edges_of_client(self, client: str) -> dict[str, int]:
        """Return the edges of the calls that a service or `source:NAME` makes, by `service.endpoint`."""
        rows = reversed([row for row, edge in enumerate(self.edges) if edge.client == client and not edge.probe_name])
        return {str(self.edges[row].callee_endpoint): row for row in rows}

    def add_distribution(self, distribution: Distribution) -> int:
        """Return the row of a distribution, adding it if it is new."""
        row = self.distributions.add(distribution)
        self.update_distributions()
        return row

    def update_distributions(self) -> None:
        """Copy all distributions into the kernel's tables."""
        rows = self.distributions.rows()
        check_table_capacity("distribution", len(rows))
        self.state.distribution[: len(rows)] = rows
        release_addresses(self.data)
        self.data = self.distributions.data()
        set_array(self.state, "data", self.data)

    def enable_links(self) -> LinkTables:
        """Send all later messages over simulated network links, instead of only delaying them by a latency. Return the
        link tables."""
        wires = LinkTables(self.state, self.model, self.sites, self.distributions)
        add_subnets(annex(self.state)["neighbour"], self.model, self.replication, self.location_rows)
        self.update_distributions()
        self.state.instances += len(wires.stations)
        self.state.transport_unit = TRANSPORT_UNIT.address(handle_transport_operation)
        self.state.network.has_transfers |= self.has_windows
        if wires.stations or self.state.network.has_transfers:
            self.state.links_unit = LINKS_UNIT.address(handle_link_operation)
        self.wires = wires
        return wires

    def broker_rules_and_tables(self, name: str) -> tuple[BrokerRules, Any]:
        """Return a broker's rules and its own tables."""
        rules = self.services[name].broker
        assert rules is not None
        return rules, self.broker_tables[name]

    @cached_property
    def on_release(self) -> list[Callable[[], None]]:
        """The functions that drop components' views of the tables, which would keep the memory in use."""
        return []

    def release_working_memory(self) -> None:
        """Free the arrays that hold no measurements, such as the entries of caches. No event may follow."""
        for drop_views in self.on_release:
            drop_views()
        release_addresses(*self.kept)
        self.kept = ()

    def release_memory(self) -> None:
        """Free the tables' memory now. A run's other objects form reference cycles, and stay until the next garbage
        collection."""
        self.release_working_memory()
        if "columns" in vars(self):
            self.columns.release()
        self.state = self.entry = self.wires = self.now = self.recalled = self.signals = None
        self.tasks = self.steps = self.replicas = self.epochs = None
        release_addresses(self.data, self.bins, *self.broker_tables.values())
        self.data = self.bins = np.empty(0)
        self.broker_tables = {}
