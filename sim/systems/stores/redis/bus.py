"""The Redis Cluster bus: servers ping each other, agree that a primary has failed, and elect one of its replicas.

Follows `cluster_legacy.c` of Redis 7.4; docstrings name the corresponding functions. Departures: each ping reports on
all servers and shards; slots and replicas never migrate.
"""

from collections.abc import Callable, Sequence
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.daemons import RpcResult
from sim.systems.registries.redis.event_loop import FOREVER_S
from sim.systems.registries.redis.server import NAME
from sim.systems.registries.redis.steady_groups import SteadyGroup, SteadyMember
from sim.systems.stores.redis.server import RedisStoreServer

if TYPE_CHECKING:
    from sim.engine.control.timers import PeriodicTimer
    from sim.systems.stores.redis.deployment import RedisStoreDeployment

CRON_S = 0.1
REPORTS_HOLD, FAIL_HOLDS, VALIDITY = 2.0, 2.0, 10.0
"""Timeouts of Redis Cluster as multiples of its node timeout: FAIL_REPORT_VALIDITY_MULT, FAIL_UNDO_TIME_MULT and
`cluster-replica-validity-factor`."""
WRITABLE_DELAY_S, REJOIN_S, REPLICA_PING_S = 2.0, (0.5, 5.0), 10.0


class Gossip(NamedTuple):
    """A ping or pong message. `primaries` lists each shard's primary with the epoch in which it took over."""

    epoch: int
    primaries: tuple[tuple[int, str], ...]
    suspected: frozenset[str]
    offset: int


class NodeFailedMessage(NamedTuple):
    host: str
    sent_s: float = inf
    """The simulated time of sending. A process that started later had no link on which to receive the message."""


class FailoverVoteRequest(NamedTuple):
    epoch: int
    shard: int


