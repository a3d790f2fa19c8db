"""SWIM messages and the broadcast queue. A datagram is a tuple: one message, followed by piggybacked gossip."""

from heapq import heappop, heappush
from typing import Any, Literal, NamedTuple

from sim.systems.protocols.swim.config import retransmit_limit

Status = Literal["alive", "suspect", "dead", "left", "forgotten"]
"""A member's status. `forgotten` only reports a removal; no stored or sent record has it."""


class Record(NamedTuple):
    """The known state of one member. Immutable, so members that agree can share it."""

    name: str
    incarnation: int
    status: Status
    changed_s: float


class Ping(NamedTuple):
    sequence: int
    target: str


class IndirectPing(NamedTuple):
    """Asks the receiver to ping `target` and relay the acknowledgement."""

    sequence: int
    target: str


class Ack(NamedTuple):
    sequence: int


class Nack(NamedTuple):
    """Lifeguard's negative acknowledgement: the relay is healthy, but the target did not answer it either."""

    sequence: int


class Alive(NamedTuple):
    node: str
    incarnation: int


class Suspect(NamedTuple):
    node: str
    incarnation: int
    by: str


class Dead(NamedTuple):
    """Declares `node` dead. If `by` is the node itself, it is leaving gracefully."""

    node: str
    incarnation: int
    by: str


class UserEvent(NamedTuple):
    """A Serf user event, which spreads as gossip. `name` is unique."""

    name: str

    @property
    def node(self) -> str:
        """The event's key in the broadcast queue, where it replaces no other message."""
        return f"event {self.name}"


class PushPull(NamedTuple):
    """Full state sync over a stream: carries all of the sender's records and requests the receiver's."""

    records: tuple[Record, ...]
    events: tuple[UserEvent, ...] = ()


class PushPullReply(NamedTuple):
    records: tuple[Record, ...]
    events: tuple[UserEvent, ...] = ()


class StreamPing(NamedTuple):
    """A fallback ping, sent over a stream (TCP) when datagram pings get no response."""

    sequence: int


class StreamAck(NamedTuple):
    sequence: int


Claim = Alive | Suspect | Dead | UserEvent
Packet = tuple[Any, ...]


class Outgoing(NamedTuple):
    """A packet to send: over a stream if `reliable` is set, otherwise as a datagram."""

    to: str
    packet: Packet
    size_bytes: int
    reliable: bool


SIZES_BYTES: dict[type, int] = {
    Ping: 90,
    IndirectPing: 110,
    Ack: 20,
    Nack: 20,
    Alive: 130,
    Suspect: 70,
    Dead: 70,
    UserEvent: 70,
    StreamPing: 90,
    StreamAck: 20,
}
"""Approximate sizes of memberlist's MessagePack encoding, for names of 12 characters."""

COMPOUND_BYTES = 2
"""Overhead of each additional message in a datagram."""

RECORD_BYTES = 130
"""Size of one member's record in a push-pull."""


class BroadcastQueue:
    """The queue of gossip messages to pass on, like `TransmitLimitedQueue` of memberlist 0.5.

    The least often sent message goes first, then the longest, then the newest. A message about a node replaces the
    previous message about that node. One difference from memberlist: if the next message does not fit into the rest of
    a datagram, the datagram counts as full, whereas memberlist looks for a shorter message.
    """

    def __init__(self, retransmit_mult: int) -> None:
        self._mult = retransmit_mult
        self._heap: list[tuple[int, int, int, Claim]] = []
        self._newest: dict[str, int] = {}
        self._count = 0

    def __len__(self) -> int:
        return len(self._newest)

    def put(self, claim: Claim) -> None:
        self._count += 1
        self._newest[claim.node] = self._count
        heappush(self._heap, (0, -SIZES_BYTES[type(claim)], -self._count, claim))

    def take(self, room_bytes: int, size: int) -> tuple[tuple[Claim, ...], int]:
        """Return the gossip messages that fit into `room_bytes` and their total size in bytes, and count each as sent
        once. `size` is the number of members in the group."""
        if not self._newest:
            return (), 0
        limit, heap, newest = retransmit_limit(self._mult, size), self._heap, self._newest
        taken: list[tuple[int, int, int, Claim]] = []
        used = 0
        while heap:
            transmits, length, number, claim = heap[0]
            if newest.get(claim.node) != -number:
                heappop(heap)
                continue
            if used - length + COMPOUND_BYTES > room_bytes:
                break
            used += COMPOUND_BYTES - length
            taken.append(heappop(heap))
        for transmits, length, number, claim in taken:
            if transmits + 1 < limit:
                heappush(heap, (transmits + 1, length, number, claim))
            else:
                del newest[claim.node]
        return tuple(entry[3] for entry in taken), used
