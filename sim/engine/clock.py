"""The simulation clock, which merges SimPy's events and the kernel's into one time order."""

import time
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import contextmanager
from heapq import heapify, heappop, heappush
from struct import Struct
from threading import TIMEOUT_MAX, Event, Thread
from typing import Any

import numpy as np
import simpy
from simpy.core import EmptySchedule, Infinity, StopSimulation
from simpy.events import URGENT

from sim.core.address_space.on_demand import check_headroom, flagging_growth
from sim.core.compiled.addresses import address_in_python
from sim.core.compiled.jit import KERNEL
from sim.core.compiled.target import raised
from sim.core.compiled.wasm import IN_BROWSER
from sim.core.errors import DsimError, PluginError
from sim.core.names import EarlyStop
from sim.engine.kernel_loop import loop
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state.codes import DUE, OUTBOX, RECALLED, SLICE, SPOOL

SLICE_EVENTS = 1 << 16 if IN_BROWSER else 1 << 20
"""Maximum number of kernel events before control returns to Python."""
STANDSTILL_EVENTS = 20_000_000
"""Number of events without progress in time after which a run is aborted."""
LOOK_EVERY_S = 0.1
"""Wall-clock interval between checks for progress reports and Ctrl-C."""
_MIN_PURGED_CALLS = 200
"""Number of cancelled calls from which they are removed from the event heap, if they fill half of it."""
_fill_mailbox = Struct("6q3dq").pack_into
_TOO_MANY_OPERATIONS = "the simulation starts more concurrent operations than the kernel has room for (about a million)"


