"""What members say to each other, and what waits to be passed on. A datagram carries a tuple of messages: a first one,
and gossip behind it."""

from __future__ import annotations

from heapq import heappop, heappush
from typing import Any, Literal, NamedTuple

from sim.systems.protocols.swim.config import retransmit_limit

Status = Literal["alive", "suspect", "dead", "left", "forgotten"]
"""`forgotten` is said of what is no longer believed at all; no record that is held or sent has it."""


class Record(NamedTuple):
    """What a member believes of another one. Never changed in place: members that agree share it."""

    name: str
    incarnation: int
    status: Status
    changed_s: float


class Ping(NamedTuple):
    sequence: int
    target: str


class IndirectPing(NamedTuple):
    """Please ping `target`, and tell me."""

    sequence: int
    target: str


class Ack(NamedTuple):
    sequence: int


class Nack(NamedTuple):
    """Lifeguard: I am well, but your target has not answered me either."""

    sequence: int


class Alive(NamedTuple):
    node: str
    incarnation: int


class Suspect(NamedTuple):
    node: str
    incarnation: int
    by: str


class Dead(NamedTuple):
    """Said by the node itself it means that it leaves."""

    node: str
    incarnation: int
    by: str


class PushPull(NamedTuple):
    """Over a stream: all that I believe; answer with all that you believe."""

    records: tuple[Record, ...]


class PushPullReply(NamedTuple):
    records: tuple[Record, ...]


class StreamPing(NamedTuple):
    """The ping that is also tried over a stream when datagrams fail."""

    sequence: int


class StreamAck(NamedTuple):
    sequence: int


Claim = Alive | Suspect | Dead
Packet = tuple[Any, ...]


class Outgoing(NamedTuple):
    """A packet to send; over a stream where it is `reliable`, else as a datagram."""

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
    StreamPing: 90,
    StreamAck: 20,
}
"""About what memberlist's MessagePack takes for names of a dozen letters."""

COMPOUND_BYTES = 2
"""What each further part of a datagram costs."""

RECORD_BYTES = 130
"""What a member costs in a push-pull."""


class Broadcasts:
    """Gossip that waits to be passed on: memberlist's `TransmitLimitedQueue` (0.5).

    The least often sent first, then the longest, then the newest. A claim about a node replaces the one before.

    Departs from memberlist in one point: where the next claim does not fit into what is left of a datagram, the
    datagram is full; memberlist looks for a shorter one.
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
        """What fits into `room_bytes` in a group of `size`, with the bytes that it takes; each is counted as sent."""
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
