"""The number of running instances of each service along a timeline of faults."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.engine.fault_free import without_disturbances
from sim.experiment._long_run.timeline import Roles, Spans, Timeline, union_of_spans
from sim.model import Fault, Model, Once


class InstanceCounter:
    """Counts the running instances of the services that a model's faults take down."""

    def __init__(self, model: Model) -> None:
        self.roles = Roles(model)
        lasting = (fault for fault in without_disturbances(model).faults if _outlasts_warmup(fault, model))
        self._always_down = self._down(lasting)
        struck = self._down(model.faults)
        instances = {service.name: [one.name for one in service.instances] for service in model.services}
        self._instances = {name: own for name, own in instances.items() if not struck.isdisjoint(own)}
        self.totals = {name: len(own) for name, own in self._instances.items()}

    def _down(self, faults: Iterable[Fault]) -> frozenset[str]:
        return frozenset[str]().union(*map(self.roles.taken_down_by, faults))

    def during(self, faults: Iterable[Fault]) -> dict[str, int]:
        """Return the running instances of each service while these faults are active."""
        down = self._down(faults) | self._always_down
        return {name: sum(one not in down for one in own) for name, own in self._instances.items()}

    def along(self, timeline: Timeline, start_s: float, end_s: float) -> InstanceCounts:
        """Return the counts between two times of a timeline."""
        downs_s: dict[str, list[Spans]] = {name: [np.array([[start_s, end_s]])] for name in self._always_down}
        for track, spans_s in zip(timeline.tracks, timeline.spans_s, strict=True):
            for instance in self.roles.taken_down_by(track.fault) if track.fault else ():
                downs_s.setdefault(instance, []).append(spans_s)
        edges_s = {
            name: np.concatenate([union_of_spans(downs_s.get(one, [])) for one in own]).clip(start_s, end_s)
            for name, own in self._instances.items()
        }
        since_s = np.unique(np.concatenate([[start_s], *(own.ravel() for own in edges_s.values())]))
        since_s = since_s[since_s < end_s]
        up = {}
        for name, own_s in edges_s.items():
            begun, ended = (np.sort(times_s).searchsorted(since_s, side="right") for times_s in own_s.T)
            up[name] = self.totals[name] - (begun - ended)
        return InstanceCounts(np.append(since_s, end_s), up)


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
