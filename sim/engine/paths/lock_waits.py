"""Divide the time to acquire a distributed lock: while another request holds it, that is a wait for the lock, and
otherwise a wait for its store. So a store that cannot be reached does not look like contention."""

import math
from collections import defaultdict
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field

from sim.engine.paths.named_waits import NOT_FOLLOWED, NamedWaits, Task
from sim.model.reporting.waits import LOCK, STORE, Wait

LockId = tuple[str, str]
"""The store, and the name of one of its locks."""


@dataclass(slots=True)
class Waiter:
    wait: Wait
    held_before_s: float


@dataclass(slots=True)
class LockState:
    holder: Task | None = None
    """A holder that has died keeps the lock until the next one gets it, as its lease does."""
    since_s: float = 0.0
    held_s: float = 0.0
    waiters: dict[Task, Waiter] = field(default_factory=dict)

    def held_until(self, now_s: float) -> float:
        return self.held_s + (now_s - self.since_s if self.holder else 0.0)


class LockWaits:
    def __init__(self, waits: NamedWaits) -> None:
        self._waits = waits
        self._locks: defaultdict[LockId, LockState] = defaultdict(LockState)

    def acquiring(self, task: Task, lock: LockId, key: str) -> AbstractContextManager[None]:
        """Return the context in which a task acquires a lock. `key` names the lock without its row."""
        return self._acquiring(task, lock, key) if self._waits.is_followed(task) else NOT_FOLLOWED

    @contextmanager
    def _acquiring(self, task: Task, lock: LockId, key: str) -> Iterator[None]:
        state, store = self._locks[lock], lock[0]
        waiter = state.waiters[task] = Waiter(Wait(LOCK, key, store), state.held_until(self._waits.env.now))
        with self._waits.waiting(task, Wait(STORE, f"acquiring {key}", store)):
            # If a caller gives up first, the state of the lock at this moment stands for the whole wait.
            self._waits.charge_part(task, waiter.wait, math.inf if state.holder else 0.0)
            try:
                yield
            finally:
                self._charge(task, state)
                del state.waiters[task]
                self._forget_if_unused(lock)

    def acquired(self, task: Task, lock: LockId) -> None:
        self._set_holder(self._locks[lock], task)

    def released(self, task: Task, lock: LockId) -> None:
        if (state := self._locks.get(lock)) and state.holder == task:
            self._set_holder(state, None)
            self._forget_if_unused(lock)

    def finish(self) -> None:
        """Divide the time of the tasks that still wait."""
        for state in self._locks.values():
            for task in state.waiters:
                self._charge(task, state)

    def _charge(self, task: Task, state: LockState) -> None:
        waiter = state.waiters[task]
        self._waits.charge_part(task, waiter.wait, state.held_until(self._waits.env.now) - waiter.held_before_s)

    def _set_holder(self, state: LockState, holder: Task | None) -> None:
        now_s = self._waits.env.now
        state.held_s, state.since_s, state.holder = state.held_until(now_s), now_s, holder

    def _forget_if_unused(self, lock: LockId) -> None:
        if not (self._locks[lock].holder or self._locks[lock].waiters):
            del self._locks[lock]
