"""Kafka consumer groups: membership, partition assignment and rebalancing.

The `range` protocol is eager: in a rebalance, every member gives up all its partitions at its next poll, and no
partition is assigned until the last member has done so (`ConsumerCoordinator.onJoinPrepare`;
`GroupMetadataManager.maybeCompleteJoinPhase`). With `cooperative`, members keep reading. They give up only the
partitions that move, and a second rebalance hands those over (KIP-429). With `consumer`, the broker assigns the
partitions, and each one moves as soon as its old and new owners have been notified (KIP-848). Members learn of a
rebalance through their heartbeats, and act when they poll.

A member that dies stays in its group until its session expires, and a classic rebalance waits for it. Its successor is
a new member, unless membership is static (KIP-345).

Differences from Kafka: a group reads one topic; heartbeats are not simulated, but assumed to arrive wherever messages
can; a member's messages reach its coordinator instantly.
"""

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import CONTROL_MESSAGE_BYTES, NEVER, next_event_version
from sim.systems.stores.kafka import tables
from sim.systems.stores.kafka.environment import message_delay, record_in_journal, replica_node, schedule_event
from sim.systems.stores.kafka.records import drop_records_before
from sim.systems.stores.kafka.tables import AUTO, BY_BROKER, COOPERATIVE, IDLE, KAFKA, RANGE

INITIAL_DELAY_S = 3.0
"""Kafka's `group.initial.rebalance.delay.ms`, in seconds: how long the first member of an empty group waits for other
members. The wait repeats if any have joined."""
append_cursor, remove_cursor = doubly_linked_list("first", "last", "after", "before")

# Partitions of a member -----------------------------------------------------------------------------------------------


@kernel(void, KAFKA, i8)
def rewind_to_committed_offset(K, c):
    """Reset a consumer group's position in one partition to the committed offset. Without one, `reset` applies."""
    K.cursor[c].position = K.cursor[c].head
    K.cursor[c].read = 0
    if K.cursor[c].has_no_offset:
        K.cursor[c].fell_off = 1


@kernel(void, KAFKA, i8)
def rewind_member_partitions(K, u):
    c = K.member[u].first
    while c != NONE:
        rewind_to_committed_offset(K, c)
        c = K.cursor[c].after


@kernel(void, KAFKA, i8, i8)
def set_owner(K, c, u):
    """Make consumer `u` the owner of a partition within its group, or leave the partition unowned if `u` is NONE."""
    cursor = K.cursor[c]
    if cursor.owner != NONE:
        remove_cursor(K.member[cursor.owner], K.cursor, c)
        K.member[cursor.owner].cursors -= 1
    cursor.owner = u
    rewind_to_committed_offset(K, c)
    if u != NONE:
        append_cursor(K.member[u], K.cursor, c)
        K.member[u].cursors += 1


@kernel(void, STATE, KAFKA, i8, i8)
def commit_partition(S, K, u, c):
    """Commit what a member has polled from a partition, but only up to the first record that it has not finished."""
    offset, m = K.cursor[c].read, K.cursor[c].head
    if K.member[u].most_running > 1 and K.member[u].commit != tables.BEFORE:
        while m != NONE and K.record[m].offset < offset and K.record[m].holder != u + 1:
            m = S.message[m].next
        offset = offset if m == NONE else min(offset, K.record[m].offset)
    drop_records_before(S, K, c, offset)


@kernel(void, STATE, KAFKA, i8)
def commit_offsets(S, K, u):
    """Commit the polled offsets of the partitions that a member still owns."""
    K.member[u].uncommitted = 0
    c = K.member[u].first
    while c != NONE and K.member[u].commit != tables.MANUAL:
        commit_partition(S, K, u, c)
        c = K.cursor[c].after


# Assignors ------------------------------------------------------------------------------------------------------------


@kernel(i8, KAFKA, i8)
def count_members(K, g):
    group, listed = K.group[g], 0
    for u in range(group.first_member, group.first_member + group.members):
        listed += K.member[u].listed
        K.member[u].share = 0
    return listed


@kernel(void, KAFKA, i8, i8)
def assign_round_robin(K, g, most):
    """Assign free partitions in turn to members with fewer than `most` (`AbstractStickyAssignor.assignRoundRobin`)."""
    group, turn = K.group[g], 0
    for c in range(group.first_cursor, group.first_cursor + K.topic[group.topic].partitions):
        for _ in range(group.members if K.cursor[c].target == NONE else 0):
            u, turn = group.first_member + turn, (turn + 1) % group.members
            if K.member[u].listed and K.member[u].share < most:
                K.member[u].share += 1
                K.cursor[c].target = u
                break


