"""How open connections end: maximum age, idle timeout, server shutdown, or an unresponsive server.

A server closes a connection gracefully with GOAWAY (RFC 9113, section 6.8): requests in flight are served, and the
client reconnects. The maximum age has ±10 % jitter (grpc-go 1.60, `getJitter`). An idle HTTP/1.1 connection is simply
closed, and a request that races with the close is reset (RFC 9112, section 9.5).

Pings follow Go's HTTP/2 client (x/net 0.20, `ReadIdleTimeout` and `PingTimeout`) and are answered by the server
process. TCP keep-alive probes (tcp(7)) are answered by its host.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes
from sim.kernel.state.bodies import body_under_way, has_backpressure
from sim.kernel.state.codes import DATA, LATE, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import crash_count
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets
from sim.kernel.transport.connection_state import abort_connection
from sim.kernel.transport.connections import retire_connection
from sim.kernel.transport.fast_path.expansion import expand_connection
from sim.kernel.transport.streams import BACK, OUT, is_server_gone

NEVER = np.inf
PROBE_SALT, AGE_SALT = np.uint64(0x50524F42), np.uint64(0x414745)
AGE_JITTER = 0.1
MAX_CHECK_INTERVAL_S = 60.0
"""Maximum seconds between two checks of a connection, so that stale events of closed connections do not pile up."""
PAUSED_CHECK_INTERVAL_S = 0.2
"""Seconds between two checks of a connection whose server is paused."""


# Pings and GOAWAY -------------- ------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def send_control_frame(S, c, kind):
    """Send a client's ping, or a server's GOAWAY."""
    connection = annex(S).connection[c]
    sender, receiver = connection.client, S.instance[connection.server].node
    if kind == codes.GOAWAY:
        sender, receiver = receiver, sender
    key = derive(derive(connection.key, PROBE_SALT + np.uint64(kind)), np.uint64(S.now * 1e6))
    p = packets.new_packet(S, kind, connection.transport, sender, receiver, key, 0)
    packets.attach_to_connection(S, p, c)
    packets.send_packet(S, p)


@kernel(void, STATE, i8)
def receive_control_frame(S, p):
    """Handle an arriving ping, ping reply or GOAWAY."""
    packet = S.packet[p]
    c = packet.connection
    connection = annex(S).connection[c]
    if connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif packets.is_host_down(S, packet.receiver):
        packets.lose_packet(S, p)
    elif packet.kind != codes.PING:
        connection.heard = connection.read = S.now
        if connection.cause == codes.CLOSED_IDLE:
            abort_connection(S, c)
        elif packet.kind == codes.GOAWAY:
            connection.client_closes = 0
            retire_connection(S, c)
        packets.free_packet(S, p)
    elif is_paused(S, connection.server) and not is_server_gone(S, c):
        packet.tries = 0
        packets.schedule_retransmission(S, p)
    else:
        packet.kind = codes.RESETTING if is_server_gone(S, c) else codes.PONG
        packet.key = derive(packet.key, PROBE_SALT)
        packets.send_reply(S, p)


@kernel(void, STATE, i8)
def resend_control_frame(S, p):
    """Retransmit a lost ping, ping reply or GOAWAY, unless the connection is closed or out of retries."""
    packet = S.packet[p]
    is_over = annex(S).connection[packet.connection].state == codes.CLOSING or packets.is_host_down(S, packet.sender)
    if is_over or packet.tries >= S.transport[packet.transport].tries:
        packets.free_packet(S, p)
    else:
        packet.tries += 1
        packets.send_packet(S, p)


# Times --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, f8)
def schedule_lifetime_check(S, c, due):
    annex(S).connection[c].alarm = min(due, S.now + MAX_CHECK_INTERVAL_S)
    schedule(S, annex(S).connection[c].alarm, LATE, codes.GIVE_UP, c, annex(S).connection[c].generation)


@kernel(void, STATE, i8)
def start_lifetime_timers(S, c):
    """Initialize the lifetime limits of a newly opened connection, and schedule a check if any applies."""
    connection = annex(S).connection[c]
    rules, listener, pool = S.transport[connection.transport], S.listener[connection.server], S.pool[connection.pool]
    age = listener.most_age * (1.0 + AGE_JITTER * (2.0 * uniform(derive(connection.key, AGE_SALT), 0) - 1.0))
    connection.dismissed = S.now if listener.stopping and pool.pinned else S.now + age if age > 0.0 else NEVER
    connection.ends = S.now + rules.most_age if rules.most_age > 0.0 else NEVER
    connection.read, connection.pinged, connection.asked = S.now, NEVER, 0
    is_counted = listener.most_accepted > 0 or pool.pinned > 0
    if is_counted or rules.ping_after + listener.idle_for > 0.0 or min(connection.ends, connection.dismissed) < NEVER:
        schedule_lifetime_check(S, c, S.now)


@kernel(void, STATE, i8)
def drain_connections(S, server):
    """Start a server's graceful shutdown by scheduling GOAWAY for clients that balance per connection.

    Clients that balance per request rely on their server lists instead.
    """
    S.listener[server].stopping = 1
    for c in range(S.connections.length):
        connection = annex(S).connection[c]
        is_watched = connection.alarm < NEVER and S.pool[connection.pool].pinned > 0
        if connection.server == server and connection.state == codes.OPEN and is_watched:
            connection.dismissed = S.now
            schedule_lifetime_check(S, c, S.now)


@kernel(f8, STATE, i8)
def check_server_timeouts(S, c):
    """Close a connection at the server if it is too old or idle for too long. Return the time of the next check."""
    connection = annex(S).connection[c]
    if is_server_gone(S, c):
        return NEVER
    if is_paused(S, connection.server):
        return S.now + PAUSED_CHECK_INTERVAL_S
    idle_for, back = S.listener[connection.server].idle_for, connection.flow[BACK]
    is_shared = S.transport[connection.transport].streams > 1
    row = connection.first_stream
    if connection.streams > 0 and (body_under_way(S, row) != NONE or has_backpressure(S, row)):
        back.busy = S.now  # a proxy still streams a message
    is_unacknowledged = back.flight > 0.0 or back.sampled_at > S.now
    is_busy = is_unacknowledged or (connection.streams if is_shared else connection.asked) > 0
    idle_until = (S.now if is_busy else back.busy) + idle_for if idle_for > 0.0 else NEVER
    due = min(idle_until, connection.dismissed)
    if due > S.now:
        return due
    if idle_until <= S.now and not is_shared:
        connection.cause = codes.CLOSED_IDLE
    connection.dismissed = NEVER
    send_control_frame(S, c, codes.GOAWAY)
    return NEVER


@kernel(f8, STATE, i8)
def check_ping(S, c):
    """Ping a server that has been silent for too long. Return the time of the next check, or -1 if the ping timed
    out."""
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    if rules.ping_after == 0.0 or crash_count(S, connection.caller) != connection.client_deaths:
        return NEVER
    if connection.read >= connection.pinged:
        connection.pinged = NEVER
    if connection.pinged == NEVER:
        if S.now < connection.read + rules.ping_after:
            return connection.read + rules.ping_after
        connection.pinged = S.now
        send_control_frame(S, c, codes.PING)
    limit = connection.pinged + rules.ping_for
    return min(limit, S.now + rules.ping_after) if S.now < limit else -1.0


@kernel(void, STATE, i8)
def check_lifetime(S, c):
    """Check an open connection's age, idle time and pings, and schedule the next check."""
    expand_connection(S, c)
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    is_spare = connection.streams == 0 and S.pool[connection.pool].open > rules.least_open
    ends = min(connection.ends, (connection.idle_since if is_spare else S.now) + rules.idle_for)
    if ends <= S.now:
        connection.ends = ends = NEVER
        is_unused = connection.streams == 0
        retire_connection(S, c)
        if is_unused:
            return
    due = check_ping(S, c)
    if due < 0.0:
        connection.cause = codes.GIVEN_UP
        abort_connection(S, c)
    else:
        schedule_lifetime_check(S, c, min(due, ends, check_server_timeouts(S, c)))


