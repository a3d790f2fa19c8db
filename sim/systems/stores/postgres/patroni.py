"""Patroni: one process per server, which renews or takes the leader lock and promotes or demotes its server.

Follows `ha.py` of Patroni 4.1; docstrings name the corresponding functions. Each process runs its control loop every
`loop_wait`, and when the lock changes. A replica also runs it when the primary has reported new writes, so that under
load its member key expires just after a cycle of the primary. `tests/validation/real/patroni` has measurements of 5.0.
"""

from collections import deque
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.timers import Timer, last_round_start_s
from sim.engine.daemons import Daemon, RpcResult
from sim.model.services import NEAREST_ROLE
from sim.systems.stores.postgres import dcs
from sim.systems.stores.postgres.dcs import (
    AcquireLeaderLock,
    DcsState,
    Leave,
    RenewLeaderLock,
    SetFailoverCandidates,
    StatusChanged,
)
from sim.systems.stores.postgres.haproxy import Haproxy
from sim.systems.stores.postgres.idle_cycles import IdleCycles
from sim.systems.stores.postgres.roles import REPLICA
from sim.systems.stores.postgres.transactions import Transactions

if TYPE_CHECKING:
    from sim.systems.stores.postgres import Postgres


NAME = "patroni"
SENDER_TIMEOUT = "wal_sender_timeout"
STATUS_TIMEOUT_S = 2.0
"""Timeout of a status request to another member (`fetch_node_status`)."""
SETTLED_S = 1.0
"""Seconds from the start of a run until the replicas have connected."""
DCS_RETRY_INTERVAL_S = 1.0
"""Seconds between attempts to reach the DCS (`Retry` in utils.py)."""
RELOAD_S = 2.0
"""Seconds until new `synchronous_standby_names` take effect (`_process_quorum_replication`)."""


class MemberStatus(NamedTuple):
    """A member's response to a status request (`GET /patroni`)."""

    is_primary: bool
    last: int


