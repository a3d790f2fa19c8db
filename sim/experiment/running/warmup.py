"""`warmup: auto`: detect the end of the initial transient from a pilot pass that measures everything.

The pilot makes the same runs (same seeds) with 500 windows. Two series of each variant are examined, pooled over its
replications: the number of tasks in the system, which an empty start biases first, and the mean latency of finished
requests, which lags behind. Batches of five windows go through MSER-5 (`sim.core.statistics.mser`). The latest
truncation point applies to all variants, so that they stay comparable. If it lies in the second half of the run, no
steady state was shown.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from sim.core.statistics.mser import BATCH, mser_cut
from sim.core.units import format_duration
from sim.engine.observed.run import Run
from sim.model import RunPlan

if TYPE_CHECKING:
    import pandas as pd

WINDOWS = 500
NO_STEADY_STATE = "no steady state shown"
IN_SYSTEM, LATENCY = "the number of tasks in the system", "the mean latency"


@dataclass(frozen=True, slots=True)
class Warmup:
    """The detected warm-up: nothing before `cut_s` is measured. If no steady state was `found`, that is half the
    run."""

    cut_s: float
    found: bool
    sentence: str

    @property
    def caveat(self) -> str:
        """Return the caveat that applies to every estimate, or ""."""
        return "" if self.found else NO_STEADY_STATE


@dataclass(frozen=True, slots=True)
class _TruncationPoint:
    """The time at which one time series reaches its steady state (`at_s`), and the length of that series (`of_s`), in
    seconds."""

    at_s: float
    of_s: float
    what: str


def pilot_plan(plan: RunPlan) -> RunPlan:
    """Return the run settings for the pilot pass that detects the warm-up. It measures from time 0 and records no
    requests."""
    return replace(plan, warmup_s=0.0, window_s=plan.duration_s / WINDOWS, record="none")


def final_plan(plan: RunPlan, warmup: Warmup) -> RunPlan:
    """Return the plan with the detected warm-up, as if the file had stated it."""
    return replace(plan, warmup_s=warmup.cut_s, warmup_auto=False)


def find_warmup(runs: Mapping[str, Sequence[Run]]) -> Warmup:
    """Return the warm-up for all variants, from each variant's pilot runs."""
    cuts = [
        cut
        for variant, variant_runs in runs.items()
        for cut in _truncation_points(f" of {variant}" if len(runs) > 1 else "", variant_runs)
    ]
    half_s = _round_seconds(min((cut.of_s for cut in cuts), default=0.0) / 2)
    for variant, variant_runs in runs.items():
        stopped = sum(run.stopped is not None for run in variant_runs)
        if stopped:
            return _fallback_warmup(
                half_s, f"{stopped} of {len(variant_runs)} replications of {variant} stopped at a limit"
            )
    late = [cut for cut in cuts if cut.at_s > half_s]
    if late:
        return _fallback_warmup(half_s, f"{late[0].what} still changes in the second half of the run")
    last = max(cuts, key=lambda cut: cut.at_s)
    if last.at_s == 0.0:
        return Warmup(0.0, True, "warm-up by MSER-5: none, the runs are steady from their start")
    return Warmup(last.at_s, True, f"warm-up by MSER-5: {format_duration(last.at_s)}, when {last.what} has settled")


def _fallback_warmup(half_s: float, why: str) -> Warmup:
    measured = f"measured from {format_duration(half_s)} on"
    return Warmup(half_s, False, f"{NO_STEADY_STATE}: {why}; {measured}; make run.duration longer or the load lower")


def _truncation_points(suffix: str, runs: Sequence[Run]) -> list[_TruncationPoint]:
    """Return when each of a variant's two time series (tasks in the system, mean latency) reaches its steady state,
    omitting a series without data."""
    import pandas as pd

    step_s = runs[0].duration_s / WINDOWS
    batch_s = BATCH * step_s
    batches = int(min(run.end_s for run in runs) / batch_s + 1e-9)
    table = pd.concat([run.series for run in runs])
    table["batch"] = (table["window_start_s"] / step_s).round().astype(int) // BATCH
    table = table[table["batch"] < batches]
    found = []
    for series, means in ((IN_SYSTEM, _tasks_in_system_per_batch(table)), (LATENCY, _batch_latencies(table))):
        if len(means):
            found.append(
                _TruncationPoint(_round_seconds(mser_cut(means) * batch_s), batches * batch_s, f"{series}{suffix}")
            )
    return found


def _round_seconds(seconds: float) -> float:
    """Round a time to what a file would state: 15.3, not 15.299999999999999."""
    return float(f"{seconds:.12g}")


def _tasks_in_system_per_batch(table: pd.DataFrame) -> np.ndarray:
    """Return the number of tasks in the system per batch, summed over windows, instances and replications."""
    instances = table[table["kind"] == "instance"]
    return instances.groupby("batch")["in_system"].sum().to_numpy(dtype=float)


def _batch_latencies(table: pd.DataFrame) -> np.ndarray:
    """Return the mean latency of successful requests per batch; an empty batch takes the next one's value."""
    sources = table[table["kind"] == "source"]
    total_s = (sources["latency_mean_s"].fillna(0.0) * sources["ok"]).groupby(sources["batch"]).sum()
    ok = sources.groupby("batch")["ok"].sum()
    return (total_s / ok.where(ok > 0)).bfill().ffill().dropna().to_numpy(dtype=float)
