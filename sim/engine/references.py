"""Rows that name each other: what one table refers to must exist in the other.

Compiled code follows these numbers without looking. One that leads beyond the rows in use would count for something
else, and one that leads beyond an array would overwrite memory. So they are looked at once, before the run.
"""

from __future__ import annotations

from typing import Any

from sim.core.compiled.histogram import BINS

REFERENCES = {
    "stat": (("edge", "stat"), ("source", "done"), ("queue", "stat"), ("instance", "stats")),
    "histogram": (("edge", "stat"), ("edge", "other_bins"), ("source", "done"), ("queue", "stat")),
    "service": (("edge", "service"), ("instance", "service"), ("channel", "service")),
    "instance": (("queue", "place"), ("broker", "instance"), ("consumer", "instance")),
    "edge": (("consumer", "edge"), ("edge", "mirror"), ("edge", "about")),
    "node": (("instance", "node"),),
    "queue": (("consumer", "queue"), ("queue", "dead_letters")),
    "broker": (("queue", "broker"),),
}
"""By what they refer to, tables and their fields."""


def check_references(S: Any, used: dict[str, int]) -> None:
    """`used`: how many rows of each table are in use. Fails where a row names one that is not there."""
    rows = used | {"histogram": int(S["bins_length"]) // BINS}
    for to, fields in REFERENCES.items():
        for table, field in fields:
            named = S[table][field][: used[table]]
            assert named.max(initial=-1) < max(rows[to], 1), f"{table}.{field} names a {to} that does not exist"