class Patroni(Daemon):
    """The Patroni process that manages the PostgreSQL server `host`."""

    def __init__(self, cluster: Cluster, host: str, settings: Postgres, database: Database) -> None:
        super().__init__(cluster, host, NAME)
        self.settings, self.database = settings, database
        self._dcs_members = deque(f"{member}/{dcs.NAME}" for member in settings.agents)
        """The first is the one in use."""
        self.others = [other for other in settings.hosts if other != host]
        self.is_primary = False
        self.term = 0
        self._following: tuple[str | None, int] = None, 0
        self._timer: Timer | None = None

    def started(self) -> None:
        self.is_primary = self._is_racing = self._is_acquiring = self._is_stopping = False
        self._following = None, 0
        self.database.departed.discard(self.host)
        if not self.is_old:
            self.run_cycle()
            return
        if self.host == self.settings.hosts[0]:
            self._promote_to_primary(1, self.settings.required_sync_replicas, frozenset(self.others))
        else:
            self._follow(self.settings.hosts[0], 1)
        wait_s = self.settings.loop_wait_s * self.uniform()
        self._schedule_cycle(wait_s if wait_s > SETTLED_S else wait_s + self.settings.loop_wait_s)

    def crashed(self) -> None:
        if self.is_primary:
            self.database.record("unwritable", self.host)

    def stopping(self) -> None:
        """Stop the server and give up the lock, or the place of a synchronous standby (`shutdown`). A real standby
        waits for the primary's next cycle; here that cycle runs at once."""
        self._is_stopping = True
        self.database.departed.add(self.host)
        if self.is_primary:
            self._follow(None, self.term)
        self.tell(self._dcs_members[0], Leave(self.term))

    # The loop

    def _schedule_cycle(self, wait_s: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self.after(wait_s, self.run_cycle)

    def run_cycle(self) -> None:
        """Run one cycle of the control loop (`_run_cycle`)."""
        if self._is_stopping:
            return
        self._schedule_cycle(self.settings.loop_wait_s)
        if not self.cluster.env.is_in_past:
            self.database.record_lost_writes()
        last_bytes = self.cluster.groups.log_length(self.host)[1]
        if not (self.is_primary and self.database.idle_cycles.try_skip(self, last_bytes)):
            self._renew_keys(last_bytes)

    def _renew_keys(self, last_bytes: float) -> None:
        self._ask_dcs(RenewLeaderLock(self.term, last_bytes), self._on_dcs_response)

    def _ask_dcs(self, message: Any, then: Callable[[RpcResult], None], since_s: float | None = None) -> None:
        """Send a request to the DCS, retrying until it responds or `retry_timeout` has passed. Each member gets an
        equal part of that time (`_calculate_timeouts` in dcs/etcd.py)."""
        since_s = self.clock_s if since_s is None else since_s
        member, end_s = self._dcs_members[0], since_s + self.settings.retry_timeout_s

        def ended(answer: RpcResult) -> None:
            if answer.outcome != "ok" and member == self._dcs_members[0]:
                self._dcs_members.rotate(-1)
            if answer.outcome == "ok" or end_s - self.clock_s <= DCS_RETRY_INTERVAL_S:
                then(answer)
            else:
                wait_s = 0.0 if answer.outcome == "timeout" else DCS_RETRY_INTERVAL_S
                self.after(wait_s, self._ask_dcs, message, then, since_s)

        timeout_s = min(end_s - self.clock_s, self.settings.retry_timeout_s / len(self._dcs_members))
        self.ask(member, message, ended, timeout_s)

    def received(self, sender: str, message: Any) -> None:
        """Handle a notification that the leader lock is free or has a new holder, or that the primary has written."""
        self.database.idle_cycles.resume()
        if isinstance(message, StatusChanged):
            self.run_cycle()
        elif message.leader != self.host and (not self.is_primary or message.term > self.term):
            self._act_on_dcs_state(message)

    def _on_dcs_response(self, answer: RpcResult) -> None:
        """Handle the DCS's response. A primary that cannot reach the DCS steps down (`_handle_dcs_error`)."""
        if answer.outcome == "ok":
            self._act_on_dcs_state(answer.message)
        elif self.is_primary:
            self._follow(None, self.term, "retry_timeout", "loop_wait")

    def _act_on_dcs_state(self, state: DcsState) -> None:
        """Act on the state of the DCS (`process_healthy_cluster`, `process_unhealthy_cluster`)."""
        if self._is_stopping:
            return
        if state.leader == self.host and state.term == self.term and self.is_primary:
            self._choose_voters(state)
        elif state.leader == self.host:
            self.acquire(state)
        elif state.leader is not None:
            if self._following != (state.leader, state.term):
                self._follow(state.leader, state.term)
        elif self.is_primary:
            self._follow(None, self.term)
        elif not self._is_racing:
            self._run_for_leader(state)

    # Skipped cycles

    @property
    def dcs_address(self) -> str:
        return self._dcs_members[0]

    @property
    def cycle_s(self) -> float:
        """The simulated time from one cycle to the next."""
        return self._simulated_s(self.settings.loop_wait_s)

    @property
    def next_cycle_s(self) -> float:
        assert self._timer is not None
        return self._timer.due_s

    def has_nothing_to_do(self, state: DcsState) -> bool:
        """Return whether this member runs, awaits no response, and has the role that the DCS gives it."""
        is_busy = self._asks or self._is_racing or self._is_acquiring or self._is_stopping
        return self._at.is_running and not is_busy and self._following == (state.leader, state.term)

    def stop_cycles(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def resume_cycles(self, since_s: float) -> None:
        """Replay a replica's cycles from the last one before `since_s`."""
        start_s = last_round_start_s(self.next_cycle_s, [self.cycle_s], since_s)
        self._timer = self._set_timer(start_s, self.run_cycle, ())

    def replay_cycle(self, time_s: float, last_bytes: float) -> None:
        self._call_at(time_s, self._renew_keys, last_bytes)

    # The race for the lock

    def _run_for_leader(self, state: DcsState) -> None:
        """Compare WAL positions with all other members, and take the lock if none is ahead (`is_healthiest_node`)."""
        last, last_bytes = self.cluster.groups.log_length(self.host)
        is_sync, is_latest = self.settings.required_sync_replicas > 0, self.host == state.latest
        is_behind = state.last_bytes - last_bytes > self.settings.maximum_lag_bytes
        if is_behind or (is_sync and not is_latest and self.host not in state.voters):
            return
        self._is_racing = True
        votes = 0
        open_ = len(self.others)
        is_beaten = False

        def heard(other: str, answer: RpcResult) -> None:
            nonlocal votes, open_, is_beaten
            open_ -= 1
            if answer.outcome == "ok":
                status: MemberStatus = answer.message
                is_ahead = status.last > last and not (is_sync and other == state.latest)
                is_beaten = is_beaten or status.is_primary or is_ahead
                votes += other in state.voters
            if open_ == 0:
                self._is_racing = False
                if not is_beaten and (not is_sync or is_latest or votes >= state.votes):
                    self.acquire(state)

        for other in self.others:
            self.ask(f"{other}/{NAME}", "status", lambda answer, o=other: heard(o, answer), STATUS_TIMEOUT_S)  # type: ignore[misc]

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        reply(MemberStatus(self.is_primary, self.cluster.groups.log_length(self.host)[0]))

    def acquire(self, state: DcsState) -> None:
        if self._is_acquiring:
            return
        self._is_acquiring = True

        def ended(answer: RpcResult) -> None:
            self._is_acquiring = False
            has_lock = answer.outcome == "ok" and answer.message.leader == self.host
            if has_lock and answer.message.term > self.term and not (self.is_primary or self._is_stopping):
                self._promote_to_primary(
                    answer.message.term,
                    self.settings.required_sync_replicas if self.settings.strict else 0,
                    frozenset(),
                )

        self._ask_dcs(AcquireLeaderLock(state.term), ended)

    # Roles

    def _promote_to_primary(self, term: int, needed: int, voters: frozenset[str]) -> None:
        """Promote the server. Its first commits wait for no replica, except in strict mode
        (`_process_quorum_prepromote`)."""
        self.database.resume_health_checks()
        self.is_primary, self.term, self._following = True, term, (self.host, term)
        self.cluster.groups.set_leader(self.host, term)
        self._set_synchronous_standbys(needed, voters or frozenset(self.others))
        has_lock_expired = self.database.last_primary not in self.database.departed
        self.database.record("elected", self.host, f"term {term}", *(["ttl"] if has_lock_expired else []))
        self.database.last_primary = self.host
        if not self.is_old:
            self.database.record("writable", self.host)
            self.database.record_lost_writes()
            self._write_voters_to_dcs(SetFailoverCandidates(term, frozenset(), 0), lambda _: None)

    def _follow(self, leader: str | None, term: int, *keys: str) -> None:
        """Make the server a replica of `leader`, or of no primary for now (`demote`, `follow`).

        `keys` are the timers that made it step down.
        """
        if self.is_primary:
            self.database.resume_health_checks()
            self.database.record("stepped_down", self.host, f"term {self.term}", *keys)
            self.database.record("unwritable", self.host)
        self.is_primary, self._following = False, (leader, term)
        self.cluster.groups.set_follower(self.host, leader, term)

    # Synchronous replicas

    def _write_voters_to_dcs(self, vote: SetFailoverCandidates, then: Callable[[RpcResult], None]) -> None:
        """Write the set of replicas that may be promoted (the voters) to Patroni's configuration store. The write is
        not retried, since that could reorder updates; the next control loop cycle repairs a failure."""
        self.ask(self._dcs_members[0], vote, then, self.settings.retry_timeout_s)

    def _set_synchronous_standbys(self, needed: int, names: frozenset[str]) -> None:
        """Set `synchronous_standby_names` to ANY `needed` (`names`)."""
        self._needed, self._names = needed, names
        self.cluster.groups.set_synchronous_standbys(self.host, needed, names)

    def _wanted_standbys(self, state: DcsState) -> tuple[frozenset[str], int]:
        """Return the replicas that should confirm commits, and how many of them must."""
        confirmed_index = self.cluster.groups.confirmed_index_by_standby(self.host)
        connected = state.members.intersection(name for name, index in confirmed_index.items() if index)
        if self.settings.strict and len(connected) < self.settings.required_sync_replicas:
            connected = frozenset(self.others)
        return connected, min(self.settings.required_sync_replicas, len(connected))

    def has_chosen_voters(self, state: DcsState) -> bool:
        """Return whether this primary and the DCS both have the synchronous set that they should have."""
        if self.settings.required_sync_replicas == 0:
            return True
        connected, needed = self._wanted_standbys(state)
        votes = len(connected) - needed
        return (state.voters, state.votes, self._names, self._needed) == (connected, votes, connected, needed)

    def _choose_voters(self, state: DcsState) -> None:
        """Make the connected, caught-up replicas the synchronous set (`_process_quorum_replication`).

        A replica whose member key has expired does not count, even if its connection is still open (`_ReplicaList` in
        postgresql/sync.py). First raise the votes needed for promotion, then change which replicas confirm commits, and
        once these have caught up, make them the voters.
        """
        if self.cluster.env.is_in_past or self.has_chosen_voters(state):
            return
        confirmed_index = self.cluster.groups.confirmed_index_by_standby(self.host)
        connected, needed = self._wanted_standbys(state)
        votes = len(connected) - needed
        term, both = self.term, state.voters | connected
        last = self.cluster.groups.log_length(self.host)[0]

        def confirmed(then: Callable[[], None]) -> Callable[[RpcResult], None]:
            return lambda answer: then() if answer.outcome == "ok" and self.is_primary and term == self.term else None

        def change() -> None:
            if needed < self._needed:
                self._record_lost_standbys(self._names - connected, state, confirmed_index)
            self._set_synchronous_standbys(needed, connected)
            self.after(RELOAD_S, finish)

        def finish() -> None:
            having = [
                name
                for name, index in self.cluster.groups.confirmed_index_by_standby(self.host).items()
                if index >= last
            ]
            if self.is_primary and term == self.term and len(connected.intersection(having)) >= needed:
                self._write_voters_to_dcs(SetFailoverCandidates(term, connected, votes), lambda _: None)

        weakest = len(both) - min(needed, self._needed)
        self._write_voters_to_dcs(SetFailoverCandidates(term, both, weakest), confirmed(change))

    def _record_lost_standbys(self, lost: frozenset[str], state: DcsState, confirmed_index: Mapping[str, int]) -> None:
        """Log that commits no longer wait for some standbys, with the timer by which each was found to be gone."""
        for standby in sorted(lost):
            if standby in self.database.departed:
                keys: tuple[str, ...] = ()
            elif confirmed_index.get(standby):  # its connection is still open
                keys = "ttl", "loop_wait"
            elif standby in state.members and self.cluster.hosts.find_host(standby).is_running:
                keys = SENDER_TIMEOUT, "loop_wait"
            else:
                keys = ("loop_wait",)
            self.database.record("commits_without", self.host, standby, *keys)


class StandaloneServer(Daemon):
    """A server without replicas: it is the primary whenever it runs."""

    def __init__(self, cluster: Cluster, host: str, database: Database) -> None:
        super().__init__(cluster, host, NAME)
        self.database, self.term = database, 0

    def started(self) -> None:
        self.term += 1
        self.cluster.groups.set_leader(self.host, self.term)
        self.database.record_lost_writes()


class Database:
    """The processes of one database. At time 0 the first server is the primary and all replicas are caught up."""

    def __init__(self, cluster: Cluster, settings: Postgres) -> None:
        self.cluster, self.settings = cluster, settings
        self.transactions = Transactions(cluster, settings.name, settings.deadlock_timeout_s)
        self._lost = 0
        self.departed: set[str] = set()
        """The servers that were stopped gracefully, and so left the DCS without waiting for any timer."""
        self.last_primary = ""
        self.members: list[Patroni] = []
        self._proxies: list[Haproxy] = []
        if not cluster.groups.has_member(settings.hosts[0]):
            return
        if settings.replicas == 0:
            StandaloneServer(cluster, settings.hosts[0], self)
            return
        voters = frozenset(settings.hosts[1:]) if settings.required_sync_replicas else frozenset[str]()
        first, votes = settings.hosts[0], len(voters) - settings.required_sync_replicas
        state = DcsState(first, first, voters=voters, votes=votes, members=frozenset(settings.hosts))
        watchers = tuple(f"{host}/{NAME}" for host in settings.hosts)
        data = dcs.DcsData(state, settings.ttl_s, watchers)
        dcs_servers = [dcs.Dcs(cluster, member, settings.agents, data) for member in settings.agents]
        self.members = [Patroni(cluster, host, settings, self) for host in settings.hosts]
        self.idle_cycles = IdleCycles(cluster, data, dcs_servers, self.members)
        for role in ("", REPLICA, NEAREST_ROLE):
            for client in cluster.clients_of(f"{settings.name}/{role}" if role else settings.name):
                self._proxies.append(Haproxy(cluster, client, settings, role))

    def resume_health_checks(self) -> None:
        """Make the proxies send their health checks again. Call this before a server's role changes."""
        for proxy in self._proxies:
            proxy.resume_checks()

    def leader(self) -> str | None:
        """Return the primary for faults to target: the newest if there are two, or None."""
        if self.settings.replicas == 0:
            return self.settings.hosts[0]
        alive = [member for member in self.members if member.is_up and member.is_primary]
        return max(alive, key=lambda member: member.term).host if alive else None

    def record(self, event: str, subject: str, detail: str = "", *keys: str) -> None:
        """Log an event, with the keys of the timers that made it happen."""
        name = self.settings.name
        self.cluster.record(name, event, subject, detail, timed_by=timer_names(name, *keys))

    def record_lost_writes(self) -> None:
        """Write to the run's event log the acknowledged writes that have newly turned out to be lost."""
        lost = self.cluster.groups.lost_commit_count(self.settings.name)
        if lost > self._lost:
            self.record("lost_writes", self.settings.name, str(lost - self._lost))
        self._lost = lost
