"""All built-in compilation units, and the program that compiles them for `sim/prebuilt`, a wheel or a site.

The target and the CPU are fixed when dsim is imported, so builders run this module in a process of its own:

    python -m sim.systems.compiled_units                            prints each unit's name and hash
    python -m sim.systems.compiled_units together FOLDER UNIT...    writes FOLDER/UNIT.o
    python -m sim.systems.compiled_units alone FOLDER UNIT...       the same, with a new process for each unit

Numba compiles its own functions, such as `max`, with the inlining option of their first caller. So a unit's bytes,
though not its results, can depend on what the process compiled before. To keep the bytes reproducible, units are
compiled in only two ways: all together, which shares the work for common functions, or each alone.
"""

import gc
import os
import sys
from collections.abc import Iterator, Mapping
from importlib import import_module
from multiprocessing import Process
from pathlib import Path
from types import ModuleType
from typing import Literal

from sim.core.compiled import prebuilt
from sim.core.compiled.jit import PACKAGE, CompilationUnit
from sim.core.compiled.unit_hash import UnitHasher
from sim.core.compiled.user_hooks import is_users
from sim.kernel.rpc.hooked import HookPlugin, defined_hooks, hook_unit
from sim.model.balancing.policy import POLICIES, SPECIALIZED
from sim.model.filters import FILTERS
from sim.model.filters.eviction import EVICTIONS
from sim.model.limits import LIMITS
from sim.model.steps.hooked import STEPS

FOLDERS = ("core/compiled", "kernel", "model/steps", "systems/stores")
"""The folders whose modules define units, or register hooks without being imported by their registry."""
COMMAND = (sys.executable, "-P", "-m", "sim.systems.compiled_units")
_GENERATOR_MODULES = ("compiler", "internals")
"""Modules that define no unit, and would import Numba."""

Grouping = Literal["together", "alone"]


def built_in_units() -> dict[str, CompilationUnit]:
    """Return dsim's own units by name, sorted. Raises: ValueError if two of them share a name."""
    values = [value for module in _modules() for value in vars(module).values()]
    found = {value for value in values if isinstance(value, CompilationUnit)}
    found |= {hook_unit(kind)[0] for kind in _hook_classes()}
    units: dict[str, CompilationUnit] = {}
    for unit in sorted(found, key=lambda unit: unit.name):
        if units.setdefault(unit.name, unit) is not unit:
            raise ValueError(f"two compilation units are named {unit.name}, so one file would replace the other")
    return units


def unit_hashes(units: Mapping[str, CompilationUnit]) -> dict[str, str]:
    """Return the hash of each unit, by name."""
    hasher = UnitHasher()
    return {name: unit.hash(hasher) for name, unit in units.items()}


def stale_units(hashes: Mapping[str, str], files: Mapping[str, bytes]) -> list[str]:
    """Return the units whose prebuilt file is missing, damaged or stale, given the files' contents by file name."""
    return [name for name, expected in hashes.items() if not prebuilt.unpack(files.get(f"{name}.o", b""), expected)]


def plan_renewal(hashes: Mapping[str, str], files: Mapping[str, bytes]) -> tuple[list[str], Grouping]:
    """Return the units to compile, and how. If most are stale, compiling all of them together is faster."""
    stale = stale_units(hashes, files)
    return (list(hashes), "together") if 2 * len(stale) > len(hashes) else (stale, "alone")


def build_variables(settings: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for COMMAND: `settings`, and none of the user's settings that change machine code."""
    ignored = ("NUMBA_", "DSIM_NUMBA", "DSIM_TARGET", "PYTHONOPTIMIZE")
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(ignored)}
    return {**inherited, "PYTHONHASHSEED": "0", "PYTHONPATH": str(PACKAGE.parent), **settings}


def _modules() -> Iterator[ModuleType]:
    for path in sorted(path for folder in FOLDERS for path in (PACKAGE / folder).rglob("*.py")):
        if not (path.parent == PACKAGE / "core/compiled" and path.stem in _GENERATOR_MODULES):
            name = ".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts)
            yield import_module(name.removesuffix(".__init__"))


def _hook_classes() -> set[type[HookPlugin]]:
    registries: list[Mapping[str, type[HookPlugin]]] = [POLICIES, SPECIALIZED, EVICTIONS, LIMITS, STEPS]
    kinds = {kind for registry in (*registries, *FILTERS.values()) for kind in registry.values()}
    return {kind for kind in kinds if not is_users(kind) and defined_hooks(kind)}


def _write_units(folder: Path, names: list[str]) -> None:
    gc.disable()  # a collection after each unit would scan everything that the compiler keeps
    units = built_in_units()
    for name in names:
        hasher = UnitHasher()
        unit_hash, code = units[name].hash(hasher), units[name].compile(hasher)
        if not isinstance(code, bytes):
            sys.exit("this version of Numba makes no object files; see sim/core/compiled/internals.py")
        if not hasher.is_complete:
            sys.exit(f"{name} reads a value that cannot be hashed; see sim/core/compiled/unit_hash.py")
        (folder / f"{name}.o").write_bytes(prebuilt.pack(unit_hash, code))
    gc.freeze()  # Python's collection at exit would take many seconds


def _write_units_alone(folder: Path, names: list[str]) -> None:
    built_in_units()  # forked processes then share the imports
    for name in names:
        process = Process(target=_write_units, args=(folder, [name]))
        process.start()
        process.join()
        if process.exitcode:
            sys.exit(f"{name} could not be compiled")


if __name__ == "__main__":
    if len(sys.argv) > 1:
        write = {"together": _write_units, "alone": _write_units_alone}[sys.argv[1]]
        write(Path(sys.argv[2]), sys.argv[3:])
    else:
        for line in unit_hashes(built_in_units()).items():
            print(*line)
