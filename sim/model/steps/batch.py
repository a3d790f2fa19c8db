"""Batches at a server: the last step of every endpoint of a service that has `batch`.

An instance runs one batch at a time. A batch starts when the previous one has ended, and either `size` requests wait or
the oldest has waited for `wait`. All its requests end together.

The CPU work belongs to a separate task, the *batcher*, so that cancelling a request does not end its batch. The
requests stay in their instance's list of resident tasks, where the batcher finds them by their program row.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.core.distributions import Constant, Distribution
from sim.core.parameters import Settings, required_setting, setting
from sim.core.tuning import BATCH_SIZE
from sim.kernel.resources.processors import start_burst
from sim.kernel.state import path_codes, traces
from sim.kernel.state.codes import DATA, IN_IO, NONE, STEP
from sim.kernel.state.events import schedule, wake_task
from sim.kernel.state.rows import new_subtask
from sim.kernel.state.tables import STATE
from sim.model.steps.cpu import Cpu
from sim.model.steps.draws import sample_step_distribution
from sim.model.steps.io import Io
from sim.model.steps.program import END_CODE, StepProgramBuilder
from sim.model.steps.step import DemandCollector, LatencyModel, Step

MAX_BATCH_SIZE = 100_000


@dataclass(frozen=True, slots=True)
class Batching(Step, Settings):
    """A step in which a request waits for a batch of its instance, and then for the end of that batch."""

    size: int = required_setting(
        "integer",
        "the maximum number of requests in a batch",
        at_least=1,
        at_most=MAX_BATCH_SIZE,
        example="32",
        tuning=BATCH_SIZE,
    )
    takes: Distribution = required_setting("distribution", "the CPU time of a batch, whatever its size", example="10ms")
    wait_s: float = setting(
        "duration", "how long the oldest request waits for the batch to fill", 0.0, at_least=0.0, example="10ms"
    )
    each_s: float = setting(
        "duration", "the additional CPU time for each request in the batch", 0.0, at_least=0.0, example="0.3ms"
    )

    has_unmeasured_limit = True

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat("batches are counted as full; smaller batches need more CPU time per request")
        to.add_cpu(self.takes, reached / self.size)
        if self.each_s:
            to.add_cpu(Constant(self.each_s), reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        filling = [Io(Constant(self.wait_s))] if self.wait_s and self.size > 1 else []
        item = [Cpu(Constant(self.each_s))] if self.each_s else []
        return at.sequence_time([*filling, Cpu(self.takes), *item])


CODE = 21
JOIN, QUEUED, RUNNING, COLLECT, FINISH = range(5)
"""Operand `a` of the step's rows. A request runs JOIN, and then waits at QUEUED and at RUNNING. The batcher runs
COLLECT and FINISH."""


def lower(step: Batching, program: StepProgramBuilder, path: str, level: int) -> None:
    """Emit the rows of a request and of the batcher.

    Operand `b` is the size of a batch, and `d` the batcher's first row. `x` is `wait` in COLLECT and `each` in FINISH.
    """
    join = program.emit(CODE, a=JOIN, b=step.size)
    program.emit(CODE, a=QUEUED)
    program.emit(CODE, a=RUNNING)

    def batcher() -> None:
        takes = program.names.distribution(step.takes)
        collect = program.emit(CODE, path, a=COLLECT, b=step.size, x=step.wait_s, distribution=takes)
        program.emit(CODE, a=FINISH, d=collect, x=step.each_s)
        program.emit(END_CODE, a=1)
        program.rows[join]["d"] = collect

    program.defer(batcher)


@kernel(i8, STATE, i8, i8)
def next_request_in_phase(S, row, phase):
    """Return the first resident task from `row` on that is QUEUED for a batch or RUNNING in one, or -1."""
    while row != NONE:
        if S.task[row].state == IN_IO and S.step[S.task[row].pc].kind == CODE and S.step[S.task[row].pc].a == phase:
            break
        row = S.task[row].resident_next
    return row


@kernel(void, STATE, i8, i8)
def start_batcher(S, request, pc):
    """Start the task that collects and runs the next batch of a queued request's instance."""
    row = new_subtask(S, request)
    S.task[row].visit = S.task[request].visit
    S.task[row].pc = pc
    S.instance[S.task[row].instance].batcher = row + 1
    wake_task(S, row)


@kernel(void, STATE, i8)
def join_batch(S, row):
    """Queue a request for a batch, and wake the batcher if the batch may now be full."""
    task = S.task[row]
    step, batcher = S.step[task.pc], S.instance[task.instance].batcher - 1
    task.pc += 1
    task.state = IN_IO
    task.finish = S.now
    traces.trace_event(S, traces.WAITS, row, 0)
    if batcher == NONE:
        start_batcher(S, row, step.d)
    elif S.task[batcher].state == IN_IO:
        S.task[batcher].join_open += 1  # too high if a request was cancelled; the batcher counts again
        if S.task[batcher].join_open >= step.b:
            S.task[batcher].generation += 1  # invalidates its timer
            wake_task(S, batcher)


@kernel(void, STATE, i8)
def collect_batch(S, row):
    """Start a batch if it is full or due, and otherwise wait until it is due. `join_open` counts its requests."""
    batcher = S.task[row]
    step, first = S.step[batcher.pc], S.instance[batcher.instance].first_resident
    count, oldest_s, request = 0, np.inf, next_request_in_phase(S, first, QUEUED)
    while request != NONE and count < step.b:
        count, oldest_s = count + 1, min(oldest_s, S.task[request].finish)
        request = next_request_in_phase(S, S.task[request].resident_next, QUEUED)
    batcher.join_open = count
    if count == 0:  # all were cancelled
        batcher.pc += 1
        wake_task(S, row)
    elif count < step.b and S.now < oldest_s + step.x:
        batcher.state = IN_IO
        schedule(S, oldest_s + step.x, DATA, STEP, row, batcher.generation)
    else:
        work = sample_step_distribution(S, row) + count * S.step[batcher.pc + 1].x
        request = first
        for _ in range(count):
            request = next_request_in_phase(S, request, QUEUED)
            S.task[request].pc += 1
            traces.trace_event(S, traces.GOES_ON, request, 0)
            S.task[request].finish = work
            traces.trace_event(S, path_codes.BURST_BEGINS, request, 0)
        batcher.pc += 1
        start_burst(S, row, work)


@kernel(void, STATE, i8)
def finish_batch(S, row):
    """Resume the requests of the batch that has ended, and start the next batcher if other requests are queued."""
    batcher = S.task[row]
    instance = S.instance[batcher.instance]
    request = instance.first_resident
    for _ in range(batcher.join_open):
        request = next_request_in_phase(S, request, RUNNING)
        if request != NONE:
            S.task[request].pc += 1
            wake_task(S, request)
    instance.batcher = 0
    request = next_request_in_phase(S, instance.first_resident, QUEUED)
    if request != NONE:
        start_batcher(S, request, S.step[batcher.pc].d)
    batcher.pc += 1


@kernel(b1, STATE, i8)
def run_batch_step(S, row):
    """Run a row of a request or of the batcher, and return whether the task now waits."""
    phase = S.step[S.task[row].pc].a
    if phase == JOIN:
        join_batch(S, row)
    elif phase == COLLECT:
        collect_batch(S, row)
    else:
        finish_batch(S, row)
    return phase != FINISH
