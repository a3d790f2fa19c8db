"""Row types and codes for tenants and long-lived connections. See `sim.kernel.clients`."""

from sim.core.compiled.row_types import row

MAX_TENANTS = 1 << 20
"""The limit on the tenants of all traffic classes together."""

MAX_HOPS = 4
"""The limit on the services along a connection: its proxies and its backend."""
UNPINNED = -2
"""The result of FIND_SERVER for a call that follows no connection."""

START, TIMER, ANSWERED, REQUESTED, CRASHED, STOPPING, FIND_SERVER, ATTEMPT_SUCCEEDED, ARRIVED = range(9)
"""Notifications to the clients unit: a traffic class starts; a user's timer fires; a request ends or begins; an
instance crashes or is told to stop; a message needs the server of its connection; an attempt has succeeded; a request
arrives at an instance with a connection limit."""

CLIENT_CLASS = row(
    ("tenants", "i4"),  # 0: they are not counted
    ("first_tenant", "i4"),  # row in `tenant`
    ("is_long_lived", "i4"),
    ("over", "i4"),  # the traffic class whose connections carry its requests; -1
    ("number", "i4"),  # of its traffic class
    ("hops", "i4"),
    ("services", "i4", (MAX_HOPS,)),  # that its connections pass through, ending with the backend
    ("edges", "i4", (MAX_HOPS,)),  # the call to each of them but the first
    ("next_index", "i8"),  # a request whose sender is already drawn
    ("next_group", "i4"),
    ("next_sender", "i4"),
    (
        "sender_draws",
        "i4",
    ),  # with `over`: the most draws to find a connection in this group's region; 0: the key is the client
    ("disconnected", "i8"),  # clients now
    ("most_disconnected", "i8"),  # in the measured interval
    ("broken", "i8"),  # connections that a server has ended
    ("disconnected_area", "f8"),  # client-seconds, up to `changed_at`
    ("changed_at", "f8"),  # s
    ("initial", "f8"),  # s, the first back-off
    ("factor", "f8"),
    ("longest", "f8"),  # s
    ("least", "f8"),  # share of the back-off that is waited in any case
    ("spread", "f8"),  # how much more it may be
    ("heartbeat", "f8"),  # s
    ("close_over", "f8"),  # s; 0: a server that stops keeps its connections until it exits
)
"""The settings of one client group. The first group of a traffic class also has its state."""

SESSION = row(
    ("route", "i4", (MAX_HOPS,)),  # the instance at each hop; -1: its request did not get there
    ("is_disconnected", "i4"),
    ("generation", "i4"),  # incremented with each new timer, which makes the earlier ones stale
    ("failures", "i4"),  # since it was last connected
    ("is_closing", "i4"),  # 1: its timer is the server's, which will close the connection
    ("held_hops", "i4"),  # instances of `route` at which it has a slot
)

SLOTS = row(
    ("limit", "i4"),  # 0: none
    ("held", "i4"),  # by long-lived connections
    ("opening", "i4"),  # requests present that open one
    ("carriers", "i4"),  # accepted TCP connections that only carry the requests of those, and so do not count again
    ("meter", "i4"),  # of the open connections (`sim.kernel.metrics.meters`)
    ("session_meter", "i4"),
)
"""The connection slots of an instance."""

UPSTREAM = row(
    ("stamp", "i4"),  # 1 + the generation of the task for which `route` was written
    ("route", "i4", (MAX_HOPS,)),
)
"""The instances behind a proxy that have accepted the connection which one of its tasks is opening."""

TENANT = row(("offered", "i4"), ("ended", "i4"), ("good", "i4"))
