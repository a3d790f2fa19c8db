"""Files of numbers and graphs that a scenario names.

Who changes a scenario from outside, such as the page, may be allowed those alone that it names already. Otherwise a
sentence about a mistake could tell what stands in any file of this machine.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

from sim.model.forms.base import MistakeError, show
from sim.model.forms.scalar import folder_of

_noted: ContextVar[set[str] | None] = ContextVar("noted", default=None)
_allowed: ContextVar[frozenset[str] | None] = ContextVar("allowed", default=None)


def named_file(text: str, folder: Path | None) -> Path:
    """The file that a text in a scenario names. Raises MistakeError for one that is not allowed."""
    path = folder_of(text, folder) / text
    place, noted, allowed = os.path.abspath(path), _noted.get(), _allowed.get()
    if noted is not None:
        noted.add(place)
    if allowed is not None and place not in allowed:
        raise MistakeError(f"got {show(text)}; must be a file that the scenario names already; write it there")
    return path


@contextmanager
def noting_files(noted: set[str]) -> Iterator[None]:
    """Adds all files that are named meanwhile."""
    token = _noted.set(noted)
    try:
        yield
    finally:
        _noted.reset(token)


@contextmanager
def only_files(allowed: frozenset[str]) -> Iterator[None]:
    """No others may be named meanwhile."""
    token = _allowed.set(allowed)
    try:
        yield
    finally:
        _allowed.reset(token)
