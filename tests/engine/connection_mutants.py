"""Mutants of the connection life cycle, which the worked examples and the measurements must catch.

`NUMBA_DISABLE_JIT=1 python -m tests.engine.connection_mutants` applies each to the interpreted kernel.
"""

import sys
from collections.abc import Callable

from tests.engine import test_connections as stories
from tests.engine import test_reconnect_backoff as backoff
from tests.engine.mutation import plant_all
from tests.validation.real import test_connections as measured
from tests.validation.reference.kernel_mutants import Mutant

CONNECTIONS, DIALS, DOORS = (
    "sim.kernel.transport.connections",
    "sim.kernel.transport.dials",
    "sim.kernel.transport.listeners",
)
LIFETIMES, HANDSHAKES = "sim.kernel.transport.lifetimes", "sim.kernel.transport.handshakes"
BACKOFF = "sim.kernel.transport.backoff"
MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "a request stays with the server that it waited for": (
        Mutant(CONNECTIONS, "use_connection", "if task.instance != connection.server:", "if False:"),
        stories.test_a_waiting_request_takes_the_first_free_connection_to_any_server,
    ),
    "those who wait dial the old server again": (
        Mutant(DIALS, "dial_extra_connection", "if pool.shared:", "if False:"),
        stories.test_the_lower_bound_on_requests_holds,
    ),
    "a balancer does not count connections": (
        Mutant(DIALS, "mark_opening", "connections += 1", "connections += 0"),
        stories.test_a_new_connection_goes_to_the_server_with_the_fewest_of_all_clients,
    ),
    "ages have no jitter": (
        Mutant(LIFETIMES, "start_lifetime_timers", "AGE_JITTER", "0.0"),
        stories.test_a_server_closes_a_connection_at_its_maximum_age_with_jitter,
    ),
    "a server stops without a word": (
        Mutant(LIFETIMES, "drain_connections", "connection.dismissed = S.now", "pass"),
        stories.test_a_stopping_server_disconnects_its_clients,
    ),
    "a server serves on a connection that it has closed": (
        Mutant(LIFETIMES, "check_server_timeouts", "connection.cause = codes.CLOSED_IDLE", "pass"),
        measured.test_node_resets_what_is_sent_in_the_last_round_trip,
    ),
    "a long request counts as idleness": (
        Mutant(LIFETIMES, "check_server_timeouts", "else connection.asked", "else 0"),
        stories.test_a_connection_with_a_request_is_not_idle,
    ),
    "one connection too many is taken": (
        Mutant(DOORS, "accept_connection", "most_accepted <= listener.accepted", "most_accepted < listener.accepted"),
        measured.test_postgres_and_pgbouncer_serve_as_many_clients_as_measured,
    ),
    "sessions are shared": (
        Mutant(DOORS, "assign_free_sessions", "listener.most_sessions == 0", "True"),
        measured.test_postgres_and_pgbouncer_serve_as_many_clients_as_measured,
    ),
    "a server hears of a dead host": (
        Mutant(DOORS, "release_slots_after_crash", " and not silent", ""),
        stories.test_a_crashed_client_frees_its_connection_slots_unless_its_host_dies,
    ),
    "the host answers pings": (
        Mutant(LIFETIMES, "receive_control_frame", "is_paused(S, connection.server)", "False"),
        stories.test_only_a_ping_detects_a_paused_process,
    ),
    "the user timeout waits for the next retransmission": (
        Mutant("sim.kernel.transport.packets", "schedule_retransmission", "user_timeout_at(S, p)", "np.inf"),
        stories.test_the_user_timeout_closes_a_dead_connection,
    ),
    "the reconnect back-off does not grow": (
        Mutant(BACKOFF, "backoff_s", "MULTIPLIER", "1.0"),
        backoff.test_the_wait_grows,
    ),
    "a long back-off does not extend the connect timeout": (
        Mutant(BACKOFF, "redial", "backoff_s(S, c)", "0.0"),
        backoff.test_a_dial_to_a_dead_host_may_take_as_long_as_the_next_wait,
    ),
    "glibc gives up with the search list": (
        Mutant(HANDSHAKES, "advance_dns_lookup", "resolver.goes_on", "False"),
        measured.test_glibc_waits_and_gives_up_as_measured,
    ),
}


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
