"""Daemons: control-plane processes that run protocols on hosts and communicate only by messages."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from math import ceil, inf
from typing import TYPE_CHECKING, Any

from sim.core.compiled.draws import draw, stream_key
from sim.core.errors import DsimError
from sim.engine.control.control_messages import Outcome as Outcome
from sim.engine.control.control_messages import resend_delay_s
from sim.engine.control.log_entries import Countdown, State
from sim.engine.control.timers import PeriodicTimer, ScheduledTimer, SkippablePeriodicRequest, SkippedLoop, Timer
from sim.engine.kernel_loop import loop
from sim.kernel.state.codes import NONE

if TYPE_CHECKING:
    import numpy as np

    from sim.engine.cluster import Cluster
    from sim.engine.control.control_messages import MessageRecord

MESSAGE_BYTES = 200.0
RESET_BYTES = 40.0
BROKEN_AFTER_S = 15.0
"""Seconds without progress after which a stream breaks. Linux's tcp_retries2 allows more; application timeouts, such as
the 5 s of etcd 3.4's rafthttp and the 10 s of yamux, allow less."""


@dataclass(slots=True, unsafe_hash=True)  # a frozen class takes three times as long to construct
class RpcResult:
    """The result of `Daemon.ask`. `refused`: no process listens there; `reset`: the process died but its host is up."""

    outcome: Outcome
    message: Any = None


TIMED_OUT = RpcResult("timeout")


def operation_key(stream: np.uint64, number: int) -> int:
    """Return the random key of a kernel operation that the control plane starts, given its number in a stream."""
    return int(draw(stream, number) * 2.0**52)


