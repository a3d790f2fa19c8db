"""The layout of a system for the page: machines are rows, services are columns, and cells hold the instances."""

import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from math import ceil
from typing import Any, Literal

from sim.core.names import NumberedName
from sim.model import Directory, Instance, Model, Node, Service
from sim.model.regional_copies import stores_by_copy
from sim.model.steps.process import declared_calls_in
from sim.scenario import scenario_of
from sim.scenario.analysis.grouping import ServiceGrouping, group_services
from sim.scenario.loader import ScenarioLike
from sim.scenario.sections.machines import DEFAULT_ZONE

Kind = Literal["service", "store", "queue", "registry"]
MOST_CELLS = 200
"""Maximum number of cells (machine-service pairs) in the page's machine diagram. Above it, several machines share a
row."""
SIZES = [factor * 10**power for power in range(6) for factor in (1, 2, 5)]
"""The allowed numbers of machines per row."""


@dataclass(frozen=True, slots=True)
class SourceBox:
    """A traffic class in the layout. `objective_s` is its latency objective."""

    name: str
    place: str
    """The zone or regions of its clients; empty if they have no location."""
    objective_s: float | None


@dataclass(frozen=True, slots=True)
class MachineRow:
    """One machine, or several similar ones. Zone and region are empty if unset or not the same for all."""

    name: str
    """The machine's name, or the group's for several: `app` for `app-1`, `app-2`, …."""
    machines: int
    zone: str
    region: str
    cores: float
    """Total cores of its machines."""


@dataclass(frozen=True, slots=True)
class ServiceColumn:
    """A service, store, queue or registry in the layout."""

    name: str
    kind: Kind
    depth: int
    """Number of calls on the longest call path from a traffic class to this service."""
    helpers: tuple[str, ...] = ()
    """The instances of a store or registry that are not its own servers, such as sentinels, controllers and proxies."""


@dataclass(frozen=True, slots=True)
class Cell:
    """A cell of the machine diagram: the instances of one service (column) on the machines of one row. `row` and
    `column` are indices into the layout's lists."""

    row: int
    column: int
    instances: tuple[str, ...]
    spare: int
    """Number of instances, at the end of `instances`, that are off until an autoscaler or a rollout starts them."""


@dataclass(frozen=True, slots=True)
class CallArrow:
    name: str
    caller: str
    """The name of the calling traffic class or service."""
    callee: str
    by_source: bool = False
    """True if the caller is a traffic class, which may have the same name as a column."""


@dataclass(frozen=True, slots=True)
class SystemLayout:
    """The layout of one variant. Machines without instances are omitted."""

    duration_s: float
    warmup_s: float
    sources: tuple[SourceBox, ...]
    rows: tuple[MachineRow, ...]
    """The rows, ordered by region and zone."""
    columns: tuple[ServiceColumn, ...]
    """The columns, ordered by call depth."""
    cells: tuple[Cell, ...]
    calls: tuple[CallArrow, ...]
    _listed: tuple[tuple[str, tuple[str, ...]], ...] = ()
    """Each registry with the services that it lists."""
    _copies: tuple[tuple[str, str], ...] = ()
    """Each copy of a store with `per: region`, with the name of that store."""

    def __repr__(self) -> str:
        return f"<SystemLayout: {', '.join(f'{call.caller} → {call.callee}' for call in self.calls)}>"

    def to_dict(self) -> dict[str, Any]:
        """Return the structure as JSON; a call has `from` (its caller) and `to` (its callee)."""
        calls = [
            {"name": call.name, "from": call.caller, "to": call.callee, "by_source": call.by_source}
            for call in self.calls
        ]
        folding = self.service_grouping()
        groups = {
            "groups": [_shallow_field_dict(group) for group in folding.groups],
            "group_of": dict(folding.group_of),
        }
        parts = {
            name: [_shallow_field_dict(part) for part in getattr(self, name)]
            for name in ("sources", "rows", "columns", "cells")
        }
        return {
            **_shallow_field_dict(self),
            **parts,
            "calls": calls,
            "listed": dict(self._listed),
            **({"copies": dict(self._copies)} if self._copies else {}),
            **groups,
            "unfolded": sorted(folding.groups_to_expand()),
        }

    def service_grouping(self) -> ServiceGrouping:
        """Return how services are grouped in the box-and-arrow diagram."""
        calls = (("" if call.by_source else call.caller, call.callee) for call in self.calls)
        return group_services([""], [column.name for column in self.columns], calls)


def _shallow_field_dict(part: Any) -> dict[str, Any]:
    """Return a dataclass's fields without the deep copies of `asdict`, which take ten times as long."""
    return {name: getattr(part, name) for name in part.__slots__ if not name.startswith("_")}


def structure_of(scenario: ScenarioLike, variant: str | None = None) -> SystemLayout:
    """Return the structure of a variant, by default the baseline. Raises: DsimError for an unknown variant."""
    scenario = scenario_of(scenario)
    return build_structure(scenario.resolve(variant or scenario.baseline))


def build_structure(model: Model) -> SystemLayout:
    calls = tuple(dict.fromkeys(_call_arrows(model)))
    columns = _service_columns(model, calls)
    place = {column.name: number for number, column in enumerate(columns)}
    column_of = {service: place[column] for service, (column, _) in _columns_of_services(model).items()}
    rows = list(_group_into_rows(_occupied_machines(model, column_of)))
    return SystemLayout(
        model.run.duration_s,
        model.run.warmup_s,
        tuple(SourceBox(s.name, s.zone or ", ".join(r for r, _ in s.regions), s.slo_latency_s) for s in model.sources),
        tuple(_machine_row([machine.node for machine in machines]) for machines in rows),
        columns,
        tuple(cell for number, machines in enumerate(rows) for cell in _row_cells(number, machines)),
        calls,
        tuple((one.name, one.services) for one in model.directories if one.services),
        tuple(stores_by_copy(model.regional_copies).items()),
    )


