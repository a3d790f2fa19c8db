"""A process that uses etcd: its requests, its leases, its watches.

Source: etcd's `clientv3` 3.4 and 3.5: `watch.go` (a broken stream is opened anew at another member, from the revision
after the last that was received), `retry_interceptor.go`.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from sim.engine.cluster import Cluster
from sim.engine.connections.tcp import Call
from sim.engine.daemons import RpcResult
from sim.systems.registries.etcd.connections import Connection, ConnectionOwner, MemberStream
from sim.systems.registries.etcd.renewals import LeaseKeeper, renewal_interval_s
from sim.systems.registries.etcd.server import (
    CancelWatch,
    RangeRequest,
    RequestFailed,
    WatchEvents,
    WatchRequest,
    WriteRequest,
)
from sim.systems.registries.etcd.state import CommandResult, GrantLease, KeyEvent, RevokeLease

if TYPE_CHECKING:
    from sim.systems.registries.etcd import Etcd


Then = Callable[[Any], object]
"""Callback that receives a member's reply, or `RequestFailed`."""
WATCH_RETRY_S = 0.1
"""Delay before a broken watch is reopened (the maximum in `clientv3/watch.go`)."""
REQUEST_RETRY_S = 0.025
"""Delay before retrying a request that no member accepted (`backoffWaitBetween`)."""


@dataclass(slots=True)
class ClientWatch:
    prefix: str
    revision: int
    """The next revision that the watch expects."""
    heard: Callable[[tuple[KeyEvent, ...]], None]
    number: int = 0
    """The watch's ID on the stream; it changes each time the watch is reopened."""
    call: Call | None = None


class EtcdClient(ConnectionOwner):
    """The etcd client of one process. `begin(client)` is called at each start of the process.

    At time 0 all connections are already open.
    """

    def __init__(self, cluster: Cluster, host: str, settings: Etcd, begin: Callable[[EtcdClient], None]) -> None:
        super().__init__(cluster, host, settings.name)
        self.settings = settings
        self._members, self._begin = settings.addresses, begin
        self.life = 0
        """Number of times the process has started."""

    def started(self) -> None:
        self.life += 1
        self._leases = self._connection_index = self._watches = 0
        self._watched: list[ClientWatch] = []
        self._waiting: list[Callable[[Connection | None], None]] = []
        self._watching = MemberStream(self, WATCH_RETRY_S, self._open_watches, self._forget_watches)
        self._stop_callbacks: list[Callable[[], None]] = []
        self._connections = [
            Connection(self, member, self.settings, self._on_connection_ready) for member in self._members
        ]
        self._connection_index = int(self.uniform() * len(self._members))
        for connection in self._connections:
            if self.is_old:
                connection.open(is_old=True)
            else:
                connection.dial()
        self.renewals = LeaseKeeper(self)
        self._begin(self)

    def stopping(self) -> None:
        for callback in self._stop_callbacks:
            callback()

    def on_stop(self, callback: Callable[[], None]) -> None:
        self._stop_callbacks.append(callback)

    def new_lease(self) -> str:
        self._leases += 1
        return f"{self.address}#{self.life}.{self._leases}"

    # Requests

    def write(self, command: Any, then: Then) -> None:
        """Send a write. It is retried only if no member has accepted it."""
        _ClientRequest(self, WriteRequest(command), then, is_repeatable=False).send()

    def read(self, prefix: str, then: Then, is_serializable: bool | None = None) -> None:
        """Read all keys with `prefix`, retrying until the request times out. `is_serializable` defaults to the setting
        `reads`."""
        default = self.settings.reads == "serializable"
        question = RangeRequest(prefix, default if is_serializable is None else is_serializable)
        _ClientRequest(self, question, then, is_repeatable=True).send()

    def with_connection(self, go: Callable[[Connection | None], None]) -> None:
        """Call `go` with the next ready connection to an etcd member, in round-robin order. If none is ready, wait for
        one that is being dialled, or else pass None."""
        connections = self._connections
        for _ in connections:
            index = self._connection_index = (self._connection_index + 1) % len(connections)
            if connections[index].state == "ready":
                go(connections[index])
                return
        if any(connection.state == "dialling" for connection in self._connections):
            self._waiting.append(go)
        else:
            go(None)

    def _on_connection_ready(self) -> None:
        waiting, self._waiting = self._waiting, []
        for go in waiting:
            self.with_connection(go)

    # Watches

    def watch(self, prefix: str, revision: int, heard: Callable[[tuple[KeyEvent, ...]], None]) -> ClientWatch:
        """Watch the keys that start with `prefix`, and call `heard` with every change from `revision` onward.
        It gets no events if the watch ends because that revision is compacted."""
        watched = ClientWatch(prefix, revision, heard)
        self._watched.append(watched)
        if self._watching.on is not None:
            self._open_watch(watched, self._watching.on)
        self._watching.ensure_open()
        return watched

    def unwatch(self, watched: ClientWatch) -> None:
        if watched in self._watched:
            self._watched.remove(watched)
            if watched.call is not None:
                watched.call.connection.abandon(watched.call)
                watched.call.connection.notify(CancelWatch(watched.number))

    def _on_watch_events(self, watched: ClientWatch, message: object) -> None:
        assert isinstance(message, WatchEvents), message
        if watched.number != message.number or watched not in self._watched:
            return
        if message.events:
            watched.revision = message.events[-1].revision + 1
        else:
            self.unwatch(watched)
        watched.heard(message.events)

    def _open_watches(self, connection: Connection) -> None:
        for watched in self._watched:
            self._open_watch(watched, connection)

    def _open_watch(self, watched: ClientWatch, connection: Connection) -> None:
        self._watches += 1
        watched.number = self.life * 1_000_000 + self._watches

        def ended(answer: RpcResult) -> None:
            self._watching.handle_reply(connection, answer, goes_on=False)

        request = WatchRequest(watched.number, watched.prefix, watched.revision)
        watched.call = connection.request(request, ended, on_push=partial(self._on_watch_events, watched))

    def _forget_watches(self) -> None:
        for watched in self._watched:
            watched.number, watched.call = 0, None


