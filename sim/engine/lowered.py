"""The kernel's tables for one replication, and what their rows are called."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np

from sim.core.compiled.addresses import release_addresses
from sim.core.distributions import Distribution, DistributionTable
from sim.core.names import CallerName, Endpoint
from sim.engine.devices import check_room
from sim.engine.network import Wires
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import set_array
from sim.kernel.state.metric_tables import SIGNAL
from sim.kernel.state.tables import NODES
from sim.kernel.transport.entry import TRANSPORT_UNIT, handle_transport
from sim.model import CallPolicy, ClientGroup, Model
from sim.model.messaging import BrokerRules


@dataclass
class Edge:
    """An edge under construction: one caller endpoint (or source) to one callee endpoint with one policy."""

    caller: CallerName
    service: str
    endpoint: str
    policy: CallPolicy
    name: str
    channel: int
    slo_s: float = float("inf")
    is_root: bool = False
    client: str = ""
    """The service or `source:NAME` that calls along it."""
    counts: str = ""
    """Nothing goes along it, it only counts: for a scope of this kind (`done`, `queue`) and of its name."""
    about: int = NONE
    """Of a call to a shared cache: the edge whose answers are meant."""
    asks: bool = False
    """Does it ask for one, rather than keep it?"""
    ttl_s: float = float("inf")
    """How long it is to be kept."""

    @property
    def to(self) -> Endpoint:
        return Endpoint(self.service, self.endpoint)

    @property
    def probe(self) -> str:
        """Of the control plane: the probe's name."""
        return self.caller.probe


@dataclass
class Lowered:
    """The kernel's tables for one replication, and what their rows are called."""

    state: Any
    """The kernel's state as a record."""
    entry: Any
    """The state as the kernel's entry points take it."""
    laws: DistributionTable
    data: np.ndarray
    bins: np.ndarray
    kept: tuple[np.ndarray, ...]
    """Arrays that the state refers to: entries and buckets of all caches, what servers report, and lookup tables."""
    model: Model
    replication: int
    sites: dict[str, int]
    edges: list[Edge]
    endpoint_rows: list[tuple[str, str]]
    """(instance, "service.endpoint") of each server-side stat row, in order; edges' stat rows follow."""
    instance_row: dict[str, int]
    node_row: dict[str, int]
    disk_row: dict[str, int]
    """Instance row of each node's disk, by the node's name."""
    behaviours: list[tuple[Any, list[int]]]
    """Generator functions, and the program rows of the calls that each may make."""
    policies: list[str]
    clients: dict[str, dict[str, list[int]]]
    """By client (an instance, or `source:NAME`) and service, the channels whose view follows what it is told."""
    probe_row: dict[str, int]
    """Edges of probes, by name."""
    queue_row: dict[str, int]
    """Instance row that counts the messages of each queue, by `broker.queue`."""
    of_brokers: dict[str, Any]
    """The tables that a broker keeps by itself, by its name."""
    wires: Wires | None = None
    """Where messages take more than their latencies."""

    def __post_init__(self) -> None:
        """Arrays of what the control plane reads all the time: a record's field takes thirty times as long."""
        state = np.asarray(self.state)
        self.now: Any = state["now"]
        self.recalled: Any = state["recalled"]
        self.signals: Any = state["outbox"].view(np.int32).reshape(-1, len(SIGNAL.names or ()))
        self.signal_count: Any = state["outbox_length"]
        self.tasks: Any = state["task"]
        self.steps: Any = state["step"]
        self.replicas: Any = state["replica"]
        self.epochs: Any = state["epoch"]

    @cached_property
    def client_groups(self) -> list[tuple[ClientGroup, int]]:
        """Who the rows of the source table are, and the numbers of their sources in the model."""
        return self.model.client_groups

    @cached_property
    def place_row(self) -> dict[str, int]:
        """What the kernel calls the places between which messages travel: nodes, and sources as `source:NAME`."""
        return self.node_row | {crowd.name: NODES + row for row, (crowd, _) in enumerate(self.client_groups)}

    @cached_property
    def reserve(self) -> frozenset[str]:
        """Instances that are used only while no other is healthy."""
        nodes = {node.name for node in self.model.nodes if node.reserve}
        return frozenset(i.name for service in self.model.services for i in service.all_instances if i.node in nodes)

    @cached_property
    def levelled(self) -> dict[str, set[str]]:
        """By client, services that it calls by levels of distance (`locality`)."""
        return self._called_with("locality")

    @cached_property
    def judged(self) -> dict[str, set[str]]:
        """By client, services whose listed servers its other filters look at."""
        return self._called_with("eject", "subset", "filters")

    def _called_with(self, *stages: str) -> dict[str, set[str]]:
        of: dict[str, set[str]] = {}
        for edge in self.edges:
            if any(map(edge.policy.filters.get, stages)):
                of.setdefault(edge.client, set()).add(edge.service)
        services = {service.name: service.all_instances for service in self.model.services if service.name in of}
        found = {instance.name: of[name] for name, group in services.items() for instance in group}
        names = {crowd.name: f"source:{self.model.sources[number].name}" for crowd, number in self.client_groups}
        return found | {name: of[client] for name, client in names.items() if client in of}

    def calls_of(self, client: str) -> dict[str, int]:
        """The edges of what a service, or `source:NAME`, calls by itself, by `service.endpoint`."""
        rows = reversed([row for row, edge in enumerate(self.edges) if edge.client == client and not edge.probe])
        return {str(self.edges[row].to): row for row in rows}

    def add_law(self, law: Distribution) -> int:
        """The row of a distribution that may not have been known before."""
        row = self.laws.add(law)
        self.renew_laws()
        return row

    def renew_laws(self) -> None:
        """Let the tables have all distributions there are now."""
        rows = self.laws.rows()
        check_room("distribution", len(rows))
        self.state.distribution[: len(rows)] = rows
        release_addresses(self.data)
        self.data = self.laws.data()
        set_array(self.state, "data", self.data)

    def lay_wires(self) -> Wires:
        """From now on messages take the wire."""
        wires = Wires(self.state, self.model, self.sites, self.laws)
        self.renew_laws()
        self.state.instances += len(wires.stations)
        self.state.transport_unit = TRANSPORT_UNIT.address(handle_transport)
        self.wires = wires
        return wires

    def broker(self, name: str) -> tuple[BrokerRules, Any]:
        """Its rules, and its own tables."""
        rules = next(service.broker for service in self.model.services if service.name == name)
        assert rules is not None
        return rules, self.of_brokers[name]

    def release(self) -> None:
        """Give the tables' memory back. A run's objects refer to each other and stay until the garbage collector comes;
        the tables need not, as long as only this object and its wires refer to them."""
        self.state = self.entry = self.wires = self.now = self.recalled = self.signals = self.signal_count = None
        self.tasks = self.steps = self.replicas = self.epochs = None
        release_addresses(self.data, self.bins, *self.kept, *self.of_brokers.values())
        self.data = self.bins = np.empty(0)
        self.kept, self.of_brokers = (), {}
