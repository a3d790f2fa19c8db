"""The controllers: which brokers are alive, and who leads each partition.

Read in Kafka 4.0, `ReplicationControlManager.java` and `PartitionChangeBuilder.java`. A broker whose heartbeats have
not come for `session_timeout` is fenced, and one that shuts down in an orderly way at once. It leaves the replicas in
sync, unless it is the last of them. The first replica in sync that is not fenced leads; if there is none, any other
with `unclean_election`, or nobody. What the new leader lacks is lost. Every 5 min preferred leaders get their
partitions back. A broker that restarts cannot register before its old session has expired. A broker that is cut off
learns nothing, and goes on as the leader that it was.

Since 4.1 a replica that leaves fewer than `min_insync` in sync stays eligible, because the high watermark stands still
(KIP-966, `maybePopulateTargetElr`). It leads if none is in sync, unless it has crashed. The last leader comes back
after a crash only if nobody is eligible (`canElectLastKnownLeader`).

A process that dies keeps its log in the page cache. A host that dies keeps what it had flushed.

Since 4.0 the controller looks for expired sessions eight times a session (`QuorumController`,
`maybeFenceStaleBrokerPeriodNs`). A new active controller starts all sessions anew (`ClusterControlManager.activate`).

Departures: the first controller that reaches a majority wins, in the first round; its decisions take no time.
"""

from __future__ import annotations

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.resources.io_jobs import disk_time
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import crash_count
from sim.kernel.state.tables import STATE
from sim.systems.stores.kafka import log, tables
from sim.systems.stores.kafka.buffer import drop_blocked
from sim.systems.stores.kafka.consumers import review_member
from sim.systems.stores.kafka.environment import NEVER, are_linked, at, chance, following, queue_at, runs, tell
from sim.systems.stores.kafka.producers import review_producer, take_back
from sim.systems.stores.kafka.records import drop_from, drop_old
from sim.systems.stores.kafka.tables import KAFKA, STALLED

CONTROLLERS = 3
ELECTION_S = 2.0
"""`controller.quorum.fetch.timeout.ms`."""
HEARTBEAT_S, HEARTBEAT_SHARE = 2.0, 2.0 / 9.0
"""`broker.heartbeat.interval.ms`. It is taken to shrink with a session that is shorter than the default."""
BALANCE_S = 300.0
"""`leader.imbalance.check.interval.seconds`."""


@kernel(b1, STATE, KAFKA, i8)
def has_majority(S, K, one):
    votes = 0
    for other in range(K.first_controller, K.first_controller + CONTROLLERS):
        votes += runs(S, other) and are_linked(S, S.instance[one].node, S.instance[other].node)
    return runs(S, one) and 2 * votes > CONTROLLERS


@kernel(i8, STATE, KAFKA)
def candidate(S, K):
    """The controller that would win an election; without a majority, the last one that did."""
    for one in range(K.first_controller, K.first_controller + CONTROLLERS):
        if has_majority(S, K, one):
            return one
    return K.controller


@kernel(i8, STATE, KAFKA)
def active_controller(S, K):
    """Its node; -1: there is none. If the others miss it for long enough, they elect another."""
    is_active = has_majority(S, K, K.controller)
    is_missed = not is_active and candidate(S, K) != K.controller
    if is_missed != (K.voting == 1):
        K.voting, K.stamp = is_missed, following(K.stamp)
        if is_missed:
            at(S, K, S.now + ELECTION_S, tables.VOTED, 0, K.stamp)
    return S.instance[K.controller].node if is_active else NONE


# Leaders --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8, i8)
def appoint(S, K, p, r):
    if K.partition[p].leader != r:
        K.partition[p].leader = r
        if p < K.lanes_each:
            tell(S, K, tables.ELECTED, p, NONE if r == NONE else K.broker[K.replica[r].broker].instance)


@kernel(void, STATE, KAFKA, i8)
def elect(S, K, p):
    """A partition whose leader is fenced gets another, if it can."""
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
    appoint(S, K, p, chosen)


@kernel(void, STATE, KAFKA, i8, i8)
def cut_back(S, K, p, end):
    """What lies behind an offset is in no log any more."""
    partition, topic = K.partition[p], K.topic[K.partition[p].topic]
    lost = partition.end - end - take_back(S, K, p, end)
    for g in range(topic.first_group, topic.first_group + topic.groups):
        drop_from(S, K, log.cursor_of(K, g, p), end)
    partition.end, partition.high = end, min(partition.high, end)
    if lost > 0:
        tell(S, K, tables.LOST, p, lost)


@kernel(void, STATE, KAFKA, i8)
def take_office(S, K, p):
    """A broker learns that it leads. Its log counts from now on, and what waited at the old leader waits in vain."""
    partition = K.partition[p]
    while partition.first != NONE:
        K.batch[partition.first].state = tables.IN_WORK
        log.remove_waiting(partition, K.batch, partition.first)
    partition.serving = partition.leader
    end = K.replica[partition.serving].end
    if end < partition.end:
        cut_back(S, K, p, end)
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        replica = K.replica[r]
        replica.end = replica.coming = min(replica.end, end)
        replica.flushed, replica.known = min(replica.flushed, end), min(replica.end, partition.high)
        replica.state, replica.stamp = STALLED, following(replica.stamp)
        replica.caught_up = replica.answered = S.now if replica.in_sync else -NEVER
    K.replica[partition.serving].leads = 1


