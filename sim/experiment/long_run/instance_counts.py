"""The number of running instances of each service along a timeline of faults."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.experiment.long_run.planned_work import is_normal_state
from sim.experiment.long_run.timeline import Roles, Spans, Timeline, union_of_spans
from sim.model import Fault, Model, Once
from sim.systems.failures.common_cause import Together
from sim.systems.failures.leader import AtLeader
from sim.systems.registries.election import Election


class InstanceCounter:
    """Counts the running instances of the services that a model's faults take down.

    Only a simulation knows which member leads. A fault that stops a leader therefore counts as one instance fewer,
    besides those that other faults stop. While they overlap, the count is a lower bound.
    """

    def __init__(self, model: Model) -> None:
        self.roles = Roles(model)
        lasting = [fault for fault in model.faults if is_normal_state(fault, model) and _outlasts_warmup(fault, model)]
        self._always_down = self._down(lasting)
        self._led_services = {fault.name: list(_services_losing_leader(fault, model)) for fault in model.faults}
        self._leaders_always_down = self._leaders_down(lasting)
        struck, led = self._down(model.faults), self._leaders_down(model.faults)
        instances = {service.name: [one.name for one in service.instances] for service in model.services}
        self._instances = {name: own for name, own in instances.items() if led[name] or not struck.isdisjoint(own)}
        self.totals = {name: len(own) for name, own in self._instances.items()}
        self.bounded = [name for name in led if self.totals[name] > 1 and not struck.isdisjoint(instances[name])]
        """The services in which a stopped leader may be a member that another fault stops too."""

    def counts(self, fault: Fault) -> bool:
        """Return whether a fault lowers the count of any service."""
        return bool(self.roles.taken_down_by(fault) or self._leaders_down([fault]))

    def _leaders_down(self, faults: Iterable[Fault]) -> Counter[str]:
        return Counter(service for fault in faults for service in self._led_services[fault.name])

    def _down(self, faults: Iterable[Fault]) -> frozenset[str]:
        return frozenset[str]().union(*map(self.roles.taken_down_by, faults))

    def during(self, faults: Sequence[Fault]) -> dict[str, int]:
        """Return the running instances of each service while these faults are active."""
        down, leaders = self._down(faults) | self._always_down, self._leaders_down(faults) + self._leaders_always_down
        return {
            name: max(sum(one not in down for one in own) - leaders[name], 0) for name, own in self._instances.items()
        }

    def along(self, timeline: Timeline, start_s: float, end_s: float) -> InstanceCounts:
        """Return the counts between two times of a timeline."""
        downs_s: dict[str, list[Spans]] = {name: [np.array([[start_s, end_s]])] for name in self._always_down}
        leaders_s = {name: [np.array([[start_s, end_s]] * count)] for name, count in self._leaders_always_down.items()}
        for track, spans_s in zip(timeline.tracks, timeline.spans_s, strict=True):
            for instance in self.roles.taken_down_by(track.fault) if track.fault else ():
                downs_s.setdefault(instance, []).append(spans_s)
            for service in self._led_services[track.fault.name] if track.fault else ():
                leaders_s.setdefault(service, []).append(spans_s)
        edges_s = {}
        for name, own in self._instances.items():
            members_s = [union_of_spans(downs_s.get(one, [])) for one in own]
            edges_s[name] = np.concatenate([*members_s, *leaders_s.get(name, [])]).clip(start_s, end_s)
        since_s = np.unique(np.concatenate([[start_s], *(own.ravel() for own in edges_s.values())]))
        since_s = since_s[since_s < end_s]
        up = {}
        for name, own_s in edges_s.items():
            begun, ended = (np.sort(times_s).searchsorted(since_s, side="right") for times_s in own_s.T)
            up[name] = np.maximum(self.totals[name] - (begun - ended), 0)
        return InstanceCounts(np.append(since_s, end_s), up)


def _services_losing_leader(fault: Fault, model: Model) -> Iterator[str]:
    """Yield each service of which a fault stops exactly one instance: whichever leads when the fault starts."""
    if isinstance(fault, Together):
        for part in fault.parts:
            yield from _services_losing_leader(part, model)
    if not (isinstance(fault, AtLeader) and fault.role == "leader" and fault.part and fault.part.takes_down):
        return
    if sum(isinstance(one, Election) and one.service == fault.component for one in model.components) > 1:
        return  # each region has a leader
    hosted = Counter(one.node for service in model.services for one in service.instances)
    for service in model.services:
        stopped = {("instance", one.name) for one in service.instances}
        if all(hosted[one.node] == 1 for one in service.instances):  # otherwise the leader's node may stop others too
            stopped |= {("node", one.node) for one in service.instances}
        if stopped.issuperset(fault.part.takes_down):
            yield service.name


def _outlasts_warmup(fault: Fault, model: Model) -> bool:
    when = fault.when
    return isinstance(when, Once) and (when.for_s is None or when.at_s + when.for_s > model.run.warmup_s)


@dataclass(frozen=True, eq=False)
class InstanceCounts:
    """The running instances of each service in the time from each edge to the next."""

    edges_s: np.ndarray
    up: Mapping[str, np.ndarray]

    @cached_property
    def keys(self) -> np.ndarray:
        """A hash of the counts in each time, so that any number of services fits."""
        hashes = (np.uint64(stream_key(0, 0, f"state:{name}")) * own.astype(np.uint64) for name, own in self.up.items())
        return np.asarray(sum(hashes, np.zeros(len(self.edges_s) - 1, np.uint64)))
