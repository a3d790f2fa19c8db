"""The kernel's tables in WebAssembly: smaller capacities, and memory that is reused from run to run."""

from collections.abc import Collection, Iterator
from typing import Any

import numpy as np

from sim.core.compiled.wasm import table_rows
from sim.core.compiled.wasm_memory import zeroed_buffer

LARGE = 1 << 20
"""A table with at least this many rows gets half of them, so tables that share row numbers stay equally long."""
DIVISORS = dict.fromkeys(("arena", "channel", "pool", "time_wait", "route", "stat", "link"), 16)
"""The exceptions. A table that is indexed by the rows of another must not have a larger divisor than that one."""
DIVISORS |= dict.fromkeys(
    ("connection", "packet", "proposal", "message", "repeat", "origin", "cell", "member", "latency"), 4
)
DIVISORS |= {"key_write": 1, "key_bucket": 1}  # a full one forgets keys, which would change results silently
DIVISORS |= {"delivery": DIVISORS["message"], "origin_version": DIVISORS["origin"]}
DIVISORS |= dict.fromkeys(("period_cell", "period_bins", "period_flow", "period_wait"), 32)
DIVISORS |= dict.fromkeys(("equal_links", "resource", "transfer", "body", "crossing", "usage"), 16)
DIVISORS |= {"envelope": DIVISORS["packet"]}
DIVISORS |= {"tenant": 1}  # the scenario language allows as many as the native table holds
DENSE = frozenset(
    {"task", "call", "packet", "connection", "peer_message", "proposal", "message", "origin", "key_write"}
    | {"heap", "ready", "held", "armed", "outbox", "instance", "node", "edge", "tried_server", "request_start"}
)
"""Tables that are filled from their first row on, with rows that are not all zero. Listing one only saves time."""


def shrink(tables: dict[str, tuple[Any, Any]]) -> dict[str, tuple[Any, Any]]:
    """Return the row types and capacities of tables in WebAssembly."""

    def capacity(name: str, rows: Any) -> Any:
        if name in DIVISORS:
            return table_rows(rows, DIVISORS[name])
        return table_rows(rows) if isinstance(rows, int) and rows >= LARGE else rows

    return {name: (kind, capacity(name, rows)) for name, (kind, rows) in tables.items()}


def allocate(*records: np.dtype[Any], dense: Collection[str] = DENSE) -> Any:
    """Return zeroed memory for adjacent records."""

    def dense_ranges() -> Iterator[tuple[int, int]]:
        start = 0
        for record in records:
            fields = (field for name, field in (record.fields or {}).items() if name in dense)
            yield from ((start + field[1], field[0].itemsize) for field in fields)
            start += record.itemsize

    return zeroed_buffer(sum(record.itemsize for record in records), dense_ranges())
