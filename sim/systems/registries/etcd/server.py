"""One etcd member's services over its Raft log: writes, reads, leases, watches.

Source: etcd 3.4 and 3.5, `server/etcdserver/v3_server.go` (requests, keep-alives that a follower passes on),
`server.go` (promotion of the lessor at the leader's first entry, ends of leases through the log, the leader that hands
over before it stops: `TryTransferLeadershipOnShutdown`; to the most up to date, there to the longest connected),
`mvcc/watchable_store.go` (events leave when the member applies).

A follower waits for the leader's answer to a keep-alive for its whole request timeout, even if another leader is
elected meanwhile (`LeaseRenew`).
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property, partial
from math import floor, inf, isclose
from typing import TYPE_CHECKING, Any, NamedTuple, get_args

from sim.engine.cluster import Cluster
from sim.engine.connections.tcp import Call
from sim.engine.control.log_entries import State, Value
from sim.engine.control.timers import PeriodicTimer
from sim.engine.daemons import Daemon, RpcResult
from sim.systems.registries.etcd.keep_alive_stream import KeepAliveStream
from sim.systems.registries.etcd.peer_requests import PeerRequests
from sim.systems.registries.etcd.state import (
    CHECK_EVERY_S,
    Command,
    CommandResult,
    Compact,
    GrantLease,
    KeyEvent,
    KeyValue,
    KeyValueStore,
    Lessor,
    RevokeLease,
)
from sim.systems.registries.locks import lock_user_instances
from sim.systems.registries.raft_group import RaftGroup, RaftResult
from sim.systems.registries.raft_member import RaftMember, StateMachine

if TYPE_CHECKING:
    from sim.systems.registries.etcd import Etcd


Reply = Callable[[Any], None]
EVENT_BYTES = 200.0
KEY_BYTES = 200.0
LEADER_CHECKS = 3
"""Number of consecutive leaderless checks, one election timeout apart, after which an etcd member closes the client
streams that require a leader (`v3rpc/interceptor.go`: `maxNoLeaderCnt`)."""
FORWARD_RETRY_S = 0.05
"""Delay before a member retries forwarding a keep-alive to the leader."""
_PEER_DIAL_S = 1.0
"""A dial to a peer may take this long, plus an election timeout (`peerDialTimeout`)."""
_LATE_REVOCATION_SHARE = 0.5
"""How often a resumed leader's revocations lose the race with the news of its successor. Even odds are assumed; etcd
3.4.23 revoked healthy leases after 4 of 10 pauses of 20 s."""
_SHARED_COMMANDS = frozenset(get_args(Command))
"""The commands whose results are immutable, so that all members can use those of the first one that applies them."""
_SHARED_ENTRIES = 64
"""Number of log entries whose results are kept for the other members. One that lags further computes them itself."""


class WriteRequest(NamedTuple):
    """Request to commit a command. The reply is `CommandResult` or `RequestFailed`."""

    command: Command


class RangeRequest(NamedTuple):
    """Request to read all keys with `prefix`; the reply is `RangeResponse`. A `serializable` read does not consult the
    leader."""

    prefix: str
    serializable: bool


class RangeResponse(NamedTuple):
    revision: int
    key_values: tuple[KeyValue, ...]


class LeaseKeepAlive(NamedTuple):
    """Request to renew a lease; the reply is `LeaseKeepAliveReply` or `RequestFailed`. `is_forwarded` if a member
    relays it to the leader."""

    lease: str
    is_forwarded: bool = False
    stream: int = 0
    """The number of the client's keep-alive stream; 0 for a single keep-alive."""
    sent_s: float = 0.0


class LeaseKeepAliveReply(NamedTuple):
    """Reply to a keep-alive. `ttl_s` is 0 if the lease does not exist."""

    lease: str
    ttl_s: float


class WatchRequest(NamedTuple):
    """Request to receive `WatchEvents` messages for all keys with `prefix`, starting at `revision`.

    The request stays open for as long as the watch.
    """

    number: int
    prefix: str
    revision: int


