"""Timers of daemons: one-shot timers, periodic timers, and requests and loops that a steady system skips.

The time of tick k is computed from k alone, so it is exactly the same whether earlier ticks fired or were skipped.
"""

from collections.abc import Callable, Sequence
from math import ceil, inf
from typing import TYPE_CHECKING

import numpy as np

from sim.engine.clock import Environment
from sim.engine.control import quiescence

if TYPE_CHECKING:
    from sim.engine.control.hosts import Host

_ROUNDS_PER_CHUNK = 1 << 14


class Timer:
    """A one-shot timer that can be cancelled."""

    __slots__ = ("act", "due_s", "is_cancelled")
    due_s: float

    def __init__(self, act: Callable[[], object]) -> None:
        self.act = act
        self.is_cancelled = False

    def cancel(self) -> None:
        self.is_cancelled = True

    def fire(self) -> None:
        if not self.is_cancelled:
            self.act()


class ScheduledTimer(Timer):
    """A one-shot timer at a host that is up. Cancelling it also cancels its event."""

    __slots__ = ("_env", "_event")

    def __init__(self, env: Environment, host: Host, act: Callable[[], object], due_s: float) -> None:
        self.act, self.due_s, self.is_cancelled, self._env = act, due_s, False, env
        self._event = env.call_at(due_s, host.rank, host.call_when_running, self.fire, host.incarnation)

    def cancel(self) -> None:
        self.is_cancelled = True
        # A request and its timeout refer to each other. Without this, only the garbage collector could free them.
        self.act = _do_nothing
        self._env.cancel_call(self._event)


def _do_nothing() -> None:
    """Stand in for the callback of a cancelled timer."""


class PeriodicTimer(Timer):
    """A timer that fires at ticks 0, 1, 2 … Of the ticks during a pause of its host, only one fires, as with Go's
    `Ticker`.

    `due()` returns the time, on the node's monotonic clock, before which the callback has no work (inf: until
    `reschedule` is called). Ticks before that time are skipped.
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
        self._begin_s, self._number, self._life = env.now, env.next_sequence_number(), host.incarnation
        self._next: float = 0
        self._event: int | None = None
        """The id of the next tick's scheduled event."""
        self.due = due if quiescence.ENABLED else None
        if not host.up:
            self.is_cancelled = True
            return
        if self.due is not None:
            host.skipping_timers[self] = None
        self._plan_next_tick(0)

    def tick_time_s(self, tick: float) -> float:
        """Return the simulated time of a tick."""
        return self._begin_s + (self._offset_s + tick * self._period_s) / self._host.clock.rate

    def tick_clock_s(self, tick: float) -> float:
        """Return the time of a tick on the node's monotonic clock."""
        rate = self._host.clock.rate
        return (self._begin_s + (self._offset_s + tick * self._period_s) / rate) * rate

    @property
    def tick(self) -> int:
        """The tick that is firing now."""
        return int(self._next)

    def cancel(self) -> None:
        self.is_cancelled = True
        self._host.skipping_timers.pop(self, None)
        self._cancel_event()

    def reschedule(self, due_s: float = -inf) -> None:
        """Reschedule a timer that skips idle ticks, because its callback may have work earlier than planned: at `due_s`
        on the node's clock, if known. While the host is paused the next tick is scheduled anyway."""
        if self.due is None or self.is_cancelled or self._host.paused:
            return
        if self.tick_clock_s(self._next) > due_s:
            self._plan_next_tick(self.next_tick())

    def stop_skipping_ticks(self) -> None:
        """Schedule the next tick before the host pauses, so that it fires when the host resumes."""
        self._schedule_tick(self.next_tick())

    def next_tick(self) -> int:
        """Return the first tick whose time has not passed."""
        env, host = self._env, self._host
        elapsed_s = (env.now - self.tick_time_s(0)) * host.clock.rate
        tick = max(int(elapsed_s / self._period_s) - 1, 0)
        while env.has_passed(self.tick_time_s(tick), host.rank, self._number):
            tick += 1
        return tick

    def _fire(self, tick: int) -> None:
        if self.is_cancelled or tick != self._next:
            return
        self._event = None
        self.act()
        tick += 1
        while self.tick_time_s(tick) <= self._env.now:
            tick += 1
        self._plan_next_tick(tick)

    def _plan_next_tick(self, tick: int) -> None:
        if not self.is_cancelled:
            self._resume_from_tick(tick if self.due is None or self._host.paused else self._tick_at(self.due(), tick))

    def _resume_from_tick(self, tick: float) -> None:
        self._schedule_tick(tick)

    def _schedule_tick(self, tick: float) -> None:
        if self._event is not None and tick == self._next:
            return
        self._cancel_event()
        self._next = tick
        if tick < inf:
            host = self._host
            call = self._fire, self._life, int(tick)
            self._event = self._env.schedule_call(
                self.tick_time_s(tick), host.rank, self._number, host.call_when_running, call
            )

    def _cancel_event(self) -> None:
        if self._event is not None:
            self._env.cancel_call(self._event)
            self._event = None

    def _tick_at(self, clock_s: float, first: int) -> float:
        """Return the first tick, from `first` on, at which the node's clock reads at least `clock_s`."""
        if clock_s == inf:
            return inf
        tick = max(first, ceil((clock_s - self.tick_clock_s(0)) / self._period_s) - 1)
        while self.tick_clock_s(tick) < clock_s:
            tick += 1
        return tick


