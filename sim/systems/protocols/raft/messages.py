"""What members say to each other, and what each hands to its host.

Source: the RPCs of Ongaro & Ousterhout, figure 2, as one-way messages (etcd-io/raft does the same), and those of the
thesis for PreVote (9.6) and leadership transfer (3.10). `term` is the sender's, except that a pre-vote asks for the
term after it and is granted for that term.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Message:
    sender: str
    receiver: str
    term: int


@dataclass(frozen=True, slots=True)
class FromLeader(Message):
    """Only the leader of a term sends these: they name it."""


@dataclass(frozen=True, slots=True)
class Promise(Message):
    """What it tells has to survive a crash, so it waits until that is on the disk (figure 2)."""


@dataclass(frozen=True, slots=True)
class VoteRequest(Promise):
    """`pre`: would you vote for me? `transfer`: the leader itself asked me to stand, so do not shield it. It waits
    for the disk, as in etcd: it tells of a log that a crash could still shorten."""

    last_index: int
    last_term: int
    pre: bool = False
    transfer: bool = False


@dataclass(frozen=True, slots=True)
class VoteReply(Promise):
    granted: bool
    pre: bool = False


@dataclass(frozen=True, slots=True)
class Heartbeat(FromLeader):
    """`sent_tick`, by the leader's clock, comes back in the reply."""

    sent_tick: int = 0


@dataclass(frozen=True, slots=True)
class HeartbeatReply(Promise):
    sent_tick: int = 0


@dataclass(frozen=True, slots=True)
class TimeoutNow(Message):
    """Stand for election at once (thesis, section 3.10)."""


@dataclass(frozen=True, slots=True)
class HardState:
    """What a member has on its disk. `vote`: the candidate that got its vote in `term`, or None."""

    term: int = 0
    vote: str | None = None


@dataclass(frozen=True, slots=True)
class Ready:
    """What the host has to do now, in the shape of etcd-io/raft's `Ready`: send `messages` at once, write
    `hard_state` (None: it is on the disk already), then send `messages_after_persist` and call `Raft.advance`."""

    messages: tuple[Message, ...] = ()
    messages_after_persist: tuple[Message, ...] = ()
    hard_state: HardState | None = None


class Outbox:
    """What a member has to say, until its host takes it."""

    def __init__(self, member: str, on_disk: HardState) -> None:
        self._member, self._handed_state = member, on_disk
        self._at_once: list[Message] = []
        self._promises: list[Message] = []
        self._to_itself: list[Message] = []
        """What the member says to itself, and hears once it is on the disk: its own vote."""
        self._waiting: list[Message] | None = None
        """The same of the last `Ready`, until that is advanced."""

    def put(self, message: Message, at_once: bool) -> None:
        if message.receiver == self._member:
            self._to_itself.append(message)
        else:
            (self._at_once if at_once else self._promises).append(message)

    @property
    def is_waiting(self) -> bool:
        """The host has not yet done what the last `Ready` says."""
        return self._waiting is not None

    def has_news(self, state: HardState) -> bool:
        return bool(self._at_once or self._promises or self._to_itself) or state != self._handed_state

    def take(self, state: HardState) -> Ready:
        to_write = None if state == self._handed_state else state
        ready = Ready(tuple(self._at_once), tuple(self._promises), to_write)
        self._handed_state, self._waiting = state, self._to_itself
        self._at_once, self._promises, self._to_itself = [], [], []
        return ready

    def advance(self) -> list[Message]:
        assert self._waiting is not None, "advance without a ready"
        messages, self._waiting = self._waiting, None
        return messages
