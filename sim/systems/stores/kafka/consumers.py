"""The Kafka consumer loop: poll, run the handler for each record in order, commit, and poll again (`KafkaConsumer`).

A consumer that does not poll within `max_poll_interval` leaves its group (`AbstractCoordinator.HeartbeatThread`). It
still processes the records it has polled but cannot commit them, so the next owner of its partitions repeats them.

On graceful shutdown, a consumer finishes its current record, commits its progress and leaves its group, even if its
process ends before the record does. With `on_sigterm: exit` it dies as in a crash.

Departures from Kafka: a busy consumer has always prefetched its next records, so on links with a bandwidth limit a poll
waits only for the bytes of the previous poll. A consumer learns of a new leader immediately.
"""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.rpc.call_completion import cancel_call
from sim.kernel.rpc.calls import start_call
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.rows import crash_count, is_instance_up
from sim.kernel.state.tables import STATE
from sim.kernel.transport.parcels import has_limited_path
from sim.systems.stores.environment import NEVER, is_running, next_event_version
from sim.systems.stores.kafka import groups, handlers, tables
from sim.systems.stores.kafka.environment import is_leader_reachable, message_delay, replica_node, schedule_event
from sim.systems.stores.kafka.records import (
    adjust_counts,
    drop_records_before,
    finish_record,
    release_record,
)
from sim.systems.stores.kafka.tables import AFTER, AUTO, BEFORE, BUSY, IDLE, KAFKA, OFF, WOKEN
from sim.systems.stores.kafka.transfers import send_records


@kernel(void, STATE, KAFKA, i8)
def deliver_next_record(S, K, u):
    """Start the handler for the next polled record of the consumer with index `u`."""
    member = K.member[u]
    member.call = handlers.new_handler_call(S, K, u, K.polled[member.slots + member.done])
    start_call(S, member.call)


@kernel(void, STATE, KAFKA, i8, i8)
def fetch_partition(S, K, u, c):
    """Add a partition's records, up to the high watermark, to the current poll of the consumer with index `u`."""
    member, cursor = K.member[u], K.cursor[c]
    high = K.partition[cursor.partition].high
    if cursor.position == NONE and cursor.fell_off == 0:
        return
    if not is_leader_reachable(S, K, cursor.partition, S.instance[member.instance].node):
        return
    if cursor.fell_off and member.skips:
        drop_records_before(S, K, c, high)
    cursor.fell_off, before = 0, member.count
    while cursor.position != NONE and K.record[cursor.position].offset < high and member.count < member.max_records:
        m = cursor.position
        K.polled[member.slots + member.count] = m
        member.count += 1
        S.message[m].calls += 1
        K.record[m].holder = u + 1
        cursor.position, cursor.read = S.message[m].next, K.record[m].offset + 1
    partition = K.partition[cursor.partition]
    here, there = replica_node(S, K, partition.serving), S.instance[member.instance].node
    size_bytes = (member.count - before) * K.topic[partition.topic].bytes
    if member.count > before and has_limited_path(S, here, there, NONE, member.instance, size_bytes):
        member.cargos += 1
        send_records(S, K, here, there, NONE, member.consumer, size_bytes, 0.0, tables.SUPPLIED, u, member.deaths)


@kernel(void, STATE, KAFKA, i8)
def fetch_records(S, K, u):
    """Fill a poll from the member's partitions in round-robin order, draining each before the next."""
    member = K.member[u]
    member.count = member.done = 0
    for _ in range(member.cursors):
        c = member.first
        groups.remove_cursor(member, K.cursor, c)
        groups.append_cursor(member, K.cursor, c)
        fetch_partition(S, K, u, c)
        if member.count == member.max_records:
            return


