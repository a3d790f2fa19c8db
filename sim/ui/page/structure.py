"""The system as data: machines are rows, services are columns, and what runs where are the cells between them."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from math import ceil
from pathlib import Path
from typing import Any, Literal

from sim.core.names import Numbered
from sim.model import Directory, Instance, Model, Node, Service
from sim.model.steps.step import calls_in
from sim.scenario import Scenario, scenario_of
from sim.scenario.analysis.grouping import Folding, fold
from sim.scenario.machines import DEFAULT_ZONE

Kind = Literal["service", "store", "queue", "registry"]
MOST_CELLS = 200
"""With more, several machines share a row."""
SIZES = [factor * 10**power for power in range(6) for factor in (1, 2, 5)]
"""So many machines share a row."""


@dataclass(frozen=True, slots=True)
class Source:
    """A class of traffic. `objective_s` is up to when an answer is in time."""

    name: str
    place: str
    """The zone or the regions of its clients; empty at the service's door."""
    objective_s: float | None


@dataclass(frozen=True, slots=True)
class Row:
    """A machine, or several alike. Zone and region are empty where there is none, or where its machines differ."""

    name: str
    """Of several machines that of their group: `app` for `app-1` and others."""
    machines: int
    zone: str
    region: str
    cores: float
    """Of all its machines."""


@dataclass(frozen=True, slots=True)
class Column:
    name: str
    kind: Kind
    depth: int
    """Calls between a source and it, the longest way."""


@dataclass(frozen=True, slots=True)
class Cell:
    """What of a column runs in a row. `row` and `column` are positions in the lists of a structure."""

    row: int
    column: int
    instances: tuple[str, ...]
    spare: int
    """So many of the instances, the last ones, are off until an autoscaler or a roll-out starts them."""


@dataclass(frozen=True, slots=True)
class Call:
    name: str
    caller: str
    """A source or a column."""
    callee: str
    by_source: bool = False
    """A source may have the name of a column."""


@dataclass(frozen=True, slots=True)
class Structure:
    """Of one variant. Machines on which nothing runs are left out."""

    duration_s: float
    warmup_s: float
    sources: tuple[Source, ...]
    rows: tuple[Row, ...]
    """By region and zone."""
    columns: tuple[Column, ...]
    """In the order of calls."""
    cells: tuple[Cell, ...]
    calls: tuple[Call, ...]

    def to_dict(self) -> dict[str, Any]:
        """As JSON takes it; a call is `from` its caller `to` its callee."""
        calls = [{"name": of.name, "from": of.caller, "to": of.callee, "by_source": of.by_source} for of in self.calls]
        folding = self.folding()
        groups = {"groups": [_fields(group) for group in folding.groups], "group_of": dict(folding.group_of)}
        parts = {name: [_fields(of) for of in getattr(self, name)] for name in ("sources", "rows", "columns", "cells")}
        return {**_fields(self), **parts, "calls": calls, **groups, "unfolded": sorted(folding.opened())}

    def folding(self) -> Folding:
        """The groups of a picture with boxes and arrows."""
        calls = (("" if call.by_source else call.caller, call.callee) for call in self.calls)
        return fold([""], [column.name for column in self.columns], calls)


def _fields(part: Any) -> dict[str, Any]:
    """Without the copies of `asdict`, which take ten times as long."""
    return {name: getattr(part, name) for name in part.__slots__}


def structure_of(scenario: Scenario | str | Path, variant: str | None = None) -> Structure:
    """The structure of a variant, by default the baseline. Raises DsimError for a name that is none."""
    scenario = scenario_of(scenario)
    return system(scenario.resolve(variant or scenario.baseline))


def structure(model: Model) -> dict[str, Any]:
    """For the page, which adds `knobs`."""
    return system(model).to_dict()


def system(model: Model) -> Structure:
    calls = tuple(dict.fromkeys(_calls(model)))
    columns = _columns(model, calls)
    place = {column.name: number for number, column in enumerate(columns)}
    column_of = {service.name: place[_column_of(service, model.directories)[0]] for service in model.services}
    rows = list(_rows(_running(model, column_of)))
    return Structure(
        model.run.duration_s,
        model.run.warmup_s,
        tuple(Source(s.name, s.zone or ", ".join(r for r, _ in s.regions), s.slo_latency_s) for s in model.sources),
        tuple(_row([machine.node for machine in machines]) for machines in rows),
        columns,
        tuple(cell for number, machines in enumerate(rows) for cell in _cells(number, machines)),
        calls,
    )


def _calls(model: Model) -> Iterator[Call]:
    for source in model.sources:
        for to in source.targets:
            yield Call(f"{source.name} → {to.service}.{to.endpoint}", source.name, to.service, by_source=True)
    for service in model.services:
        handlers = [(of.name, of.steps) for of in service.endpoints] + [(of.name, of.steps) for of in service.workers]
        for handler, steps in handlers:
            for call in calls_in(steps):
                yield Call(f"{service.name}.{handler} → {call.service}.{call.endpoint}", service.name, call.service)


