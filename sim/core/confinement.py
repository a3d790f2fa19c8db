"""Confine the inputs of this process to one folder. Every reader of a user's file calls `check_readable` first."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sim.core.errors import DsimError, ScenarioErrors

_folders: list[Path] = []
"""The readable folders, the user's first; empty if there is no confinement. Threads share it on purpose."""


@contextmanager
def confined(folder: str | Path) -> Iterator[None]:
    """Within the `with` block, read scenarios and the inputs of `sim.fit` only below `folder` and from the gallery.

    This covers the files that they refer to, and symbolic links. Plugins, standard input and Prometheus servers are
    refused. It applies to the whole process.
    """
    check_readable(folder)
    before, _folders[:] = _folders[:], [Path(os.path.realpath(folder))]
    try:
        yield
    finally:
        _folders[:] = before


def is_confined() -> bool:
    return bool(_folders)


def allow_own_folder(folder: Path) -> None:
    """Allow a folder whose contents come from dsim itself, until the confinement ends."""
    if _folders:
        _folders.append(folder.resolve())


def is_readable(path: str | Path) -> bool:
    if not _folders:
        return True
    if str(path) == "-" or "\0" in str(path):
        return False
    real = Path(os.path.realpath(path))
    return any(real.is_relative_to(folder) for folder in _folders)


def check_readable(path: str | Path) -> None:
    """Raise ScenarioErrors for a path outside the readable folders, whether or not it exists."""
    if not is_readable(path):
        raise ScenarioErrors([f"{path}: is outside the allowed folder; copy it below {_folders[0]}"])


def refuse_if_confined(subject: str) -> None:
    if _folders:
        raise DsimError(f"{subject}: is not allowed here, where only data files below {_folders[0]} are read")