class Environment(simpy.Environment):
    """A SimPy environment that runs the compiled kernel up to, but not including, each next SimPy event.

    Control comes before data at equal times. Signals from the kernel (a behaviour's task starts, an operation ends) are
    handed to `on_signals` at exactly the simulated time at which they were written. A kernel status that ends the run
    leaves `run()` with that status as its value.
    """

    def __init__(self, tables: KernelTables, slice_events: int = SLICE_EVENTS) -> None:
        super().__init__(initial_time=0.0)
        self.tables = tables
        self._advance, self._control = KERNEL.callable(loop.advance_until), KERNEL.callable(loop.apply_control_action)
        self.slice_events = slice_events
        self.on_signals: Callable[[], None] = lambda: None
        self.on_spool: Callable[[], None] = lambda: None
        self.on_full_memory: Callable[[int], None] = lambda instance: None
        self.on_look: Callable[[], None] = lambda: None
        self.on_life: Callable[[int, int], None] = lambda act, row: None
        """Called whenever a host or process crashes, restarts, pauses or resumes."""
        self._restore_fault_handler: Callable[[], None] | None = None
        """Under a limit on the address space, undoes what the user's code has changed about SIGSEGV."""
        self._begun: dict[int, Callable[[str], None]] = {}
        self._begun_count = 0
        self._agenda: list[tuple[float, int, int, int, Callable[..., object], tuple[Any, ...]]] = []
        """The control plane's events, a heap: (time in s, rank, number, count, function, arguments)."""
        self.here: tuple[Any, ...] = (0.0, -1)
        """The sort key of the control-plane event that is running, or of the point where the kernel last stopped.
        Events that sort before it have already happened."""
        self.called_off: set[int] = set()
        """Ids of cancelled control-plane events that are still in the event heap."""
        self.is_in_past = False
        """True while the most recent of the skipped periodic messages (heartbeats, lease renewals) are replayed with
        their past timestamps."""
        self.look_every_s, self._next_look_s = LOOK_EVERY_S, 0.0
        self._slice_at_s, self._still = -1.0, 0
        self.standstill: str | None = None
        """The error message if simulated time has stopped advancing, or else None. Once it is set, `run()` ends with
        the status SLICE."""
        self.skipped_s = 0.0
        """The scenario's time that was not simulated because steady periods are sampled (`sim.engine.sampling`)."""
        self.timetable: Callable[[float], simpy.Event] | None = None
        """In a sampled run, the function that returns an event for a time of the scenario."""
        self.on_episode_edge: Callable[[], None] = lambda: None
        """Called when an episode of a fault or of a rollout starts or ends, so that periods can end there too."""
        self.drive: Callable[[Callable[[], Any]], Any] | None = None
        """The function through which a caller's `run` and `step` advance the simulation that owns this clock."""
        self._end: tuple[int | None] | None = None
        """The argument of `_stop`, once the run has ended."""
        self.deferred: tuple[int, int, int, int, int, float] | None = None
        """The arguments of a handler's last `apply_control_action`, which is applied before anything else happens."""
        self._mailbox = np.zeros(10, np.int64).data
        self._mailbox_address = address_in_python(self._mailbox.obj)
        self._act_and_advance, self._columns = KERNEL.callable(loop.act_and_advance), tables.columns
        self._take_signal: Callable[[], bool] = lambda: False
        """Handles the kernel's signal without SimPy's queue of events if it can, and returns whether it has."""
        self._callbacks: list[Any] = []
        """The C functions of Python hooks, which must stay alive."""
        self.hook_error: BaseException | None = None
        """The exception of a Python hook, until the kernel has returned."""

    @property
    def scenario_time_s(self) -> float:
        """The time on the scenario's clock, which is ahead of `now` in a sampled run."""
        return self.now + self.skipped_s

    @property
    def has_processes(self) -> bool:
        """Whether any SimPy event is scheduled."""
        return bool(self._queue)

    @property
    def now(self) -> float:
        return float(self._now)

    def next_sequence_number(self) -> int:
        """Return the next sequence number, which breaks ties between events with the same time and host rank."""
        return next(self._eid)

    def schedule_call(
        self, time_s: float, rank: int, number: int, function: Callable[..., object], arguments: tuple[Any, ...]
    ) -> int:
        """Schedule a call at an absolute time, and return an id for `cancel_call`.

        At equal times SimPy's events come first, then these by rank (their host) and number. So their order does not
        depend on when they were scheduled.
        """
        event = next(self._eid)
        heappush(self._agenda, (time_s, rank, number, event, function, arguments))
        return event

    def call_at(self, time_s: float, rank: int, function: Callable[..., object], *arguments: Any) -> int:
        """Schedule a function call at `time_s`, after all others with the same time and `rank` (the tie-breaker of
        their host)."""
        number = next(self._eid)
        heappush(self._agenda, (time_s, rank, number, number, function, arguments))
        return number

    def cancel_call(self, event: int) -> None:
        """Cancel a scheduled call that would have no effect, so that the kernel need not stop for it."""
        self.called_off.add(event)

    def call_later(self, delay_s: float, function: Callable[..., object], *arguments: Any) -> None:
        self.call_at(self._now + delay_s, 0, function, *arguments)

    def has_passed(self, time_s: float, rank: int, number: int) -> bool:
        """Return whether a control-plane event at `time_s`, with the tie-breakers `rank` and `number`, would have run
        by now."""
        return (time_s, rank, number) < self.here

    def replay_past(self, schedulers: Iterable[Callable[[], object]]) -> None:
        """Call each function to schedule skipped events with past timestamps, and then run those events.

        The current event may have scheduled others for its own time at hosts of a lower rank. Those stay pending.
        """
        agenda, now_s, here = self._agenda, self._now, self.here
        pending = []
        while agenda and agenda[0] < here:
            pending.append(heappop(agenda))
        for schedule_past in schedulers:
            schedule_past()
        self.is_in_past = True
        while agenda and agenda[0] < here:
            self._run_next_call()
        self._now, self.here, self.is_in_past = now_s, here, False
        for event in pending:
            heappush(agenda, event)

    def _run_next_call(self) -> None:
        event = self.here = heappop(self._agenda)
        self._now = event[0]
        event[4](*event[5])

    def run(self, until: float | simpy.Event | None = None) -> Any:
        """Simulate until a time or an event, as in SimPy, but at most until the run is over."""
        if self.drive is None:
            return super().run(until)
        if until is None or isinstance(until, simpy.Event):
            return self.drive(lambda: self.run(until))
        if not until > self._now:
            raise DsimError(f"until: got {until}; must be later than the simulated time, {self._now:g} s")
        time_s = float(until)
        return self.drive(lambda: self.run(self.urgent_event(time_s)))

    def urgent_event(self, time_s: float) -> simpy.Event:
        """Return an event at exactly this time, before the ordinary ones. SimPy's own delays would round it."""
        event = simpy.Event(self)
        event._ok, event._value = True, None
        heappush(self._queue, (time_s, URGENT, next(self._eid), event))
        return event

    def step(self) -> None:
        if self.drive is not None:
            self.drive(self.step)
            return
        agenda, queue, called_off = self._agenda, self._queue, self.called_off
        if len(called_off) > _MIN_PURGED_CALLS and 2 * len(called_off) > len(agenda):
            self._purge_cancelled_calls()
        while True:
            while agenda and agenda[0][3] in called_off:
                called_off.remove(heappop(agenda)[3])
            due_s = agenda[0][0] if agenda else Infinity
            is_simpy = queue and queue[0][0] <= due_s
            if is_simpy:
                due_s = queue[0][0]
            if due_s > self._now:
                if self.run_kernel(due_s):
                    break
            elif self.deferred:
                self.apply_deferred()
            else:
                break
        if is_simpy:
            self.here = (due_s, -1)
            super().step()
        else:  # `_run_next_call`, without the cost of calling it
            event = self.here = heappop(agenda)
            self._now = due_s
            event[4](*event[5])
        if time.perf_counter() > self._next_look_s:
            self.on_look()
            self._next_look_s = time.perf_counter() + self.look_every_s

    def _purge_cancelled_calls(self) -> None:
        """Free the cancelled calls. Most are the timeouts of answered requests, which would stay until they are due."""
        self._agenda[:] = [event for event in self._agenda if event[3] not in self.called_off]
        heapify(self._agenda)
        self.called_off.clear()

    @contextmanager
    def periodic_interrupts(self) -> Iterator[None]:
        """Interrupt the kernel periodically for progress reports and Ctrl-C, and when its tables grow under a limit on
        the address space. This affects no result."""
        if IN_BROWSER:  # there are no threads; the kernel still returns after each slice
            yield
            return
        recalled, ended = self.tables.recalled, Event()

        def recall() -> None:
            while not ended.wait(min(self.look_every_s, TIMEOUT_MAX)):
                recalled[()] = 1

        with flagging_growth(recalled.ctypes.data) as self._restore_fault_handler:
            thread = Thread(target=recall, daemon=True)  # it inherits this thread's signal mask
            thread.start()
            try:
                yield
            finally:
                self._restore_fault_handler = None
                ended.set()
                thread.join()

    def run_kernel(self, horizon: float) -> bool:
        """Run the kernel up to `horizon` seconds. Return False if it stopped earlier, which may have scheduled
        events."""
        if self._restore_fault_handler is not None:
            self._restore_fault_handler()
        if self.deferred:
            act, row, generation, pc, operation, amount = self.deferred
            self.deferred, entry, budget = None, self.tables.entry, self.slice_events
            _fill_mailbox(
                self._mailbox, 0, entry, act, row, generation, pc, operation, amount, self._now, horizon, budget
            )
            if (status := self._act_and_advance(self._mailbox_address)) < 0:
                raise DsimError(_TOO_MANY_OPERATIONS)
        else:
            status = self._advance(self.tables.entry, horizon, self.slice_events)
        if raised or self.hook_error:
            self._raise_hook_error()
        if status == DUE:
            if horizon == Infinity:
                raise EmptySchedule
            return True
        self._now = self._columns.now[0]
        self.here = (self._now, Infinity)
        if status == OUTBOX:
            if not self._take_signal():
                self.on_signals()
        elif status == SPOOL:
            self.on_spool()
        elif status == RECALLED:
            check_headroom()
            self.on_look()
        elif status == SLICE:
            self._check_progress()
            self.on_look()
        else:
            self._stop(status)
        return False

    def _raise_hook_error(self) -> None:
        if self.hook_error:
            raise self.hook_error
        errors = "; ".join(dict.fromkeys(raised))
        raised.clear()
        raise PluginError(f"a balancing policy failed at {self._now:.6g} s: {errors}; fix the hook that raised it")

    def _check_progress(self) -> None:
        """Abort the run if many events pass without time advancing."""
        self._still = self._still + self.slice_events if self._now == self._slice_at_s else 0
        self._slice_at_s = self._now
        if self._still >= STANDSTILL_EVENTS:
            why = (
                f"simulated time stands still, {self._still:,} events without progress; a loop takes no time "
                "(users without think time, a service without cpu, io or latency); add a delay to the loop"
            )
            self.standstill = str(EarlyStop(f"at {self._now:.9g} s", why))
            self._stop(SLICE)

    def _stop(self, status: int | None) -> None:
        """End the run, with the kernel's status or, if its time is up, with None."""
        self._end = (status,)
        raise StopSimulation(status)

    def apply_control_action(
        self, act: int, row: int, generation: int = 0, pc: int = 0, operation: int = 0, amount: float = 0.0
    ) -> bool:
        """Apply one action from Python, such as a crash or a handler's call, to the kernel now. Return False if the
        task that it targets no longer exists."""
        assert not self.is_in_past, (
            "a message exchange that is replayed for a past time must not change the kernel's state"
        )
        if self.deferred:
            self.apply_deferred()
        self._columns.now[0] = self._now
        done = self._control(self.tables.entry, act, int(row), int(generation), int(pc), int(operation), amount)
        if raised or self.hook_error:
            self._raise_hook_error()
        if loop.CRASH_INSTANCE <= act <= loop.RESUME_NODE:
            self.on_life(act, row)
        if self._columns.outbox_length[0]:
            self.on_signals()
        if done < 0:
            raise DsimError(_TOO_MANY_OPERATIONS)
        return bool(done)

    def apply_deferred(self) -> None:
        action, self.deferred = self.deferred, None
        if action:
            self.apply_control_action(*action)

    def begin_kernel_operation(
        self, act: int, row: int, key: int, then: Callable[[str], None], pc: int = 0, amount: float = 0.0
    ) -> None:
        """Start a control-plane request (PROBE) or disk write (WRITE) in the kernel. `then` receives the name of its
        outcome."""
        self.apply_control_action(act, row, key, pc, self.await_kernel_signal(then), amount)

    def await_kernel_signal(self, then: Callable[[str], Any]) -> int:
        """Return a new operation number. `then` receives the outcome with which the kernel ends that operation."""
        number = self._begun_count
        self._begun_count = (number + 1) & 0x7FFFFFFF
        self._begun[number] = then
        return number

    def finish_kernel_operation(self, number: int, outcome: str) -> None:
        self._begun.pop(number)(outcome)

    def at(self, time_s: float) -> simpy.Event:
        """Return an event that fires at a time of the scenario, or now if that has passed."""
        if self.timetable:
            return self.timetable(time_s)
        return self.timeout(max(time_s - self._now, 0.0))


Process = Generator[simpy.Event, Any, Any]
