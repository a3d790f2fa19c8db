"""`haproxy`: each client remembers the server of each session, which is the `key` of its requests. `cookie`: the user's
browser remembers the server, so all clients send a session to the same one."""

from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import KEEP_ALL
from sim.kernel.rpc.sessions import look_up_session, store_session
from sim.kernel.state.codes import ERROR, OK, SHED
from sim.model.filters.filter import Filter, register

EXPIRE = Parameter(
    "duration",
    "time without a request after which a session ends",
    0.0,
    above=0.0,
    words={"none": 0.0},
    example="30min",
)


class StickySessions(Filter):
    """Base class of sticky sessions: the balancer routes a session's first request, and its server gets the later ones.

    If the client no longer considers that server healthy, the balancer picks again. Until then, requests and their
    retries go to the dead server.
    """

    stage = "stick"
    is_shared = True

    def _cache_key(state, table, key):
        server = look_up_session(state, table, key)
        return server if server >= 0 else KEEP_ALL

    def candidates(state, table, view, room, key):
        server = look_up_session(state, table, key)
        for endpoint in view:
            if endpoint == server:
                room[0] = endpoint
                return 1
        return len(view)

    def on_response(state, table, key, endpoint, outcome):
        if outcome in (OK, ERROR, SHED):
            store_session(state, table, key, endpoint)


@register
class HaproxyStickTable(StickySessions):
    """Sticky sessions through HAProxy's `stick-table` with `stick on`.

    Each client keeps a table from sessions to servers in memory, and loses the table when it dies. A full table evicts
    the session that has been idle longest.

    Source: HAProxy 3.5, sticking_rule_find_target and process_store_rules in stream.c.
    """

    name = "haproxy"
    parameters = {
        "size": Parameter("integer", "sessions that a client remembers", 100_000, at_least=1, at_most=10_000_000),
        "expire": EXPIRE,
    }


@register
class Cookie(StickySessions):
    """Sticky sessions through a cookie, as with HAProxy's `cookie … insert`.

    The user's browser stores the server's name and sends it with each request. So all instances of a client send a
    session to the same server, even after they restart. The model has room for a million sessions.
    """

    name = "cookie"
    parameters = {"expire": EXPIRE}
