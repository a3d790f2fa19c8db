"""The modules, import path and environment of one life of an instance, and the switch between such lives."""

import builtins
import importlib
import sys
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from copy import deepcopy
from functools import partial
from importlib.machinery import ExtensionFileLoader, ModuleSpec, SourceFileLoader
from importlib.util import resolve_name
from types import CodeType, ModuleType

from sim.core.project.modules import find_spec
from sim.core.project.references import Variable
from sim.core.user_code import is_restoring
from sim.core.user_files import package_of
from sim.engine.processes.cleanup import AUTOMATIC_COLLECTION, running
from sim.engine.processes.reports import Reports
from sim.systems.python.hosting.application import HostedApplication, Sharing
from sim.systems.python.hosting.environment import PROCESS_LOCK, Environment


class CopyLoader(SourceFileLoader):
    """Runs an instance's copy of a module."""

    def __init__(self, name: str, path: str, code: CodeType) -> None:
        super().__init__(name, path)
        self._code = code

    def exec_module(self, module: ModuleType) -> None:
        AUTOMATIC_COLLECTION.copied_modules += 1
        token = is_restoring.set(True)  # a copy of a class must not take over its name in scenarios
        try:
            exec(self._code, vars(module))
        finally:
            is_restoring.reset(token)


class InstanceState:
    """What a real process would have to itself. `environment` has its changes to the real process's variables."""

    def __init__(self, application: HostedApplication, environment: Mapping[str, str | None], reports: Reports) -> None:
        self._application, self._reports = application, reports
        with _activated(None):
            self._environment = Environment(environment)
            self._path, self._finders = [application.folder, *sys.path], [self, *sys.meta_path]
            copied = application.variables.copied
            self._values = dict(zip(copied, deepcopy([variable.value for variable in copied]), strict=True))
        self._packages: set[str] = set()
        """The top-level modules of which it has its own copy."""
        self._inactive: dict[str, ModuleType] = {}
        """The modules of those packages that are not in `sys.modules`: its own, or during its turns the outer ones."""
        self._active_names: list[str] = []
        self._module_count = 0
        """The size of `sys.modules` when `_active_names` was last right."""
        for name, reason in application.shared_state():
            reports.shared_modules[reason].add(name)
        reports.unconfigured_modules |= application.unconfigured
        for package in application.packages:
            self._report(package)

    def installed(self) -> AbstractContextManager[None]:
        """Show the running code this instance's state, instead of any other."""
        return _activated(self)

    def swap(self) -> None:
        """Exchange this instance's state and that of the real process."""
        self._environment.swap()
        sys.path, self._path = self._path, sys.path
        sys.meta_path, self._finders = self._finders, sys.meta_path
        for variable, value in self._values.items():
            variable.value, self._values[variable] = value, variable.value
        if self._packages and len(sys.modules) != self._module_count:
            self._active_names = _imported_modules(self._packages)
        outgoing = {name: sys.modules.pop(name) for name in self._active_names if name in sys.modules}
        sys.modules.update(self._inactive)
        self._active_names, self._inactive = list(self._inactive), outgoing
        self._module_count = len(sys.modules)

    # The host's variables

    @contextmanager
    def creating_application(self) -> Iterator[None]:
        """Give the factory this instance's modules, and afterwards let the host's endpoints see the same ones."""
        variables = self._application.variables
        for variable in variables.imported:
            if variable.key in variables.factory.variables:
                self._rebind(variable)
        yield
        for variable, origin in variables.imported.items():
            if variable not in self._values and package_of(origin.module) in self._packages:
                self._rebind(variable)

    def _rebind(self, variable: Variable) -> None:
        module, attribute = self._application.variables.imported[variable]
        outer, sharing = variable.value, self._application.sharing(package_of(module))
        if outer is _real_import_module:
            self._values[variable], variable.value = outer, _import_module
        elif sharing and sharing.is_private:
            self._claim(package_of(module))
            own = _real_import_module(module)
            for name in () if attribute else self._application.variables.submodules(outer):
                _real_import_module(name)
            self._values[variable], variable.value = outer, getattr(own, attribute) if attribute else own
        elif not sharing:
            self._reports.shared_modules["not found in app_dir"].add(module)

    # Imports

    def run_import(
        self, name: str, members: Sequence[str], importer: str, load: Callable[[], ModuleType]
    ) -> ModuleType:
        """Call `load` so that it finds either this instance's copy of a module, or the shared one."""
        package = package_of(name)
        if package in self._packages:
            return load()
        is_hosted = package_of(importer) in self._packages or importer in self._application.variables.modules
        sharing = self._application.sharing(package)
        is_hosted |= name == self._application.main_module
        if is_hosted:
            self._report(package)
        # A framework may import the application's modules by name, but `pickle` must still find the host's classes.
        is_application = sharing is Sharing.OWN and (
            package in self._application.packages or package not in sys.modules
        )
        if is_application or (is_hosted and sharing and sharing.is_private):
            self._claim(package)
            return load()
        loaded = getattr(sys.modules.get(name), "__dict__", None)
        if not sharing or (loaded and all(member in loaded for member in members)):
            return load()
        # A shared module must neither keep this instance's modules nor draw its random numbers.
        with _activated(None), running(None), _also_searching(self._application.folder):
            return load()

    def _claim(self, package: str) -> None:
        """Hide the outer copy of a package, so that Python imports it anew."""
        if package not in self._packages:
            self._packages.add(package)
            if package in sys.modules:
                self._inactive |= {name: sys.modules.pop(name) for name in _imported_modules({package})}
            self._module_count = 0

    def _report(self, package: str) -> None:
        self._reports.imported_packages.add(package)
        if reason := self._application.reason_to_share(package):
            self._reports.shared_modules[reason].add(package)

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        """As a finder of modules: run this instance's copies from code that was compiled once."""
        if _thread.instance is not self or package_of(name) not in self._packages:
            return None
        spec = find_spec(name, path, after=self)
        if spec and isinstance(spec.loader, ExtensionFileLoader):
            self._reports.shared_modules[Sharing.COMPILED.value].add(name)
        elif spec and isinstance(spec.loader, SourceFileLoader) and (code := self._application.code_of(spec)):
            spec.loader = CopyLoader(name, spec.loader.path, code)
        return spec


