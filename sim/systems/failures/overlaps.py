"""Which faults on a schedule change nothing beside others: what is dead can neither be restarted nor suffer.

Crashes nest (a process may die on a host that then loses its power, and is up when all have ended), factors multiply,
impairments add up: that all may overlap. Faults at random may meet by chance, and are left alone.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from sim.core.units import format_duration
from sim.model import Fault, Once
from sim.systems.failures.link_down import LinkDown
from sim.systems.failures.links import LinkFault
from sim.systems.failures.restart import Restart


class _Span(NamedTuple):
    start_s: float
    end_s: float
    fault: Fault


class Dead:
    """When nodes, instances and links are dead, by the faults on a schedule that were added."""

    def __init__(self, node_of: Mapping[str, str]) -> None:
        """`node_of` is the host of each instance."""
        self.node_of = node_of
        self.spans: dict[tuple[str, ...], list[_Span]] = {}

    def add(self, fault: Fault) -> None:
        for thing in _killed(fault):
            self.spans.setdefault(thing, []).append(_span(fault))

    def remove(self, fault: Fault) -> None:
        for thing in _killed(fault):
            self.spans[thing] = [span for span in self.spans[thing] if span.fault is not fault]

    def idles(self, fault: Fault) -> str:
        """Why a fault on a schedule changes nothing beside those added; empty if it may."""
        if not isinstance(fault.when, Once) or (fault.kills and not isinstance(fault, Restart)):
            return ""
        span = _span(fault)
        until_s = span.start_s if isinstance(fault, Restart) else span.end_s
        struck = [list(self._above(thing)) for thing in _struck(fault)]
        deaths = [self._death(things, span.start_s, until_s, fault) for things in struck]
        if deaths and all(deaths):
            [what, death] = deaths[0]  # type: ignore[misc]  # all are there
            return _sentence(what, death)
        return ""

    def _above(self, thing: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
        """A thing, and what it dies with."""
        yield thing
        if thing[0] == "instance":
            yield "node", self.node_of[thing[1]]

    def _death(
        self, things: Sequence[tuple[str, ...]], start_s: float, until_s: float, fault: Fault
    ) -> tuple[tuple[str, ...], _Span] | None:
        for thing in things:
            for span in self.spans.get(thing, ()):
                if span.fault is not fault and span.start_s <= start_s and until_s <= span.end_s > start_s:
                    return thing, span
        return None


def overlaps(faults: Sequence[Fault], node_of: Mapping[str, str]) -> dict[str, str]:
    """The names of the faults that change nothing, each with the reason."""
    dead = Dead(node_of)
    for fault in faults:
        dead.add(fault)
    idle: dict[str, str] = {}
    for fault in faults:
        if reason := dead.idles(fault):
            idle[fault.name] = reason
            dead.remove(fault)  # else two that strike at once would rule each other out
    return idle


def _span(fault: Fault) -> _Span:
    assert isinstance(fault.when, Once)
    for_s = float("inf") if fault.when.for_s is None else fault.when.for_s
    return _Span(fault.when.at_s, fault.when.at_s + for_s, fault)


def _killed(fault: Fault) -> Iterator[tuple[str, ...]]:
    if not isinstance(fault.when, Once):
        return
    if isinstance(fault, LinkDown):
        yield from (("link", *pair) for pair in fault.pairs)
    elif fault.kills:
        yield from fault.takes_down


def _struck(fault: Fault) -> Iterator[tuple[str, ...]]:
    if isinstance(fault, LinkFault) and not isinstance(fault, LinkDown):
        yield from (("link", *pair) for pair in fault.pairs)
    yield from (("node", name) for name in fault.nodes)
    yield from (("instance", name) for name in fault.instances)


def _sentence(what: tuple[str, ...], death: _Span) -> str:
    name = f"the link {what[1]} → {what[2]}" if what[0] == "link" else what[1]
    until = "on" if death.end_s == float("inf") else f"to {format_duration(death.end_s)}"
    since = f"{death.fault.name}, from {format_duration(death.start_s)} {until}"
    return f"{name} is down then ({since}); give it another time, or remove it"
