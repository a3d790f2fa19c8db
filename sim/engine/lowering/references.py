"""Check that the rows that the kernel's tables refer to exist.

Compiled code follows row indexes without bounds checks, so a wrong one would corrupt counts or memory. They are
therefore checked once, before the run.
"""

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
"""For each table, the (table, field) pairs that refer to its rows."""


def check_references(S: Any, used: dict[str, int]) -> None:
    """Assert that all references are within the used rows; `used` has their number for each table."""
    rows = used | {"histogram": int(S["bins_length"]) // BINS}
    for to, fields in REFERENCES.items():
        for table, field in fields:
            named = S[table][field][: used[table]]
            assert named.max(initial=-1) < max(rows[to], 1), f"{table}.{field} names a {to} that does not exist"