def _imported_modules(packages: set[str]) -> list[str]:
    prefixes = tuple(packages)
    return [name for name in list(sys.modules) if name.startswith(prefixes) and package_of(name) in packages]


@contextmanager
def _also_searching(folder: str) -> Iterator[None]:
    sys.path.append(folder)
    try:
        yield
    finally:
        del sys.path[-1 - sys.path[::-1].index(folder)]


class _ThreadState(threading.local):
    instance: InstanceState | None = None


_thread = _ThreadState()
_real_import, _real_import_module = builtins.__import__, importlib.import_module


@contextmanager
def _activated(instance: InstanceState | None) -> Iterator[None]:
    """Install an instance's state, or with None that of the real process."""
    with PROCESS_LOCK:
        outer = _thread.instance
        _switch_to(instance)
        try:
            yield
        finally:
            _switch_to(outer)


def _switch_to(instance: InstanceState | None) -> None:
    """Python asks no finder for a module that is in `sys.modules`, so the functions that import are replaced."""
    global _real_import
    if _thread.instance:
        _thread.instance.swap()
        builtins.__import__, importlib.import_module = _real_import, _real_import_module
    _thread.instance = instance
    if instance:
        instance.swap()
        _real_import = builtins.__import__  # a debugger may have replaced it too
        builtins.__import__, importlib.import_module = _import, _import_module


def _import(
    name: str,
    globals: Mapping[str, object] | None = None,
    locals: Mapping[str, object] | None = None,
    fromlist: Sequence[str] | None = (),
    level: int = 0,
) -> ModuleType:
    load = partial(_real_import, name, globals, locals, fromlist, level)
    importer = globals or sys._getframe(1).f_globals
    if not _thread.instance or (level and not importer.get("__package__")):
        return load()
    absolute = resolve_name("." * level + name, str(importer["__package__"])) if level else name
    return _thread.instance.run_import(absolute, fromlist or (), str(importer.get("__name__")), load)


def _import_module(name: str, package: str | None = None) -> ModuleType:
    load = partial(_real_import_module, name, package)
    if not _thread.instance:
        return load()
    importer = str(sys._getframe(1).f_globals.get("__name__"))
    return _thread.instance.run_import(resolve_name(name, package), (), importer, load)