@kernel(f8, STATE, KAFKA, i8)
def commit_and_rejoin(S, K, u):
    """Commit offsets and rejoin the group if needed, before a fetch. Return the seconds for which this blocks."""
    member, blocked_s = K.member[u], 0.0
    if member.ghost:
        groups.replace_predecessor(S, K, u)
    if member.commit == AFTER and member.uncommitted:
        groups.commit_offsets(S, K, u)
        blocked_s = 0.0 if handlers.is_concurrent(K, u) else groups.coordinator_round_trip(S, K, u)
    elif member.commit == AUTO and member.commit_due <= S.now:
        groups.commit_offsets(S, K, u)
        member.commit_due += member.commit_interval * (1.0 + (S.now - member.commit_due) // member.commit_interval)
    if member.ghost == 0 and (member.told or member.listed == 0):
        groups.join_group(S, K, u)
    return blocked_s


@kernel(f8, KAFKA, i8)
def poll_deadline(K, u):
    """Return the time by which a member must poll again to keep its partitions.

    A static member does not leave the group: its heartbeats stop and its session expires.
    """
    member = K.member[u]
    return member.polled + member.max_poll + member.static * member.session


@kernel(void, STATE, KAFKA, i8)
def check_poll_deadline(S, K, u):
    """Remove a member from its group if it is still busy at its poll deadline; otherwise schedule the next check."""
    member = K.member[u]
    member.watched = 0
    if member.state != BUSY or member.listed == 0:
        return
    if poll_deadline(K, u) <= S.now:
        groups.remove_member(S, K, u, tables.SLOW)
    else:
        member.watched = 1
        schedule_event(S, K, poll_deadline(K, u), tables.OVERDUE, u, 0)


@kernel(void, STATE, KAFKA, i8)
def _stop_polling(S, K, u):
    """Let a concurrent member only finish its records. The deadline of its next poll applies."""
    member = K.member[u]
    if member.state != BUSY:
        member.state, member.polled = BUSY, S.now
        if member.watched == 0:
            check_poll_deadline(S, K, u)


@kernel(b1, STATE, KAFKA, i8)
def _poll_once(S, K, u):
    """Poll, start on the records, and return whether the consumer can poll again at once."""
    member = K.member[u]
    if handlers.must_drain(K, u):
        _stop_polling(S, K, u)
        return False
    if member.state == BUSY and member.commit_due <= S.now:
        member.commit_due = S.now  # the next interval begins with this commit (`maybeAutoCommitOffsetsAsync`)
    member.state = IDLE
    if not is_running(S, member.instance):
        return False
    blocked_s = commit_and_rejoin(S, K, u) if member.heard else 0.0
    if member.ghost or member.state != IDLE or (member.heard == 0 and member.commit != AUTO):
        return False
    earlier = member.cargos
    fetch_records(S, K, u)
    if member.count == 0:
        if member.commit == AUTO and member.uncommitted == 1 and member.commit_due > S.now:
            member.uncommitted = 2
            schedule_event(S, K, member.commit_due, tables.POLLED, u, 0)
        return False
    member.state, member.polled, member.uncommitted = BUSY, S.now, max(member.uncommitted, 1)
    member.owed = member.awaited = earlier
    if member.commit == BEFORE:
        groups.commit_offsets(S, K, u)
        blocked_s = groups.coordinator_round_trip(S, K, u)
    if member.watched == 0:
        check_poll_deadline(S, K, u)
    if blocked_s > 0.0:
        member.awaited += 1
        schedule_event(S, K, S.now + blocked_s, tables.RESUMED, u, member.deaths)
    if member.awaited > 0:
        return False
    if handlers.is_concurrent(K, u):
        return handlers.start_polled_records(S, K, u)
    deliver_next_record(S, K, u)
    return False


@kernel(void, STATE, KAFKA, i8)
def poll(S, K, u):
    """Start a consumer's poll, or re-evaluate its blocked poll after a change."""
    while _poll_once(S, K, u):
        pass


@kernel(void, STATE, KAFKA, i8)
def complete_waiting_fetch(S, K, c):
    """Complete the fetch that waits at a partition's leader, because new records are readable."""
    cursor = K.cursor[c]
    if cursor.owner == NONE or K.member[cursor.owner].state != IDLE:
        return
    member, partition = K.member[cursor.owner], K.partition[cursor.partition]
    here, there = replica_node(S, K, partition.serving), S.instance[member.instance].node
    time_s = message_delay(S, K, here, there, K.topic[partition.topic].bytes)
    if time_s < NEVER:
        member.state = WOKEN
        schedule_event(S, K, S.now + time_s, tables.POLLED, cursor.owner, 0)


@kernel(void, STATE, KAFKA, i8)
def stop_member(S, K, u):
    """Stop a member and abandon the unprocessed records of its poll."""
    member = K.member[u]
    if member.call != NONE:
        S.message[K.polled[member.slots + member.done]].calls -= 1
        cancel_call(S, member.call, 0)
        adjust_counts(S, K, member.group, 0, -1)
    handlers.cancel_running_records(S, K, u)
    for slot in range(member.slots + member.done, member.slots + member.count):
        handlers.abandon_record(S, K, u, K.polled[slot])
    member.state, member.call = OFF, NONE
    member.count = member.done = member.failures = 0


@kernel(void, STATE, KAFKA, i8)
def leave_group(S, K, u):
    """Stop a member, commit its offsets and leave the group (`KafkaConsumer.close`)."""
    member = K.member[u]
    stop_member(S, K, u)
    if member.heard and member.listed and member.ghost == 0:
        groups.commit_offsets(S, K, u)
        if member.static == 0:
            groups.remove_member(S, K, u, tables.LEFT)


@kernel(void, STATE, KAFKA, i8)
def continue_consuming(S, K, u):
    """Process the next record or start the next poll.

    A member that is shutting down still processes the records that it committed in advance.
    """
    member = K.member[u]
    if handlers.is_concurrent(K, u):
        may_start = member.closing == 0 or member.commit == BEFORE
        can_poll = may_start and handlers.start_polled_records(S, K, u)
        if member.running > 0 or member.awaited > 0:
            if can_poll:
                poll(S, K, u)
            return
    has_more = member.done < member.count
    if member.static and not has_more and member.polled + member.max_poll < S.now:
        groups.rewind_member_partitions(K, u)  # its heartbeat thread has reset its generation, so it cannot commit
    if member.closing and not (has_more and member.commit == BEFORE):
        leave_group(S, K, u)
    elif has_more:
        deliver_next_record(S, K, u)
    else:
        poll(S, K, u)


@kernel(void, STATE, KAFKA, i8)
def resume_consumer(S, K, u):
    K.member[u].awaited -= 1
    if K.member[u].awaited == 0:
        continue_consuming(S, K, u)


@kernel(void, STATE, KAFKA, i8)
def receive_prefetched(S, K, u):
    member = K.member[u]
    member.cargos -= 1
    if member.owed > 0:
        member.owed -= 1
        resume_consumer(S, K, u)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def _finish_concurrent_record(S, K, u, m, outcome):
    member, record = K.member[u], K.record[m]
    finish_record(S, K, m, outcome)
    if record.holder == u + 1:
        record.holder = 0
    if member.commit == AFTER and member.heard and K.cursor[record.cursor].owner == u:
        groups.commit_partition(S, K, u, record.cursor)
    member.uncommitted = max(member.uncommitted, 1)
    release_record(S, K, m)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def _end_concurrent_delivery(S, K, u, call_row, outcome):
    """Handle the end of one of a concurrent member's handlers. A failed record is retried immediately."""
    member, m, failures = K.member[u], -2 - S.call[call_row].ticket, K.handling[call_row].failures + 1
    handlers.remove_call(member, K.handling, call_row)
    member.running -= 1
    if outcome == OK or outcome == codes.TOO_DEEP or failures >= member.tries:
        _finish_concurrent_record(S, K, u, m, OK if outcome == OK else codes.ERROR)
    elif member.closing:
        handlers.abandon_record(S, K, u, m)
    else:
        handlers.start_record(S, K, u, m, failures)
        return
    if outcome == codes.TOO_DEEP:  # this call has failed as it started, and handlers do not call handlers
        member.awaited += 1
        schedule_event(S, K, S.now, tables.RESUMED, u, member.deaths)
    elif member.state == BUSY and member.awaited == 0:
        continue_consuming(S, K, u)
    elif member.state == IDLE and member.commit == AUTO and member.uncommitted == 1:
        poll(S, K, u)  # which schedules the next commit


@kernel(void, STATE, KAFKA, i8, i8)
def end_delivery(S, K, call_row, outcome):
    """Handle the end of a record's handler. A failed record is retried immediately and blocks those behind it."""
    m, u = -2 - S.call[call_row].ticket, handlers.member_of_call(S, call_row)
    member = K.member[u]
    handlers.end_handler(S, K, u, m, outcome)
    if handlers.is_concurrent(K, u):
        _end_concurrent_delivery(S, K, u, call_row, outcome)
        return
    member.call = NONE
    member.failures += 1
    if outcome == OK or outcome == codes.TOO_DEEP or member.failures >= member.tries:
        finish_record(S, K, m, OK if outcome == OK else codes.ERROR)
        release_record(S, K, m)
        member.done += 1
        member.failures = 0
    if outcome == OK:
        continue_consuming(S, K, u)
    else:  # a call may fail as it starts, and handlers do not call handlers
        member.awaited = 1
        schedule_event(S, K, S.now, tables.RESUMED, u, member.deaths)


@kernel(void, STATE, KAFKA, i8)
def begin_shutdown(S, K, u):
    member = K.member[u]
    if member.state != OFF:
        member.closing = 1
        if member.running > 0:
            _stop_polling(S, K, u)
        elif member.state != BUSY:
            leave_group(S, K, u)


@kernel(void, STATE, KAFKA, i8)
def handle_member_crash(S, K, u):
    """Reset a member whose process has died."""
    member = K.member[u]
    if member.closing and member.state != OFF and S.node[S.instance[member.instance].node].down == 0:
        leave_group(S, K, u)
    stop_member(S, K, u)
    member.deaths, member.ghost = crash_count(S, member.instance), member.listed
    member.closing = member.joined = member.uncommitted = member.cargos = member.owed = 0
    groups.rewind_member_partitions(K, u)


@kernel(void, STATE, KAFKA, i8)
def reconcile_member(S, K, u):
    """Update a consumer's group membership after a crash, restart, network partition or leader election. A new group
    coordinator restarts all sessions."""
    member, p = K.member[u], K.group[K.member[u].group].coordinator
    if member.deaths != crash_count(S, member.instance):
        handle_member_crash(S, K, u)
    if member.state == OFF and member.closing == 0 and is_instance_up(S, member.instance):
        member.state, member.commit_due = IDLE, S.now + member.commit_interval
    member.heard = is_running(S, member.instance) and is_leader_reachable(S, K, p, S.instance[member.instance].node)
    is_missed = member.listed == 1 and (member.ghost > 0 or member.heard == 0)
    is_missed = is_missed and is_leader_reachable(S, K, p, replica_node(S, K, K.partition[p].serving))
    if is_missed != (member.timed == 1):
        member.timed, member.stamp = is_missed, next_event_version(member.stamp)
        if is_missed:
            schedule_event(
                S, K, max(groups.last_heartbeat(S, K, u) + member.session, S.now), tables.EXPIRED, u, member.stamp
            )
    if member.state == IDLE:
        schedule_event(S, K, S.now, tables.POLLED, u, 0)
