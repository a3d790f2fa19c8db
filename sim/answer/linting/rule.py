"""What a rule of `dsim lint` is made of: a suspicion, the trials that may show it, and the cures that may end it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from enum import IntEnum
from typing import TYPE_CHECKING

from sim.answer.linting.figures import AVAILABILITY, Figure

if TYPE_CHECKING:
    from sim.answer.linting.system import System

Changes = Mapping[str, str]
"""Keys and values as `--set` takes them."""


class When(IntEnum):
    """What it takes to hurt. Findings are told in this order."""

    NOW = 0
    BUSY = 1
    """A busy day, or a short hiccup that the system never gets over."""
    ROUTINE = 2
    """A crash, a release, an upgrade of the nodes."""
    TROUBLE = 3
    """Something hangs, or is down as a whole."""
    FAR = 4
    """Many times today's load."""


@dataclass(frozen=True)
class Trial:
    """`text` completes "when …": `stock is down for 30 s`. Without it, nothing is done to the system."""

    text: str
    changes: Changes
    when: When
    figure: Figure = AVAILABILITY
    runs: int = 3
    lasting: bool = False
    """Does it count only if some runs never recover?"""


@dataclass(frozen=True)
class Cure:
    """`text` completes "with …": `two instances`."""

    text: str
    changes: Changes


@dataclass(frozen=True)
class Suspicion:
    """Trials and cures are tried in their order, until one of each is confirmed."""

    subject: str
    """A service, or `caller → callee`."""
    title: str
    why: str
    place: str
    """The line of the file, from `System.line`."""
    trials: tuple[Trial, ...]
    cures: tuple[Cure, ...]
    """None where the scenario language cannot say one."""
    weight: float
    """A guess of the harm, to choose what is tried first: the share of all requests that are at stake."""
    is_symptom: bool = field(default=False, kw_only=True)
    """Is it told after other findings that hurt as soon, since these may be its cause?"""
    rule: str = field(default="", kw_only=True)

    @property
    def likely(self) -> Trial:
        """The first trial that does something to the system, if there is one."""
        return next((trial for trial in self.trials if trial.text), self.trials[0])


Rule = Callable[["System"], Iterable[Suspicion]]
RULES: dict[str, Rule] = {}


def rule(suspect: Rule) -> Rule:
    """Register a rule under the name of its function. It simulates nothing."""
    RULES[suspect.__name__] = suspect
    return suspect
