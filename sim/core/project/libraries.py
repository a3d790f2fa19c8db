"""The versions and requirements of installed libraries.

Each is read once, because a process keeps the code that it has imported, even if the library is upgraded meanwhile.
"""

import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from importlib.machinery import EXTENSION_SUFFIXES
from importlib.metadata import Distribution, distributions
from pathlib import Path
from traceback import walk_tb
from typing import NamedTuple

from sim.core.project.modules import forget_modules, import_root, locate, location_of
from sim.core.user_files import is_user_file, package_of

UNKNOWN_VERSION = "unknown"


class _Release(NamedTuple):
    name: str
    version: str
    required_packages: tuple[str, ...] = ()


def library_versions(packages: Iterable[str]) -> dict[str, str]:
    """Return the versions of the libraries among some top-level modules, by the names that pip uses."""
    return dict(sorted((release.name, release.version) for package in packages for release in _releases(package)))


def with_requirements(packages: Iterable[str]) -> set[str]:
    """Return some top-level modules and those that they always require, directly or not."""
    found, pending = set[str](), list(packages)
    for package in pending:
        if package not in found:
            found.add(package)
            pending += (required for release in _releases(package) for required in release.required_packages)
    return found


@cache
def has_compiled_code(location: str) -> bool:
    """Return whether a top-level module is an extension module, or contains one."""
    path = Path(location)
    if path.name == "__init__.py":
        path = path.parent
    return any(file.name.endswith(tuple(EXTENSION_SUFFIXES)) for file in (path.rglob("*") if path.is_dir() else [path]))


def raising_library(error: BaseException | None) -> str:
    """Return the top-level module of the pure Python library that has raised an exception, or "" for other code."""
    frames = [frame for frame, _ in walk_tb(error.__traceback__ if error else None)]
    package = package_of(frames[-1].f_globals.get("__name__", "")) if frames else ""
    return package if package and _releases(package) and not has_compiled_code(location_of(locate(package))) else ""


@contextmanager
def imported_anew(package: str) -> Iterator[None]:
    """Let some code import a new copy of a library. If that code fails, the old copy stays."""
    old = {name: sys.modules.pop(name) for name in list(sys.modules) if package_of(name) == package}
    try:
        yield
    except BaseException:
        forget_modules([name for name in sys.modules if package_of(name) == package])
        sys.modules.update(old)
        raise


def _releases(package: str) -> tuple[_Release, ...]:
    if package in ("sim", "__main__") or package in sys.stdlib_module_names:
        return ()
    location = location_of(locate(package))
    return _releases_at(package, location) if location else ()


@cache
def _releases_at(package: str, location: str) -> tuple[_Release, ...]:
    """Return what provides a top-level module. Several distributions can share one, such as `google`."""
    path = [str(import_root(location))]
    providers = list(distributions(name=package, path=path))
    providers = providers or [one for one in distributions(path=path) if package in _packages_of(one)]
    if providers or is_user_file(location):
        return tuple(map(_release_of, providers))
    return (_Release(package, str(getattr(sys.modules.get(package), "__version__", UNKNOWN_VERSION))),)


def _release_of(distribution: Distribution) -> _Release:
    metadata = distribution.metadata
    unconditional = (line for line in metadata.get_all("Requires-Dist") or () if ";" not in line)
    names = (re.split(r"[^\w.-]", line)[0] for line in unconditional)
    required = (package for name in names for one in distributions(name=name) for package in _packages_of(one))
    return _Release(re.sub(r"[-_.]+", "-", metadata["Name"]).lower(), metadata["Version"], tuple(required))


def _packages_of(distribution: Distribution) -> set[str]:
    """Return the top-level modules of a distribution. `Distribution.files` would check each file on disk."""
    if declared := distribution.read_text("top_level.txt"):
        return set(filter(str.isidentifier, declared.split()))
    return set(re.findall(r"(?m)^(\w+)(?:/.*|\..*)?\.(?:py|so|pyd),", distribution.read_text("RECORD") or ""))
