"""Sweeps on disk: `sweep.json`, and a results folder for each valid point, from which its figures are recomputed."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter, ValidationError

from sim.core.errors import DsimError
from sim.core.stored_names import StoredRecord, stored_names
from sim.experiment.running.origin import software_versions
from sim.experiment.storage.records import KEY_RANGE
from sim.experiment.store import (
    FORMAT,
    REPAIR,
    SWEEP_MANIFEST,
    is_results_folder,
    read_versioned,
    with_finite_numbers,
)
from sim.scenario.variants.ranges import KeyRange


@dataclass(frozen=True)
class SweepManifest:
    """The facts of a sweep that its runs do not hold."""

    title: str
    ranges: tuple[KeyRange, ...]
    variants: tuple[str, ...]
    points: list[tuple[str, tuple[str, ...], str]]
    """The variant and the values of each point, and why it is invalid, or ""."""
    runs: int
    stored: int
    lacks_long_runs: bool = False
    """Whether the runs of some points see too few faults, and their long-run availability was not estimated."""


_SWEEP = StoredRecord(
    SweepManifest,
    stored_names("title ranges variants runs stored lacks_long_runs"),
    nested={"ranges": KEY_RANGE},
    has_tuples=True,
)


def point_folder(folder: Path, number: int) -> Path:
    return folder / "points" / str(number)


def write_sweep_manifest(manifest: SweepManifest, folder: Path) -> None:
    facts = {"format": FORMAT, "versions": software_versions(), **_SWEEP.write(manifest)}
    facts["points"] = [dict(zip(("variant", "values", "invalid"), point, strict=True)) for point in manifest.points]
    text = json.dumps(with_finite_numbers(facts), indent=2, ensure_ascii=False)
    (folder / SWEEP_MANIFEST).write_text(text + "\n", encoding="utf-8")


def read_sweep_manifest(folder: Path) -> SweepManifest:
    """Raises: DsimError if the folder holds no sweep, or one that is damaged or from a newer version."""
    path = folder / SWEEP_MANIFEST
    if not path.is_file():
        raise DsimError(f"{folder}: {_why_no_sweep(folder)}")
    facts = read_versioned(path)
    try:
        return _from_facts(facts)
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise DsimError(f"{path}: is damaged ({error!r}); {REPAIR}") from error


def _from_facts(facts: dict[str, Any]) -> SweepManifest:
    points = [(point["variant"], point["values"], point["invalid"]) for point in facts["points"]]
    try:
        manifest = TypeAdapter(SweepManifest).validate_python(asdict(_SWEEP.read(facts, points=points)))
    except ValidationError as error:
        first = error.errors()[0]
        raise ValueError(f"{'.'.join(map(str, first['loc']))}: {first['msg']}") from error
    if not points or any(len(values) != len(manifest.ranges) for _, values, _ in points):
        raise ValueError("its points do not match its ranges")
    return manifest


def _why_no_sweep(folder: Path) -> str:
    if is_results_folder(folder):
        return "holds the results of a run, not a sweep; open it with sim.load_results"
    if (folder / "points.parquet").is_file():
        return (
            f"has a sweep's table but no {SWEEP_MANIFEST}, as dsim 0.6.0 and earlier wrote it; "
            "read points.parquet with pandas, or run the sweep again"
        )
    problem = f"holds no {SWEEP_MANIFEST}" if folder.is_dir() else "there is no such folder"
    return f"{problem}; give a folder that `dsim sweep --out` wrote, or `sweep.save`"
