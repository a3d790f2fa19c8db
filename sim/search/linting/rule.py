"""The parts of a `dsim lint` rule: a suspected weakness, the stress tests (trials) that may confirm it, and the fixes
that may remove it."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from enum import IntEnum
from typing import TYPE_CHECKING

from sim.search.linting.figures import AVAILABILITY, TrialMetric

if TYPE_CHECKING:
    from sim.search.disturbances import Disturbance
    from sim.search.system import LintedSystem

Changes = Mapping[str, str]
"""Scenario overrides: dotted keys and values in the syntax of `--set`."""


class Urgency(IntEnum):
    """The conditions under which a weakness causes harm. Findings are reported in this order."""

    NOW = 0
    BUSY = 1
    """The weakness causes harm on a busy day, or after a short disruption from which the system never recovers."""
    ROUTINE = 2
    """The weakness causes harm during routine events: a crash, a release or a node upgrade."""
    TROUBLE = 3
    """The weakness causes harm when a dependency hangs or is completely down."""
    FAR = 4
    """The weakness causes harm only at many times the current load."""


@dataclass(frozen=True)
class LintTrial:
    """A stress test of the scenario, expressed as overrides.

    `text` completes "when …", as in `stock is down for 30 s`. It is empty if the scenario runs unmodified.
    """

    text: str
    changes: Changes
    when: Urgency
    figure: TrialMetric = AVAILABILITY
    runs: int = 3
    lasting: bool = False
    """Whether this lint trial confirms a problem only if some runs never recover."""
    disturbance: Disturbance | None = None
    """The fault that the trial injects, if `dsim break` should also try it."""


@dataclass(frozen=True)
class LintFix:
    """A proposed fix, expressed as overrides. `text` completes "with …", as in `two instances`."""

    text: str
    changes: Changes


@dataclass(frozen=True)
class LintSuspicion:
    """A possible weakness found by a rule. Its trials and fixes are tried in order until one of each is confirmed."""

    subject: str
    """The part of the scenario that is concerned: a service name, or a call written as `caller → callee`."""
    title: str
    why: str
    place: str
    """The location in the scenario file that the suspected weakness refers to, such as `shop.yaml:12`."""
    trials: tuple[LintTrial, ...]
    cures: tuple[LintFix, ...]
    """Candidate fixes; empty if the scenario language cannot express one."""
    weight: float
    """The share of all requests at risk; it decides which suspicion is tried first."""
    is_symptom: bool = field(default=False, kw_only=True)
    """Whether the finding may be a symptom of other findings, and is therefore reported after those of equal
    urgency."""
    rule: str = field(default="", kw_only=True)

    @property
    def primary_trial(self) -> LintTrial:
        """Return the first trial that modifies the scenario, or else the first trial."""
        return next((trial for trial in self.trials if trial.text), self.trials[0])


Rule = Callable[["LintedSystem"], Iterable[LintSuspicion]]
RULES: dict[str, Rule] = {}


def rule(suspect: Rule) -> Rule:
    """Register a lint rule under the name of its function. A rule only inspects the scenario and does not simulate."""
    RULES[suspect.__name__] = suspect
    return suspect
