"""The Kafka controller quorum: broker liveness and partition leader election.

Follows Kafka 4.0, `ReplicationControlManager.java` and `PartitionChangeBuilder.java`. A broker is fenced after
`session_timeout` without heartbeats, or immediately on controlled shutdown. It leaves the in-sync replica set (ISR)
unless it is the last member. The first unfenced ISR member leads; if there is none, any other replica leads with
`unclean_election`, or the partition has no leader. Records that the new leader lacks are lost. Preferred leaders are
restored every 5 min. A restarted broker cannot register until its old session has expired. An isolated broker receives
no updates and continues to act as leader.

Since 4.1, a replica whose removal leaves fewer than `min_insync` in the ISR stays eligible, because the high watermark
cannot advance (KIP-966, `maybePopulateTargetElr`). It leads if the ISR is empty, unless it has crashed. The last leader
is re-elected after a crash only if no replica is eligible (`canElectLastKnownLeader`).

A process crash keeps the log in the page cache. A host crash keeps only the flushed records.

Since 4.0, the controller checks for expired sessions eight times per session timeout (`QuorumController`,
`maybeFenceStaleBrokerPeriodNs`). A new active controller restarts all sessions (`ClusterControlManager.activate`).

Departures from Kafka: the first controller that reaches a majority wins in the first round; its decisions take no time.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.resources.io_jobs import disk_time
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import crash_count
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import NEVER, are_mutually_reachable, is_running, next_event_version
from sim.systems.stores.kafka import log, tables
from sim.systems.stores.kafka.buffer import fail_all_blocked_sends
from sim.systems.stores.kafka.consumers import reconcile_member
from sim.systems.stores.kafka.environment import draw_uniform, record_in_journal, schedule_after_work, schedule_event
from sim.systems.stores.kafka.producers import reconcile_producer, revert_unacknowledged
from sim.systems.stores.kafka.records import drop_expired, drop_records_from
from sim.systems.stores.kafka.tables import KAFKA, STALLED

CONTROLLERS = 3
ELECTION_S = 2.0
"""Seconds without an active controller before a new one is elected (`controller.quorum.fetch.timeout.ms`)."""
HEARTBEAT_S, HEARTBEAT_SHARE = 2.0, 2.0 / 9.0
"""Broker heartbeat interval (`broker.heartbeat.interval.ms`), and its assumed maximum share of the session timeout."""
BALANCE_S = 300.0
"""Seconds between preferred leader elections (`leader.imbalance.check.interval.seconds`)."""


@kernel(b1, STATE, KAFKA, i8)
def has_majority(S, K, one):
    votes = 0
    for other in range(K.first_controller, K.first_controller + CONTROLLERS):
        votes += is_running(S, other) and are_mutually_reachable(S, S.instance[one].node, S.instance[other].node)
    return is_running(S, one) and 2 * votes > CONTROLLERS


@kernel(i8, STATE, KAFKA)
def election_winner(S, K):
    """Return the controller that would win an election, or the last winner if none reaches a majority."""
    for one in range(K.first_controller, K.first_controller + CONTROLLERS):
        if has_majority(S, K, one):
            return one
    return K.controller


@kernel(i8, STATE, KAFKA)
def active_controller(S, K):
    """Return the node of the active controller, or -1 if there is none. Schedule an election if one is needed."""
    is_active = has_majority(S, K, K.controller)
    is_missed = not is_active and election_winner(S, K) != K.controller
    if is_missed != (K.voting == 1):
        K.voting, K.stamp = is_missed, next_event_version(K.stamp)
        if is_missed:
            schedule_event(S, K, S.now + ELECTION_S, tables.VOTED, 0, K.stamp)
    return S.instance[K.controller].node if is_active else NONE


# Leaders --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8, i8)
def set_leader(S, K, p, r):
    if K.partition[p].leader != r:
        K.partition[p].leader = r
        if p < K.connections_each:
            record_in_journal(S, K, tables.ELECTED, p, NONE if r == NONE else K.broker[K.replica[r].broker].instance)


@kernel(void, STATE, KAFKA, i8)
def elect_partition_leader(S, K, p):
    """Elect a new leader, if possible, for a partition whose leader is fenced or missing."""
    partition = K.partition[p]
    if partition.leader != NONE and K.broker[K.replica[partition.leader].broker].fenced == 0:
        return
    by_eligible = False
    for r in range(partition.first_replica, partition.first_replica + partition.replicas * partition.deserted):
        by_eligible = by_eligible or K.replica[r].eligible == 1
    clean = unclean = NONE
    for r in range(partition.first_replica + partition.replicas - 1, partition.first_replica - 1, -1):
        if K.broker[K.replica[r].broker].fenced == 0:
            clean, unclean = r if (K.replica[r].eligible if by_eligible else K.replica[r].in_sync) else clean, r
    chosen = unclean if clean == NONE and K.topic[partition.topic].unclean else clean
    if chosen != NONE and (partition.deserted or clean == NONE):
        for r in range(partition.first_replica, partition.first_replica + partition.replicas):
            log.set_in_sync(S, K, r, r == chosen)
            K.replica[r].eligible &= r != chosen and clean != NONE
        partition.deserted = 0
    set_leader(S, K, p, chosen)


@kernel(void, STATE, KAFKA, i8, i8)
def truncate_log(S, K, p, end):
    """Truncate a partition's log to offset `end` and report the lost records."""
    partition, topic = K.partition[p], K.topic[K.partition[p].topic]
    lost = partition.end - end - revert_unacknowledged(S, K, p, end)
    for g in range(topic.first_group, topic.first_group + topic.groups):
        drop_records_from(S, K, log.group_cursor_row(K, g, p), end)
    partition.end, partition.high = end, min(partition.high, end)
    if lost > 0:
        record_in_journal(S, K, tables.LOST, p, lost)


