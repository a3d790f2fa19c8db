"""Daemons: the control plane's processes, which run protocols at hosts and know only what messages tell them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Literal

from sim.core.compiled.draws import draw, stream_key
from sim.core.errors import DsimError
from sim.engine import loop
from sim.engine.timers import Beat, Exchange, Timer
from sim.kernel.state.codes import NONE

if TYPE_CHECKING:
    import numpy as np

    from sim.engine.cluster import Cluster
    from sim.engine.control_messages import Letter

MESSAGE_BYTES = 200.0
RESET_BYTES = 40.0
BROKEN_AFTER_S = 15.0
"""Linux's tcp_retries2 allows more; servers' own timeouts, such as the 5 s of etcd 3.4's rafthttp and the 10 s of
yamux, less."""
Outcome = Literal["ok", "refused", "reset", "timeout"]


@dataclass(frozen=True, slots=True)
class Answer:
    """How a question ended. `refused`: nobody listens there; `reset`: the process died meanwhile, on a living host."""

    outcome: Outcome
    message: Any = None


TIMED_OUT = Answer("timeout")


def operation_key(stream: np.uint64, number: int) -> int:
    """The key of the draws of something that the control plane begins in the kernel, by its number in a stream."""
    return int(draw(stream, number) * 2.0**52)


class Daemon:
    """A process of the control plane at one host. Its address is `HOST/NAME`.

    Subclasses override `started`, `crashed`, `stopping`, `received` and `asked`, and call the other methods. Everything
    runs at the host: it waits while the host is paused, and is forgotten when the host dies. Calls made after that are
    ignored. `kept` is what the host's disk holds: wait for `flush` before you change it.
    """

    broken_after_s = BROKEN_AFTER_S
    """A stream on which nothing gets through for so long is given up."""
    is_of_pod = False
    """Does it stand for the pod, and hear of its end before the process does (`sim.engine.stops`)?"""

    def __init__(self, cluster: Cluster, host: str, name: str) -> None:
        self.cluster = cluster
        self.host = host
        self.address = f"{host}/{name}"
        self.kept: dict[str, Any] = {}
        self._at = cluster.hosts.find(host)
        self._asks: dict[int, tuple[Callable[[Answer], None], int]] = {}
        """By the number of each open question: the function that takes the answer, and the event of its timeout."""
        self._serves: dict[tuple[str, int], Daemon] = {}
        self._streams: dict[str, Stream] = {}
        self._incoming: list[Stream] = []
        self._asked = self._drawn = self._written = 0
        plan, tables = cluster.env.tables.model.run, cluster.env.tables
        self._key = stream_key(plan.seed, tables.replication, f"daemon:{self.address}")
        if self.address in cluster.daemons:
            raise DsimError(f"there is a daemon at {self.address} already; give it another name")
        cluster.daemons[self.address] = self
        self._at.daemons.append(self)

    # What it hears of

    def started(self) -> None:
        """The process runs, from the beginning or again; nothing is left of an earlier life but `kept`."""

    def crashed(self) -> None:
        """The process is gone. For records only: it cannot do anything any more."""

    def stopping(self) -> None:
        """The process was asked to end (SIGTERM), and will, a little later."""

    def received(self, sender: str, message: Any) -> None:
        """A message has come."""

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        """A question has come; `reply` answers it, now or later."""

    # What it may do

    @property
    def now(self) -> float:
        """True time in s: for records, not for protocols."""
        return self.cluster.env.now

    @property
    def clock_s(self) -> float:
        """What the node's monotonic clock says."""
        return self._at.clock.monotonic()

    @property
    def is_up(self) -> bool:
        return self._at.up

    @property
    def is_old(self) -> bool:
        """Does the run begin in the middle of this life? Then all that takes a while has happened long ago."""
        return self.now == 0.0

    def uniform(self) -> float:
        """The next number of this daemon's own stream, in (0, 1)."""
        self._drawn += 1
        return draw(self._key, self._drawn - 1)

    def after(self, delay_s: float, function: Callable[..., object], *arguments: Any) -> Timer:
        """Call a function when the node's monotonic clock has advanced by `delay_s`."""
        return self._set_timer(self.now + self._at.clock.true_s(max(delay_s, 0.0)), function, arguments)

    def at_clock(self, clock_s: float, function: Callable[..., object], *arguments: Any) -> Timer:
        """Call a function when the node's monotonic clock says at least this."""
        return self._set_timer(max(self._at.clock.time_s(clock_s), self.now), function, arguments)

    def _set_timer(self, time_s: float, function: Callable[..., object], arguments: tuple[Any, ...]) -> Timer:
        timer = Timer(partial(function, *arguments) if arguments else function)
        if self._at.up:
            self._call_at(time_s, timer.ring)
        else:
            timer.cancel()
        return timer

    def every(
        self,
        period_s: float,
        function: Callable[[], object],
        first_s: float | None = None,
        due: Callable[[], float] | None = None,
    ) -> Beat:
        """Call a function at first_s (default: period_s) from now, and whenever another period_s has passed. `due` is
        for one that only looks whether something is due: see `Beat`."""
        if not period_s > 0.0:
            raise DsimError(f"{self.address}: every({period_s!r}, …): the period must be more than 0 seconds")
        offset_s = period_s if first_s is None else first_s
        return Beat(self.cluster.env, self._at, function, period_s, offset_s, due)

    def exchange(
        self,
        period_s: float,
        function: Callable[[], object],
        first_s: float,
        until: Callable[[int], float],
        resume: Callable[[int, int], int],
        due: Callable[[], float] | None = None,
    ) -> Exchange:
        """As `every`, for a question whose answers change nothing while the system is undisturbed: see `Exchange`."""
        return Exchange(self.cluster.calm, self._at, function, period_s, first_s, until, resume, due)

    def send(self, to: str, message: Any, size_bytes: float = MESSAGE_BYTES) -> None:
        """A datagram: it arrives once, or not at all."""
        if not self._at.up:
            return
        receiver, mail = self.cluster.daemon(to), self.cluster.mail
        letter = mail.letter(self.address, to, message)

        def arrive() -> None:
            if receiver.is_up:
                if letter is not None:
                    letter.arrived_s = self.now
                receiver._hear(receiver.received, self.address, message)

        mail.carry(self._at, receiver._at, size_bytes, arrive)

    def tell(self, to: str, message: Any, size_bytes: float = MESSAGE_BYTES) -> None:
        """A message on a stream (TCP): in order, and sent again when it is lost, until the stream breaks."""
        if not self._at.up:
            return
        if to not in self._streams or self._streams[to].is_broken:
            self._streams[to] = Stream(self, self.cluster.daemon(to))
        self._streams[to].put(message, size_bytes)

    def ask(
        self,
        to: str,
        message: Any,
        then: Callable[[Answer], None],
        timeout_s: float,
        size_bytes: float = MESSAGE_BYTES,
        answer_bytes: float = MESSAGE_BYTES,
    ) -> None:
        """A question over TCP. `then` gets the answer, or how it ended without one, after `timeout_s` at the latest."""
        if not self._at.up:
            return
        number = self._asked
        self._asked += 1
        receiver, mail = self.cluster.daemon(to), self.cluster.mail
        letter = mail.letter(self.address, to, message)

        def arrive() -> None:
            if not receiver.is_up:
                self._return(number, receiver, Answer("refused"), MESSAGE_BYTES)
                return
            if letter is not None:
                letter.arrived_s = self.now
            receiver._serves[self.address, number] = self
            receiver._hear(receiver.asked, self.address, message, reply)

        def reply(answer: Any) -> None:
            if receiver._serves.pop((self.address, number), None) is not None:
                self._return(number, receiver, Answer("ok", answer), answer_bytes)

        mail.carry(self._at, receiver._at, size_bytes, arrive, lambda _: number in self._asks)
        wait_s = self._at.clock.true_s(max(timeout_s, 0.0))
        self._asks[number] = then, self._call_at(self.now + wait_s, self._answered, number, TIMED_OUT)

    def flush(self, size_bytes: float, then: Callable[[], None]) -> None:
        """Write bytes to the node's disk and wait for them to be there (fsync). `then` does not happen if the host dies
        before."""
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
            self._at.when_running(then, incarnation)

        env.begin(loop.WRITE, node, key, written, amount=size_bytes)

    def issue(self, to: str, then: Callable[[str, float], None], instance: str | None = None) -> None:
        """Send a request, as `Cluster.issue` does; `then` gets the outcome, and the seconds that it took."""
        if not self._at.up:
            return
        begin_s, incarnation = self.now, self._at.incarnation

        def ended(outcome: str) -> None:
            taken_s = self.now - begin_s
            self._at.when_running(then, incarnation, outcome, taken_s)

        self.cluster.issue(self.host, to, ended, instance)

    # How it works

    def died(self) -> None:
        """The host is down: it waits for nothing any more, and who waits for it hears of it if the machine lives."""
        self._asks, self._streams = {}, {}
        serves, self._serves = self._serves, {}
        incoming, self._incoming = self._incoming, []
        if self._at.node_up:
            for stream in incoming:
                stream.reset()
            for (_, number), asker in serves.items():
                asker._return(number, self, Answer("reset"), MESSAGE_BYTES)
        self.crashed()

    def _return(self, number: int, receiver: Daemon, answer: Answer, size_bytes: float) -> None:
        """An answer travels back."""
        incarnation = self._at.incarnation
        letter = self.cluster.mail.letter(receiver.address, self.address, answer)

        def arrive() -> None:
            if letter is not None:
                letter.arrived_s = self.now
            self._at.when_running(self._answered, incarnation, number, answer)

        self.cluster.mail.carry(receiver._at, self._at, size_bytes, arrive, lambda _: number in self._asks)

    def _answered(self, number: int, answer: Answer) -> None:
        if number in self._asks:
            then, timeout = self._asks.pop(number)
            if answer is not TIMED_OUT:
                self.cluster.env.call_off(timeout)
            then(answer)

    def _hear(self, act: Callable[..., None], *arguments: Any) -> None:
        self._at.when_running(act, self._at.incarnation, *arguments)

    def _call_at(self, time_s: float, act: Callable[..., object], *arguments: Any) -> int:
        at = self._at
        return self.cluster.env.call_at(time_s, at.rank, at.when_running, act, at.incarnation, *arguments)


