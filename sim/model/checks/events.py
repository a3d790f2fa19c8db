"""What a run tells its checks. Plain values: a check knows nothing of the machinery that made them.

Times are true times in s. A group is one Raft group (a registry's members), a gossip pool, or one protected resource.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple


class Unknown:
    """The output of an operation whose client never heard of its end."""

    def __repr__(self) -> str:
        return "unknown"


UNKNOWN: Final = Unknown()


@dataclass(frozen=True, slots=True)
class Operation:
    """One operation of a client on one lock, from its call to its answer.

    `kind` is `acquire` (output: the token, or None if it was denied), `renew` or `release` (output: did the lease hold
    the lock?). An operation without an answer has the output UNKNOWN and returned_s ∞: it takes effect at some time
    after its call, or never.
    """

    client: str
    key: str
    kind: str
    input: Lease
    output: Any
    called_s: float
    returned_s: float = math.inf

    def __post_init__(self) -> None:
        assert self.called_s <= self.returned_s, f"answered before it was called: {self}"
        assert (self.output is UNKNOWN) == math.isinf(self.returned_s), f"an answer has a time: {self}"

    def __str__(self) -> str:
        asked = f"{self.kind}({self.input}) by {self.client}"
        when = f"called {self.called_s:.6g} s"
        if self.output is UNKNOWN:
            return f"{asked}, {when}, never answered"
        return f"{asked} → {self.output}, {when}, answered {self.returned_s:.6g} s"


@dataclass(frozen=True, slots=True)
class Lease:
    """What a lock is held with. A lease is granted once: its name is never used again."""

    name: str
    ttl_s: float
    """The least true time for which a grant or a renewal holds: on a clock that drifts, less than was declared."""
    since_s: float
    """When its grant was called, or the last renewal before this operation that was answered well."""

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True, slots=True)
class LogEntry:
    """An entry of a replicated log; the first has the index 1."""

    term: int
    index: int
    data: Any = None


class MemberState(NamedTuple):
    """A member of a Raft group after it has taken in a message, a proposal or a tick."""

    time_s: float
    group: str
    member: str
    role: str
    """Only `leader` means something here."""
    term: int
    commit_index: int
    appended: Sequence[LogEntry] = ()
    """What its log got since it was last observed: replaces all from the first of these on."""
    applied: Sequence[LogEntry] = ()
    """What its state machine took in since it was last observed."""


class MemberRestarted(NamedTuple):
    """A member begins again with what its disk holds; also what a group that is old at time 0 begins with."""

    time_s: float
    group: str
    member: str
    term: int
    committed: tuple[int, int] = (0, 0)
    """(index, term) of the last entry that it knows to be committed: where its state machine stands."""
    log: Sequence[LogEntry] = ()
    """All entries after it."""
    durable_term: int = 0
    """The highest term, and below the last index, of which the disk had confirmed the flush. 0 after a loss of it."""
    durable_index: int = 0


class MembershipState(NamedTuple):
    """What an observer in a gossip pool believes of a member from now on."""

    time_s: float
    group: str
    observer: str
    member: str
    state: str
    """alive, suspect, dead, left, or forgotten (reaped from the observer's list)."""
    incarnation: int


class ObserverRestarted(NamedTuple):
    """An observer in a gossip pool begins anew: it knows nobody."""

    time_s: float
    group: str
    observer: str


class GuardedWrite(NamedTuple):
    """A write to a protected resource, with the fencing token that it carried."""

    time_s: float
    group: str
    holder: str
    token: int
    accepted: bool


class Registration(NamedTuple):
    """The registry knows an instance of a service from now on. What is known at time 0 is told too."""

    time_s: float
    service: str
    instance: str


class View(NamedTuple):
    """A client is told whom to balance over."""

    time_s: float
    client: str
    service: str
    members: Sequence[str]


Event = (
    Operation | MemberState | MemberRestarted | MembershipState | ObserverRestarted | GuardedWrite | Registration | View
)
