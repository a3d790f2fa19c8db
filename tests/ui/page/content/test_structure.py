"""The structure of a system as data: what it refers to exists, in every scenario of the gallery."""

from dataclasses import replace
from pathlib import Path

import pytest

import sim
from sim.engine.lowering.lower import build_kernel_tables
from sim.model import Instance, Node
from sim.ui.page.content.structure import MOST_CELLS, SystemLayout, build_structure
from tests.validation.gallery.gallery import FOLDER, loaded

SCENARIOS = sorted(FOLDER.rglob("*.yaml"))


def check(found: SystemLayout) -> None:
    places = [(cell.row, cell.column) for cell in found.cells]
    assert len(set(places)) == len(places)
    assert {row for row, _ in places} == set(range(len(found.rows)))
    assert {column for _, column in places} == set(range(len(found.columns)))
    columns = {column.name for column in found.columns}
    assert {call.caller for call in found.calls} <= columns | {source.name for source in found.sources}
    assert {call.callee for call in found.calls} <= columns
    assert [column.depth for column in found.columns] == sorted(column.depth for column in found.columns)


@pytest.mark.parametrize("path", SCENARIOS, ids=lambda path: path.stem)
def test_every_instance_is_in_exactly_one_cell(path: Path) -> None:
    for model in loaded(path).models.values():
        found = build_structure(model)
        check(found)
        names = sorted(name for cell in found.cells for name in cell.instances)
        assert names == sorted(i.name for service in model.services for i in service.all_instances)
        assert sum(cell.spare for cell in found.cells) == sum(len(service.spare) for service in model.services)


def test_calls_are_those_of_the_simulation() -> None:
    model = sim.load("quickstart").resolve("microservices")
    edges = {edge.name for edge in build_kernel_tables(model, 0).edges if not edge.counts}
    assert {call.name for call in build_structure(model).calls} == edges


def test_columns_are_in_call_order() -> None:
    found = sim.structure(sim.load("questions/two-regions"), "both_active")
    kinds = {column.name: column.kind for column in found.columns}
    assert [*kinds.items()] == [("shop", "service"), ("orders", "store"), ("dns", "registry")]
    assert list(dict.fromkeys(row.region for row in found.rows)) == ["eu", "us", ""]


@pytest.mark.slow
@pytest.mark.parametrize("machines", [60, 10_000])
def test_many_machines_share_rows(machines: int) -> None:
    model = sim.load("quickstart").resolve("microservices")
    nodes = tuple(Node(f"app-{n}", "abc"[n % 3], 4.0) for n in range(machines))
    services = tuple(
        replace(s, instances=tuple(Instance(f"{s.name}-{n}", f"app-{n}", 4.0) for n in range(machines)))
        for s in model.services
    )
    found = build_structure(replace(model, nodes=nodes, services=services))
    check(found)
    assert len(found.cells) <= MOST_CELLS
    assert sum(row.machines for row in found.rows) == machines
    assert {row.zone for row in found.rows} == {"a", "b", "c"}
    assert sum(len(cell.instances) for cell in found.cells) == machines * len(services)
