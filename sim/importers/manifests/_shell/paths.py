"""Split and merge the execution paths through a script."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from sim.importers.manifests._shell.state import ShellState, UnsupportedScriptError
from sim.importers.manifests._unknown_numbers import UNKNOWN

MAX_EXACT_PATHS, MAX_PATHS = 8, 64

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
    return replace(paths[0], values=values | dict.fromkeys(differing, UNKNOWN), exported=exported)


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
    """Return the parent shell after each path of a child process.

    If the child can start a service, it is assumed not to exit before that. Otherwise its `exit 1` is only its status.
    """
    if all(child.started == parent.started for child in children):
        return [
            replace(parent, succeeded=False if child.is_aborted and not parent.is_aborted else child.succeeded)
            for child in children
        ]
    return [
        replace(parent, started=one.started, succeeded=one.succeeded, is_aborted=parent.is_aborted or one.is_aborted)
        for one in children
        if one.started != parent.started or one.jump != "exit"
    ]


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
