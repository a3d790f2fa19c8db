"""The state that all stages share while they translate a model into the kernel's tables."""

__lazy_modules__ = ["sim.engine.effects.tables"]

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

from sim.core.distributions import Distribution, DistributionTable
from sim.core.names import BacklogName, CallerName, CallName, Endpoint
from sim.engine.effects.tables import EffectTables
from sim.engine.lowering.brokers import go_channels_of
from sim.engine.lowering.filters import RecordTemplate
from sim.engine.tables.devices import check_table_capacity as _check
from sim.engine.tables.lowered import CallEdge
from sim.kernel.rpc.hooked import HookPlugin
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import new_state
from sim.model import BalancerChoice, CallPolicy, Ideal, Mirror, Model, Service, Transport, services
from sim.model.balancing.policy import POLICIES, Policy
from sim.model.default_health import DEFAULT_HEALTH, services_with_default_health
from sim.model.messaging import Consumption
from sim.model.steps.program import StepProgramBuilder


class TableBuilderState:
    """The tables under construction, and the rows that have been assigned to names so far."""

    def __init__(self, model: Model, replication: int) -> None:
        self.model = model
        self.replication = replication
        self.state = new_state()
        self.distributions = DistributionTable()
        self.program = StepProgramBuilder(self)
        self.effects = EffectTables(self.state, model) if model.effects else None
        self.edges: list[CallEdge] = []
        self.edge_rows: dict[str, dict[str, int]] = {}
        self.behaviours: list[tuple[Any, list[int]]] = []
        self.cells: dict[str, list[RecordTemplate]] = {}
        self.shared_cells: dict[tuple[str, str], int] = {}
        self.limits = 0
        self.limit_cells: dict[str, int] = {}
        self.entries: dict[tuple[str, str], int] = {}
        self.costed_entries: dict[tuple[str, str, int], int] = {}
        """The first program row of the calls with `server_cpu`, by service, endpoint and `cost_key`."""
        self.version_entries: dict[int, list[int]] = {}
        self.zone = {name: row for row, name in enumerate(self._site_names())}
        self.node_row = {node.name: row for row, node in enumerate(model.nodes)}
        self.service_row = {service.name: row for row, service in enumerate(model.services)}
        self.instances = [pair for service in model.services for pair in service.versioned_instances]
        self.spare = {instance.name for service in model.services for instance in service.spare}
        self.instance_row = {instance.name: row for row, (_, instance) in enumerate(self.instances)}
        self.disk_row: dict[str, int] = {}
        self.queue_row: dict[str, int] = {}
        self.deliveries: dict[str, list[int]] = {}
        self.first_instance: dict[str, int] = {}
        self.endpoint_rows: list[tuple[str, str]] = []
        self.channel_of: dict[str, dict[tuple[str, str, str, int, bool, str], int]] = {}
        self.balances: dict[str, list[tuple[str, BalancerChoice, int, bool]]] = {}
        self.views = {(s.name, e.name): f"{s.name}/{e.role}" for s in model.services for e in s.endpoints if e.role}
        self.brokers = {service.name for service in model.services if service.broker is not None}
        """The brokers, which do no service discovery: consumers connect to them."""
        self.followed: dict[str, list[str]] = {}
        """For each client, the name of the published server list (view) that each of its balancer channels uses, or an
        empty string."""
        self.probe_row: dict[str, int] = {}
        self._default_health = services_with_default_health(model)
        self.policy_row: dict[type[Policy], int] = {}
        self.templates: dict[tuple[str, str, str], RecordTemplate] = {}
        self._policy_texts: dict[int, tuple[CallPolicy, str]] = {}
        self.timers: dict[float, int] = {}
        self.drifts = list(dict.fromkeys([0.0, *(node.clock.drift for node in model.nodes if node.clock is not None)]))
        self.state.drifts = len(self.drifts) > 1
        self.transport_row: dict[Transport, int] = {Ideal(): 0}
        self.pools = self.named_keys = 0
        self.other_groups = len(model.sources)

    def _site_names(self) -> list[str]:
        named = [node.site for node in self.model.nodes] + [site for s in self.model.sources for site in s.sites]
        named += [zone for pair in self.model.network.links for zone in pair]
        return sorted(set(named))

    def _served_endpoints(self, version: Service) -> tuple[services.Endpoint, ...]:
        """Return the endpoints of a service's version, followed by the one for default probes if it gets any."""
        return (*version.endpoints, DEFAULT_HEALTH) if version.name in self._default_health else version.endpoints

    # The interface that `StepProgramBuilder` uses

    def distribution(self, distribution: Distribution) -> int:
        return self.distributions.add(distribution)

    def edge(self, call: Any, caller: str, **cached: Any) -> int:
        name = CallerName(*Endpoint.parse(caller))
        # The same call in the branches of several regions is one edge.
        policy = replace(call.policy, from_region="") if call.policy.from_region else call.policy
        return self._edge_row(CallEdge(name, call.service, call.endpoint, policy, "", NONE, **cached), name.client)

    def cell(self, kind: type[HookPlugin], params: Mapping[str, Any], service: str = "") -> int:
        service = service or Endpoint.parse(self.program.endpoint).service
        templates = self.cells.setdefault(service, [])
        record = getattr(kind, "record", "")
        if record and (service, record) in self.shared_cells:
            return self.shared_cells[service, record]
        templates.append(RecordTemplate.allocate(self.state, kind, params, 1))
        if record:
            self.shared_cells[service, record] = len(templates) - 1
        return len(templates) - 1

    def queue(self, endpoint: str, edges: Sequence[int]) -> int:
        self.deliveries[endpoint] = list(edges)
        return self._first_backlogs[endpoint]

    @cached_property
    def _first_backlogs(self) -> dict[str, int]:
        """The position of each queue's first backlog in `queue_row`."""
        first: dict[str, int] = {}
        for position, name in enumerate(self.queue_row):
            first.setdefault(str(BacklogName.parse(name).queue), position)
        return first

    def delivery_edges(self, service: Service, consumed: Consumption) -> list[int]:
        """Return the edge along which a service gets each kind of job of a queue."""
        rows = self.deliveries[str(Endpoint(consumed.broker, consumed.queue))]
        by_endpoint = {self.edges[row].endpoint: row for row in rows if self.edges[row].service == service.name}
        return [by_endpoint[endpoint] for endpoint in consumed.endpoints]

    def instance_regions(self, service: str) -> list[str]:
        return list(self.model.instance_regions(service).values())

    def go_channel(self, service: str, channel: str) -> int:
        return go_channels_of(self.model.services[self.service_row[service]]).index(channel)

    def behaviour(self, handler: Any, entries: Sequence[int]) -> int:
        self.behaviours.append((handler, list(entries)))
        return len(self.behaviours) - 1

    def _edge_row(self, edge: CallEdge, client: str) -> int:
        about = None if edge.about == NONE else self.edges[edge.about].callee_endpoint
        if edge.block_bytes:
            about = Endpoint(edge.caller.client, edge.caller.handler)
        call = CallName(edge.caller, edge.callee_endpoint, about)
        twins = self.edge_rows.setdefault(str(call), {})
        if id(edge.policy) not in self._policy_texts:
            self._policy_texts[id(edge.policy)] = edge.policy, repr(edge.policy)
        policy = self._policy_texts[id(edge.policy)][1] + repr(
            (edge.about, edge.ttl_s, edge.protection, edge.block_bytes)
        )
        if policy in twins:
            return twins[policy]
        edge.name = str(call._replace(twin=len(twins) + 1))
        twins[policy] = len(self.edges)
        edge.client = client
        view = self.views.get((edge.service, edge.endpoint), edge.service)
        looks_up = not edge.probe_name and client not in self.brokers
        edge.channel = self._channel_ordinal(
            client, edge.service, edge.policy, edge.probe_name, view if looks_up else ""
        )
        self.edges.append(edge)
        row = len(self.edges) - 1
        if edge.policy.mirror is not None:
            self._mirror_edges(edge, edge.policy.mirror)
        return row

    def _mirror_edges(self, edge: CallEdge, mirror: Mirror) -> list[int]:
        """Return the rows of the call edges that carry the mirrored copies of an edge's calls, one for each shard."""
        edges = (CallEdge(edge.caller, part.service, part.endpoint, part.policy, "", NONE) for part in mirror.parts)
        return [self._edge_row(one, edge.client) for one in edges]

    def _channel_ordinal(self, client: str, service: str, policy: CallPolicy, probe: str, view: str) -> int:
        """Return the index of the channel (load balancer and connections) from a client to a service. Health probes
        have separate channels."""
        known = self.channel_of.setdefault(client, {})
        balance, transport = effective_balancer(policy), self._transport_row(policy.transport)
        params, by_connection = repr(sorted(balance.params.items())), policy.by_connection
        key = (service, balance.policy, params, transport, by_connection, probe or view)
        if key not in known:
            known[key] = len(known)
            self.followed.setdefault(client, []).append(view)
            self.balances.setdefault(client, []).append((service, balance, transport, by_connection))
        return known[key]

    def _transport_row(self, transport: Transport) -> int:
        row = self.transport_row.setdefault(transport, len(self.transport_row))
        _check("transport", row + 1)
        return row

    def _iter_callers(self) -> Iterator[tuple[str, str, Any]]:
        """Yield each caller as (its name, the service or `source:NAME` traffic class whose call edges it uses, its
        table row)."""
        for row, (service, instance) in enumerate(self.instances):
            yield instance.name, service.name, self.state["instance"][row]
        for row, (group, number) in enumerate(self.model.client_groups):
            yield group.name, f"source:{self.model.sources[number].name}", self.state["source"][row]


def effective_balancer(policy: CallPolicy) -> BalancerChoice:
    """Return the effective balancer: one that picks per connection counts connections instead of requests."""
    other = POLICIES[policy.balance.policy].by_connection if policy.by_connection else ""
    return BalancerChoice(other, {"weights": policy.balance.params.get("weights", 1.0)}) if other else policy.balance


def fill_row(row: Any, **fields: Any) -> None:
    """Set the given fields of a row of a kernel table."""
    for name, value in fields.items():
        row[name] = value