class ClusterServer(RedisStoreServer, SteadyMember):
    """A server of a Redis Cluster. Its persistent state (`kept`) corresponds to nodes.conf."""

    def __init__(self, running: RedisStoreDeployment, host: str, first_primary: str) -> None:
        super().__init__(running, host, first_primary)
        hosts, shards = self.settings.hosts, self.settings.shards
        self.shard, self.timeout_s, self.majority = (
            hosts.index(host) % shards,
            self.settings.node_timeout_s,
            shards // 2 + 1,
        )
        self.peers = [other for other in hosts if other != host]
        self.kept |= {"primaries": tuple((0, name) for name in hosts[:shards]), "epoch": 0, "voted": 0}
        self._is_down = False
        self._cron_timer: PeriodicTimer | None = None
        self.before_random_ping: Callable[[], None] = lambda: None

    @property
    def is_serving(self) -> bool:
        return self.is_primary and not self._is_down

    def _shard_primaries(self) -> list[str]:
        return [name for _, name in self.kept["primaries"]]

    def started(self) -> None:
        super().started()
        now_s, self._started_s = self.clock_s, self.now
        self._pong_s = {peer: now_s - self.is_old * self._draw_pong_age_s() for peer in self.peers}
        self._ping_s: dict[str, float] = {}
        """Send time of the oldest unanswered ping, by peer."""
        self._asking, self._held, self._suspected = set[str](), set[str](), set[str]()
        self._failed: dict[str, float] = {}
        self._reports: dict[str, dict[str, float]] = {peer: {} for peer in self.peers}
        self._offsets: dict[str, int] = {}
        self._voted_s: dict[int, float] = {}
        self._election_s, self._has_asked, self._votes, self._ticks = -inf, True, 0, int(10 * self.uniform())
        self._serves_from_s, self._is_down = now_s + WRITABLE_DELAY_S * (not self.is_old), not self.is_old
        for peer in self.peers if self.is_old else ():
            self._open_link(peer)
        self._start_cron()

    def _draw_pong_age_s(self) -> float:
        return self.uniform() * min(len(self.peers), self.timeout_s / 2)

    def _start_cron(self) -> None:
        self._next_tick, self._cron_timer = 0, None
        self._cron_timer = self.every(CRON_S, self._cron, CRON_S * self.uniform(), self._cron_due_s)

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        match message:
            case Gossip():
                self._merge_gossip(sender.partition("/")[0], message)
                reply(self._build_gossip())
            case NodeFailedMessage(host, sent_s):
                if host != self.host and sent_s >= self._started_s:  # clusterProcessPacket
                    self._failed.setdefault(host, self.clock_s)
                    self._update_state()
                reply(True)
            case FailoverVoteRequest():
                reply(self._grants_vote(message))
            case "primaries":
                reply(self.kept["primaries"])
            case _:
                super().asked(sender, message, reply)

    # Pings

    def _cron_due_s(self) -> float:
        """Return the time on the node's clock before which `_cron` would do nothing."""
        timer, has_all_links = self._cron_timer, len(self._held) == len(self.peers)
        if timer is None or self._ping_s or self._suspected or self._failed or self._is_down or not has_all_links:
            return self.clock_s - CRON_S
        random_ping_s = timer.tick_clock_s(self._next_tick + 9 - self._ticks % 10)
        return min(random_ping_s, min(self._pong_s.values()) + self.timeout_s / 2.0 - CRON_S)

    def _wake_cron(self) -> None:
        """Stop skipping ticks. A tick that a pause has held back must still fire."""
        if (timer := self._cron_timer) and timer.tick > timer.next_tick():
            timer.reschedule()

    def _cron(self) -> None:
        """Ping all overdue peers and, once a second, the longest silent of five random ones (`clusterCron`)."""
        now_s, timer = self.clock_s, self._cron_timer
        assert timer is not None
        self._ticks += 1 + timer.tick - self._next_tick  # idle ticks count, but not those that a pause has swallowed
        self._next_tick = max(timer.tick + 1, timer.next_tick())
        if self._ticks % 10 == 0:
            self.before_random_ping()
            if timer.is_cancelled:
                return
            drawn = [self.peers[int(self.uniform() * len(self.peers))] for _ in range(5)]
            for peer in sorted(
                (candidate for candidate in drawn if candidate not in self._ping_s), key=self._pong_s.__getitem__
            )[:1]:
                self._ping(peer)
        for peer in self.peers:
            if peer not in self._held or peer in self._ping_s or now_s - self._pong_s[peer] > self.timeout_s / 2.0:
                self._ping(peer)
            if now_s - self._ping_s.get(peer, now_s) > self.timeout_s:
                self._suspected.add(peer)
        if self._suspected or self._failed or self._is_down:
            self._run_failover_election()
            self._update_state()

    def _open_link(self, peer: str) -> None:
        """Open a link to a peer. Its loss is noticed immediately if the peer's process dies but its host stays up."""
        self._held.add(peer)
        self.ask(f"{peer}/{NAME}", "hold", lambda _: self._lose_link(peer), FOREVER_S)

    def _lose_link(self, peer: str) -> None:
        self._held.discard(peer)
        self._wake_cron()

    def _build_gossip(self) -> Gossip:
        return Gossip(
            self.kept["epoch"], self.kept["primaries"], frozenset({*self._suspected, *self._failed}), self.offset
        )

    def _ping(self, peer: str) -> None:
        if peer not in self._asking:
            self._asking.add(peer)
            self._ping_s.setdefault(peer, self.clock_s)
            self.ask(f"{peer}/{NAME}", self._build_gossip(), partial(self._on_pong, peer), self.timeout_s / 2.0)

    def _on_pong(self, peer: str, answer: RpcResult) -> None:
        self._asking.discard(peer)
        if answer.outcome != "ok":
            return
        self._pong_s[peer] = self.clock_s
        self._ping_s.pop(peer, None)
        self._suspected.discard(peer)
        if peer not in self._held:
            self._open_link(peer)
        self._merge_gossip(peer, answer.message)
        is_old = self.clock_s - self._failed.get(peer, inf) > FAIL_HOLDS * self.timeout_s
        if peer not in self._shard_primaries() or is_old:  # clearNodeFailureIfNeeded
            self._failed.pop(peer, None)

    def _merge_gossip(self, peer: str, gossip: Gossip) -> None:
        """Merge a peer's view of the primaries and suspected servers (`clusterUpdateSlotsConfigWith`,
        `clusterProcessGossipSection`)."""
        self._offsets[peer] = gossip.offset
        self.kept["epoch"] = max(self.kept["epoch"], gossip.epoch)
        primaries = tuple(map(max, self.kept["primaries"], gossip.primaries, strict=True))
        if primaries != self.kept["primaries"]:
            self.kept["primaries"] = primaries
            self.follow(primaries[self.shard][1])
            self._update_state()
        for other in self.peers if peer in self._shard_primaries() else ():
            if other in gossip.suspected:
                self._reports[other][peer] = self.clock_s
                self._fail_if_agreed(other)
            else:
                self._reports[other].pop(peer, None)

    def _fail_if_agreed(self, host: str) -> None:
        """Mark a suspected server as failed once a majority of primaries agrees (`markNodeAsFailingIfNeeded`)."""
        recent = sum(self.clock_s - at_s <= REPORTS_HOLD * self.timeout_s for at_s in self._reports[host].values())
        if host in self._suspected and host not in self._failed and recent + self.is_primary >= self.majority:
            self._failed[host] = self.clock_s
            self.record("objectively_down", host, "node_timeout")
            self._broadcast(NodeFailedMessage(host, self.now), lambda _: None)
            self._update_state()

    def _broadcast(self, message: Any, then: Callable[[RpcResult], None]) -> None:
        for peer in self.peers:
            self.ask(f"{peer}/{NAME}", message, then, self.timeout_s)

    def _update_state(self) -> None:
        """Mark the cluster down while a slot has no server or most primaries are unreachable (`clusterUpdateState`)."""
        owners = self._shard_primaries()
        if sum(name not in self._suspected and name not in self._failed for name in owners) < self.majority:
            self._serves_from_s = self.clock_s + CRON_S + min(max(self.timeout_s, REJOIN_S[0]), REJOIN_S[1])
        is_uncovered = self.settings.full_coverage and any(name in self._failed for name in owners)
        if (is_down := is_uncovered or self.clock_s < self._serves_from_s) != self._is_down:
            self._is_down = is_down
            self.reconcile()
        self._wake_cron()

    # Steady periods

    def stop_timer(self) -> None:
        if self._cron_timer is not None:
            self._cron_timer.cancel()

    def sees_only_dead_replicas(self, dead: set[str]) -> bool:
        """Return whether this server has marked exactly the dead as failed, and no failover or sync is pending."""
        knows_dead = self._failed.keys() == self._suspected == dead and dead.isdisjoint(self._shard_primaries())
        has_links = self._held | dead == set(self.peers)
        return knows_dead and has_links and not self._is_down and (self.is_primary or self.is_linked)

    @property
    def awaits_only_failed(self) -> bool:
        return self._ping_s.keys() == self._failed.keys()

    def redraw_pongs(self) -> None:
        """Draw the time of each live peer's last pong, take in what it said, and start the timer at a random phase."""
        self._asking.clear()
        self._ping_s = {peer: sent_s for peer, sent_s in self._ping_s.items() if peer in self._failed}
        for peer in (peer for peer in self.peers if peer not in self._failed):
            self._pong_s[peer] = self.clock_s - self._draw_pong_age_s()
            self._offsets[peer] = self.running.servers[peer].offset
            for other in self.peers if peer in self._shard_primaries() else ():
                if other in self._failed:
                    self._reports[other][peer] = self._pong_s[peer]
                else:
                    self._reports[other].pop(peer, None)
        self._ticks = int(10 * self.uniform())
        self._start_cron()

    # Elections

    def _run_failover_election(self) -> None:
        """Request votes to replace a failed primary. The most up-to-date replica asks first
        (`clusterHandleSlaveFailover`)."""
        too_old_s = REPLICA_PING_S + (VALIDITY + 1.0) * self.timeout_s
        if self.is_primary or self.kept["primary"] not in self._failed or self.silence_s > too_old_s:
            return
        if self.clock_s - self._election_s > 2.0 * max(2.0 * self.timeout_s, 2.0):
            siblings = self.settings.hosts[self.shard :: self.settings.shards]
            rank = sum(
                self._offsets.get(sibling, 0) > self.offset for sibling in siblings if sibling != self.kept["primary"]
            )
            self._election_s, self._has_asked = self.clock_s + 0.5 + 0.5 * self.uniform() + rank, False
        elif self.clock_s >= self._election_s and not self._has_asked:
            self.kept["epoch"] += 1
            self._has_asked, self._votes = True, 0
            self._broadcast(
                FailoverVoteRequest(self.kept["epoch"], self.shard), partial(self._count_vote, self.kept["epoch"])
            )

    def _grants_vote(self, request: FailoverVoteRequest) -> bool:
        """Return whether this server grants a replica's vote request (`clusterSendFailoverAuthIfNeeded`)."""
        self.kept["epoch"] = max(self.kept["epoch"], request.epoch)
        is_free = request.epoch == self.kept["epoch"] > self.kept["voted"]
        is_free &= self.clock_s - self._voted_s.get(request.shard, -inf) >= 2.0 * self.timeout_s
        if not (self.is_primary and is_free and self._shard_primaries()[request.shard] in self._failed):
            return False
        self.kept["voted"], self._voted_s[request.shard] = request.epoch, self.clock_s
        return True

    def _count_vote(self, epoch: int, answer: RpcResult) -> None:
        self._votes += answer.outcome == "ok" and answer.message
        if self._votes >= self.majority and not self.is_primary and epoch > self.kept["primaries"][self.shard][0]:
            primaries = list(self.kept["primaries"])
            primaries[self.shard] = epoch, self.host
            self.kept["primaries"] = tuple(primaries)
            self.follow(self.host)
            self._update_state()
            self._broadcast(self._build_gossip(), lambda _: None)


class ClusterBus(SteadyGroup[ClusterServer]):
    """Skips the pings of a Redis Cluster while every shard has a live primary, and all servers know it."""

    def __init__(self, cluster: Cluster, servers: Sequence[ClusterServer]) -> None:
        super().__init__(cluster, servers, (), servers[0].timeout_s, servers[0].timeout_s)
        for server in servers:
            server.before_random_ping = self.begin_steady_period_if_possible

    def do_members_agree(self, live: Sequence[ClusterServer]) -> bool:
        dead = {server.host for server in self.members if not server.is_up}
        opinions = {(server.kept["epoch"], server.kept["primaries"]) for server in live}
        return len(opinions) == 1 and all(server.sees_only_dead_replicas(dead) for server in live)

    def awaits_nothing(self, member: ClusterServer) -> bool:
        return member.awaits_only_failed

    def redraw(self, member: ClusterServer) -> None:
        member.redraw_pongs()
