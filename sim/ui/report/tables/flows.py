"""The tables of background work, for one variant and for a comparison."""

import math
from collections.abc import Callable, Sequence

from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_quantity
from sim.experiment.metrics.flows import FlowSummary

MOST_ROWS = 12
SHORTEST_S = 1e-5
"""A shorter time is only the latency within a host, and is shown as 0."""
COUNTS = {
    "failed": "given up",
    "unfinished": "unfinished",
    "killed": "killed",
    "lost_jobs": "lost",
    "retried": "retried",
    "redelivered": "redelivered",
    "expired": "timed out",
    "duplicates": "done twice",
    "stale_reads": "stale reads",
}
"""The counts that appear if they are not 0, with their labels."""


def jobs_grid(jobs: Sequence[FlowSummary]) -> list[TextTable]:
    """Return a table of the flows of background work, if there are any."""
    if not (shown := [job for job in jobs if job.offered]):
        return []
    columns: dict[str, Callable[[FlowSummary], str]] = {
        "background work": lambda job: job.flow,
        "items": lambda job: _count_text(job.offered),
        "mean": lambda job: _time_text(job.latency_mean_s),
        "slowest": lambda job: _time_text(job.latency_max_s),
        "backlog": lambda job: _time_text(job.backlog_s),
    }
    if any(job.batch_size_mean > 0 for job in shown):
        columns["per batch"] = lambda job: _count_text(job.batch_size_mean) if job.batch_size_mean > 0 else ""
    if any(map(_events_text, shown)):
        columns["in each run"] = _events_text
    rows = [[text(job) for text in columns.values()] for job in shown]
    return [TextTable("", list(columns), rows, caption=_dash_caption(rows, "no item succeeded"))]


def _dash_caption(rows: Sequence[Sequence[str]], reason: str) -> str:
    has_dash = any(cell.startswith(MISSING) for row in rows for cell in row[1:])
    return f"{MISSING}: {reason}" if has_dash else ""


def _events_text(job: FlowSummary) -> str:
    counts = {label: getattr(job, name) for name, label in COUNTS.items()}
    return ", ".join(f"{_count_text(count)} {label}" for label, count in counts.items() if count > 0)


def _time_text(time_s: float) -> str:
    if math.isnan(time_s):
        return MISSING
    return format_quantity(time_s, "time") if time_s >= SHORTEST_S else "0"


def _count_text(count: float) -> str:
    if math.isnan(count):
        return MISSING
    return f"{count:,.0f}" if count >= 10 else f"{count:.2g}"