class Stream:
    """Messages from one life of a daemon to one of another, in order: one that is lost holds up those behind it.

    It is broken when its sender gives it up, or hears a reset: of a machine whose process has ended, at once; of one
    that has died and is back, in answer to a message that its next life does not know.
    """

    def __init__(self, sender: Daemon, receiver: Daemon) -> None:
        self.sender, self.receiver = sender, receiver
        self.is_broken = False
        self._lives = sender._at.incarnation, receiver._at.incarnation
        self._put = self._delivered = 0
        self._early: dict[int, tuple[Any, Letter | None]] = {}
        receiver._incoming = [*(stream for stream in receiver._incoming if stream.lives), self]

    @property
    def lives(self) -> bool:
        return not self.is_broken and self.sender._at.incarnation == self._lives[0]

    def put(self, message: Any, size_bytes: float) -> None:
        sender, receiver = self.sender, self.receiver
        mail, number = sender.cluster.mail, self._put
        self._put += 1
        letter = mail.letter(sender.address, receiver.address, message)
        arrive = partial(self._arrive, number, message, letter)
        mail.carry(sender._at, receiver._at, size_bytes, arrive, self._is_wanted)

    def reset(self) -> None:
        """The receiver's machine says that nobody is there."""
        self.sender.cluster.mail.carry(self.receiver._at, self.sender._at, RESET_BYTES, self._break)

    def _break(self) -> None:
        self.is_broken = True

    def _is_wanted(self, since_s: float) -> bool:
        self.is_broken = self.is_broken or self.sender.now - since_s > self.sender.broken_after_s
        return self.lives

    def _arrive(self, number: int, message: Any, letter: Letter | None) -> None:
        receiver = self.receiver
        if not receiver.is_up or receiver._at.incarnation != self._lives[1]:
            self.reset()
            return
        if self.is_broken:
            return
        self._early[number] = message, letter
        while self._delivered in self._early:
            message, letter = self._early.pop(self._delivered)
            self._delivered += 1
            if letter is not None:
                letter.arrived_s = self.sender.now
            receiver._hear(receiver.received, self.sender.address, message)
