"""What broke in a run, and what the control plane did about it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import reduce
from typing import Any

from sim.answer.releases import release_events
from sim.core.names import cause_of
from sim.engine.observed.control_plane import Span, common, merged, states
from sim.engine.observed.run import Run
from sim.model import Fault, Model
from sim.ui.page.structure import Structure

MOST_EVENTS = 200
DECIMALS = 2
"""Of times in s."""
BEGINS = {state: state for state in ("down", "off", "paused")}
ENDS = {"down": ("paused",), "off": ("paused",), "up": ("down", "off"), "resumed": ("paused",)}
"""Which states of an instance an event of the journal begins, and which it ends."""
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
"""Events of the journal that concern a whole service or registry, in words."""
LISTS = {
    "expired": "{who} takes {subject} off its list",
    "evicted": "{who} takes {subject} off its list",
    "deregistered": "{who} takes {subject} off its list",
    "unhealthy": "{who}: {subject} is unhealthy",
    "healthy": "{who}: {subject} is healthy",
    "starting": "{subject} is started",
    "stopping": "{subject} is told to stop",
}
"""Those that concern one instance: left out where there are too many."""


class Outages:
    """When instances of a run did not serve: spans by instance."""

    def __init__(self, run: Run) -> None:
        self.spans: dict[str, list[Span]] = {}
        self.off: dict[str, list[Span]] = {}
        """Those in which an autoscaler or a roll-out did not want it."""
        self.of_machine: dict[str, list[Span]] = {}
        """Those in which the whole machine was down."""
        lines = [line for line in run.journal if line.time_s < run.end_s]
        for instance, state, (start_s, end_s), detail in states(lines, BEGINS, ENDS, run.end_s):
            span = round(start_s, DECIMALS), round(end_s, DECIMALS)
            self.spans.setdefault(instance, []).append(span)
            if state == "off":
                self.off.setdefault(instance, []).append(span)
            if detail == "host":
                self.of_machine.setdefault(instance, []).append(span)

    def of_instances(self) -> list[tuple[str, float, float, str]]:
        """(instance, from, to, down or off)"""
        return [
            (name, *span, "off" if span in self.off.get(name, ()) else "down")
            for name, spans in self.spans.items()
            for span in spans
        ]

    def in_rows(self, system: Structure) -> list[tuple[int, float, float]]:
        """(row, from, to): all of its machines were down."""
        instances: list[list[str]] = [[] for _ in system.rows]
        for cell in system.cells:
            instances[cell.row] += cell.instances
        return [(row, *span) for row, names in enumerate(instances) for span in _together(names, self.of_machine)]

    def in_cells(self, system: Structure) -> list[tuple[int, float, float, str]]:
        """(cell, from, to, down or off): none of its instances served, and not because its row was down."""
        rows = set(self.in_rows(system))
        return [
            (number, *span, "off" if span in _together(cell.instances, self.off) else "down")
            for number, cell in enumerate(system.cells)
            for span in _together(cell.instances, self.spans)
            if (cell.row, *span) not in rows
        ]


def _together(names: Iterable[str], spans: Mapping[str, Sequence[Span]]) -> Sequence[Span]:
    """When all of these were in one of their spans."""
    if not all(name in spans for name in names):
        return []
    return reduce(common, (merged(spans[name]) for name in names))


def hurt(run: Run, system: Structure, faults: Iterable[Fault]) -> list[tuple[int, float, float]]:
    """(row, from, to): its machine was struck and went on, slowly for example."""
    row_of = {name: cell.row for cell in system.cells for name in cell.instances if system.rows[cell.row].machines == 1}
    row_of |= {row.name: number for number, row in enumerate(system.rows) if row.machines == 1}
    struck = {fault.name: [*fault.nodes, *fault.instances] for fault in faults if not fault.takes_down}
    return [
        (row_of[target], round(start_s, DECIMALS), round(min(end_s, run.end_s), DECIMALS))
        for name, start_s, end_s in run.faults
        for target in struck.get(name, ())
        if target in row_of
    ]


def hurt_instances(run: Run, model: Model) -> list[tuple[str, float, float]]:
    """(instance, from, to): it or its machine was struck and went on."""
    instances = [instance for service in model.services for instance in service.all_instances]
    struck = {
        fault.name: [of.name for of in instances if of.name in fault.instances or of.node in fault.nodes]
        for fault in model.faults
        if not fault.takes_down
    }
    return [
        (instance, round(start_s, DECIMALS), round(min(end_s, run.end_s), DECIMALS))
        for name, start_s, end_s in run.faults
        for instance in struck.get(name, ())
    ]


def shaded(run: Run) -> list[dict[str, Any]]:
    """Faults and roll-outs; what strikes several targets at once is one."""
    rollouts = {line.detail for line in release_events(run)}
    struck = {}
    for name, start_s, end_s in run.faults:
        kind = "release" if name in rollouts else "fault"
        bare = name if name in rollouts else cause_of(name)
        struck[bare, round(start_s, DECIMALS), round(min(end_s, run.end_s), DECIMALS)] = kind
    return [
        {"name": name, "from_s": start_s, "to_s": end_s, "kind": kind}
        for (name, start_s, end_s), kind in struck.items()
        if start_s < run.end_s
    ]


def events(run: Run) -> list[tuple[float, str]]:
    """What the control plane did after the start, in words, in order of time."""
    for words in (DECISIONS | LISTS, DECISIONS):
        found = list(dict.fromkeys(_told(run, words)))
        if len(found) <= MOST_EVENTS:
            break
    return found[:MOST_EVENTS]


def _told(run: Run, words: Mapping[str, str]) -> Iterator[tuple[float, str]]:
    for line in run.journal:
        if line.event in words and 0.0 < line.time_s <= run.end_s and not line.is_of_lock:
            yield round(line.time_s, 1), words[line.event].format(**line._asdict(), who=line.decided_by).strip()
