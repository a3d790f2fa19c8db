"""gRPC's reconnect back-off: after a failed dial, calls fail at once while the client redials in the background.

A pool stands for a subchannel. It is in TRANSIENT_FAILURE from a failed dial until a dial succeeds, and has one
connection row for all that time, which either waits or is being opened.

Source: grpc-go 1.60.1: `resetTransport` in clientconn.go, `Exponential.Backoff` in internal/backoff, and
`updateSubConnState` in balancer/base and pickfirst.go. Its `pick_first` has one back-off for all addresses; here each
address has its own.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.rpc.channels import pick_server
from sim.kernel.rpc.dry_runs import new_unsent_call
from sim.kernel.state import codes
from sim.kernel.state.codes import LATE, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import crash_count, free_call
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import dials, packets

MULTIPLIER, JITTER = 1.6, 0.2
MAX_EXPONENT = 200
BACKOFF_SALT = np.uint64(0x4241434B)


@kernel(f8, STATE, i8)
def backoff_s(S, c):
    """Return the wait that follows if this dial fails. The first wait has no jitter, and jitter may exceed the cap."""
    connection = annex(S).connection[c]
    rules, failures = S.transport[connection.transport], S.pool[connection.pool].failed_dials
    if failures == 0:
        return rules.backoff
    wait_s = min(rules.backoff * MULTIPLIER ** float(min(failures, MAX_EXPONENT)), rules.max_backoff)
    return wait_s * (1.0 + JITTER * (2.0 * uniform(derive(connection.key, BACKOFF_SALT), 0) - 1.0))


@kernel(b1, STATE, i8)
def is_address_known(S, pool_row):
    """Return whether a pool's server is in its client's view. An address that all servers share is always known."""
    channel = S.channel[S.pool[pool_row].channel]
    view = S.listing[channel.listing]
    for index in range(view.start, view.start + view.count):
        if S.member[index] == pool_row - channel.pools:
            return True
    return S.pool[pool_row].shared > 0


@kernel(void, STATE, i8, i8)
def set_failed_dials(S, pool_row, count):
    pool = S.pool[pool_row]
    S.channel[pool.channel].failed_pools += int(count > 0) - int(pool.failed_dials > 0)
    pool.failed_dials = count


@kernel(void, STATE, i8)
def cancel_backoff(S, pool_row):
    """Forget a pool's failed dials, so that its next attempt dials at once."""
    if S.pool[pool_row].failed_dials == 0:
        return
    c = S.pool[pool_row].redial
    set_failed_dials(S, pool_row, 0)
    if annex(S).connection[c].state == codes.OPENING:
        dials.abort_dial(S, c)
    else:
        annex(S).connection[c].state = codes.CLOSING
        packets.free_connection_if_drained(S, c)


@kernel(void, STATE, i8, i8)
def cancel_backoffs(S, channel_row, keeps_known):
    """Cancel all back-offs of a channel, or only those of the servers that have left its view."""
    channel = S.channel[channel_row]
    for pool_row in range(channel.pools, channel.pools + S.service[channel.service].instance_count):
        if S.pool[pool_row].failed_dials > 0 and not (keeps_known and is_address_known(S, pool_row)):
            cancel_backoff(S, pool_row)


@kernel(void, STATE, i8)
def mark_ready(S, pool_row):
    """Reset a pool's back-off after a successful dial."""
    channel = S.channel[S.pool[pool_row].channel]
    set_failed_dials(S, pool_row, 0)
    if channel.uses_one_server:
        channel.ready_pool = pool_row


@kernel(void, STATE, i8)
def schedule_redial(S, c):
    failed = annex(S).connection[c]
    pool = S.pool[failed.pool]
    pool.dial_cause = failed.cause
    pool.redial = dials.allocate_connection(S, failed.pool, failed.transport)
    redial = annex(S).connection[pool.redial]
    redial.server, redial.caller, redial.client = failed.server, failed.caller, failed.client
    redial.edge, redial.source, redial.index = failed.edge, failed.source, failed.index
    redial.key = derive(failed.key, BACKOFF_SALT)
    schedule(S, S.now + backoff_s(S, c), LATE, codes.GIVE_UP, pool.redial, redial.generation)
    set_failed_dials(S, failed.pool, pool.failed_dials + 1)


@kernel(void, STATE, i8, i8)
def fail_dial(S, c, outcome):
    """Handle a failed dial. If the transport backs off and the pool has no other connection, plan the next dial."""
    connection = annex(S).connection[c]
    pool_row, pool = connection.pool, S.pool[connection.pool]
    if S.transport[connection.transport].backoff > 0.0 and pool.open == 1 and not dials.is_orphaned_connection(S, c):
        if S.channel[pool.channel].ready_pool == pool_row:  # pick_first starts again with all addresses
            S.channel[pool.channel].ready_pool = NONE
            cancel_backoffs(S, pool.channel, 0)
        if is_address_known(S, pool_row) and crash_count(S, connection.caller) == connection.client_deaths:
            schedule_redial(S, c)
            while pool.waiting_head != NONE:
                dials.fail_waiting_attempt(S, pool_row, pool.waiting_head, outcome, connection.cause)
        else:
            set_failed_dials(S, pool_row, 0)
    dials.handle_dial_failure(S, c, outcome)


@kernel(void, STATE, i8)
def redial(S, c):
    """Dial at the end of a back-off, unless the client has crashed, is idle, or has the one server that it needs."""
    connection = annex(S).connection[c]
    pool = S.pool[connection.pool]
    channel = S.channel[pool.channel]
    has_server = channel.ready_pool != NONE and is_address_known(S, channel.ready_pool)
    is_idle = S.now - channel.used_at > S.transport[connection.transport].idle_for
    if has_server or is_idle or crash_count(S, connection.caller) != connection.client_deaths:
        cancel_backoff(S, connection.pool)
        return
    if pool.shared:
        call = new_unsent_call(
            S, connection.caller, connection.source, connection.edge, connection.index, connection.key
        )
        endpoint = pick_server(S, call, connection.key)
        free_call(S, call)
        if endpoint != NONE:
            connection.server = S.service[channel.service].first_instance + endpoint
    dials.mark_opening(S, c)
    dials.start_dial(S, c, max(S.transport[connection.transport].dial_for, backoff_s(S, c)))
