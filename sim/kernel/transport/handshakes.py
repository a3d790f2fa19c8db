"""Connection setup: the DNS lookup, followed by the TCP and TLS handshakes.

A lookup queries each candidate name in turn, with a datagram that is resent after a timeout. Timeouts and retry counts
come from `sim.systems.registries.dns`.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.metrics import meters
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import crash_count, is_instance_up
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import lifetimes, listeners, neighbours, packets, tracing
from sim.kernel.transport.backoff import fail_dial, mark_ready
from sim.kernel.transport.congestion import update_rtt
from sim.kernel.transport.connections import serve_waiting_attempts, use_connection
from sim.kernel.transport.dials import (
    LOOKUP_S,
    abort_dial,
    is_orphaned_connection,
    is_single_use,
    remove_from_connection_queue,
)
from sim.kernel.transport.fast_path.handshakes import answer_handshake, send_handshake
from sim.kernel.transport.listeners import DIAL_SALT
from sim.kernel.transport.setup_work import end_setup_work, start_setup_work
from sim.kernel.transport.streams import BACK, OUT, is_server_gone

LOOKUP_ATTEMPTS = 2
"""Number of DNS query attempts (resolv.conf(5): attempts)."""
QUERY_BYTES = 60.0
NAME_SALT = np.uint64(0x4E414D45 << 32)


@kernel(f8, STATE, i8)
def dns_query_time(S, p):
    """Return the round-trip time of a lookup's next DNS query in seconds, or -1 if no response arrives."""
    packet = S.packet[p]
    connection = annex(S).connection[packet.connection]
    resolver = annex(S).resolver[S.pool[connection.pool].resolver]
    key = derive(packet.key, NAME_SALT + np.uint64(packet.hops * resolver.tries + packet.tries))
    asked = resolver.first + int(uniform(key, 0) * resolver.count)
    is_hidden = S.service[S.instance[connection.server].service].unresolved > 0 and not resolver.is_cache
    if not is_instance_up(S, asked) or is_paused(S, asked) or (is_hidden and packet.hops == resolver.names - 1):
        return -1.0
    location = S.instance[asked].node
    out = packets.transit_time(S, packet.sender, location, QUERY_BYTES, derive(key, np.uint64(1)), packet.index)
    back = packets.transit_time(S, location, packet.sender, QUERY_BYTES, derive(key, np.uint64(2)), packet.index)
    return -1.0 if min(out, back) < 0.0 or out + back > resolver.try_for else out + back


@kernel(void, STATE, i8)
def advance_dns_lookup(S, p):
    """Run the next step of a DNS lookup. The packet's `hops` counts finished names, and `tries` the current name's
    queries."""
    packet = S.packet[p]
    c = packet.connection
    connection = annex(S).connection[c]
    resolver = annex(S).resolver[S.pool[connection.pool].resolver]
    if packet.tries == resolver.tries and resolver.goes_on and packet.hops < resolver.names - 1:
        packet.hops, packet.tries = resolver.names - 1, 0
    is_known = S.now < resolver.known_until and resolver.known_deaths == connection.client_deaths
    if packet.hops == resolver.names or (is_known and packet.hops + packet.tries == 0):
        if not is_known:
            resolver.known_until, resolver.known_deaths = S.now + resolver.keep, connection.client_deaths
        packet.kind, packet.tries, connection.cause = codes.SYN, 0, NONE
        connection.flow[OUT].busy = S.now
        tracing.trace_dial_continues(S, c)
        send_handshake(S, p)
    elif packet.tries == resolver.tries:
        connection.cause = codes.NO_ADDRESS
        fail_dial(S, c, codes.UNAVAILABLE)
        packets.free_packet(S, p)
    else:
        wait = dns_query_time(S, p)
        if wait < 0.0:
            wait, connection.cause = resolver.try_for, codes.SLOW_LOOKUP
            resolver.stalled_until = S.now + wait
            packet.tries += 1
        else:
            packet.hops, packet.tries = packet.hops + 1, 0
        schedule(S, S.now + wait, DATA, codes.RESEND, p, packet.generation)


@kernel(void, STATE, i8)
def finish_handshake(S, c):
    connection = annex(S).connection[c]
    if is_orphaned_connection(S, c):
        abort_dial(S, c)
        return
    connection.state, connection.alarm = codes.OPEN, np.inf
    connection.flow[OUT].busy = S.now
    connection.flow[BACK].busy = S.now
    connection.heard = S.now
    connection.probes = 0
    S.pool[connection.pool].dialling -= 1
    mark_ready(S, connection.pool)
    rules = S.transport[connection.transport]
    if rules.probes > 0:
        schedule(S, S.now + rules.probe_after, DATA, codes.KEEP_ALIVE, c, connection.generation)
    S.edge[connection.edge].opened += 1
    if not is_single_use(S, connection.transport):
        lifetimes.start_lifetime_timers(S, c)
    if rules.own_dial:
        remove_from_connection_queue(S, connection.pool, connection.dialled_for)
        use_connection(S, c, connection.dialled_for)
    else:
        serve_waiting_attempts(S, c)


