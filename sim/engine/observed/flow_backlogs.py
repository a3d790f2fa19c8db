"""Find the flows of background work whose backlog is harm. It is judged in seconds, never by a number of messages."""

from collections.abc import Sequence

from sim.core.names import BacklogName, FlowName
from sim.engine.observed.backlog_growth import backlog_by_window, growing_backlogs
from sim.engine.observed.flow_scopes import combine_flow, flows_of_run
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run, Scope

NOTABLE_WAIT_S = 2.0
"""A shorter wait is no harm. It covers a poll every second."""
NOTABLE_WAIT_RATIO, LONGEST_WAIT_RATIO = 5.0, 30.0
"""The mean wait, or the longest, must exceed this multiple of the time that an item takes otherwise. Chance causes
shorter waits: the mean wait in an M/D/1 queue at 90 % utilization is 4.5 service times."""


def job_flows(runs: Sequence[Run]) -> dict[FlowName, Scope]:
    """Return the measurements of each flow of background work, in all runs together."""
    by_run = [flows_of_run(run) for run in runs if run.all_work == "done"]
    names = [name for name, scope in by_run[0].items() if scope.kind == "flow"] if by_run else []
    return {name: combine_flow([flows[name] for flows in by_run]) for name in names}


def notable_backlogs(runs: Sequence[Run], outline: Outline) -> dict[FlowName, float]:
    """Return the longest wait in seconds of each flow for which that is harm."""
    found, flows = {}, job_flows(runs)
    growing = growing_backlogs(runs, outline) if flows else {}
    for name, flow in flows.items():
        wait_s = flow.work.get("backlog_s", 0.0)
        if wait_s <= NOTABLE_WAIT_S and not flow.cohort.unfinished:
            continue
        queues = [scope.name for scope in runs[0].scopes if scope.kind == "queue" and feeds(outline, scope.name, name)]
        # Items that share a core in an overload never wait to start. They all take long, and their number grows.
        grown = [queue for queue in queues if queue in growing]
        if grown and wait_s <= NOTABLE_WAIT_S:
            wait_s = max(_arrival_time_s(runs, queue, float(growing[queue][-1])) for queue in grown) - _work_s(flow)
        is_long = grown or max(wait_s / LONGEST_WAIT_RATIO, _mean_wait_s(flow) / NOTABLE_WAIT_RATIO) > _work_s(flow)
        if wait_s > NOTABLE_WAIT_S and is_long and not _only_collects(runs, outline, queues):
            found[name] = wait_s
    return found


def _arrival_time_s(runs: Sequence[Run], queue: str, count: float) -> float:
    """Return how long it takes until so many messages have arrived. The oldest of them is at least that old."""
    arrived = sum(run.scope("queue", queue).cohort.offered for run in runs)
    return count * sum(run.measured_s for run in runs) / max(arrived, 1)


def _mean_wait_s(flow: Scope) -> float:
    return flow.work.get("wait_total_s", 0.0) / max(flow.work.get("started", 0), 1)


def _only_collects(runs: Sequence[Run], outline: Outline, queues: Sequence[str]) -> bool:
    """Return whether items only wait for their batch to fill, which is not in the backlog of their queues."""
    backlogs = (backlog_by_window(run, outline, queue) for run in runs for queue in queues)
    return bool(queues) and not any(backlog.max(initial=0.0) >= 1.0 for backlog in backlogs)


def feeds(outline: Outline, queue: str, flow: FlowName) -> bool:
    """Return whether a flow takes its items from a queue, or from a consumer group."""
    consumers = {service.name for service in outline.consumers_of(queue)}
    return flow.origin == str(BacklogName.parse(queue).queue) and any(one.service in consumers for one in flow.handlers)


def _work_s(flow: Scope) -> float:
    """Return the usual time of an item without its wait; 0 if none has succeeded.

    The mean includes the waits before the handover, such as those in an outbox, so the median limits it.
    """
    if not flow.latency.count or not flow.work.get("started"):
        return 0.0
    without_wait_s = flow.latency.mean_s - _mean_wait_s(flow)
    return min(without_wait_s, flow.latency.quantile_s(0.5)) if len(flow.latency.bins) else without_wait_s
