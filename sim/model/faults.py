"""The interface and the schedule of a fault. The kinds of fault are in `sim.systems.failures`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, ClassVar, Literal

from sim.core.distributions import Distribution

TargetKind = Literal["node", "instance", "service", "zone", "rack", "region", "link", "traffic", "several"]
"""What a fault may strike; `traffic` are messages between some places, `several` are several of the others at once."""


@dataclass(frozen=True, slots=True)
class Once:
    """During [at_s, at_s + for_s); for_s None: until the end."""

    at_s: float
    for_s: float | None = None


@dataclass(frozen=True, slots=True)
class Renewal:
    """At random, from 0 on: well for a time drawn from `mtbf`, struck for one drawn from `mttr`, and so on: an
    alternating renewal process. The share of time struck tends to mttr / (mtbf + mttr), with their means."""

    mtbf: Distribution
    mttr: Distribution


When = Once | Renewal
Undo = Callable[[], object]
"""Takes back what a fault did."""


def all_of(undos: Iterable[Undo]) -> Undo:
    """Carries out several in their order."""
    kept = list(undos)
    return lambda: [undo() for undo in kept]


@dataclass(frozen=True, slots=True)
class Fault(ABC):
    """Something breaks; what, the kinds in `sim.systems.failures` say. `cause` is the entry of `failures` that it comes
    from; `name` has the target beside it where one entry strikes several. `target` is the name of a thing of
    `target_kind`, or says in words which it is (`between zone a and zone b`)."""

    name: str
    cause: str
    target_kind: TargetKind
    target: str
    when: When

    @property
    def subject(self) -> str:
        """What it strikes, as the subject of a sentence: `node app-2`."""
        return f"{self.target_kind} {self.target}"

    @property
    def stream(self) -> str:
        """Name of the stream that its times are drawn from, if they are."""
        return f"fault:{self.cause}:{self.target_kind}:{self.target}"

    @property
    def nodes(self) -> tuple[str, ...]:
        """Names of the hosts that it strikes as such."""
        return (self.target,) if self.target_kind == "node" else ()

    @property
    def instances(self) -> tuple[str, ...]:
        """Names of the processes that it strikes as such."""
        return (self.target,) if self.target_kind == "instance" else ()

    @property
    def kills(self) -> bool:
        """Are its nodes and instances dead meanwhile?"""
        return False

    def has_target(self, cluster: Any) -> bool:
        """Is there anything to strike now? Else the episode does not happen."""
        return True

    touches_network: ClassVar[bool] = False
    """Does it need more of the network than latencies?"""

    @property
    @abstractmethod
    def condition(self) -> str:
        """What the target then is: `down`."""

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        """The nodes and instances that serve nobody while it is in force, as (kind, name)."""
        return ()

    @abstractmethod
    def start(self, cluster: Any) -> Undo:
        """Strike, through the control plane's handle (`sim.engine.cluster.Cluster`). Returns what ends it. Faults may
        overlap."""


@dataclass(frozen=True, slots=True)
class Chaos:
    """What `chaos` drew with `seed`: names of entries of `failures`, and what would stand there in a scenario file."""

    seed: int
    entries: tuple[tuple[str, str], ...]
