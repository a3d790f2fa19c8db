"""What was read in another spelling than the usual one: for `dsim format`, and for `dsim explain`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from sim.core.readings import normalize_name

Spellings = dict[str, dict[str, None]]
"""By what was written: the usual spellings, as YAML. One text may mean several things in several places."""
_noted: ContextVar[Spellings | None] = ContextVar("spellings", default=None)


@contextmanager
def noting_spellings() -> Iterator[Spellings]:
    """Of all that is read meanwhile."""
    token = _noted.set(noted := Spellings())
    try:
        yield noted
    finally:
        _noted.reset(token)


def is_noting() -> bool:
    return _noted.get() is not None


def note(given: Any, usual: str) -> None:
    text = str(given).lower() if isinstance(given, bool) else str(given)
    if (noted := _noted.get()) is not None and text != usual:
        noted.setdefault(text, {})[usual] = None


def usual_of(given: Any) -> str:
    """Of a value that has just been read."""
    return next(reversed((_noted.get() or {}).get(str(given), {})), str(given))


def is_none(value: Any, *, or_endless: bool = False) -> bool:
    """Does a value switch something off? `or_endless` is for timeouts; of retries, unlimited is the opposite."""
    words = ("none", "off", "disabled", *(("never", "infinite", "infinity", "inf", "unlimited") if or_endless else ()))
    found = value is False or (isinstance(value, str) and normalize_name(value) in words)
    if found:
        note(value, "none")
    return found
