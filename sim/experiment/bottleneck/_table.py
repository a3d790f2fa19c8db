"""The table of resources: for each one, which flows held it and which waited for it."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.core.names import _FlowName
from sim.core.station_kinds import resource_kind
from sim.experiment._metrics.replications import Replications
from sim.experiment._storage.tables import make_data_frame
from sim.experiment.bottleneck._activity import PROBES, Activity, activities
from sim.experiment.bottleneck._occupancy import Basis, Part, measure_occupancy
from sim.experiment.bottleneck.ranking import stations
from sim.experiment.bottleneck.station import MeasuredStation

if TYPE_CHECKING:
    import pandas as pd

MAJORITY = 0.5
MOSTLY_OWN = 0.99
"""The share of an endpoint's requests from which a flow is taken to be its only one."""
COLUMNS = (
    "variant", "resource", "flow", "kind", "capacity", "utilization", "held", "held_share", "waiting", "wait_mean_s",
    "endpoint", "waits_for", "basis",
)  # fmt: skip


class Share(NamedTuple):
    """The use of a resource by one flow or endpoint, as means over time."""

    held: float
    """The units of the resource that it held."""
    waiting: float
    """Its requests or jobs that waited."""
    arrivals_per_s: float


class Holder(NamedTuple):
    """The endpoint that held most of a resource."""

    endpoint: str
    held: float
    noun: str
    """What its work is called: `requests to api.pay`, `jobs of worker.mail` or `health checks of api`."""
    awaited: str
    """The service whose responses it mostly waited for meanwhile, or ""."""


def majority(amounts: Mapping[str, float]) -> str:
    """Return the name that has more than half of the total, or ""."""
    least = MAJORITY * sum(amounts.values())
    return next((name for name, amount in amounts.items() if amount > least), "")


class ResourceUse:
    """The use of one resource in the period that `activities` weight. Its shares are computed when they are needed."""

    def __init__(self, station: MeasuredStation, activities: Sequence[Activity]) -> None:
        self.station, self._activities = station, activities
        self._by_run = [measure_occupancy(activity, station) for activity in activities]
        self.capacity = sum(one.capacity for one in self._by_run)
        self.held = sum(one.held for one in self._by_run)
        self.waiting = float(np.nansum([one.waiting for one in self._by_run]))
        self.basis: Basis = self._by_run[0].basis if self._by_run else "apportioned"

    @property
    def utilization(self) -> float:
        if self.station.kind == "queue" and self.station.skew:  # the idle consumers cannot help the busiest one
            return self.station.busy
        return min(self.held / self.capacity, 1.0) if self.capacity > 0.0 else 0.0

    @cached_property
    def _parts(self) -> list[Part]:
        return [part for one in self._by_run for part in one.parts()]

    @cached_property
    def by_flow(self) -> dict[str, Share]:
        return _summed((flow, share, part) for part in self._parts for flow, share in part.flows.items())

    @cached_property
    def by_endpoint(self) -> dict[str, Share]:
        return _summed((part.endpoint, 1.0, part) for part in self._parts)

    def is_job(self, flow: str) -> bool:
        return flow in self._job_flows

    @cached_property
    def _job_flows(self) -> set[str]:
        return {str(name) for activity in self._activities[:1] for name in activity.job_flows}

    def is_probe(self, flow: str) -> bool:
        """Return whether the control plane sends a flow, and not a traffic class that has the same name."""
        is_declared = any(("request", flow) in activity.run.scope_of for activity in self._activities[:1])
        return flow.startswith(f"{PROBES} → ") and not is_declared

    @cached_property
    def holder(self) -> Holder | None:
        """The endpoint that held more than half of the units in use, if there is one."""
        if not (endpoint := majority({name: share.held for name, share in self.by_endpoint.items()})):
            return None
        own = [part for part in self._parts if part.endpoint == endpoint]
        flows = _summed((flow, share, part) for part in own for flow, share in part.flows.items())
        flow, noun = majority({name: share.held for name, share in flows.items()}), f"requests to {endpoint}"
        if self.is_probe(flow):
            probed = _FlowName.parse(flow).handlers[0]
            noun = f"health checks of {probed.service}" if self._is_health_check(probed.service) else noun
        elif self.is_job(flow) and endpoint in map(str, _FlowName.parse(flow).handlers):
            noun = f"jobs of {endpoint}"
        held = self.by_endpoint[endpoint].held
        return Holder(endpoint, held, noun, self.awaited(endpoint))

    def _is_health_check(self, service: str) -> bool:
        """Return whether the probes of a service come from outside it, unlike the copies between its shards."""
        probes = (one.name.caller for one in self._activities[0].calls_to(service) if one.name.caller.probe)
        shards = self._activities[0].outline._copying_shards
        return not any(caller.client == service or caller.client in shards for caller in probes)

    def awaited(self, endpoint: str) -> str:
        """Return the service that an endpoint waited for during most of the time in which it held the resource."""
        if not resource_kind(self.station.kind).is_held or not self.station.services:
            return ""
        calls = defaultdict[str, float](float)
        for activity in self._activities:
            for service, in_flight in activity.awaited(endpoint).items():
                calls[service] += activity.mean(in_flight)
        owner = self.station.services[0]
        is_transaction = any(one.is_session and one.handler == endpoint for one in self._activities[0].calls_to(owner))
        if is_transaction:  # its calls to the database include those that still wait for a connection or a lock
            calls.pop(owner, None)
        elif self.station.kind == "pool":
            return owner
        service = majority(calls)
        return service if service and calls[service] > MAJORITY * self.by_endpoint[endpoint].held else ""

    def basis_of(self, flow: str) -> Basis:
        """Return how a flow's share is known. Flows that meet in one endpoint share it by their number of requests."""
        is_divided = any(0.0 < part.flows.get(flow, 0.0) < MOSTLY_OWN for part in self._parts if part.held)
        return "apportioned" if is_divided else self.basis

    def main_endpoint(self, flow: str) -> str:
        """Return the endpoint in which a flow held most of its share."""
        own = _summed((part.endpoint, part.flows[flow], part) for part in self._parts if flow in part.flows)
        return max(own, key=own.__getitem__)


