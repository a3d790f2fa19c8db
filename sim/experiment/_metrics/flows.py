"""The table of flows: each endpoint that a traffic class calls, and each kind of background work."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Literal

from sim.core.equality import equal_nan
from sim.core.names import _FlowName
from sim.engine.observed._flow_scopes import combine_flow, flows_of_run
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run, Scope
from sim.experiment._metrics.replications import Replications
from sim.experiment._storage.tables import make_data_frame

if TYPE_CHECKING:
    import pandas as pd

REPEATS = ("killed", "redelivered", "retried", "expired", "dead_lettered", "duplicates", "lost_jobs")
"""The counts of work that was cut off, repeated or given up."""


@equal_nan
@dataclass(frozen=True, slots=True)
class FlowSummary:
    """One flow in some runs. Counts are means per run, and the rest covers the items of all these runs together."""

    flow: str
    kind: Literal["request", "schedule", "job"]
    offered: float
    ok: float
    failed: float
    unfinished: float
    throughput_per_s: float
    latency_mean_s: float
    latency_p50_ok_s: float
    latency_p95_ok_s: float
    latency_p99_ok_s: float
    latency_max_s: float
    wait_mean_s: float
    backlog_s: float
    batch_size_mean: float
    killed: float
    redelivered: float
    retried: float
    expired: float
    dead_lettered: float
    duplicates: float
    reads: float
    stale_reads: float
    lost_jobs: float = math.nan


def summarize_flows(runs: Sequence[Run], outline: Outline) -> tuple[FlowSummary, ...]:
    by_run = [flows_of_run(run) for run in runs]
    scheduled = {source.name for source in outline.sources if source._is_scheduled}
    return tuple(
        _summary(name, combine_flow([flows[name] for flows in by_run]), len(runs), name.origin in scheduled)
        for name in by_run[0]
    )


def _summary(name: _FlowName, scope: Scope, runs: int, is_scheduled: bool) -> FlowSummary:
    counts, latency, is_job = scope.cohort, scope.latency, scope.kind == "flow"
    ok = counts.outcomes.get("ok", 0)

    def work(entry: str) -> float:
        return scope.work.get(entry, 0.0) if scope.work else math.nan

    def ratio(part: float, whole: float) -> float:
        return part / whole if whole else math.nan

    return FlowSummary(
        str(name),
        "job" if is_job else "schedule" if is_scheduled else "request",
        counts.offered / runs,
        ok / runs,
        (counts.offered - ok - counts.unfinished) / runs,
        counts.unfinished / runs,
        scope.throughput_per_s / runs,
        latency.mean_s,
        latency_p50_ok_s=latency.quantile_s(0.5),
        latency_p95_ok_s=latency.quantile_s(0.95),
        latency_p99_ok_s=latency.quantile_s(0.99),
        latency_max_s=latency.max_s,
        wait_mean_s=ratio(work("wait_total_s"), work("started") if is_job else counts.offered),
        backlog_s=work("backlog_s"),
        batch_size_mean=ratio(work("batched"), work("batches")),
        **{entry: work(entry) / runs for entry in (*REPEATS, "reads", "stale_reads")},
    )


def flows_table(results: Replications, each: bool) -> pd.DataFrame:
    """Implement `Results.flows`."""
    rows = []
    for variant in results.variants:
        for runs in [[run] for run in results.of(variant)] if each else [results.of(variant)]:
            keys = {"variant": variant, "replication": runs[0].replication} if each else {"variant": variant}
            rows += [keys | asdict(flow) for flow in summarize_flows(runs, results.models[variant])]
    index = ["variant", "replication", "flow"] if each else ["variant", "flow"]
    columns = dict.fromkeys([*index, *FlowSummary.__dataclass_fields__])
    return make_data_frame(rows).reindex(columns=list(columns)).set_index(index)
