"""A client's connections: one to each member, dialled again when it breaks, and how it finds out that one has.

Source: etcd's clientv3 3.4 and 3.5 over grpc-go: requests and streams go round robin over the connections that are
ready; backoff as in grpc's connection-backoff.md; keep-alives of gRPC are off unless asked for, those of the kernel are
on (`net.Dialer`), answered by the kernel of the other machine, even for a process that stands still.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Literal

from sim.engine.daemons import Answer, Daemon
from sim.engine.timers import Exchange, Timer
from sim.systems.registries.etcd.server import Hello

if TYPE_CHECKING:
    from sim.systems.registries.etcd import Etcd
    from sim.systems.registries.etcd.client import Client

DIAL_TIMEOUT_S, BACKOFF_S, BACKOFF_FACTOR, BACKOFF_MOST_S, BACKOFF_JITTER = 20.0, 1.0, 1.6, 120.0, 0.2
"""grpc-go's connection backoff."""
TCP_KEEP_ALIVE_S, TCP_KEEP_ALIVE_PROBES = 15.0, 9
"""Go's dialer lets the kernel probe an idle connection so often (`net.Dialer`); Linux gives up after so many."""
PROBE_BYTES = 40.0
PING_BYTES = 17.0


class Connection:
    """A connection to one member. The functions in `streams` are called when it breaks."""

    def __init__(self, owner: Daemon, address: str, settings: Etcd, ready: Callable[[], None]) -> None:
        self.address = address
        self.state: Literal["dialling", "ready", "waiting"] = "waiting"
        self.streams: list[Callable[[], None]] = []
        self._owner, self._settings, self._ready = owner, settings, ready
        self._peer = owner.cluster.hosts.find(address.partition("/")[0])
        self._failures = self._life = self._silent = 0
        self._timers: list[Timer] = []
        self._generation = 0

    def dial(self) -> None:
        self.state = "dialling"
        self._owner.ask(self.address, Hello(), self._dialled, DIAL_TIMEOUT_S, PING_BYTES, PING_BYTES)

    def open(self, is_old: bool = False) -> None:
        """The connection is ready. `is_old`: it has been for long."""
        self.state, self._failures, self._silent = "ready", 0, 0
        self._life = self._peer.incarnation
        self._generation += 1
        self._timers = [self._begin(TCP_KEEP_ALIVE_S, self._probe, PROBE_BYTES, TCP_KEEP_ALIVE_S, is_old)]
        every_s, timeout_s = self._settings.keep_alive_s, self._settings.keep_alive_timeout_s
        if every_s is not None:
            self._timers.append(self._begin(every_s, self._ping, PING_BYTES, min(every_s, timeout_s), is_old))
        self._ready()

    def heard(self, answer: Answer) -> None:
        """A request on this connection has ended. If the member has restarted since it was dialled, the connection
        breaks now, and not before: only an answer tells a client of the restart, as a reset by TCP does."""
        is_other_life = answer.outcome == "ok" and self._peer.incarnation != self._life
        if answer.outcome in ("refused", "reset") or is_other_life:
            self.broke()

    def broke(self) -> None:
        """Its streams end; it is dialled again at once."""
        if self.state != "ready":
            return
        for timer in self._timers:
            timer.cancel()
        streams, self.streams = self.streams, []
        self.dial()
        for told in streams:
            told()

    def _dialled(self, answer: Answer) -> None:
        if answer.outcome == "ok":
            self.open()
            return
        self.state = "waiting"
        wait_s = min(BACKOFF_S * BACKOFF_FACTOR**self._failures, BACKOFF_MOST_S)
        self._failures += 1
        self._owner.after(wait_s * (1.0 + BACKOFF_JITTER * (2.0 * self._owner.uniform() - 1.0)), self.dial)

    def _begin(
        self, every_s: float, ask: Callable[[], None], size_bytes: float, limit_s: float, is_old: bool
    ) -> Exchange:
        """Ask the member every so often. This may rest while the member answers within `limit_s`."""
        owner = self._owner
        here, there = owner.cluster.hosts.find(owner.host), self._peer

        def until(turn: int) -> float:
            is_answered = there.is_running and there.incarnation == self._life and self._silent <= 1
            if not is_answered:
                return turn
            return owner.cluster.messages.next_failed_tick(
                turn - 1, exchange.time_s, (here, there), size_bytes, limit_s
            )

        def resume(first: int, turn: int) -> int:
            """The last answer may still be under way."""
            return max(first, turn - 1)

        exchange = owner.exchange(every_s, ask, every_s * (owner.uniform() if is_old else 1.0), until, resume)
        return exchange

    def _ping(self) -> None:
        """A gRPC keep-alive, which the process answers."""
        generation = self._generation

        def then(answer: Answer) -> None:
            if generation == self._generation and answer.outcome != "ok":
                self.broke()

        self._owner.ask(self.address, Hello(), then, self._settings.keep_alive_timeout_s, PING_BYTES, PING_BYTES)

    def _probe(self) -> None:
        """A TCP keep-alive, which the other machine answers: it knows the connection, or resets it."""
        if self._silent >= TCP_KEEP_ALIVE_PROBES:
            self.broke()
            return
        self._silent += 1
        mail, here, there = self._owner.cluster.messages, self._owner.cluster.hosts.find(self._owner.host), self._peer
        life, generation, lives = self._life, self._generation, here.incarnation

        def arrive() -> None:
            is_known = there.up and there.incarnation == life
            mail.carry(there, here, PROBE_BYTES, lambda: here.when_running(lambda: answered(is_known), lives))

        def answered(is_known: bool) -> None:
            if generation != self._generation:
                return
            self._silent = 0
            if not is_known:
                self.broke()

        mail.carry(here, there, PROBE_BYTES, arrive)


class MemberStream:
    """A client's stream to one member, over a connection that is ready. When it ends, another is opened a little later.

    `opened` and `ended` are called each time.
    """

    def __init__(
        self, client: Client, retry_s: float, opened: Callable[[Connection], None], ended: Callable[[], None]
    ) -> None:
        self.on: Connection | None = None
        """The connection that carries the stream; None while it is closed."""
        self._client, self._retry_s, self._opened, self._ended = client, retry_s, opened, ended
        self._is_begun = False

    def begin(self) -> None:
        """Open the stream, unless that has been done."""
        if not self._is_begun:
            self._is_begun = True
            self._open()

    def heard(self, connection: Connection, answer: Answer, goes_on: bool) -> bool:
        """An answer has come on a stream over `connection`. `goes_on`: the member continues the stream. Returns this,
        or False if the stream had ended before."""
        if connection is not self.on:
            return False
        connection.heard(answer)
        if not goes_on:
            self._end(connection)
        return goes_on

    def _open(self) -> None:
        def go(connection: Connection | None) -> None:
            if connection is None:
                self._client.after(self._retry_s, self._open)
                return
            self.on = connection
            connection.streams.append(partial(self._end, connection))
            self._opened(connection)

        self._client.with_connection(go)

    def _end(self, connection: Connection) -> None:
        if connection is self.on:
            self._ended()
            self.on = None
            self._client.after(self._retry_s, self._open)
