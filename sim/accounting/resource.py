"""The record that every mechanism reports: one resource, its measurements and the changes that relax it."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

Changes = Mapping[str, Any]
"""New values by dotted scenario key, as plain data. None deletes a key."""
Role = Literal["trigger", "limit", "work", "protection", "condition"]
"""The part that a mechanism can play in an explanation.

- `trigger`: an event that happens to the system. Removing it tests a cause, but is not a fix.
- `limit`: a capacity, policy or structure of the design. It can be a cause, or amplify a trigger.
- `work`: the declared time or errors of a service. It never counts as an amplifier, since speeding up a service only
  undoes the fault that slowed it.
- `protection`: a slow or missing defence. It only counts as an amplifier, since a retry hides almost any cause.
- `condition`: what fills a limit or defeats a defence, such as a convoy. It is only named beside a confirmed cause.
"""

SOURCE_OF_LOAD, CONTENDED, SATURATED, HELD = 1.2, 1.0, 0.9, 0.8
LIKELY, STRUCTURAL, INHERENT, POSSIBLE = 0.6, 0.5, 0.3, 0.15
"""The highest priority of each class of candidate. If several relaxations would help, the most specific is the cause:
what creates extra load comes before the cores that it saturates, those before the pool that waits for them, and all
of these before the declared work."""


class Relaxation(NamedTuple):
    """A change of the scenario that relaxes one resource. `text` follows "with": `40 connections`."""

    text: str
    changes: Changes


@dataclass(frozen=True)
class Resource:
    """Something that can delay or reject requests. A measurement that does not apply is None."""

    services: tuple[str, ...]
    """The services at which requests meet this resource; for a call policy, the called ones."""
    text: str
    """What was configured and measured, as a clause. It must be true even if the resource does no harm."""
    relaxations: Sequence[Relaxation]
    """Alternative ways to relax the resource, in the order in which to try them."""
    priority: float
    """How strongly the measurements point to it, from 0 to about 1. It orders the reruns, and is never printed."""
    name: str = ""
    """Distinguishes several resources of one mechanism at the same services."""
    utilization: float | None = None
    """The share of its capacity that was in use while it was up, from 0 to 1."""
    waiting_s: float | None = None
    """The typical time for which a request waited for it."""
    rejections: float | None = None
    """The mean number of attempts per run that it failed. Limits at the same place share one count."""
    holder: str = ""
    """The endpoint or service that occupied it, if that differs from its owner."""
    failures: Mapping[str, str] = field(default_factory=dict)
    """For a plugin: the phrase for each outcome that it causes, such as `over the quota of {}`. `Why` has it once a
    rerun has confirmed the resource. An outcome applies to all `services`; `error in api` only to that service."""
    remedies: Sequence[Relaxation] = ()
    """Cheap or practical changes, which may be too unspecific or too weak to test the cause. `Fix` tries them before
    the relaxations; those of built-in mechanisms only if the catalogue of remedies admits them."""
    contributes: bool = False
    """Whether to test it beside a confirmed cause even if its priority is low."""
    needs_trigger: bool = False
    """Whether it counts as a contributing factor only beside a confirmed trigger."""
    event: str = ""
    """For a trigger, its line in `Why`, if that differs from `text`."""
    settings: Sequence[str] = ()
    """The settings that its first relaxation changes together, the most suspect first."""
    narrowed: Callable[[Sequence[str]], Resource] | None = None
    """Returns the resource with only some of its `settings`, so that reruns can tell which of them matter."""
    costs_availability: bool = False
    """Whether its relaxations protect data by refusing requests. If not, a rerun with more failures is void."""


def pressure(utilization: float) -> float:
    """Return a factor for a priority that rises from 0 at 40 % utilization to 1 at 90 %."""
    return min(max((utilization - 0.4) / 0.5, 0.0), 1.0)
