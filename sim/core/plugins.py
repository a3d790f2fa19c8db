"""Plugins: a user's Python file, loaded when the command line names it.

A plugin registers balancing policies through `sim.model.balancing.register` and holds the SimPy behaviours that a
scenario names as `module:function`, where the module is the file's name without `.py`. Nothing is written beside the
file.
"""

from __future__ import annotations

import inspect
import keyword
import linecache
import sys
import traceback
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import decode_source, module_from_spec, spec_from_file_location
from pathlib import Path
from pkgutil import iter_modules
from types import CodeType, ModuleType
from typing import NamedTuple

from sim.core._confinement import refuse_if_confined
from sim.core._user_code import release_names
from sim.core._user_files import imported_sources
from sim.core.errors import PluginError

PLUGIN_OPTION = "--plugin"
"""The command-line flag that loads a plugin. An error in a scenario mentions this flag only if a missing plugin could
explain the error."""


class Plugin(NamedTuple):
    """A plugin file, with its contents at the time it was loaded."""

    path: Path
    source: bytes


_loaded: dict[Path, ModuleType] = {}
_sources: dict[Path, bytes] = {}
_imports: dict[Path, dict[str, bytes]] = {}
"""The sources of the user's modules that each plugin imports, as they were when it was loaded."""


def import_all_modules(package: str) -> None:
    """Import every module of a package, so that the classes in them register themselves."""
    for module in iter_modules(sys.modules[package].__path__):
        import_module(f"{package}.{module.name}")


def load_plugin(path: str | Path, source: bytes | None = None) -> ModuleType:
    """Import the file as the module of its name; a loaded file runs again only if it, or a module of the user's that it
    imports, has changed.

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
    if resolved in _loaded and source == _sources[resolved] and imported_sources(source) == _imports[resolved]:
        return _loaded[resolved]
    refuse_if_confined(f"the plugin {given}")
    code = _compile(given, resolved, source)
    if _loaded.pop(resolved, None):
        sys.modules.pop(given.stem, None)
    module = _new_module(given, resolved)
    sys.modules[module.__name__] = module
    try:
        _reload_changed_imports(resolved, source)
        release_names(module.__name__)
        linecache.cache[str(resolved)] = len(source), None, decode_source(source).splitlines(True), str(resolved)
        exec(code, module.__dict__)
    except (Exception, SystemExit) as error:
        del sys.modules[module.__name__]
        reason = f"{type(error).__name__}: {error}".removesuffix(": ")
        raise PluginError(
            f"{given}:{_error_line_in_plugin(error, resolved)}: the plugin failed at import with {reason}"
        ) from error
    _loaded[resolved], _sources[resolved] = module, source
    return module


def _reload_changed_imports(plugin: Path, source: bytes) -> None:
    """Run a plugin's imports again if any has changed. `importlib.reload` would miss an edit within one second."""
    sources = imported_sources(source)
    if any(_imports.get(plugin, {}).get(name, text) != text for name, text in sources.items()):
        for name in [name for name in sources if name in sys.modules and name != plugin.stem]:
            release_names(name)
            exec(
                compile(sources[name], sys.modules[name].__file__ or name, "exec", dont_inherit=True),
                vars(sys.modules[name]),
            )
    _imports[plugin] = sources


def _reload_changed_plugins() -> None:
    for path in list(_loaded):
        load_plugin(path)


def loaded_plugins() -> tuple[Plugin, ...]:
    """Return the plugins loaded so far, in order. Worker processes must load them too."""
    return tuple(Plugin(path, _sources[path]) for path in _loaded)


def class_source_code(kind: type) -> bytes:
    """Return the source of the file that defines a class; for a plugin, as it was when loaded."""
    path = Path(inspect.getfile(kind)).resolve()
    return _sources[path] if path in _sources else path.read_bytes()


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
