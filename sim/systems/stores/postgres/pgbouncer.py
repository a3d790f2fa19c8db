"""PgBouncer 1.18 in front of each server, with the keys and defaults of its pgbouncer.ini.

It takes `max_client_conn` connections, and has `default_pool_size` to its server. In `transaction` mode a request holds
one of these, and further requests wait in their order. In `session` mode a client's connection holds one until it
closes, and further connections wait, for at most `query_wait_timeout`.

Departures: each request is one transaction; PgBouncer takes no time and no CPU, and dies with its server; requests
wait without a limit of time in `transaction` mode.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from sim.core.errors import InputProblem
from sim.core.parameters import Settings, choice, setting
from sim.model.clients import MAX_COUNT, Accepting
from sim.model.machines import Threads


@dataclass(frozen=True)
class PgBouncer(Settings):
    """Settings of PgBouncer, which multiplexes many client connections onto a few server connections."""

    pool_mode: Literal["session", "transaction"] = choice(
        "for how long a client holds a connection to the server", "session", "transaction"
    )
    default_pool_size: int = setting("integer", "connections to the server", 20, at_least=1, also=("pool size",))
    max_client_conn: int = setting(
        "integer", "connections of clients; it refuses more", 100, at_least=1, at_most=MAX_COUNT
    )
    query_wait_timeout_s: float = setting("duration", "how long a client waits for a session", 120.0, above=0)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if "query_wait_timeout" in given and self.pool_mode != "session":
            text = "dsim has it only for pool_mode: session; give the calls a timeout instead"
            yield InputProblem(("query_wait_timeout",), text, is_idle=True)

    def in_front(self, max_connections: int) -> tuple[Threads, Accepting]:
        """Return the concurrency and connection limits that clients see in front of a server with `max_connections`."""
        size = min(self.default_pool_size, max_connections)
        sessions = size if self.pool_mode == "session" else None
        accepting = Accepting(self.max_client_conn, sessions=sessions, session_wait_s=self.query_wait_timeout_s)
        return Threads(size, queue=max(self.max_client_conn - size, 0)), accepting