def _columns(model: Model, calls: Sequence[Call]) -> tuple[Column, ...]:
    depth = _depths(model, calls)
    kinds: dict[str, Kind] = {}
    for service in model.services:
        name, kind = _column_of(service, model.directories)
        kinds.setdefault(name, kind)
    found = [Column(name, kind, depth[name]) for name, kind in kinds.items()]
    return tuple(sorted(found, key=lambda column: column.depth))


def _column_of(service: Service, directories: Iterable[Directory]) -> tuple[str, Kind]:
    """What registries and stores add beside their own servers stands with them: `orders-dcs` with `orders`."""
    for of in directories:
        if service.name == of.name or (not service.endpoints and service.name.startswith(f"{of.name}-")):
            return of.name, "queue" if of.keeps == "messages" else "registry" if of.services else "store"
    return service.name, "service"


def _depths(model: Model, calls: Sequence[Call]) -> dict[str, int]:
    """By service. Where calls go in circles, what is reached first comes first; what nobody calls is last."""
    callers: dict[str, set[str]] = {}
    for call in calls:
        if call.caller != call.callee:
            callers.setdefault(call.callee, set()).add(call.caller)
    depth = {source.name: 0 for source in model.sources}
    waiting = [service.name for service in model.services if service.name in callers]
    while waiting:
        ready = [name for name in waiting if callers[name] <= depth.keys()]
        ready = ready or [name for name in waiting if callers[name] & depth.keys()][:1] or waiting
        depth |= {name: 1 + max((depth[c] for c in callers[name] if c in depth), default=0) for name in ready}
        waiting = [name for name in waiting if name not in depth]
    last = 1 + max(depth.values())
    return {service.name: last for service in model.services} | depth


# Machines ---------------------------------------------------------------------------------------------------------


@dataclass(slots=True)
class _Machine:
    """A node, and by column what runs there: instances, and those that are off at first."""

    node: Node
    runs: dict[int, tuple[list[str], list[str]]]


def _running(model: Model, column_of: dict[str, int]) -> list[_Machine]:
    """Machines on which something runs, by region and zone in the order of the file."""
    machines = {node.name: _Machine(node, {}) for node in model.nodes}

    def place(service: Service, instances: Iterable[Instance], spare: int) -> None:
        for instance in instances:
            runs = machines[instance.node].runs.setdefault(column_of[service.name], ([], []))
            runs[spare].append(instance.name)

    for service in model.services:
        place(service, service.instances, 0)
        place(service, service.spare, 1)
    regions = {region: number for number, region in enumerate(dict.fromkeys(n.region for n in model.nodes))}
    zones = {zone: number for number, zone in enumerate(dict.fromkeys(n.zone for n in model.nodes))}
    found = [machine for machine in machines.values() if machine.runs]
    return sorted(found, key=lambda machine: (regions[machine.node.region], zones[machine.node.zone]))


def _rows(machines: Sequence[_Machine]) -> Iterator[list[_Machine]]:
    """One machine each, or as many as it takes to have few cells: at first those of one zone that run the same."""
    alike: tuple[Callable[[_Machine], Hashable], ...] = (
        lambda machine: (machine.node.region, machine.node.zone, frozenset(machine.runs)),
        lambda machine: (machine.node.region, machine.node.zone),
        lambda machine: machine.node.region,
    )
    for key in alike:
        groups: dict[Hashable, list[_Machine]] = {}
        for machine in machines:
            groups.setdefault(key(machine), []).append(machine)
        shapes = [(len(group), len({column for of in group for column in of.runs})) for group in groups.values()]
        largest = max(machines for machines, _ in shapes)
        size = next(size for size in SIZES if size >= largest or _cells_by(size, shapes) <= MOST_CELLS)
        if _cells_by(size, shapes) <= MOST_CELLS:
            break
    return (group[at : at + size] for group in groups.values() for at in range(0, len(group), size))


def _cells_by(size: int, groups: Iterable[tuple[int, int]]) -> int:
    """With so many machines a row, in groups of so many machines with so many columns."""
    return sum(ceil(machines / size) * columns for machines, columns in groups)


def _row(nodes: Sequence[Node]) -> Row:
    zones, regions = {node.zone for node in nodes} - {DEFAULT_ZONE}, {node.region or "" for node in nodes}
    zone, region = (found.pop() if len(found) == 1 else "" for found in (zones, regions))
    name = nodes[0].name if len(nodes) == 1 else Numbered.read(nodes[0].name).group or nodes[0].name
    return Row(name, len(nodes), zone, region, sum(node.cores for node in nodes))


def _cells(row: int, machines: Sequence[_Machine]) -> Iterator[Cell]:
    for column in sorted({column for machine in machines for column in machine.runs}):
        runs = [machine.runs[column] for machine in machines if column in machine.runs]
        running, spare = ([name for of in runs for name in of[kind]] for kind in (0, 1))
        yield Cell(row, column, (*running, *spare), len(spare))
