"""How a client keeps its leases alive, all of them on one stream to one member.

Source: etcd's `clientv3` 3.4 and 3.5, `lease.go`: a keep-alive at the first look, every 500 ms, after a third of the
time to live; a lease is given up when it was not confirmed for its whole time.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from math import ceil, inf
from typing import TYPE_CHECKING

from sim.engine.daemons import MESSAGE_BYTES, Answer
from sim.engine.timers import Exchange
from sim.systems.registries.etcd.connections import Connection, MemberStream
from sim.systems.registries.etcd.server import TCP_GIVES_UP_S, KeepAlive, KeptAlive, Server

if TYPE_CHECKING:
    from sim.systems.registries.etcd.client import Client

LOOK_EVERY_S = 0.5
"""Between two looks, and before a broken stream is opened anew (`retryConnWait`)."""
DEADLINE_CHECK_S = 1.0
"""How often a client looks for leases that nobody has confirmed for their whole time (`deadlineLoop`)."""
TOO_CLOSE_S = 1e-6
"""Where a renewal falls due so close to a look, rounding decides at which look it is sent."""


class Renewals:
    """All leases that a process keeps alive in one life."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self.leases: dict[str, Renewal] = {}
        self.stream = MemberStream(client, LOOK_EVERY_S, self._begin, self._end)
        self._first_look_s = self._ahead_s = 0.0
        """When leases are first looked at, by the node's clock; and how long this is after the stream was opened."""
        first_s = DEADLINE_CHECK_S * (client.uniform() if client.is_old else 1.0)
        self.deadlines = client.every(DEADLINE_CHECK_S, self._look_at_deadlines, first_s, self._first_deadline_s)

    def keep(
        self,
        lease: str,
        ttl_s: float,
        lost: Callable[[], None],
        confirmed_ago_s: float = 0.0,
        kept: Callable[[float], None] | None = None,
    ) -> None:
        """Keep a lease alive from now on. `lost` is called when it has ended, or was not confirmed for its whole time.
        `kept` is called at each confirmation, with the time at which the client had asked for it."""
        client = self._client
        renewal = self.leases[lease] = Renewal(self, client, lease, lost, kept)
        confirmed_s = client.clock_s - confirmed_ago_s
        renewal.next_s = confirmed_s + ttl_s / 3.0 if confirmed_ago_s else confirmed_s
        renewal.deadline_s = confirmed_s + ttl_s
        self.deadlines.reschedule(renewal.deadline_s)
        if self.stream.on is not None:
            renewal.begin(self.stream.on, (self._first_look_s - client.clock_s) % LOOK_EVERY_S)
        else:
            self._ahead_s = LOOK_EVERY_S - confirmed_ago_s % LOOK_EVERY_S if confirmed_ago_s else 0.0
            self.stream.begin()

    def forget(self, lease: str) -> None:
        if lease in self.leases:
            self.leases[lease].end()
            del self.leases[lease]

    def _begin(self, connection: Connection) -> None:
        self._first_look_s = self._client.clock_s + self._ahead_s
        for renewal in self.leases.values():
            renewal.begin(connection, self._ahead_s)
        self._ahead_s = 0.0

    def _end(self) -> None:
        for renewal in self.leases.values():
            renewal.end()

    def lose(self, lease: str) -> None:
        lost = self.leases[lease].lost
        self.forget(lease)
        lost()

    def _first_deadline_s(self) -> float:
        return min((renewal.deadline_s for renewal in self.leases.values()), default=inf)

    def _look_at_deadlines(self) -> None:
        for lease in [lease for lease, kept in self.leases.items() if kept.deadline_s < self._client.clock_s]:
            self.lose(lease)


