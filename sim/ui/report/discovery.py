"""What clients knew of who was up, as tables: deaths, stale views, registries that could not commit, locks."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from sim.core.grid import Grid
from sim.core.numbers import MISSING, measured
from sim.experiment import Results
from sim.experiment.registry import (
    DiscoveryMetrics,
    MeanDuration,
    discovery_metrics,
    has_control_plane_events,
    has_discovery,
)

Cell = Callable[[Any], str]

READS = (
    "Detect: from a death to the registry's decision; converge: until no client lists it any more; back: from "
    "its being up again until all list it. Stale views: over all clients, the time for which they list one that "
    "is dead."
)
CENSORED = "Never: not before it was back, or the run ended; means leave those out."
HANDOFF = "Hand-off: from a lock's being free to its next holder; never: nobody took it again."
VIOLATIONS_SHOWN = 5


def knowledge_grids(results: Results) -> tuple[list[Grid], list[str]]:
    """A table of what clients knew, or of leaders alone where lists are static, and one of locks, each where there
    is any, with what is to be known of them."""
    if not has_control_plane_events(results):
        return [], []
    found = discovery_metrics(results)
    grids, sentences = [], []
    has_led = any(_counted(of, "unwritable", "elections") for of in found)
    leaders = LEADERS | (LOSSES if any(_counted(of, "lost_writes") for of in found) else {})
    if has_discovery(results):
        grids.append(_grid("What clients knew", found, KNOWLEDGE | (leaders if has_led else {})))
        sentences.append(READS)
        if by_fault := _by_fault(found):
            grids.append(by_fault)
        if any(of.times[time].unseen for of in found for time in ("detect", "converge_all", "back_all")):
            sentences.append(CENSORED)
    elif has_led:
        grids.append(_grid("Leaders: a replication", found, leaders))
    if any(_counted(of, "acquired", "accepted", "stale", "fenced") for of in found):
        grids.append(_grid("Locks: a replication", found, LOCKS))
        sentences.append(HANDOFF)
    return grids, sentences


def violation_sentences(results: Results) -> list[str]:
    """What the scenario's `invariants` found broken, the first few."""
    several, found = len(results.variants) > 1, []
    for run in results.runs:
        where = f"{run.variant}, replication {run.replication}" if several else f"replication {run.replication}"
        found += [f"Violated ({where}): {violation}" for violation in run.violations]
    more = len(found) - VIOLATIONS_SHOWN
    return found[:VIOLATIONS_SHOWN] + ([f"and {more} more violations."] if more > 0 else [])


def _by_fault(found: Sequence[DiscoveryMetrics]) -> Grid | None:
    """A row a fault that killed, a column a variant; none where there is one such fault."""
    causes = list(dict.fromkeys(cause for of in found for cause in of.by_fault))
    if len(causes) < 2:
        return None

    def told(of: DiscoveryMetrics) -> Cell:
        return lambda cause: duration(of.by_fault[cause]) if cause in of.by_fault else MISSING

    columns = {"fault": lambda cause: cause or "no fault of the file", **{of.variant: told(of) for of in found}}
    return Grid.of("From a death until no client lists it any more, by fault", causes, columns)


KNOWLEDGE: dict[str, Cell] = {
    "deaths": lambda of: str(of.deaths),
    "detect": lambda of: duration(of.times["detect"]),
    "converge all": lambda of: duration(of.times["converge_all"]),
    "back": lambda of: duration(of.times["back_all"]),
    "stale views": lambda of: measured(of.sums["stale_view_s"], "time"),
    "requests to dead": lambda of: measured(of.sums["requests_to_dead"]),
    "false ejections": lambda of: measured(of.sums["false_ejections"]),
}
LEADERS: dict[str, Cell] = {
    "unwritable": lambda of: measured(of.sums["unwritable_s"], "time"),
    "elections": lambda of: measured(of.sums["elections"]),
}
LOSSES: dict[str, Cell] = {"lost writes": lambda of: measured(of.sums["lost_writes"])}
LOCKS: dict[str, Cell] = {
    "acquired": lambda of: measured(of.sums["acquired"]),
    "hand-off": lambda of: duration(of.times["handoff"]),
    "writes accepted": lambda of: measured(of.sums["accepted"]),
    "stale ones accepted": lambda of: measured(of.sums["stale"]),
    "stale ones fenced": lambda of: measured(of.sums["fenced"]),
}


def duration(of: MeanDuration) -> str:
    """`3.2 ±0.1`, with how many were never over; `never` where none was."""
    if not of.seen:
        return f"never ({of.unseen})" if of.unseen else MISSING
    return measured(of.mean_s, "time") + (f" ({of.unseen} never)" if of.unseen else "")


def _grid(title: str, found: Sequence[DiscoveryMetrics], columns: dict[str, Cell]) -> Grid:
    return Grid.of(title, found, {"variant": lambda of: of.variant, **columns})


def _counted(of: DiscoveryMetrics, *sums: str) -> bool:
    return any(of.sums[name].value > 0.0 for name in sums)
