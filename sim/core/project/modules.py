"""Find and run a user's own modules: those on the import path, those beside a plugin, and those sent to a worker.

They run from their source. Python's cached bytecode would miss an edit within one second.
"""

import linecache
import os
import sys
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import decode_source, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

from sim.core.project.files import is_observing, note_module
from sim.core.user_files import imported_names, is_user_file


class SourceFile(NamedTuple):
    path: str
    source: bytes

    def imports(self, module: str) -> Iterable[str]:
        """Return the names that this file may import, if it is the module of that name."""
        is_package = Path(self.path).stem == "__init__"
        return imported_names(self.source, module if is_package else module.rpartition(".")[0])


class ProjectLoader(SourceFileLoader):
    def __init__(self, name: str, path: str, sent_source: bytes | None = None) -> None:
        super().__init__(name, path)
        self.sent_source = sent_source
        self.replaced_variables: dict[str, str | None] = {}
        """The earlier values of the environment variables that the module has set while it was imported."""

    def exec_module(self, module: ModuleType) -> None:
        source = self.get_data(self.path) if self.sent_source is None else self.sent_source
        before = dict(os.environ)
        run_module(module, SourceFile(self.path, source))
        changed = (name for name, value in os.environ.items() if before.get(name) != value)
        self.replaced_variables = {name: before.get(name) for name in changed}


def run_module(module: ModuleType, file: SourceFile) -> None:
    note_module(module.__name__, *file)
    code = compile(file.source, file.path, "exec", dont_inherit=True)
    linecache.cache[file.path] = len(file.source), None, decode_source(file.source).splitlines(True), file.path
    exec(code, vars(module))


class _ProjectFinder:
    """It leaves `sys.path` alone, so a file beside a plugin never hides an installed module."""

    def __init__(self) -> None:
        self.folders: list[str] = []
        """The folders of the plugins."""
        self.sent: Mapping[str, SourceFile] = {}
        """On a worker: the modules of the program that it works for."""

    def install(self) -> None:
        if self not in sys.meta_path:
            sys.meta_path.insert(0, self)

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = find_spec(name, path, after=self)
        if path is None and not (spec and spec.origin):  # as in Python, a regular module wins over a mere folder
            beside = PathFinder.find_spec(name, self.folders)
            spec = beside if beside and (beside.origin or not spec) else spec
        # A worker's own copy is preferred if it is current, since its data files lie beside it.
        if (sent := self.sent.get(name)) and not ((own := source_file(spec)) and own.source == sent.source):
            return spec_from_file_location(name, sent.path, loader=ProjectLoader(name, *sent))
        if spec is None:
            is_sent_folder = any(module.startswith(f"{name}.") for module in self.sent)
            return ModuleSpec(name, None, is_package=True) if is_sent_folder else None
        if type(spec.loader) is SourceFileLoader and self._is_in_project(spec.loader.path):
            spec.loader = ProjectLoader(name, spec.loader.path)
        return spec

    def _is_in_project(self, file: str) -> bool:
        return is_user_file(file) and (is_observing() or any(map(Path(file).is_relative_to, self.folders)))


PROJECT = _ProjectFinder()


def find_spec(name: str, path: Sequence[str] | None, after: object = None) -> ModuleSpec | None:
    """Ask Python's finders for a module: all of them, or those that come after a given one."""
    start = next((number + 1 for number, finder in enumerate(sys.meta_path) if finder is after), 0)
    specs = (finder.find_spec(name, path) for finder in sys.meta_path[start:] if hasattr(finder, "find_spec"))
    return next(filter(None, specs), None)


def locate(name: str, first_folders: Sequence[str] = ()) -> ModuleSpec | None:
    """Find a module without running its package. `first_folders` come before the import path."""
    parent, _, last_part = name.rpartition(".")
    if not parent:
        own = PathFinder.find_spec(name, first_folders)
        if own and own.origin:
            return own
        other = find_spec(name, None)
        return other if other and (other.origin or not own) else own
    package = locate(parent, first_folders)
    if not package or package.submodule_search_locations is None:
        return None
    folders = list(package.submodule_search_locations)
    spec = PathFinder.find_spec(last_part, folders)  # under its full name, a folder would need its imported parent
    is_folder = spec and not spec.origin
    return PROJECT.find_spec(name, folders) if PROJECT.sent and not is_folder else spec


def location_of(spec: ModuleSpec | None) -> str | None:
    """Return a module's file, or the folder of a package without `__init__.py`."""
    if spec is None:
        return None
    return spec.origin if spec.has_location else next(iter(spec.submodule_search_locations or ()), None)


def source_file(spec: ModuleSpec | None) -> SourceFile | None:
    """Return the present source of a module, if it has any."""
    if spec and spec.origin and spec.origin.endswith(".py"):
        if isinstance(spec.loader, ProjectLoader) and spec.loader.sent_source is not None:
            return SourceFile(spec.origin, spec.loader.sent_source)
        with suppress(OSError):
            return SourceFile(spec.origin, Path(spec.origin).read_bytes())
    return None


class Imports:
    """What importing some names may import, directly or through the user's modules. No code runs."""

    def __init__(self, names: Iterable[str], first_folders: Sequence[str] = ()) -> None:
        self.own: dict[str, SourceFile] = {}
        """The user's modules, each after its own imports."""
        self.foreign: list[str] = []
        """The names in libraries. Some are not modules, but members of one."""
        self._first_folders = first_folders
        self._is_own = {"__main__": False}
        for name in names:
            self._visit(name)

    def _visit(self, name: str) -> None:
        parent = name.rpartition(".")[0]
        if parent:
            self._visit(parent)
        if name in self._is_own:
            return
        self._is_own[name] = self._is_own[parent] if parent else is_own_package(name, self._first_folders)
        if not self._is_own[name]:
            self.foreign.append(name)
        elif file := source_file(locate(name, self._first_folders)):
            for imported in file.imports(name):
                self._visit(imported)
            self.own[name] = file


def is_own_package(name: str, first_folders: Sequence[str] = ()) -> bool:
    """Return whether a top-level module is the user's. Those in `first_folders` are, even in an installed package."""
    if name == "sim" or not (spec := locate(name, first_folders)):
        return False
    if not (location := location_of(spec)):
        return spec.origin is None  # a folder whose modules were sent
    return is_user_file(location) or str(import_root(location)) in first_folders


def import_root(location: str) -> Path:
    """Return the folder in which a top-level module was found."""
    path = Path(location)
    return path.parent.parent if path.name.startswith("__init__.") else path.parent


def loaded_project_modules() -> dict[str, ProjectLoader]:
    """Return the loader of each imported module that ran from its source."""
    loaders = {name: vars(one).get("__loader__") for name, one in sys.modules.copy().items() if type(one) is ModuleType}
    return {name: loader for name, loader in loaders.items() if isinstance(loader, ProjectLoader)}


def forget_modules(names: Iterable[str]) -> None:
    """Make the next import of these modules run them again."""
    for name in names:
        module = sys.modules.pop(name, None)
        parent, _, attribute = name.rpartition(".")
        if module and getattr(sys.modules.get(parent), attribute, None) is module:
            delattr(sys.modules[parent], attribute)
