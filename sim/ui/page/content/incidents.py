"""The faults of a run and the control plane's reactions, for the page's timeline."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import reduce
from typing import Any

from sim.answer.findings.releases import release_events
from sim.core.names import fault_of_episode
from sim.engine.observed.control_plane import Span, intersect_spans, merge_spans, state_spans
from sim.engine.observed.run import Run
from sim.model import Fault, Model
from sim.ui.page.content.structure import SystemLayout

MOST_EVENTS = 200
DECIMALS = 2
"""Number of decimals for times in seconds."""
BEGINS = {state: state for state in ("down", "off", "paused")}
ENDS = {"down": ("paused",), "off": ("paused",), "up": ("down", "off"), "resumed": ("paused",)}
"""The instance states that an event in the run's log ends, by event name."""
DECISIONS = {
    "elected": "{component}: {subject} leads",
    "promoted": "{component}: {subject} takes over",
    "stepped_down": "{component}: {subject} does not lead any more",
    "unwritable": "{component} cannot write",
    "writable": "{component} can write again",
    "lost_writes": "{component} lost {detail} acknowledged writes",
    "member_silent": "{subject}: {detail} is silent, and loses its partitions",
    "member_slow": "{subject}: {detail} polls too late, and loses its partitions",
    "released": "{subject}: {detail} is released",
    "canary": "{subject}: canary, {detail}",
    "check_failed": "{subject}: the new version failed a check, {detail}",
    "promoting": "{subject}: the new version goes everywhere",
    "superseded": "{subject}: the next rollout takes over",
    "rolled_back": "{subject}: rolled back {detail}",
    "completed": "{subject}: the new version runs everywhere",
    "cordoned": "{subject} is being drained",
    "blocked": "{subject} cannot be evicted: {detail}",
    "uncordoned": "{subject} takes instances again",
    "pending": "{subject}: an instance finds no node",
    "node_requested": "{subject} is requested",
    "node_added": "{subject} is added",
    "node_removed": "{subject} is taken away",
}
"""Sentence templates for control-plane events that concern a whole service or registry."""
INSTANCE_EVENTS = {
    "expired": "{who} takes {subject} off its list",
    "evicted": "{who} takes {subject} off its list",
    "deregistered": "{who} takes {subject} off its list",
    "unhealthy": "{who}: {subject} is unhealthy",
    "healthy": "{who}: {subject} is healthy",
    "starting": "{subject} is started",
    "stopping": "{subject} is told to stop",
}
"""Sentence templates for control-plane events that concern one instance. The timeline omits such events if there are
too many."""


class InstanceOutages:
    """The time spans in which each instance of a run was not serving."""

    def __init__(self, run: Run) -> None:
        self.spans: dict[str, list[Span]] = {}
        self.off: dict[str, list[Span]] = {}
        """The spans in which an autoscaler or a rollout had turned the instance off."""
        self.machine_down: dict[str, list[Span]] = {}
        """The spans in which the instance's whole machine was down."""
        lines = [line for line in run.journal if line.time_s < run.end_s]
        for instance, state, (start_s, end_s), detail in state_spans(lines, BEGINS, ENDS, run.end_s):
            span = round(start_s, DECIMALS), round(end_s, DECIMALS)
            self.spans.setdefault(instance, []).append(span)
            if state == "off":
                self.off.setdefault(instance, []).append(span)
            if detail == "host":
                self.machine_down.setdefault(instance, []).append(span)

    def instance_spans(self) -> list[tuple[str, float, float, str]]:
        """Return (instance, from, to, "down" or "off") for each outage."""
        return [
            (name, *span, "off" if span in self.off.get(name, ()) else "down")
            for name, spans in self.spans.items()
            for span in spans
        ]

    def row_outage_spans(self, system: SystemLayout) -> list[tuple[int, float, float]]:
        """Return (row, start, end) for each period in which all machines in a row of the page's machine diagram were
        down."""
        instances: list[list[str]] = [[] for _ in system.rows]
        for cell in system.cells:
            instances[cell.row] += cell.instances
        return [(row, *span) for row, names in enumerate(instances) for span in _common_spans(names, self.machine_down)]

    def cell_outage_spans(self, system: SystemLayout) -> list[tuple[int, float, float, str]]:
        """Return (cell, start, end, "down" or "off") for each period in which the instances in a cell of the page's
        machine diagram were not serving, although their machines were up."""
        rows = set(self.row_outage_spans(system))
        return [
            (number, *span, "off" if span in _common_spans(cell.instances, self.off) else "down")
            for number, cell in enumerate(system.cells)
            for span in _common_spans(cell.instances, self.spans)
            if (cell.row, *span) not in rows
        ]


