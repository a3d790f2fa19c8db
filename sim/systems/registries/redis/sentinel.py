"""Redis Sentinel: detects that the primary is down, agrees with the other sentinels, and promotes a replica.

Follows `sentinel.c` of Redis 7.0 function by function; docstrings name the originals. The timer runs 10 to 19 times a
second, with a new random rate each time (`server.hz`), so that sentinels do not stay synchronized; each stage of a
failover waits for the next run.

Departures: sentinels know each other and all servers from the start, and send hello messages directly rather than also
through the servers' channels; scripts and priorities are not modelled.
"""

from collections import Counter
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Literal

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.systems.registries.redis import server
from sim.systems.registries.redis.event_loop import (
    DEFAULT_HZ,
    INFO_MS,
    PING_MS,
    PUBLISH_MS,
    InstanceLink,
    IsPrimaryDownReply,
    IsPrimaryDownRequest,
    MonitoredServer,
    PeerSentinel,
    SentinelEventLoop,
    SentinelHello,
    draw_phases,
)
from sim.systems.registries.redis.server import Info, SlaveOf

if TYPE_CHECKING:
    from sim.systems.registries.redis import Redis


NAME = "sentinel"
ASK_MS = INFO_SOON_MS = 1000
MAX_DESYNC_MS = 1000
ELECTION_TIMEOUT_MS = 10_000
TILT_TRIGGER_MS, TILT_MS = 2000, 30_000
RECONF_TIMEOUT_MS = 10_000
State = Literal["none", "wait_start", "select", "send", "wait_promotion", "reconf", "update"]


