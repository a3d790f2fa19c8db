"""Plugins: a user's Python file, loaded when the command line names it.

A plugin registers balancing policies through `sim.model.balancing.register` and holds the SimPy behaviours that a
scenario names as `module:function`, where the module is the file's name without `.py`. It can import the modules beside
it. Nothing is written there.
"""

import keyword
import linecache
import sys
import traceback
from collections.abc import Iterable
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import decode_source, module_from_spec, spec_from_file_location
from pathlib import Path
from pkgutil import iter_modules
from types import CodeType, ModuleType
from typing import NamedTuple

from sim.core.confinement import refuse_if_confined
from sim.core.errors import PluginError
from sim.core.project.files import FileReads, observing
from sim.core.project.libraries import imported_anew, raising_library, with_requirements
from sim.core.project.modules import (
    PROJECT,
    Imports,
    SourceFile,
    forget_modules,
    loaded_project_modules,
    run_module,
)
from sim.core.user_code import release_names
from sim.core.user_files import imported_names, package_of

PLUGIN_OPTION = "--plugin"
"""The command-line flag that loads a plugin. An error in a scenario mentions this flag only if a missing plugin could
explain the error."""


class Plugin(NamedTuple):
    """A plugin file, with its contents at the time it was loaded."""

    path: Path
    source: bytes


_loaded: dict[Path, ModuleType] = {}
_sources: dict[Path, bytes] = {}
_imports: dict[Path, dict[str, SourceFile]] = {}
"""The sources of the user's modules that each plugin imports, as they were when it was loaded."""
_reads: dict[Path, FileReads] = {}
"""The files that each plugin has read while it was loaded."""
_used_packages: set[str] = set()
"""The libraries of all plugins that this process has ever loaded."""


def import_all_modules(package: str) -> None:
    """Import every module of a package, so that the classes in them register themselves."""
    for module in iter_modules(sys.modules[package].__path__):
        import_module(f"{package}.{module.name}")


def load_plugin(path: str | Path, source: bytes | None = None) -> ModuleType:
    """Import the file as the module of its name; a loaded file runs again only if it, a module of the user's that it
    imports, or a file that they read at import has changed.

    Args:
        source: the file's contents, if the file is on another machine.
    Raises: PluginError, with the file and the line, for a file that is missing or that fails at import.
    """
    given = Path(path)
    resolved = given.resolve()
    if source is None and resolved in _loaded and not given.exists():
        return _loaded[resolved]
    if resolved not in _loaded:
        refuse_if_confined(f"the plugin {given}")
    source = _read_plugin_source(given) if source is None else source
    PROJECT.folders = list(dict.fromkeys(str(plugin.parent) for plugin in (resolved, *_loaded)))
    PROJECT.install()
    imports = Imports(imported_names(source, None)).own
    if resolved in _loaded and source == _sources[resolved] and not _has_other_inputs(resolved, imports):
        return _loaded[resolved]
    refuse_if_confined(f"the plugin {given}")
    code = _compile(given, resolved, source)
    _release_module_names(given, imports)
    if resolved not in _loaded and _is_imported_by_plugin(resolved):
        _loaded[resolved], _sources[resolved] = sys.modules[given.stem], source
        _imports[resolved], _reads[resolved] = imports, FileReads()
        return _loaded[resolved]
    try:
        return _run_plugin(given, source, code, imports)
    except PluginError as error:
        # A library may remember an earlier load: prometheus_client refuses a second metric with the same name.
        if (library := raising_library(error.__cause__)) not in with_requirements(_used_packages):
            raise
    with imported_anew(library):
        return _run_plugin(given, source, code, imports)


def _run_plugin(given: Path, source: bytes, code: CodeType, imports: dict[str, SourceFile]) -> ModuleType:
    resolved = given.resolve()
    if _loaded.pop(resolved, None):
        sys.modules.pop(given.stem, None)
    module = _new_module(given, resolved)
    sys.modules[module.__name__] = module
    reads = FileReads()
    try:
        with observing(reads):
            _reload_changed_imports(resolved, imports, reads)
            release_names(module.__name__)
            linecache.cache[str(resolved)] = len(source), None, decode_source(source).splitlines(True), str(resolved)
            exec(code, module.__dict__)
    except (Exception, SystemExit) as error:
        forget_modules([module.__name__, *reads.modules])
        reason = f"{type(error).__name__}: {error}".removesuffix(": ")
        raise PluginError(
            f"{given}:{_error_line_in_plugin(error, resolved)}: the plugin failed at import with {reason}"
        ) from error
    _loaded[resolved], _sources[resolved] = module, source
    imported = Imports(imported_names(source, None))  # the plugin may have extended the import path
    _imports[resolved], _reads[resolved] = imported.own, reads
    _used_packages.update(map(package_of, imported.foreign))
    return module


