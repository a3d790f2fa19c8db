"""What is known about a hosted application before a run: its modules, and the packages that instances must share."""

import sys
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from enum import Enum
from functools import cache, lru_cache
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from pathlib import Path
from types import CodeType, FunctionType

from sim.core.errors import DsimError
from sim.core.project.files import note_file, note_module
from sim.core.project.libraries import has_compiled_code, with_requirements
from sim.core.project.modules import (
    Imports,
    ProjectLoader,
    SourceFile,
    is_own_package,
    locate,
    location_of,
    source_file,
)
from sim.core.user_files import is_user_file, package_of
from sim.engine.processes.sources import LIBRARIES
from sim.systems.python.hosting.assignments import changed_packages, configured_packages
from sim.systems.python.hosting.environment import Environment
from sim.systems.python.hosting.host_variables import HostVariables

FRAMEWORKS = ("fastapi", "starlette", "pydantic", "httpx", "anyio", "uvicorn")
"""They keep an application's state in its own objects, and importing them takes much longer than a run of a search."""
COMPANIONS = ("email_validator", "jinja2", "markupsafe", "multipart", "python_multipart", "six", "sniffio")
"""Their objects pass between an application and shared packages, which must recognize the classes."""
INSTRUMENTATION = ("ddtrace", "elasticapm", "logfire", "newrelic", "opentelemetry", "sentry_sdk")
"""Each copy of such a package would wrap the frameworks' functions once more."""


class Sharing(Enum):
    """Whether instances share a package. A text is the reason, which the result states."""

    OWN = 1
    """The user's code. Each instance has a copy."""
    LIBRARY = 2
    """A pure Python library. Each instance has a copy."""
    PLATFORM = 3
    """Python, dsim or a framework. The result names it only if the application changes it."""
    COMPILED = "compiled code cannot be loaded twice"
    REQUIRED = "required by another shared library"
    INSTRUMENTS = "instrumentation of shared libraries"
    REQUESTED = "listed in shared_modules"
    CONFIGURED = "changed outside create_app"

    @property
    def is_private(self) -> bool:
        return self in (Sharing.OWN, Sharing.LIBRARY)


@lru_cache(maxsize=4096)
def _module_body(name: str, file: SourceFile) -> FunctionType:
    """Return a module's code in a function, in which `dsim break` can replace it by code with probes."""
    try:
        return FunctionType(compile(file.source, file.path, "exec", dont_inherit=True), {"__name__": name})
    except SyntaxError as error:
        raise DsimError(f"{Path(file.path).name}:{error.lineno}: not valid Python: {error.msg}") from None


@cache
def _library_code(name: str, path: str) -> CodeType | None:
    return SourceFileLoader(name, path).get_code(name)


@cache
def _framework_packages() -> set[str]:
    return {*with_requirements(FRAMEWORKS), *COMPANIONS}


def _sources_of(module: str) -> list[bytes | str]:
    """Return the source of a module, or the cells that a notebook has run, which IPython keeps in `_ih`."""
    members = getattr(sys.modules.get(module), "__dict__", {})
    file = Path(members.get("__file__") or "")
    return [file.read_bytes()] if file.is_file() else list(members.get("_ih", ()))