class SkippablePeriodicRequest(PeriodicTimer):
    """A periodic request that can be skipped from its second tick on, because it changes nothing while the system is
    quiescent.

    `until(tick)` returns the next tick, from this one on, that must not be skipped: `tick` itself to skip nothing, or
    inf to skip until the system is woken.

    `resume(first, tick)` is called on waking; the ticks from `first` up to the upcoming `tick` were skipped. It returns
    a tick in that range and restores the state as it was before that tick. The ordinary code replays from there.
    """

    __slots__ = ("_first", "_is_new", "_resume", "_tracker", "_until")

    def __init__(
        self,
        tracker: quiescence.FastForwardTracker,
        host: Host,
        act: Callable[[], object],
        period_s: float,
        offset_s: float,
        until: Callable[[int], float],
        resume: Callable[[int, int], int],
        due: Callable[[], float] | None = None,
    ) -> None:
        self._tracker, self._until, self._resume = tracker, until, resume
        self._first = -1
        self._is_new = True
        super().__init__(tracker.env, host, act, period_s, offset_s, due)
        self._is_new = False

    def cancel(self) -> None:
        self._tracker.wake(self)
        super().cancel()

    def _resume_from_tick(self, tick: float) -> None:
        until = self._until(int(tick)) if tick < inf and self._tracker.may_skip and not self._is_new else tick
        if until <= tick:
            self._schedule_tick(tick)
            return
        self._cancel_event()
        self._next, self._first = inf, int(tick)
        self._tracker.skipped[self] = self._schedule_replay
        if until < inf:  # wake just before that tick, so that the tick itself still fires
            self._env.schedule_call(
                self.tick_time_s(until), self._host.rank, self._number - 1, self._tracker.wake, (self,)
            )

    def _schedule_replay(self) -> None:
        self._schedule_tick(self._resume(self._first, self.next_tick()))


class SkippedLoop(Timer):
    """The timer of a loop whose rounds change nothing, and are skipped until the system is woken.

    The first round begins at `first_s`. Each takes the simulated times `steps_s`, one after the other, up to the start
    of the next. On waking, the round that is under way is replayed.
    """

    __slots__ = ("_host", "_steps_s", "_tracker")

    def __init__(
        self,
        tracker: quiescence.FastForwardTracker,
        host: Host,
        act: Callable[[], object],
        first_s: float,
        steps_s: Sequence[float],
    ) -> None:
        super().__init__(act)
        self._tracker, self._host, self.due_s, self._steps_s = tracker, host, first_s, steps_s
        tracker.skipped[self] = self._schedule_replay

    def cancel(self) -> None:
        self.is_cancelled = True
        self._tracker.skipped.pop(self, None)

    def _schedule_replay(self) -> None:
        env, host = self._tracker.env, self._host
        start_s = last_round_start_s(self.due_s, self._steps_s, env.now)
        env.call_at(start_s, host.rank, host.call_when_running, self.fire, host.incarnation)


def last_round_start_s(first_s: float, steps_s: Sequence[float], until_s: float) -> float:
    """Return the last start of a loop's round up to `until_s`, or `first_s` if that is later. The steps are added one
    by one, so that the result is rounded as the times of simulated rounds are."""
    while first_s <= until_s:
        rounds = min(int((until_s - first_s) / sum(steps_s)) + 1, _ROUNDS_PER_CHUNK)
        starts_s = np.add.accumulate(np.concatenate(([first_s], np.tile(steps_s, rounds))))[:: len(steps_s)]
        first_s = float(starts_s[np.searchsorted(starts_s, until_s, "right") - 1])
        if starts_s[-1] > until_s:
            break
    return first_s
