"""Messages of the control plane. They meet the same links, paths and faults as requests: the kernel says which arrive,
and when.

The latency and the loss of a message are a function of its two hosts, its size and the time at which it leaves. Other
messages do not matter, so heartbeats can be left out. A message takes the time that its bytes need on each link, but
messages and requests do not queue behind each other.

A lost message is sent again for as long as its sender waits for an answer, by the rules of the transport `ideal`.
Handshakes and acknowledgements are not modelled.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from math import inf
from typing import Any

import numpy as np

from sim.core.compiled.addresses import addresses_of
from sim.core.compiled.draws import derive, stream_key
from sim.core.compiled.jit import KERNEL
from sim.engine.clock import Environment
from sim.engine.hosts import Host
from sim.engine.network_faults import Interference
from sim.kernel.transport.control_messages import (
    TICKS_PER_SECOND,
    first_failed_exchange,
    max_message_time,
    time_of_message,
)
from sim.model import Ideal

RULES = Ideal()
"""The rules by which lost messages are sent again."""
ONE = np.uint64(1)
AHEAD = 1024
"""How many turns of an exchange are looked at in advance, where latencies or losses are random."""


@dataclass(eq=False)
class Letter:
    """One message that was sent; `arrived_s` is None while it is on its way, and for ever if it is lost."""

    sent_s: float
    sender: str
    receiver: str
    message: Any
    arrived_s: float | None = None


def key_of(env: Environment, host: Host) -> np.uint64:
    """The key of a host's messages."""
    return stream_key(env.tables.model.run.seed, env.tables.replication, f"mail:{host.name}")


class Way:
    """The way of messages from one host to another."""

    def __init__(self, env: Environment, network: Interference, sender: Host, receiver: Host) -> None:
        self.sender, self.receiver, self._env, self._network = sender, receiver, env, network
        self.rank = receiver.rank + sender.number
        """Orders these messages among events of the same time."""
        self.places = env.tables.place_row[sender.place], env.tables.place_row[receiver.place]
        self._last = [(-1, 0.0, 0), (-1, 0.0, 0)]
        """When a message last left, its size, and how many such messages left before it at that moment. The second is
        for the past that is lived through again."""
        self._calm_s: float | None = None
        self._keys: dict[float, int] = {}

    def key(self, size_bytes: float) -> int:
        if size_bytes not in self._keys:
            pair = derive(key_of(self._env, self.sender), key_of(self._env, self.receiver))
            self._keys[size_bytes] = int(derive(pair, np.uint64(size_bytes)) >> ONE)
        return self._keys[size_bytes]

    def takes_s(self, size_bytes: float) -> float:
        """Seconds that a message takes that leaves now; below 0: it is lost."""
        if self._network.is_calm:
            if self._calm_s is None:
                self._calm_s = self._ask(time_of_message, 0.0, 0, 0)
            return self._calm_s
        moment, (last, size, others) = int(self._env.now * TICKS_PER_SECOND), self._last[self._env.is_in_past]
        others = others + 1 if (moment, size_bytes) == (last, size) else 0
        self._last[self._env.is_in_past] = moment, size_bytes, others
        return float(self._ask(time_of_message, size_bytes, self.key(size_bytes), moment + others))

    def lets_through(self, changes: int) -> bool:
        """Does a message arrive that left when the network had changed so many times?"""
        if self.places[0] == self.places[1]:
            return True
        has_cut = self._network.has_cut(self.sender.site, self.receiver.site, changes)
        return not has_cut and self._ask(time_of_message, 0.0, 0, 0) >= 0.0

    def _ask(self, function: Callable[..., Any], *arguments: float) -> Any:
        return KERNEL.callable(function)(self._env.tables.entry, *self.places, *arguments)


@dataclass(eq=False, slots=True, repr=False)
class Parcel:
    """One message on its way, perhaps several times."""

    mail: Mail
    way: Way
    size_bytes: float
    arrive: Callable[[], object]
    is_wanted: Callable[[float], bool] | None = None
    tries: int = 0
    since_s: float = field(init=False)
    """When it was first sent; `sent_s`: when it was last."""
    sent_s: float = field(init=False)
    changes: int = field(init=False)
    """How often the network had changed when the message left."""

    def leave(self) -> None:
        env, way = self.mail.env, self.way
        self.changes, self.sent_s = self.mail.network.changes, env.now
        taken_s = way.takes_s(self.size_bytes)
        if taken_s < 0.0:
            self.lose()
        else:
            env.call_at(self.sent_s + taken_s, way.rank, self.come_in)

    def come_in(self) -> None:
        way, is_unchanged = self.way, self.changes == self.mail.network.changes
        if not way.receiver.node_up or not (is_unchanged or way.lets_through(self.changes)):
            self.lose()
            return
        if self.tries:
            self.mail.late.discard(self)
        self.arrive()

    def lose(self) -> None:
        """It will be sent again, if somebody still wants that when the time has come."""
        if self.is_wanted is None:
            return
        env = self.mail.env
        if not self.tries:
            self.since_s = self.sent_s
        due_s = self.sent_s + min(RULES.resend_s * 2.0**self.tries, RULES.resend_max_s)
        self.tries += 1
        self.mail.late.add(self)
        env.call_at(max(due_s, env.now), self.way.sender.rank, self.leave_again)

    def leave_again(self) -> None:
        if self.is_wanted is not None and self.is_wanted(self.since_s):
            self.leave()
        else:
            self.mail.late.discard(self)


