"""The effect log: append entries, and find those of one request.

Each task has a *context*: the entry of the innermost transaction, key, saga or coordinator around it. Branches and
calls inherit it. A negative context marks the call that carries the commit of that entry to a store.
"""

import numpy as np

from sim.core.compiled.addresses import make_array_accessor, prefetch
from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.effect_tables import LOG_ENTRY, OPEN
from sim.kernel.state.events import schedule, wake_task
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.rows import attach_to_instance, crash_count, is_instance_up, new_task
from sim.kernel.state.tables import CAPACITY, STATE, annex
from sim.kernel.state.traces import DETACHED

BUCKET_MASK = CAPACITY["effect_bucket"] - 1
SPARE_ENTRIES = 1 << 13
"""The log is enlarged when fewer entries than this are free."""
PREFETCH_ENTRIES = 32
"""How far ahead the log, which is larger than the CPU's caches, is prefetched."""
CONTINUES, WAITS = 0, 1
"""The results of an instruction."""

entries_at = make_array_accessor(LOG_ENTRY)


@kernel()
def log_of(S):
    return entries_at(S.effects.address, S.effects.capacity)


@kernel(i8, i8, i8, inline=True)
def owner_of(source, measured):
    """Combine a client group with the measured flag, which keeps probes apart from requests of the same number."""
    return 2 * (source + 1) + measured


@kernel(i8, i8, i8, inline=True)
def bucket_of(owner, index):
    return (int(index) + 65537 * int(owner)) & BUCKET_MASK


@kernel(i8, STATE, i8, i8, i8, inline=True)
def next_match(S, e, owner, index):
    log = log_of(S)
    while e != 0 and (log[e].index != index or log[e].owner != owner):
        e = log[e].previous
    return e


@kernel(i8, STATE, i8, i8, inline=True)
def newest_entry(S, owner, index):
    """Return the newest entry of a request, or 0."""
    return next_match(S, annex(S).effect_bucket[bucket_of(owner, index)], owner, index)


@kernel(i8, STATE, i8)
def newest_of_task(S, row):
    task = S.task[row]
    return newest_entry(S, owner_of(task.source, task.measured), task.index)


@kernel(i8, STATE, i8, inline=True)
def item_of_task(S, row):
    return annex(S).task_payload[row].item if S.has_payloads else 0


@kernel(i8, STATE, i8, inline=True)
def older_entry(S, e):
    """Return the entry of the same request before `e`, or 0."""
    entry = log_of(S)[e]
    return next_match(S, entry.previous, entry.owner, entry.index)


@kernel(i8, STATE, i8, i8, i8, i8, inline=True)
def append(S, owner, index, kind, subject):
    """Append an entry and return its number. The kernel stops before the next event if the log must be enlarged."""
    e, bucket = min(S.effects.length, S.effects.capacity - 1), bucket_of(owner, index)
    S.effects.length += 1
    if e + SPARE_ENTRIES >= S.effects.capacity:
        S.effect_log_full, S.unchecked = 1, 0
    prefetch(log_of(S), e + PREFETCH_ENTRIES)
    entry = log_of(S)[e]
    entry.time, entry.ended, entry.state = S.now, np.inf, OPEN
    entry.owner, entry.index, entry.kind, entry.subject = owner, index, kind, subject
    entry.instance = entry.task = NONE
    entry.previous = entry.context = entry.next = entry.epoch = entry.position = entry.item = entry.path = 0
    if S.effects.length < S.effects.capacity:  # an overflow is reported when the kernel stops
        entry.previous = annex(S).effect_bucket[bucket]
        annex(S).effect_bucket[bucket] = e
    return e


@kernel(void, STATE, i8, i8, inline=True)
def assign_task(S, e, row):
    entry, task = log_of(S)[e], S.task[row]
    entry.task, entry.generation, entry.depth = row, task.generation, task.depth
    entry.key = task.key
    entry.instance, entry.crashes = task.instance, crash_count(S, task.instance) & 0xFFFF


@kernel(i8, STATE, i8, i8, i8)
def append_for_task(S, row, kind, subject):
    task = S.task[row]
    e = append(S, owner_of(task.source, task.measured), task.index, kind, subject)
    log_of(S)[e].context = abs(annex(S).task_context[row])
    log_of(S)[e].item = item_of_task(S, row)
    assign_task(S, e, row)
    return e


@kernel(i8, STATE, i8, i8, i8)
def enter_block(S, row, kind, block):
    """Append an entry and make it the task's context."""
    e = append_for_task(S, row, kind, block)
    annex(S).task_context[row] = e
    return e


@kernel(void, STATE, i8)
def leave_block(S, row):
    annex(S).task_context[row] = log_of(S)[abs(annex(S).task_context[row])].context


@kernel(b1, STATE, i8)
def is_handler(S, row):
    """Return whether a task row works for a request, and is not free, a load report or an I/O job."""
    task = S.task[row]
    is_io_job = codes.IO_JOB_PC <= task.pc <= codes.QUEUE_PC or S.instance[task.instance].service == NONE
    return task.state not in (codes.FREE, codes.SILENT, codes.REPORTING) and not is_io_job


@kernel(b1, STATE, i8, i8)
def is_running(S, row, generation):
    if row == NONE or S.task[row].generation != generation:
        return False
    return S.task[row].state != codes.REPLYING and S.task[row].state != codes.SILENT


@kernel(b1, STATE, i8)
def has_crashed_since(S, e):
    entry = log_of(S)[e]
    return crash_count(S, entry.instance) & 0xFFFF != entry.crashes


@kernel(i8, STATE, i8, f8)
def sleep(S, row, seconds):
    S.task[row].state = codes.IN_IO
    schedule(S, S.now + seconds, codes.DATA, codes.STEP, row, S.task[row].generation)
    return WAITS


@kernel(b1, STATE, i8)
def takes_work(S, host):
    return is_instance_up(S, host) and not is_paused(S, host) and not S.instance[host].closed


@kernel(i8, STATE, i8, i8)
def live_instance(S, service_row, first):
    """Return a running instance of a service, searching from the ordinal `first`; -1 if there is none."""
    service = S.service[service_row]
    for number in range(service.instance_count):
        host = service.first_instance + (first + number) % service.instance_count
        if takes_work(S, host):
            return host
    return NONE


@kernel(void, STATE, i8, i8)
def work_for(S, row, e):
    """Let a background task work for the request of an entry, or for none if `e` is 0, with new random numbers."""
    task, entry = S.task[row], log_of(S)[e]
    task.source, task.measured, task.index = entry.owner // 2 - 1, entry.owner % 2, entry.index
    task.key = entry.key
    if S.has_payloads:
        annex(S).task_payload[row].item = entry.item
    task.kept = derive(derive(S.lookup_key, np.uint64(entry.owner)), np.uint64(entry.index))
    item = entry.item
    while item != 0:
        task.kept = derive(task.kept, np.uint64(log_of(S)[item].position))
        item = log_of(S)[item].item
    task.fresh = derive(task.kept, np.float64(S.now).view(np.uint64))
    task.depth, task.visit = max(entry.depth, 1), 0


@kernel(i8, STATE, i8, i8, i8)
def start_background_task(S, host, e, pc):
    """Start a task that has no caller, worker or deadline. It dies with its process."""
    row = new_task(S)
    task = S.task[row]
    task.edge = task.client_instance = NONE
    task.instance, task.pc, task.due = host, pc, np.inf
    work_for(S, row, e)
    annex(S).task_context[row] = e
    call_compiled_unit(S, S.tracer, DETACHED, row, NONE)
    attach_to_instance(S, row)
    wake_task(S, row)
    return row
