"""One Consul server: the catalog over its Raft log, blocking queries, and the leader's duties.

Source: Consul 1.17, `agent/consul/rpc.go` (forwarding, blocking queries), `leader.go` (reconciliation with Serf, the
event that announces a leader), `session_ttl.go`.

A server that is told to stop (SIGTERM) does not leave and hands nothing over: `leave_on_terminate` is
false for servers, and `ConsulServer.Shutdown` stops Raft as it is (`Leave` alone transfers the leadership).
"""

from collections.abc import Callable, Mapping
from copy import deepcopy
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.control.log_entries import Countdown, State
from sim.engine.control.timers import Timer
from sim.engine.daemons import Daemon, RpcResult
from sim.systems.protocols.swim import Record
from sim.systems.protocols.swim.messages import UserEvent
from sim.systems.registries.consul.calls import (
    JITTER_FRACTION,
    NO_LEADER,
    RpcFailed,
    ServerConnections,
    YamuxKeepAlive,
    is_retryable,
    response_or_error,
    retry_deadline_s,
    retry_pause_s,
)
from sim.systems.registries.consul.catalog import (
    AcquireLock,
    Catalog,
    Command,
    CreateSession,
    DestroySession,
    NodeHealth,
    Status,
)
from sim.systems.registries.consul.consistency import Consistency
from sim.systems.registries.gossip_member import GossipMember, GossipPool
from sim.systems.registries.raft_group import RaftGroup, RaftResult
from sim.systems.registries.raft_member import RaftMember, StateMachine

if TYPE_CHECKING:
    from sim.systems.registries.consul import Consul


Reply = Callable[[Any], None]
SESSION_TTL_MULTIPLIER = 2
"""Consul destroys a session after this multiple of its TTL."""
RECONCILE_S = 60.0
"""Interval at which the leader reconciles the catalog with gossip (`ReconcileInterval`)."""


class ServiceQuery(NamedTuple):
    """A blocking query for the passing instances of a service.

    It returns once the service changes after `last_index` (immediately if that is 0), or after `wait_s` plus up to 1/16
    jitter.
    """

    service: str
    last_index: int
    wait_s: float
    consistency: Consistency


class ServiceQueryResult(NamedTuple):
    last_index: int
    instances: tuple[str, ...]


class KeyQuery(NamedTuple):
    """A blocking query for the session that holds a key. It blocks like `ServiceQuery`."""

    key: str
    last_index: int
    wait_s: float


class ValueQuery(KeyQuery):
    """A blocking query of a process. `read` returns an index and a result."""

    read: Callable[[Catalog], Any]
    consistency: str


class KeyQueryResult(NamedTuple):
    last_index: int
    holder: str | None


class CatalogWrite(NamedTuple):
    """Request to commit a command; the reply is the result of applying it."""

    command: Command

    @property
    def is_write(self) -> bool:
        return True


class NodeEntriesRequest(NamedTuple):
    """An agent's anti-entropy request for its node's catalog entries; the reply maps instances to entries."""

    node: str


class RenewSession(NamedTuple):
    session: str


@dataclass(eq=False, slots=True)
class BlockedQuery:
    """A blocking query that is waiting for a change."""

    query: ServiceQuery | KeyQuery
    reply: Reply
    timer: Timer
    was_missing: bool = False