class WatchEvents(NamedTuple):
    """Events sent to a watcher; none if its revision is compacted."""

    number: int
    events: tuple[KeyEvent, ...]

    def __str__(self) -> str:
        changes = (
            f"put {one.key!r} = {one.after.value!r}" if one.after else f"delete {one.key!r}" for one in self.events
        )
        return f"watch event: {', '.join(changes) or 'compacted'}"

    @property
    def _pushed_keys(self) -> list[str]:
        return [event.key for event in self.events]


class CancelWatch(NamedTuple):
    """A client's request to cancel a watch."""

    number: int


class ConnectionHello(NamedTuple):
    """A connection handshake or ping. The reply is True."""


class RequestFailed(NamedTuple):
    """The response to a failed request, with a reason such as `timed out` or `no leader`."""

    why: str


def _is_failure(response: object) -> bool:
    return isinstance(response, RequestFailed)


@dataclass(slots=True)
class Watcher:
    address: str
    watch: WatchRequest
    revision: int
    """The first revision that has not been sent to the watcher."""
    is_waiting: bool = False
    """Whether the watcher's last events still wait for the member's CPU."""
    unsent: tuple[KeyEvent, ...] = ()
    call: Call | None = None


class EtcdServer(Daemon, StateMachine):
    """An etcd member's API server. `on_applied` is called with the events of each entry that has any.

    `kept_alive_ago_s` says how long before time 0 each lease was last renewed.
    """

    def __init__(
        self,
        cluster: Cluster,
        host: str,
        group: RaftGroup,
        settings: Etcd,
        kept_alive_ago_s: dict[str, float],
        on_applied: Callable[[int, Command, tuple[KeyEvent, ...]], None],
    ) -> None:
        super().__init__(cluster, host, group.name)
        self.settings = settings
        self._name, self._kept_alive_ago_s, self._on_applied = group.name, kept_alive_ago_s, on_applied
        self.store, self.lessor = KeyValueStore(), Lessor(settings.minimum_ttl_s)
        self._reset_volatile_state()
        self._recent: dict[int, tuple[int, CommandResult, tuple[KeyEvent, ...]]] = {}
        """The index, result and events of recent entries, by index modulo `_SHARED_ENTRIES`. All members share it."""
        if group.members:
            first = cluster.daemon(f"{next(iter(group.members))}/{group.name}")
            assert isinstance(first, EtcdServer)
            self._recent = first._recent
        self.member = RaftMember(cluster, host, group, self)

    def _reset_volatile_state(self) -> None:
        self._ending: dict[str, list[Callable[[], None]]] = {}
        self._watchers: dict[tuple[str, int], Watcher] = {}
        self._keep_alive_streams: dict[str, KeepAliveStream] = {}
        """The latest keep-alive stream of each client."""
        self._resumed_deposed_s = -inf
        """When this member last resumed from a pause to find that it no longer leads."""
        self._peers = PeerRequests(self, _PEER_DIAL_S + self.settings.election_s)
        self._expiry_timer: PeriodicTimer | None = None

    def started(self) -> None:
        self._reset_volatile_state()
        phase = self.uniform() if self.is_old else 1.0
        self._first_check_s = self.clock_s + self.settings.election_s * phase
        first_s = CHECK_EVERY_S * self.uniform() if self.is_old else 0.0
        self._expiry_timer = self.every(CHECK_EVERY_S, self._revoke_expired, first_s, lambda: self.lessor.next_expiry_s)

    def stopping(self) -> None:
        self.member.hand_over()

    def _visible_state(self) -> State:
        """Show the leased keys at the leader, which alone times them. The oldest key of a lock is its holder's."""
        state: dict[str, Value] = {}
        waiting: dict[str, tuple[str, ...]] = {}
        for entry in sorted(
            self.store.range("") if self.lessor.is_primary else (), key=lambda one: one.create_revision
        ):
            if (ends_s := self.lessor.ends_s.get(entry.lease, inf)) == inf:
                continue
            folder, _, name = entry.key.partition("/")
            if folder != "locks":
                state[f"lease of {entry.key.rpartition('/')[2]}"] = self._countdown(ends_s)
            elif (lock := f"lock {name.partition('/')[0]}") in state:
                waiting[f"waiting for {lock}"] = *waiting.get(f"waiting for {lock}", ()), entry.value
            else:
                state[lock] = self._countdown(ends_s, f"{entry.value}, token {entry.create_revision}")
        is_free = self.lessor.is_primary and self._serves_locks and not any(one.startswith("lock ") for one in state)
        return state | waiting | {"all locks": "free" if is_free else None}

    @cached_property
    def _serves_locks(self) -> bool:
        return any(lock_user_instances(self.settings.name, self.cluster))

    # The state machine

    def apply(self, index: int, data: Command | Any) -> CommandResult:
        known = self._recent.get(index % _SHARED_ENTRIES)
        if known is not None and known[0] == index:
            _, result, events = known
            self.store.apply_known(data, result, events)
            is_repeated = True
        else:
            result, events = self._execute(index, data)
            is_repeated = False
        if type(data) is GrantLease and not result.error:
            self.lessor.on_lease_granted(data.lease, data.ttl_s, self.clock_s)
            if self.lessor.is_primary:
                self._reschedule_expiry(self.lessor.ends_s[data.lease])
        elif type(data) is RevokeLease:
            self._on_lease_revoked(data.lease)
        if events:
            if not is_repeated:
                self._on_applied(index, data, events)
            if watchers := self._watchers.values():
                for to in [to for to in watchers for event in events if event.key.startswith(to.watch.prefix)]:
                    self._send_events(to)
        return result

    def _execute(self, index: int, data: Command | Any) -> tuple[CommandResult, tuple[KeyEvent, ...]]:
        """Apply a command to the store, and return its result and its events."""
        if type(data) is Compact:
            for watcher in self._watchers.values():
                self._collect_events(watcher)
        known = len(self.store.history)
        result = self.store.apply(data)
        events = tuple(self.store.history[known:])
        if type(data) in _SHARED_COMMANDS:
            self._recent[index % _SHARED_ENTRIES] = index, result, events
        return result, events

    def _on_lease_revoked(self, lease: str) -> None:
        if lease in self.lessor.suspended_ends_s:  # revoked by someone other than its owner, who has to notice
            self.cluster.quiescence.wake_all()
        self.lessor.on_lease_revoked(lease)
        for again in self._ending.pop(lease, ()):
            again()

    def snapshot(self) -> KeyValueStore:
        return self.store.copy()

    def restore(self, snapshot: KeyValueStore | None) -> None:
        self.store = KeyValueStore() if snapshot is None else snapshot.copy()
        self.lessor = Lessor(self.settings.minimum_ttl_s)
        self.lessor.restore(self.store.leases)
        for watcher in list(self._watchers.values()):
            self._send_events(watcher)

    def size_bytes(self, data: Any) -> float:
        return KEY_BYTES

    def leads(self) -> None:
        """Activate this member's lease expiry (etcd's lessor), now that it is the leader and has applied all entries of
        earlier terms."""
        self.lessor.promote(0.0 if self.is_old else self.settings.election_s, self.clock_s)
        if self.is_old:
            for lease, ago_s in self._kept_alive_ago_s.items():
                self.lessor.ends_s[lease] -= ago_s
        self._reschedule_expiry()

    def _on_deposed_during_pause(self) -> None:
        """Handle the work that races with the news of another leader when a paused leader resumes.

        The writes that have waited for it win the race, so it appends them in its old term, and they are lost. The
        leases that have expired by its own clock are revoked a little later. If it is a follower by then, it forwards
        the revocations, and healthy clients lose their leases. Since 3.5.13, `revokeExpiredLeases` prevents that.
        """
        self._resumed_deposed_s = self.now
        if self.settings.version == "3.4" and self.uniform() < _LATE_REVOCATION_SHARE:
            for lease in [lease for lease, end_s in self.lessor.ends_s.items() if end_s <= self.clock_s]:
                self.after(0.0, self.member.propose, RevokeLease(lease, is_over=True), lambda _: None)

    def deposed(self) -> None:
        if self._at.pauses and isclose(self._at.pauses[-1][1], self.clock_s, rel_tol=1e-12):
            self._on_deposed_during_pause()
        self.lessor.demote()
        ending, self._ending = self._ending, {}
        for waiting in ending.values():
            for again in waiting:
                again()

    # Requests

    def asked(self, sender: str, message: Any, reply: Reply) -> None:
        if type(message) is WriteRequest:  # the most frequent one; `match` takes several times as long
            self._write(message.command, reply)
            return
        match message:
            case RangeRequest():
                self._handle_range_request(message, reply)
            case LeaseKeepAlive(lease, is_forwarded=True):
                self._renew(lease, reply, lambda: reply(RequestFailed("not primary")))
            case LeaseKeepAlive(lease, stream=0):
                self._start_keep_alive(lease, reply)
            case LeaseKeepAlive():
                self._receive_on_stream(sender, message, reply)
            case WatchRequest():
                assert isinstance(reply, Call), "a watch needs a connection"
                watcher = Watcher(sender, message, message.revision, call=reply)
                self._watchers[sender, message.number] = watcher
                self._send_events(watcher)
            case ConnectionHello():
                reply(True)
            case _:
                raise AssertionError(f"{self.address} was asked {message}")

    def received(self, sender: str, message: Any) -> None:
        assert isinstance(message, CancelWatch), message
        self._watchers.pop((sender, message.number), None)

    def _write(self, command: Command, reply: Reply) -> None:
        def then(done: RaftResult) -> None:
            reply(done.result if done.outcome == "ok" else RequestFailed("timed out"))

        if self.now == self._resumed_deposed_s:
            self.after(self.settings.server_request_s, reply, RequestFailed("timed out"))
        else:
            self.member.propose(command, then)

    def _handle_range_request(self, question: RangeRequest, reply: Reply) -> None:
        def answer() -> None:
            response = RangeResponse(self.store.revision, self.store.range(question.prefix))
            self.compute(self.member.group.costs.read_s, partial(reply, response))

        def then(done: RaftResult) -> None:
            if done.outcome == "ok":
                answer()
            else:
                reply(RequestFailed("leader changed" if done.outcome == "leader changed" else "timed out"))

        if question.serializable:
            answer()
        else:
            self.member.read(then)

    # Leases

    def _receive_on_stream(self, sender: str, request: LeaseKeepAlive, reply: Reply) -> None:
        """Queue a keep-alive on its stream, which requires a leader: a member without one rejects a new stream at once,
        and ends an open one after `LEADER_CHECKS` checks (`v3rpc/interceptor.go`)."""
        stream = self._keep_alive_streams.get(sender)
        if stream is None or stream.number < request.stream:
            stream = KeepAliveStream(request.stream, self._start_keep_alive, _is_failure)
            self._keep_alive_streams[sender] = stream
            if self.member.leader is None:
                stream.end(RequestFailed("no leader"))
        elif stream.number > request.stream:
            reply(RequestFailed("stream ended"))
            return
        elif self._has_no_leader():
            stream.end(RequestFailed("no leader"))
        stream.receive(request.lease, request.sent_s, reply)

    def _start_keep_alive(self, lease: str, reply: Reply) -> None:
        self._keep_alive(lease, reply, self.clock_s + self.settings.server_request_s)

    def _keep_alive(self, lease: str, reply: Reply, until_s: float) -> None:
        """Renew a lease if this member leads; otherwise forward the keep-alive to the leader until `until_s`."""
        self._renew(lease, reply, lambda: self._forward_keep_alive(lease, reply, until_s))

    def _renew(self, lease: str, reply: Reply, elsewhere: Callable[[], None]) -> None:
        match self.lessor.renew(lease, self.clock_s):
            case "renewed":
                self._reschedule_expiry(self.lessor.ends_s[lease])  # the first one ends a new leader's extension
                reply(LeaseKeepAliveReply(lease, self.lessor.ttls_s[lease]))
            case "not found":
                reply(LeaseKeepAliveReply(lease, 0.0))
            case "expired":
                self._ending.setdefault(lease, []).append(lambda: self._renew(lease, reply, elsewhere))
            case "not primary":
                elsewhere()

    def _forward_keep_alive(self, lease: str, reply: Reply, until_s: float) -> None:
        if self._has_no_leader():
            reply(RequestFailed("no leader"))
            return
        if self.clock_s >= until_s:
            reply(RequestFailed("timed out"))
            return
        leader = self.member.leader
        if leader is None or leader == self.host:
            wait_s = self.settings.election_s if leader is None else FORWARD_RETRY_S
            self.after(wait_s, self._keep_alive, lease, reply, until_s)
            return

        def then(answer: RpcResult) -> None:
            if answer.outcome == "ok" and isinstance(answer.message, LeaseKeepAliveReply):
                reply(answer.message)
            elif answer.outcome == "timeout":
                reply(RequestFailed("timed out"))
            else:
                self.after(FORWARD_RETRY_S, self._keep_alive, lease, reply, until_s)

        forwarded = LeaseKeepAlive(lease, is_forwarded=True)
        self._peers.ask(f"{leader}/{self._name}", forwarded, then, until_s - self.clock_s)

    def _reschedule_expiry(self, end_s: float = -inf) -> None:
        """Reschedule the expiry check, because a lease may expire earlier than planned (at `end_s`, if known)."""
        if self._expiry_timer is not None and self.lessor.is_primary:
            self._expiry_timer.reschedule(end_s)

    def _revoke_expired(self) -> None:
        for lease in self.lessor.expired_leases(self.clock_s):
            self.member.propose(RevokeLease(lease, is_over=True), lambda _: None)

    def _has_no_leader(self) -> bool:
        """Return whether this member knew no leader at each of the last `LEADER_CHECKS` checks."""
        if self.member.leader is not None:
            return False
        since, now = (
            floor((time_s - self._first_check_s) / self.settings.election_s)
            for time_s in (self.member.leader_lost_s, self.clock_s)
        )
        return now - since >= LEADER_CHECKS

    def leader_server(self) -> EtcdServer | None:
        """Return the etcd server that is the leader and so expires leases, or None while the members disagree on the
        leader."""
        leader = self.member.group.settled_leader()
        primary = None if leader is None else self.cluster.daemon(f"{leader}/{self._name}")
        assert primary is None or isinstance(primary, EtcdServer)
        return primary

    def suspend_expiry(self, lease: str) -> Callable[[float], None]:
        """Suspend a lease's expiry while its renewals are skipped.

        Return a function that resumes it, postponed by a given number of seconds.
        """
        lessor = self.lessor
        lessor.suspended_ends_s[lease], lessor.ends_s[lease] = lessor.ends_s[lease], inf

        def resume_expiry(later_s: float) -> None:
            lessor.ends_s[lease] = lessor.suspended_ends_s.pop(lease) + later_s
            self._reschedule_expiry()

        return resume_expiry

    # Watches

    def _collect_events(self, watcher: Watcher) -> None:
        if watcher.revision >= self.store.compacted:
            watcher.unsent += self.store.events_since(watcher.revision, watcher.watch.prefix)
            watcher.revision = max(watcher.revision, self.store.revision + 1)

    def _send_events(self, watcher: Watcher) -> None:
        call, key = watcher.call, (watcher.address, watcher.watch.number)
        assert call is not None
        if watcher.is_waiting or self._watchers.get(key) is not watcher:
            return
        if not call.connection.is_open:
            del self._watchers[key]
            return
        self._collect_events(watcher)
        events, watcher.unsent = watcher.unsent, ()
        if not events and watcher.revision >= self.store.compacted:
            return
        watcher.is_waiting = True

        def send() -> None:
            call.push(WatchEvents(watcher.watch.number, events), EVENT_BYTES * len(events))
            if events:  # otherwise the revision is compacted, which ends the watch
                watcher.is_waiting = False
                self._send_events(watcher)

        self.compute(self.member.group.costs.watch_s, send)