@kernel(void, STATE, KAFKA, i8)
def review_partition(S, K, p):
    """Brokers that are in touch with the controller learn who leads, and follow."""
    partition = K.partition[p]
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        if K.broker[K.replica[r].broker].in_touch:
            if r != partition.leader:
                K.replica[r].leads = 0
            elif K.replica[r].leads == 0 or partition.serving != r:
                take_office(S, K, p)
    for r in range(partition.first_replica, partition.first_replica + partition.replicas):
        log.review_follower(S, K, r)
    log.advance(S, K, p)


# Brokers --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA, i8)
def fence(S, K, b):
    """Its partitions get other leaders at once, before a new process of it can register."""
    K.broker[b].fenced = 1
    for r in range(K.replicas):
        if K.replica[r].broker == b:
            partition = K.partition[K.replica[r].partition]
            if partition.in_sync > 1:
                log.set_in_sync(S, K, r, 0)
            elif K.has_eligible and K.replica[r].in_sync and partition.deserted == 0:
                partition.deserted = K.replica[r].eligible = 1
            elect(S, K, K.replica[r].partition)


@kernel(void, STATE, KAFKA, i8)
def flush(S, K, b):
    """A host writes its page cache to its disk."""
    for r in range(K.replicas):
        if K.replica[r].broker == b:
            K.replica[r].flushed = K.replica[r].end


@kernel(void, STATE, KAFKA, i8)
def begin_flush(S, K, b):
    """A disk has had the bytes as they came. What is left is an access and an fsync."""
    node = S.instance[K.broker[b].instance].node
    if S.node[node].disk == NONE:
        flush(S, K, b)
    elif S.node[node].down == 0:
        K.draws += 1
        queue_at(S, K, S.node[node].disk, disk_time(S, node, 1.0, 1, K.key, K.draws), tables.FLUSHED, b, 0)
    at(S, K, S.now + K.flush, tables.FLUSHING, b, 0)


@kernel(void, STATE, KAFKA, i8)
def bury(S, K, b):
    """A broker's process has died, perhaps with its host."""
    broker = K.broker[b]
    host_deaths = S.instance[broker.instance].silent_deaths
    for r in range(K.replicas):
        replica = K.replica[r]
        if replica.broker == b:
            replica.leads, replica.state, replica.stamp = 0, STALLED, following(replica.stamp)
            replica.end = replica.flushed if host_deaths != broker.host_deaths else replica.end
    broker.deaths, broker.host_deaths = crash_count(S, broker.instance), host_deaths
    broker.crashed |= broker.leaving == 0
    broker.unregistered, broker.leaving = broker.fenced == 0, 0


@kernel(void, STATE, KAFKA, i8, i8)
def review_broker(S, K, b, controller):
    """Its session runs out while its heartbeats do not come to an active controller, which is on a node."""
    broker = K.broker[b]
    if broker.deaths != crash_count(S, broker.instance):
        bury(S, K, b)
    was_in_touch = broker.in_touch
    beats = controller != NONE and broker.unregistered == 0 and runs(S, broker.instance)
    broker.in_touch = beats and are_linked(S, S.instance[broker.instance].node, controller)
    if broker.in_touch and broker.crashed:
        broker.crashed = 0
        for r in range(K.replicas):
            K.replica[r].eligible &= K.replica[r].broker != b
    if broker.in_touch and broker.leaving:
        fence(S, K, b)
    elif broker.in_touch:
        broker.fenced = 0
    is_missed = controller != NONE and broker.in_touch + broker.fenced == 0
    if is_missed != (broker.timed == 1):
        broker.timed, broker.stamp = is_missed, following(broker.stamp)
        if is_missed:
            silent_s = was_in_touch * min(HEARTBEAT_S, HEARTBEAT_SHARE * K.session) * chance(K)
            at(S, K, S.now - silent_s + K.session + K.fence_check * chance(K), tables.FENCED, b, broker.stamp)


@kernel(void, STATE, KAFKA)
def review(S, K):
    """Something has died, come back, been paused or cut off, or gone on: everybody acts on what they can know."""
    controller = active_controller(S, K)
    for b in range(K.brokers):
        review_broker(S, K, b, controller)
    for p in range(K.partitions):
        if controller != NONE:
            elect(S, K, p)
        review_partition(S, K, p)
    for producer in range(K.producers):
        if K.producer[producer].deaths != crash_count(S, K.producer[producer].instance):
            drop_blocked(S, K, producer)
        review_producer(S, K, producer)
    for u in range(K.members):
        review_member(S, K, u)


# Now and then ---------------------------------------------------------------------------------------------------------


@kernel(void, STATE, KAFKA)
def check(S, K):
    """Twice in each `replica_lag`: are followers behind?"""
    for p in range(K.lanes_each):
        log.shrink(S, K, p)
    at(S, K, S.now + K.replica_lag / 2.0, tables.CHECKED, 0, 0)


@kernel(void, STATE, KAFKA)
def clean(S, K):
    """`LogManager.cleanupLogs`."""
    for p in range(K.lanes_each):
        topic = K.topic[K.partition[p].topic]
        for g in range(topic.first_group, topic.first_group + topic.groups):
            drop_old(S, K, log.cursor_of(K, g, p))
    at(S, K, S.now + K.retention_check, tables.CLEANED, 0, 0)


@kernel(void, STATE, KAFKA)
def balance(S, K):
    """`auto.leader.rebalance.enable`."""
    for p in range(K.partitions):
        preferred = K.replica[K.partition[p].first_replica]
        if preferred.in_sync and K.broker[preferred.broker].in_touch and K.broker[preferred.broker].fenced == 0:
            appoint(S, K, p, K.partition[p].first_replica)
    review(S, K)
    at(S, K, S.now + BALANCE_S, tables.BALANCED, 0, 0)