class Mail:
    def __init__(self, env: Environment, network: Interference) -> None:
        self.env, self.network = env, network
        self.trace: list[Letter] | None = None
        """All messages, where somebody asks for them by giving a list."""
        self.late: set[Parcel] = set()
        """Messages that were lost, and are sent again."""
        self._ways: dict[tuple[Host, Host], Way] = {}

    def letter(self, sender: str, receiver: str, message: Any) -> Letter | None:
        """An entry of the trace, if there is one."""
        if self.trace is None:
            return None
        self.trace.append(Letter(self.env.now, sender, receiver, message))
        return self.trace[-1]

    def way(self, sender: Host, receiver: Host) -> Way:
        ends = sender, receiver
        if ends not in self._ways:
            self._ways[ends] = Way(self.env, self.network, sender, receiver)
        return self._ways[ends]

    def carry(
        self,
        sender: Host,
        receiver: Host,
        size_bytes: float,
        arrive: Callable[[], object],
        is_wanted: Callable[[float], bool] | None = None,
    ) -> None:
        """Send a message. `arrive` is called if and when it reaches a machine that has power. A lost message is sent
        again while `is_wanted(first_sent_s)` is true; without `is_wanted` it is sent once."""
        way = self._ways.get((sender, receiver)) or self.way(sender, receiver)
        Parcel(self, way, size_bytes, arrive, is_wanted).leave()

    # Exchanges that rest

    def longest_s(self, hosts: Collection[Host]) -> float:
        """The longest time of a message among some hosts; infinite if times vary or messages may be lost."""
        if not self.network.is_calm:
            return inf
        places = np.array([self.env.tables.place_row[host.place] for host in hosts], np.int64)
        with addresses_of(places) as (rows,):
            return float(KERNEL.callable(max_message_time)(self.env.tables.entry, rows, len(places)))

    def first_odd(
        self, times_s: np.ndarray, hosts: Sequence[Host], stops: np.ndarray, sizes_bytes: np.ndarray, limit_s: float
    ) -> int:
        """The first *odd* turn: a message of it is lost, or it takes longer than `limit_s`. If none is, their number.

        Args:
            times_s: when each turn begins, shape (turns,).
            stops: the way of its messages, as positions in `hosts`, shape (turns or 1, messages + 1). Each message
                leaves when the one before arrives.
            sizes_bytes: shape (turns or 1, messages).
        """
        places = np.array([self.env.tables.place_row[host.place] for host in hosts])
        keys = np.array([key_of(self.env, host) for host in hosts])
        senders, receivers = stops[:, :-1], stops[:, 1:]
        pairs = derive(derive(keys[senders], keys[receivers]), np.asarray(sizes_bytes).astype(np.uint64)) >> ONE
        parts = np.broadcast_arrays(places[senders], places[receivers], sizes_bytes, pairs)
        legs = np.stack([part.astype(np.int64) for part in parts], axis=2)
        turns, count = len(times_s), legs.shape[1]
        legs = np.broadcast_to(legs, (turns, count, 4)).ravel()
        with addresses_of(np.ascontiguousarray(times_s), legs) as (begins, rows):
            return int(
                KERNEL.callable(first_failed_exchange)(self.env.tables.entry, begins, turns, rows, count, limit_s)
            )

    def next_odd(
        self, turn: int, time_s: Callable[[Any], Any], stops: Sequence[Host], size_bytes: float, limit_s: float
    ) -> float:
        """The next odd turn of an exchange, from `turn` on, if nothing disturbs the system (see `first_odd`). inf:
        there is none. Where latencies or losses are random, only `AHEAD` turns are looked at: the turn after them is
        returned if none of them is odd.

        The messages of a turn go from the first of `stops` to the last and back. Each leaves when the one before
        arrives. `time_s(turns)` says when turns begin; it takes a number or an array.
        """
        ways = [self.way(*ends) for ends in (*pairwise(stops), *pairwise(reversed(stops)))]
        if any(parcel.way.receiver in stops for parcel in self.late):
            return turn
        if self.network.is_calm:
            return inf if sum(way.takes_s(size_bytes) for way in ways) <= limit_s else turn
        to_and_fro = np.array([[*range(len(stops)), *reversed(range(len(stops) - 1))]])
        times_s = time_s(np.arange(turn, turn + AHEAD))
        return turn + self.first_odd(times_s, stops, to_and_fro, np.array([[size_bytes]]), limit_s)