@kernel(void, STATE, i8)
def resume_handshake(S, p):
    """Continue a handshake after the server's or the client's CPU work."""
    c, is_at_server = S.packet[p].connection, S.packet[p].kind == codes.SYN
    connection = annex(S).connection[c]
    end_setup_work(S, c)
    S.listener[connection.server].in_setup -= is_at_server
    meters.measure_accept_queue(S, connection.server)
    if connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif is_at_server:
        listeners.send_syn_ack(S, p, 1)
    else:
        packets.free_packet(S, p)
        finish_handshake(S, c)


@kernel(void, STATE, i8)
def receive_handshake(S, p):
    """Handle a handshake packet: the server replies, and the client starts the next round or opens the connection."""
    packet = S.packet[p]
    c = packet.connection
    connection = annex(S).connection[c]
    if packets.is_host_down(S, packet.receiver):
        if packet.kind == codes.SYN and connection.state == codes.OPENING and connection.rounds == 0:
            neighbours.await_resolution(S, c)
        packets.lose_packet(S, p)
    elif connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif packet.kind == codes.SYN:
        listeners.accept_connection(S, p)
    elif packet.ends == 0:
        fail_dial(S, c, codes.REFUSED)
        packets.free_packet(S, p)
    else:
        if connection.rounds == 0:
            has_waited = packet.tries > 0 or packet.known > 0  # then timestamps measure the try that has passed
            round_trip_s = 2.0 * (S.now - packet.sent) if has_waited else S.now - connection.flow[OUT].busy
            update_rtt(S, c, OUT, round_trip_s)
            update_rtt(S, c, BACK, round_trip_s)
        connection.rounds += 1
        work, caller = S.transport[connection.transport].connect_cpu, connection.caller
        if connection.rounds < S.transport[connection.transport].rounds:
            packet.kind = codes.SYN
            packet.key = derive(packet.key, DIAL_SALT)
            answer_handshake(S, p)
        elif work > 0.0 and caller != NONE and crash_count(S, caller) == connection.client_deaths:
            start_setup_work(S, p, caller, work)
        else:
            packets.free_packet(S, p)
            finish_handshake(S, c)


@kernel(void, STATE, i8)
def resend_handshake(S, p):
    """Handle the timer of a handshake or DNS packet: continue, retransmit, or fail the dial."""
    packet = S.packet[p]
    c = packet.connection
    connection, rules = annex(S).connection[c], S.transport[packet.transport]
    if packet.wait == path_codes.FULL_ACCEPT_QUEUE:
        meters.change_level(S, S.listener[connection.server].meter, meters.WAITING, -1)
    if connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif connection.cause == codes.NO_PORT:
        fail_dial(S, c, codes.REFUSED)
        packets.free_packet(S, p)
    elif packet.kind != codes.SYN_ACK and packets.is_host_down(S, packet.sender):
        fail_dial(S, c, codes.CONNECT_TIMEOUT)
        packets.free_packet(S, p)
    elif packet.kind == codes.LOOKUP and annex(S).resolver[S.pool[connection.pool].resolver].count > 0:
        advance_dns_lookup(S, p)
    elif packet.kind == codes.LOOKUP:
        packet.tries += 1
        if S.service[S.instance[connection.server].service].unresolved == 0:
            packet.kind = codes.SYN
            packet.tries = 0
            packet.known = 1
            tracing.trace_dial_continues(S, c)
            packets.send_packet(S, p)
        elif packet.tries < LOOKUP_ATTEMPTS:
            schedule(S, S.now + LOOKUP_S, DATA, codes.RESEND, p, packet.generation)
        else:
            connection.cause = codes.NO_ADDRESS
            fail_dial(S, c, codes.UNAVAILABLE)
            packets.free_packet(S, p)
    elif packet.tries >= (rules.tries + rules.probes_tail if connection.rounds else rules.dials):
        fail_dial(S, c, codes.CONNECT_TIMEOUT)
        packets.free_packet(S, p)
    else:
        packet.tries += 1
        if packet.kind == codes.SYN_ACK and is_server_gone(S, c):
            packet.kind = codes.SYN
            packets.send_reply(S, p)
        else:
            packets.send_packet(S, p)
