"""Split and merge the execution paths through a script."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from sim.importers.manifests._shell.state import OTHER_PROGRAMS, ShellState, UnsupportedScriptError
from sim.importers.manifests._unknown_numbers import UNKNOWN, UNSET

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
        elif path.possible_servers:
            at = found.index(path)
            found[at] = replace(path, possible_servers=_possible_servers([found[at], path]))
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
    return replace(paths[0], values=values, exported=exported, possible_servers=_possible_servers(paths))


def _possible_servers(paths: Paths) -> frozenset[tuple[str, ...]]:
    return frozenset(command for path in paths for command in path.possible_servers)


def branches(paths: Paths) -> tuple[Paths, Paths]:
    """Return the paths on which a condition holds, and those on which it does not. One that jumps is in both."""
    yes, no = (
        [one if one.jump else replace(one, succeeded=result) for one in paths if one.jump or one.succeeded in options]
        for result, options in ((True, (True, None)), (False, (False, None)))
    )
    return yes, no


def after_jump(paths: Paths, jump: str) -> Paths:
    return [replace(path, jump="") if path.jump == jump else path for path in paths]


def follow_conditional(follow: Callable[[Paths, bool], Paths], paths: Paths) -> Paths:
    """Follow a conditional statement. If it is certain to fail the script, follow all of its branches instead.

    The deployed script does start, but the files often lack a variable that it requires, such as a secret. The second
    argument of `follow` says whether to take every branch.
    """
    found = follow(paths, False)
    if all(path.has_failed and _is_prefix_of(path, paths) for path in found):
        return follow([replace(path, has_skipped_check=True) for path in paths], True)
    return found


def in_parent(parent: ShellState, children: Paths) -> Paths:
    """Return the parent shell after each path of a child process.

    If the child can start a service, it is assumed not to exit before that. Otherwise only its status counts.
    """
    if all(child.started == parent.started for child in children):
        return [
            replace(
                parent,
                succeeded=False if child.has_skipped_check and not parent.has_skipped_check else child.succeeded,
                possible_servers=child.possible_servers,
            )
            for child in children
        ]
    complete = [child for child in children if not _may_end_early(child)]
    serving = complete or [child for child in children if child.started != parent.started]
    return [
        replace(parent, started=child.started, succeeded=child.succeeded, possible_servers=child.possible_servers)
        for child in children
        if child in serving or not _is_prefix_of(child, serving)
    ]


def without_failed_starts(paths: Paths) -> Paths:
    """Remove the paths that fail before they run any service or possible server of their own."""
    good = [path for path in paths if path.started or path.succeeded is not False]
    return [path for path in paths if path in good or not _is_prefix_of(path, good)]


def _may_end_early(path: ShellState) -> bool:
    """Return whether a path ends with `exit`, or passed a check only to start nothing."""
    return (path.jump == "exit" and not path.is_replaced) or (path.has_skipped_check and not path.started)


def _is_prefix_of(path: ShellState, others: Paths) -> bool:
    """Return whether a path runs no service or possible server that the others do not run too."""
    own, *started = ([program for program in one.started if program != OTHER_PROGRAMS] for one in (path, *others))
    return any(one[: len(own)] == own for one in started) and path.possible_servers <= _possible_servers(others)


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