class Daemon:
    """A process of the control plane at one host. Its address is `HOST/NAME`.

    Subclasses override `started`, `crashed`, `stopping`, `received` and `asked`, and call the other methods. Everything
    runs at the host: it waits while the host is paused, and is forgotten when the host dies. Calls made after that are
    ignored. `kept` is what the host's disk holds: wait for `flush` before you change it.
    """

    broken_after_s = BROKEN_AFTER_S
    """Seconds without progress after which a stream is closed."""
    is_of_pod = False
    """Whether this daemon acts for the Kubernetes pod, and so learns of the pod's termination before the process gets
    SIGTERM (`sim.engine.lifecycle.stops`)."""

    def __init__(self, cluster: "Cluster", host: str, name: str) -> None:
        self.cluster = cluster
        self.host = host
        self.address = f"{host}/{name}"
        self.kept: dict[str, Any] = {}
        self.on_exit: dict[str, Callable[[], None]] = {}
        """For each client with a connection to this daemon, the function that closes it when the process dies."""
        self._at, self._env = cluster.hosts.find_host(host), cluster.env
        self._asks: dict[int, tuple[Callable[[RpcResult], None], int]] = {}
        """For each pending request: the callback for its result, and its timeout event."""
        self._serves: dict[_Rpc, None] = {}
        """The requests that have arrived and await a reply, in order."""
        self._streams: dict[str, MessageStream] = {}
        self._incoming: list[MessageStream] = []
        self._withdrawn: set[int] = set()
        """Requests that are dropped when they arrive."""
        self._asked = self._drawn = self._written = 0
        plan, tables = cluster.env.tables.model.run, cluster.env.tables
        self._key = stream_key(plan.seed, tables.replication, f"daemon:{self.address}")
        if self.address in cluster.daemons:
            raise DsimError(f"there is a daemon at {self.address} already; give it another name")
        cluster.daemons[self.address] = self
        self._at.daemons.append(self)

    # Callbacks

    def started(self) -> None:
        """Called when the process starts or restarts. Only `kept` survives a restart."""

    def crashed(self) -> None:
        """Called when the daemon's process has died. Use it only for logging: the daemon can no longer act."""

    def stopping(self) -> None:
        """Called when the process receives SIGTERM, shortly before it ends."""

    def received(self, sender: str, message: Any) -> None:
        """Called when a message arrives."""

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        """Called when a request arrives. Call `reply` to respond, now or later."""

    def _visible_state(self) -> State:
        """Return what the detailed event log shows of this running daemon. It must change nothing."""
        return {}

    def _durable_state(self) -> State:
        """Return what the detailed event log shows of this daemon while it is down."""
        return {}

    def _countdown(self, clock_s: float, text: str = "") -> Countdown:
        return Countdown(round(self._at.clock.time_s(clock_s), 9), text)

    # Operations

    @property
    def now(self) -> float:
        """The true simulated time in seconds. Use it for logging only; protocols must read the node's own clock."""
        return float(self._env._now)

    @property
    def clock_s(self) -> float:
        """The reading of the node's monotonic clock, in seconds."""
        return float(self._env._now) * self._at.clock.rate

    @property
    def is_up(self) -> bool:
        return self._at.up

    @property
    def is_old(self) -> bool:
        """Whether the process was already running when the run began. If so, it should start in its steady state."""
        return self.now == 0.0

    def uniform(self) -> float:
        """Return the next uniform random number in (0, 1) from this daemon's own stream."""
        self._drawn += 1
        return draw(self._key, self._drawn - 1)

    def after(self, delay_s: float, function: Callable[..., object], *arguments: Any) -> Timer:
        """Call a function when the node's monotonic clock has advanced by `delay_s`."""
        return self._set_timer(self.now + self._simulated_s(delay_s), function, arguments)

    def at_clock(self, clock_s: float, function: Callable[..., object], *arguments: Any) -> Timer:
        """Call a function once the node's monotonic clock has reached `clock_s`."""
        return self._set_timer(max(self._at.clock.time_s(clock_s), self.now), function, arguments)

    def _set_timer(self, time_s: float, function: Callable[..., object], arguments: tuple[Any, ...]) -> Timer:
        act = partial(function, *arguments) if arguments else function
        if self._at.up:
            return ScheduledTimer(self._env, self._at, act, time_s)
        timer = Timer(act)
        timer.due_s = time_s
        timer.cancel()
        return timer

    def every(
        self,
        period_s: float,
        function: Callable[[], object],
        first_s: float | None = None,
        due: Callable[[], float] | None = None,
    ) -> PeriodicTimer:
        """Call a function after `first_s` (default: `period_s`), and then every `period_s`. `due` lets the timer skip
        ticks that have no work; see `PeriodicTimer`."""
        if not period_s > 0.0:
            raise DsimError(f"{self.address}: every({period_s!r}, …): the period must be more than 0 seconds")
        offset_s = period_s if first_s is None else first_s
        return PeriodicTimer(self.cluster.env, self._at, function, period_s, offset_s, due)

    def exchange(
        self,
        period_s: float,
        function: Callable[[], object],
        first_s: float,
        until: Callable[[int], float],
        resume: Callable[[int, int], int],
        due: Callable[[], float] | None = None,
    ) -> SkippablePeriodicRequest:
        """Send a periodic request, such as a heartbeat, that the simulator may skip while the system is steady because
        it changes nothing. The timing is that of `every`; see `SkippablePeriodicRequest`."""
        return SkippablePeriodicRequest(
            self.cluster.quiescence, self._at, function, period_s, first_s, until, resume, due
        )

    def poll(
        self,
        period_s: float,
        function: Callable[[], object],
        first_s: float,
        peer: str,
        timeout_s: float,
        changes_nothing: Callable[[Outcome], bool],
        ticks_per_timeout: int = 1,
    ) -> SkippablePeriodicRequest:
        """Call a function that sends one request of the default size to the host `peer`, with the timing of `every`.

        Requests are skipped while they all have an outcome for which `changes_nothing` is true. It is asked just after
        a tick; wake the returned timer (`cluster.quiescence.wake`) before its answer changes. A live peer must reply at
        once. While requests time out, the function sends one in every `ticks_per_timeout` ticks.
        """
        stops, messages = (self._at, self.cluster.hosts.find_host(peer)), self.cluster.messages
        outcome: Outcome | None = None

        def until(tick: int) -> float:
            nonlocal outcome
            outcome = messages.steady_outcome(*stops)
            if outcome is None or not changes_nothing(outcome):
                return tick
            if outcome != "ok" and (self.now - self.cluster.quiescence.woken_s) * self._at.clock.rate <= timeout_s:
                return tick  # a request from before the failure may still succeed
            if outcome == "timeout":
                return inf
            limit_s = min(period_s, timeout_s) / 2.0
            return max(messages.next_failed_tick(tick - 1, timer.tick_time_s, stops, MESSAGE_BYTES, limit_s), tick)

        def resume(first: int, tick: int) -> int:
            """Replay the requests that may still be pending."""
            if outcome != "timeout":
                return max(first, tick - 1)
            oldest = tick - ceil(timeout_s / period_s) - 1
            return max(first, oldest - (oldest - (first - 1)) % ticks_per_timeout)

        timer = self.exchange(period_s, function, first_s, until, resume)
        return timer

    def repeat_after(
        self,
        delay_s: float,
        function: Callable[[], object],
        idle_steps_s: Sequence[float] | None,
        topics: Iterable[Hashable] = (),
    ) -> Timer:
        """Begin the next round of a loop after `delay_s`, as `after` does.

        Give `idle_steps_s` if all further rounds change nothing, take these simulated times one after the other, and
        end with the same delay. They are then skipped until the system or one of the `topics` changes.
        """
        tracker = self.cluster.quiescence
        if idle_steps_s is None or not tracker.may_skip or not self._at.is_running:
            return self.after(delay_s, function)
        pause_s = self._simulated_s(delay_s)
        timer = SkippedLoop(tracker, self._at, function, self.now + pause_s, (*idle_steps_s, pause_s))
        tracker.add_dependent(timer, topics)
        return timer

    def _simulated_s(self, delay_s: float) -> float:
        """Return the simulated time in which the node's clock advances by `delay_s`."""
        return max(delay_s, 0.0) / self._at.clock.rate

    def send(self, to: str, message: Any, size_bytes: float = MESSAGE_BYTES) -> None:
        """Send a datagram, which arrives at most once."""
        self._send_datagram(to, message, size_bytes, None)

    def _send_datagram(self, to: str, message: Any, size_bytes: float, on_refused: Callable[[], None] | None) -> None:
        """Send a datagram. With `on_refused`, the socket is connected: that function is called when the machine of a
        dead process has answered with ICMP's "port unreachable"."""
        if not self._at.up:
            return
        receiver, network = self.cluster.daemon(to), self.cluster.messages
        record, incarnation = network.record_message(self.address, to, message), self._at.incarnation

        def arrive() -> None:
            if receiver.is_up:
                if record is not None:
                    record.arrived_s = self.now
                receiver._deliver(receiver.received, self.address, message)
            elif on_refused is not None:
                notify = partial(self._at.call_when_running, on_refused, incarnation)
                network.send_message(receiver._at, self._at, RESET_BYTES, notify)

        network.send_message(self._at, receiver._at, size_bytes, arrive)

    def tell(self, to: str, message: Any, size_bytes: float = MESSAGE_BYTES) -> None:
        """Send a message on a stream (TCP): in order, with retransmissions, until the stream breaks."""
        if not self._at.up:
            return
        if self.stream_to(to) is None:
            self._streams[to] = MessageStream(self, self.cluster.daemon(to))
        self._streams[to].send_message(message, size_bytes)

    def stream_to(self, to: str) -> MessageStream | None:
        """Return the stream to an address, or None if the next message opens a new one."""
        stream = self._streams.get(to)
        return None if stream is None or stream.is_broken else stream

    def ask(
        self,
        to: str,
        message: Any,
        then: Callable[[RpcResult], None],
        timeout_s: float,
        size_bytes: float = MESSAGE_BYTES,
        answer_bytes: float = MESSAGE_BYTES,
    ) -> None:
        """Send a request over TCP. `then` receives the reply or the failure, after `timeout_s` at the latest."""
        at, env, cluster = self._at, self._env, self.cluster
        if not at.up:
            return
        number = self._asked
        self._asked = number + 1
        receiver, network = cluster.daemons.get(to) or cluster.daemon(to), cluster.messages
        record = None if network.trace is None else network.record_message(self.address, to, message)
        rpc = _Rpc(self, receiver, number, message, answer_bytes, record)
        network.send_message(at, receiver._at, size_bytes, rpc.arrive, rpc.is_wanted)
        due_s = float(env._now) + (timeout_s / at.clock.rate if timeout_s > 0.0 else 0.0)
        timeout = env.call_at(
            due_s, at.rank, at.call_when_running, self._complete_request, at.incarnation, number, TIMED_OUT
        )
        self._asks[number] = then, timeout

    def flush(self, size_bytes: float, then: Callable[[], None]) -> None:
        """Write bytes to the node's disk and fsync them, then call `then`, unless the host dies first."""
        if not self._at.up:
            return
        env, incarnation = self.cluster.env, self._at.incarnation
        node = env.tables.node_row.get(self._at.place, NONE)
        if node == NONE or env.tables.state["node"][node]["disk"] == NONE:
            self._call_at(self.now, then)
            return
        self._written += 1
        key = operation_key(self._key, -self._written)  # `uniform` counts from 0 upwards

        def written(outcome: str) -> None:
            self._at.call_when_running(then, incarnation)

        env.begin_kernel_operation(loop.WRITE, node, key, written, amount=size_bytes)

    def compute(self, work_s: float, then: Callable[[], Any]) -> None:
        """Use `work_s` core-seconds of this instance beside its requests, then call `then`, unless it dies first."""
        env, incarnation = self.cluster.env, self._at.incarnation
        if not work_s or env.is_in_past:
            then()
        elif self._at.up:
            row = env.tables.instance_row[self.host]
            env.begin_kernel_operation(
                loop.COMPUTE, row, 0, lambda _: self._at.call_when_running(then, incarnation), amount=work_s
            )

    def issue(self, to: str, then: Callable[[str, float], None], instance: str | None = None) -> None:
        """Send a request, as `Cluster.issue` does; `then` gets the outcome, and the seconds that it took."""
        if not self._at.up:
            return
        begin_s, incarnation = self.now, self._at.incarnation

        def ended(outcome: str) -> None:
            taken_s = self.now - begin_s
            self._at.call_when_running(then, incarnation, outcome, taken_s)

        self.cluster.issue(self.host, to, ended, instance)

    # Internals

    def handle_process_death(self) -> None:
        """Handle the death of the process: drop its pending requests, and reset its peers if the machine is still
        up."""
        self._asks, self._streams = {}, {}
        serves, self._serves = self._serves, {}
        incoming, self._incoming = self._incoming, []
        on_exit, self.on_exit = self.on_exit, {}
        if self._at.node_up:
            for close_connection in on_exit.values():
                close_connection()
            for stream in incoming:
                stream.reset()
            for rpc in serves:
                rpc.send_result(RpcResult("reset"), MESSAGE_BYTES)
        self.crashed()

    def _withdraw_requests(self, first: int) -> None:
        """Drop the pending requests from number `first` on, and their replies, as if they had never been sent."""
        for number in [number for number in self._asks if number >= first]:
            self.cluster.env.cancel_call(self._asks.pop(number)[1])
            self._withdrawn.add(number)

    def _complete_request(self, number: int, answer: RpcResult) -> None:
        if pending := self._asks.pop(number, None):
            then, timeout = pending
            if answer is not TIMED_OUT:
                self._env.cancel_call(timeout)
            then(answer)

    def _deliver(self, act: Callable[..., None], *arguments: Any) -> None:
        self._at.call_when_running(act, self._at.incarnation, *arguments)

    def _call_at(self, time_s: float, act: Callable[..., object], *arguments: Any) -> int:
        at = self._at
        return self._env.call_at(time_s, at.rank, at.call_when_running, act, at.incarnation, *arguments)


