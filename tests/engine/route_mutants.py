"""Mutants of per-connection balancing and of duplicated calls, which the worked examples must catch.

`NUMBA_DISABLE_JIT=1 python -m tests.engine.route_mutants` applies each to the interpreted kernel.
"""

import sys
from collections.abc import Callable

from tests.engine import test_routes as stories
from tests.engine.mutation import plant_all
from tests.validation.reference.kernel_mutants import Mutant

CALLS, CONNECTIONS = "sim.kernel.rpc.calls", "sim.kernel.transport.connections"
MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "each request gets its server": (
        Mutant(CALLS, "choose_server", "if S.edge[call.edge].by_connection:", "if False:"),
        stories.test_one_connection_of_http2_suffices_where_more_are_allowed,
    ),
    "a connection that is being dialled is not shared": (
        Mutant(CONNECTIONS, "connected_server", "pool.dialling * streams > pool.waiting", "False"),
        stories.test_one_connection_of_http2_suffices_where_more_are_allowed,
    ),
    "idle connections are counted for each server": (
        Mutant(CONNECTIONS, "serve_waiting_attempts", "S.pool[pool.keeper].idle > rules.most_idle", "False"),
        stories.test_go_keeps_two_idle_connections_to_all_servers_together,
    ),
    "all calls are copied": (
        Mutant(CALLS, "mirror_call", ">= edge.mirror_share", ">= 1.0"),
        stories.test_copies_change_nothing_for_the_callers,
    ),
}


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
