"""A client's local ports, which stay in TIME_WAIT after it has closed their connections.

A connection is identified by both addresses and ports, so each destination address has the whole port range. Closed
ports are counted in a timer wheel, which needs no events: a port is freed up to one tick early.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.transport_tables import TIME_WAIT_TICKS


@kernel(i8, STATE, i8)
def port_limit(S, c):
    """Return the number of local ports of a connection's client; 0 means no limit."""
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    return rules.source_ports if connection.caller == NONE else rules.instance_ports


@kernel(void, STATE, i8)
def expire_ports(S, c):
    """Free the ports whose TIME_WAIT has ended, among those to a connection's destination."""
    connection = annex(S).connection[c]
    wheel = annex(S).time_wait[S.pool[connection.pool].keeper]
    tick = int(S.now * TIME_WAIT_TICKS / S.transport[connection.transport].time_wait)
    while wheel.tick < tick and wheel.ports > 0:
        wheel.tick += 1
        wheel.ports -= wheel.closed[wheel.tick % TIME_WAIT_TICKS]
        wheel.closed[wheel.tick % TIME_WAIT_TICKS] = 0
    wheel.tick = tick


@kernel(b1, STATE, i8)
def has_free_port(S, c):
    """Return whether there is a port for a new connection, which its pool already counts as open."""
    pool, limit = S.pool[annex(S).connection[c].pool], port_limit(S, c)
    wheel = annex(S).time_wait[pool.keeper]
    if wheel.ports > 0:
        expire_ports(S, c)
    return limit == 0 or pool.open + wheel.ports <= limit


@kernel(void, STATE, i8)
def enter_time_wait(S, c):
    """Keep the port of a connection that its client has closed first."""
    connection = annex(S).connection[c]
    if port_limit(S, c) == 0 or S.transport[connection.transport].time_wait == 0.0:
        return
    expire_ports(S, c)
    wheel = annex(S).time_wait[S.pool[connection.pool].keeper]
    if wheel.ports < port_limit(S, c):
        wheel.closed[wheel.tick % TIME_WAIT_TICKS] += 1
        wheel.ports += 1
