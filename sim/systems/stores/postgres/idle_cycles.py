"""Skip the messages of Patroni's control loop while a primary holds the lock and every live replica follows it.

The primary's cycle still takes one step, in which it reads its WAL position: a later failover depends on the position
that the DCS last saw, and the simulator cannot look that up afterwards. All other cycles, messages and expiry checks
are skipped. On waking, the last cycles are replayed with the recorded positions (`sim.engine.control.quiescence`).
"""

from collections import deque
from math import ceil
from typing import TYPE_CHECKING, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.control.hosts import Host
from sim.engine.daemons import MESSAGE_BYTES, Daemon, break_time_s
from sim.systems.stores.postgres.dcs import PEER_TIMEOUT_S, ROUNDING_S, Dcs, DcsData

if TYPE_CHECKING:
    from sim.systems.stores.postgres.patroni import Patroni

REPLAYED_CYCLES = 3
"""Minimum number of the primary's cycles that are replayed: enough to replace a stale stream and renew every key."""
MARGIN_S = 1.0
"""Seconds by which a key must outlast the start of the cycle that renews it. The cycle takes at most half of them."""


class Cycle(NamedTuple):
    """The start of one of the primary's cycles, and its WAL position then."""

    time_s: float
    last_bytes: float


class IdleCycles:
    """The skipped cycles of one database. Either all of them report new writes, which wake the replicas, or none."""

    def __init__(self, cluster: Cluster, data: DcsData, servers: list[Dcs], members: list[Patroni]) -> None:
        self._cluster, self._data, self._servers, self._members = cluster, data, servers, members
        self._cycles: deque[Cycle] = deque()
        """The cycles that waking would replay; empty unless they are being skipped."""
        self._last_dropped: Cycle | None = None
        data.before_change = self.resume

    def resume(self) -> None:
        self._cluster.quiescence.wake(self)

    def try_skip(self, primary: Patroni, last_bytes: float) -> bool:
        """Skip the cycle that the primary begins now, if it changes nothing but the WAL position in the DCS. Return
        whether it was skipped."""
        cycles = self._cycles
        has_writes = last_bytes != (cycles[-1].last_bytes if cycles else self._data.state.last_bytes)
        if not primary.has_chosen_voters(self._data.state) or (cycles and has_writes != self._has_writes):
            self.resume()
            return False
        if not cycles and not self._begin(primary, has_writes):
            return False
        cycles.append(Cycle(primary.now, last_bytes))
        if len(cycles) >= REPLAYED_CYCLES + 2 * self._stride:
            for _ in range(self._stride):
                self._last_dropped = cycles.popleft()
        return True

    def _begin(self, primary: Patroni, has_writes: bool) -> bool:
        live = [member for member in self._members if member.is_up]
        if not self._cluster.quiescence.may_skip or not self._is_steady(primary, live, has_writes):
            return False
        # Streams to dead replicas break and are reopened at the same cycles, whichever whole strides are left out.
        cycles_per_stream = break_time_s(self._servers[0], 0.0) / primary.cycle_s
        if abs(cycles_per_stream - round(cycles_per_stream)) < ROUNDING_S:
            return False
        self._primary, self._has_writes, self._stride = primary, has_writes, ceil(cycles_per_stream)
        self._last_dropped = None
        self._replicas = [member for member in live if member is not primary]
        for replica in self._replicas:
            replica.stop_cycles()
        for server in self._servers:
            server.stop_lock_checks()
        self._cluster.quiescence.skipped[self] = self._replay
        return True

    def _is_steady(self, primary: Patroni, live: list[Patroni], has_writes: bool) -> bool:
        """Return whether every live member renews its keys in time from now on, and learns nothing new."""
        data, state = self._data, self._data.state
        if state.members != {member.host for member in live} or data.lock_until_s < primary.now + MARGIN_S:
            return False
        for member in live:
            if not member.has_nothing_to_do(state) or member.cycle_s + MARGIN_S > data.ttl_s:
                return False
            renewal_s = member.now if member is primary else member.next_cycle_s
            if data.member_until_s[member.host] < renewal_s + MARGIN_S or not self._reaches_majority(member):
                return False
        if any(self._host(server).paused for server in self._servers):
            return False
        if self._cluster.messages.awaits_retransmission([self._host(one) for one in (*live, *self._servers)]):
            return False
        notifier = self._cluster.daemon(primary.dcs_address)
        return not has_writes or all(self._is_notified_steadily(notifier, member) for member in self._members)

    def _reaches_majority(self, member: Patroni) -> bool:
        """Return whether each request of a member is soon confirmed by a majority of the DCS."""
        server = self._cluster.daemon(member.dcs_address)
        limit_s = min(MARGIN_S, PEER_TIMEOUT_S, member.cycle_s, member.settings.retry_timeout_s / len(self._servers))
        peers = [peer for peer in self._servers if peer.is_up and self._is_near(server, peer, limit_s / 4.0)]
        return server.is_up and self._is_near(member, server, limit_s / 4.0) and 2 * len(peers) > len(self._servers)

    def _is_notified_steadily(self, notifier: Daemon, member: Patroni) -> bool:
        """Return whether a member gets each notification soon, or is dead and the next one opens a new stream."""
        if not member.is_up and notifier.stream_to(member.address) is not None:
            return False
        return not self._host(member).node_up or self._is_near(notifier, member, min(MARGIN_S, member.cycle_s) / 4.0)

    def _is_near(self, one: Daemon, other: Daemon, limit_s: float) -> bool:
        ends = self._host(one), self._host(other)
        return self._cluster.messages.fixed_round_trip_s(*ends, MESSAGE_BYTES, MESSAGE_BYTES, limit_s) is not None

    def _host(self, daemon: Daemon) -> Host:
        return self._cluster.hosts.find_host(daemon.host)

    def _replay(self) -> None:
        cycles, self._cycles = self._cycles, deque()
        start_s = cycles[0].time_s
        if self._last_dropped is not None:
            self._data.fast_forward(start_s, self._last_dropped.last_bytes)
        for cycle in cycles:
            self._primary.replay_cycle(*cycle)
        for replica in self._replicas:
            replica.resume_cycles(start_s)
        for server in self._servers:
            server.resume_lock_checks(start_s)
