"""A call with a shared cache in front (cache-aside): read the cache, call on a miss, and store the response."""

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf
from typing import Any

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.rpc.versions import use_shared_entry
from sim.kernel.state.codes import FOUND_FRESH, FOUND_TO_REVALIDATE, OK
from sim.kernel.state.tables import STATE
from sim.model.steps import call
from sim.model.steps.call import Call
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import (
    CertainCalls,
    DemandCollector,
    EndpointName,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
)


@dataclass(frozen=True, slots=True)
class Cached(Step):
    """A call through a shared cache. `ask` reads the cache and `keep` writes it; neither can fail the handler."""

    ask: Call
    call: Call
    keep: Call
    ttl_s: float | None
    """Time to live of an entry in seconds, or None for no expiry."""

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.ask,), (self.call,), (self.keep,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return self.call.failure_rate(failures)

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return CertainCalls((self.ask.callee,), self.call.certain_calls(failing).can_fail)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        store, called, missed = self.ask.service, ".".join(self.call.callee), to.cache_miss_share(self.call)
        if missed == 1.0:
            to.add_caveat(f"the hit ratio of {store} for {called} is not known; all calls are counted as misses")
        to.add_steps((self.ask, self.call), reached)
        to.add_steps((self.keep,), reached * missed)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.sequence_time((self.ask, self.call, self.keep))


CODE = 20
FOUND, FAILED = range(2)


def lower(step: Cached, program: StepProgramBuilder, path: str, level: int) -> None:
    """Emit the cache read, the call and the cache write, with conditional jumps between them.

    Fields of a jump row: a is the target, b the edge of the cache read, c the condition (FOUND or FAILED), and d what
    must have been found.
    """
    names, caller = program.names, program.endpoint
    called = names.edge(step.call, caller)
    asked = names.edge(step.ask, caller, about=called, asks=True)
    kept = names.edge(step.keep, caller, about=called, ttl_s=inf if step.ttl_s is None else step.ttl_s)
    program.emit(call.CODE, f"{path}/ask", a=asked, optional=1)
    decisions = [program.emit(CODE, b=asked, c=FOUND, d=FOUND_FRESH)]
    program.emit(call.CODE, path, a=called, optional=step.call.optional_mode)
    if step.call.optional:
        decisions.append(program.emit(CODE, b=asked, c=FAILED))
    last = program.emit(call.CODE, f"{path}/keep", a=kept, optional=1)
    for row in decisions:
        program.rows[row]["a"] = last + 1


@kernel(void, STATE, i8, inline=True)
def run_cache_branch_step(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    if step.c == FAILED:
        leaves = task.result != OK
    else:
        leaves = task.result == OK and task.found == step.d
        if leaves and step.d <= FOUND_TO_REVALIDATE:
            S.edge[step.b].hits += task.measured
            if S.carries_versions:
                use_shared_entry(S, row, S.task_versions[row].received)
    task.pc = step.a if leaves else task.pc + 1
