"""One etcd member's services over its Raft log: writes, reads, leases, watches.

Source: etcd 3.4 and 3.5, `server/etcdserver/v3_server.go` (requests, keep-alives that a follower passes on),
`server.go` (promotion of the lessor at the leader's first entry, ends of leases through the log, the leader that hands
over before it stops: `TryTransferLeadershipOnShutdown`; to the most up to date, there to the longest connected),
`mvcc/watchable_store.go` (events leave when the member applies). Departs from it where a watcher is sent the next
events only when it has taken the last: a window of one, so that what is lost is sent again in order.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from math import floor, inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.daemons import Answer, Daemon
from sim.engine.timers import PeriodicTimer
from sim.systems.registries.etcd.state import (
    CHECK_EVERY_S,
    Command,
    Event,
    Grant,
    KeyValue,
    Lessor,
    Result,
    Revoke,
    Store,
)
from sim.systems.registries.raft_group import RaftGroup, RaftResult
from sim.systems.registries.raft_member import RaftMember, StateMachine

if TYPE_CHECKING:
    from sim.systems.registries.etcd import Etcd


Reply = Callable[[Any], None]
EVENT_BYTES = 200.0
KEY_BYTES = 200.0
LEADER_CHECKS = 3
"""A member that saw no leader in so many looks, an election timeout apart, ends the streams that need one
(`v3rpc/interceptor.go`: `maxNoLeaderCnt`)."""
FORWARD_RETRY_S = 0.05
"""Between two tries of a member to pass a keep-alive on to the leader."""
TCP_GIVES_UP_S = 924.6
"""Linux on unacknowledged data, with tcp_retries2 = 15 (ip-sysctl)."""


class Write(NamedTuple):
    """→ Result, or Failed."""

    command: Command


class Range(NamedTuple):
    """Read all keys that begin with `prefix`. `serializable`: as this member knows them, without asking the leader.
    → Ranged."""

    prefix: str
    serializable: bool


class Ranged(NamedTuple):
    revision: int
    key_values: tuple[KeyValue, ...]


class KeepAlive(NamedTuple):
    """→ KeptAlive, or Failed. `is_forwarded`: a member passes it on to the leader."""

    lease: str
    is_forwarded: bool = False


class KeptAlive(NamedTuple):
    """`ttl_s` is 0 where there is no such lease."""

    lease: str
    ttl_s: float


class Watch(NamedTuple):
    """Send me all changes of keys that begin with `prefix`, from a revision on, as questions `Changed`. → Failed, once
    the member cannot go on."""

    number: int
    prefix: str
    revision: int


class Changed(NamedTuple):
    """Changes, for a watcher. → True; False if the client does not watch any more."""

    number: int
    events: tuple[Event, ...]


class Stop(NamedTuple):
    """End a watch."""

    number: int


class Hello(NamedTuple):
    """A connection is dialled, or pinged. → True."""


class Failed(NamedTuple):
    """A request failed: `timed out`, `no leader`."""

    why: str


@dataclass(slots=True)
class Watcher:
    address: str
    watch: Watch
    revision: int
    """The first that it has not been told of."""
    is_waiting: bool = False
    """It has not yet confirmed the last events."""


class Server(Daemon, StateMachine):
    """Answers clients and the other members. `kept_alive_ago_s`: how long before time 0 each lease was last kept alive.
    `tell_applied` is called with the changes of each entry that has some."""

    def __init__(
        self,
        cluster: Cluster,
        host: str,
        group: RaftGroup,
        settings: Etcd,
        kept_alive_ago_s: dict[str, float],
        tell_applied: Callable[[int, Command, tuple[Event, ...]], None],
    ) -> None:
        super().__init__(cluster, host, group.name)
        self.settings = settings
        self._name, self._kept_alive_ago_s, self._tell_applied = group.name, kept_alive_ago_s, tell_applied
        self.store, self.lessor = Store(), Lessor(settings.minimum_ttl_s)
        self._forget()
        self.member = RaftMember(cluster, host, group, self)

    def _forget(self) -> None:
        self._ending: dict[str, list[Callable[[], None]]] = {}
        self._watchers: dict[tuple[str, int], Watcher] = {}
        self._ends: PeriodicTimer | None = None

    def started(self) -> None:
        self._forget()
        phase = self.uniform() if self.is_old else 1.0
        self._first_check_s = self.clock_s + self.settings.election_s * phase
        first_s = CHECK_EVERY_S * self.uniform() if self.is_old else 0.0
        self._ends = self.every(CHECK_EVERY_S, self._end_leases, first_s, lambda: self.lessor.due_s)

    def stopping(self) -> None:
        self.member.hand_over()

    # The state machine

    def apply(self, index: int, data: Command) -> Result:
        known = len(self.store.history)
        result = self.store.apply(data)
        if isinstance(data, Grant) and not result.error:
            self.lessor.granted(data.lease, data.ttl_s, self.clock_s)
            self._hurry(self.lessor.ends_s[data.lease])
        elif isinstance(data, Revoke):
            if data.lease in self.lessor.rested_s:  # revoked by another than its own client, which has to notice
                self.cluster.quiescence.wake_all()
            self.lessor.revoked(data.lease)
            for again in self._ending.pop(data.lease, ()):
                again()
        if events := tuple(self.store.history[known:]):
            self._tell_applied(index, data, events)
            watchers = self._watchers.values()
            for to in [to for to in watchers for event in events if event.key.startswith(to.watch.prefix)]:
                self._feed(to)
        return result

    def snapshot(self) -> Store:
        return self.store.copy()

    def restore(self, snapshot: Store | None) -> None:
        self.store = Store() if snapshot is None else snapshot.copy()
        self.lessor = Lessor(self.settings.minimum_ttl_s)
        self.lessor.restore(self.store.leases)
        for watcher in list(self._watchers.values()):
            self._feed(watcher)

    def size_bytes(self, data: Any) -> float:
        return KEY_BYTES

    def leads(self) -> None:
        """This member leads, and has applied all of earlier terms."""
        self.lessor.promote(0.0 if self.is_old else self.settings.election_s, self.clock_s)
        if self.is_old:
            for lease, ago_s in self._kept_alive_ago_s.items():
                self.lessor.ends_s[lease] -= ago_s
        self._hurry()

    def deposed(self) -> None:
        self.lessor.demote()
        ending, self._ending = self._ending, {}
        for waiting in ending.values():
            for again in waiting:
                again()

    # Questions

    def asked(self, sender: str, message: Any, reply: Reply) -> None:
        match message:
            case Write():
                self._write(message.command, reply)
            case Range():
                self._range(message, reply)
            case KeepAlive(lease, is_forwarded=True):
                self._renew(lease, reply, lambda: reply(Failed("not primary")))
            case KeepAlive(lease):
                self._keep_alive(lease, reply, self.clock_s + self.settings.server_request_s)
            case Watch():
                watcher = Watcher(sender, message, message.revision)
                self._watchers[sender, message.number] = watcher
                self._feed(watcher)
            case Hello():
                reply(True)
            case _:
                raise AssertionError(f"{self.address} was asked {message}")

    def received(self, sender: str, message: Any) -> None:
        assert isinstance(message, Stop), message
        self._watchers.pop((sender, message.number), None)

    def _write(self, command: Command, reply: Reply) -> None:
        def then(done: RaftResult) -> None:
            reply(done.result if done.outcome == "ok" else Failed("timed out"))

        self.member.propose(command, then)

    def _range(self, question: Range, reply: Reply) -> None:
        def answer() -> None:
            reply(Ranged(self.store.revision, self.store.range(question.prefix)))

        def then(done: RaftResult) -> None:
            if done.outcome == "ok":
                answer()
            else:
                reply(Failed("leader changed" if done.outcome == "leader changed" else "timed out"))

        if question.serializable:
            answer()
        else:
            self.member.read(then)

    # Leases

    def _keep_alive(self, lease: str, reply: Reply, until_s: float) -> None:
        """Here, if this member leads; else at the leader, for as long as a request may take."""
        self._renew(lease, reply, lambda: self._forward(lease, reply, until_s))

    def _renew(self, lease: str, reply: Reply, elsewhere: Callable[[], None]) -> None:
        match self.lessor.renew(lease, self.clock_s):
            case "renewed":
                reply(KeptAlive(lease, self.lessor.ttls_s[lease]))
            case "not found":
                reply(KeptAlive(lease, 0.0))
            case "expired":
                self._ending.setdefault(lease, []).append(lambda: self._renew(lease, reply, elsewhere))
            case "not primary":
                elsewhere()

    def _forward(self, lease: str, reply: Reply, until_s: float) -> None:
        if self._has_no_leader():
            reply(Failed("no leader"))
            return
        if self.clock_s >= until_s:
            reply(Failed("timed out"))
            return
        leader = self.member.leader
        if leader is None or leader == self.host:
            wait_s = self.settings.election_s if leader is None else FORWARD_RETRY_S
            self.after(wait_s, self._keep_alive, lease, reply, until_s)
            return

        def then(answer: Answer) -> None:
            if answer.outcome == "ok" and isinstance(answer.message, KeptAlive):
                reply(answer.message)
            else:
                self.after(FORWARD_RETRY_S, self._keep_alive, lease, reply, until_s)

        wait_s = min(until_s - self.clock_s, self.settings.election_s)
        self.ask(f"{leader}/{self._name}", KeepAlive(lease, is_forwarded=True), then, wait_s)

    def _hurry(self, end_s: float = -inf) -> None:
        """Some lease may end before the next look that is planned: at `end_s`, if that is known."""
        if self._ends is not None and self.lessor.is_primary:
            self._ends.reschedule(end_s)

    def _end_leases(self) -> None:
        for lease in self.lessor.expired(self.clock_s):
            self.member.propose(Revoke(lease, is_over=True), lambda _: None)

    def _has_no_leader(self) -> bool:
        """Has this member known no leader at the last `LEADER_CHECKS` checks?"""
        if self.member.leader is not None:
            return False
        since, now = (
            floor((time_s - self._first_check_s) / self.settings.election_s)
            for time_s in (self.member.leader_lost_s, self.clock_s)
        )
        return now - since >= LEADER_CHECKS

    def primary(self) -> Server | None:
        """The leader's server, whose lessor counts time; None while members do not agree on a leader."""
        leader = self.member.group.settled_leader()
        primary = None if leader is None else self.cluster.daemon(f"{leader}/{self._name}")
        assert primary is None or isinstance(primary, Server)
        return primary

    def let_rest(self, lease: str) -> Callable[[float], None]:
        """The renewals of a lease rest, and the lease does not end. The function that is returned ends this: it sets
        the end so many seconds later than it was."""
        lessor = self.lessor
        lessor.rested_s[lease], lessor.ends_s[lease] = lessor.ends_s[lease], inf

        def end_rest(later_s: float) -> None:
            lessor.ends_s[lease] = lessor.rested_s.pop(lease) + later_s
            self._hurry()

        return end_rest

    # Watches

    def _feed(self, watcher: Watcher) -> None:
        if watcher.is_waiting:
            return
        events = self.store.since(watcher.revision, watcher.watch.prefix)
        watcher.revision = max(watcher.revision, self.store.revision + 1)
        if not events:
            return
        watcher.is_waiting = True
        key = watcher.address, watcher.watch.number

        def taken(answer: Answer) -> None:
            watcher.is_waiting = False
            if self._watchers.get(key) is not watcher:
                return
            if answer.outcome == "ok" and answer.message:
                self._feed(watcher)
            else:
                del self._watchers[key]

        changed = Changed(watcher.watch.number, events)
        self.ask(watcher.address, changed, taken, TCP_GIVES_UP_S, EVENT_BYTES * len(events))
