"""Blast radius: how many requests each occurrence of a fault cost each traffic class, and how long recovery took.

The baseline is the class's failure rate in the windows before the fault. An episode's impact lasts from its start until
the class has returned to the baseline after its end, and stayed there for as long as the fault's failures may still
arrive. If the same runs without faults are given (`calm`), their windows are the baseline: they have the same requests
and work, so the difference is due to the faults. docs/reference/availability.md has the details.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Literal

import numpy as np

from sim.core.errors import DsimError
from sim.core.statistics import Estimate, ratio_estimate
from sim.engine.observed.outline import Outline
from sim.engine.observed.recovery import end_of_impact_s, plausible_failures_mask
from sim.engine.observed.run import Run
from sim.engine.observed.windows import OutcomeWindows, windows_by_scope
from sim.experiment._metrics.availability import failure_lag_s
from sim.experiment._metrics.downtime import FaultTimeline, failure_entry_by_episode
from sim.experiment._metrics.estimates import with_caveats
from sim.experiment._metrics.replications import Replications
from sim.experiment._storage.tables import make_data_frame, record_to_row

if TYPE_CHECKING:
    import pandas as pd


Kind = Literal["source", "request", "service"]
KINDS: tuple[Kind, ...] = ("source", "request", "service")
OVERLAPPED = "another fault was active during every episode, and failures count for both"
SPREAD = 4.0
"""Standard deviations of a Poisson count by which a window's failures may exceed those of the fault-free run."""


@dataclass(frozen=True, slots=True)
class FaultImpact:
    """The impact of one occurrence of a fault on one traffic class, in one replication."""

    variant: str
    replication: int
    fault: str
    """Name of this occurrence of the fault."""
    cause: str
    start_s: float
    end_s: float
    """End of the fault in seconds, capped at the end of the measurement."""
    name: str
    failed: float
    """Number of failed or late requests above the baseline, from the start of the fault until recovery."""
    ended: int
    """Number of requests that finished between the start of the fault and recovery."""
    recovered_s: float
    """Time of recovery in seconds; inf if the class had not recovered when the run ended."""
    overlaps: bool
    """True if another fault was active between this fault's start and recovery; the failed requests then count for
    both."""

    @property
    def beyond_s(self) -> float:
        """Return the seconds from the end of the fault until the class had recovered."""
        return max(self.recovered_s - self.end_s, 0.0)


@dataclass(frozen=True, slots=True)
class BlastRadius:
    """The impact of one entry of `failures` on one traffic class, over all the fault's occurrences and targets."""

    variant: str
    cause: str
    name: str
    episodes: int
    """Number of occurrences of the fault in all replications."""
    failed: Estimate
    """Mean number of additional failed or late requests per occurrence of the fault."""
    failed_share: Estimate
    """The additional failed or late requests, as a fraction of all that finished between the start of a fault and
    recovery."""
    beyond_s: Estimate
    """Mean seconds from the end of the fault to recovery, over the occurrences after which the system recovered."""
    beyond_s_max: float
    not_recovered: int
    overlapping: int
    """Number of occurrences of the fault that overlapped another fault. The averages exclude them unless all
    occurrences did."""


def fault_impacts(results: Replications, calm: Replications | None = None, kind: Kind = "source") -> list[FaultImpact]:
    """Return the impact of each fault on each traffic class, ordered by variant, replication and time. Faults that end
    during the warm-up are omitted.

    Raises: DsimError for an unknown kind, or fault-free runs (`calm`) that do not match.
    """
    if kind not in KINDS:
        raise DsimError(f"kind: got {kind!r}; must be one of {', '.join(KINDS)}")
    found: list[FaultImpact] = []
    for variant, model in results.models.items():
        levels = None if calm is None else _fault_free_runs(results, calm, variant)
        for run in results.of(variant):
            if run.faults:
                found += _run_impacts(run, model, kind, None if levels is None else levels[run.replication])
    return found


def impact_table(found: Sequence[FaultImpact]) -> pd.DataFrame:
    columns = [*FaultImpact.__slots__, "beyond_s"]
    return make_data_frame([[getattr(impact, name) for name in columns] for impact in found], columns)


def aggregate_blast_radii(found: Sequence[FaultImpact], replications: Mapping[str, int]) -> list[BlastRadius]:
    """Aggregate impacts by variant, cause and class. `replications` maps each variant to its number of runs."""
    groups: dict[tuple[str, str, str], list[FaultImpact]] = {}
    for impact in found:
        groups.setdefault((impact.variant, impact.cause, impact.name), []).append(impact)
    return [_aggregate_impacts(key, group, replications[key[0]]) for key, group in groups.items()]


def blast_radius_table(found: Sequence[BlastRadius]) -> pd.DataFrame:
    """Return one row per variant, fault and class. Each estimate has value, `_low` and `_high` columns."""
    return make_data_frame(map(record_to_row, found)).rename(columns={"cause": "fault"})


