"""What must hold in the kernel's tables between any two events, whatever the scenario.

Written against docs/reference/semantics.md and the field comments of sim/kernel/state/tables.py, not against the
functions that keep them so. `broken` reads the tables and changes nothing.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterator

import numpy as np

from sim.engine.tables.lowered import KernelTables
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.kernel.state.codes import (
    ARRIVE,
    BOUND,
    DELIVER,
    EXPIRE,
    EXPIRED_IN_PAUSE,
    FLYING,
    HELD_BACK,
    IN_BEHAVIOUR,
    IN_CALL,
    IN_IO,
    IN_JOIN,
    NONE,
    OVERDUE,
    READY,
    REPLY,
    REPLYING,
    RETRY,
    SILENT,
    STEP,
    THINK,
    TIMED,
)
from sim.kernel.state.events import KIND_MASK, SEQUENCE_SHIFT
from sim.kernel.state.tables import ANNEXED, ATTEMPTS, CAPACITY, annex
from sim.model.balancing import POLICIES
from sim.model.balancing.policy import SPECIALIZED
from tests.validation.swarm import caches, channels, guards, instances, lines, wires
from tests.validation.swarm.snapshot import RESIDENT, Snapshot, chain, doubly_linked

EVENT_OF_STATE = {FLYING: DELIVER, HELD_BACK: DELIVER, REPLYING: REPLY, READY: STEP, IN_IO: STEP}
"""The one event that a row in this state waits for; the other states wait for another row."""
COUNTING_POLICIES = [name for name, policy in POLICIES.items() if "outstanding" in policy.server_state]


# Rows ----------------------------------------------------------------------------------------------------------------


def free_lists(t: Snapshot) -> Iterator[str]:
    """Every row ever used is either in use or in the free list, once."""
    free = chain(t.task.next, t.number("tasks.free"), t.task.count)
    is_free = {row for row in range(t.task.count) if not t.used[row]}
    if len(free) != len(set(free)) or set(free) != is_free:
        yield f"task free list: holds {sorted(free)}, free are {sorted(is_free)}"
    if t.number("tasks.used") != t.task.count - len(is_free):
        yield f"tasks.used: {t.number('tasks.used')}, in use are {t.task.count - len(is_free)}"
    walked = chain(t.call.next, t.number("calls.free"), t.call.count)
    if len(walked) != len(set(walked)):
        yield "call free list: a circle"
    if t.number("calls.used") != t.call.count - len(t.free_calls):
        yield f"calls.used: {t.number('calls.used')}, not in the free list are {t.call.count - len(t.free_calls)}"


def untouched_rows(t: Snapshot) -> Iterator[str]:
    """Row -1 (which wraps around to a table's last) and the row behind those in use hold nothing."""
    behind = {name: getattr(t, name).count for name in ("task", "call", "packet", "connection", "pool")}
    named = ("instance", "node", "edge", "timer", "source", "service", "channel", "stat", "step", "link", "transport")
    for name in (*behind, *named):
        table = (annex(t.state) if name in ANNEXED else t.state)[name]
        for row in {CAPACITY[name] - 1, behind.get(name, CAPACITY[name] - 1)}:
            if any(np.asarray(table[row : row + 1]).tobytes()):
                yield f"{name} row {row}: was written to, and belongs to nobody"


def links_of_calls(t: Snapshot) -> Iterator[str]:
    """A call and its attempts' tasks name each other; so do a call and the task that waits for it."""
    for row in t.task.where(lambda row: t.used[row]):
        call = t.task.call[row]
        if call != NONE and not (t.is_call(call) and row in t.attempts(call)):
            yield f"task {row}: belongs to call {call}, which does not know it"
        if call != NONE and not t.is_root(row):
            yield f"task {row}: a branch that belongs to call {call}"
        if t.task.state[row] == IN_CALL:
            awaits = t.task.awaits[row]
            if not (t.is_call(awaits) and t.call.task[awaits] == row):
                yield f"task {row}: waits for call {awaits}, which does not know it"
    for row in t.call.where(t.is_call):
        attempts, caller = t.attempts(row), t.call.task[row]
        if len(attempts) > 1 and not t.is_hedged(row):
            yield f"call {row}: waits for {attempts} at once"
        for task in attempts:
            if not (t.is_task(task) and t.task.call[task] == row):
                yield f"call {row}: its attempt is task {task}, which does not know it"
        if caller != NONE and not (
            t.is_task(caller) and t.task.state[caller] == IN_CALL and t.task.awaits[caller] == row
        ):
            yield f"call {row}: made by task {caller}, which does not wait for it"


def branches(t: Snapshot) -> Iterator[str]:
    """A parent's branches are linked to it, as many as its join still expects."""
    listed: set[int] = set()
    for row in t.task.where(lambda row: t.used[row]):
        if t.task.state[row] not in RESIDENT:
            continue
        rows = chain(t.task.sibling_next, t.task.first_branch[row], t.task.count)
        listed |= set(rows)
        for branch in rows:
            if not (t.is_task(branch) and t.task.parent[branch] == row and t.task.edge[branch] == NONE):
                yield f"task {row}: lists {branch} as its branch, which is none"
        for before, branch in zip([NONE, *rows], rows, strict=False):
            if t.task.sibling_previous[branch] != before:
                yield f"task {branch}: its left sibling is {before}, not {t.task.sibling_previous[branch]}"
        if t.task.state[row] == IN_JOIN:
            if t.task.join_open[row] != len(rows):
                yield f"task {row}: joins {len(rows)} branches, join_open says {t.task.join_open[row]}"
            if not 1 <= t.task.join_needed[row] <= len(rows):
                yield f"task {row}: needs {t.task.join_needed[row]} of {len(rows)} branches: decided, but not resumed"
        elif rows and not (  # a behaviour may end while it has operations; they go with the task's next step
            t.task.state[row] in (IN_BEHAVIOUR, READY) and all(t.task.operation[branch] != NONE for branch in rows)
        ):
            yield f"task {row}: has branches outside a parallel"
    for row in t.task.where(lambda row: t.used[row] and not t.is_root(row)):
        if t.task.parent[row] != NONE and row not in listed:
            yield f"task {row}: a branch that its parent {t.task.parent[row]} does not list"


# Events --------------------------------------------------------------------------------------------------------------


def heaps(t: Snapshot) -> Iterator[str]:
    """Both heaps are heaps, nothing in them is past; what is due at once is due now, in order."""
    for name, rows in (("heap", t.heap), ("armed", t.armed)):
        keys = list(zip(rows.time, rows.order, strict=True))
        for child in range(1, rows.count):
            if keys[(child - 1) // 4] > keys[child]:
                yield f"{name}: entry {child} comes before its parent"
        if rows.count and not t.now <= keys[0][0]:
            yield f"{name}: begins with {keys[0][0]}, and it is {t.now}"
        if any(not math.isfinite(time) for time in rows.time):
            yield f"{name}: holds a time that is not finite"
    if t.ready.order != sorted(t.ready.order):
        yield "ready: not in order"
    if any(time != t.now for time in t.ready.time):
        yield f"ready: holds what is not due at {t.now}"
    orders = [*t.heap.order, *t.armed.order, *t.ready.order]
    if len({order >> SEQUENCE_SHIFT for order in orders}) != len(orders):
        yield "two events have one sequence number"


def _has_met_dead_host(t: Snapshot, row: int) -> bool:
    resend = annex(t.state)["resend"][row]
    return resend["tries"] > 0 and resend["generation"] == t.task.generation[row]


def events_of_rows(t: Snapshot) -> Iterator[str]:
    """Each row has exactly the event that its state waits for; so have calls between two attempts, and timers."""
    pending: Counter[tuple[int, int]] = Counter()
    timers: Counter[int] = Counter()
    on_the_wire = wires.messages(t)
    for rows in (t.heap, t.ready):
        for order, slot, generation in zip(rows.order, rows.slot, rows.generation, strict=True):
            kind = order & KIND_MASK
            if kind == EXPIRE:
                timers[slot] += 1
            elif t.is_current(kind, slot, generation):
                pending[kind, slot] += 1
    for kind, slot, generation in zip(t.held.kind, t.held.slot, t.held.generation, strict=True):
        if t.is_current(kind, slot, generation):
            pending[kind, slot] += 1
    for row in t.task.where(lambda row: t.used[row]):
        for kind in (DELIVER, REPLY, STEP):
            due = int(EVENT_OF_STATE.get(t.task.state[row]) == kind)
            if kind != STEP and due:
                due -= on_the_wire[row]
            if kind == DELIVER and t.task.state[row] == SILENT and _has_met_dead_host(t, row):
                due = min(pending[kind, row], 1)  # its timer, unless a later try has arrived and was killed
            if kind == STEP and t.task.state[row] == IN_IO:
                due -= t.on_errand[row] + t.unconfirmed[row]
            if pending[kind, row] != due:
                yield f"task {row} in state {t.task.state[row]}: {pending[kind, row]} events of kind {kind}, not {due}"
    for row in t.call.where(t.is_call):
        due = 0 if t.attempts(row) else caches.retries_due(t, row)
        waits = annex(t.state)["waiter"]["since"][row] > 0.0  # in line, for a time or until its turn comes
        if pending[RETRY, row] not in ({0, 1} if waits else {due, 1} if t.is_hedged(row) else {due}):
            yield f"call {row}: {pending[RETRY, row]} retries pending, not {due}"
    for row in range(t.timer.count):
        if timers[row] != t.timer.armed[row]:
            yield f"timer {row}: {timers[row]} events pending, armed says {t.timer.armed[row]}"


def held(t: Snapshot) -> Iterator[str]:
    """Events are kept back for paused processes only, and none of theirs happens; pauses are counted."""
    if t.number("paused") != sum(t.instance.paused) + sum(t.node.paused):
        yield f"paused: {t.number('paused')}, in force are {sum(t.instance.paused) + sum(t.node.paused)}"
    for kind, slot, generation in zip(t.held.kind, t.held.slot, t.held.generation, strict=True):
        host = t.process_of(kind, slot, generation)
        if host != NONE and not t.is_paused(host):
            yield f"an event of kind {kind} of row {slot} is kept back, and instance {host} is not paused"
    overdue = Counter(slot for kind, slot in zip(t.held.kind, t.held.slot, strict=True) if kind == OVERDUE)
    for row in t.task.where(
        lambda row: t.used[row] and t.task.timed[row] == EXPIRED_IN_PAUSE and t.task.call[row] != NONE
    ):
        pending = sum(
            order & KIND_MASK == OVERDUE and slot == row for order, slot in zip(t.heap.order, t.heap.slot, strict=True)
        )
        if overdue[row] + pending != 1:
            yield f"task {row}: its timeout struck, and {overdue[row] + pending} events know of it"


def timers(t: Snapshot) -> Iterator[str]:
    """Lists of attempts in order of deadline; the heap knows of a time no later than the first."""
    due = {
        slot: time
        for time, order, slot in zip(t.heap.time, t.heap.order, t.heap.slot, strict=True)
        if order & KIND_MASK == EXPIRE
    }
    listed: list[int] = []
    for timer in range(t.timer.count):
        rows = chain(t.task.timer_next, t.timer.head[timer], t.task.count)
        listed += rows
        yield from doubly_linked(f"timer {timer}", rows, t.task.timer_previous, t.timer.tail[timer])
        deadlines = [t.task.deadline[row] for row in rows]
        if deadlines != sorted(deadlines):
            yield f"timer {timer}: deadlines are not in order"
        if rows and not t.now <= due.get(timer, -1.0) <= deadlines[0]:
            yield f"timer {timer}: first deadline {deadlines[0]}, its event comes at {due.get(timer)}"
        for row in rows:
            if not t.is_task(row) or t.task.call[row] == NONE or t.timer_of(row) != timer:
                yield f"timer {timer}: holds task {row}, which nobody waits for with it"
    timed = t.task.where(lambda row: t.used[row] and t.task.timed[row] == 1)
    if sorted(listed) != timed:
        yield f"timers: hold {sorted(listed)}, timed are {timed}"


def alarms(t: Snapshot) -> Iterator[str]:
    """No attempt outlasts its call's deadline: those whose own timeout comes later, or never, stand among the armed."""
    armed = {entry - ATTEMPTS: place for place, entry in enumerate(t.armed.instance) if entry >= ATTEMPTS}
    bound = t.task.where(lambda row: t.used[row] and t.task.timed[row] == BOUND)
    if sorted(armed) != bound:
        yield f"alarms: armed are {sorted(armed)}, bound are {bound}"
    for row in armed:
        alarm_s, due_s = t.armed.time[armed[row]], t.call.due[t.task.call[row]]
        is_timely = (
            alarm_s <= min(due_s, t.task.deadline[row]) if t.edge.read_timeout[t.task.edge[row]] else alarm_s == due_s
        )
        if t.alarm_position[row] != armed[row] or not is_timely:
            yield f"alarm of {row}: stands at {armed[row]}, for {t.armed.time[armed[row]]}"
    for row in t.call.where(lambda row: t.is_call(row) and bool(t.attempts(row))):
        for attempt in t.attempts(row):
            ends_s = t.task.deadline[attempt] if t.task.timed[attempt] == TIMED else math.inf
            if t.call.due[row] < ends_s and t.task.timed[attempt] not in (BOUND, EXPIRED_IN_PAUSE):
                yield f"call {row}: its attempt may outlast its deadline, {t.call.due[row]}"
        caller = t.call.task[row]
        if caller != NONE and t.call.due[row] > t.task.due[caller]:
            yield f"call {row}: ends at {t.call.due[row]}, and the request at {t.task.due[caller]}"


# The whole -----------------------------------------------------------------------------------------------------------


def in_flight(t: Snapshot) -> Iterator[str]:
    roots = t.call.where(lambda row: t.is_call(row) and t.call.task[row] == NONE and t.call.ticket[row] == NONE)
    if t.number("in_flight") != len(roots):
        yield f"in_flight: {t.number('in_flight')}, calls of sources are {len(roots)}"
    asked = {(t.call.source[row], t.call.index[row]) for row in roots}
    free = {*chain(t.origin.next, t.number("origins.free"), t.origin.count)}
    caused = t.origin.where(lambda row: row not in free and (t.origin.source[row], t.origin.index[row]) not in asked)
    measured = sum(t.call.measured[row] for row in roots) + sum(t.origin.measured[row] for row in caused)
    if t.number("cohort_open") != measured:
        yield f"cohort_open: {t.number('cohort_open')}, measured are {measured} requests that are not done"


def policy_class(t: Snapshot, row: int) -> type:
    """Return the class that runs a row of the policy table. A specialized one has other records."""
    name = t.tables.policies[row]
    faster = SPECIALIZED.get(name)
    return (
        faster
        if faster and compiled_hook_addresses(faster)["pick"] == t.state["policy"]["pick"][row]
        else POLICIES[name]
    )


def outstanding(t: Snapshot) -> Iterator[str]:
    """Balancers that count their outstanding attempts have them right."""
    sent: Counter[tuple[int, int]] = Counter()
    for call in t.call.where(t.is_call):
        for row in t.attempts(call):
            channel = t.state["channel"][t.call.channel[call]]
            is_movable = channel["pools"] != NONE and t.pool.shared[channel["pools"]]
            went = t.task.instance[row] - t.state["service"]["first_instance"][channel["service"]]
            sent[t.call.channel[call], t.task.picked[row] if is_movable else went] += 1
    for call in t.call.where(t.is_call):
        if t.call.waits_at[call]:  # a retry at the same server stays assigned to it during its back-off
            sent[t.call.channel[call], t.call.waits_at[call] - 1] += 1
    for channel, row in enumerate(t.state["channel"]):
        words, client = int(row["words"]), int(row["client"])
        if words == 0:
            return
        if client == 0 or t.tables.policies[int(row["policy"])] not in COUNTING_POLICIES:
            continue
        kind = policy_class(t, int(row["policy"])).server_type()
        known = t.state["arena"][int(row["servers"]) : client + words].view(kind)["outstanding"].tolist()
        for endpoint, count in enumerate(known):
            if count != sent[channel, endpoint]:
                yield f"channel {channel}: counts {count} attempts at {endpoint}, out are {sent[channel, endpoint]}"


def budgets(t: Snapshot) -> Iterator[str]:
    """What retry budgets go by: attempts under way, and calls whose retry is planned or under way."""
    active: Counter[int] = Counter()
    retrying: Counter[int] = Counter()
    for call in t.call.where(t.is_call):
        channel, sent, out = t.call.channel[call], t.call.attempt[call], len(t.attempts(call))
        active[channel] += out
        retrying[channel] += t.call.retrying[call] if t.is_hedged(call) else sent > 1 or (sent == 1 and not out)
    for channel, row in enumerate(t.state["channel"]):
        if row["words"] == 0:
            return
        if (row["active"], row["retrying"]) != (active[channel], retrying[channel]):
            counted = f"counts {row['active']} attempts and {row['retrying']} retries"
            yield f"channel {channel}: {counted}, there are {active[channel]} and {retrying[channel]}"


def users(t: Snapshot) -> Iterator[str]:
    """A closed user either thinks or waits for an answer; an open source has at most one next arrival."""
    busy = Counter(t.call.user[row] for row in t.call.where(lambda row: t.is_call(row) and t.call.task[row] == NONE))
    events = Counter((order & KIND_MASK, slot) for order, slot in zip(t.heap.order, t.heap.slot, strict=True))
    events += Counter((order & KIND_MASK, slot) for order, slot in zip(t.ready.order, t.ready.slot, strict=True))
    for source in range(len(t.tables.model.sources)):
        row = t.state["source"][source]
        if events[ARRIVE, source] > (row["users"] == 0):
            yield f"source {source}: {events[ARRIVE, source]} arrivals pending"
        for user in range(int(row["first_user"]), int(row["first_user"]) + int(row["users"])):
            if busy[user] + events[THINK, user] != 1:
                yield f"user {user}: {busy[user]} requests under way, {events[THINK, user]} to come"


CHECKS: tuple[Callable[[Snapshot], Iterator[str]], ...] = (
    free_lists,
    untouched_rows,
    links_of_calls,
    branches,
    heaps,
    events_of_rows,
    held,
    timers,
    alarms,
    *caches.CHECKS,
    *instances.CHECKS,
    *wires.CHECKS,
    *channels.CHECKS,
    *lines.CHECKS,
    *guards.CHECKS,
    in_flight,
    outstanding,
    budgets,
    users,
)


def broken(tables: KernelTables) -> list[str]:
    """A sentence for each thing that does not hold."""
    snapshot = Snapshot(tables)
    return [f"{check.__name__}: {sentence}" for check in CHECKS for sentence in check(snapshot)]
