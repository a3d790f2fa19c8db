"""The answer of a search so far, which the command line shows while it waits and after Ctrl-C."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

Listener = Callable[[str, str], None]
_listener: ContextVar[Listener | None] = ContextVar("interim_answers", default=None)


@contextmanager
def interim_answers(listener: Listener) -> Iterator[None]:
    """Call `listener(text, subject)` with each interim answer of the searches in a block."""
    token = _listener.set(listener)
    try:
        yield
    finally:
        _listener.reset(token)


def report_interim(text: str, subject: str = "") -> None:
    """Replace the interim answer about a subject, such as a variant. The text continues `So far: `."""
    if listener := _listener.get():
        listener(text, subject)
