"""A model of the PgBouncer 1.18 connection pooler in front of each server, with the keys and defaults of pgbouncer.ini.

PgBouncer accepts `max_client_conn` client connections, and keeps `default_pool_size` server connections. In
`transaction` mode, each request holds a server connection, and further requests wait in order of arrival. In `session`
mode, a client connection holds a server connection until it closes, and further client connections wait for at most
`query_wait_timeout`.

Differences from PgBouncer: each request outside a `lock` step is one transaction; the pooler takes no time and no CPU,
and dies with its server; in `transaction` mode, requests wait without a timeout.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from sim.core.errors import InputProblem
from sim.core.parameters import Settings, choice_setting, setting
from sim.core.tuning import CONCURRENCY_CAP
from sim.model.machines import Threads
from sim.model.policies.clients import MAX_COUNT, ServerConnectionLimits


@dataclass(frozen=True)
class PgBouncer(Settings):
    """Settings of PgBouncer, which multiplexes many client connections onto a few server connections."""

    pool_mode: Literal["session", "transaction"] = choice_setting(
        "for how long a client holds a connection to the server", "session", "transaction"
    )
    default_pool_size: int = setting(
        "integer", "connections to the server", 20, at_least=1, also=("pool size",), tuning=CONCURRENCY_CAP
    )
    max_client_conn: int = setting(
        "integer", "connections of clients; it refuses more", 100, at_least=1, at_most=MAX_COUNT, tuning=CONCURRENCY_CAP
    )
    query_wait_timeout_s: float = setting("duration", "how long a client waits for a session", 120.0, above=0)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if "query_wait_timeout" in given and self.pool_mode != "session":
            text = "dsim supports this setting only for pool_mode: session; give the calls a timeout instead"
            yield InputProblem(("query_wait_timeout",), text, is_idle=True)

    def limits_seen_by_clients(self, max_connections: int) -> tuple[Threads, ServerConnectionLimits]:
        """Return the concurrency and connection limits that clients see in front of a server with `max_connections`."""
        size = min(self.default_pool_size, max_connections)
        sessions = size if self.pool_mode == "session" else None
        accepting = ServerConnectionLimits(
            self.max_client_conn, sessions=sessions, session_wait_s=self.query_wait_timeout_s
        )
        return Threads(size, queue=max(self.max_client_conn - size, 0)), accepting
