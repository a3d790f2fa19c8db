"""The kinds of step in a request handler. Each file has one kind's model class, its scenario syntax, its translation
into kernel instructions, and the kernel function that runs it.

To add a kind, add a file, an entry in KINDS, and a branch in `run_task`, the kernel's dispatcher.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.resources.io_jobs import finish_io_job
from sim.kernel.rpc.servers import end_task
from sim.kernel.state import path_codes
from sim.kernel.state.effect_tables import RUN_STEP
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import trace_event
from sim.model.forms import STEP_FORMS
from sim.model.steps import (  # noqa: F401 — registers its kinds
    batch,
    behaviour,
    body,
    by_region,
    cached,
    cached_block,
    call,
    choose,
    cpu,
    crash,
    disk,
    enqueue,
    fail,
    guard,
    hooked,
    io,
    items,
    leads,
    lock,
    mutex,
    parallel,
    process,
    protected_cache,
    publish,
    purge,
    read_model,
    repeat,
    replicate,
    select,
    send,
    transaction,
)
from sim.model.steps.effects.base import CODE as _EFFECT_CODE
from sim.model.steps.hooked import HookedStep, register
from sim.model.steps.program import END_CODE, IO_JOB_CODE, JUMP_CODE, KINDS, StepProgramBuilder, lower_step  # noqa: F401 (re-exported)

__all__ = ["KINDS", "STEP_FORMS", "HookedStep", "lower_step", "register", "run_task"]

KINDS |= {
    cpu.Cpu: cpu,
    io.Io: io,
    io.IoRemainder: io,
    disk.DiskOperation: disk,
    call.Call: call,
    process.StatementCall: call,
    cached.Cached: cached,
    protected_cache.ProtectedCached: protected_cache,
    batch.Batching: batch,
    parallel.Parallel: parallel,
    choose.Choose: choose,
    repeat.Repeat: repeat,
    fail.Fail: fail,
    body.BodyTransfer: body,
    crash.Crash: crash,
    purge.Purge: purge,
    read_model.ReadModel: read_model,
    behaviour.Behaviour: behaviour,
    process.RunProcess: process,
    lock.Lock: lock,
    mutex.Mutex: mutex,
    transaction.Transaction: transaction,
    transaction.TransactionSession: transaction,
    guard.Guard: guard,
    leads.Leads: leads,
    replicate.Replicate: replicate,
    hooked.Hooked: hooked,
    enqueue.Enqueue: enqueue,
    publish.SendOff: publish,
    send.Send: send,
}


@kernel(void, STATE, i8, inline=True)
def run_task(S, row):
    """Run a task's steps until it waits or ends."""
    while True:
        trace_event(S, path_codes.STEP_BEGINS, row, 0)
        step = S.step[S.task[row].pc]
        kind = step.kind
        if kind == cpu.CODE:
            cpu.run_cpu_step(S, row)
            return
        if kind == END_CODE:
            end_task(S, row, step.a)
            return
        if kind == call.CODE:
            call.run_call_step(S, row)
            return
        if kind == io.CODE:
            io.run_io_step(S, row)
            return
        if kind == parallel.CODE:
            parallel.run_parallel_step(S, row)
            return
        if kind == behaviour.CODE:
            behaviour.run_behaviour_step(S, row)
            return
        if kind == disk.CODE:
            disk.run_disk_step(S, row)
            return
        if kind == IO_JOB_CODE:
            finish_io_job(S, row)
            return
        if kind == replicate.CODE:
            replicate.run_replicate_step(S, row)
            return
        if kind == enqueue.CODE:
            enqueue.run_enqueue_step(S, row)
            return
        if kind == send.CODE:
            send.start_send_step(S, row)
            return
        if kind == hooked.CODE:
            if hooked.run_custom_step(S, row):
                return
        elif kind == JUMP_CODE:
            S.task[row].pc = step.a
        elif kind == choose.CODE:
            choose.run_choose_step(S, row)
        elif kind == repeat.CODE:
            repeat.start_loop(S, row)
        elif kind == repeat.LOOP_END_CODE:
            repeat.end_iteration(S, row)
        elif kind == fail.CODE:
            fail.run_fail_step(S, row)
        elif kind == publish.CODE:
            if publish.run_async_publish_step(S, row):
                return
        elif kind == cached.CODE:
            cached.run_cache_branch_step(S, row)
        elif kind == _EFFECT_CODE:
            if call_by_address(S.effects_unit, address_of(S), row, np.uint64(0), 0, 0.0, RUN_STEP):
                return
        elif kind == hooked.CONTROL_CODE:
            if call_by_address(step.hook, address_of(S), row, np.uint64(0), 0, 0.0, 0):
                return
        elif kind == batch.CODE and batch.run_batch_step(S, row):
            return
