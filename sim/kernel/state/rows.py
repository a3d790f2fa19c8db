"""Allocation of task and call rows, the list of tasks at each instance, and signals to the control plane."""

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.core.compiled.keys import BRANCH
from sim.kernel.state import payloads
from sim.kernel.state.codes import DATA, FREE, GONE, NONE, SEVERED, SIGNAL_ENDED, UNTIMED
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import PART
from sim.kernel.state.tracing import trace_if

add_resident, remove_resident = doubly_linked_list(
    "first_resident", "last_resident", "resident_next", "resident_previous"
)


@kernel()
def allocate_row(rows, table):
    """Return a row of a table, reusing a freed row if there is one."""
    row = rows.free
    if row >= 0:
        rows.free = table[row].next
    else:
        row = rows.length
        rows.length += 1
    rows.used += 1
    return row


@kernel()
def free_row(rows, table, row):
    table[row].next = rows.free
    rows.free = row
    rows.used -= 1


@kernel(i8, STATE, inline=True)
def new_task(S):
    """Allocate a task row with no links. The caller fills in the other fields."""
    row = allocate_row(S.tasks, S.task)
    task = S.task[row]
    task.call = NONE
    task.path = 0
    task.awaits = NONE
    task.next = NONE
    task.previous = NONE
    task.child = NONE
    task.timed = UNTIMED
    task.parent = NONE
    task.first_branch = NONE
    task.join_open = 0
    task.lacks_reply = 0
    task.holds_worker = 0
    task.operation = NONE
    if S.has_payloads:
        payloads.clear_payload(annex(S).task_payload[row], NONE)
    if S.carries_versions:
        S.task_versions[row].response = 0
    return row


@kernel(void, STATE, i8, inline=True)
def free_task(S, row):
    S.task[row].generation += 1
    S.task[row].state = FREE
    free_row(S.tasks, S.task, row)


@kernel(void, STATE, i8)
def schedule_disconnect(S, row):
    """Mark an attempt's connection as lost. Its caller is notified now, or when it resumes from a pause."""
    S.task[row].connection = GONE
    if S.task[row].call != NONE:
        schedule(S, S.now, DATA, SEVERED, row, 0)


@kernel(i8, STATE, i8, i8, i8, inline=True)
def new_call(S, client, source, edge):
    """Allocate a table row for a call made by an instance, or by a traffic class if `client` is -1. The caller fills in
    the other fields."""
    row = allocate_row(S.calls, S.call)
    call = S.call[row]
    call.task = NONE
    call.ticket = NONE
    call.message = NONE
    call.pinned = NONE
    if S.has_payloads:
        payloads.clear_payload(annex(S).call_payload[row], edge)
    call.endpoint = NONE
    call.user = NONE
    call.held = 0
    call.version = 0
    call.client = client
    call.source = source
    call.edge = edge
    channels = S.source[source].channels if client == NONE else S.instance[client].channels
    call.channel = channels + S.edge[edge].channel
    return row


@kernel(void, STATE, i8, i8, inline=True)
def count_retry(S, row, retrying):
    """Set whether a call has a scheduled or running retry (1 or 0), and update the count of active retries in its
    client's load balancer."""
    call = S.call[row]
    if call.retrying != retrying:
        S.channel[call.channel].retrying += retrying - call.retrying
        call.retrying = retrying


@kernel(void, STATE, i8, inline=True)
def forget_tried_servers(S, row):
    call = S.call[row]
    call.tried = 0
    while call.more_tried:
        entry = call.more_tried - 1
        call.more_tried = annex(S).tried_server[entry].next + 1
        free_row(S.tried_servers, annex(S).tried_server, entry)


@kernel(void, STATE, i8, inline=True)
def free_call(S, row):
    forget_tried_servers(S, row)
    count_retry(S, row, 0)
    S.call[row].ticket = NONE
    S.call[row].message = NONE
    S.call[row].generation += 1
    free_row(S.calls, S.call, row)


