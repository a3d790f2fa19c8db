"""A `KindTable` knows all names at once, and imports a kind when it is read."""

import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest

from sim.core.kind_table import KindTable, imported_kinds
from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS
from sim.systems.stores import STORES
from tests.tidy.sources import modules

KIND = """
import time
from shapes import TABLE

TABLE[__name__] = kind = {"is_complete": False}
time.sleep(0.05)
kind["is_complete"] = True
"""
FOLDERS = "failures", "registries", "rollouts", "scaling", "stores"
NAMES = "square", "circle"


@pytest.fixture
def table(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[KindTable[dict[str, bool]]]:
    shapes: KindTable[dict[str, bool]] = KindTable()
    shapes.declare({name: name for name in NAMES})
    for name in NAMES:
        (tmp_path / f"{name}.py").write_text(KIND, "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(sys.modules, "shapes", SimpleNamespace(TABLE=shapes))
    yield shapes
    for name in NAMES:
        sys.modules.pop(name, None)


def test_only_reading_a_kind_imports_it(table: KindTable[dict[str, bool]]) -> None:
    assert (list(table), len(table), "circle" in table, table.get("oval")) == (list(NAMES), 2, True, None)
    assert imported_kinds(table) == {}
    assert table["circle"]["is_complete"]
    assert list(imported_kinds(table)) == ["circle"]
    assert [name for name, _ in table.items()] == list(NAMES)


def test_a_later_import_does_not_replace_a_users_kind(table: KindTable[dict[str, bool]]) -> None:
    table["square"] = table["oval"] = own = {}
    __import__("square")
    assert table["square"] is own
    del table["oval"]
    assert list(table) == list(NAMES)


def test_a_thread_waits_for_the_import_of_another(table: KindTable[dict[str, bool]]) -> None:
    with ThreadPoolExecutor(8) as threads:
        assert all(threads.map(lambda name: table[name]["is_complete"], NAMES * 4))


def test_each_built_in_kind_is_declared_with_its_module() -> None:
    for name in modules():
        if name.rpartition(".")[0].removeprefix("sim.systems.") in FOLDERS:
            __import__(name)
    for kinds in FAULT_FORMS, REGISTRIES, SCALERS, STORES, STRATEGIES:
        defined = {name: kind.__module__ for name, kind in kinds.items() if kind.__module__.startswith("sim.")}
        built_in = {name: module for name, module in defined.items() if not module.startswith("sim.systems.python.")}
        assert built_in == {name: kinds._modules[name] for name in built_in}