class _ClientRequest:
    """A read or a write, with its retries. `is_repeatable` says whether it may be retried after a member has got it."""

    __slots__ = ("_client", "_is_repeatable", "_message", "_then", "_until_s")

    def __init__(
        self, client: EtcdClient, message: WriteRequest | RangeRequest, then: Then, is_repeatable: bool
    ) -> None:
        self._client, self._message, self._then, self._is_repeatable = client, message, then, is_repeatable
        self._until_s = client.clock_s + client.settings.request_timeout_s

    def send(self) -> None:
        if self._until_s <= self._client.clock_s:
            self._then(RequestFailed("timed out"))
        else:
            self._client.with_connection(self._send_on)

    def _send_on(self, connection: Connection | None) -> None:
        client = self._client
        if connection is None:
            client.after(REQUEST_RETRY_S, self.send)
            return
        connection.request(self._message, self._on_result, self._until_s - client.clock_s)

    def _on_result(self, answer: RpcResult) -> None:
        if answer.outcome == "ok" and not (self._is_repeatable and isinstance(answer.message, RequestFailed)):
            self._then(answer.message)
        elif answer.outcome == "ok" or (answer.outcome == "reset" and self._is_repeatable):
            self._client.after(REQUEST_RETRY_S, self.send)
        else:
            self._then(RequestFailed("timed out" if answer.outcome == "timeout" else "connection lost"))


class Session:
    """An etcd lease that is kept alive until `close`. The callback `opened` runs once the lease is granted, and `lost`
    runs if the grant fails or the lease expires."""

    def __init__(
        self,
        client: EtcdClient,
        ttl_s: float,
        opened: Callable[[Session], None],
        lost: Callable[[Session], None],
        kept: Callable[[float], None] | None = None,
    ) -> None:
        self.client, self.lease, self.life = client, client.new_lease(), client.life
        self.is_closed = False
        self.asked_s = client.now
        """Time at which the grant was requested."""
        self._ttl_s, self._opened, self._lost, self._kept = ttl_s, opened, lost, kept

    @property
    def min_ttl_s(self) -> float:
        """Guaranteed lifetime of the lease after a keep-alive."""
        return max(self._ttl_s, self.client.settings.minimum_ttl_s)

    def open(self, renewal_phase: float = 0.0) -> None:
        """Request the lease. `renewal_phase` is the share of its first renewal interval that counts as elapsed."""
        self.asked_s = self.client.now
        self._age_s = renewal_phase * renewal_interval_s(self.min_ttl_s)
        self.client.write(GrantLease(self.lease, self._ttl_s), self._on_lease_granted)

    def resume(self, lease: str, confirmed_ago_s: float) -> None:
        """Adopt a lease that was granted before time 0 and last renewed `confirmed_ago_s` ago."""
        self.lease = lease
        self.client.renewals.start_renewing(lease, self._ttl_s, self._end_session, confirmed_ago_s)

    def close(self) -> None:
        """Revoke the lease, which deletes its keys."""
        if self.is_closed:
            return
        self.is_closed = True
        self.client.renewals.stop_renewing(self.lease)
        self.client.write(RevokeLease(self.lease), lambda _: None)

    def _on_lease_granted(self, result: Any) -> None:
        if self.is_closed:
            return
        if isinstance(result, CommandResult) and not result.error:
            self.client.renewals.start_renewing(self.lease, self._ttl_s, self._end_session, self._age_s, self._kept)
            self._opened(self)
        else:
            self._end_session()

    def _end_session(self) -> None:
        self._lost(self)
