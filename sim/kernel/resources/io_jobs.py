"""I/O jobs: the time that a request or packet spends at a disk or a link, modelled like CPU work on a processor.

An I/O job has its own task row, which runs one burst. Its field `carries` names the row that waits for it (for the
control plane, the operation number). It holds no worker, has no edge and sends no response. If the waiting row is
cancelled or killed, the job still runs, and the generation check discards its result.

A large operation on a disk is split into blocks. Each joins the end of the queue when the previous one is done.
"""

import math

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.core.distributions import sample
from sim.kernel.resources.processors import start_burst, update_accounting
from sim.kernel.state.codes import (
    DATA,
    FLUSHED,
    IN_IO,
    IO_JOB_PC,
    LOG_PC,
    NONE,
    OK,
    QUEUE_PC,
    REPORT_PC,
    STEP,
    TRANSMITTED,
    WRITTEN,
)
from sim.kernel.state.events import schedule, wake_task
from sim.kernel.state.hooks import call_compiled_unit, call_replica_group_hook, distribution_data
from sim.kernel.state.rows import attach_to_instance, detach_from_instance, free_task, new_task, signal_operation_ended
from sim.kernel.state.tables import STATE, annex

ACCESS_SALT, FLUSH_SALT = np.uint64(1), np.uint64(2)
"""Salts that derive the keys of the access time and fsync time draws from an operation's key."""
BLOCK_BYTES, _MAX_BLOCKS = 2.0**20, 1 << 20
"""The size of the blocks of a disk operation. They are larger only if there would be more than this many."""


@kernel(i8, STATE, i8, i8, i8, i8, inline=True)
def _new_io_job(S, carried, generation, host, pc):
    row = new_task(S)
    io_job = S.task[row]
    io_job.carries = carried
    io_job.carries_generation = generation
    io_job.edge = NONE
    io_job.instance = host
    io_job.pc = pc
    update_accounting(S, host)
    S.instance[host].in_system += 1
    attach_to_instance(S, row)
    return row


@kernel(void, STATE, i8, i8, i8, i8, f8)
def start_io_job(S, carried, generation, host, pc, work):
    """Start a disk or link operation, modelled as `work` core-seconds on the device in instance row `host`. When it
    ends, execution continues at instruction `pc`."""
    row = _new_io_job(S, carried, generation, host, pc)
    start_burst(S, row, work)


@kernel(f8, STATE, i8, f8, i8, u8, i8)
def disk_time(S, node_row, size_bytes, sync, key, index):
    """Return the service time of an operation on a node's disk, in seconds."""
    node = S.node[node_row]
    work = size_bytes * node.disk_byte
    if size_bytes > 0.0 and node.disk_access != NONE:
        work += sample(S.distribution[node.disk_access], distribution_data(S), derive(key, ACCESS_SALT), index)
    if sync and node.disk_fsync != NONE:
        work += sample(S.distribution[node.disk_fsync], distribution_data(S), derive(key, FLUSH_SALT), index)
    return work


@kernel(void, STATE, i8, i8, i8, i8, f8, f8, f8)
def start_disk_job(S, carried, generation, node_row, pc, size_bytes, work, overlapping_s):
    """Start an operation that takes `work` seconds on an idle disk. If the disk has IOPS, other operations can overlap
    with `overlapping_s` of them."""
    node = S.node[node_row]
    row = _new_io_job(S, carried, generation, node.disk, pc)
    blocks = max(math.ceil(size_bytes / BLOCK_BYTES), 1)
    bytes_s, latency_s = size_bytes * node.disk_byte, 0.0
    if node.disk_operation > 0.0:
        occupied_s = max(bytes_s, blocks * node.disk_operation)
        latency_s = max(overlapping_s + bytes_s - occupied_s, 0.0)
        work, bytes_s = max(work - overlapping_s - bytes_s, 0.0) + occupied_s, occupied_s
    rest = annex(S).disk_job[row]
    blocks = min(blocks, _MAX_BLOCKS) if bytes_s > 0.0 else 1
    if blocks > 1 or latency_s > 0.0:
        rest.blocks, rest.block_work, rest.latency = blocks - 1, bytes_s / blocks, latency_s
        S.task[row].join_open = 1
        work -= rest.blocks * rest.block_work
    start_burst(S, row, work)


@kernel(f8, STATE, i8, i8, i8, i8, f8, i8, u8, i8)
def start_disk_operation(S, carried, generation, node_row, pc, size_bytes, sync, key, index):
    """Start a read or a write on a node's disk, and return the seconds that it would take if the disk were idle."""
    work, access_s = disk_time(S, node_row, size_bytes, sync, key, index), 0.0
    if S.node[node_row].disk_operation > 0.0:
        access_s = disk_time(S, node_row, size_bytes, 0, key, index) - size_bytes * S.node[node_row].disk_byte
    start_disk_job(S, carried, generation, node_row, pc, size_bytes, work, access_s)
    return work


@kernel(b1, STATE, i8)
def _continue_disk_job(S, row):
    """Start the next block of an operation, or its remaining latency. Return False if it is complete, or if the
    task that asked for it is gone."""
    io_job, rest = S.task[row], annex(S).disk_job[row]
    if io_job.pc == IO_JOB_PC and S.task[io_job.carries].generation != io_job.carries_generation:
        return False
    if rest.blocks > 0:
        rest.blocks -= 1
        start_burst(S, row, rest.block_work)
        return True
    if rest.latency > 0.0:
        io_job.state, io_job.join_open = IN_IO, 0
        schedule(S, S.now + rest.latency / S.instance[io_job.instance].speed, DATA, STEP, row, io_job.generation)
    return rest.latency > 0.0


@kernel(void, STATE, i8, inline=True)
def finish_io_job(S, row):
    """Finish a disk or link operation, and resume the request or packet that waits for it, if that still exists."""
    io_job = S.task[row]
    if io_job.join_open and _continue_disk_job(S, row):
        return
    update_accounting(S, io_job.instance)
    S.instance[io_job.instance].in_system -= 1
    detach_from_instance(S, row)
    if io_job.pc == REPORT_PC:
        signal_operation_ended(S, io_job.carries, OK)
    elif io_job.pc == LOG_PC:
        call_replica_group_hook(S, FLUSHED, io_job.carries, io_job.carries_generation)
    elif io_job.pc == QUEUE_PC:
        call_compiled_unit(S, S.queues, WRITTEN, io_job.carries, io_job.carries_generation)
    elif S.step[io_job.pc].a:
        call_compiled_unit(S, S.transport_unit, TRANSMITTED, io_job.carries, io_job.carries_generation)
    elif S.task[io_job.carries].generation == io_job.carries_generation:
        wake_task(S, io_job.carries)
    free_task(S, row)
