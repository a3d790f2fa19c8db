"""Messages of the control plane. They use the same links, routes and faults as requests.

The latency and loss of a message depend only on its two hosts, its size and its send time. Because other messages do
not matter, heartbeats can be skipped. Where its path has a bandwidth, a message also shares that with all other
traffic, as a parcel. Skipped messages use none.

A lost message is retransmitted, by the rules of the transport `ideal`, while its sender waits for a reply. Handshakes
and acknowledgements are not modelled.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from math import inf
from typing import Any, Literal

import numpy as np

from sim.core.compiled.addresses import addresses_of
from sim.core.compiled.draws import derive, stream_key
from sim.core.compiled.jit import KERNEL
from sim.engine.clock import Environment
from sim.engine.control.hosts import Host
from sim.engine.control.network_faults import NetworkFaults
from sim.engine.kernel_loop import loop
from sim.kernel.state.codes import NONE
from sim.kernel.transport.control_messages import (
    TICKS_PER_SECOND,
    first_failed_exchange,
    idle_transmission_time,
    max_message_time,
    message_time_entry_point,
)
from sim.model import Ideal

RULES = Ideal()
"""The retransmission settings of control-plane messages."""
ONE = np.uint64(1)
AHEAD = 1024
"""Number of future ticks of a periodic request, such as a heartbeat, that are checked in advance for a lost or late
message when latency or loss is random."""
Outcome = Literal["ok", "refused", "reset", "timeout"]


@dataclass(eq=False)
class MessageRecord:
    """A trace record of one message. `arrived_s` is None while it is in flight, and stays None if it is lost."""

    sent_s: float
    sender: str
    receiver: str
    message: Any
    arrived_s: float | None = None
    request: MessageRecord | None = field(default=None, repr=False)
    """The request that a reply answers."""
    cause: MessageRecord | None = field(default=None, repr=False)
    """The request whose handler has sent it; only set for an event log."""
    interception: str = field(default="", repr=False)
    """Its fate in the fault `intercept`."""
    outcome: str = field(default="", repr=False)
    """How its call ended for the caller, at `ended_s`."""
    ended_s: float = field(default=0.0, repr=False)
    text: str = field(default="", repr=False)
    """Its text in an event log, if that is not the message's own."""
    use: Any = field(default=None, repr=False)
    """In an event log: its `DataUse`, if it concerns the data of a store."""


def resend_delay_s(tries: int) -> float:
    """Return the time from a transmission to the next one, after `tries` earlier retransmissions."""
    return min(RULES.resend_s * 2.0**tries, RULES.resend_max_s)


def host_key(env: Environment, host: Host) -> np.uint64:
    """Return the random key of a host's messages."""
    return stream_key(env.tables.model.run.seed, env.tables.replication, f"mail:{host.name}")