# Keep-alive ---------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def send_keep_alive_probe(S, c):
    """Send a keep-alive probe."""
    connection = annex(S).connection[c]
    server, key = S.instance[connection.server].node, derive(derive(connection.key, PROBE_SALT), np.uint64(S.now * 1e6))
    p = packets.new_packet(S, codes.PROBE, connection.transport, connection.client, server, key, connection.probes)
    packets.attach_to_connection(S, p, c)
    packets.send_packet(S, p)


@kernel(void, STATE, i8, i8)
def handle_keep_alive_timer(S, c, generation):
    """Send a keep-alive probe on a silent connection with no data in flight, or abort it if probes go unanswered."""
    connection = annex(S).connection[c]
    if connection.generation != generation or connection.state == codes.CLOSING:
        return
    expand_connection(S, c)
    rules = S.transport[connection.transport]
    due = connection.heard + rules.probe_after
    if connection.flow[OUT].flight > 0.0 or due > S.now:
        connection.probes = 0
        schedule(S, due if due > S.now else S.now + rules.probe_after, DATA, codes.KEEP_ALIVE, c, generation)
    elif rules.user_timeout > 0.0 and connection.probes > 0 and S.now >= connection.heard + rules.user_timeout:
        connection.cause = codes.GIVEN_UP
        abort_connection(S, c)
    elif connection.probes >= rules.probes and rules.user_timeout == 0.0:
        abort_connection(S, c)
    else:
        connection.probes += 1
        schedule(S, S.now + rules.probe_every, DATA, codes.KEEP_ALIVE, c, generation)
        send_keep_alive_probe(S, c)


@kernel(void, STATE, i8)
def receive_keep_alive_probe(S, p):
    """Handle an arriving keep-alive probe or its reply. Lost probes are not retransmitted."""
    packet = S.packet[p]
    connection = annex(S).connection[packet.connection]
    if packets.is_host_down(S, packet.receiver) or connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif packet.kind == codes.PROBED:
        connection.heard = S.now
        connection.probes = 0
        packets.free_packet(S, p)
    else:
        packet.kind = codes.RESETTING if is_server_gone(S, packet.connection) else codes.PROBED
        packet.key = derive(packet.key, PROBE_SALT)
        packets.send_reply(S, p)