@dataclass(eq=False, slots=True, repr=False)
class _Rpc:
    """One request of `Daemon.ask`, on its way to the receiver and back."""

    asker: Daemon
    receiver: Daemon
    number: int
    message: Any
    answer_bytes: float
    record: MessageRecord | None
    """The trace record of the message that is in flight: the request, or later the result."""
    result: RpcResult = field(init=False)
    asker_incarnation: int = field(init=False)
    """The incarnation of the asker when the result was sent."""

    def is_wanted(self, since_s: float) -> bool:
        return self.number in self.asker._asks

    def arrive(self) -> None:
        asker, receiver = self.asker, self.receiver
        if self.number in asker._withdrawn:
            return
        at = receiver._at
        if not at.up:
            self.send_result(RpcResult("refused"), MESSAGE_BYTES)
            return
        if self.record is not None:
            self.record.arrived_s = asker.now
        receiver._serves[self] = None
        # The inspector learns of a change at a host through this call, so it must not be skipped for speed.
        at.call_when_running(receiver.asked, at.incarnation, asker.address, self.message, self.reply)

    def reply(self, answer: Any) -> None:
        serves = self.receiver._serves
        if self in serves:
            del serves[self]
            self.send_result(RpcResult("ok", answer), self.answer_bytes)

    def send_result(self, result: RpcResult, size_bytes: float) -> None:
        asker, receiver = self.asker, self.receiver
        at, network = asker._at, asker.cluster.messages
        self.result, self.asker_incarnation = result, at.incarnation
        self.record = None if network.trace is None else network.record_message(receiver.address, asker.address, result)
        network.send_message(receiver._at, at, size_bytes, self.come_back, self.is_wanted)

    def come_back(self) -> None:
        asker = self.asker
        if self.record is not None:
            self.record.arrived_s = asker.now
        asker._at.call_when_running(asker._complete_request, self.asker_incarnation, self.number, self.result)