class MessageRoute:
    """The route of messages from one host to another."""

    def __init__(self, env: Environment, network: NetworkFaults, sender: Host, receiver: Host) -> None:
        self.sender, self.receiver, self._env, self._network = sender, receiver, env, network
        self.rank = receiver.rank + sender.number
        """Tie-breaker that orders these messages among events with the same timestamp."""
        self.places = env.tables.location_rows[sender.place], env.tables.location_rows[receiver.place]
        self._last = [(-1, 0.0, 0), (-1, 0.0, 0)]
        """The send time and size of the last message on this route, and the number of equal messages sent before it at
        that time. The second entry is used while skipped messages are replayed."""
        self.constant_latency_s: float | None = None
        """The latency of every message while the network is constant. None until it is known, and with bandwidths."""
        self._keys: dict[float, int] = {}
        self.has_bandwidths = bool(env.tables.state["links_unit"])
        self._instances = tuple(env.tables.instance_row.get(host.name, NONE) for host in (sender, receiver))

    def random_key(self, size_bytes: float) -> int:
        if size_bytes not in self._keys:
            pair = derive(host_key(self._env, self.sender), host_key(self._env, self.receiver))
            self._keys[size_bytes] = int(derive(pair, np.uint64(size_bytes)) >> ONE)
        return self._keys[size_bytes]

    def latency_s(self, size_bytes: float) -> float:
        """Return the latency of a message sent now, in seconds; negative if it is lost."""
        if self._network.is_constant:
            if self.has_bandwidths:
                return float(self._call_kernel(message_time_entry_point, size_bytes, 0, 0))
            if self.constant_latency_s is None:
                self.constant_latency_s = self._call_kernel(message_time_entry_point, 0.0, 0, 0)
            return self.constant_latency_s
        moment, (last, size, others) = int(self._env.now * TICKS_PER_SECOND), self._last[self._env.is_in_past]
        others = others + 1 if (moment, size_bytes) == (last, size) else 0
        self._last[self._env.is_in_past] = moment, size_bytes, others
        return float(
            self._call_kernel(message_time_entry_point, size_bytes, self.random_key(size_bytes), moment + others)
        )

    def sample_latency_s(self, size_bytes: float, number: int) -> float:
        """Return a possible latency without sending anything; negative for a loss. Samples with the same number differ
        only by what their sizes cause."""
        return float(self._call_kernel(message_time_entry_point, size_bytes, self.random_key(0.0), number))

    def fixed_latency_s(self, size_bytes: float) -> float:
        """Return the latency of every message on a deterministic network, without sending one; negative for a loss."""
        return self.latency_s(size_bytes) if self._network.is_constant else self.sample_latency_s(size_bytes, 0)

    @property
    def is_cut(self) -> bool:
        """Whether every message is lost until a fault ends: the receiver has no power, or the network drops them all.
        A routed network may have another path."""
        if not self.receiver.node_up:
            return True
        has_fixed_path = not self._network.is_constant and not self._env.tables.model.network.routed
        return has_fixed_path and not self.is_deliverable(self._network.changes)

    def send_parcel(
        self, size_bytes: float, latency_s: float, arrive: Callable[[], None], lose: Callable[[], None]
    ) -> bool:
        """Send a message through the bandwidths of its path. Return False if there are none."""
        env = self._env
        idle_s = float(self._call_kernel(idle_transmission_time, *self._instances, size_bytes))
        if idle_s < 0.0:
            return False

        def passed(outcome: str) -> None:
            env.call_at(env.now + max(latency_s - idle_s, 0.0), self.rank, arrive if outcome == "ok" else lose)

        sender, receiver = (place | (row + 1) << 32 for place, row in zip(self.places, self._instances, strict=True))
        env.begin_kernel_operation(loop.PARCEL, sender, 0, passed, receiver, size_bytes)
        return True

    def is_deliverable(self, changes: int) -> bool:
        """Return whether a message can still arrive if it was sent when the network had undergone `changes` topology
        changes."""
        if self.places[0] == self.places[1]:
            return True
        is_current = changes == self._network.changes
        has_cut = not is_current and self._network.was_route_cut_since(self.sender.site, self.receiver.site, changes)
        return not has_cut and self._call_kernel(message_time_entry_point, 0.0, 0, 0) >= 0.0

    def _call_kernel(self, function: Callable[..., Any], *arguments: float) -> Any:
        return KERNEL.callable(function)(self._env.tables.entry, *self.places, *arguments)


