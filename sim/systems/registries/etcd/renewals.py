"""Lease keep-alives of an etcd client, which share one stream to one member.

Source: etcd's `clientv3` 3.4 and 3.5, `lease.go`: the client checks every 500 ms, and sends a keep-alive at the first
check after a third of the TTL. It gives up a lease that has not been confirmed for a whole TTL, and a new
lease if its first keep-alive is not confirmed within 5 s.
"""

from collections.abc import Callable
from functools import partial
from math import ceil, floor, inf

from sim.engine.control.timers import SkippablePeriodicRequest
from sim.engine.daemons import MESSAGE_BYTES, RpcResult
from sim.systems.registries.etcd.connections import Connection, ConnectionOwner, MemberStream
from sim.systems.registries.etcd.server import EtcdServer, LeaseKeepAlive, LeaseKeepAliveReply

SEND_CHECK_S = 0.5
"""Interval between checks for due keep-alives, and delay before a broken stream is reopened (`retryConnWait`)."""
DEADLINE_CHECK_S = 1.0
"""Interval between a client's checks for leases that were not confirmed within their TTL (`deadlineLoop`)."""
FIRST_KEEP_ALIVE_TIMEOUT_S = 5.0
"""Time that a new lease has for its first keep-alive, whatever its TTL (`defaultTTL`; the client sets no
`DialTimeout`)."""
ROUNDING_MARGIN_S = 1e-6
"""Rounding margin in seconds: if a lease renewal falls due this close to a periodic check, rounding decides which check
sends it."""


def renewal_interval_s(ttl_s: float) -> float:
    """Return the time between two keep-alives of a lease: until the first check after a third of its TTL."""
    return SEND_CHECK_S * (floor(ttl_s / 3.0 / SEND_CHECK_S) + 1)


class LeaseKeeper:
    """Renews all etcd leases of one process, from the start of the process until it dies."""

    def __init__(self, client: ConnectionOwner) -> None:
        self._client = client
        self.leases: dict[str, LeaseRenewal] = {}
        self.stream = MemberStream(client, SEND_CHECK_S, self._start_renewals, self._end)
        self._first_check_s = self.ahead_s = 0.0
        """The time of the first check for due lease renewals, on the node's clock, and the delay between opening the
        keep-alive stream and that check."""
        first_s = DEADLINE_CHECK_S * (client.uniform() if client.is_old else 1.0)
        self.deadlines = client.every(DEADLINE_CHECK_S, self._check_deadlines, first_s, self._first_deadline_s)

    def start_renewing(
        self,
        lease: str,
        ttl_s: float,
        lost: Callable[[], None],
        confirmed_ago_s: float = 0.0,
        kept: Callable[[float], None] | None = None,
    ) -> None:
        """Start keeping a lease alive. `lost` is called if it ends, or is not confirmed in time.

        `kept` is called at each confirmation, with the send time of the keep-alive.
        """
        client = self._client
        renewal = self.leases[lease] = LeaseRenewal(self, client, lease, lost, kept)
        confirmed_s = client.clock_s - confirmed_ago_s
        renewal.next_s = confirmed_s + ttl_s / 3.0 if confirmed_ago_s else confirmed_s
        renewal.deadline_s = confirmed_s + (ttl_s if confirmed_ago_s else FIRST_KEEP_ALIVE_TIMEOUT_S)
        self.deadlines.reschedule(renewal.deadline_s)
        if self.stream.on is not None:
            renewal.begin(self.stream.on, (self._first_check_s - client.clock_s) % SEND_CHECK_S)
        else:
            self.ahead_s = SEND_CHECK_S - confirmed_ago_s % SEND_CHECK_S if confirmed_ago_s else 0.0
            self.stream.ensure_open()

    def stop_renewing(self, lease: str) -> None:
        if lease in self.leases:
            self.leases[lease].end()
            del self.leases[lease]

    def _start_renewals(self, connection: Connection) -> None:
        self._first_check_s = self._client.clock_s + self.ahead_s
        for renewal in self.leases.values():
            renewal.begin(connection, self.ahead_s)
        self.ahead_s = 0.0

    def _end(self) -> None:
        for renewal in self.leases.values():
            renewal.end()

    def report_lease_lost(self, lease: str) -> None:
        lost = self.leases[lease].lost
        self.stop_renewing(lease)
        lost()

    def _first_deadline_s(self) -> float:
        return min((renewal.deadline_s for renewal in self.leases.values()), default=inf)

    def _check_deadlines(self) -> None:
        for lease in [lease for lease, kept in self.leases.items() if kept.deadline_s < self._client.clock_s]:
            self.report_lease_lost(lease)