def break_time_s(sender: Daemon, sent_s: float) -> float:
    """Return the time at which a daemon's stream breaks if its first message, sent at `sent_s`, never arrives."""
    time_s, tries = sent_s, 0
    while time_s - sent_s <= sender.broken_after_s:
        time_s, tries = time_s + resend_delay_s(tries), tries + 1
    return time_s


class MessageStream:
    """An ordered, TCP-like message stream between two daemons until either restarts. A lost message blocks later ones.

    It breaks when the sender gives up or receives a reset. The reset comes immediately if only the receiving process
    died, and in response to the next message if its machine died and came back.
    """

    def __init__(self, sender: Daemon, receiver: Daemon) -> None:
        self.sender, self.receiver = sender, receiver
        self.is_broken = False
        self._lives = sender._at.incarnation, receiver._at.incarnation
        self.opened_s = sender.now
        self._put = self._delivered = 0
        self._early: dict[int, tuple[Any, MessageRecord | None]] = {}
        receiver._incoming = [*(stream for stream in receiver._incoming if stream.is_alive), self]

    @property
    def is_alive(self) -> bool:
        return not self.is_broken and self.sender._at.incarnation == self._lives[0]

    def send_message(self, message: Any, size_bytes: float) -> None:
        sender, receiver = self.sender, self.receiver
        network, number = sender.cluster.messages, self._put
        self._put += 1
        record = network.record_message(sender.address, receiver.address, message)
        arrive = partial(self._on_arrival, number, message, record)
        network.send_message(sender._at, receiver._at, size_bytes, arrive, self._should_retransmit)

    def reopen_until(self, broken_s: float) -> None:
        """Let messages that are replayed for a time before this stream broke still use it."""
        if self.is_broken:
            self.is_broken = False
            self.sender._call_at(broken_s, self._mark_broken)

    def reset(self) -> None:
        """Send a TCP reset from the receiver's machine."""
        self.sender.cluster.messages.send_message(self.receiver._at, self.sender._at, RESET_BYTES, self._mark_broken)

    def _mark_broken(self) -> None:
        self.is_broken = True

    def _should_retransmit(self, since_s: float) -> bool:
        self.is_broken = self.is_broken or self.sender.now - since_s > self.sender.broken_after_s
        return self.is_alive

    def _on_arrival(self, number: int, message: Any, record: MessageRecord | None) -> None:
        receiver = self.receiver
        if not receiver.is_up or receiver._at.incarnation != self._lives[1]:
            self.reset()
            return
        if self.is_broken:
            return
        self._early[number] = message, record
        while self._delivered in self._early:
            message, record = self._early.pop(self._delivered)
            self._delivered += 1
            if record is not None:
                record.arrived_s = self.sender.now
            receiver._deliver(receiver.received, self.sender.address, message)