@kernel(void, STATE, KAFKA, i8)
def become_leader(S, K, p):
    """Make the elected replica the acting leader of its partition. Its log becomes authoritative, and requests at the
    old leader stall."""
    partition = K.partition[p]
    while partition.first != NONE:
        K.batch[partition.first].state = tables.IN_WORK
        log.remove_waiting(partition, K.batch, partition.first)
    partition.serving = partition.leader
    end = K.replica[partition.serving].end
    if end < partition.end:
        truncate_log(S, K, p, end)
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        replica = K.replica[r]
        replica.end = replica.coming = min(replica.end, end)
        replica.flushed, replica.known = min(replica.flushed, end), min(replica.end, partition.high)
        replica.state, replica.stamp = STALLED, next_event_version(replica.stamp)
        replica.caught_up = replica.answered = S.now if replica.in_sync else -NEVER
    K.replica[partition.serving].leads = 1


@kernel(void, STATE, KAFKA, i8)
def reconcile_partition(S, K, p):
    """Tell the brokers that can reach the controller who leads the partition, and restart stalled followers."""
    partition = K.partition[p]
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        if K.broker[K.replica[r].broker].in_touch:
            if r != partition.leader:
                K.replica[r].leads = 0
            elif K.replica[r].leads == 0 or partition.serving != r:
                become_leader(S, K, p)
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        log.reconcile_follower(S, K, r)
    log.advance_high_watermark(S, K, p)


# Brokers --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8)
def fence_broker(S, K, b):
    """Fence a broker and elect new leaders for its partitions immediately, before a restarted process can register."""
    K.broker[b].fenced = 1
    for r in range(K.replicas):
        if K.replica[r].broker == b:
            partition = K.partition[K.replica[r].partition]
            if partition.in_sync > 1:
                log.set_in_sync(S, K, r, 0)
            elif K.has_eligible and K.replica[r].in_sync and partition.deserted == 0:
                partition.deserted = K.replica[r].eligible = 1
            elect_partition_leader(S, K, K.replica[r].partition)


@kernel(void, STATE, KAFKA, i8)
def mark_broker_flushed(S, K, b):
    """Mark all records of a broker as flushed from the page cache to disk."""
    for r in range(K.replicas):
        if K.replica[r].broker == b:
            K.replica[r].flushed = K.replica[r].end


@kernel(void, STATE, KAFKA, i8)
def begin_flush(S, K, b):
    """Start a broker's periodic flush to disk. The flush costs only one disk access and an fsync, because the time to
    write the bytes was charged when they arrived."""
    node = S.instance[K.broker[b].instance].node
    if S.node[node].disk == NONE:
        mark_broker_flushed(S, K, b)
    elif S.node[node].down == 0:
        K.draws += 1
        schedule_after_work(S, K, S.node[node].disk, disk_time(S, node, 1.0, 1, K.key, K.draws), tables.FLUSHED, b, 0)
    schedule_event(S, K, S.now + K.flush, tables.FLUSHING, b, 0)


