"""What an open long-lived connection occupies at each hop: a slot of `max_connections`, and a count at the balancer."""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.clients.routes import ARENA_WORDS
from sim.kernel.metrics.meters import measure_connections
from sim.kernel.rpc.channels import reset_channel
from sim.kernel.state.codes import OK, TOO_MANY
from sim.kernel.state.path_codes import CONNECTION_FAILS
from sim.kernel.state.requests import choose_client_group
from sim.kernel.state.rows import opens_connection
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event

_ZERO = np.uint64(0)


@kernel(i8, STATE, i8)
def used_slots(S, instance):
    """Return the long-lived connections of an instance, plus the TCP connections of its other clients."""
    return S.listener[instance].accepted + annex(S).slots[instance].held - annex(S).slots[instance].carriers


@kernel(b1, STATE, i8)
def refuse_if_full(S, row):
    """Return whether an arriving request would open a connection too many. Those being opened have a slot already."""
    if not opens_connection(S, row):
        return False
    host = S.task[row].instance
    free = annex(S).slots[host].limit - used_slots(S, host) - annex(S).slots[host].opening
    if free <= 0:
        S.edge[S.task[row].edge].cause[TOO_MANY] += 1
        trace_event(S, CONNECTION_FAILS, row, TOO_MANY)
    return free <= 0


@kernel(b1, STATE, i8)
def has_free_slots(S, user):
    """Return whether each instance on a client's route can hold another connection."""
    for hop in range(annex(S).client_class[S.user[user].source].hops):
        instance = annex(S).session[user].route[hop]
        if 0 < annex(S).slots[instance].limit <= used_slots(S, instance):
            return False
    return True


@kernel(i8, STATE, i8, i8)
def channel_of_hop(S, user, hop):
    """Return the balancer that has chosen one hop of a client's connection."""
    source = S.user[user].source
    if hop == 0:
        group = S.source[choose_client_group(S, source, user, _ZERO)]
        return group.channels + S.edge[S.branch[group.targets].pc].channel
    proxy = S.instance[annex(S).session[user].route[hop - 1]]
    return proxy.channels + S.edge[annex(S).client_class[source].edges[hop]].channel


@kernel(void, STATE, i8, i8, b1)
def notify_balancer(S, user, hop, is_opened):
    """Report a connection to a balancer that counts outstanding requests, as a request that lasts until it closes."""
    row = channel_of_hop(S, user, hop)
    channel, policy = S.channel[row], S.policy[S.channel[row].policy]
    if not annex(S).counts_connections[channel.policy]:
        return
    if channel.client == 0:
        if S.arena_used + channel.words > ARENA_WORDS:
            return
        reset_channel(S, row)
    endpoint = annex(S).session[user].route[hop] - S.service[channel.service].first_instance
    call_by_address(policy.on_send if is_opened else policy.on_response, address_of(S), row, _ZERO, endpoint, S.now, OK)


@kernel(void, STATE, i8)
def take_slots(S, user):
    session = annex(S).session[user]
    session.held_hops = annex(S).client_class[S.user[user].source].hops
    for hop in range(session.held_hops):
        instance = session.route[hop]
        annex(S).slots[instance].held += 1
        measure_connections(S, instance)
        S.instance[instance].connections += 1
        S.listener[instance].peak = max(S.listener[instance].peak, used_slots(S, instance))
        notify_balancer(S, user, hop, True)


@kernel(void, STATE, i8, i8)
def release_slots(S, user, crashed):
    """Release a connection's slots, if it has any. The instance `crashed` (or -1) has already reset its balancers."""
    session = annex(S).session[user]
    for hop in range(session.held_hops):
        annex(S).slots[session.route[hop]].held -= 1
        measure_connections(S, session.route[hop])
        S.instance[session.route[hop]].connections -= 1
        if hop == 0 or session.route[hop - 1] != crashed:
            notify_balancer(S, user, hop, False)
    session.held_hops = 0
