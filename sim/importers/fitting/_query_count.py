"""Check the guessed number of queries in a request against the recorded latencies.

CPU time cannot tell one large query from many small ones. But many queries reconnect whenever requests overlap, and
that shows in the tail of the latency. So the recording gives an upper bound.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from sim.importers.fitting._from_metrics.connections import QueryCountAssumption
from sim.importers.fitting.agreement import TOLERANCE, compare_with_recording
from sim.importers.fitting.description import SystemDescription


def guessed_queries(description: SystemDescription) -> int:
    return max((one.queries for one in description.assumptions if isinstance(one, QueryCountAssumption)), default=1)


def limit_queries(
    first: SystemDescription, describe: Callable[[int], SystemDescription], folder: Path | None
) -> SystemDescription:
    """Halve the number of queries until the simulated p99 is no longer too high, if they are what makes it so.

    Args:
        describe: returns the description with at most this many queries.
        folder: has the description's data files.
    """
    description, ratio = first, _p99_ratio(first, folder)
    if ratio <= 1.0 + TOLERANCE:
        return first
    allowed = max(_p99_ratio(describe(1), folder), 1.0) + TOLERANCE
    while ratio > allowed:
        description = describe(guessed_queries(description) // 2)
        ratio = _p99_ratio(description, folder)
    return description


def _p99_ratio(description: SystemDescription, folder: Path | None) -> float:
    """Return the simulated p99 over the recorded one, weighted by rate; 1 if no difference is significant."""
    rows = compare_with_recording(description.system, description.write("queries.yaml", folder).scenario)
    rows = [row for row in rows if row.per_s and row.recorded.p99_s > 0.0 and row.simulated.p99_s > 0.0]
    if not any(row.difference for row in rows):
        return 1.0
    return sum(row.per_s * row.simulated.p99_s for row in rows) / sum(row.per_s * row.recorded.p99_s for row in rows)
