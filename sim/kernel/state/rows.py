"""Task and call rows: taken from a free list, returned to it with a new generation; who is present at an instance; what
the control plane is told."""

from __future__ import annotations

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.core.compiled.keys import BRANCH
from sim.kernel.state.codes import DATA, FREE, GONE, NONE, SEVERED, SIGNAL_ENDED, UNTIMED
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import ask
from sim.kernel.state.lists import linked
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import PART

add_resident, remove_resident = linked("first_resident", "last_resident", "resident_next", "resident_previous")


@kernel()
def take(rows, table):
    """A row of a table: one that was given back, or the next that was never used."""
    row = rows.free
    if row >= 0:
        rows.free = table[row].next
    else:
        row = rows.length
        rows.length += 1
    rows.used += 1
    return row


@kernel()
def give_back(rows, table, row):
    table[row].next = rows.free
    rows.free = row
    rows.used -= 1


@kernel(i8, STATE, inline=True)
def new_task(S):
    """A task row with no links; the caller fills in the rest."""
    row = take(S.tasks, S.task)
    task = S.task[row]
    task.call = NONE
    task.awaits = NONE
    task.next = NONE
    task.previous = NONE
    task.child = NONE
    task.timed = UNTIMED
    task.parent = NONE
    task.first_branch = NONE
    task.join_open = 0
    task.holds_worker = 0
    task.operation = NONE
    return row


@kernel(void, STATE, i8, inline=True)
def free_task(S, row):
    S.task[row].generation += 1
    S.task[row].state = FREE
    give_back(S.tasks, S.task, row)


@kernel(void, STATE, i8)
def sever_later(S, row):
    """An attempt's connection is gone. Its caller learns it at once, or when it goes on."""
    S.task[row].connection = GONE
    if S.task[row].call != NONE:
        schedule(S, S.now, DATA, SEVERED, row, 0)


@kernel(i8, STATE, i8, i8, i8, inline=True)
def new_call(S, client, source, edge):
    """A call row of an instance, or of a source (`client` is -1), for which nobody waits yet; the caller fills in the
    rest."""
    row = take(S.calls, S.call)
    call = S.call[row]
    call.task = NONE
    call.ticket = NONE
    call.endpoint = NONE
    call.user = NONE
    call.held = 0
    call.client = client
    call.source = source
    call.edge = edge
    channels = S.source[source].channels if client == NONE else S.instance[client].channels
    call.channel = channels + S.edge[edge].channel
    return row


@kernel(void, STATE, i8, i8, inline=True)
def count_retry(S, row, retrying):
    """A call has a retry that is planned or under way (1), or none any more (0)."""
    call = S.call[row]
    if call.retrying != retrying:
        S.channel[call.channel].retrying += retrying - call.retrying
        call.retrying = retrying


@kernel(void, STATE, i8, inline=True)
def free_call(S, row):
    count_retry(S, row, 0)
    S.call[row].ticket = NONE
    S.call[row].generation += 1
    give_back(S.calls, S.call, row)


@kernel(void, STATE, i8, inline=True)
def move_in(S, row):
    """A task or branch becomes present at its instance."""
    add_resident(S.instance[S.task[row].instance], S.task, row)


@kernel(void, STATE, i8, inline=True)
def move_out(S, row):
    remove_resident(S.instance[S.task[row].instance], S.task, row)


@kernel(i8, STATE, i8)
def new_part(S, origin):
    """A task row at the same instance, for the same request."""
    row = new_task(S)
    task, of = S.task[row], S.task[origin]
    task.edge = NONE
    task.instance = of.instance
    task.client_instance = of.client_instance
    task.depth = of.depth
    task.measured = of.measured
    task.source = of.source
    task.index = of.index
    task.due = of.due
    task.fresh = of.fresh
    task.kept = of.kept
    ask(S, S.tracer, PART, row, origin)
    move_in(S, row)
    return row


@kernel(i8, STATE, i8)
def new_branch(S, parent):
    """A task row that runs beside `parent`, as a part of it."""
    row = new_part(S, parent)
    task, of = S.task[row], S.task[parent]
    task.visit = derive(of.visit, BRANCH)
    task.parent = parent
    task.sibling_previous = NONE
    task.sibling_next = of.first_branch
    if of.first_branch != NONE:
        S.task[of.first_branch].sibling_previous = row
    of.first_branch = row
    return row


@kernel(i8, STATE, i8)
def is_up(S, host):
    instance = S.instance[host]
    return 1 if instance.down == 0 and S.node[instance.node].down == 0 else 0


@kernel(i8, STATE, i8)
def deaths_of(S, host):
    """How often a process has died so far, by itself or with its host; sources (-1) do not."""
    return 0 if host == NONE else S.instance[host].deaths + S.instance[host].silent_deaths


@kernel(void, STATE, i8, i8, i8, i8, i8)
def note_for_control(S, kind, task, generation, operation, outcome):
    """Write a signal that the control plane need not read before the next one."""
    entry = S.outbox[S.outbox_length]
    S.outbox_length += 1
    entry.kind = kind
    entry.task = task
    entry.generation = generation
    entry.operation = operation
    entry.outcome = outcome


@kernel(void, STATE, i8, i8, i8, i8, i8)
def tell_control(S, kind, task, generation, operation, outcome):
    """Write a signal for the control plane, and return to it before the next event."""
    note_for_control(S, kind, task, generation, operation, outcome)
    S.unchecked = 0


@kernel(void, STATE, i8, i8)
def report(S, operation, outcome):
    """Tell the control plane that what it began under a number has ended."""
    tell_control(S, SIGNAL_ENDED, NONE, 0, operation, outcome)