def _summed(parts: Iterable[tuple[str, float, Part]]) -> dict[str, Share]:
    """Add up shares of parts by a name. The largest holder comes first."""
    totals = defaultdict[str, np.ndarray](lambda: np.zeros(3))
    for name, share, part in parts:
        totals[name] += share * np.array([part.held, part.waiting, part.arrivals_per_s])
    return {name: Share(*each.tolist()) for name, each in sorted(totals.items(), key=lambda item: -item[1][0])}


def resource_uses(results: Replications, variant: str) -> list[ResourceUse]:
    """Return the use of each resource in the whole measured time, the busiest first."""
    measured = activities(results.of(variant), results.models[variant])
    found = [ResourceUse(station, measured) for station in stations(results, variant, whole_run=True)]
    return sorted(found, key=lambda use: -use.utilization)


def resources_table(results: Replications) -> pd.DataFrame:
    """Implement `Results.resources`."""
    rows = []
    for variant in results.variants:
        for use in resource_uses(results, variant):
            resource = use.station.kind, use.capacity, use.utilization
            for flow, share in use.by_flow.items():
                endpoint = use.main_endpoint(flow)
                wait_s = share.waiting / share.arrivals_per_s if share.arrivals_per_s else math.nan
                own = share.held, share.held / use.held if use.held else math.nan, share.waiting, wait_s
                holding = endpoint, use.awaited(endpoint), use.basis_of(flow)
                rows.append((variant, use.station.what, flow, *resource, *own, *holding))
            if not use.by_flow:  # only a store's own servers or the background of a process use it
                own = use.held, 1.0, use.waiting, math.nan
                rows.append((variant, use.station.what, "", *resource, *own, "", "", use.basis))
    table = make_data_frame([dict(zip(COLUMNS, row, strict=True)) for row in rows])
    return table.reindex(columns=list(COLUMNS)).set_index(list(COLUMNS[:3]))
