"""The interface and the schedule of a fault. The kinds of fault are in `sim.systems.failures`."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any, ClassVar, Literal

from sim.core.distributions import Distribution

TargetKind = Literal["node", "instance", "service", "zone", "rack", "region", "link", "traffic", "several"]
"""Kinds of fault target. `traffic` is the messages between some locations, and `several` combines other targets."""


@dataclass(frozen=True, slots=True)
class Once:
    """A schedule for a fault that occurs once, during [at_s, at_s + for_s). If `for_s` is None, it lasts until the run
    ends."""

    at_s: float
    for_s: float | None = None


@dataclass(frozen=True, slots=True)
class Recurring(Once):
    """A schedule for planned work: its first occurrence, and another one every `repeat_s`."""

    repeat_s: float = field(kw_only=True)


@dataclass(frozen=True, slots=True)
class Renewal:
    """A random fault schedule: from time 0, healthy periods drawn from `mtbf` alternate with outages drawn from `mttr`.

    In this alternating renewal process, the share of time in outage tends to mttr / (mtbf + mttr), using their means.
    """

    mtbf: Distribution
    mttr: Distribution

    @property
    def per_s(self) -> float:
        """The mean number of outages per second."""
        return 1.0 / (self.mtbf.mean() + self.mttr.mean())

    @property
    def mean_s(self) -> float:
        """The mean length of an outage."""
        return self.mttr.mean()


@dataclass(frozen=True, slots=True)
class Recorded:
    """A fault schedule from a file of outages. Time 0 is the start of the record, which repeats after `length_s`."""

    spans_s: tuple[tuple[float, float], ...]
    """The outages of one target as [start, end), in order of time and without overlaps. There may be none."""
    length_s: float
    independent: Renewal
    """Independent faults with the same mean frequency and repair times as those of all targets in the file."""
    is_resampled: bool = False
    """Whether each simulated week has the outages that began in a random week of the record."""
    stream: str = ""
    """The name of the random stream that draws the weeks. Faults from one file share it, and so stay together."""
    origin: str = field(default="", compare=False)
    """The name of the file."""
    hits_all_targets: bool = False
    """Whether the file names no targets, so that each outage affects all targets of its entry at once."""

    @property
    def per_s(self) -> float:
        """The mean number of outages per second."""
        return len(self.spans_s) / self.length_s

    @property
    def mean_s(self) -> float:
        """The mean length of an outage, over all targets in the file."""
        return self.independent.mean_s


When = Once | Renewal | Recorded
Undo = Callable[[], object]
"""A function that reverts the effect of a fault."""


def all_of(undos: Iterable[Undo]) -> Undo:
    """Combine undo functions into one that calls them in order."""
    kept = list(undos)
    return lambda: [undo() for undo in kept]


@dataclass(frozen=True, slots=True)
class Fault(ABC):
    """Base class of injected faults. The kinds are in `sim.systems.failures`.

    `cause` is the entry of `failures` that the fault comes from, and `name` adds the target if that entry has several.
    `target` is the name of an object of `target_kind`, or a description such as `between zone a and zone b`.
    """

    name: str
    cause: str
    target_kind: TargetKind
    target: str
    when: When

    @property
    def subject(self) -> str:
        """The target as the subject of a sentence: `node app-2`."""
        return f"{self.target_kind} {self.target}"

    @property
    def stream(self) -> str:
        """Name of the random stream for the times of a random schedule."""
        return f"fault:{self.cause}:{self.target_kind}:{self.target}"

    @property
    def nodes(self) -> tuple[str, ...]:
        """Names of the nodes that the fault targets directly."""
        return (self.target,) if self.target_kind == "node" else ()

    @property
    def instances(self) -> tuple[str, ...]:
        """Names of the instances that the fault targets directly."""
        return (self.target,) if self.target_kind == "instance" else ()

    @property
    def _services(self) -> tuple[str, ...]:
        """Names of the services, stores and registries that the fault targets without naming an instance."""
        return (self.target,) if self.target_kind == "service" else ()

    @property
    def _drained_nodes(self) -> tuple[str, ...]:
        """Names of the nodes from which the fault evicts instances."""
        return ()

    @property
    def kills(self) -> bool:
        """Whether the targeted nodes and instances are dead during the fault."""
        return False

    def has_target(self, cluster: Any) -> bool:
        """Return whether the fault has a target at this time. If not, this occurrence of the fault is skipped."""
        return True

    touches_network: ClassVar[bool] = False
    """Whether the fault needs simulated packets and links, and not only a network that adds latency."""

    _ends_by_itself: ClassVar[bool] = False
    """Whether it is an operation, such as a node drain, whose length only a simulation can tell."""

    @property
    @abstractmethod
    def condition(self) -> str:
        """The target's state during the fault, such as `down`."""

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        """The nodes and instances that cannot serve requests during the fault, as (kind, name)."""
        return ()

    @abstractmethod
    def start(self, cluster: Any) -> Undo:
        """Inject the fault through a `sim.engine.cluster.Cluster`, and return a function that ends it. Faults may
        overlap."""


@dataclass(frozen=True, slots=True)
class ChaosDraw:
    """The random faults that a scenario's `chaos` entry generated from `seed`: for each, its name under `failures` and
    its text in scenario syntax."""

    seed: int
    entries: tuple[tuple[str, str], ...]
