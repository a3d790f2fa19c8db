"""The names by which a run records which timers and limits acted:

    cluster.record(name, "expired", instance, timed_by=timer_names(name, "lease", "evict"))

`sim.scenario.analysis.timers` has their values and origins.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple


class TimerName(NamedTuple):
    owner: str
    """A registry, a store, a service, a traffic class, or one of their hosts."""
    key: str
    """Its dotted scenario key below the owner, such as `stop.grace`, or the name of a product's constant."""
    callee: str = ""
    """The service or store that the owner calls, if the key belongs to those calls."""


TimerNames = tuple[TimerName, ...]


def timer_names(owner: str, *keys: str, callee: str = "") -> TimerNames:
    return tuple(TimerName(owner, key, callee) for key in keys)


class ProductConstant(NamedTuple):
    """A timer or a limit of a product that has no scenario key. A duration is a float, and a count an int."""

    value: float
    origin: str


class TimedEvent(NamedTuple):
    """The timers of the logged events with this component, name and subject, from `from_s` on."""

    from_s: float
    component: str
    event: str
    subject: str
    timers: TimerNames


def restored_timed_events(rows: Iterable[Sequence[object]]) -> list[TimedEvent]:
    """Rebuild them from their JSON, in which tuples are lists."""
    events = map(TimedEvent._make, rows)
    return [event._replace(timers=tuple(map(TimerName._make, event.timers))) for event in events]
