"""Simplifications of the model that are likely to change this answer. docs/reference/modelled.md lists all of them.

Each rule looks at what happened in the runs, not at what the scenario mentions: a disk that is idle needs no caveat.
"""

import math
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial

from sim.core.names import Endpoint
from sim.engine.observed.outline import FaultOutline, Outline
from sim.engine.observed.run import Run
from sim.experiment.selection.activity import activities
from sim.experiment.selection.machines import Machines

SIMPLIFIED = "Simplified"
MOST_LINES = 2
BUSY = 0.7
"""Utilization above which a resource's simplified model is likely to affect the result, so that a caveat is shown."""
FULL, LEAST_FULL_S = 0.95, 1.0
"""A link or disk also counts as busy if it has this utilization in windows that add up to this time."""
LONG_OUTAGE_S = 300.0
"""An orchestrator would have replaced the instances of a node that is down for this long."""


def simplification_caveats(outline: Outline, runs: Sequence[Run]) -> tuple[str, ...]:
    """Return at most two caveats on model simplifications that affect one variant, the most consequential first."""
    return most_important_caveats(sentence for sentence, applies in RULES.items() if applies(outline, runs))


def most_important_caveats(sentences: Iterable[str]) -> tuple[str, ...]:
    """Return at most two distinct caveats on model simplifications, out of those of one or more variants."""
    given = set(sentences)
    return tuple(sentence for sentence in RULES if sentence in given)[:MOST_LINES]


def _fault_durations(outline: Outline, runs: Sequence[Run]) -> Iterator[tuple[FaultOutline, float]]:
    """Yield each fault that occurred, with its duration in seconds: infinite if it lasted to the end of the run."""
    faults = {fault.name: fault for fault in outline.faults}
    for run in runs:
        for name, start_s, end_s in run.faults:
            if name in faults and start_s < run.end_s:
                yield faults[name], end_s - start_s if end_s < run.end_s or faults[name].at_random else math.inf


def _loses_instances(outline: Outline, runs: Sequence[Run], *, has_deployments: bool) -> bool:
    if has_deployments != any(service.is_rescheduled for service in outline.services):
        return False
    lost = {
        name
        for fault, duration_s in _fault_durations(outline, runs)
        if fault.kind == "outage" or (fault.kind == "crash" and duration_s >= LONG_OUTAGE_S)
        for kind, name in fault.takes_down
        if kind == "node"
    }
    has_other_nodes = any(node.name not in lost for node in outline.nodes)
    staying = outline.services
    if has_deployments:  # the agents of Kubernetes serve no requests
        serving = {Endpoint.parse(scope.name).service for scope in runs[0].scopes if scope.kind == "endpoint"}
        staying = tuple(service for service in staying if not service.is_rescheduled and service.name in serving)
    return has_other_nodes and any(instance.node in lost for service in staying for instance in service.instances)


def _machines(outline: Outline, runs: Sequence[Run]) -> Machines:
    return Machines(activities(runs, outline))


def _is_busy(machines: Machines, kind: str, names: Collection[str]) -> bool:
    return any(utilization >= BUSY for utilization in machines.values(kind, names).values())


def _is_busy_at_times(kind: str, outline: Outline, runs: Sequence[Run]) -> bool:
    """Return whether a resource of a kind is busy on average, or full for a part of the measured time."""
    machines = _machines(outline, runs)
    names = machines.names(kind)
    full_s = (
        (run.lengths_s * run.is_measured) @ (utilization >= FULL)
        for run in machines.activities
        for name in names
        if (utilization := machines.series(run, kind, name)) is not None
    )
    return _is_busy(machines, kind, names) or any(time_s >= LEAST_FULL_S for time_s in full_s)


def _log_broker_is_busy(outline: Outline, runs: Sequence[Run]) -> bool:
    """Return whether a broker that replicates each message over links and disks is close to its CPU or disk limit."""
    brokers = [instance for service in outline.services if service.carries for instance in service.instances]
    names, nodes = {instance.name for instance in brokers}, {instance.node for instance in brokers}
    machines = _machines(outline, runs)
    return _is_busy(machines, "instance", names) or _is_busy(machines, "disk", nodes)


def _slows_node_with_disk(outline: Outline, runs: Sequence[Run]) -> bool:
    slowed = {fault.target for fault, _ in _fault_durations(outline, runs) if fault.kind == "slow"}
    nodes = [name for kind, name in slowed if kind == "node"]
    return any(utilization > 0.0 for utilization in _machines(outline, runs).values("disk", nodes).values())


RULES: dict[str, Callable[[Outline, Sequence[Run]], bool]] = {
    "Instances on lost nodes are not rescheduled: they stay down until their node returns.": partial(
        _loses_instances, has_deployments=False
    ),
    "Instances outside Kubernetes' Deployments are not rescheduled: they wait for their node.": partial(
        _loses_instances, has_deployments=True
    ),
    "The brokers' throughput is an upper bound: CPU times are assumed, and disks are ideal.": _log_broker_is_busy,
    "A busy link is shared evenly here; real TCP favours some connections.": partial(_is_busy_at_times, "link"),
    "A busy disk has no page cache here, and a read costs as much as a write.": partial(_is_busy_at_times, "disk"),
    "A slow node has slower cores only; its disk and links keep their speed.": _slows_node_with_disk,
}
"""The caveats about the model, each with the condition under which it applies, the most consequential first. Each fits
on one line."""
