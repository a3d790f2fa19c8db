"""Raft messages, and the output that a member hands to its host.

Source: the RPCs of Ongaro & Ousterhout, figure 2, as one-way messages (etcd-io/raft does the same), and those of the
thesis for PreVote (9.6) and leadership transfer (3.10). `term` is the sender's, except that a pre-vote asks for the
term after it and is granted for that term.
"""

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Message:
    sender: str
    receiver: str
    term: int


@dataclass(frozen=True, slots=True)
class LeaderMessage(Message):
    """Base class of messages that only a term's leader sends, and that therefore identify it."""


@dataclass(frozen=True, slots=True)
class PersistedMessage(Message):
    """Base class of messages that are sent only after the sender's state is persisted (figure 2)."""


@dataclass(frozen=True, slots=True)
class VoteRequest(PersistedMessage):
    """Raft's RequestVote. `pre` marks a pre-vote; `transfer` marks a leadership transfer, which voters do not ignore.

    As in etcd, it is sent only after persisting, because it describes a log that a crash could still truncate.
    """

    last_index: int
    last_term: int
    pre: bool = False
    transfer: bool = False

    @property
    def _label(self) -> str:
        return "would you vote for me?" if self.pre else "vote for me"


@dataclass(frozen=True, slots=True)
class VoteReply(PersistedMessage):
    granted: bool
    pre: bool = False

    @property
    def _label(self) -> str:
        return f"{'pre-vote' if self.pre else 'vote'} {'granted' if self.granted else 'refused'}"


@dataclass(frozen=True, slots=True)
class Heartbeat(LeaderMessage):
    """A leader's heartbeat. The reply echoes `sent_tick`, which is by the leader's clock."""

    sent_tick: int = 0
    commit: tuple[int, int, float] = field(default=(-1, 0, 0.0), kw_only=True, repr=False, compare=False)
    """The epoch, index and offset of the last committed entry that the receiver is known to hold. The host adds it."""

    @property
    def _label(self) -> str:
        return f"heartbeat, commit {self.commit[1]}"


@dataclass(frozen=True, slots=True)
class HeartbeatReply(PersistedMessage):
    sent_tick: int = 0


@dataclass(frozen=True, slots=True)
class TimeoutNow(Message):
    """Tells a follower to start an election immediately (thesis, section 3.10)."""


@dataclass(frozen=True, slots=True)
class HardState:
    """A member's persistent state. `vote` is the candidate that it voted for in `term`, or None."""

    term: int = 0
    vote: str | None = None


@dataclass(frozen=True, slots=True)
class Ready:
    """Pending work for the host, as in etcd-io/raft's `Ready`: send `messages` at once, write
    `hard_state` (None: it is on the disk already), then send `messages_after_persist` and call `Raft.advance`."""

    messages: tuple[Message, ...] = ()
    messages_after_persist: tuple[Message, ...] = ()
    hard_state: HardState | None = None


class Outbox:
    """Buffers a member's outgoing messages until its host takes them."""

    def __init__(self, member: str, on_disk: HardState) -> None:
        self._member, self._handed_state = member, on_disk
        self._at_once: list[Message] = []
        self._promises: list[Message] = []
        self._to_itself: list[Message] = []
        """Messages to the member itself (its own vote), delivered once its state is persisted."""
        self._waiting: list[Message] | None = None
        """Messages from the member to itself in the last `Ready` batch, held until the host calls `advance`. None if no
        batch is outstanding."""

    def put(self, message: Message, at_once: bool) -> None:
        if message.receiver == self._member:
            self._to_itself.append(message)
        else:
            (self._at_once if at_once else self._promises).append(message)

    @property
    def is_waiting(self) -> bool:
        """Whether the process that hosts this Raft member has yet to process the last batch of output (`Ready`)."""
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
