"""Access of compiled stores to timers, the network, CPU, disk, random numbers and the journal.

A store keeps its state in one record with the fields of `ENVIRONMENT_FIELDS`, and `make_environment` returns the
functions for that record's type. Timers and finished work reach the store's rules as the operations ALARM and WRITTEN
(`sim.kernel.messaging.queues`), so the store needs a `BrokerRules`.

Messages are subject to network latency, loss and faults, like those of daemons. Lost messages are retransmitted, as in
TCP. Those that `schedule_arrival` delivers also share links and interfaces with all other traffic.
"""

from typing import Any, NamedTuple

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.kernel.messaging.queues import pack_broker_and_row, schedule_broker_timer
from sim.kernel.resources.io_jobs import start_disk_job, start_io_job
from sim.kernel.resources.pauses import is_paused
from sim.kernel.rpc.latency import network_site, sample_zone_latency
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import is_instance_up, signal_control_plane
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import parcels, routes
from sim.kernel.transport.packets import is_reachable, transit_time

ENVIRONMENT_FIELDS = (
    ("row", "i8"),  # the store's row in the kernel's table of brokers
    ("key", "u8"),  # its random key
    ("draws", "i8"),  # random numbers drawn so far
)
KINDS = 32
"""Maximum number of kinds of a store's events. An event is encoded as `kind + KINDS * stamp`, where `stamp` is a
version number that invalidates stale events."""
STAMPS = 1 << 26
NEVER = np.inf
CONTROL_MESSAGE_BYTES = 100.0
"""Size in bytes of a protocol message that carries no records."""
RESEND_S, RESENDS = 0.2, 12
"""Minimum TCP retransmission timeout of Linux, which doubles with each loss, and the number of attempts."""


@kernel(i8, i8, inline=True)
def next_event_version(stamp):
    """Return the stamp that makes the events with the given stamp stale."""
    return (stamp + 1) % STAMPS


@kernel(b1, STATE, i8)
def is_running(S, instance):
    """Return whether a process is up and not paused. A traffic source (instance -1) always counts as running."""
    return instance == NONE or (is_instance_up(S, instance) == 1 and not (S.paused > 0 and is_paused(S, instance)))


@kernel(b1, STATE, i8, i8)
def are_mutually_reachable(S, one, other):
    """Return whether two network locations can reach each other in both directions."""
    if S.transport_unit == 0 or network_site(S, one) == NONE or network_site(S, other) == NONE:
        return True
    return is_reachable(S, one, other) and is_reachable(S, other, one)


@kernel(f8, STATE, i8, i8, u8, i8)
def _lossless_delay(S, sender, receiver, key, index):
    """Return what `transit_time` does if there are no packets, without the cost of entering that large function."""
    here, there = network_site(S, sender), network_site(S, receiver)
    if here == NONE or there == NONE:
        return 0.0
    return sample_zone_latency(S, here, there, sender == receiver, key, index)


@kernel(i8, STATE, i8, i8, i8, i8, i8, f8, f8, i8, i8)
def schedule_arrival(S, broker, sender, receiver, producer, consumer, size_bytes, transit_s, row, value):
    """Schedule a broker's timer for when a message has arrived, which takes `transit_s` on an idle network.

    `producer` is the instance that sends it, and `consumer` the row of the consumer that receives it; -1 for a server.
    Return the parcel that carries it, or -1 if nothing limits it.
    """
    consumer_instance = NONE if consumer == NONE else S.consumer[consumer].instance
    if not parcels.has_limited_path(S, sender, receiver, producer, consumer_instance, size_bytes):
        schedule_broker_timer(S, S.now + transit_s, broker, row, value)
        return NONE
    store = routes.service_as_owner(S.instance[S.broker[broker].instance].service)
    p = parcels.new_parcel(S, sender, receiver, size_bytes, store if consumer == NONE else S.consumer[consumer].edge)
    annex(S).envelope[p].sender_instance, annex(S).envelope[p].receiver_instance = producer, consumer_instance
    parcels.send_parcel(S, p, transit_s, codes.ALARM, pack_broker_and_row(broker, row), value)
    return p


class StoreEnvironment(NamedTuple):
    """The compiled functions of one kind of store. Each takes the store's record as `own`."""

    schedule_event: Any
    schedule_after_work: Any
    schedule_after_disk_write: Any
    record_in_journal: Any
    draw_uniform: Any
    message_delay: Any


def make_environment(own_type: Any) -> StoreEnvironment:
    """Return the environment's functions for stores whose record has the type `own_type`."""

    @kernel(void, STATE, own_type, f8, i8, i8, i8)
    def schedule_event(S, own, time, event, row, stamp):
        """Schedule an event at an absolute time."""
        schedule_broker_timer(S, time, own.row, row, event + KINDS * stamp)

    @kernel(void, STATE, own_type, i8, f8, i8, i8, i8)
    def schedule_after_work(S, own, station, amount, event, row, stamp):
        """Schedule an event for when a process (its CPU), disk or link has done `amount` of work. The event is
        dropped if that resource fails first."""
        start_io_job(S, pack_broker_and_row(own.row, row), event + KINDS * stamp, station, codes.QUEUE_PC, amount)

    @kernel(b1, STATE, own_type, i8, f8, i8, i8, i8)
    def schedule_after_disk_write(S, own, instance, size_bytes, event, row, stamp):
        """Schedule an event for when an instance's disk has written `size_bytes`. If the write takes no time, schedule
        nothing and return False."""
        node = S.node[S.instance[instance].node]
        if node.disk == NONE or (node.disk_byte == 0.0 and node.disk_operation == 0.0):
            return False
        job, work_s = pack_broker_and_row(own.row, row), size_bytes * node.disk_byte
        start_disk_job(
            S, job, event + KINDS * stamp, S.instance[instance].node, codes.QUEUE_PC, size_bytes, work_s, 0.0
        )
        return True

    @kernel(void, STATE, own_type, i8, i8, i8)
    def record_in_journal(S, own, event, subject, detail):
        """Add an entry to the journal, which `BrokerRules.news` decodes."""
        signal_control_plane(S, codes.SIGNAL_NEWS, own.row, event, subject, detail)

    @kernel(f8, own_type)
    def draw_uniform(own):
        """Draw a uniform random number between 0 and 1."""
        own.draws += 1
        return uniform(derive(own.key, np.uint64(own.draws)), 0)

    @kernel(f8, STATE, own_type, i8, i8, f8)
    def delay_with_resends(S, own, sender, receiver, size_bytes):
        waited_s = 0.0
        for lost in range(RESENDS if are_mutually_reachable(S, sender, receiver) else 0):
            own.draws += 1
            time_s = transit_time(S, sender, receiver, size_bytes, derive(own.key, np.uint64(own.draws)), own.draws)
            if time_s >= 0.0:
                return waited_s + time_s
            waited_s += RESEND_S * (1 << lost)
            size_bytes = min(size_bytes, S.transport[0].segment)
        return NEVER

    @kernel(f8, STATE, own_type, i8, i8, f8, inline=True)
    def message_delay(S, own, sender, receiver, size_bytes):
        """Return a message's transit time in seconds, including retransmissions; infinite if it never arrives."""
        if S.transport_unit != 0:
            return delay_with_resends(S, own, sender, receiver, size_bytes)
        own.draws += 1
        return _lossless_delay(S, sender, receiver, derive(own.key, np.uint64(own.draws)), own.draws)

    return StoreEnvironment(
        schedule_event, schedule_after_work, schedule_after_disk_write, record_in_journal, draw_uniform, message_delay
    )
