"""Latency and loss of control plane messages between daemons. The control plane schedules their arrival.

These messages have the same latencies, losses and faults as packets, and the result depends only on the
sender, the receiver and the time of sending. Where there is a bandwidth, they also send a parcel.
"""

import numpy as np

from sim.core.compiled.addresses import floats_at, integers_at
from sim.core.compiled.draws import derive
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u8, void
from sim.kernel.state import link_tables
from sim.kernel.state.hooks import state_at
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import parcels, routes
from sim.kernel.transport.packets import transit_time

TICKS_PER_SECOND = 2.0**36
"""Resolution of send times for control-plane messages, in ticks per second. Messages sent in different ticks get
different random latencies and losses."""
_LOWER_HALF = 0xFFFFFFFF


@kernel(f8, STATE, i8, i8, f8, u8, i8)
def message_time(S, sender, receiver, bytes_, pair, moment):
    """Return the transit time in seconds of a message sent at tick `moment`, or -1 if it is lost.

    `pair` is the random key of all messages between the two locations.
    """
    return transit_time(S, sender, receiver, bytes_, derive(pair, np.uint64(moment)), 0)


@KERNEL.entry(f8, u8, i8, i8, f8, u8, i8)
def message_time_entry_point(address, sender, receiver, bytes_, pair, moment):
    return message_time(state_at(address), sender, receiver, bytes_, pair, moment)


@KERNEL.entry(f8, u8, i8, i8, i8, i8, f8)
def idle_transmission_time(address, sender, receiver, sender_instance, receiver_instance, bytes_):
    """Return the part of `message_time` that a parcel replaces, or -1 if the message needs none."""
    S = state_at(address)
    if not parcels.has_limited_path(S, sender, receiver, sender_instance, receiver_instance, bytes_):
        return -1.0
    return routes.transmission_time(S, sender, receiver, bytes_)


@kernel(void, STATE, i8, i8, i8, f8)
def send_control_parcel(S, sender, receiver, operation, bytes_):
    """Send a parcel whose arrival ends an operation. Each end has its location in the lower half, and 1 + its instance
    in the upper half."""
    p = parcels.new_parcel(S, sender & _LOWER_HALF, receiver & _LOWER_HALF, bytes_, link_tables.CONTROL_PLANE)
    annex(S).envelope[p].sender_instance = (sender >> 32) - 1
    annex(S).envelope[p].receiver_instance = (receiver >> 32) - 1
    parcels.send_parcel(S, p, 0.0, link_tables.SIGNAL, operation, 0)


@KERNEL.entry(i8, u8, u8, i8, u8, i8, f8)
def first_failed_exchange(address, times, exchanges, legs, count, limit):
    """Return the index of the first exchange of messages between daemons, such as a heartbeat and its reply, that loses
    a message or exceeds `limit` seconds, or `exchanges` if none does.

    `times` is float64 (exchanges,): the start of each exchange in seconds. `legs` is int64 (exchanges, count, 4): the
    sender, receiver, bytes and pair key of each message, which is sent when the previous one arrives.
    """
    S, begins, messages = state_at(address), floats_at(times, exchanges), integers_at(legs, 4 * exchanges * count)
    for leg in range(exchanges * count):
        exchange, row = leg // count, 4 * leg
        if leg % count == 0:
            now = begins[exchange]
        bytes_, pair = float(messages[row + 2]), np.uint64(messages[row + 3])
        taken = message_time(S, messages[row], messages[row + 1], bytes_, pair, int(now * TICKS_PER_SECOND))
        now += taken
        if taken < 0.0 or now - begins[exchange] > limit:
            return exchange
    return exchanges


@KERNEL.entry(f8, u8, u8, i8)
def max_message_time(address, locations, count):
    """Return the longest transit time in seconds of one segment between any two `locations`, int64 (count,), if no
    latency is random."""
    S, rows = state_at(address), integers_at(locations, count)
    longest, bytes_ = 0.0, S.transport[0].segment if S.links_unit else 0.0
    for one in range(count):
        for other in range(count):
            longest = max(longest, message_time(S, rows[one], rows[other], bytes_, np.uint64(0), 0))
    return longest
