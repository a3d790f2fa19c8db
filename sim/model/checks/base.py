"""The base class of safety checks."""

from abc import ABC, abstractmethod
from typing import Any, ClassVar

from sim.model.checks.events import Event

SENTENCES_MAX = 20
"""Maximum number of violations to report. Later ones usually follow from the first."""


class Check(ABC):
    """A check of one run. It receives every event in time order, and ignores the kinds that it does not use."""

    name: ClassVar[str]
    """Name of the check in a scenario's `invariants:`."""

    @abstractmethod
    def observe(self, event: Event) -> None:
        """Process one event. This must be cheap."""

    def __init__(self) -> None:
        self.found: list[str] = []

    def _report(self, event: Any, message: str) -> None:
        """Record a violation, prefixed with the event's time and group, if it has one."""
        if len(self.found) < SENTENCES_MAX:
            group = getattr(event, "group", "")
            self.found.append(f"{group} at {event.time_s:.6g} s: {message}".strip())

    def violations(self) -> list[str]:
        """Return one sentence per violation, earliest first. This may take seconds, so call it once at the end."""
        return list(self.found)
