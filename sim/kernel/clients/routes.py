"""The route of a long-lived connection: one instance of each proxy, and one of the backend.

The balancers choose it for the request that opens the connection. It is collected from the responses on their way back,
so attempts that fail or lose to a hedge leave no trace. Messages then follow it without being balanced.
"""

import numpy as np

from sim.core.compiled.addresses import prefetch
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.core.compiled.keys import CANDIDATES, CLIENT_GROUP_WORD, THINK_SALT
from sim.kernel.rpc import filters
from sim.kernel.rpc.channels import pick_server
from sim.kernel.rpc.dry_runs import new_unsent_call, report_instant_success
from sim.kernel.rpc.functions import prepare_channel
from sim.kernel.state.client_tables import CLIENT_CLASS, UNPINNED
from sim.kernel.state.codes import NONE
from sim.kernel.state.requests import choose_client_group, request_key
from sim.kernel.state.rows import free_call, is_instance_up
from sim.kernel.state.tables import CAPACITY, STATE, annex

ARENA_WORDS = CAPACITY["arena"]


@kernel(b1, STATE, i8)
def needs_balancer(S, call_row):
    """Return whether a call's balancer prefers some servers even without load, and there is room for its state."""
    channel, is_keyed = S.channel[S.call[call_row].channel], S.edge[S.call[call_row].edge].hooks & filters.KEYED
    has_room = channel.client != 0 or S.arena_used + channel.words <= ARENA_WORDS
    return has_room and (is_keyed | channel.uses_one_server | channel.is_weighted) != 0


@kernel(void, STATE, i8)
def set_first_route(S, user):
    """Place a client's connection where its request could have gone: within each caller's view, locality and subset.

    Among these servers the clients are spread evenly, unless the balancer goes by keys, weights or order.
    """
    source, route = S.user[user].source, annex(S).session[user].route
    clients, number = annex(S).client_class[source], user - S.source[source].first_user
    key, caller, routes = derive(S.source[source].key, np.uint64(number)), NONE, 1
    group = choose_client_group(S, source, user, key)
    for hop in range(clients.hops):
        edge = clients.edges[hop] if hop > 0 else S.branch[S.source[group].targets].pc
        key = derive(key, CANDIDATES)
        call = new_unsent_call(S, caller, group, edge, number, key)
        S.call[call].user = user if hop == 0 else NONE
        listing, endpoint = S.channel[S.call[call].channel].listing, NONE
        if needs_balancer(S, call):
            endpoint = pick_server(S, call, key)
            if endpoint != NONE and S.channel[S.call[call].channel].is_weighted:
                report_instant_success(S, S.call[call].channel, endpoint)
        else:
            view = S.listing[filters.filter_candidates(S, call, listing, key)]
            if view.count > 0:
                endpoint = S.member[view.start + (user // routes + user % routes) % view.count]
                routes *= view.count
        free_call(S, call)
        if endpoint == NONE:
            route[hop] = NONE
            return
        route[hop] = caller = S.service[clients.services[hop]].first_instance + endpoint


@kernel(b1, STATE, i8)
def is_route_up(S, user):
    for hop in range(annex(S).client_class[S.user[user].source].hops):
        instance = annex(S).session[user].route[hop]
        if instance == NONE or not is_instance_up(S, instance):
            return False
    return True


@kernel(b1, STATE, i8, i8)
def passes_through(S, user, instance):
    found = False
    for hop in range(annex(S).client_class[S.user[user].source].hops):
        found |= annex(S).session[user].route[hop] == instance
    return found


@kernel(i8, STATE, CLIENT_CLASS, i8)
def hop_of_call(S, clients, call_row):
    """Return which hop of these clients' connections a call makes, or -1. Probes, mirrors and deliveries make none."""
    call, previous = S.call[call_row], NONE
    caller = NONE if call.client == NONE else S.instance[call.client].service
    for hop in range(clients.hops):
        if caller == previous and S.edge[call.edge].service == clients.services[hop] and call.ticket == NONE:
            return hop
        previous = clients.services[hop]
    return NONE


@kernel(void, STATE, i8, i8)
def extend_route(S, call_row, attempt):
    """Hand the route of a successful attempt, from its instance on, to the proxy or the client that has sent it."""
    call = S.call[call_row]
    if call.source == NONE or attempt == NONE:
        return
    clients, behind = annex(S).client_class[call.source], annex(S).upstream[attempt]
    hop, handler = hop_of_call(S, clients, call_row), call.task
    if hop == NONE or (call.user if hop == 0 else handler) == NONE:
        return
    if hop > 0:
        while S.task[handler].parent != NONE:
            handler = S.task[handler].parent
        annex(S).upstream[handler].stamp = S.task[handler].generation + 1
    route = annex(S).upstream[handler].route if hop > 0 else annex(S).session[call.user].route
    route[hop] = S.task[attempt].instance
    for later in range(hop + 1, clients.hops):
        route[later] = behind.route[later] if behind.stamp == S.task[attempt].generation + 1 else NONE


@kernel(i8, STATE, i8, i8)
def sender_of_message(S, source, index):
    """Return the random client whose connection carries a request, from the request's region if it has any.

    All calls of the request give the same client.
    """
    messages = annex(S).client_class[source]
    key, clients = derive(S.source[messages.number].key, np.uint64(index)), S.source[messages.over]
    if messages.sender_draws == 0:
        return clients.first_user + np.int64(request_key(S, source, index))
    draws = 0
    while True:
        key, draws = derive(key, THINK_SALT), draws + 1
        user = clients.first_user + int(uniform(key, CLIENT_GROUP_WORD) * clients.users)
        if draws >= messages.sender_draws:
            return user
        if S.source[choose_client_group(S, messages.over, user, key)].zone == S.source[source].zone:
            return user


@kernel(i8, STATE, i8)
def first_hop_sender(S, call_row):
    """Return `sender_of_message`, and draw that of the next request, so that its session is loaded meanwhile."""
    call = S.call[call_row]
    number = annex(S).client_class[call.source].number
    ahead = annex(S).client_class[number]
    is_known = call.index > 0 and ahead.next_index == call.index and ahead.next_group == call.source
    user = ahead.next_sender if is_known else sender_of_message(S, call.source, call.index)
    ahead.next_index = call.index + 1
    ahead.next_group = choose_client_group(S, number, NONE, derive(S.source[number].key, np.uint64(call.index + 1)))
    ahead.next_sender = sender_of_message(S, ahead.next_group, call.index + 1)
    prefetch(annex(S).session, ahead.next_sender)
    return user


@kernel(i8, STATE, i8)
def server_of_message(S, call_row):
    """Return the ordinal of the next instance on a message's connection, -1 if that is broken, or UNPINNED."""
    call = S.call[call_row]
    hop = hop_of_call(S, annex(S).client_class[annex(S).client_class[call.source].over], call_row)
    if hop == NONE:
        return UNPINNED
    session = annex(S).session[
        first_hop_sender(S, call_row) if hop == 0 else sender_of_message(S, call.source, call.index)
    ]
    # A message that was under way when its connection was replaced goes on. Only a broken one leads to a back-off.
    is_on_earlier_route = hop > 0 and session.route[hop - 1] != call.client
    if session.is_disconnected or (is_on_earlier_route and session.failures > 0):
        return NONE
    prepare_channel(S, call_row)
    return session.route[hop] - S.service[S.edge[call.edge].service].first_instance
