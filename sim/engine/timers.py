"""Timers of daemons: those that ring once, those that ring again and again, and exchanges that may rest.

Turn k of a timer rings at a time that is computed from k alone. So it is the same, to the last bit, whether the turns
before it happened or were left out.
"""

from __future__ import annotations

from collections.abc import Callable
from math import ceil, inf
from typing import TYPE_CHECKING

from sim.engine import quiescence as calm
from sim.engine.clock import Environment

if TYPE_CHECKING:
    from sim.engine.hosts import Host


class Timer:
    """Something that is due later, unless it is cancelled."""

    __slots__ = ("act", "is_cancelled")

    def __init__(self, act: Callable[[], object]) -> None:
        self.act = act
        self.is_cancelled = False

    def cancel(self) -> None:
        self.is_cancelled = True

    def ring(self) -> None:
        if not self.is_cancelled:
            self.act()


class Beat(Timer):
    """Rings again and again, at turns 0, 1, 2 … Of the turns that fall into a pause of its host, all but one are
    dropped, as a Go `Ticker` drops them.

    `due` is for a function that only looks whether something is due. `due()` returns the time of the node's monotonic
    clock before which a look would find nothing (inf: until `hurry` is called). Turns before that time are left out.
    """

    __slots__ = ("_begin_s", "_env", "_event", "_host", "_life", "_next", "_number", "_offset_s", "_period_s", "due")

    def __init__(
        self,
        env: Environment,
        host: Host,
        act: Callable[[], object],
        period_s: float,
        offset_s: float,
        due: Callable[[], float] | None = None,
    ) -> None:
        super().__init__(act)
        self._env, self._host, self._period_s, self._offset_s = env, host, period_s, offset_s
        self._begin_s, self._number, self._life = env.now, env.next_number(), host.incarnation
        self._next: float = 0
        self._event: int | None = None
        """The planned event of the next turn, as `Environment.cancel_call` takes it."""
        self.due = due if calm.ENABLED else None
        if not host.up:
            self.is_cancelled = True
            return
        if self.due is not None:
            host.looks[self] = None
        self._plan(0)

    def time_s(self, turn: float) -> float:
        """When a turn rings, in simulated time."""
        return self._begin_s + self._host.clock.true_s(self._offset_s + turn * self._period_s)

    def clock_s(self, turn: float) -> float:
        """The same by the node's monotonic clock."""
        return self.time_s(turn) * self._host.clock.rate

    @property
    def turn(self) -> int:
        """The turn that rings now."""
        return int(self._next)

    def cancel(self) -> None:
        self.is_cancelled = True
        self._host.looks.pop(self, None)
        self._call_off()

    def hurry(self, due_s: float = -inf) -> None:
        """Ask `due` again, because something may be due earlier than it said: at `due_s` of the node's clock, if this
        is known. While the host stands still, the next turn is planned anyway."""
        if self.due is None or self.is_cancelled or self._host.paused:
            return
        if self.clock_s(self._next) > due_s:
            self._plan(self.coming())

    def skip_nothing(self) -> None:
        """The host is about to stand still. If a turn falls into the pause, it rings when the host goes on."""
        self._put(self.coming())

    def coming(self) -> int:
        """The first turn whose time has not passed."""
        env, host = self._env, self._host
        elapsed_s = (env.now - self.time_s(0)) * host.clock.rate
        turn = max(int(elapsed_s / self._period_s) - 1, 0)
        while env.has_passed(self.time_s(turn), host.rank, self._number):
            turn += 1
        return turn

    def _ring(self, turn: int) -> None:
        if self.is_cancelled or turn != self._next:
            return
        self._event = None
        self.act()
        turn += 1
        while self.time_s(turn) <= self._env.now:
            turn += 1
        self._plan(turn)

    def _plan(self, turn: int) -> None:
        if not self.is_cancelled:
            self._go_on(turn if self.due is None or self._host.paused else self._turn_of(self.due(), turn))

    def _go_on(self, turn: float) -> None:
        self._put(turn)

    def _put(self, turn: float) -> None:
        if self._event is not None and turn == self._next:
            return
        self._call_off()
        self._next = turn
        if turn < inf:
            host = self._host
            ring = self._ring, self._life, int(turn)
            self._event = self._env.plan(self.time_s(turn), host.rank, self._number, host.when_running, ring)

    def _call_off(self) -> None:
        if self._event is not None:
            self._env.cancel_call(self._event)
            self._event = None

    def _turn_of(self, clock_s: float, first: int) -> float:
        """The first turn, from `first` on, at which the node's clock says at least `clock_s`."""
        if clock_s == inf:
            return inf
        turn = max(first, ceil((clock_s - self.clock_s(0)) / self._period_s) - 1)
        while self.clock_s(turn) < clock_s:
            turn += 1
        return turn


class Exchange(Beat):
    """A beat that asks something, and may rest from its second turn on: while nothing disturbs the system, its messages
    and their answers change nothing.

    `until(turn)` returns the next turn, from this one on, that must not be left out. `turn` itself: the exchange does
    not rest now. inf: it rests until the system is disturbed.

    `resume(first, turn)` is called when the rest ends. The turns from `first` up to `turn`, which is still to come,
    were left out. It returns one of these two or a turn between them, and sets the state as it was before that turn.
    From there on the ordinary code lives through all turns.
    """

    __slots__ = ("_calm", "_first", "_is_new", "_resume", "_until")

    def __init__(
        self,
        calm: calm.Calm,
        host: Host,
        act: Callable[[], object],
        period_s: float,
        offset_s: float,
        until: Callable[[int], float],
        resume: Callable[[int, int], int],
        due: Callable[[], float] | None = None,
    ) -> None:
        self._calm, self._until, self._resume = calm, until, resume
        self._first = -1
        self._is_new = True
        super().__init__(calm.env, host, act, period_s, offset_s, due)
        self._is_new = False

    def cancel(self) -> None:
        self._calm.wake(self)
        super().cancel()

    def _go_on(self, turn: float) -> None:
        until = self._until(int(turn)) if turn < inf and self._calm.may_rest and not self._is_new else turn
        if until <= turn:
            self._put(turn)
            return
        self._call_off()
        self._next, self._first = inf, int(turn)
        self._calm.resting[self] = self._live_again
        if until < inf:  # just before its time: the turn itself is still to come
            self._env.plan(self.time_s(until), self._host.rank, self._number - 1, self._calm.wake, (self,))

    def _live_again(self) -> None:
        self._put(self._resume(self._first, self.coming()))
