"""A sentinel's single-threaded event loop, which blocks while it saves its configuration, and its connections.

Redis 7.0: `ae.c`, `ae_epoll.c`, `serverCron`; `sentinel.c`: sentinelFlushConfig, instanceLink,
sentinelReconnectInstance, sentinelSendPing, sentinelPingReplyCallback, sentinelCheckSubjectivelyDown. All times of
connections are in whole milliseconds, as `mstime()` gives them.
"""

from abc import abstractmethod
from collections import deque
from collections.abc import Callable
from math import ceil
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.control.timers import Timer
from sim.engine.daemons import RpcResult
from sim.systems.registries.redis.server import CONFIG_BYTES, Info
from sim.systems.registries.redis.steady_groups import SteadyMember

if TYPE_CHECKING:
    from sim.systems.registries.redis.sentinel import Sentinel

CONFIG_WRITES = 2
"""Number of fsyncs per configuration change: one for the new file, and one for its folder after it is renamed
(`rewriteConfigOverwriteFile` of Redis 7.0.15)."""
DEFAULT_HZ = 10
PING_MS, PUBLISH_MS, INFO_MS = 1000, 2000, 10_000
TICK_PERIODS_MS = [1000 // hz for hz in range(DEFAULT_HZ, 2 * DEFAULT_HZ)]
"""The equally likely periods of a sentinel's timer."""
MEAN_WAIT_FOR_TICK_MS = sum(period**2 for period in TICK_PERIODS_MS) / (2 * sum(TICK_PERIODS_MS))
"""Mean time from a random moment to the next tick, by which a periodic message is later than its period says."""
MIN_RECONNECT_MS = 15_000
COMMAND_TIMEOUT_S = 15.0
FOREVER_S = 1e8
MAX_PENDING = 100


class SentinelEventLoop(SteadyMember):
    """A single-threaded event loop with a periodic `tick` and a persistent configuration."""

    def __init__(self, cluster: Cluster, host: str, name: str) -> None:
        super().__init__(cluster, host, name)
        self.after_tick: Callable[[], None] = lambda: None
        """Called when the timer has fired, outside the event loop."""
        self.reset_loop()

    @abstractmethod
    def tick(self) -> None:
        """Run the periodic timer, and schedule its next run."""

    @abstractmethod
    def config(self) -> tuple[Any, ...]:
        """Return the configuration that `save_config` persists as `kept["config"]`."""

    def reset_loop(self) -> None:
        self._waiting: deque[Callable[[], None]] = deque()
        self._outbox: list[Callable[[], object]] = []
        self._writes = 0
        self._is_busy = False
        self._timer: Timer | None = None
        self._due_s = 0.0
        """Time at which the timer next fires, in seconds on the node's monotonic clock."""
        self._update_time()

    def _update_time(self) -> None:
        """Update `ms`, the sentinel's equivalent of Redis's `mstime()`. The clock starts at one hour, so that a
        timestamp of 0 lies far in the past."""
        self.ms = int(1000.0 * (3600.0 + self._at.clock.wall()) + 1e-6)

    def enqueue_callback(self, callback: Callable[[], None]) -> None:
        """Queue a callback to run when the loop is free. Its messages are sent after it and its disk writes
        complete."""
        self._waiting.append(callback)
        self._run_pending()

    def defer_send(self, send: Callable[[], object]) -> None:
        self._outbox.append(send)

    def save_config(self) -> None:
        """Persist the configuration before pending messages are sent (`sentinelFlushConfig`)."""
        self._writes += CONFIG_WRITES

    def _run_pending(self) -> None:
        while self._waiting and not self._is_busy:
            self._is_busy = True
            self._update_time()
            self._waiting.popleft()()
            self.settle()

    def settle(self) -> None:
        if self._writes:
            self._writes -= 1
            self.flush(CONFIG_BYTES, self._on_config_saved)
            return
        outbox, self._outbox = self._outbox, []
        for send in outbox:
            send()
        self._is_busy = False
        self._schedule_wake_up()

    def _schedule_wake_up(self) -> None:
        """Round the wait for the next timer up to whole milliseconds, as `ae_epoll.c` does."""
        left_s = self._due_s - self.clock_s
        if left_s > 0.0:
            self._due_s = self.clock_s + ceil(1000.0 * left_s - 1e-6) / 1000.0

    def plan_tick(self, wait_s: float) -> None:
        self._due_s = self.clock_s + wait_s
        self._timer = self.after(wait_s, self._on_timer)

    @property
    def is_idle(self) -> bool:
        return not self._is_busy and not self._waiting

    def stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def end_steady_period(self) -> None:
        super().end_steady_period()
        self._update_time()

    def _on_timer(self) -> None:
        if (left_s := self._due_s - self.clock_s) > 1e-9:
            self._timer = self.after(left_s, self._on_timer)
        else:
            self.enqueue_callback(self.tick)
            self.after_tick()

    def _on_config_saved(self) -> None:
        self.kept["config"] = self.config()
        self.settle()
        self._run_pending()


class IsPrimaryDownRequest(NamedTuple):
    """Asks another sentinel whether the primary is down and, with `candidate`, for its vote in `epoch`."""

    primary: str
    epoch: int
    candidate: str | None


class IsPrimaryDownReply(NamedTuple):
    is_down: bool
    leader: str | None = None
    leader_epoch: int = 0


class SentinelHello(NamedTuple):
    """A sentinel's periodic announcement of its epoch and its current primary."""

    epoch: int
    primary: str
    config_epoch: int


class InstanceLink:
    """A sentinel's command connection to a server or another sentinel (`instanceLink`)."""

    def __init__(self, owner: Sentinel, host: str, name: str) -> None:
        self.owner, self.host, self.to = owner, host, f"{host}/{name}"
        self.peer = owner.cluster.hosts.find_host(host)
        """The other end. Only the skipping of steady periods reads its state."""
        self.is_connected = False
        self.pending = self._generation = 0
        self.act_ping = owner.ms
        """Send time in ms of the oldest unanswered ping, or 0 if there is none. The wait starts even before the
        connection is established."""
        self.last_ping = self.last_pong = self.last_available = owner.ms
        self.last_hello = owner.ms
        self.dialled_at = 0

    def reconnect(self) -> None:
        """Reconnect to the monitored process, at most once a second, and ping it immediately. The ping counts as
        unanswered even if the connection is refused."""
        if self.is_connected or self.owner.ms - self.dialled_at < PING_MS:
            return
        self.dialled_at = self.owner.ms
        self.open()
        self.ping()

    def open(self) -> None:
        self.is_connected, self.pending = True, 0
        self._generation += 1
        self._send_command("hold", lambda _: None, FOREVER_S)

    def close(self) -> None:
        self.is_connected = False
        self._generation += 1

    def command(self, message: Any, then: Callable[[Any], None] = lambda _: None) -> None:
        if self.is_connected and self.pending < MAX_PENDING:
            self.pending += 1
            self._send_command(message, then, COMMAND_TIMEOUT_S)

    def ping(self) -> None:
        self.command("ping", self._on_pong)
        self.last_ping = self.owner.ms
        self.act_ping = self.act_ping or self.last_ping

    def ping_if_due(self, down_after_ms: int) -> None:
        now, period = self.owner.ms, min(down_after_ms, PING_MS)
        if now - self.last_pong > period and now - self.last_ping > period // 2:
            self.ping()

    def is_responsive(self) -> bool:
        """Return whether the connection is open and has answered a ping within the last two periods."""
        return self.is_connected and 0 <= self.owner.ms - self.last_pong <= 2 * PING_MS

    def elapsed_ms(self, down_after_ms: int) -> int:
        """Return how long the peer has been unresponsive, in ms. Close a connection that seems dead, to reopen it."""
        now, elapsed = self.owner.ms, 0
        if self.act_ping:
            elapsed = now - self.act_ping
        elif not self.is_connected:
            elapsed = now - self.last_available
        half = down_after_ms // 2
        is_old = self.is_connected and now - self.dialled_at > MIN_RECONNECT_MS
        if is_old and self.act_ping and now - self.act_ping > half and now - self.last_pong > half:
            self.close()
        return elapsed

    def _on_pong(self, _: Any) -> None:
        self.last_available = self.last_pong = self.owner.ms
        self.act_ping = 0

    def _send_command(self, message: Any, then: Callable[[Any], None], timeout_s: float) -> None:
        generation = self._generation

        def ended(answer: RpcResult) -> None:
            self.owner.enqueue_callback(lambda: self._on_command_result(generation, answer, then))

        self.owner.defer_send(lambda: self.owner.ask(self.to, message, ended, timeout_s))

    def _on_command_result(self, generation: int, answer: RpcResult, then: Callable[[Any], None]) -> None:
        if generation != self._generation:
            return
        self.pending -= 1
        if answer.outcome == "ok":
            then(answer.message)
        else:
            self.close()


class MonitoredServer(InstanceLink):
    """A sentinel's view of a Redis server.

    `info_at` is the time of the last INFO reply; `role_at` and `primary_at` are when its reported role and primary last
    changed.
    """

    is_down = is_promoted = False
    info_at = reconf_at = 0
    reconf = ""
    """Progress of switching this replica to the new primary: `sent`, `in progress`, `done`, or empty."""

    def __init__(self, owner: Sentinel, host: str, name: str, is_replica: bool) -> None:
        super().__init__(owner, host, name)
        self.is_replica = is_replica
        self.info = Info(not is_replica, owner.primary, 0)
        self.role_at = self.primary_at = self.down_since = owner.ms


class PeerSentinel(InstanceLink):
    says_down = False
    replied_at = leader_epoch = 0
    leader: str | None = None


def draw_phases(sentinel: Sentinel) -> None:
    """Start a steady sentinel's timer, and draw the times of its last messages from their stationary distributions.

    A link to a dead process is dialled again when its next ping is due: twice as often if its machine is silent.
    """
    now_ms, ping_ms = sentinel.ms, min(sentinel.settings.down_after_ms, PING_MS)

    def last_sent_ms(period_ms: int) -> int:
        return now_ms - int((period_ms + MEAN_WAIT_FOR_TICK_MS) * sentinel.uniform())

    for link in sentinel.links:
        if link.peer.up:
            link.last_pong = link.last_available = link.last_ping = last_sent_ms(ping_ms)
            link.act_ping = link.pending = 0
        else:
            link.close()
            retry_ms = PING_MS if link.peer.node_up else ping_ms // 2
            link.last_ping = last_sent_ms(retry_ms)
            link.dialled_at = link.last_ping - (PING_MS - retry_ms)
        link.last_hello = last_sent_ms(PUBLISH_MS)
    for instance in sentinel.watched.values():
        if instance.peer.up:
            instance.info_at = last_sent_ms(INFO_MS)
    sentinel.ticked_ms = now_ms
    wait_ms = sum(TICK_PERIODS_MS) * sentinel.uniform()  # a random moment of all periods, laid end to end
    for period_ms in TICK_PERIODS_MS:
        if wait_ms <= period_ms:
            break
        wait_ms -= period_ms
    sentinel.plan_tick(wait_ms / 1000.0)
