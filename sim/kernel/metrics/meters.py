"""Meters integrate the use of a resource that has no row in the instance table, such as a pool, over time.

A meter lies in the arena, and is known by its offset there. The offset 0 means that nothing is measured.
"""

from sim.core.compiled.jit import i8, kernel, void
from sim.core.compiled.row_types import row
from sim.kernel.state.hooks import arena_records
from sim.kernel.state.tables import STATE, annex

LEVELS = ("held", "waiting", "uses")
"""What a meter has: the units in use, those who wait for one, and a counter whose integral grows by 1 with each use."""
LEVEL_COUNT = len(LEVELS)
HELD, WAITING, USES = range(LEVEL_COUNT)

LEVEL = row(
    ("value", "i8"),
    ("offset", "f8"),  # the integral up to now is offset + value · now
)


@kernel(void, STATE, i8, i8, i8)
def change_level(S, meter, which, change):
    if meter:
        level = arena_records(S, meter, LEVEL_COUNT, LEVEL)[which]
        level.value += change
        level.offset -= change * S.now


@kernel(void, STATE, i8, i8, i8)
def set_level(S, meter, which, value):
    if meter:
        change_level(S, meter, which, value - arena_records(S, meter, LEVEL_COUNT, LEVEL)[which].value)


@kernel(void, STATE, i8)
def count_use(S, meter):
    if meter:
        arena_records(S, meter, LEVEL_COUNT, LEVEL)[USES].offset += 1.0


@kernel(void, STATE, i8)
def measure_connections(S, server):
    """Update the meters of a server whose open connections or sessions have changed."""
    listener, slots = S.listener[server], annex(S).slots[server]
    set_level(S, slots.meter, HELD, listener.accepted + slots.held - slots.carriers)
    set_level(S, slots.session_meter, HELD, listener.sessions)
    set_level(S, slots.session_meter, WAITING, listener.accepted - listener.sessions)


@kernel(void, STATE, i8)
def measure_accept_queue(S, server):
    """Update the meter of a server's accept queue. It leaves out the requests that wait for a worker."""
    listener = S.listener[server]
    set_level(S, listener.meter, HELD, max(listener.in_setup, listener.in_pause))
