"""Plugins: a user's Python file, loaded when the command line names it.

A plugin registers balancing policies through `sim.model.balancing.register` and holds the SimPy behaviours that a
scenario names as `module:function`, where the module is the file's name without `.py`. Nothing is written beside the
file.
"""

from __future__ import annotations

import inspect
import keyword
import sys
import traceback
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from pkgutil import iter_modules
from types import CodeType, ModuleType
from typing import NamedTuple

from sim.core._confinement import refuse_if_confined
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


def import_all_modules(package: str) -> None:
    """Import every module of a package, so that the classes in them register themselves."""
    for module in iter_modules(sys.modules[package].__path__):
        import_module(f"{package}.{module.name}")


def load_plugin(path: str | Path, source: bytes | None = None) -> ModuleType:
    """Import the file as the module of its name; a file that is already loaded is not run again.

    Args:
        source: the file's contents, if the file is on another machine.
    Raises: PluginError, with the file and the line, for a file that is missing or that fails at import.
    """
    given = Path(path)
    if given.resolve() not in _loaded:
        refuse_if_confined(f"the plugin {given}")
    resolved = given.resolve()
    if resolved in _loaded:
        if source not in (None, _sources[resolved]):
            raise PluginError(f"{given}: has changed since this process loaded it; start the process again")
        return _loaded[resolved]
    source = _read_plugin_source(given) if source is None else source
    code = _compile(given, resolved, source)
    module = _new_module(given, resolved)
    sys.modules[module.__name__] = module
    try:
        exec(code, module.__dict__)
    except (Exception, SystemExit) as error:
        del sys.modules[module.__name__]
        reason = f"{type(error).__name__}: {error}".removesuffix(": ")
        raise PluginError(
            f"{given}:{_error_line_in_plugin(error, resolved)}: the plugin failed at import with {reason}"
        ) from error
    _loaded[resolved], _sources[resolved] = module, source
    return module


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
