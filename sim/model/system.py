"""The `Model` of a whole system, with its run plan and its control plane."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import Any, Literal

from sim.model.calls import (
    CallPolicy,
)
from sim.model.faults import Chaos, Fault
from sim.model.links import Network
from sim.model.nodes import Node
from sim.model.services import Service
from sim.model.sources import Crowd, Source


@dataclass(frozen=True, slots=True)
class Probe:
    """Requests that daemons at the instances of `client` (a service, or `source:NAME`) may send to a service, beside
    all traffic (`Cluster.issue`). `policy` bounds and carries them."""

    name: str
    client: str
    service: str
    endpoint: str
    policy: CallPolicy


@dataclass(frozen=True, slots=True)
class RunPlan:
    """What is measured: requests whose intended arrival lies in [warmup_s, duration_s]. The run then drains for at
    most `drain_s`. With `warmup_auto`, `warmup_s` is 0 and who reads the runs finds the cut (MSER-5).
    `window_s` is the step of the time series. `record` writes a row a request: none, all, or the
    share `record_share` of them. `max_in_flight` stops an overload. `spans` are parts of the run, [from, to) in
    seconds, whose traffic is measured once more by itself. `judged_by` names the measure that the question is about,
    and `judged_as` has the file's words for it; both may be empty."""

    duration_s: float
    warmup_s: float
    drain_s: float
    window_s: float
    seed: int
    replications: int
    record: Literal["none", "sample", "all"] = "none"
    record_share: float = 0.01
    max_in_flight: int = 100_000
    depth_limit: int = 64
    warmup_auto: bool = False
    spans: tuple[tuple[float, float], ...] = ()
    judged_by: str = ""
    judged_as: str = ""

    def span(self, after_s: float | None, before_s: float | None) -> tuple[float, float] | None:
        """The part of the run that a claim names; None where it names none. It begins with the measurement and ends
        with the run, unless it says otherwise."""
        if after_s is None and before_s is None:
            return None
        return self.warmup_s if after_s is None else after_s, self.duration_s if before_s is None else before_s


@dataclass(frozen=True, slots=True)
class Directory:
    """A registry or a store, for readers: what of it runs is among the components. `services` are found through it
    (none through a store), `members` are its own, of the service that it adds first."""

    name: str
    kind: str
    version: str
    services: tuple[str, ...]
    members: tuple[str, ...]
    keeps: str = "keys"
    settings: Component | None = None
    """The object of its kind, which knows all else about it."""


class Component(ABC):
    """Something of the control plane that runs through the whole simulation: a registry, a store, health checks."""

    name: str

    @abstractmethod
    def start(self, cluster: Any) -> None:
        """Make its daemons and give clients their first views, before time 0."""


@dataclass(frozen=True, slots=True)
class Model:
    scenario: str
    variant: str
    title: str
    run: RunPlan
    nodes: tuple[Node, ...]
    network: Network
    services: tuple[Service, ...]
    sources: tuple[Source, ...]
    faults: tuple[Fault, ...] = ()
    """All that breaks, what `chaos` drew at the end."""
    chaos: Chaos | None = None
    components: tuple[Component, ...] = ()
    """The registry, if there is one, the stores, and health checks."""
    directories: tuple[Directory, ...] = ()
    probes: tuple[Probe, ...] = ()
    checks: tuple[str, ...] = ()
    """What runs are held against while they go on: `raft`, `linearizable`."""

    @property
    def crowds(self) -> list[tuple[Crowd, int]]:
        """All that send requests, and the numbers of their sources: first one of each source, then the others."""
        found = [(crowd, number) for number, source in enumerate(self.sources) for crowd in source.crowds]
        first = {number: crowd for crowd, number in reversed(found)}
        return [*((first[n], n) for n in range(len(self.sources))), *(of for of in found if of[0] is not first[of[1]])]