@dataclass(eq=False, slots=True, repr=False)
class MessageInFlight:
    """One message in flight, including its retransmissions."""

    messages: ControlNetwork
    route: MessageRoute
    size_bytes: float
    arrive: Callable[[], object]
    is_wanted: Callable[[float], bool] | None = None
    tries: int = 0
    since_s: float = field(init=False)
    """The time of the first transmission; `sent_s` is that of the latest."""
    sent_s: float = field(init=False)
    changes: int = field(init=False)
    """The number of network topology changes that had occurred when this message was last transmitted."""

    def transmit(self) -> None:
        env, route = self.messages.env, self.route
        self.changes, self.sent_s = self.messages.network.changes, env.now
        taken_s = route.latency_s(self.size_bytes)
        if taken_s < 0.0:
            self.handle_loss()
        elif not (
            route.has_bandwidths
            and not env.is_in_past
            and route.send_parcel(self.size_bytes, taken_s, self.deliver, self.handle_loss)
        ):
            env.call_at(self.sent_s + taken_s, route.rank, self.deliver)

    def deliver(self) -> None:
        route, is_unchanged = self.route, self.changes == self.messages.network.changes
        if not route.receiver.node_up or not (is_unchanged or route.is_deliverable(self.changes)):
            self.handle_loss()
            return
        if self.tries:
            self.messages.late.discard(self)
        self.arrive()

    def handle_loss(self) -> None:
        """Schedule the retransmission of a lost message. It is sent only if the sender still waits for delivery by
        then."""
        if self.is_wanted is None:
            return
        env = self.messages.env
        if not self.tries:
            self.since_s = self.sent_s
        due_s = self.sent_s + resend_delay_s(self.tries)
        self.tries += 1
        self.messages.late.add(self)
        env.call_at(max(due_s, env.now), self.route.sender.rank, self.retransmit)

    def retransmit(self) -> None:
        if self.is_wanted is not None and self.is_wanted(self.since_s):
            self.transmit()
        else:
            self.messages.late.discard(self)


