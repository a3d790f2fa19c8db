"""Write the client-side policies of calls (filters, such as retries) into the kernel's tables, with each server's
locality relative to its clients."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from sim.engine.tables.call_filters import resolve_call_filters, worker_cpu_shares, zone_shares
from sim.engine.tables.devices import check_table_capacity, store_in_arena
from sim.engine.tables.lowered import CallEdge
from sim.kernel.rpc.filters import (
    ADMITS,
    ANOTHER,
    COPIES,
    FOLLOWS,
    HEDGES,
    HIDES,
    KEEPS_SLOT,
    KEYED,
    LOCALITY,
    ONCE,
    OUTER_SUBSET,
    PLACES,
    REPEATS,
    STICKS,
    TIES,
    UNTRIED,
)
from sim.kernel.rpc.hooked import HookPlugin, compiled_hook_addresses
from sim.kernel.rpc.same_server import SAME_SERVER
from sim.kernel.state.codes import NONE
from sim.model import Model, Node, distinct_zones
from sim.model.balancing.policy import POLICIES
from sim.model.filters.kubernetes import ZONES
from sim.model.policies.retry_servers import effective_retry_server

HOOK_BITS = {
    "admit": ADMITS,
    "candidates": HIDES,
    "_cache_key": HIDES,
    "admit_to": PLACES,
    "next_attempt": REPEATS,
    "may_copy": COPIES,
    "on_send": FOLLOWS,
    "on_response": FOLLOWS,
}
RETRY_SERVER_BITS = {"any": 0, "another": ANOTHER, "untried": UNTRIED, "once": ONCE, "same": SAME_SERVER}
"""The flag bits that tell the kernel which servers a retry may use, for each value of `RetryFilter.server`."""
_ROLES = {"locality": LOCALITY, "subset": OUTER_SUBSET}
"""The kernel's `filter.role` by stage, in a call policy that has `locality`."""
LOCATED = "level", "zone", "cluster_zone"
"""The fields of a filter's server records that hold the server's locality
(`ServerLocalities.server_locality_field`)."""
REGION_LEVEL = "level by region"
"""Stands for the field `level` in a filter that treats all zones of the client's region as the first level."""
SHARES = "cpu", "callers"
"""Names of the fields in a call filter's per-client state that hold each zone's share of the CPU or of the callers. The
client's own zone number precedes the shares."""
OWN_ZONE, OWN_REGION, ELSEWHERE, RESERVE = range(4)
ZoneAndRegion = tuple[str | None, str | None]
"""A zone and a region."""


class ServerLocalities:
    """The location (zone and region) of each service's instances, as seen by each client."""

    def __init__(self, model: Model) -> None:
        nodes = {node.name: node for node in model.nodes}
        self.templates: dict[Any, RecordTemplate] = {}
        """Initial states by viewpoint. Clients that share one also share the kernel's cached server lists."""
        self.zones = distinct_zones(model.nodes)
        self._cpu = worker_cpu_shares(model)
        places = {node.name: (node.zone, node.region) for node in model.nodes}
        site_places = {site: places[node.name] for node in model.nodes for site in (node.zone, node.site)}
        instances = {service.name: service.all_instances for service in model.services}
        self._servers = {name: [nodes[i.node] for i in group] for name, group in instances.items()}
        self._places: dict[str, ZoneAndRegion] = {i.name: places[i.node] for group in instances.values() for i in group}
        self._callers: dict[str, np.ndarray] = {}
        for service in model.services:
            shares = zone_shares(self.zones, [nodes[i.node] for i in service.instances], [1] * len(service.instances))
            self._callers |= {i.name: shares for i in service.all_instances}
        for group, _ in model.client_groups:
            self._places[group.name] = (
                (None, group.region)
                if group.region
                else site_places.get(group.from_site or group.site or "", (None, None))
            )

    def viewpoint(self, client: str) -> tuple[ZoneAndRegion, bytes]:
        """Return a value that is equal for clients that see the same localities."""
        return self._places[client], self._callers.get(client, np.zeros(0)).tobytes()

    def cluster_zone_shares(self, client: str, field: str) -> np.ndarray:
        """Return a client's zone number (-1 for none), followed by each zone's share of the workers' CPU (`cpu`) or
        of the instances of the client's service (`callers`; all 0 for a source)."""
        zone, _ = self._places[client]
        home = self.zones.index(zone) if zone in self.zones else NONE
        shares = self._callers.get(client, np.zeros(ZONES)) if field == "callers" else self._cpu
        return np.append(np.int64(home), shares.view(np.int64))

    def server_locality_field(self, client: str, service: str, field: str) -> np.ndarray:
        """Return one field for each instance of a service: its locality `level` as the client sees it, its `zone`
        number among the service's zones, or its `cluster_zone` number among all zones."""
        if field == "cluster_zone":
            return np.array([self.zones.index(node.zone) for node in self._servers[service]])
        if field == "zone":
            return np.array(
                [distinct_zones(self._servers[service]).index(node.zone) for node in self._servers[service]]
            )
        zone, region = self._places[client]

        def level(node: Node) -> int:
            if node.reserve:
                return RESERVE
            if node.zone == zone and field != REGION_LEVEL:
                return OWN_ZONE
            return OWN_REGION if region is not None and node.region == region else ELSEWHERE

        return np.array([level(node) for node in self._servers[service]])


