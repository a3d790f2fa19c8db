"""Send records between clients and brokers. They share links and interfaces with all other traffic."""

from sim.core.compiled.jit import b1, f8, i8, kernel
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import KINDS, NEVER, schedule_arrival
from sim.systems.stores.kafka.environment import message_delay
from sim.systems.stores.kafka.tables import KAFKA


@kernel(i8, STATE, KAFKA, i8, i8, i8, i8, f8, f8, i8, i8, i8)
def send_records(S, K, sender, receiver, producer, consumer, size_bytes, transit_s, event, row, stamp):
    value = event + KINDS * stamp
    return schedule_arrival(S, K.row, sender, receiver, producer, consumer, size_bytes, transit_s, row, value)


@kernel(b1, STATE, KAFKA, i8, i8, f8, i8, i8, i8)
def send_bytes(S, K, sender, receiver, size_bytes, event, row, stamp):
    """Send bytes between two locations and schedule an event for their arrival. Return whether they will arrive."""
    transit_s = message_delay(S, K, sender, receiver, size_bytes)
    if transit_s < NEVER:
        send_records(S, K, sender, receiver, NONE, NONE, size_bytes, transit_s, event, row, stamp)
    return transit_s < NEVER