class LeaseRenewal:
    """The keep-alive state of one lease."""

    def __init__(
        self,
        owner: LeaseKeeper,
        client: ConnectionOwner,
        lease: str,
        lost: Callable[[], None],
        kept: Callable[[float], None] | None,
    ) -> None:
        self.lost = lost
        self.next_s = self.deadline_s = 0.0
        self._owner, self._client, self._lease, self._kept = owner, client, lease, kept
        self._checks: SkippablePeriodicRequest | None = None
        self._unanswered: set[int] = set()

    def begin(self, connection: Connection, first_s: float) -> None:
        self._connection = connection
        self._sent_tick, self._confirmed_tick, self._kept_s = 0, 0, -inf
        self._unanswered.clear()
        self._checks = self._client.exchange(
            SEND_CHECK_S,
            self._send_if_due,
            first_s,
            self._skippable_until,
            self._replay_start_tick,
            lambda: self.next_s,
        )
        self._tcp, self._stream = connection.tcp, self._owner.stream.number
        self._tcp.periodic[self._checks] = None

    def end(self) -> None:
        """Stop sending keep-alives, because the stream has ended or the lease is no longer needed."""
        if self._checks is not None:
            self._checks.cancel()
            self._tcp.periodic.pop(self._checks, None)

    def _send_if_due(self) -> None:
        if self.next_s <= self._client.clock_s:
            assert self._checks is not None
            self._sent_tick = self._checks.tick
            self._unanswered.add(self._sent_tick)
            if len(self._unanswered) > 1 and len(self._owner.leases) > 1:
                self._tcp.wake_periodic()  # the other leases' keep-alives now wait behind this one's
            now_s = self._client.now
            then = partial(self._on_keep_alive_reply, self._stream, now_s, self._sent_tick)
            self._connection.request(LeaseKeepAlive(self._lease, False, self._stream, now_s), then, is_periodic=True)

    def _on_keep_alive_reply(self, stream: int, asked_s: float, tick: int, answer: RpcResult) -> None:
        if stream != self._owner.stream.number:
            return
        self._unanswered.discard(tick)
        goes_on = answer.outcome == "ok" and isinstance(answer.message, LeaseKeepAliveReply)
        is_open = self._owner.stream.handle_reply(self._connection, answer, goes_on)
        if not is_open or self._lease not in self._owner.leases:
            return
        now_s, ttl_s = self._client.clock_s, answer.message.ttl_s
        if ttl_s <= 0.0:
            self._owner.report_lease_lost(self._lease)
            return
        self._kept_s, self._confirmed_tick = asked_s, tick
        self._third_s = ttl_s / 3.0
        self.next_s, self.deadline_s = now_s + self._third_s, now_s + ttl_s
        if self._kept is not None:
            self._kept(asked_s)

    # Fast-forwarding

    def _skippable_until(self, tick: int) -> float:
        """Return the tick up to which renewals can be skipped; `tick` itself if none can.

        Skipping starts after one renewal completes while the system is quiescent, since all later ones would take as
        long. Meanwhile neither the client nor the leader checks the lease for expiry.
        """
        client, checks = self._client, self._checks
        assert checks is not None
        if self._kept is not None and client.cluster.checks:
            return tick  # invariant checkers must see every renewal
        if (
            not self._tcp.is_steady
            or any(renewal._unanswered for renewal in self._owner.leases.values())
            or self._confirmed_tick != self._sent_tick
            or self._kept_s <= client.cluster.quiescence.woken_s
        ):
            return tick
        if not ROUNDING_MARGIN_S < checks.tick_clock_s(tick) - self.next_s < SEND_CHECK_S - ROUNDING_MARGIN_S:
            return tick
        member = client.cluster.daemon(self._connection.address)
        assert isinstance(member, EtcdServer)
        primary = member.leader_server()
        if primary is None:
            return tick
        period, messages = tick - self._confirmed_tick, client.cluster.messages
        if (period - 1) * SEND_CHECK_S > self._third_s + ROUNDING_MARGIN_S and not messages.network.is_constant:
            return tick  # the last reply was slow; later renewals will be sent one check earlier
        stops = [
            client.cluster.hosts.find_host(host) for host in dict.fromkeys((client.host, member.host, primary.host))
        ]
        limit_s = period * SEND_CHECK_S - self._third_s - ROUNDING_MARGIN_S
        skippable = messages.next_failed_tick(
            0, lambda k: checks.tick_time_s(tick + k * period), stops, MESSAGE_BYTES, limit_s
        )
        if skippable > 0:
            self._resume_expiry = primary.suspend_expiry(self._lease)
            self._period, self._saved_deadline_s, self.deadline_s = period, self.deadline_s, inf
        return tick + skippable * period

    def _replay_start_tick(self, first: int, tick: int) -> int:
        """Return the tick from which the last two renewals are replayed.

        While the last one is in flight, the one before it determines when the lease expires.
        """
        skipped = max(ceil((tick - first) / self._period) - 2, 0) * self._period
        later_s = skipped * SEND_CHECK_S
        self.next_s += later_s
        self.deadline_s = self._saved_deadline_s + later_s
        self._owner.deadlines.reschedule()
        self._resume_expiry(later_s)
        return first + skipped
