"""Split and merge the execution paths through a script."""

from collections.abc import Iterable
from dataclasses import replace

from sim.importers.manifests.shell.state import ShellState, UnsupportedScriptError
from sim.importers.manifests.syntax.unknown_numbers import UNKNOWN, UNSET

MAX_EXACT_PATHS, MAX_PATHS = 8, 64
_OPTIONS = f"{UNKNOWN} {UNKNOWN}"
"""Unknown options are several words, so that they do not pass for the value of the option before them."""

Paths = list[ShellState]


def distinct(paths: Iterable[ShellState]) -> Paths:
    """Remove equal paths. If many remain, merge those that differ only in variables. Raises: UnsupportedScriptError."""
    found = Paths()
    for path in paths:
        if path not in found:
            found.append(path)
        if len(found) > MAX_PATHS:
            raise UnsupportedScriptError
    if len(found) <= MAX_EXACT_PATHS:
        return found
    keys = [replace(path, values={}, exported=frozenset()) for path in found]
    groups = dict[int, Paths]()
    for key, path in zip(keys, found, strict=True):
        groups.setdefault(keys.index(key), []).append(path)
    return [_merged(group) for group in groups.values()]


def _merged(paths: Paths) -> ShellState:
    values = {name: value for path in paths for name, value in path.values.items()}
    differing = [name for name in values if len({(one.values.get(name), name in one.exported) for one in paths}) > 1]
    exported = frozenset(name for path in paths for name in path.exported)
    for name in differing:
        has_options = any(path.values.get(name, "").strip(f" {UNSET}").startswith(("-", _OPTIONS)) for path in paths)
        values[name] = _OPTIONS if has_options else UNKNOWN
    return replace(paths[0], values=values, exported=exported)


def branches(paths: Paths) -> tuple[Paths, Paths]:
    """Return the paths on which a condition holds, and those on which it does not. One that jumps is in both."""
    yes, no = (
        [one if one.jump else replace(one, succeeded=result) for one in paths if one.jump or one.succeeded in options]
        for result, options in ((True, (True, None)), (False, (False, None)))
    )
    return yes, no


def after_jump(paths: Paths, jump: str) -> Paths:
    return [replace(path, jump="") if path.jump == jump else path for path in paths]


def in_parent(parent: ShellState, children: Paths) -> Paths:
    """Return the parent shell after each path of a child process."""
    return [replace(parent, started=child.started, succeeded=child.succeeded) for child in children]


def restored(paths: Paths, outer: ShellState, names: set[str]) -> Paths:
    """Return the paths with these variables as they were before a command."""
    earlier = {name: outer.values[name] for name in sorted(names) if name in outer.values}
    return [
        replace(
            path,
            values={name: value for name, value in path.values.items() if name not in names} | earlier,
            exported=(path.exported - names) | (outer.exported & names),
        )
        for path in paths
    ]
