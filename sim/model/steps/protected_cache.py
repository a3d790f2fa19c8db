"""A call through a shared cache that is protected against stampedes: by a lock, by stale responses, or by jitter.

Hits run in the kernel, as those of `sim.model.steps.cached` do. Only a miss that needs the lock or may fall back on a
stale response, and a background refresh, run in Python (`sim.engine.locks.cache_locks`).
"""

from collections.abc import Generator
from dataclasses import dataclass
from math import inf
from typing import Any

from sim.kernel.state.codes import BODY, FOUND_EXPIRED, FOUND_FRESH, FOUND_TO_REVALIDATE, FOUND_USABLE_ON_ERROR
from sim.model.policies.cache_protection import CacheProtection
from sim.model.reporting import waits
from sim.model.steps import behaviour, cached, call, parallel
from sim.model.steps.cached import Cached
from sim.model.steps.program import END_CODE, JUMP_CODE, StepProgramBuilder
from sim.model.steps.step import DemandCollector


@dataclass(frozen=True, slots=True)
class ProtectedCached(Cached):
    """A call through a shared cache with at least one protection against stampedes."""

    protection: CacheProtection

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        Cached.add_demand(self, to, reached)
        to.add_caveat(
            f"the cache lock, stale responses and jitter of {self.ask.service} are not counted; "
            "each expiry of a requested key counts as one miss"
        )

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.LOCK, "cache fill", self.ask.service)


@dataclass(frozen=True, slots=True)
class CacheFill:
    """The handler of a miss, or of a background refresh. `found` is what the lookup found: 0, or a `FOUND_…` code."""

    step: ProtectedCached
    found: int

    operations = ("call", "keep", "ask")
    """The names of the programs that the handler may run."""

    def handle(self, request: Any) -> Generator[Any, Any]:
        locks = request.cluster.cache_locks
        if self.found == FOUND_TO_REVALIDATE:
            yield from locks.refresh_entry(request, self.step)
        else:
            yield from locks.fill_entry(request, self.step, self.found)


def lower(step: ProtectedCached, program: StepProgramBuilder, path: str, level: int) -> None:
    """Emit the cache read, and for each of its results a jump to the rows that handle that result."""
    _ProtectedCallBuilder(step, program, path).emit_lookup()


class _ProtectedCallBuilder:
    """Emits the rows of one protected call."""

    def __init__(self, step: ProtectedCached, program: StepProgramBuilder, path: str) -> None:
        self.step, self.program, self.path = step, program, path
        names, caller, protection = program.names, program.endpoint, step.protection
        self.called = names.edge(step.call, caller)
        self.asked = names.edge(step.ask, caller, about=self.called, asks=True, protection=protection)
        self.kept = names.edge(step.keep, caller, about=self.called, ttl_s=step.ttl_s or inf, protection=protection)
        self.exits: list[int] = []
        """The rows that jump to the step after the call."""

    def emit_lookup(self) -> None:
        program, protection = self.program, self.step.protection
        program.emit(call.CODE, f"{self.path}/ask", a=self.asked, optional=1)
        self.exits.append(self._emit_jump_if(FOUND_FRESH))
        wanted = {
            FOUND_TO_REVALIDATE: protection.stale_while_revalidate_s,
            FOUND_USABLE_ON_ERROR: protection.stale_if_error_s,
        }
        jumps = {found: self._emit_jump_if(found) for found, window_s in wanted.items() if window_s}
        if protection.single_flight:
            unlocked = [program.emit(cached.CODE, b=self.asked, c=cached.FAILED)]  # the lock is in the failed store
            if not protection.locks_expired_entries:
                unlocked.append(self._emit_jump_if(FOUND_EXPIRED))
            self._emit_fill(0)
            self.exits.append(program.emit(JUMP_CODE))
            self._jump_here(*unlocked)
        self._emit_plain_miss()
        for found, jump in jumps.items():
            self.exits.append(program.emit(JUMP_CODE))
            self._jump_here(jump)
            if found == FOUND_TO_REVALIDATE:
                self._emit_background_refresh()
            else:
                self._emit_fill(found)
        self._jump_here(*self.exits)

    def _emit_jump_if(self, found: int) -> int:
        return self.program.emit(cached.CODE, b=self.asked, c=cached.FOUND, d=found)

    def _jump_here(self, *jumps: int) -> None:
        for row in jumps:
            self.program.rows[row]["a"] = len(self.program.rows)

    def _emit_plain_miss(self) -> None:
        self.program.emit(call.CODE, self.path, a=self.called, optional=self.step.call.optional_mode)
        if self.step.call.optional:
            self.exits.append(self.program.emit(cached.CODE, b=self.asked, c=cached.FAILED))
        self.program.emit(call.CODE, f"{self.path}/keep", a=self.kept, optional=1)

    def _emit_background_refresh(self) -> None:
        """Emit a race between an empty branch and the refresh, which leaves the refresh running on its own."""
        program, first = self.program, self.program.reserve_branches([0.0, 0.0])
        program.emit(parallel.CODE, f"{self.path}/refresh", a=first, b=0, c=2, d=1, optional=1)

        def branches() -> None:
            program.set_branch(first, program.emit(END_CODE, a=1))
            program.set_branch(first + 1, self._emit_fill(FOUND_TO_REVALIDATE))
            program.emit(END_CODE, a=1)

        program.defer(branches)

    def _emit_fill(self, found: int) -> int:
        """Emit the row that runs a `CacheFill`, and return its index."""
        program = self.program
        row = program.emit(behaviour.CODE, f"{self.path}/fill", optional=self.step.call.optional_mode)

        def operations() -> None:
            entries = []
            for suffix, edge in (("", self.called), ("/keep", self.kept)):
                entries.append(program.emit(call.CODE, f"{self.path}{suffix}", a=edge))
                program.emit(END_CODE, a=BODY)
            entries.append(program.emit(call.CODE, f"{self.path}/ask again", a=self.asked))
            hit = self._emit_jump_if(FOUND_FRESH)
            program.emit(END_CODE, a=0)
            self._jump_here(hit)
            program.emit(END_CODE, a=BODY)
            program.rows[row]["a"] = program.names.behaviour(CacheFill(self.step, found), entries)

        program.defer(operations)
        return row