class ConsulServer(Daemon, StateMachine):
    """A Consul server. `nodes` maps agents to their nodes; `applied(index, command, catalog)` is called for each
    entry."""

    def __init__(
        self,
        cluster: Cluster,
        host: str,
        group: RaftGroup,
        pool: GossipPool,
        settings: Consul,
        nodes: Mapping[str, str],
        applied: Callable[[int, Command, Catalog], None],
    ) -> None:
        super().__init__(cluster, host, group.name)
        self.settings, self.catalog = settings, Catalog()
        self._name, self._nodes, self._applied = group.name, nodes, applied
        self._waiters: list[BlockedQuery] = []
        self._is_restored = False
        """Whether the catalog has been replaced since the blocking queries were last checked."""
        self.sessions: dict[str, Timer] = {}
        self.gossip = GossipMember(cluster, host, pool, group.hosts, self._on_member_change, leaves=False)
        self.member = RaftMember(cluster, host, group, self)

    def started(self) -> None:
        self._waiters, self.sessions = [], {}
        self._connections = ServerConnections(self)
        for peer in self.settings.addresses if self.is_old else ():
            if peer != self.address:
                self._connections.assume_open(peer)
        self.every(RECONCILE_S, self._reconcile_catalog, RECONCILE_S * (self.uniform() if self.is_old else 1.0))

    def _visible_state(self) -> State:
        if not self.member.is_ready:
            return {}
        failing = tuple(node for node, status in self.catalog.nodes.items() if status != "passing")
        return {"failed nodes": failing or None} | {
            f"lock {key}": Countdown(self.sessions[lock.holder].due_s, lock.holder)
            for key, lock in self.catalog.keys.items()
            if lock.holder in self.sessions
        }

    # The state machine

    def apply(self, index: int, data: Command) -> Any:
        catalog = self.catalog
        before = dict(catalog.sessions) if self.member.is_ready else None
        result = catalog.apply(index, data, self.clock_s)
        self._applied(index, data, catalog)
        if before is not None and before.keys() != catalog.sessions.keys():
            self._update_session_timers(before)
        if self._waiters and (self._is_restored or catalog.has_changed_at(index)):
            self._is_restored = False
            for waiter in list(filter(self._has_news, self._waiters)):
                self._answer_waiter(waiter)
        return result

    def snapshot(self) -> Catalog:
        return deepcopy(self.catalog)

    def restore(self, snapshot: Catalog | None) -> None:
        self.catalog = Catalog() if snapshot is None else deepcopy(snapshot)
        self._is_restored = True

    # Requests

    def asked(self, sender: str, message: Any, reply: Reply) -> None:
        match message:
            case CatalogWrite() if not sender and not isinstance(message.command, AcquireLock):
                self._write(message.command, reply)  # a call to the endpoint `put`, which the replicated log forwards
            case ServiceQuery(consistency="stale") | ValueQuery(consistency="stale"):
                self._answer_or_block_query(message, reply)
            case ServiceQuery() | KeyQuery() | NodeEntriesRequest() | RenewSession() | CatalogWrite():
                self._route_to_leader(message, reply, retry_deadline_s(message, self.clock_s))
            case YamuxKeepAlive():
                reply(True)
            case _:
                raise AssertionError(f"{self.address} was asked {message}")

    def _write(self, command: Command, reply: Reply) -> None:
        def then(done: RaftResult) -> None:
            reply(done.result if done.outcome == "ok" else RpcFailed(f"no leader: {done.outcome}"))

        self.member.propose(command, then)

    def _route_to_leader(self, message: Any, reply: Reply, until_s: float) -> None:
        """Handle a request if this server leads, else forward it. Without a leader, retry until `until_s`."""
        leader = self.member.leader
        if leader == self.host and self.member.is_ready:
            self._handle_as_leader(message, reply)
        elif leader is not None and leader != self.host and leader not in self.gossip.member.failed:
            self._forward_to_leader(leader, message, reply, until_s)
        else:
            self._retry_routing_later(message, reply, until_s, NO_LEADER)

    def _forward_to_leader(self, leader: str, message: Any, reply: Reply, until_s: float) -> None:
        def then(answer: RpcResult) -> None:
            response = response_or_error(answer)
            if isinstance(response, RpcFailed):
                self._retry_routing_later(message, reply, until_s, response)
            else:
                reply(response)

        self._connections.ask(f"{leader}/{self._name}", message, then, getattr(message, "wait_s", 0.0))

    def _retry_routing_later(self, message: Any, reply: Reply, until_s: float, error: RpcFailed) -> None:
        if self.clock_s < until_s and is_retryable(message, error):
            self.after(retry_pause_s(self), self._route_to_leader, message, reply, until_s)
        else:
            reply(error)

    def _handle_as_leader(self, message: Any, reply: Reply) -> None:
        match message:
            case ServiceQuery(consistency="consistent") | ValueQuery(consistency="consistent"):
                self.member.read(lambda done: self._on_leadership_verified(done, message, reply))
            case ServiceQuery() | KeyQuery():
                self._answer_or_block_query(message, reply)
            case CatalogWrite(AcquireLock(key)) if self.catalog.is_in_lock_delay(key, self.clock_s):
                reply(None)
            case CatalogWrite(command):
                self._write(command, reply)
            case NodeEntriesRequest(node):
                reply(self.catalog.entries_on_node(node))
            case RenewSession(session):
                self._renew(session, reply)

    def _on_leadership_verified(self, done: RaftResult, query: ServiceQuery | KeyQuery, reply: Reply) -> None:
        if done.outcome == "ok":
            self._answer_or_block_query(query, reply)
        else:
            reply(RpcFailed(f"not the leader: {done.outcome}"))

    def _last_change_index(self, query: ServiceQuery | KeyQuery) -> int:
        """Return the index of the last change to the queried service or key."""
        if isinstance(query, ServiceQuery):
            return self.catalog.last_change_index(query.service)
        if isinstance(query, ValueQuery):
            return int(query.read(self.catalog)[0])
        return self.catalog.lock_key(query.key).changed or 1

    def _is_missing(self, query: ServiceQuery | KeyQuery) -> bool:
        return isinstance(query, ValueQuery) and not query.read(self.catalog)[1]

    def _has_news(self, waiter: BlockedQuery) -> bool:
        """The index of a missing key follows the writes of all other keys, but those do not wake its queries."""
        if waiter.was_missing and self._is_missing(waiter.query):
            return False
        return self._last_change_index(waiter.query) > waiter.query.last_index

    def _query_result(self, query: ServiceQuery | KeyQuery) -> Any:
        if isinstance(query, ValueQuery):
            return query.read(self.catalog)
        if isinstance(query, ServiceQuery):
            return ServiceQueryResult(self._last_change_index(query), self.catalog.healthy_instances(query.service))
        return KeyQueryResult(self._last_change_index(query), self.catalog.lock_key(query.key).holder)

    def _answer_or_block_query(self, query: ServiceQuery | KeyQuery, reply: Reply) -> None:
        if self._last_change_index(query) > query.last_index:
            self.compute(self.member.group.costs.read_s, partial(reply, self._query_result(query)))
            return
        wait_s = query.wait_s * (1 + self.uniform() / JITTER_FRACTION)
        waiter = BlockedQuery(query, reply, self.after(wait_s, lambda: self._answer_waiter(waiter)))
        waiter.was_missing = self._is_missing(query)
        self._waiters.append(waiter)

    def _answer_waiter(self, waiter: BlockedQuery) -> None:
        waiter.timer.cancel()
        self._waiters.remove(waiter)
        self.compute(self.member.group.costs.watch_s, partial(waiter.reply, self._query_result(waiter.query)))

    # The leader

    def leads(self) -> None:
        """Restart all session timers, since a new leader does not know when sessions were last renewed."""
        for created in self.catalog.sessions.values():
            self._start_session_timer(created)
        if self.now > 0.0:
            self.gossip.broadcast_event(UserEvent(f"new leader of term {self.member.raft.term}"))
            self._reconcile_catalog()

    def deposed(self) -> None:
        for timer in self.sessions.values():
            timer.cancel()
        self.sessions = {}

    def _on_member_change(self, record: Record) -> None:
        if record.name in self._nodes and record.status in ("alive", "dead", "left"):
            self._propose_node_health(
                record.name, {"alive": "passing", "dead": "critical", "left": None}[record.status]
            )

    def _propose_node_health(self, agent: str, status: Status | None) -> None:
        """Propose the status that Serf reports for an agent as the health of its node."""
        node = self._nodes[agent]
        if self.member.is_ready and self.catalog.nodes.get(node) != status:
            self.member.propose(NodeHealth(node, status), lambda _: None)

    def _reconcile_catalog(self) -> None:
        """Reconcile the catalog with Serf's membership, removing nodes that Serf does not know."""
        if not self.member.is_ready:
            return
        for agent in self._nodes:
            known = self.gossip.member.roster.get(agent)
            if known is not None and known.status in ("alive", "suspect"):
                self._propose_node_health(agent, "passing")
            elif agent in self.gossip.member.failed:
                self._propose_node_health(agent, "critical")
            elif self._nodes[agent] in self.catalog.nodes:
                self._propose_node_health(agent, None)

    # Sessions

    def _update_session_timers(self, before: Mapping[str, CreateSession]) -> None:
        for session in sorted(before.keys() - self.catalog.sessions.keys()):
            timer = self.sessions.pop(session, None)
            if timer is not None:
                timer.cancel()
        for session in sorted(self.catalog.sessions.keys() - before.keys()):
            self._start_session_timer(self.catalog.sessions[session])

    def _start_session_timer(self, created: CreateSession) -> None:
        """Start or restart the timer that destroys a session after twice its TTL, if it has one."""
        if not created.ttl_s:
            return
        if created.session in self.sessions:
            self.sessions[created.session].cancel()
        wait_s = created.ttl_s * SESSION_TTL_MULTIPLIER
        self.sessions[created.session] = self.after(wait_s, self._invalidate_session, created.session)

    def _invalidate_session(self, session: str) -> None:
        if self.member.is_ready and session in self.catalog.sessions:
            self.member.propose(DestroySession(session), lambda _: None)

    def _renew(self, session: str, reply: Reply) -> None:
        created = self.catalog.sessions.get(session)
        if created is not None:
            self._start_session_timer(created)
        reply(created is not None)