def _common_spans(names: Iterable[str], spans: Mapping[str, Sequence[Span]]) -> Sequence[Span]:
    """Return the spans in which all named instances were out at the same time."""
    if not all(name in spans for name in names):
        return []
    return reduce(intersect_spans, (merge_spans(spans[name]) for name in names))


def degraded_rows(run: Run, system: SystemLayout, faults: Iterable[Fault]) -> list[tuple[int, float, float]]:
    """Return (row of the machine diagram, start, end) for each fault that degraded a machine in that row without taking
    it down."""
    row_of = {name: cell.row for cell in system.cells for name in cell.instances if system.rows[cell.row].machines == 1}
    row_of |= {row.name: number for number, row in enumerate(system.rows) if row.machines == 1}
    affected = {fault.name: [*fault.nodes, *fault.instances] for fault in faults if not fault.takes_down}
    return [
        (row_of[target], round(start_s, DECIMALS), round(min(end_s, run.end_s), DECIMALS))
        for name, start_s, end_s in run.faults
        for target in affected.get(name, ())
        if target in row_of
    ]


def degraded_instances(run: Run, model: Model) -> list[tuple[str, float, float]]:
    """Return (instance, from, to) for each fault that degraded an instance or its machine without taking it down."""
    instances = [instance for service in model.services for instance in service.all_instances]
    affected = {
        fault.name: [
            member.name for member in instances if member.name in fault.instances or member.node in fault.nodes
        ]
        for fault in model.faults
        if not fault.takes_down
    }
    return [
        (instance, round(start_s, DECIMALS), round(min(end_s, run.end_s), DECIMALS))
        for name, start_s, end_s in run.faults
        for instance in affected.get(name, ())
    ]


def fault_bands(run: Run) -> list[dict[str, Any]]:
    """Return the time bands of faults and rollouts. A fault with several simultaneous targets is one band."""
    rollouts = {line.detail for line in release_events(run)}
    affected = {}
    for name, start_s, end_s in run.faults:
        kind = "release" if name in rollouts else "fault"
        bare = name if name in rollouts else fault_of_episode(name)
        affected[bare, round(start_s, DECIMALS), round(min(end_s, run.end_s), DECIMALS)] = kind
    return [
        {"name": name, "from_s": start_s, "to_s": end_s, "kind": kind}
        for (name, start_s, end_s), kind in affected.items()
        if start_s < run.end_s
    ]


def control_plane_events(run: Run) -> list[tuple[float, str]]:
    """Return the control plane's actions after time 0, as (time, sentence) in time order."""
    for words in (DECISIONS | INSTANCE_EVENTS, DECISIONS):
        found = list(dict.fromkeys(_event_sentences(run, words)))
        if len(found) <= MOST_EVENTS:
            break
    return found[:MOST_EVENTS]


def _event_sentences(run: Run, words: Mapping[str, str]) -> Iterator[tuple[float, str]]:
    for line in run.journal:
        if line.event in words and 0.0 < line.time_s <= run.end_s and not line.is_lock_event:
            yield round(line.time_s, 1), words[line.event].format(**line._asdict(), who=line.decided_by).strip()
