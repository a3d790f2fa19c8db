"""Tell a user's own source files from libraries, and locate errors in them."""

import ast
import sysconfig
import traceback
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from importlib.util import resolve_name
from pathlib import Path

from sim.core.errors import DsimError, PluginError

_LIBRARIES = Path(__file__).parents[1], Path(sysconfig.get_path("stdlib"))


def package_of(module: str) -> str:
    return module.partition(".")[0]


@lru_cache(maxsize=8192)
def is_user_file(name: str | None) -> bool:
    """Return whether a file belongs to neither dsim, Python nor an installed package."""
    if not name or name.startswith("<frozen") or "site-packages" in name or "dist-packages" in name:
        return False
    return not any(map(Path(name).is_relative_to, _LIBRARIES))


def user_error(subject: str, error: BaseException, time_s: float | None = None) -> PluginError:
    """Return the error that reports an exception of a user's code, with the lines of that code."""
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if is_user_file(frame.filename)]
    lines = [f"\n  {Path(frame.filename).name}:{frame.lineno}, in {frame.name}: {frame.line}" for frame in frames[-5:]]
    when = "" if time_s is None else f" at {time_s:.6g} s of simulated time"
    reason = f": {error}" if isinstance(error, DsimError) else f" failed{when}: {type(error).__name__}: {error}"
    reported = PluginError(subject + reason + "".join(line.removesuffix(": ") for line in lines))
    reported.__cause__, reported.time_s = error, time_s
    return reported


@lru_cache(maxsize=4096)
def imported_names(source: bytes, package: str | None) -> tuple[str, ...]:
    """Return the names that may be imported modules. Running the code reports its errors."""
    return tuple(_imported_names(source, package))


def _imported_names(source: bytes, package: str | None) -> Iterator[str]:
    with suppress(SyntaxError, ValueError, ImportError, RecursionError, MemoryError):  # the last two: deep nesting
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Import):
                yield from (alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                module = resolve_name("." * node.level + (node.module or ""), package)
                yield from (module, *(f"{module}.{alias.name}" for alias in node.names))