class ControlNetwork:
    def __init__(self, env: Environment, network: NetworkFaults) -> None:
        self.env, self.network = env, network
        self.trace: list[MessageRecord] | None = None
        """Set this to a list to record all messages."""
        self.late: set[MessageInFlight] = set()
        """Lost messages that wait for their retransmission."""
        self._routes: dict[tuple[Host, Host], MessageRoute] = {}

    def record_message(self, sender: str, receiver: str, message: Any) -> MessageRecord | None:
        """Add a message to the trace and return its record, or None if tracing is off."""
        if self.trace is None:
            return None
        self.trace.append(MessageRecord(self.env.now, sender, receiver, message))
        return self.trace[-1]

    def route(self, sender: Host, receiver: Host) -> MessageRoute:
        ends = sender, receiver
        if ends not in self._routes:
            self._routes[ends] = MessageRoute(self.env, self.network, sender, receiver)
        return self._routes[ends]

    def send_message(
        self,
        sender: Host,
        receiver: Host,
        size_bytes: float,
        arrive: Callable[[], object],
        is_wanted: Callable[[float], bool] | None = None,
    ) -> None:
        """Send a message. `arrive` is called if and when it reaches a machine that has power. A lost message is sent
        again while `is_wanted(first_sent_s)` is true; without `is_wanted` it is sent once."""
        route = self._routes.get((sender, receiver)) or self.route(sender, receiver)
        latency_s, network = route.constant_latency_s, self.network
        if latency_s is None or latency_s < 0.0 or not network.is_constant:
            MessageInFlight(self, route, size_bytes, arrive, is_wanted).transmit()
            return
        env = self.env
        now_s = float(env._now)
        env.call_at(
            now_s + latency_s, route.rank, self._deliver, route, size_bytes, arrive, is_wanted, now_s, network.changes
        )

    def _deliver(
        self,
        route: MessageRoute,
        size_bytes: float,
        arrive: Callable[[], object],
        is_wanted: Callable[[float], bool] | None,
        sent_s: float,
        changes: int,
    ) -> None:
        """Deliver a message that was sent on a constant network. It becomes an object only if it may be lost."""
        if changes == self.network.changes and route.receiver.node_up:
            arrive()
            return
        message = MessageInFlight(self, route, size_bytes, arrive, is_wanted)
        message.sent_s, message.changes = sent_s, changes
        message.deliver()

    # Fast-forwarding of exchanges

    def steady_outcome(self, asker: Host, peer: Host) -> Outcome | None:
        """Return how requests end while the system does not change, unless a message is lost by chance or the reply is.
        Return None if the peer is paused, so that they pile up."""
        if self.route(asker, peer).is_cut:
            return "timeout"
        if not peer.up:
            return "refused"
        return None if peer.paused else "ok"

    def fixed_round_trip_s(
        self, asker: Host, peer: Host, request_bytes: float, reply_bytes: float, limit_s: float
    ) -> tuple[float, float] | None:
        """Return the latencies of a request and of its reply, if they are always the same and below `limit_s` in
        sum."""
        if not self.network.is_deterministic:
            return None
        there_s = self.route(asker, peer).fixed_latency_s(request_bytes)
        back_s = self.route(peer, asker).fixed_latency_s(reply_bytes)
        return (there_s, back_s) if min(there_s, back_s) >= 0.0 and there_s + back_s < limit_s else None

    def awaits_retransmission(self, hosts: Collection[Host]) -> bool:
        """Return whether a lost message can still reach one of these hosts while the system does not change."""
        routes = {message.route for message in self.late if message.route.receiver in hosts}
        return not all(route.is_cut for route in routes)

    def max_latency_s(self, hosts: Collection[Host]) -> float:
        """Return the maximum latency between these hosts; inf if latency is random or messages can be lost."""
        if not self.network.is_constant:
            return inf
        places = np.array([self.env.tables.location_rows[host.place] for host in hosts], np.int64)
        with addresses_of(places) as (rows,):
            return float(KERNEL.callable(max_message_time)(self.env.tables.entry, rows, len(places)))

    def first_failed_tick(
        self, times_s: np.ndarray, hosts: Sequence[Host], stops: np.ndarray, sizes_bytes: np.ndarray, limit_s: float
    ) -> int:
        """Return the first tick of a periodic request that *fails*: it loses a message or takes longer than `limit_s`.
        If no tick fails, return the number of ticks.

        Args:
            times_s: the start time of each tick, shape (ticks,).
            stops: the route of its messages, as positions in `hosts`, shape (ticks or 1, messages + 1). Each
                message is sent when the previous one arrives.
            sizes_bytes: shape (ticks or 1, messages).
        """
        places = np.array([self.env.tables.location_rows[host.place] for host in hosts])
        keys = np.array([host_key(self.env, host) for host in hosts])
        senders, receivers = stops[:, :-1], stops[:, 1:]
        pairs = derive(derive(keys[senders], keys[receivers]), np.asarray(sizes_bytes).astype(np.uint64)) >> ONE
        parts = np.broadcast_arrays(places[senders], places[receivers], sizes_bytes, pairs)
        legs = np.stack([part.astype(np.int64) for part in parts], axis=2)
        ticks, count = len(times_s), legs.shape[1]
        legs = np.broadcast_to(legs, (ticks, count, 4)).ravel()
        with addresses_of(np.ascontiguousarray(times_s), legs) as (begins, rows):
            return int(
                KERNEL.callable(first_failed_exchange)(self.env.tables.entry, begins, ticks, rows, count, limit_s)
            )

    def next_failed_tick(
        self,
        tick: int,
        time_s: Callable[[Any], Any],
        stops: Sequence[Host],
        size_bytes: float,
        limit_s: float,
        reply_bytes: float | None = None,
    ) -> float:
        """Return the next failed tick of an exchange from `tick` on, assuming that the system does not change; inf if
        there is none. With random latency or loss only `AHEAD` ticks are checked, and the tick after them is returned
        if none fails.

        In each tick, messages go from the first of `stops` to the last and back. `time_s` maps a tick, or an array of
        ticks, to its start time. Replies have the size of requests, unless `reply_bytes` is given.
        """
        routes = [self.route(*ends) for ends in (*pairwise(stops), *pairwise(reversed(stops)))]
        sizes = [size_bytes] * (len(stops) - 1) + [reply_bytes or size_bytes] * (len(stops) - 1)
        if self.awaits_retransmission(stops):
            return tick
        if self.network.is_deterministic:
            latencies_s = [route.fixed_latency_s(size) for route, size in zip(routes, sizes, strict=True)]
            return inf if min(latencies_s, default=0.0) >= 0.0 and sum(latencies_s) <= limit_s else tick
        round_trip = np.array([[*range(len(stops)), *reversed(range(len(stops) - 1))]])
        times_s = time_s(np.arange(tick, tick + AHEAD, dtype=np.int64))
        return tick + self.first_failed_tick(times_s, stops, round_trip, np.array([sizes]), limit_s)
