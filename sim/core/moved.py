"""Keep the module paths and names of earlier releases working. `moved.json` lists them:

- `packages`: a package or module that moved into one of the top-level packages, with everything in it.
- `modules`: a module that was renamed, or merged into another, by its released path.
- `names`: a class, function or constant that was renamed or moved, under the current path of the module that had it.
- `members`: a renamed method or attribute of a public class, under the current path of that class.
- `keywords`: a renamed parameter, under the current path of its class and the released name of its method.

Each use gives a `DeprecationWarning` that names the replacement.
"""

from __future__ import annotations

import json
import os
import sys
import warnings
from collections.abc import Callable, Sequence
from functools import cache, wraps
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import FunctionType, ModuleType
from typing import Any

with open(os.path.join(os.path.dirname(__file__), "moved.json"), encoding="utf-8") as _file:
    _TABLES: dict[str, dict[str, str]] = json.load(_file)
MOVED_PACKAGES, MOVED, MOVED_CLASSES = _TABLES["packages"], _TABLES["modules"], _TABLES["names"]
MOVED_MEMBERS, _MOVED_KEYWORDS = _TABLES["members"], _TABLES["keywords"]
_PUBLIC_SHORTCUTS = ("sim.network", "sim.report")
"""Earlier paths that remain the documented ones."""


def _warn(old: str, new: str) -> None:
    """Warn at the line that called the caller."""
    warnings.warn(f"{old} is now {new}; the old name still works", DeprecationWarning, stacklevel=3)


def _path_in_current_package(path: str) -> str:
    package = path
    while package and package not in MOVED_PACKAGES:
        package = package.rpartition(".")[0]
    return MOVED_PACKAGES.get(package, package) + path.removeprefix(package)


@cache
def class_names(kind: type) -> frozenset[str]:
    """Return the name of a class, and the names that it had in earlier releases."""
    path = f"{kind.__module__}.{kind.__name__}"
    return frozenset({kind.__name__, *(old.rpartition(".")[2] for old, new in MOVED_CLASSES.items() if new == path)})


_RENAMED_MODULES = {_path_in_current_package(old): new for old, new in MOVED.items()}
_MOVED_SUBMODULES = {
    f"{_path_in_current_package(parent)}.{name}": old
    for old in MOVED_PACKAGES
    for parent, _, name in [old.rpartition(".")]
    if parent != "sim"
}
_HAVE_OLD_NAMES = {path.rpartition(".")[0] for path in (*_RENAMED_MODULES, *_MOVED_SUBMODULES, *MOVED_CLASSES)}
_HAVE_OLD_MEMBERS = {path.rsplit(".", 2)[0] for path in MOVED_MEMBERS}
_HAVE_OLD_MEMBERS |= {path.rsplit(".", 3)[0] for path in _MOVED_KEYWORDS}
_HAVE_OLD_NAMES |= _HAVE_OLD_MEMBERS


def current_path(path: str) -> str:
    """Return the current path of a module, given any path that it has had."""
    path = _path_in_current_package(path)
    return _RENAMED_MODULES.get(path, path)


def keep_old_classes(module: str) -> None:
    """Give a module a `__getattr__` (PEP 562) that finds its renamed members and submodules."""
    namespace = vars(sys.modules[module])
    fallback = namespace.get("__getattr__")

    def find(name: str) -> object:
        path = f"{module}.{name}"
        if path in MOVED_CLASSES:
            _warn(path, MOVED_CLASSES[path])
            home, _, new = MOVED_CLASSES[path].rpartition(".")
            return getattr(import_module(home), new)
        if path in _RENAMED_MODULES or path in _MOVED_SUBMODULES:
            current = current_path(_MOVED_SUBMODULES.get(path, path))
            _warn(path, current)
            return import_module(current)
        if fallback is not None:
            return fallback(name)
        raise AttributeError(f"module {module!r} has no attribute {name!r}")

    namespace["__getattr__"] = find


def _keep_old_members(module: ModuleType) -> None:
    """Add the earlier names of members and keywords to the module's classes."""
    for (owner, old), new in _entries_of(module, MOVED_MEMBERS, 2):
        kind = getattr(module, owner)
        setattr(kind, old, _member_alias(kind, old, new))
    for (owner, method, old), new in _entries_of(module, _MOVED_KEYWORDS, 3):
        kind = getattr(module, owner)
        setattr(kind, method, _accept_old_keyword(getattr(kind, method), old, new))


def _entries_of(module: ModuleType, table: dict[str, str], depth: int) -> list[tuple[list[str], str]]:
    """Return a module's entries in a table, each as the `depth` names after the module's path, and the new name."""
    entries = ((path.rsplit(".", depth), new) for path, new in table.items() if path.startswith(module.__name__))
    return [(names, new) for (home, *names), new in entries if home == module.__name__]


def _member_alias(kind: type, old: str, new: str) -> object:
    """Return a method or property that forwards to the member `new`, also where a subclass overrides it."""
    names = f"{kind.__name__}.{old}", f"{kind.__name__}.{new}"

    def call(self: object, /, *arguments: Any, **keywords: Any) -> Any:
        _warn(*names)
        return getattr(self, new)(*arguments, **keywords)

    def read(self: object) -> Any:
        _warn(*names)
        return getattr(self, new)

    def write(self: object, value: object) -> None:
        _warn(*names)
        setattr(self, new, value)

    current = next((vars(base)[new] for base in kind.__mro__ if new in vars(base)), None)
    if isinstance(current, classmethod | staticmethod):
        return classmethod(call)
    if isinstance(current, FunctionType):
        return wraps(current, updated=())(call)
    return property(read, write, doc=f"The earlier name of `{new}`.")


def _accept_old_keyword(method: Callable[..., Any], old: str, new: str) -> Callable[..., Any]:
    from inspect import Parameter, signature

    @wraps(method)
    def call(*arguments: Any, **keywords: Any) -> Any:
        if old in keywords and new not in keywords:
            _warn(f"{method.__qualname__}({old}=)", f"{new}=")
            keywords[new] = keywords.pop(old)
        return method(*arguments, **keywords)

    current, alias = signature(method), Parameter(old, Parameter.KEYWORD_ONLY, default=None)
    vars(call)["__signature__"] = current.replace(parameters=[*current.parameters.values(), alias])
    return call


class _LoaderWithOldNames(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        keep_old_classes(module.__name__)
        if module.__name__ in _HAVE_OLD_MEMBERS:
            _keep_old_members(module)


class OldNames:
    """Import hook for old paths. It must be the first finder: the others would load a moved module a second time."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        if not name.startswith("sim."):
            return None
        if (current := current_path(name)) != name:
            exists = (
                current != _path_in_current_package(name) or name in MOVED_PACKAGES or PathFinder.find_spec(name, path)
            )
            return ModuleSpec(name, self) if exists else None  # type: ignore[arg-type]
        spec = PathFinder.find_spec(name, path) if name in _HAVE_OLD_NAMES else None
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _LoaderWithOldNames(name, spec.loader.path)
        return spec

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        old, new = module.__name__, current_path(module.__name__)
        if old not in _PUBLIC_SHORTCUTS:
            _warn(old, new)
        sys.modules[old] = import_module(new)
        # Importing a submodule binds it in its package, which could replace a function of the same name.
        prefix = f"{new}."
        for name, submodule in sys.modules.copy().items():
            if name.startswith(prefix) and (alias := old + name.removeprefix(new)) not in MOVED:
                sys.modules.setdefault(alias, submodule)