@kernel(b1, STATE, i8)
def opens_connection(S, row):
    """Return whether a task is the request that opens a long-lived connection."""
    task = S.task[row]
    if task.edge == NONE or task.source == NONE or not annex(S).is_carrier[task.edge]:
        return False
    return annex(S).client_class[task.source].is_long_lived != 0


@kernel(void, STATE, i8, inline=True)
def attach_to_instance(S, row):
    """Add a task or branch to its instance's list of resident tasks."""
    add_resident(S.instance[S.task[row].instance], S.task, row)
    if S.clients_unit and opens_connection(S, row):
        annex(S).slots[S.task[row].instance].opening += 1


@kernel(void, STATE, i8, inline=True)
def detach_from_instance(S, row):
    remove_resident(S.instance[S.task[row].instance], S.task, row)
    if S.clients_unit and opens_connection(S, row):
        annex(S).slots[S.task[row].instance].opening -= 1


@kernel(i8, STATE, i8)
def new_subtask(S, origin):
    """Allocate a task row on the same instance and for the same request as `origin`."""
    row = new_task(S)
    task, owner = S.task[row], S.task[origin]
    task.edge = NONE
    task.instance = owner.instance
    task.client_instance = owner.client_instance
    task.depth = owner.depth
    task.measured = owner.measured
    task.source = owner.source
    task.index = owner.index
    task.key = owner.key
    task.due = owner.due
    task.fresh = owner.fresh
    task.kept = owner.kept
    if S.has_payloads:
        payloads.pass_arguments(annex(S).task_payload[origin], annex(S).task_payload[row])
    if S.effects_unit:
        annex(S).task_context[row] = 0
    trace_if(S, owner.path, PART, row, origin)
    attach_to_instance(S, row)
    return row


@kernel(i8, STATE, i8)
def new_branch(S, parent):
    """Allocate a task row for a concurrent branch of `parent`."""
    row = new_subtask(S, parent)
    task, owner = S.task[row], S.task[parent]
    task.visit = derive(owner.visit, BRANCH)
    task.parent = parent
    if S.effects_unit:
        annex(S).task_context[row] = annex(S).task_context[parent]
    if S.carries_versions:
        S.task_versions[row].received = S.task_versions[parent].received
    task.sibling_previous = NONE
    task.sibling_next = owner.first_branch
    if owner.first_branch != NONE:
        S.task[owner.first_branch].sibling_previous = row
    owner.first_branch = row
    return row


@kernel(i8, STATE, i8)
def is_instance_up(S, host):
    instance = S.instance[host]
    return 1 if instance.down == 0 and S.node[instance.node].down == 0 else 0


@kernel(i8, STATE, i8)
def crash_count(S, host):
    """Return how often a process has crashed, alone or with its host; 0 for external clients (`host` is -1)."""
    return 0 if host == NONE else S.instance[host].deaths + S.instance[host].silent_deaths


@kernel(void, STATE, i8, i8, i8, i8, i8)
def queue_signal(S, kind, task, generation, operation, outcome):
    """Queue a notification for the Python control plane without interrupting the compiled kernel."""
    entry = S.outbox[S.outbox_length]
    S.outbox_length += 1
    entry.kind = kind
    entry.task = task
    entry.generation = generation
    entry.operation = operation
    entry.outcome = outcome


@kernel(void, STATE, i8, i8, i8, i8, i8)
def signal_control_plane(S, kind, task, generation, operation, outcome):
    """Queue a notification for the Python control plane, and make the compiled kernel return to it before the next
    event."""
    queue_signal(S, kind, task, generation, operation, outcome)
    S.unchecked = 0


@kernel(void, STATE, i8, i8)
def signal_operation_ended(S, operation, outcome):
    """Notify the Python control plane that an operation that it started, such as a probe or a disk write, has ended."""
    signal_control_plane(S, SIGNAL_ENDED, NONE, 0, operation, outcome)
