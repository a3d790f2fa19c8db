"""The names in results folders change only on purpose.

`stored_names.txt` has a line for each class that is stored, without the name of that class. A new name needs only its
place in that file. A name that changes or goes needs a new format, and a step in `migrations.py`.
"""

import json
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from importlib import import_module
from inspect import isabstract
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pandas as pd

import sim
from sim.core.stored_names import MODEL_FIELDS, MODEL_KINDS, StoredRecord, stored_names
from sim.engine.observed.path_totals import PathTotals
from sim.engine.observed.run import Gauge, Run
from sim.experiment.storage.migrations import upgrade_manifest
from sim.experiment.store import FORMAT
from sim.model import Fault
from sim.scenario.description import _kind, first_difference
from sim.systems.failures import FAULT_FORMS
from sim.systems.stores import STORES

HERE = Path(__file__).parent
PACKAGE = Path(sim.__file__).parent


def stored_records() -> list[StoredRecord[Any]]:
    paths = (path for path in PACKAGE.rglob("*.py") if "= StoredRecord(" in path.read_text("utf-8"))
    modules = [import_module(".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts)) for path in paths]
    values = (value for module in modules for value in vars(module).values())
    return list({id(value): value for value in values if isinstance(value, StoredRecord)}.values())


def subclasses(cls: type) -> Iterator[type]:
    for subclass in cls.__subclasses__():
        yield subclass
        yield from subclasses(subclass)


def built_in_faults() -> list[type]:
    """Return the concrete classes of faults, except those of excerpts, which are never stored."""
    import_module("sim.systems.python.fault")
    faults = (cls for cls in subclasses(Fault) if not isabstract(cls))
    own = (cls for cls in faults if cls.__module__.startswith("sim.") and ".experiment." not in cls.__module__)
    # A dataclass with slots replaces the class that it decorates, which may not have been collected yet.
    return list({getattr(import_module(cls.__module__), cls.__name__) for cls in own})


def stored_name_lines() -> list[str]:
    _ = [*STORES.values(), *FAULT_FORMS.values()]  # imports the modules, which add their names
    kinds = MODEL_KINDS | {fault: _kind(fault) for fault in built_in_faults()}
    lines = [f"kind: {kind}" for kind in kinds.values()]
    lines += [f"model: {' '.join(sorted(names))}" for names in MODEL_FIELDS.values()]
    lines += [f"record: {' '.join(sorted(record.attributes))}" for record in stored_records()]
    return sorted(lines)


def field_names(cls: Any) -> set[str]:
    return {field.name for field in fields(cls)} if is_dataclass(cls) else set(cls._fields)


def key_paths(folder: Path) -> set[str]:
    """Return the path of each key in the JSON of a folder, the columns of its tables, and the names of its metrics."""

    def paths(value: object, parent: str) -> Iterator[str]:
        if isinstance(value, dict):
            for key, item in value.items():
                yield f"{parent}.{key}"
                yield from paths(item, f"{parent}.{key}")
        elif isinstance(value, list):
            for item in value:
                yield from paths(item, parent)

    found = set(paths(json.loads((folder / "manifest.json").read_bytes()), "manifest"))
    with ZipFile(folder / "periods.zip") as archive:
        found.update(paths(json.loads(archive.read("0.json")), "periods"))
    for table in folder.glob("*.parquet"):
        found.update(f"{table.stem}.{column}" for column in pd.read_parquet(table))
    return found | {f"metric {name}" for name in pd.read_parquet(folder / "metrics.parquet")["metric"]}


def test_the_stored_names_are_the_listed_ones() -> None:
    assert stored_name_lines() == (HERE / "stored_names.txt").read_text("utf-8").splitlines()


def test_a_new_folder_has_all_names_of_the_stored_one(tmp_path: Path) -> None:
    stored = HERE / "replays" / f"format{FORMAT}"
    [(name, text)] = sim.load_results(stored).origin.files.items()
    sim.run(sim.load_text(text, name), workers=1).save(tmp_path / "new")
    assert key_paths(stored) - key_paths(tmp_path / "new") == set()


def test_each_stored_name_of_a_model_has_its_attribute() -> None:
    for cls, names in MODEL_FIELDS.items():
        assert {name for name in names.values() if not hasattr(cls, name)} <= field_names(cls), cls


def test_each_field_of_a_record_is_stored() -> None:
    """Some classes have further fields, which the folder has elsewhere or which only replays use."""
    others = {"SweepManifest": {"points"}, "ErrorBudget": {"causes", "episodes"}, "Timeline": {"run", "request"}}
    for record in stored_records():
        stored, declared = set(record.attributes.values()), field_names(record.cls)
        assert stored <= declared, record.cls
        if record.cls not in (Run, Gauge, PathTotals):
            assert declared - stored == others.get(record.cls.__name__, set()), record.cls


def test_a_record_keeps_its_name_for_a_renamed_field_and_ignores_a_deleted_one() -> None:
    record = StoredRecord(complex, stored_names("real", imaginary="imag"))
    assert record.write(1 + 2j) == {"real": 1.0, "imaginary": 2.0}
    assert record.read({"imaginary": 2.0, "deleted": 3.0}) == 2j


def test_the_upgrade_from_format_8_gives_all_names_of_format_9() -> None:
    old, new = (json.loads((HERE / "replays" / f"format{n}" / "manifest.json").read_bytes()) for n in (8, 9))
    upgraded = upgrade_manifest(old, 9)
    assert upgraded.keys() == new.keys()
    assert_contains(upgraded["models"]["baseline"], new["models"]["baseline"] | {"digests": {"data": []}})
    assert upgraded["models"]["baseline"]["digests"].keys() == new["models"]["baseline"]["digests"].keys()


def assert_contains(whole: object, part: object) -> None:
    if isinstance(whole, dict) and isinstance(part, dict):
        for key, value in part.items():
            assert_contains(whole[key], value)
    elif isinstance(whole, list) and isinstance(part, list):
        for pair in zip(whole, part, strict=True):
            assert_contains(*pair)
    else:
        assert whole == part


def test_the_digests_of_an_upgraded_folder_tell_its_variants_apart() -> None:
    retries, none = (model["digests"] for model in sim.load_results(HERE / "results/0.8.0").origin.models.values())
    assert retries["system"] != none["system"]
    assert (retries["arrivals"], retries["faults"]) == (none["arrivals"], none["faults"])


def test_another_kind_of_arrivals_is_a_difference() -> None:
    saved = sim.load_results(HERE / "replays/format9").origin
    [(name, text)] = saved.files.items()
    other = sim.load_text(text, name, {"traffic.users.arrivals": "constant(20/s)"}).resolve("baseline")
    assert first_difference(saved.models["baseline"], other) == "sources.users.arrivals"