def _call_arrows(model: Model) -> Iterator[CallArrow]:
    for source in model.sources:
        for to in source.targets:
            yield CallArrow(f"{source.name} → {to.service}.{to.endpoint}", source.name, to.service, by_source=True)
    for service in model.services:
        handlers = [(part.name, part.steps) for part in service.endpoints] + [
            (part.name, part.steps) for part in service.workers
        ]
        for handler, steps in handlers:
            for call in declared_calls_in(steps):
                yield CallArrow(
                    f"{service.name}.{handler} → {call.service}.{call.endpoint}", service.name, call.service
                )


def _service_columns(model: Model, calls: Sequence[CallArrow]) -> tuple[ServiceColumn, ...]:
    depth = _call_depths(model, calls)
    columns = _columns_of_services(model)
    kinds = dict(columns.values())
    helpers: dict[str, list[str]] = {name: [] for name in kinds}
    for service in model.services:
        if service.name not in kinds:
            helpers[columns[service.name][0]] += [one.name for one in service.all_instances]
    found = [ServiceColumn(name, kind, depth[name], tuple(helpers[name])) for name, kind in kinds.items()]
    return tuple(sorted(found, key=lambda column: column.depth))


def _columns_of_services(model: Model) -> dict[str, tuple[str, Kind]]:
    """Return the diagram column in which each service is shown, and the column's kind. Auxiliary services without
    endpoints share the column of their registry or store: `orders-dcs` is shown under `orders`."""
    auxiliaries, directories = model.auxiliaries, {one.name: one for one in model.directories}
    columns: dict[str, tuple[str, Kind]] = {}
    for service in model.services:
        auxiliary = None if service.endpoints else auxiliaries.get(service.name)
        directory = directories.get(auxiliary.owner if auxiliary else service.name)
        columns[service.name] = (directory.name, _kind_of(directory)) if directory else (service.name, "service")
    return columns


def services_of_parts(model: Model) -> dict[str, list[str]]:
    """Return the services of each part on the canvas. A shard such as `db-s3`, or a copy such as `db-eu`, also belongs
    to `db`, as in `view.ts`."""
    parts: dict[str, list[str]] = {}
    stores = stores_by_copy(model.regional_copies)
    for service, (column, _) in _columns_of_services(model).items():
        whole = re.sub(r"-s\d+$", "", column)
        for part in dict.fromkeys([column, whole, stores.get(whole, whole)]):
            parts.setdefault(part, []).append(service)
    return parts


def _kind_of(directory: Directory) -> Kind:
    return "queue" if directory.keeps == "messages" else "registry" if directory.services else "store"


def _call_depths(model: Model, calls: Sequence[CallArrow]) -> dict[str, int]:
    """Return each service's call depth. In a cycle, the service reached first comes first; uncalled services are
    last."""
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
    last = 1 + max(depth.values(), default=0)
    return {service.name: last for service in model.services} | depth


# Machines ---------------------------------------------------------------------------------------------------------


@dataclass(slots=True)
class _Machine:
    """A node with its instances grouped by service column: the running instances, and those that are initially off."""

    node: Node
    runs: dict[int, tuple[list[str], list[str]]]


def _occupied_machines(model: Model, column_of: dict[str, int]) -> list[_Machine]:
    """Return the machines that host instances, ordered by region and zone as in the file."""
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


def _group_into_rows(machines: Sequence[_Machine]) -> Iterator[list[_Machine]]:
    """Group machines into rows, as few per row as the cell limit allows; identical ones in one zone are merged
    first."""
    alike: tuple[Callable[[_Machine], Hashable], ...] = (
        lambda machine: (machine.node.region, machine.node.zone, frozenset(machine.runs)),
        lambda machine: (machine.node.region, machine.node.zone),
        lambda machine: machine.node.region,
    )
    for key in alike:
        groups: dict[Hashable, list[_Machine]] = {}
        for machine in machines:
            groups.setdefault(key(machine), []).append(machine)
        shapes = [
            (len(group), len({column for member in group for column in member.runs})) for group in groups.values()
        ]
        largest = max(machines for machines, _ in shapes)
        size = next(size for size in SIZES if size >= largest or _cell_count(size, shapes) <= MOST_CELLS)
        if _cell_count(size, shapes) <= MOST_CELLS:
            break
    return (group[at : at + size] for group in groups.values() for at in range(0, len(group), size))


def _cell_count(size: int, groups: Iterable[tuple[int, int]]) -> int:
    """Return the number of cells with `size` machines per row, for groups given as (machines, columns)."""
    return sum(ceil(machines / size) * columns for machines, columns in groups)


def _machine_row(nodes: Sequence[Node]) -> MachineRow:
    zones, regions = {node.zone for node in nodes} - {DEFAULT_ZONE}, {node.region or "" for node in nodes}
    zone, region = (found.pop() if len(found) == 1 else "" for found in (zones, regions))
    name = nodes[0].name if len(nodes) == 1 else NumberedName.parse(nodes[0].name).group or nodes[0].name
    return MachineRow(name, len(nodes), zone, region, sum(node.cores for node in nodes))


def _row_cells(row: int, machines: Sequence[_Machine]) -> Iterator[Cell]:
    for column in sorted({column for machine in machines for column in machine.runs}):
        runs = [machine.runs[column] for machine in machines if column in machine.runs]
        running, spare = ([name for instances in runs for name in instances[kind]] for kind in (0, 1))
        yield Cell(row, column, (*running, *spare), len(spare))