def _aggregate_impacts(key: tuple[str, str, str], episodes: Sequence[FaultImpact], replications: int) -> BlastRadius:
    alone = [impact for impact in episodes if not impact.overlaps]
    chosen = alone or list(episodes)
    recovered = [impact for impact in chosen if math.isfinite(impact.recovered_s)]

    def mean(selected: Sequence[FaultImpact], numerator: str, denominator: str | None = None) -> Estimate:
        sums = np.zeros((2, replications))
        for impact in selected:
            sums[:, impact.replication] += (
                getattr(impact, numerator),
                1.0 if denominator is None else getattr(impact, denominator),
            )
        estimate = ratio_estimate(sums[0], sums[1], "none was recovered from")
        return estimate if alone else with_caveats(estimate, OVERLAPPED, "")

    return BlastRadius(
        *key,
        len(episodes),
        mean(chosen, "failed"),
        mean(chosen, "failed", "ended"),
        mean(recovered, "beyond_s"),
        max((impact.beyond_s for impact in recovered), default=math.nan),
        sum(not math.isfinite(impact.recovered_s) for impact in episodes),
        len(episodes) - len(alone),
    )


def _fault_free_runs(results: Replications, calm: Replications, variant: str) -> dict[int, Run]:
    """Return a variant's fault-free runs by replication number."""
    if variant not in calm.models:
        raise DsimError(f"calm: got results without the variant {variant}; must have run the same variants; run it too")
    runs = {run.replication: run for run in calm.of(variant)}
    for run in results.of(variant):
        other = runs.get(run.replication)
        if other is None or other.seed != run.seed or len(other.windows) != len(run.windows):
            raise DsimError(
                "calm: got other seeds, replications or windows; must be the same runs without the faults; run the "
                'same scenario with --set failures=null (in Python sim.load(file, {"failures": None}))'
            )
        if other.faults:
            raise DsimError("calm: got results in which faults occurred; must be the same runs without the faults")
    return runs


def _run_impacts(run: Run, model: Outline, kind: Kind, fault_free: Run | None) -> Iterator[FaultImpact]:
    lag_s, cause_of = failure_lag_s(model), failure_entry_by_episode(model.faults)
    until_s = run.end_s
    episodes = [(name, start_s, min(end_s, until_s)) for name, start_s, end_s in run.faults]
    everything = FaultTimeline(run, model.faults)
    quiet = None if fault_free is None else windows_by_scope(fault_free)
    for subject, windows in windows_by_scope(run).items():
        if subject[0] != kind:
            continue
        level = (
            _pre_fault_baseline(windows, episodes, lag_s)
            if quiet is None
            else _fault_free_baseline(windows, quiet[subject])
        )
        for name, start_s, end_s in episodes:
            if end_s <= run.warmup_s or start_s >= until_s:
                continue
            recovered_s, excess, ended = _impact_extent(windows, *level(start_s), start_s, end_s, lag_s, until_s)
            reach_s = min(recovered_s, until_s)
            overlaps = everything.count_episodes_between(start_s, reach_s) > 1
            yield FaultImpact(
                run.variant, run.replication, name, cause_of.get(name, name), start_s, end_s, subject[1], excess, ended,
                recovered_s, overlaps,
            )  # fmt: skip


Level = Callable[[float], tuple[np.ndarray, np.ndarray]]
"""A baseline. Given a fault's start time, it returns a boolean mask of the windows that are at the baseline, and the
expected number of failed or late requests in each window."""


def _pre_fault_baseline(windows: OutcomeWindows, struck: Sequence[tuple[str, float, float]], lag_s: float) -> Level:
    """Return the baseline from the failure rate in the measured windows before a fault, excluding earlier faults."""
    clean = windows.measured.copy()
    for _, start_s, end_s in struck:
        clean &= (windows.end_s <= start_s) | (windows.start_s >= end_s + lag_s)

    @cache  # many faults have the same windows before them
    def back(bad: int, ended: int) -> np.ndarray:
        """Return a mask of the windows whose failure count is plausible for a binomial at the baseline rate."""
        return plausible_failures_mask(windows.unsuccessful_requests, windows.ended, bad, ended, windows.weight)

    def level(start_s: float) -> tuple[np.ndarray, np.ndarray]:
        before = clean & (windows.end_s <= start_s)
        bad, ended = int(windows.unsuccessful_requests[before].sum()), int(windows.ended[before].sum())
        return back(bad, ended), (bad / ended if ended else 0.0) * windows.ended

    return level


def _fault_free_baseline(windows: OutcomeWindows, fault_free: OutcomeWindows) -> Level:
    """Return the baseline given by the same windows of the same run without faults."""
    back = windows.unsuccessful_requests <= fault_free.unsuccessful_requests + SPREAD * np.sqrt(
        fault_free.unsuccessful_requests
    )
    return lambda start_s: (back, fault_free.unsuccessful_requests)


def _impact_extent(
    windows: OutcomeWindows,
    back: np.ndarray,
    expected: np.ndarray,
    start_s: float,
    end_s: float,
    lag_s: float,
    until_s: float,
) -> tuple[float, float, int]:
    """Return the recovery time, the excess failures and the number of finished requests for one occurrence of a fault.

    `back` masks the windows that are at the baseline, and `expected` holds each window's failures at the baseline.
    """
    recovered_s = end_of_impact_s(windows, ~back | windows.stalled_window_mask, end_s, lag_s)
    inside = (windows.end_s > start_s) & (windows.start_s < recovered_s)
    excess = float((windows.unsuccessful_requests - expected)[inside].sum())
    ended = int(windows.ended[inside].sum())
    return (recovered_s if recovered_s < until_s - windows.slack_s else math.inf), max(excess, 0.0), ended
