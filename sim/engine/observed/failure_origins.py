"""The reasons for which the attempts of each call failed in a run."""

from dataclasses import dataclass
from typing import NamedTuple, Protocol

from sim.model.reasons import Reasons, reasons_from_data

BARRED = "barred"
"""Stands for the outcome `shed` of an attempt that its own caller rejected."""


@dataclass
class FailureOrigin:
    """Failures that arose at the target of one call, or at its policies, rather than in a call further down."""

    call: str
    """The name of the call's measurements in `Run.scopes`."""
    outcome: str
    """`error`, `shed`, `barred`, `reset` or `refused`."""
    reasons: Reasons
    count: int | None = None
    """The number of measured attempts, or None for all those that no other entry and no call further down covers."""

    def __post_init__(self) -> None:
        self.reasons = reasons_from_data(self.reasons)


class NotedFailure(NamedTuple):
    """What a step in Python has noted when it failed a traced attempt."""

    reasons: Reasons
    is_passed_on: bool
    """Whether one of its calls or nested steps had failed first, and so knows more."""


class ReasonLookup(Protocol):
    """The reasons of the traced attempts of a run. An `edge` is a row of the kernel's table of calls."""

    def noted(self, mark: int) -> NotedFailure | None:
        """Return what was noted for the attempt with this trace id."""

    def possible(self, edge: int, outcome: str) -> Reasons:
        """Return the reasons for `error`, `shed` or `barred` that compiled code can have had."""

    def ended(self, instance: str, from_s: float, to_s: float) -> Reasons:
        """Return why an instance's process was not serving at some time in a period, if it was not."""

    def is_optional(self, edge: int) -> bool:
        """Return whether a handler goes on after this call has failed."""
