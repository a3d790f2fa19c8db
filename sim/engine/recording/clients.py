"""Set up the kernel's tenants and long-lived connections, and log their availability when the run ends."""

import json
from collections.abc import Iterator, Sequence
from inspect import signature
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.engine.observed.clients import AFFECTED_BELOW, CONNECTED, DOWN_BELOW, TENANTS
from sim.engine.recording.periods import disconnected_seconds
from sim.engine.tables.devices import check_table_capacity
from sim.kernel.clients.entry import CLIENTS_UNIT, handle_client_operation
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex
from sim.model import Source
from sim.model.balancing.policy import POLICIES, Policy

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

SENDER_DRAWS = 20
"""Draws per expected hit in the search for a connection in a message's region. All miss with probability e^-20."""
Span = tuple[float, float]


def _counts_outstanding(policy: type[Policy]) -> bool:
    """Return whether a balancer counts open requests, and would not mistake a closed connection for a measurement."""
    if "outstanding" not in policy.server_state or policy.on_send is None or policy.on_response is None:
        return False
    return {"started", "report"}.isdisjoint(signature(policy.on_response).parameters)


class ClientRecorder:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._tables = cluster, cluster.env.tables
        model, state = self._tables.model, self._tables.state
        state["clients_unit"] = CLIENTS_UNIT.address(handle_client_operation)
        state["session_count"] = state["source"]["users"][: len(model.sources)].sum()
        for row, name in enumerate(self._tables.policies):
            annex(state)["counts_connections"][row] = _counts_outstanding(POLICIES[name])
        self._tenants = 0
        for number, source in enumerate(model.sources):
            self._fill_row(number, source)
        for row, (group, number) in enumerate(self._tables.client_groups):
            self._classes[row] = self._classes[number]
            if (over := self._classes[row]["over"]) != NONE:
                share, users = dict(model.sources[over].regions).get(group.region), state["source"]["users"][over]
                self._classes[row]["sender_draws"] = SENDER_DRAWS * min(1.0 / share, users) if share else 1
                if model.sources[number].is_keyed_by_connection:
                    self._classes[row]["sender_draws"] = 0
        self._spans = list(dict.fromkeys([(model.run.warmup_s, model.run.duration_s), *model.run.spans]))
        self._snapshots: dict[float, tuple[np.ndarray, np.ndarray]] = {}
        for time_s in sorted({time_s for span in self._spans for time_s in span}):
            cluster.env.call_at(time_s, 0, self._snapshot, time_s)
        cluster.on_run_end.append(self._log_counts)

    @property
    def _classes(self) -> Any:
        return annex(self._tables.state)["client_class"]

    def _fill_row(self, number: int, source: Source) -> None:
        row, model = self._classes[number], self._tables.model
        row["number"] = number
        row["over"] = next((n for n, other in enumerate(model.sources) if other.name == source.over), NONE)
        if source.has_tenants and source.keys:
            row["tenants"], row["first_tenant"] = source.keys.keys, self._tenants
            self._tenants += source.keys.keys
            check_table_capacity("tenant", self._tenants)
        if held := source.long_lived:
            row["is_long_lived"] = 1
            route = source.targets[0].service, *held.upstreams
            row["hops"] = len(route)
            row["services"][: len(route)] = list(map([service.name for service in model.services].index, route))
            row["edges"][1 : len(route)] = list(self._upstream_edges(source, route))
            row["initial"], row["factor"], row["longest"] = held.initial_s, held.factor, held.max_s
            row["least"], row["spread"] = held.jitter_range[0], held.jitter_range[1] - held.jitter_range[0]
            row["heartbeat"], row["close_over"] = held.heartbeat_s, held.close_over_s
            self._fill_slots(source, route)

    def _fill_slots(self, source: Source, route: Sequence[str]) -> None:
        """Mark the calls along the route of a class's connections, and set the connection limits of its servers."""
        model, tables = self._tables.model, annex(self._tables.state)
        senders = [f"source:{other.name}" for other in model.sources if source.name in (other.name, other.over)]
        hops = {*pairwise(route), *((sender, route[0]) for sender in senders)}
        for row, edge in enumerate(self._tables.edges):
            tables["is_carrier"][row] |= (edge.client, edge.service) in hops
        for service in (service for service in model.services if service.name in route):
            rows = [self._tables.instance_row[instance.name] for instance in service.all_instances]
            tables["slots"]["limit"][rows] = service.accepting.max_connections or 0

    def _upstream_edges(self, source: Source, route: Sequence[str]) -> Iterator[int]:
        """Yield the call from each service of a route to the next, preferably that of the endpoint which connects."""
        endpoint, edges = source.targets[0].endpoint, self._tables.edges
        for pair in pairwise(route):
            rows = [row for row, edge in enumerate(edges) if (edge.client, edge.service) == pair]
            row = next((row for row in rows if edges[row].caller.handler == endpoint), rows[0])
            endpoint = edges[row].endpoint
            yield row

    def _snapshot(self, time_s: float) -> tuple[np.ndarray, np.ndarray]:
        """Return the tenants' counters and the disconnected client-seconds at a time, which is now at the first
        call."""
        if time_s not in self._snapshots:
            areas = disconnected_seconds(self._tables, time_s)
            self._snapshots[time_s] = annex(self._tables.state)["tenant"][: self._tenants].copy(), areas
        return self._snapshots[time_s]

    def _log_counts(self) -> None:
        for span in self._spans:
            for number, source in enumerate(self._tables.model.sources):
                found = {TENANTS: self._tenant_counts(number, source, span)} if source.has_tenants else {}
                found |= {CONNECTED: self._connection_counts(number, span)} if source.long_lived else {}
                for event, counts in found.items():
                    self._cluster.record("clients", event, source.name, json.dumps({"span": span, **counts}))

    def _tenant_counts(self, number: int, source: Source, span: Span) -> dict[str, float]:
        """Count by the requests that began in the measured interval, or by those that ended in a shorter span."""
        row = self._classes[number]
        own = slice(row["first_tenant"], row["first_tenant"] + row["tenants"])
        tenants = annex(self._tables.state)["tenant"][own]
        requests, good = tenants["offered"], tenants["good"]
        if span != self._spans[0]:
            before, after = (self._snapshot(time_s)[0][own] for time_s in span)
            requests, good = after["ended"] - before["ended"], after["good"] - before["good"]
        return {
            "active": int(np.count_nonzero(requests)),
            "affected": int((good < (source.slo_availability or AFFECTED_BELOW) * requests).sum()),
            "down": int((good < DOWN_BELOW * requests).sum()),
        }

    def _connection_counts(self, number: int, span: Span) -> dict[str, Any]:
        before, after = (self._snapshot(time_s)[1][number] for time_s in span)
        row = self._classes[number]
        return {
            "backend": self._tables.model.services[row["services"][row["hops"] - 1]].name,
            **({"is_backend_named": True} if self._tables.model.sources[number].names_backend else {}),
            "clients": int(self._tables.state["source"]["users"][number]),
            "disconnected": float(after - before) / (span[1] - span[0]),
            **{key: int(row[key]) for key in ("most_disconnected", "broken")},
        }
