"""Access control for the data and graph files that a scenario names.

A caller that edits a scenario from outside, such as the web page, can be limited to the files that the scenario already
names. Otherwise an error message could reveal the contents of any file on the machine.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

from sim.core.confinement import is_readable
from sim.model.forms.base import MistakeError, show
from sim.model.forms.scalar import base_folder_of_text

_noted: ContextVar[set[str] | None] = ContextVar("noted", default=None)
_allowed: ContextVar[frozenset[str] | None] = ContextVar("allowed", default=None)


def resolve_allowed_file(text: str, folder: Path | None) -> Path:
    """Return the path of a file named in a scenario. Raise MistakeError if access to it is not allowed."""
    path = base_folder_of_text(text, folder) / text
    if not is_readable(path):
        raise MistakeError(f"got {show(text)}, which is outside the allowed folder; copy it there")
    absolute, noted, allowed = os.path.abspath(path), _noted.get(), _allowed.get()
    if noted is not None:
        noted.add(absolute)
    if allowed is not None and absolute not in allowed:
        raise MistakeError(
            f"got {show(text)}; must be a file that the scenario file itself already names; write it there"
        )
    if allowed is not None and os.path.isfile(absolute):
        # In `link/../file`, a symbolic link could lead to another file than the allowed one.
        return path if os.path.realpath(path) == os.path.realpath(absolute) else Path(absolute)
    return path


@contextmanager
def record_named_files(noted: set[str]) -> Iterator[None]:
    """Add the path of every file that is named within the `with` block to `noted`."""
    token = _noted.set(noted)
    try:
        yield
    finally:
        _noted.reset(token)


@contextmanager
def restrict_files(allowed: frozenset[str]) -> Iterator[None]:
    """Allow only the given files to be named within the `with` block."""
    token = _allowed.set(allowed)
    try:
        yield
    finally:
        _allowed.reset(token)
