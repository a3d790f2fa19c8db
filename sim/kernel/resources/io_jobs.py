"""Errands: what a task or a packet waits for elsewhere, in a queue that processors serve: a disk's, a link's.

An errand is a task row of its own that runs one burst and names the row that it `carries` (of the control plane's, the
number that it waits for). It holds no worker, answers
nobody and has no edge. What is cancelled or killed is gone by its generation; the errand is not recalled.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.core.distributions import sample
from sim.kernel.resources.processors import settle, start_burst
from sim.kernel.state.codes import FLUSHED, LOG_PC, NONE, OK, QUEUE_PC, REPORT_PC, TRANSMITTED, WRITTEN
from sim.kernel.state.events import wake
from sim.kernel.state.hooks import ask, ask_log, data_of
from sim.kernel.state.rows import free_task, move_in, move_out, new_task, report
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import PART

ACCESS, FLUSH = np.uint64(1), np.uint64(2)
"""Salts by which an operation's key is derived into those of the two draws."""


@kernel(void, STATE, i8, i8, i8, i8, f8)
def occupy(S, carried, generation, host, pc, work):
    """Send an errand of so many core-seconds to the instance row `host`; at its end it runs row `pc`."""
    row = new_task(S)
    errand = S.task[row]
    errand.carries = carried
    errand.carries_generation = generation
    errand.edge = NONE
    errand.instance = host
    errand.pc = pc
    ask(S, S.tracer, PART, row, NONE)
    settle(S, host)
    S.instance[host].in_system += 1
    move_in(S, row)
    start_burst(S, row, work)


@kernel(f8, STATE, i8, f8, i8, u8, i8)
def disk_time(S, node_row, size_bytes, sync, key, index):
    """Seconds that an operation takes the disk of a node."""
    node = S.node[node_row]
    work = size_bytes * node.disk_byte
    if size_bytes > 0.0 and node.disk_access != NONE:
        work += sample(S.distribution[node.disk_access], data_of(S), derive(key, ACCESS), index)
    if sync and node.disk_fsync != NONE:
        work += sample(S.distribution[node.disk_fsync], data_of(S), derive(key, FLUSH), index)
    return work


@kernel(void, STATE, i8, inline=True)
def come_back(S, row):
    """An errand is done: what it carries goes on, if it still is there."""
    errand = S.task[row]
    settle(S, errand.instance)
    S.instance[errand.instance].in_system -= 1
    move_out(S, row)
    if errand.pc == REPORT_PC:
        report(S, errand.carries, OK)
    elif errand.pc == LOG_PC:
        ask_log(S, FLUSHED, errand.carries, errand.carries_generation)
    elif errand.pc == QUEUE_PC:
        ask(S, S.queues, WRITTEN, errand.carries, errand.carries_generation)
    elif S.step[errand.pc].a:
        ask(S, S.wire, TRANSMITTED, errand.carries, errand.carries_generation)
    elif S.task[errand.carries].generation == errand.carries_generation:
        wake(S, errand.carries)
    free_task(S, row)
