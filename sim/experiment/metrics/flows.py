"""The table of flows: each endpoint that a traffic class calls, and each kind of background work."""

import math
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Literal

from sim.core.equality import equal_nan
from sim.core.names import FlowName
from sim.engine.measures import MEASURES
from sim.engine.measures.counts import REPEATS
from sim.engine.measures.estimator import value_of
from sim.engine.measures.flow_input import FlowInput
from sim.engine.observed.flow_scopes import flows_of_run
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.metrics.replications import Replications
from sim.experiment.storage.tables import make_data_frame

if TYPE_CHECKING:
    import pandas as pd

Kind = Literal["request", "schedule", "job"]
MEASURE_OF_COLUMN = {
    "offered": "flow.requests",
    **{name: f"flow.{name}" for name in ("ok", "failed", "unfinished")},
    **{name: name for name in ("throughput_per_s", "latency_mean_s")},
    **{name: name for name in ("latency_p50_ok_s", "latency_p95_ok_s", "latency_p99_ok_s")},
}
MEASURE_OF_WORK_COLUMN = {
    "wait_mean_s": "flow.wait",
    "backlog_s": "backlog_s",
    "batch_size_mean": "flow.batch_size",
    **{name: f"flow.{name}" for name in (*REPEATS, "reads", "stale_reads")},
}
"""These are nan if the flows of jobs were not recorded."""


@equal_nan
@dataclass(frozen=True, slots=True)
class FlowSummary:
    """One flow in some runs. Each figure but `latency_max_s` is the value of a measure, as `select` gives it."""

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
    scheduled = {source.name for source in outline.sources if source.is_scheduled}
    inputs = {
        name: FlowInput.of_whole_runs(runs, [flows[name] for flows in by_run], outline.outages) for name in by_run[0]
    }
    return tuple(_summary(name, seen, name.origin in scheduled) for name, seen in inputs.items())


def _summary(name: FlowName, seen: FlowInput, is_scheduled: bool) -> FlowSummary:
    first = seen.scopes[0]
    values = dict.fromkeys(MEASURE_OF_WORK_COLUMN, math.nan)
    for column, measure in (MEASURE_OF_COLUMN | (MEASURE_OF_WORK_COLUMN if first.work else {})).items():
        values[column] = value_of(MEASURES[measure], seen)
    longest_s = max((scope.latency.max_s for scope in seen.scopes if scope.latency.count), default=math.nan)
    kind: Kind = "job" if first.kind == "flow" else "schedule" if is_scheduled else "request"
    return FlowSummary(str(name), kind, latency_max_s=longest_s, **values)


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