class Renewal:
    """One lease that is kept alive."""

    def __init__(
        self,
        owner: Renewals,
        client: Client,
        lease: str,
        lost: Callable[[], None],
        kept: Callable[[float], None] | None,
    ) -> None:
        self.lost = lost
        self.next_s = self.deadline_s = 0.0
        self._owner, self._client, self._lease, self._kept = owner, client, lease, kept
        self._looks: Exchange | None = None

    def begin(self, connection: Connection, first_s: float) -> None:
        self._connection = connection
        self._asked_turn, self._kept_turn, self._kept_s = 0, 0, -inf
        self._unanswered: set[int] = set()
        self._looks = self._client.exchange(
            LOOK_EVERY_S, self._look, first_s, self._until, self._resume, lambda: self.next_s
        )

    def end(self) -> None:
        """The stream is over, or nobody needs the lease any more."""
        if self._looks is not None:
            self._looks.cancel()

    def _look(self) -> None:
        if self.next_s <= self._client.clock_s:
            assert self._looks is not None
            self._asked_turn = self._looks.tick
            self._unanswered.add(self._asked_turn)
            then = partial(self._answered, self._connection, self._client.now, self._asked_turn, self._unanswered)
            self._client.ask(self._connection.address, KeepAlive(self._lease), then, TCP_GIVES_UP_S)

    def _answered(
        self, connection: Connection, asked_s: float, turn: int, unanswered: set[int], answer: Answer
    ) -> None:
        unanswered.discard(turn)
        goes_on = answer.outcome == "ok" and isinstance(answer.message, KeptAlive)
        if not self._owner.stream.heard(connection, answer, goes_on) or self._lease not in self._owner.leases:
            return
        now_s, ttl_s = self._client.clock_s, answer.message.ttl_s
        if ttl_s <= 0.0:
            self._owner.lose(self._lease)
            return
        self._kept_s, self._kept_turn = asked_s, turn
        self._third_s = ttl_s / 3.0
        self.next_s, self.deadline_s = now_s + self._third_s, now_s + ttl_s
        if self._kept is not None:
            self._kept(asked_s)

    # Rest

    def _until(self, turn: int) -> float:
        """Renewals rest once one was asked for and answered without a disturbance: all later ones would take as long.
        Meanwhile neither the client nor the leader looks whether the lease is over."""
        client, looks = self._client, self._looks
        assert looks is not None
        if self._kept is not None and client.cluster.checks:
            return turn  # safety checkers are told of each renewal
        if self._unanswered or self._kept_turn != self._asked_turn or self._kept_s <= client.cluster.quiescence.woken_s:
            return turn
        if not TOO_CLOSE_S < looks.clock_s(turn) - self.next_s < LOOK_EVERY_S - TOO_CLOSE_S:
            return turn
        member = client.cluster.daemon(self._connection.address)
        assert isinstance(member, Server)
        primary = member.primary()
        if primary is None:
            return turn
        period, mail = turn - self._kept_turn, client.cluster.messages
        if (period - 1) * LOOK_EVERY_S > self._third_s + TOO_CLOSE_S and not mail.network.is_constant:
            return turn  # the last answer was slow; others will come a look earlier
        stops = [client.cluster.hosts.find(host) for host in dict.fromkeys((client.host, member.host, primary.host))]
        limit_s = period * LOOK_EVERY_S - self._third_s - TOO_CLOSE_S
        odd = mail.next_failed_tick(0, lambda k: looks.time_s(turn + k * period), stops, MESSAGE_BYTES, limit_s)
        if odd > 0:
            self._end_rest = primary.let_rest(self._lease)
            self._period, self._rested_s, self.deadline_s = period, self.deadline_s, inf
        return turn + odd * period

    def _resume(self, first: int, turn: int) -> int:
        """Live through the last two renewals. While the last is under way, the one before it decides how long the lease
        lasts."""
        skipped = max(ceil((turn - first) / self._period) - 2, 0) * self._period
        later_s = skipped * LOOK_EVERY_S
        self.next_s += later_s
        self.deadline_s = self._rested_s + later_s
        self._owner.deadlines.reschedule()
        self._end_rest(later_s)
        return first + skipped