@kernel(void, KAFKA, i8)
def assign_partitions(K, g):
    """Set each partition's `target` member, spreading the partitions evenly.

    `range` assigns in member order (`RangeAssignor`); the other assignors move as few partitions as possible.
    """
    group, listed = K.group[g], count_members(K, g)
    partitions = K.topic[group.topic].partitions
    each, more = partitions // max(listed, 1), partitions % max(listed, 1)
    for c in range(group.first_cursor, group.first_cursor + partitions):
        u, K.cursor[c].target = K.cursor[c].target, NONE
        if group.assignor != RANGE and u != NONE and K.member[u].listed and K.member[u].share < each + min(more, 1):
            more -= K.member[u].share == each
            K.member[u].share += 1
            K.cursor[c].target = u
    if group.assignor == COOPERATIVE:
        assign_round_robin(K, g, each)
        assign_round_robin(K, g, each + 1)
        return
    c = group.first_cursor
    for u in range(group.first_member, group.first_member + group.members):
        member = K.member[u]
        while member.listed and member.share < each + min(more, 1):
            while K.cursor[c].target != NONE:
                c += 1
            more -= member.share == each
            member.share += 1
            K.cursor[c].target = u


# Rebalances -----------------------------------------------------------------------------------------------------------


@kernel(f8, STATE, KAFKA, i8)
def last_heartbeat(S, K, u):
    member = K.member[u]
    return member.beat + np.floor((S.now - member.beat) / member.heartbeat) * member.heartbeat


@kernel(void, STATE, KAFKA, i8)
def schedule_rebalance_notice(S, K, u):
    """Schedule a member to learn of a rebalance at its next heartbeat."""
    member = K.member[u]
    schedule_event(
        S, K, max(last_heartbeat(S, K, u) + member.heartbeat, S.now), tables.TOLD, u, K.group[member.group].stamp
    )


@kernel(void, STATE, KAFKA, i8, i8)
def receive_rebalance_notice(S, K, u, stamp):
    member, group = K.member[u], K.group[K.member[u].group]
    if member.listed and not member.joined and (group.assignor == BY_BROKER or stamp == group.stamp):
        member.told = 1
        schedule_event(S, K, S.now, tables.POLLED, u, 0)


@kernel(f8, STATE, KAFKA, i8)
def coordinator_round_trip(S, K, u):
    """Return the round-trip time between a member and its group coordinator, in seconds."""
    here = S.instance[K.member[u].instance].node
    there = replica_node(S, K, K.partition[K.group[K.member[u].group].coordinator].serving)
    time_s = message_delay(S, K, here, there, CONTROL_MESSAGE_BYTES) + message_delay(
        S, K, there, here, CONTROL_MESSAGE_BYTES
    )
    return time_s if time_s < NEVER else 0.0


@kernel(void, STATE, KAFKA, i8)
def complete_rebalance(S, K, g):
    """End a classic rebalance, if all members have joined."""
    group = K.group[g]
    for u in range(group.first_member, group.first_member + group.members):
        if K.member[u].listed and not K.member[u].joined:
            return
    if group.gathering == 0 or S.now < group.not_before:
        return
    group.gathering, group.stamp = 0, next_event_version(group.stamp)
    assign_partitions(K, g)
    for c in range(group.first_cursor, group.first_cursor + K.topic[group.topic].partitions):
        cursor = K.cursor[c]
        if cursor.owner == NONE:
            set_owner(K, c, cursor.target)
        elif cursor.owner != cursor.target:
            K.member[cursor.owner].told = 1
    for u in range(group.first_member, group.first_member + group.members):
        member = K.member[u]
        if member.listed:
            member.joined, member.beat = 0, S.now
            member.commit_due = S.now + member.commit_interval  # `ConsumerCoordinator.onJoinComplete`
            member.uncommitted = min(member.uncommitted, 1)
            member.state = tables.WOKEN if member.state == IDLE else member.state
            schedule_event(
                S, K, S.now + 2.0 * coordinator_round_trip(S, K, u), tables.POLLED, u, 0
            )  # JoinGroup, SyncGroup
    record_in_journal(S, K, tables.REBALANCED, g, count_members(K, g))


