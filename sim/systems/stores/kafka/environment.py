"""Kafka's use of the stores' environment (`sim.systems.stores.environment`). Only records queue at links
(`transfers.py`)."""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state.rows import is_instance_up
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import are_mutually_reachable, is_running, make_environment
from sim.systems.stores.kafka.tables import KAFKA

schedule_event, schedule_after_work, schedule_after_instance_write, record_in_journal, draw_uniform, message_delay = (
    make_environment(KAFKA)
)


@kernel(b1, STATE, KAFKA, i8, f8, i8, i8, i8)
def schedule_after_disk_write(S, K, b, size_bytes, event, row, stamp):
    """Schedule an event for when a broker's disk has written `size_bytes`. If the write takes no time, schedule nothing
    and return False."""
    return schedule_after_instance_write(S, K, K.broker[b].instance, size_bytes, event, row, stamp)


@kernel(void, STATE, KAFKA, i8, i8, i8, i8, i8)
def schedule_after_cpu(S, K, b, records, event, row, stamp):
    """Schedule an event for when a broker has spent the CPU time of a batch, unless it dies first."""
    if is_instance_up(S, K.broker[b].instance):
        schedule_after_work(S, K, K.broker[b].instance, K.batch_cpu + records * K.cpu, event, row, stamp)


@kernel(i8, STATE, KAFKA, i8, inline=True)
def replica_node(S, K, r):
    """Return the node that hosts replica `r`."""
    return S.instance[K.broker[K.replica[r].broker].instance].node


@kernel(b1, STATE, KAFKA, i8, i8)
def is_leader_reachable(S, K, p, place):
    """Return whether the leader of partition `p` is running and reachable from a network location."""
    r = K.partition[p].serving
    if K.replica[r].leads == 0 or not is_running(S, K.broker[K.replica[r].broker].instance):
        return False
    return are_mutually_reachable(S, place, replica_node(S, K, r))