class RecordTemplate(NamedTuple):
    """The location and size of the initial state of a load balancer, call filter, limit or step in the kernel's memory
    pool (the arena)."""

    start: int
    client_words: int
    server_count: int
    words: int
    service: str = ""
    located: str = ""
    """Name of the field in the per-server state that holds the server's locality (one of `LOCATED`), or empty if there
    is none."""
    shares: str = ""
    """Name of the field in the per-client state that holds each zone's share of CPU or callers (one of `SHARES`), or
    empty if there is none."""
    is_common: bool = False
    """Whether clients use the template itself instead of a copy."""

    @classmethod
    def allocate(
        cls, S: Any, kind: type[HookPlugin], params: Mapping[str, Any], server_count: int, service: str = ""
    ) -> RecordTemplate:
        image = kind.image(params, server_count)
        located = next((field for field in LOCATED if field in kind.server_state), "")
        located = REGION_LEVEL if getattr(kind, "_ignores_zones", False) else located
        shares = next((field for field in SHARES if located == "cluster_zone" and field in kind.client_state), "")
        words = kind.client_type().itemsize // 8
        return cls(store_in_arena(S, image), words, server_count, image.size, service, located, shares)

    def localized_for_client(self, S: Any, client: str, localities: ServerLocalities) -> RecordTemplate:
        """Return a copy of this initial state in which each server's locality is filled in relative to one client."""
        if not self.located or not self.server_count:
            return self
        key = self, localities.viewpoint(client)
        if key not in localities.templates:
            localities.templates[key] = self._localize(S, client, localities)
        return localities.templates[key]

    def _localize(self, S: Any, client: str, localities: ServerLocalities) -> RecordTemplate:
        image = S.arena[self.start : self.start + self.words].copy()
        width = (self.words - self.client_words) // self.server_count
        image[self.client_words :: width] = localities.server_locality_field(client, self.service, self.located)
        if self.shares:
            own = localities.cluster_zone_shares(client, self.shares)
            image[: len(own)] = own
        return self._replace(start=store_in_arena(S, image))


CallerRow = tuple[str, str, Any]
"""A caller as (its name, the service or traffic class whose call edges it uses, its row in the kernel's table)."""


def lower_filters(
    S: Any,
    edges: Sequence[CallEdge],
    hosts: Iterable[CallerRow],
    rows: Mapping[str, int],
    needed: dict[str, list[RecordTemplate]],
    model: Model,
) -> None:
    """Write the call filters (such as retries) of all call edges into the kernel's tables, and allocate their state.
    `rows` has the service rows by name, and `needed` the state cells that each client's steps already use."""
    first, common = 0, dict[Any, int]()
    with_canaries = {service.name for service in model.services if service.has_canaries}
    for row, edge in enumerate(edges):
        templates = needed.setdefault(edge.client, [])
        uses, to = resolve_call_filters(edge.policy, edge.service in with_canaries), S.edge[row]
        to["filters"], to["filter_count"], to["client_queue"] = first, len(uses), NONE
        check_table_capacity("edge", first + len(uses))
        balancer = POLICIES[edge.policy.balance.policy]
        to["hooks"] |= KEYED if balancer.goes_by_key() else 0
        to["hooks"] |= KEEPS_SLOT if edge.policy.keeps_slot else 0
        if edge.policy.retry:
            server = effective_retry_server(edge.policy.retry.server, edge.policy.balance.policy)
            to["hooks"] |= RETRY_SERVER_BITS[server]
        for kind, params in uses:
            to["hooks"] |= (HEDGES if kind.hedges else 0) | (TIES if kind.ties else 0)
            to["hooks"] |= STICKS if kind.stage == "stick" else 0
            S.ties |= kind.ties
            for hook, address in compiled_hook_addresses(kind).items():
                S.filter[first][hook] = address
                to["hooks"] |= HOOK_BITS[hook] if address else 0
            shared_by = (edge.client, edge.service, kind, repr(params)) if kind.is_shared else (row, first)
            cell = common.setdefault(shared_by, len(templates))
            if cell == len(templates):
                templates.append(
                    RecordTemplate.allocate(
                        S, kind, params, int(S.service[rows[edge.service]].instance_count), edge.service
                    )._replace(is_common=kind._is_stateless and sum(bool(other.candidates) for other, _ in uses) == 1)
                )
            S.filter[first]["cell"] = cell
            S.filter[first]["role"] = _ROLES.get(kind.stage, 0) if "locality" in edge.policy.filters else 0
            if kind.queues:
                to["client_queue"] = cell
            first += 1
    used, localities = 0, ServerLocalities(model)
    for name, client, host in hosts:
        host["cells"] = used
        for shared in needed.get(client, ()):
            template = shared.localized_for_client(S, name, localities)
            check_table_capacity("cell", used + 1)
            image = S.arena[template.start : template.start + template.words]
            own = template.start if template.is_common else store_in_arena(S, image.copy())
            records = own, own + template.client_words, template.server_count, template.start, template.words
            S.cell[used] = (*records, NONE, NONE, 0, 0, 0)
            used += 1
    for service, row in rows.items():
        S.service[row].cell_count = len(needed.get(service, ()))
