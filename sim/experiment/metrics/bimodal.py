"""Detect bimodal outcomes: some replications recover and others do not, so that their average describes neither.

Three criteria are tested in order, and the first that splits into two groups is reported: whether a run
collapsed, overall availability, and mean latency. `sim.core.statistics.bimodal` defines a split.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from sim.core.statistics import two_groups
from sim.engine.measures.availability import pooled_availability
from sim.engine.observed.collapse import Collapses, find_collapses
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run

NOT_RECOVERED, ENDED_FAILING = "did not recover", "were still failing at the end"
AVAILABILITY_GAP = 0.05
LATENCY_FACTOR = 2.0
"""Smallest ratio between the mean latencies of two groups of runs for the outcome to count as bimodal."""


@dataclass(frozen=True, slots=True)
class RunGroup:
    """One of the two groups of runs in a bimodal outcome: its size, the range of the metric within it, and its
    replication numbers."""

    count: int
    low: float
    high: float
    replications: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class BimodalOutcome:
    """The replications of a variant split into two distinct groups, the worse one first."""

    variant: str
    source: str
    metric: str
    """The metric that separates the groups: "availability" or "latency_mean_s"."""
    happened: str
    """What happened to the worse group, such as `did not recover`."""
    groups: tuple[RunGroup, RunGroup]


def find_bimodal_outcomes(
    variant: str, sources: Sequence[str], runs: Sequence[Run], outline: Outline | None
) -> list[BimodalOutcome]:
    """Return the two groups of replications for each of the traffic classes in which they split."""
    if not sources or any(run.stopped is not None for run in runs):
        return []
    collapses = find_collapses(runs, outline) if outline else None
    return [outcome for source in sources if (outcome := _split_runs(variant, source, runs, collapses))]


def _split_runs(variant: str, source: str, runs: Sequence[Run], collapses: Collapses | None) -> BimodalOutcome | None:
    replications = {run.replication for run in collapses.runs} if collapses else set()
    collapsed = [index for index, run in enumerate(runs) if run.replication in replications]
    ending = NOT_RECOVERED if collapses and collapses.first.follows_incident else ENDED_FAILING
    available = [pooled_availability([run], source) for run in runs]
    means = [run.scope("source", source).latency.mean_s for run in runs]
    tests = (
        (_split_by_collapse(runs, source, collapsed), ending, "availability"),
        (two_groups(available, _availability_gap(runs, source)), "had lower availability", "availability"),
        (_split_by_latency(means), "were much slower", "latency_mean_s"),
    )
    for split, happened, metric in tests:
        if split is not None:
            values = means if metric == "latency_mean_s" else available
            worse, better = (
                _run_group([runs[index] for index in indices], [values[index] for index in indices])
                for indices in split
            )
            return BimodalOutcome(variant, source, metric, happened, (worse, better))
    return None


def _availability_gap(runs: Sequence[Run], source: str) -> float:
    """Return the smallest gap that counts. It is at least two standard errors of the difference between two runs."""
    share, requests = pooled_availability(runs, source), max(run.scope("source", source).cohort.offered for run in runs)
    return max(AVAILABILITY_GAP, 2.0 * math.sqrt(2.0 * max(share * (1.0 - share), 0.0) / max(requests, 1)))


def _run_group(runs: Sequence[Run], values: Sequence[float]) -> RunGroup:
    return RunGroup(len(runs), min(values), max(values), tuple(run.replication for run in runs))


def _split_by_latency(means_s: Sequence[float]) -> tuple[list[int], list[int]] | None:
    """Return the indices of the slow and of the fast replications, split on a logarithmic scale, or None."""
    if not all(mean_s > 0.0 for mean_s in means_s):
        return None
    split = two_groups([math.log(mean_s) for mean_s in means_s], math.log(LATENCY_FACTOR))
    return None if split is None else (split[1], split[0])


def _split_by_collapse(runs: Sequence[Run], source: str, collapsed: list[int]) -> tuple[list[int], list[int]] | None:
    """Return the indices of the collapsed and of the other replications, if they differ for this traffic class."""
    others = [index for index in range(len(runs)) if index not in collapsed]
    if not collapsed or not others:
        return None
    worse, better = (pooled_availability([runs[index] for index in group], source) for group in (collapsed, others))
    return (collapsed, others) if worse < better - AVAILABILITY_GAP else None
