"""The entries of an event log."""

from collections.abc import Mapping
from typing import Any, Literal, NamedTuple


class Countdown(NamedTuple):
    """A value in an instance's state that runs out at a simulated time, such as a lease."""

    ends_s: float
    text: str = ""

    def __str__(self) -> str:
        return f"{self.text} until {self.ends_s:.3f} s".strip()


class LogTail(tuple[str, ...]):
    """The last entries of a replicated log, as `index:term`. The page draws the whole log from `segments`."""

    segments: tuple[tuple[int, int], ...] = ()
    """The last index and the term of each leader's entries, oldest first."""


Value = str | int | tuple[str, ...] | Countdown | None
State = Mapping[str, Value]
"""What an instance knows, by plain labels. A field that is None is absent."""


class Event(NamedTuple):
    """One entry of an event log."""

    time_s: float
    kind: Literal["message", "state", "fault", "wait"]
    """Only the page's log has waits: periods in which a request is pending, queued or served at a place."""
    place: str
    """The sender, the instance whose state has changed, or the fault's target."""
    text: str
    to: str | None = None
    """A message's receiver."""
    end_s: float | None = None
    """When a message was delivered, or a fault ended. None if the message was not delivered within 2 s of the window's
    end, or if its caller had given up."""
    content: Any = None
    """The message itself."""
    origin: tuple[str, float] | None = None
    """The sender and the time of the first message in the chain of handlers that has led to this one."""
    topic: str = ""
    """In a detailed log: `requests`, `process`, or the protocol that the event belongs to."""
    state: State | None = None
    """In a detailed log: the fields of the place's state that change. The first events give all fields."""