@kernel(void, STATE, KAFKA, i8)
def rebalance(S, K, g):
    """Start or continue a rebalance after the membership of a group has changed."""
    group = K.group[g]
    if group.gathering == 0:
        group.rebalances += 1
        record_in_journal(S, K, tables.REBALANCING, g, 0)
        for u in range(group.first_member, group.first_member + group.members):
            if K.member[u].listed:
                schedule_rebalance_notice(S, K, u)
    if group.assignor == BY_BROKER:
        assign_partitions(K, g)
    else:
        group.gathering = 1
        complete_rebalance(S, K, g)


@kernel(void, STATE, KAFKA, i8, i8)
def remove_member(S, K, u, reason):
    """Remove a consumer from its group and release its partitions. If a restarted process is waiting to take its place,
    that process replaces it."""
    member = K.member[u]
    while member.first != NONE:
        set_owner(K, member.first, NONE)
    member.listed = member.ghost == 2
    member.joined = member.listed and K.group[member.group].assignor != BY_BROKER
    member.ghost = member.told = member.timed = 0
    member.stamp = next_event_version(member.stamp)
    record_in_journal(S, K, reason, member.group, member.instance)
    rebalance(S, K, member.group)


@kernel(void, STATE, KAFKA, i8)
def revoke_partitions(S, K, u):
    """Commit a member's offsets and release the partitions that it must give up."""
    member, assignor = K.member[u], K.group[K.member[u].group].assignor
    if member.commit == AUTO:
        commit_offsets(S, K, u)
    c = member.first
    while c != NONE:
        cursor, given_up, c = K.cursor[c], c, K.cursor[c].after
        if assignor == RANGE or cursor.target != u:
            set_owner(K, given_up, NONE)
            if assignor == BY_BROKER and cursor.target != NONE:
                schedule_rebalance_notice(S, K, cursor.target)


@kernel(void, STATE, KAFKA, i8)
def extend_initial_delay(S, K, u):
    """Extend a group's initial rebalance delay for a new member (`tryCompleteInitialRebalanceElseSchedule`)."""
    g = K.member[u].group
    group = K.group[g]
    if count_members(K, g) == 0:
        group.opened, delays = S.now, 1.0
    elif S.now < group.not_before:
        delays = 2.0 + (S.now - group.opened) // INITIAL_DELAY_S
    else:
        return
    group.not_before = group.opened + min(delays * INITIAL_DELAY_S, max(K.member[u].max_poll, INITIAL_DELAY_S))
    schedule_event(S, K, max(group.not_before, S.now), tables.GATHERED, g, 0)


@kernel(void, STATE, KAFKA, i8)
def join_group(S, K, u):
    """Join or rejoin the group when a polling member is not in it or has learned of a rebalance."""
    member, g = K.member[u], K.member[u].group
    group, is_new = K.group[g], member.listed == 0
    revoke_partitions(S, K, u)
    if group.assignor != BY_BROKER and is_new:
        extend_initial_delay(S, K, u)
    member.listed, member.told, member.joined = 1, 0, group.assignor != BY_BROKER
    if is_new:
        member.beat = S.now
    if is_new or group.assignor != BY_BROKER:
        rebalance(S, K, g)
    if group.assignor == BY_BROKER:
        for c in range(group.first_cursor, group.first_cursor + K.topic[group.topic].partitions):
            if K.cursor[c].target == u and K.cursor[c].owner == NONE:
                set_owner(K, c, u)


@kernel(void, STATE, KAFKA, i8)
def replace_predecessor(S, K, u):
    """Handle a restarted process that joins while its predecessor is still a group member."""
    member = K.member[u]
    if member.static:
        member.ghost, member.timed, member.stamp = 0, 0, next_event_version(member.stamp)
        group = K.group[member.group]
        member.told = member.told or group.gathering or group.assignor == BY_BROKER
    elif member.ghost == 1:
        member.ghost = 2
        if K.group[member.group].assignor != BY_BROKER:
            rebalance(S, K, member.group)


@kernel(i8, STATE, KAFKA, i8, i8, i8)
def commit_offset(S, K, c, instance, offset):
    """Commit one partition for a process. Return the round trip in ns, or -1 if it is not the owner or is cut off."""
    u = K.cursor[c].owner
    if u == NONE or K.member[u].instance != instance or K.member[u].ghost or K.member[u].heard == 0:
        return NONE
    if K.cursor[c].has_no_offset:
        K.cursor[c].has_no_offset = K.cursor[c].fell_off = 0
    drop_records_before(S, K, c, offset)
    return int(1e9 * coordinator_round_trip(S, K, u))
