"""What Kafka's processes have of the world: time, the network, their CPU and disk, and the journal.

Their messages cross the network with its latencies, losses and faults, as those of daemons do. What is lost is sent
again, as TCP would. Only records queue at links (`cargo.py`).
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.messaging.queues import broker_slot, set_alarm
from sim.kernel.resources.io_jobs import start_io_job
from sim.kernel.resources.pauses import is_paused
from sim.kernel.rpc.latency import site_of
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import is_up, signal_control
from sim.kernel.state.tables import STATE
from sim.kernel.transport.packets import is_reachable, transit_time
from sim.systems.stores.kafka.tables import KAFKA

KINDS = 32
"""An event carries its kind, and so many times a stamp."""
STAMPS = 1 << 26
NEVER = np.inf
SHORT = 100.0
"""Bytes of a message without records."""
RESEND_S, RESENDS = 0.2, 12
"""Linux's least timeout of TCP, which doubles."""


@kernel(i8, i8, inline=True)
def following(stamp):
    return (stamp + 1) % STAMPS


@kernel(void, STATE, KAFKA, f8, i8, i8, i8)
def at(S, K, time, what, row, stamp):
    """Let something happen at a time."""
    set_alarm(S, time, K.row, row, what + KINDS * stamp)


@kernel(void, STATE, KAFKA, i8, f8, i8, i8, i8)
def queue_at(S, K, station, amount, what, row, stamp):
    """Let something happen when a process, a disk or a link has done so much. If that dies first, it never does."""
    start_io_job(S, broker_slot(K.row, row), what + KINDS * stamp, station, codes.QUEUE_PC, amount)


@kernel(b1, STATE, KAFKA, i8, f8, i8, i8, i8)
def save(S, K, b, size_bytes, what, row, stamp):
    """Let something happen when a broker's disk has taken bytes. False: they take no time, and nothing happens."""
    node = S.node[S.instance[K.broker[b].instance].node]
    if node.disk == NONE or node.disk_byte == 0.0:
        return False
    queue_at(S, K, node.disk, size_bytes * node.disk_byte, what, row, stamp)
    return True


@kernel(void, STATE, KAFKA, i8, i8, i8, i8, i8)
def work(S, K, b, records, what, row, stamp):
    """Let something happen when a broker has worked on a batch, if it lives until then."""
    if is_up(S, K.broker[b].instance):
        queue_at(S, K, K.broker[b].instance, K.batch_cpu + records * K.cpu, what, row, stamp)


@kernel(void, STATE, KAFKA, i8, i8, i8)
def tell(S, K, what, subject, detail):
    signal_control(S, codes.SIGNAL_NEWS, K.row, what, subject, detail)


@kernel(f8, KAFKA)
def chance(K):
    """Between 0 and 1."""
    K.draws += 1
    return uniform(derive(K.key, np.uint64(K.draws)), 0)


@kernel(b1, STATE, i8)
def runs(S, instance):
    """Does a process live, and not stand still? A source (-1) does."""
    return instance == NONE or (is_up(S, instance) == 1 and not (S.paused > 0 and is_paused(S, instance)))


@kernel(b1, STATE, i8, i8)
def are_linked(S, one, other):
    """Do messages pass both ways between two places?"""
    if S.transport_unit == 0 or site_of(S, one) == NONE or site_of(S, other) == NONE:
        return True
    return is_reachable(S, one, other) and is_reachable(S, other, one)


@kernel(f8, STATE, KAFKA, i8, i8, f8)
def travel(S, K, sender, receiver, size_bytes):
    """Seconds that a message takes from one place to another; infinite if it does not get there."""
    waited_s = 0.0
    for lost in range(RESENDS if are_linked(S, sender, receiver) else 0):
        K.draws += 1
        time_s = transit_time(S, sender, receiver, size_bytes, derive(K.key, np.uint64(K.draws)), K.draws)
        if time_s >= 0.0:
            return waited_s + time_s
        waited_s += RESEND_S * (1 << lost)
        size_bytes = min(size_bytes, S.transport[0].segment)
    return NEVER


@kernel(i8, STATE, KAFKA, i8, inline=True)
def place_of(S, K, r):
    """Of a replica."""
    return S.instance[K.broker[K.replica[r].broker].instance].node


@kernel(b1, STATE, KAFKA, i8, i8)
def serves(S, K, p, place):
    """Does the leader of a partition answer somebody at a place?"""
    r = K.partition[p].serving
    if K.replica[r].leads == 0 or not runs(S, K.broker[K.replica[r].broker].instance):
        return False
    return are_linked(S, place, place_of(S, K, r))
