"""Tables of service discovery and coordination: deaths, stale views, write outages, elections and locks."""

from collections.abc import Callable, Sequence
from typing import Any

from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_estimate
from sim.experiment import Results
from sim.experiment.metrics.registry import (
    DiscoveryMetrics,
    MeanDuration,
    discovery_metrics,
    has_control_plane_events,
    has_discovery,
)

Cell = Callable[[Any], str]

LEGEND = (
    "Detect: from a crash until the registry notices; converge: until no client lists the instance; back: from "
    "its restart until all clients list it. Stale views: the total time for which clients list an instance that "
    "is dead."
)
CENSORED = "Never: not before the instance recovered or the run ended; the means exclude those cases."
HANDOFF = "Hand-off: from the release of a lock to its next holder; never: the lock was not acquired again."
VIOLATIONS_SHOWN = 5


def discovery_grids(results: Results) -> tuple[list[TextTable], list[str]]:
    """Return the tables of service discovery and of locks, with footnotes. If clients use static server lists, the
    first table covers only leader elections."""
    if not has_control_plane_events(results):
        return [], []
    found = discovery_metrics(results)
    grids, sentences = [], []
    has_led = any(_has_nonzero_total(metrics, "unwritable", "elections") for metrics in found)
    leaders = LEADERS | (LOSSES if any(_has_nonzero_total(metrics, "lost_writes") for metrics in found) else {})
    if has_discovery(results):
        grids.append(_metrics_table("Service discovery", found, DISCOVERY | (leaders if has_led else {})))
        sentences.append(LEGEND)
        if by_fault := _convergence_by_fault_table(found):
            grids.append(by_fault)
        if any(metrics.times[time].unseen for metrics in found for time in ("detect", "converge_all", "back_all")):
            sentences.append(CENSORED)
    elif has_led:
        grids.append(_metrics_table("Leaders, per replication", found, leaders))
    if any(_has_nonzero_total(metrics, "acquired", "accepted", "stale", "fenced") for metrics in found):
        grids.append(_metrics_table("Locks, per replication", found, LOCKS))
        sentences.append(HANDOFF)
    return grids, sentences


def violation_sentences(results: Results) -> list[str]:
    """Return a sentence for each of the first few violations of the scenario's `invariants`."""
    several, found = len(results.variants) > 1, []
    for run in results.runs:
        where = f"{run.variant}, replication {run.replication}" if several else f"replication {run.replication}"
        found += [f"Violated ({where}): {violation}" for violation in run.violations]
    more = len(found) - VIOLATIONS_SHOWN
    return found[:VIOLATIONS_SHOWN] + ([f"and {more} more violations."] if more > 0 else [])


def _convergence_by_fault_table(found: Sequence[DiscoveryMetrics]) -> TextTable | None:
    """Return the convergence times by fault (rows) and variant (columns), or None if fewer than two faults caused
    deaths."""
    causes = list(dict.fromkeys(cause for metrics in found for cause in metrics.by_fault))
    if len(causes) < 2:
        return None

    def cell_of(metrics: DiscoveryMetrics) -> Cell:
        return lambda cause: format_mean_duration(metrics.by_fault[cause]) if cause in metrics.by_fault else MISSING

    columns = {
        "fault": lambda cause: cause or "no fault of the file",
        **{metrics.variant: cell_of(metrics) for metrics in found},
    }
    return TextTable.of("Time from an instance's death until no client lists it any more, by fault", causes, columns)


DISCOVERY: dict[str, Cell] = {
    "deaths": lambda metrics: str(metrics.deaths),
    "detect": lambda metrics: format_mean_duration(metrics.times["detect"]),
    "converge all": lambda metrics: format_mean_duration(metrics.times["converge_all"]),
    "back": lambda metrics: format_mean_duration(metrics.times["back_all"]),
    "stale views": lambda metrics: format_estimate(metrics.sums["stale_view_s"], "time"),
    "requests to dead": lambda metrics: format_estimate(metrics.sums["requests_to_dead"]),
    "false ejections": lambda metrics: format_estimate(metrics.sums["false_ejections"]),
}
LEADERS: dict[str, Cell] = {
    "unwritable": lambda metrics: format_estimate(metrics.sums["unwritable_s"], "time"),
    "elections": lambda metrics: format_estimate(metrics.sums["elections"]),
}
LOSSES: dict[str, Cell] = {"lost writes": lambda metrics: format_estimate(metrics.sums["lost_writes"])}
LOCKS: dict[str, Cell] = {
    "acquired": lambda metrics: format_estimate(metrics.sums["acquired"]),
    "hand-off": lambda metrics: format_mean_duration(metrics.times["handoff"]),
    "writes accepted": lambda metrics: format_estimate(metrics.sums["accepted"]),
    "stale ones accepted": lambda metrics: format_estimate(metrics.sums["stale"]),
    "stale ones fenced": lambda metrics: format_estimate(metrics.sums["fenced"]),
}


def format_mean_duration(metrics: MeanDuration) -> str:
    """Format a mean duration as `3.2 ±0.1`, with the number of events that never completed; `never` if none did."""
    if not metrics.seen:
        return f"never ({metrics.unseen})" if metrics.unseen else MISSING
    return format_estimate(metrics.mean_s, "time") + (f" ({metrics.unseen} never)" if metrics.unseen else "")


def _metrics_table(title: str, found: Sequence[DiscoveryMetrics], columns: dict[str, Cell]) -> TextTable:
    return TextTable.of(title, found, {"variant": lambda metrics: metrics.variant, **columns})


def _has_nonzero_total(metrics: DiscoveryMetrics, *sums: str) -> bool:
    return any(metrics.sums[name].value > 0.0 for name in sums)
