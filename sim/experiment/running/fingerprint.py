"""Digests of everything that determines a run's results: model, seed, replication, code and package versions.

Two runs with the same key have the same results. The key excludes the names of the scenario, the variant and files, and
the number of replications.
"""

import hashlib
import json
import os
import platform
from collections.abc import Iterator, Mapping
from dataclasses import fields
from functools import cache
from pathlib import Path
from typing import Any

from sim.core.kind_table import imported_kinds
from sim.core.plugins import loaded_plugins
from sim.experiment.running.origin import software_versions
from sim.model import Model
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.forms import STEP_FORMS
from sim.model.limits.limit import LIMITS
from sim.model.steps.hooked import STEPS
from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS
from sim.systems.stores import STORES

PACKAGE = Path(__file__).parents[2]
READERS = ("accounting", "answer", "search", "ui")
"""Subpackages that only read results, and so are excluded from the digest."""
REGISTERED: tuple[Mapping[str, type], ...] = (
    POLICIES, *FILTERS.values(), LIMITS, SCALERS, STRATEGIES, STEPS, STEP_FORMS, FAULT_FORMS, REGISTRIES, STORES,
)  # fmt: skip
"""The tables of classes, such as policies, to which plugins can add their own."""
NOT_OF_THE_SYSTEM = ("scenario", "variant", "title", "billing", "run", "long_run", "_claims")
_latest_system: tuple[list[Any], str] = [], ""


@cache
def engine_digest() -> str:
    """Return a digest of dsim's sources, its numerical dependencies, the Python version and the machine
    architecture."""
    digest = hashlib.sha256(json.dumps([software_versions(), platform.machine()]).encode())
    for path in sorted(_source_files()):
        digest.update(path.removeprefix(str(PACKAGE)).encode())
        with open(path, "rb") as file:
            digest.update(file.read())
    return digest.hexdigest()


def _source_files() -> Iterator[str]:
    for folder, folders, files in os.walk(PACKAGE):
        if folder == str(PACKAGE):
            folders[:] = [name for name in folders if name not in READERS]
        yield from (os.path.join(folder, name) for name in files if name.endswith(".py"))


def code_digest() -> str | None:
    """Return a digest of the engine, or None if a user has extended it.

    A user's Python may read modules, files and variables that change unnoticed, so its results are never reused.
    """
    packages = {kind.__module__.partition(".")[0] for table in REGISTERED for kind in imported_kinds(table).values()}
    return engine_digest() if packages == {"sim"} and not loaded_plugins() else None


def model_digest(model: Model) -> str:
    """Return a digest of the parts of a model that affect a run."""
    plan = {field.name: getattr(model.run, field.name) for field in fields(model.run) if field.name != "replications"}
    return hashlib.sha256(json.dumps([_system_digest(model), plan]).encode()).hexdigest()


def _system_digest(model: Model) -> str:
    """Return a digest of a model without its names and run plan. The latest one is kept, because the same immutable
    parts are often run again with another seed."""
    global _latest_system
    from sim.scenario.resolved import model_to_plain_data

    names = [field.name for field in fields(model) if field.name not in NOT_OF_THE_SYSTEM]
    parts, (known, digest) = [getattr(model, name) for name in names], _latest_system
    if list(map(id, parts)) != list(map(id, known)):
        plain = model_to_plain_data(model)
        digest = hashlib.sha256(json.dumps([_without_paths(plain[name]) for name in names]).encode()).hexdigest()
        _latest_system = parts, digest
    return digest


def _without_paths(value: Any) -> Any:
    """Remove file paths from plain model data; a file is identified by the digest of its contents."""
    if isinstance(value, dict):
        from_file = "digest" in value
        return {key: _without_paths(item) for key, item in value.items() if not (from_file and key == "origin")}
    return [_without_paths(item) for item in value] if isinstance(value, list) else value
