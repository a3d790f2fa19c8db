"""Long-lived connections, as with WebSockets.

Each closed-loop user is one client. Its request opens a connection to the instance that answers, and its think time is
the connection's lifetime. If the request fails or the connection breaks, it tries again after a back-off.

At the end of its lifetime, a connection is replaced: it carries the client's messages until the request for the next
one has ended. It gives up its slots at once, so that a server at its limit has room for the replacement.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.core.compiled.keys import BACKOFF_WORD, PHASE_WORD, THINK_SALT
from sim.core.distributions import sample
from sim.kernel.clients.routes import is_route_up, passes_through, set_first_route
from sim.kernel.clients.slots import has_free_slots, release_slots, take_slots
from sim.kernel.state import codes
from sim.kernel.state.codes import OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import distribution_data
from sim.kernel.state.tables import STATE, annex

MAX_DOUBLINGS = 60


@kernel(u8, STATE, i8)
def timer_key(S, user):
    source = S.source[S.user[user].source]
    person = derive(derive(source.key, np.uint64(user - source.first_user)), THINK_SALT)
    return derive(person, np.uint64(annex(S).session[user].generation))


@kernel(void, STATE, i8, f8)
def set_timer(S, user, after_s):
    session = annex(S).session[user]
    session.generation += 1
    schedule(S, S.now + after_s, codes.DATA, codes.THINK, user, session.generation)


@kernel(void, STATE, i8, i8)
def set_disconnected(S, user, is_disconnected):
    clients, session = annex(S).client_class[S.user[user].source], annex(S).session[user]
    clients.disconnected_area += clients.disconnected * (S.now - clients.changed_at)
    clients.changed_at = S.now
    clients.disconnected += is_disconnected - session.is_disconnected
    if S.cohort_start <= S.now <= S.cohort_end:
        clients.most_disconnected = max(clients.most_disconnected, clients.disconnected)
    session.is_disconnected, session.is_closing = is_disconnected, 0
    if is_disconnected:
        session.failures = 0
        release_slots(S, user, codes.NONE)
    else:
        take_slots(S, user)


@kernel(b1, STATE, i8)
def is_replacing(S, user):
    """Return whether a client still uses a connection whose lifetime has ended, while it opens the next one."""
    session = annex(S).session[user]
    return not session.is_disconnected and session.held_hops == 0


@kernel(f8, STATE, i8)
def lifetime(S, user):
    gap = S.source[S.user[user].source].arrival.gap
    return sample(S.distribution[gap], distribution_data(S), timer_key(S, user), S.user[user].cycle)


@kernel(void, STATE, i8, f8)
def back_off(S, user, noticed_after_s):
    clients, session = annex(S).client_class[S.user[user].source], annex(S).session[user]
    wait_s = min(clients.longest, clients.initial * clients.factor ** float(min(session.failures, MAX_DOUBLINGS)))
    share = clients.least + clients.spread * uniform(timer_key(S, user), BACKOFF_WORD)
    session.failures += 1
    set_timer(S, user, noticed_after_s + wait_s * share)


@kernel(void, STATE, i8, f8)
def break_connection(S, user, noticed_after_s):
    annex(S).client_class[S.user[user].source].broken += 1
    set_disconnected(S, user, 1)
    back_off(S, user, noticed_after_s)


@kernel(void, STATE, i8)
def connect_all(S, source_row):
    """Start with all clients connected, as far as their servers have room."""
    source = S.source[source_row]
    for user in range(source.first_user, source.first_user + source.users):
        set_first_route(S, user)
        if not is_route_up(S, user):
            break_connection(S, user, 0.0)
        elif has_free_slots(S, user):
            set_disconnected(S, user, 0)
            remaining = uniform(timer_key(S, user), PHASE_WORD) if source.arrival.a > 0.0 else 1.0
            set_timer(S, user, remaining * lifetime(S, user))
        else:
            set_disconnected(S, user, 1)
            back_off(S, user, 0.0)


@kernel(b1, STATE, i8, i8)
def handle_timer(S, user, generation):
    """Return whether a client now opens a connection, because its back-off or its connection's lifetime has ended."""
    session = annex(S).session[user]
    if generation != session.generation:
        return False
    if session.is_closing:
        break_connection(S, user, 0.0)
        return False
    if session.is_disconnected:
        session.route[0] = codes.NONE
    else:
        session.failures = 0
        release_slots(S, user, codes.NONE)
    return True


@kernel(void, STATE, i8, i8)
def handle_answer(S, call_row, outcome):
    call = S.call[call_row]
    if outcome == OK and is_route_up(S, call.user) and has_free_slots(S, call.user):
        set_disconnected(S, call.user, 0)
        set_timer(S, call.user, lifetime(S, call.user))
    else:
        if is_replacing(S, call.user):
            set_disconnected(S, call.user, 1)
        back_off(S, call.user, 0.0)


@kernel(void, STATE, i8, b1, i8)
def end_connections(S, instance, has_crashed, silent):
    """Break the connections of an instance that has crashed, or start to close those of one that stops. The clients of
    a dead host notice it at their next heartbeat."""
    for user in range(S.session_count):
        clients, session = annex(S).client_class[S.user[user].source], annex(S).session[user]
        if not session.is_disconnected and passes_through(S, user, instance):
            share = uniform(timer_key(S, user), PHASE_WORD)
            if is_replacing(S, user):
                if has_crashed:  # its request for the next connection is under way, so it needs no timer
                    clients.broken += 1
                    set_disconnected(S, user, 1)
                    session.route[0], session.failures = codes.NONE, 1
            elif has_crashed:
                release_slots(S, user, instance)
                break_connection(S, user, silent * share * clients.heartbeat)
            elif clients.close_over > 0.0 and not session.is_closing:
                session.is_closing = 1
                set_timer(S, user, share * clients.close_over)
