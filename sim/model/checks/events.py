"""Events that a run sends to its safety checks. They are plain values, independent of the code that produced them.

Times are true simulated times in seconds. A group is a Raft group, a gossip pool, or a protected resource.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple


class UnknownOutput:
    """Type of UNKNOWN, the output of an operation whose client never got a response."""

    def __repr__(self) -> str:
        return "unknown"


UNKNOWN: Final = UnknownOutput()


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
    input: LockLease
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
class LockLease:
    """The lease under which a lock is held. Lease names are never reused."""

    name: str
    ttl_s: float
    """Minimum true duration of a grant or renewal. With clock drift, it is less than the declared TTL."""
    since_s: float
    """Call time of the lease's grant, or of its last successful renewal before this operation."""

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True, slots=True)
class LogEntry:
    """An entry of a replicated log; the first has the index 1."""

    term: int
    index: int
    data: Any = None


class MemberState(NamedTuple):
    """State of a Raft member after it has processed a message, a proposal or a tick."""

    time_s: float
    group: str
    member: str
    role: str
    """The member's role. Checks only distinguish `leader`."""
    term: int
    commit_index: int
    appended: Sequence[LogEntry] = ()
    """Entries appended since the last observation. They replace the log from the first of them onwards."""
    applied: Sequence[LogEntry] = ()
    """Entries applied to the state machine since the last observation."""


class MemberRestarted(NamedTuple):
    """State of a Raft member recovered from disk after a restart, or its initial state if the group predates time 0."""

    time_s: float
    group: str
    member: str
    term: int
    committed: tuple[int, int] = (0, 0)
    """(index, term) of the last entry known to be committed, up to which the state machine has applied the log."""
    log: Sequence[LogEntry] = ()
    """All log entries after the committed one."""
    durable_term: int = 0
    """Highest term whose flush the disk had confirmed; `durable_index` is the last such index. Both are 0 after disk
    loss."""
    durable_index: int = 0


class MembershipState(NamedTuple):
    """An observer's new belief about a member of a gossip pool."""

    time_s: float
    group: str
    observer: str
    member: str
    state: str
    """The member's state as the observer sees it: alive, suspect, dead, left, or forgotten (reaped from the observer's
    list)."""
    incarnation: int


class ObserverRestarted(NamedTuple):
    """An observer in a gossip pool has restarted with an empty member list."""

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


class InstanceRegistered(NamedTuple):
    """An instance has been added to the registry. Instances that are registered at time 0 are reported too."""

    time_s: float
    service: str
    instance: str


class PublishedView(NamedTuple):
    """The event that a client has received a new list of servers to balance over."""

    time_s: float
    client: str
    service: str
    members: Sequence[str]


Event = (
    Operation
    | MemberState
    | MemberRestarted
    | MembershipState
    | ObserverRestarted
    | GuardedWrite
    | InstanceRegistered
    | PublishedView
)