class HostedApplication:
    """Raises: DsimError if the main module is missing, or a module is not valid Python."""

    def __init__(
        self, host: type, folder: Path, main_module: str, environment: Mapping[str, str], shared: Collection[str]
    ) -> None:
        self.folder, self.environment, self.main_module = str(folder), environment, main_module
        if main_module and not locate(main_module, [self.folder]):
            raise DsimError(f"there is no module {main_module} in {folder}; check app, or set app_dir")
        self.variables = HostVariables(host)
        self.imports = Imports(filter(None, [main_module, *self._factory_imports()]), [self.folder])
        self.bodies = [_module_body(name, file) for name, file in self.imports.own.items()]
        """The code of the application's own modules."""
        self.packages = set(map(package_of, (*self.imports.own, *self.imports.foreign)))
        self._sharing = dict.fromkeys(map(package_of, shared), Sharing.REQUESTED)
        self.unconfigured: set[str] = set()
        """The application's packages that the host changes in vain, because `app` always imports them anew."""
        self._share_configured_packages(has_factory=not main_module)
        self._share_requirements()
        self._import_libraries()

    def _factory_imports(self) -> Iterator[str]:
        factory = self.variables.factory
        yield from factory.imports
        for variable, origin in self.variables.imported.items():
            if variable.key in factory.variables:
                yield origin.module
                yield from () if origin.attribute else self.variables.submodules(variable.value)

    def _share_configured_packages(self, *, has_factory: bool) -> None:
        """A new copy of a package would lack what the host has set up in it."""
        for module in self.variables.modules:
            for package in configured_packages(*_sources_of(module)):
                sharing = self.sharing(package)
                if sharing is Sharing.LIBRARY or (sharing is Sharing.OWN and has_factory):
                    self._sharing[package] = Sharing.CONFIGURED
                elif sharing is Sharing.OWN and package in self.packages:
                    self.unconfigured.add(package)

    def _share_requirements(self) -> None:
        """A shared library would not recognize the classes of a second copy of what it imports."""
        for package in with_requirements(filter(self.reason_to_share, self.packages)):
            if self.sharing(package) is Sharing.LIBRARY:
                self._sharing[package] = Sharing.REQUIRED

    def _import_libraries(self) -> None:
        """Import the libraries before a run, which finds the clocks that the shared ones among them have captured."""
        environment = Environment(self.environment)
        for name in self.imports.foreign:
            parent, _, member = name.rpartition(".")
            if name not in sys.modules and not hasattr(sys.modules.get(parent), member):
                # The name may be no module. Otherwise the application reports the error, if it also gets it.
                with environment.applied(), suppress(Exception):
                    import_module(name)

    def sharing(self, package: str) -> Sharing | None:
        """Return how instances get a top-level module, or None if there is no such module."""
        if package not in self._sharing and (sharing := self._decide(package)):
            self._sharing[package] = sharing
        return self._sharing.get(package)

    def _decide(self, package: str) -> Sharing | None:
        if package in ("sim", "__main__") or package in LIBRARIES:  # dsim adapts only one copy of those
            return Sharing.PLATFORM
        spec = locate(package, [self.folder])
        if spec is None:
            return Sharing.PLATFORM if package in sys.modules else None
        location = location_of(spec)
        is_own = is_own_package(package, [self.folder])
        if not is_own and package in INSTRUMENTATION:
            return Sharing.INSTRUMENTS
        if not is_own and (package in sys.stdlib_module_names or package in _framework_packages()):
            return Sharing.PLATFORM
        is_application = is_own and location and Path(location).is_relative_to(self.folder) and source_file(spec)
        if location and not is_application and has_compiled_code(location):
            return Sharing.COMPILED
        return Sharing.OWN if is_own else Sharing.LIBRARY

    def reason_to_share(self, package: str) -> str | None:
        """Return why instances share a package, if the result has to name it."""
        sharing = self.sharing(package)
        return sharing.value if sharing and isinstance(sharing.value, str) else None

    def shared_state(self) -> Iterator[tuple[str, str]]:
        """Yield the name of each shared variable or module that the application may change, and the reason."""
        for variable in self.variables.shared:
            yield f"{variable.module}.{variable.name}", "defined outside create_app"
        for file in self.imports.own.values():
            for package in changed_packages(file.source):
                if self.sharing(package) is Sharing.PLATFORM:
                    yield package, f"changed by {Path(file.path).name}"

    def code_of(self, spec: ModuleSpec) -> CodeType | None:
        """Return the code of a module of which each instance has a copy."""
        if self.sharing(package_of(spec.name)) is Sharing.LIBRARY and not is_user_file(spec.origin):
            return _library_code(spec.name, spec.origin)
        if not (file := source_file(spec)):
            return None
        if Path(file.path).is_relative_to(self.folder):  # another application may have a module of the same name
            note_file(*file)
        else:
            note_module(spec.name, *file)
        return _module_body(spec.name, file).__code__

    def leaked_variables(self) -> dict[str, str | None]:
        """Return the earlier values of environment variables that its modules set when a plugin imported them."""
        loaders = (getattr(sys.modules.get(name), "__loader__", None) for name in self.imports.own)
        replaced = (loader.replaced_variables for loader in loaders if isinstance(loader, ProjectLoader))
        return {name: value for variables in replaced for name, value in variables.items()}
