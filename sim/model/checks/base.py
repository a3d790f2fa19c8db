"""What every check is."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any, ClassVar

from sim.model.checks.events import Event

SENTENCES_MAX = 20
"""More violations than these are not told: after the first the rest follow from it."""


class Check(ABC):
    """Watches one run. It is given every event, in order of time, and takes those that it knows."""

    name: ClassVar[str]
    """As in the scenario's `invariants:`."""

    @abstractmethod
    def observe(self, event: Event) -> None:
        """Take in an event; cheap."""

    def __init__(self) -> None:
        self._found: list[str] = []

    def _tell(self, event: Any, what: str) -> None:
        """A violation, with the group (if the event has one) and the time."""
        if len(self._found) < SENTENCES_MAX:
            group = getattr(event, "group", "")
            self._found.append(f"{group} at {event.time_s:.6g} s: {what}".strip())

    def violations(self) -> list[str]:
        """A sentence for each violation so far, the earliest first. May take seconds: ask once, at the end."""
        return list(self._found)
