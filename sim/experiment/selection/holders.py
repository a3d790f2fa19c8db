"""Who holds a resource and who waits for it: the totals of `select`, divided among flows and endpoints."""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property, partial
from typing import NamedTuple

import numpy as np

from sim.core.names import FlowName
from sim.core.station_kinds import resource_kind
from sim.experiment.selection.activity import PROBES, activities
from sim.experiment.selection.division import Basis, Chosen, Division, Part
from sim.experiment.selection.served_shares import by_time_in_own_steps
from sim.experiment.selection.use import Use

MAJORITY = 0.5
MOSTLY_OWN = 0.99
"""The share of an endpoint's requests from which a flow is taken to be its only one."""
MOST_UNCERTAINTY = 0.35
"""The widest plausible range of a flow's share, such as 55 % to 90 %, for which it counts as measured."""
MOST_RUNS = 3
"""The main holder comes from this many runs, since dividing a resource is slow and the shares vary little."""
HELD_MEASURES = ("held", "throughput", "utilization")
"""The units in use are the first of these that a resource has. A rate limit's units are requests per second."""


class Share(NamedTuple):
    """The use of a resource by one flow or endpoint, as means over time."""

    held: float
    """The units of the resource that it held."""
    waiting: float
    """Its requests or jobs that waited."""
    arrivals_per_s: float

    @property
    def wait_s(self) -> float:
        """The mean wait of an arrival, by Little's law; nan without any."""
        return self.waiting / self.arrivals_per_s if self.arrivals_per_s else math.nan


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


class MainFlow(NamedTuple):
    """The flow that held the largest share of a resource."""

    flow: str
    share: float
    is_estimate: bool


class Holdings:
    """The division of a resource's use. `when` has, for each run, the windows in which each member counts."""

    def __init__(self, use: Use, when: Sequence[np.ndarray] | None = None) -> None:
        self.use, self.family, self.activities = use, use.family, use.activities
        self.services, self._when = use.family.services, when

    @property
    def utilization(self) -> float:
        return self.use.value_or("utilization", 0.0)

    @property
    def capacity(self) -> float:
        """The units; 1 if only a utilization is known, and nan if there is no limit."""
        return self.use.value_or("capacity", 1.0 if self.use.has("utilization") else math.nan)

    @property
    def waiting(self) -> float:
        return self.use.value_or("waiting", 0.0)

    @cached_property
    def _chosen(self) -> list[Chosen]:
        found = []
        for number, (members, activity) in enumerate(zip(self.use.members, self.activities, strict=True)):
            when = self._when[number] if self._when else np.ones((len(members), len(activity.weights)), bool)
            rows = self.family.by_member(members, activity)
            held_s = next(rows[name].amount for name in HELD_MEASURES if name in rows)
            waited_s = rows["waiting"].amount if "waiting" in rows else np.nan
            held, waiting = ((amounts * when).sum(axis=0) / activity.lengths_s for amounts in (held_s, waited_s))
            found.append(Chosen(members, when, held, waiting))
        return found

    @cached_property
    def held(self) -> float:
        return sum(activity.mean(one.held) for activity, one in zip(self.activities, self._chosen, strict=True))

    @cached_property
    def _divisions(self) -> list[Division]:
        divide = self.family.divide or partial(by_time_in_own_steps, self.services)
        return [divide(one, own) for one, own in zip(self.activities, self._chosen, strict=True) if one.weights.any()]

    @cached_property
    def _parts(self) -> list[Part]:
        return [part for division in self._divisions for part in division.parts]

    @property
    def basis(self) -> Basis:
        bases = [division.basis for division in self._divisions]
        return "apportioned" if not bases or "apportioned" in bases else bases[0]

    @property
    def is_measured(self) -> bool:
        """Whether the runs show the shares of these members at these times, and not only those of their service."""
        return sum(division.uncertainty for division in self._divisions) <= MOST_UNCERTAINTY * self.held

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
        return {str(name) for activity in self.activities[:1] for name in activity.job_flows}

    def is_probe(self, flow: str) -> bool:
        """Return whether the control plane sends a flow, and not a traffic class that has the same name."""
        is_declared = any(("request", flow) in activity.run.scope_of for activity in self.activities[:1])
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
            probed = FlowName.parse(flow).handlers[0]
            noun = f"health checks of {probed.service}" if self._is_health_check(probed.service) else noun
        elif self.is_job(flow) and endpoint in map(str, FlowName.parse(flow).handlers):
            noun = f"jobs of {endpoint}"
        held = self.by_endpoint[endpoint].held
        return Holder(endpoint, held, noun, self.awaited(endpoint))

    def _is_health_check(self, service: str) -> bool:
        """Return whether the probes of a service come from outside it, unlike the copies between its shards."""
        probes = (one.name.caller for one in self.activities[0].calls_to(service) if one.name.caller.probe)
        shards = self.activities[0].outline.copying_shards
        return not any(caller.client == service or caller.client in shards for caller in probes)

    def awaited(self, endpoint: str) -> str:
        """Return the service that an endpoint waited for during most of the time in which it held the resource."""
        if not resource_kind(self.family.kind).is_held or not self.services:
            return ""
        calls = defaultdict[str, float](float)
        for activity in self.activities:
            for service, in_flight in activity.awaited(endpoint).items():
                calls[service] += activity.mean(in_flight)
        owner = self.services[0]
        is_transaction = any(one.is_session and one.handler == endpoint for one in self.activities[0].calls_to(owner))
        if is_transaction:  # its calls to the database include those that still wait for a connection or a lock
            calls.pop(owner, None)
        elif self.family.kind == "pool":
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


def main_flow(use: Use) -> MainFlow | None:
    """Return the flow that held most of the members while each was saturated, or in the whole period if none was.

    It is None if the runs do not show that.
    """
    when = use.saturated
    if not any(mask.any() for mask in when):
        when = [np.ones_like(mask) & (one.weights > 0.0) for mask, one in zip(when, use.activities, strict=True)]
    if not (numbers := [number for number, mask in enumerate(when) if mask.any()][:MOST_RUNS]):
        return None
    chosen = [use.activities[number] for number in numbers]
    weights = [one.lengths_s * when[number].any(axis=0) for number, one in zip(numbers, chosen, strict=True)]
    during = activities([one.run for one in chosen], chosen[0].outline, weights)
    members = [use.members[number] for number in numbers]
    holdings = Holdings(Use(use.family, during, members), [when[number] for number in numbers])
    flow, share = next(iter(holdings.by_flow.items()), ("", None))
    # The rest is the work of a store's own servers or of a process in the background, which has no flow.
    rest = holdings.held - sum(one.held for one in holdings.by_flow.values())
    if share is None or not share.held > rest or not share.held > 0.0 or not holdings.is_measured:
        return None
    return MainFlow(flow, min(share.held / holdings.held, 1.0), holdings.basis_of(flow) == "apportioned")
