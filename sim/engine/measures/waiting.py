"""The mean number of jobs that wait in the queue, the channel or the outbox of a flow."""

import math
from collections.abc import Collection

import numpy as np

from sim.core.names import BacklogName, FlowName
from sim.core.parameters import Parameter
from sim.engine.measures.measure import MEAN_COUNT, FlowKind, Measure, MeasureInput, register
from sim.engine.observed.backlog_growth import outbox_backlogs
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run


@register
class WaitingJobs(Measure):
    """All flows that share a queue have the same value, since their jobs wait together."""

    name, claim, label = "flow.waiting", "waiting", "waiting jobs"
    unit, better, table, place = "count", "less", "selections", 200
    _flow_kinds: Collection[FlowKind] = frozenset({"job"})
    _yields_claim = _reads_spans = True

    @property
    def limit(self) -> Parameter:
        return MEAN_COUNT

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        flows = (FlowName.parse(scope.name) for scope in run.scopes if scope.kind == "flow")
        flow = next((one for one in flows if str(one) == seen.flow or one.is_meant_by(seen.flow)), None)
        by_window = _waiting_by_window(run, seen.outline, flow) if flow and seen.outline else None
        if by_window is None or not (length_s := self._weight(run, seen)):
            return math.nan
        edges_s = np.append(run.windows.start_s, run.end_s)
        job_seconds = np.append(0.0, np.cumsum(by_window * np.diff(edges_s)))
        return float(np.diff(np.interp(_spans(run, seen), edges_s, job_seconds)).sum() / length_s)

    def _weight(self, run: Run, seen: MeasureInput) -> float:
        return max(float(np.diff(_spans(run, seen)).sum()), 0.0)


def _spans(run: Run, seen: MeasureInput) -> np.ndarray:
    return np.array(seen._spans(run) or [(run.warmup_s, run.end_s)])


def _waiting_by_window(run: Run, outline: Outline, flow: FlowName) -> np.ndarray | None:
    handler = flow.handlers[0]
    service = outline.service(handler.service)
    if queues := [name for name in service.consumes if str(BacklogName.parse(name).queue) == flow.origin]:
        return np.asarray(run.windows.column_rows("queue", queues, "queue").sum(axis=0))
    if (rows := outbox_backlogs(run).get(flow)) is not None:
        return rows
    pools = [f"{instance} {handler.name}" for instance in service.all_instances]
    queued = run.windows.column_rows("workers", pools, "queue")
    return np.asarray(queued.sum(axis=0)) if len(queued) else None