@kernel(void, STATE, KAFKA, i8)
def handle_broker_crash(S, K, b):
    """Reset a broker whose process has died. If its host died too, unflushed records are lost."""
    broker = K.broker[b]
    host_deaths = S.instance[broker.instance].silent_deaths
    for r in range(K.replicas):
        replica = K.replica[r]
        if replica.broker == b:
            replica.leads, replica.state, replica.stamp = 0, STALLED, next_event_version(replica.stamp)
            replica.end = replica.flushed if host_deaths != broker.host_deaths else replica.end
    broker.deaths, broker.host_deaths = crash_count(S, broker.instance), host_deaths
    broker.crashed |= broker.leaving == 0
    broker.unregistered, broker.leaving = broker.fenced == 0, 0


@kernel(void, STATE, KAFKA, i8, i8)
def reconcile_broker(S, K, b, controller):
    """Update a broker's session, which expires while its heartbeats do not reach the node `controller`."""
    broker = K.broker[b]
    if broker.deaths != crash_count(S, broker.instance):
        handle_broker_crash(S, K, b)
    was_in_touch = broker.in_touch
    beats = controller != NONE and broker.unregistered == 0 and is_running(S, broker.instance)
    broker.in_touch = beats and are_mutually_reachable(S, S.instance[broker.instance].node, controller)
    if broker.in_touch and broker.crashed:
        broker.crashed = 0
        for r in range(K.replicas):
            K.replica[r].eligible &= K.replica[r].broker != b
    if broker.in_touch and broker.leaving:
        fence_broker(S, K, b)
    elif broker.in_touch:
        broker.fenced = 0
    is_missed = controller != NONE and broker.in_touch + broker.fenced == 0
    if is_missed != (broker.timed == 1):
        broker.timed, broker.stamp = is_missed, next_event_version(broker.stamp)
        if is_missed:
            silent_s = was_in_touch * min(HEARTBEAT_S, HEARTBEAT_SHARE * K.session) * draw_uniform(K)
            schedule_event(
                S, K, S.now - silent_s + K.session + K.fence_check * draw_uniform(K), tables.FENCED, b, broker.stamp
            )


@kernel(void, STATE, KAFKA)
def reconcile_cluster(S, K):
    """Update all brokers, partitions and clients after a crash, restart, pause, resume or network change."""
    controller = active_controller(S, K)
    for b in range(K.brokers):
        reconcile_broker(S, K, b, controller)
    for p in range(K.partitions):
        if controller != NONE:
            elect_partition_leader(S, K, p)
        reconcile_partition(S, K, p)
    for producer in range(K.producers):
        if K.producer[producer].deaths != crash_count(S, K.producer[producer].instance):
            fail_all_blocked_sends(S, K, producer)
        reconcile_producer(S, K, producer)
    for u in range(K.members):
        reconcile_member(S, K, u)


# Periodic tasks -------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA)
def check_replica_lag(S, K):
    """Remove lagging followers from the in-sync replica sets. Runs twice per `replica_lag`."""
    for p in range(K.connections_each):
        log.shrink_isr(S, K, p)
    schedule_event(S, K, S.now + K.replica_lag / 2.0, tables.CHECKED, 0, 0)


@kernel(void, STATE, KAFKA)
def apply_retention(S, K):
    """Delete log segments that are past their retention (`LogManager.cleanupLogs`)."""
    for p in range(K.connections_each):
        topic = K.topic[K.partition[p].topic]
        for g in range(topic.first_group, topic.first_group + topic.groups):
            drop_expired(S, K, log.group_cursor_row(K, g, p))
    schedule_event(S, K, S.now + K.retention_check, tables.CLEANED, 0, 0)


@kernel(void, STATE, KAFKA)
def restore_preferred_leaders(S, K):
    """Return leadership to the preferred replicas (`auto.leader.rebalance.enable`)."""
    for p in range(K.partitions):
        preferred = K.replica[K.partition[p].first_replica]
        if preferred.in_sync and K.broker[preferred.broker].in_touch and K.broker[preferred.broker].fenced == 0:
            set_leader(S, K, p, K.partition[p].first_replica)
    reconcile_cluster(S, K)
    schedule_event(S, K, S.now + BALANCE_S, tables.BALANCED, 0, 0)
