"""Record the non-canonical spellings found while reading a scenario, for `dsim format` and `dsim explain`."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from sim.core.readings import normalize_name

Spellings = dict[str, dict[str, None]]
"""Maps each non-canonical text in a scenario to its canonical YAML spellings. There can be several, since one text can
mean different things under different keys."""
_noted: ContextVar[Spellings | None] = ContextVar("spellings", default=None)


@contextmanager
def record_spellings() -> Iterator[Spellings]:
    """Collect the non-canonical spellings of everything that is read within the `with` block."""
    token = _noted.set(noted := Spellings())
    try:
        yield noted
    finally:
        _noted.reset(token)


def is_recording_spellings() -> bool:
    return _noted.get() is not None


def record_spelling(given: Any, usual: str) -> None:
    text = str(given).lower() if isinstance(given, bool) else str(given)
    if (noted := _noted.get()) is not None and text != usual:
        noted.setdefault(text, {})[usual] = None


def canonical_spelling(given: Any) -> str:
    """Return the canonical spelling of a value that has just been read."""
    return next(reversed((_noted.get() or {}).get(str(given), {})), str(given))


def means_disabled(value: Any, *, or_endless: bool = False) -> bool:
    """Return whether a value means "disabled".

    With `or_endless`, words such as `unlimited` count too. That suits timeouts, but would mean the opposite for
    retries.
    """
    words = ("none", "off", "disabled", *(("never", "infinite", "infinity", "inf", "unlimited") if or_endless else ()))
    found = value is False or (isinstance(value, str) and normalize_name(value) in words)
    if found:
        record_spelling(value, "none")
    return found
