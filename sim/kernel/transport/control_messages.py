"""How long the messages of daemons take, and which are lost. The events of their arrival are the control plane's.

Such a message crosses the network as a packet does, with the same latencies, losses and faults. But it waits for no
other message, and none waits for it. Its fate follows from its sender, its receiver and the time at which it leaves.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import floats_at, integers_at
from sim.core.compiled.draws import derive
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u8
from sim.kernel.state.hooks import state_at
from sim.kernel.state.tables import STATE
from sim.kernel.transport.packets import transit

MOMENTS = 2.0**36
"""Moments in a second. Messages that leave at different moments have different draws."""


@kernel(f8, STATE, i8, i8, f8, u8, i8)
def message_time(S, sender, receiver, bytes_, pair, moment):
    """The time (s) that a message takes from one place to another if it leaves at a moment; -1: it is lost. `pair`: the
    key of all messages between the two."""
    return transit(S, sender, receiver, bytes_, derive(pair, np.uint64(moment)), 0)


@KERNEL.entry(f8, u8, i8, i8, f8, u8, i8)
def time_of_message(address, sender, receiver, bytes_, pair, moment):
    return message_time(state_at(address), sender, receiver, bytes_, pair, moment)


@KERNEL.entry(i8, u8, u8, i8, u8, i8, f8)
def first_odd_turn(address, times, turns, legs, count, limit):
    """The first of some turns of which a message is lost, or which takes longer than `limit` (s); `turns`: none.

    `times`: float64 (turns,), s, when each begins. `legs`: int64 (turns, count, 4), its messages, each of which leaves
    when the one before arrives: sender, receiver, bytes, key of the pair.
    """
    S, begins, messages = state_at(address), floats_at(times, turns), integers_at(legs, 4 * turns * count)
    for leg in range(turns * count):
        turn, row = leg // count, 4 * leg
        if leg % count == 0:
            now = begins[turn]
        bytes_, pair = float(messages[row + 2]), np.uint64(messages[row + 3])
        taken = message_time(S, messages[row], messages[row + 1], bytes_, pair, int(now * MOMENTS))
        now += taken
        if taken < 0.0 or now - begins[turn] > limit:
            return turn
    return turns


@KERNEL.entry(f8, u8, u8, i8)
def longest_time(address, places, count):
    """The longest time (s) of a message among some places, int64 (count,), while none is random."""
    S, rows = state_at(address), integers_at(places, count)
    longest = 0.0
    for one in range(count):
        for other in range(count):
            longest = max(longest, message_time(S, rows[one], rows[other], 0.0, np.uint64(0), 0))
    return longest
