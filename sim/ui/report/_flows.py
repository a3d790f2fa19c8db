"""The table of background work."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence

from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_quantity
from sim.experiment._metrics.flows import FlowSummary

MOST_ROWS = 12
COUNTS = {
    "failed": "given up",
    "unfinished": "unfinished",
    "killed": "killed",
    "retried": "retried",
    "redelivered": "redelivered",
    "expired": "timed out",
    "duplicates": "done twice",
    "stale_reads": "stale reads",
}
"""The counts that appear if they are not 0, with their labels."""


def jobs_grid(jobs: Sequence[FlowSummary], *, has_queues: bool, full: bool) -> list[TextTable]:
    """Return a table of the flows of background work, unless the lines about a single queue already say the same."""
    shown = [job for job in jobs if job.offered]
    has_batches = any(job.batch_size_mean > 0 for job in shown)
    is_more = has_batches or any(job.killed or job.retried or job.stale_reads for job in shown)
    if not shown or not (full or len(shown) > 1 or is_more or not has_queues):
        return []
    columns: dict[str, Callable[[FlowSummary], str]] = {
        "background work": lambda job: job.flow,
        "items": lambda job: _count_text(job.offered),
        "mean": lambda job: _time_text(job.latency_mean_s),
        "slowest": lambda job: _time_text(job.latency_max_s),
        "backlog": lambda job: _time_text(job.backlog_s),
    }
    if has_batches:
        columns["per batch"] = lambda job: _count_text(job.batch_size_mean)
    if any(map(_events_text, shown)):
        columns["in each run"] = _events_text
    slowest = shown if full else sorted(shown, key=lambda job: -job.backlog_s)[:MOST_ROWS]
    rows = [[text(job) for text in columns.values()] for job in shown if job in slowest]
    left_out = f"{len(shown) - len(rows)} flows with shorter backlogs are left out" if len(shown) > len(rows) else ""
    return [TextTable(left_out, list(columns), rows)]


def _events_text(job: FlowSummary) -> str:
    counts = {label: getattr(job, name) for name, label in COUNTS.items()}
    return ", ".join(f"{_count_text(count)} {label}" for label, count in counts.items() if count > 0)


def _time_text(time_s: float) -> str:
    return MISSING if math.isnan(time_s) else format_quantity(time_s, "time") if time_s else "0"


def _count_text(count: float) -> str:
    if math.isnan(count):
        return MISSING
    return f"{count:,.0f}" if count >= 10 else f"{count:.2g}"