def _has_other_inputs(plugin: Path, imports: dict[str, SourceFile]) -> bool:
    return imports != _imports[plugin] or _reads[plugin].has_changed(imports)


def _is_imported_by_plugin(path: Path) -> bool:
    files = (file.path for plugin in _loaded for file in _imports[plugin].values())
    return str(path) in files and path.stem in sys.modules


def _release_module_names(plugin: Path, imports: dict[str, SourceFile]) -> None:
    """Forget other folders' modules with the names that a plugin imports. Raises: PluginError if they are in use."""
    for other in _loaded.keys() - {plugin.resolve()}:
        for name, file in _imports[other].items():
            if imports.get(name, file).path != file.path:
                raise PluginError(
                    f"--plugin {plugin}: imports {imports[name].path}, but the plugin {other.name} imports another "
                    f"module called {name!r}, {file.path}; rename one of them"
                )
    loaders = loaded_project_modules() if imports else {}
    stale = {package_of(name) for name in imports if name in loaders and loaders[name].path != imports[name].path}
    forget_modules([name for name in sys.modules if package_of(name) in stale] if stale else ())


def _reload_changed_imports(plugin: Path, imports: dict[str, SourceFile], reads: FileReads) -> None:
    """Run a plugin's imports again if any input has changed. Otherwise add to `reads` what they read earlier."""
    if plugin in _imports and _has_other_inputs(plugin, imports):
        forget_modules(_reads[plugin].modules.keys() - imports.keys())
        for name in [name for name in imports if name in sys.modules and name != plugin.stem]:
            release_names(name)
            run_module(sys.modules[name], imports[name])
        return
    for other in (*_loaded, plugin):
        if other in _reads and (other == plugin or _imports[other].keys() & imports.keys()):
            reads.include(_reads[other])


def forget_plugins(other_modules: Iterable[str]) -> None:
    """Unload all plugins and their modules, and some others, so that a worker can serve another project."""
    names = {*other_modules, *loaded_project_modules(), *(path.stem for path in _loaded)}
    for name in names:
        release_names(name)
    forget_modules(names | set(map(package_of, names)))
    for table in _loaded, _sources, _imports, _reads:
        table.clear()
    PROJECT.folders = []


def plugin_inputs() -> object:
    """Return a value that changes when a plugin is loaded again with other modules or data files."""
    return [(_imports[path], _reads[path]) for path in _loaded]


def reload_changed_plugins() -> None:
    for path in list(_loaded):
        load_plugin(path)


def loaded_plugins() -> tuple[Plugin, ...]:
    """Return the plugins loaded so far, in order. Worker processes must load them too."""
    return tuple(Plugin(path, _sources[path]) for path in _loaded)


def _read_plugin_source(given: Path) -> bytes:
    if not given.exists():
        raise PluginError(f"--plugin {given}: there is no such file; give the path of a Python file")
    if given.is_dir():
        raise PluginError(f"--plugin {given}: is a directory; give the path of a Python file in it")
    if given.suffix != ".py":
        raise PluginError(f"--plugin {given}: must be a Python file, with a name that ends in .py")
    try:
        return given.read_bytes()
    except OSError as error:
        raise PluginError(f"{given}: cannot be read as Python source: {error}") from error


def _compile(given: Path, resolved: Path, source: bytes) -> CodeType:
    try:
        return compile(source, str(resolved), "exec")
    except SyntaxError as error:
        raise PluginError(f"{given}:{error.lineno or 1}: not valid Python: {error.msg}") from error
    except ValueError as error:
        raise PluginError(f"{given}: cannot be read as Python source: {error}") from error


def _new_module(given: Path, resolved: Path) -> ModuleType:
    name = given.stem
    if not name.isidentifier() or keyword.iskeyword(name):
        raise PluginError(f"--plugin {given}: {name!r} cannot name a module; rename the file to letters, digits and _")
    if _is_module_name_taken(name, resolved):
        raise PluginError(f"--plugin {given}: another module is already called {name!r}; rename the file")
    spec = spec_from_file_location(name, resolved)
    assert spec is not None
    return module_from_spec(spec)


def _is_module_name_taken(name: str, resolved: Path) -> bool:
    if name in sys.modules or name in sys.stdlib_module_names:
        return True
    found = PathFinder.find_spec(name)
    return found is not None and found.origin is not None and Path(found.origin).resolve() != resolved


def _error_line_in_plugin(error: BaseException, resolved: Path) -> int:
    """Return the last line number within the plugin in an error's traceback."""
    lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == str(resolved)]
    return (lines or [1])[-1] or 1