class Sentinel(SentinelEventLoop):
    """One sentinel, which watches one primary and its replicas."""

    def __init__(self, cluster: Cluster, host: str, settings: Redis) -> None:
        super().__init__(cluster, host, NAME)
        self.settings = settings
        self._others = [other for other in settings.agents if other != host]
        self.primary = settings.hosts[0]
        self.kept["config"] = (self.primary, 0, 0, None, 0)
        self.before_manual_failover: Callable[[], None] = lambda: None

    # Lifecycle

    def started(self) -> None:
        self.reset_loop()
        self.primary, self.epoch, self.config_epoch, self.leader, self.leader_epoch = self.kept["config"]
        self.peers = {other: PeerSentinel(self, other, NAME) for other in self._others}
        self._tilt_at: int | None = None
        self.ticked_ms = self.ms
        self._reset_monitoring(self.primary)
        if not self.is_old:
            self.plan_tick(0.0)
            return
        for link in self.links:
            link.open()
        self.settle()
        draw_phases(self)

    def _reset_monitoring(self, primary: str) -> None:
        """Reset all monitoring state for a new primary (`sentinelResetMasterAndChangeAddress`)."""
        self.primary = primary
        self.watched = {host: MonitoredServer(self, host, server.NAME, host != primary) for host in self.settings.hosts}
        self.master = self.watched[primary]
        self.replicas = [instance for instance in self.watched.values() if instance.is_replica]
        self.is_objectively_down = False
        self.state: State = "none"
        self.state_at = self.ms
        self.failover_epoch = 0
        self.promoted: MonitoredServer | None = None
        self.failover_start = 0

    @property
    def current_primary(self) -> str:
        """The primary's host; the promoted replica once it reports that role (`sentinelGetCurrentMasterAddress`)."""
        return self.promoted.host if self.promoted is not None and self.state in ("reconf", "update") else self.primary

    @property
    def links(self) -> list[InstanceLink]:
        return [*self.peers.values(), *self.watched.values()]

    @property
    def is_alarmed(self) -> bool:
        """Whether the sentinel is in TILT mode, suspects the primary, or remembers a peer's suspicion or vote."""
        if self._tilt_at is not None or self.state != "none" or self.is_objectively_down:
            return True
        return self.master.is_down or any(peer.says_down or peer.leader is not None for peer in self.peers.values())

    def config(self) -> tuple[Any, ...]:
        return self.current_primary, self.epoch, self.config_epoch, self.leader, self.leader_epoch

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        if message != "hold":
            self.enqueue_callback(lambda: self._answer_request(message, reply))

    def _answer_request(self, message: Any, reply: Callable[[Any], None]) -> None:
        match message:
            case IsPrimaryDownRequest():
                opinion = self._answer_is_master_down(message)
                self.defer_send(lambda: reply(opinion))
            case SentinelHello():
                self._on_hello(message)
                self.defer_send(lambda: reply(True))
            case "primary":
                self.defer_send(lambda: reply(self.current_primary))
            case _:
                self.defer_send(lambda: reply(True))

    def _record_event(self, event: str, detail: str = "", *keys: str) -> None:
        name = self.settings.name
        self.cluster.record(name, event, self.host, detail, timed_by=timer_names(name, *keys))

    # sentinelTimer

    def tick(self) -> None:
        elapsed, self.ticked_ms = self.ms - self.ticked_ms, self.ms
        if not 0 <= elapsed <= TILT_TRIGGER_MS:
            self._tilt_at = self.ms
            self._record_event("tilt")
        if self._tilt_at is not None and self.ms - self._tilt_at >= TILT_MS:
            self._tilt_at = None
        self._handle_primary()
        for replica in self.replicas:
            self._handle_instance(replica)
        for peer in self.peers.values():
            self._handle_peer(peer)
        if self.state == "update":
            self._switch_primary(self.promoted.host if self.promoted else self.primary)
        hz = DEFAULT_HZ + int(self.uniform() * DEFAULT_HZ)
        self.defer_send(lambda: self.plan_tick((1000 // hz) / 1000.0))

    def _handle_primary(self) -> None:
        self._handle_instance(self.master)
        if self._tilt_at is not None:
            return
        self._check_objectively_down()
        if self._start_failover_if_needed():
            self._ask_other_sentinels(forced=True)
        match self.state:
            case "wait_start":
                self._wait_for_failover_start()
            case "select":
                self._select_replica()
            case "send" | "wait_promotion":
                self._promote()
            case "reconf":
                self._reconfigure_replicas()
        self._ask_other_sentinels(forced=False)

    def _handle_instance(self, instance: MonitoredServer) -> None:
        instance.reconnect()
        self._send_periodic(instance)
        if self._tilt_at is None:
            self._check_subjectively_down(instance)

    def _handle_peer(self, peer: PeerSentinel) -> None:
        peer.reconnect()
        if peer.is_connected:
            peer.ping_if_due(self.settings.down_after_ms)
            if self.ms - peer.last_hello > PUBLISH_MS:
                peer.last_hello = self.ms
                peer.command(SentinelHello(self.epoch, self.current_primary, self.config_epoch))
        peer.elapsed_ms(self.settings.down_after_ms)

    def _send_periodic(self, instance: MonitoredServer) -> None:
        """Send INFO and PING to a server when they are due (`sentinelSendPeriodicCommands`)."""
        if not instance.is_connected:
            return
        is_close = instance.is_replica and (
            self.is_objectively_down or self.state != "none" or instance.info.link_down_ms != 0
        )
        if self.ms - instance.info_at > (INFO_SOON_MS if is_close else INFO_MS):
            instance.command("info", lambda info: self._process_info_reply(instance, info))
        instance.ping_if_due(self.settings.down_after_ms)

    # Failure detection

    def _check_subjectively_down(self, instance: MonitoredServer) -> None:
        elapsed = instance.elapsed_ms(self.settings.down_after_ms)
        strayed = instance is self.master and not instance.info.is_primary
        too_long = self.settings.down_after_ms + 2 * INFO_MS
        is_down = elapsed > self.settings.down_after_ms or (strayed and self.ms - instance.role_at > too_long)
        if is_down and not instance.is_down:
            instance.down_since = self.ms
            if instance is self.master:
                self._record_event("subjectively_down", instance.host)
        instance.is_down = is_down

    def _check_objectively_down(self) -> None:
        agreeing = 1 + sum(peer.says_down for peer in self.peers.values())
        is_down = self.master.is_down and agreeing >= self.settings.quorum
        if is_down and not self.is_objectively_down:
            self._record_event("objectively_down", self.primary, "down_after")
        self.is_objectively_down = is_down

    def _ask_other_sentinels(self, *, forced: bool) -> None:
        """Ask the other sentinels whether the primary is down, and for votes
        (`sentinelAskMasterStateToOtherSentinels`)."""
        for peer in self.peers.values():
            if self.ms - peer.replied_at > 5 * ASK_MS:
                peer.says_down, peer.leader = False, None
            if not self.master.is_down or not peer.is_connected:
                continue
            if forced or self.ms - peer.replied_at >= ASK_MS:
                candidate = self.host if self.state != "none" else None
                ask = IsPrimaryDownRequest(self.primary, self.epoch, candidate)
                peer.command(ask, lambda opinion, peer=peer: self._on_opinion(peer, opinion))  # type: ignore[misc]

    def _on_opinion(self, peer: PeerSentinel, opinion: IsPrimaryDownReply) -> None:
        peer.replied_at = self.ms
        peer.says_down = opinion.is_down
        if opinion.leader is not None:
            peer.leader, peer.leader_epoch = opinion.leader, opinion.leader_epoch

    def _answer_is_master_down(self, ask: IsPrimaryDownRequest) -> IsPrimaryDownReply:
        """Answer the command `SENTINEL IS-MASTER-DOWN-BY-ADDR`."""
        is_down = self._tilt_at is None and ask.primary == self.primary and self.master.is_down
        if ask.primary != self.primary or ask.candidate is None:
            return IsPrimaryDownReply(is_down)
        return IsPrimaryDownReply(is_down, *self._vote(ask.epoch, ask.candidate))

    # Leader election

    def _vote(self, epoch: int, candidate: str) -> tuple[str | None, int]:
        """Vote once per epoch, for the first candidate that asks (`sentinelVoteLeader`)."""
        if epoch > self.epoch:
            self.epoch = epoch
            self.save_config()
        if self.leader_epoch < epoch and self.epoch <= epoch:
            self.leader, self.leader_epoch = candidate, self.epoch
            self.save_config()
            if candidate != self.host:
                self.failover_start = self.ms + int(self.uniform() * MAX_DESYNC_MS)
        return self.leader, self.leader_epoch

    def _elected_leader(self) -> str | None:
        """Return the sentinel with both a majority and the quorum of votes, or None (`sentinelGetLeader`)."""
        votes = Counter(
            peer.leader for peer in self.peers.values() if peer.leader is not None and peer.leader_epoch == self.epoch
        )
        favourite = votes.most_common(1)[0][0] if votes else self.host
        mine, epoch = self._vote(self.failover_epoch, favourite)
        if mine is not None and epoch == self.failover_epoch:
            votes[mine] += 1
        if not votes:
            return None
        [(winner, most)] = votes.most_common(1)
        voters = len(self.peers) + 1
        return winner if most >= voters // 2 + 1 and most >= self.settings.quorum else None

    def _start_failover_if_needed(self) -> bool:
        if not self.is_objectively_down or self.state != "none":
            return False
        if self.ms - self.failover_start < 2 * self.settings.failover_timeout_ms:
            return False
        self._enter_state("wait_start")
        self.epoch += 1
        self.failover_epoch = self.epoch
        self.failover_start = self.ms + int(self.uniform() * MAX_DESYNC_MS)
        return True

    def fail_over(self) -> None:
        """Force a failover without asking the other sentinels (`SENTINEL FAILOVER`)."""
        self.before_manual_failover()
        if self.state == "none":
            self._update_time()
            self.epoch += 1
            self.failover_epoch, self.failover_start = self.epoch, self.ms
            self._enter_state("select")

    def _enter_state(self, state: State) -> None:
        self.state, self.state_at = state, self.ms

    def _abort_failover(self, why: str) -> None:
        self._record_event("aborted", why)
        self._enter_state("none")
        if self.promoted is not None:
            self.promoted.is_promoted = False
            self.promoted = None

    def _wait_for_failover_start(self) -> None:
        if self._elected_leader() == self.host:
            self._record_event("elected", f"epoch {self.failover_epoch}")
            self._enter_state("select")
        elif self.ms - self.failover_start > min(ELECTION_TIMEOUT_MS, self.settings.failover_timeout_ms):
            self._abort_failover("not elected")

    # Promotion

    def _select_replica(self) -> None:
        """Select the healthy replica with the highest replication offset (`sentinelSelectSlave`)."""
        most_down = 10 * self.settings.down_after_ms
        most_down += self.ms - self.master.down_since if self.master.is_down else 0
        info_age = 5 * PING_MS if self.master.is_down else 3 * INFO_MS
        able = [
            instance
            for instance in self.replicas
            if instance.is_connected
            and not instance.is_down
            and self.ms - instance.last_available <= 5 * PING_MS
            and self.ms - instance.info_at <= info_age
            and instance.info.link_down_ms <= most_down
        ]
        if not able:
            self._abort_failover("no good replica")
            return
        self.promoted = min(able, key=lambda instance: (-instance.info.offset, instance.host))
        self.promoted.is_promoted = True
        self._enter_state("send")

    def _promote(self) -> None:
        """Promote the selected replica, or time out (`sentinelFailoverSendSlaveOfNoOne`,
        `sentinelFailoverWaitPromotion`)."""
        assert self.promoted is not None
        if self.state == "send" and self.promoted.is_connected:
            self.promoted.command(SlaveOf(None))
            self._enter_state("wait_promotion")
        elif self.ms - self.state_at > self.settings.failover_timeout_ms:
            self._abort_failover("replica timeout")

    def _process_info_reply(self, instance: MonitoredServer, info: Info) -> None:
        """Process a server's INFO reply (`sentinelRefreshInstanceInfo`)."""
        before, instance.info, instance.info_at = instance.info, info, self.ms
        if info.is_primary != before.is_primary:
            instance.role_at = self.ms
        if info.primary != before.primary or (before.is_primary and not info.is_primary):
            instance.primary_at = self.ms
        if self._tilt_at is not None or not instance.is_replica:
            return
        if info.is_primary:
            self._handle_replica_reporting_primary(instance)
            return
        if info.primary != self.primary:
            self._fix_replica_config(instance, instance.primary_at, self.settings.failover_timeout_ms)
        if instance.reconf == "sent" and self.promoted is not None and info.primary == self.promoted.host:
            instance.reconf = "in progress"
        if instance.reconf == "in progress" and info.link_down_ms == 0:
            instance.reconf = "done"

    def _handle_replica_reporting_primary(self, instance: MonitoredServer) -> None:
        """Handle a replica that reports being a primary: confirm its promotion, or turn it back into a replica."""
        if instance.is_promoted and self.state == "wait_promotion":
            self.config_epoch = self.failover_epoch
            self._enter_state("reconf")
            self.save_config()
            for peer in self.peers.values():
                peer.last_hello = 0
        elif not instance.is_promoted:
            self._fix_replica_config(instance, instance.role_at, 4 * PUBLISH_MS)

    def _fix_replica_config(self, instance: MonitoredServer, since: int, wait: int) -> None:
        """Point a misconfigured replica at the primary once it has been misconfigured for `wait` ms, provided that the
        primary is healthy (`sentinelMasterLooksSane`)."""
        master = self.master
        is_up = not master.is_down and not self.is_objectively_down
        is_sane = master.info.is_primary and is_up and self.ms - master.info_at < 2 * INFO_MS
        if is_sane and self.ms - since > wait and not instance.is_down:
            instance.command(SlaveOf(self.primary))

    # Reconfiguring the other replicas

    def _reconfigure_replicas(self) -> None:
        """Point the other replicas at the new primary (`sentinelFailoverReconfNextSlave`,
        `sentinelFailoverDetectEnd`)."""
        assert self.promoted is not None
        others = [instance for instance in self.replicas if not instance.is_promoted]
        busy = sum(instance.reconf in ("sent", "in progress") for instance in others)
        for instance in others:
            if instance.reconf == "sent" and self.ms - instance.reconf_at > RECONF_TIMEOUT_MS:
                instance.reconf = "done"
            if busy < self.settings.parallel_syncs and not instance.reconf and instance.is_connected:
                instance.command(SlaveOf(self.promoted.host))
                instance.reconf, instance.reconf_at = "sent", self.ms
                busy += 1
        if self.promoted.is_down:
            return
        missing = [instance for instance in others if instance.reconf != "done" and not instance.is_down]
        if self.ms - self.state_at > self.settings.failover_timeout_ms:
            for instance in missing:
                if not instance.reconf:
                    instance.command(SlaveOf(self.promoted.host))
            missing = []
        if not missing:
            self._enter_state("update")

    def _switch_primary(self, primary: str) -> None:
        """Switch to a new primary (Sentinel's `+switch-master` event)."""
        self._record_event("switched", primary)
        self._reset_monitoring(primary)
        self.save_config()

    def _on_hello(self, hello: SentinelHello) -> None:
        if hello.epoch > self.epoch:
            self.epoch = hello.epoch
            self.save_config()
        if hello.config_epoch > self.config_epoch:
            self.config_epoch = hello.config_epoch
            if hello.primary != self.primary:
                self._switch_primary(hello.primary)
