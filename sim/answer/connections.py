"""What runs saw of the hazards of connections: those that struck, and those that only did not this time."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sim.engine.observed.hazards import AT_THE_START, Hazard
from sim.engine.observed.journal import MOST_OPEN
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import CALLS, Run

RARE = (
    "None was in these runs: it takes a connection that rests just so long, to within a round trip. "
    "That is likeliest where many clients each send little"
)
UNEVEN = 1.4
"""A server that gets so many times what the busiest would with evenly spread connections has too many."""


class Seen(NamedTuple):
    sentence: str
    has_struck: bool


def connections(outline: Outline, runs: Sequence[Run]) -> Iterator[Seen]:
    services = {service.name: service for service in outline.services}
    for hazard in outline.hazards:
        service = services[hazard.service]
        if hazard.kind == "too_many":
            yield _too_many(hazard, service, runs)
        elif hazard.kind == "closed_idle":
            count = _failed(hazard, runs, "closed_idle")
            seen = f"That happened {count:,} times" if count > 1 else "That happened once" if count else RARE
            yield Seen(f"{hazard.fact}. {seen}. {hazard.cure}", count > 0)
        elif hazard.kind == "few":
            yield Seen(f"{hazard.fact}; {hazard.cure}", False)
        elif hazard.kind == "uneven" and (count := sum(_is_uneven(hazard, service, run) for run in runs)):
            seen = f"In {count} of {len(runs)} runs one got far more than its share"
            yield Seen(f"{hazard.fact}. {seen}; {hazard.cure}", True)
        elif hazard.kind == "dead_end" and _failed(hazard, runs, "dead_end"):
            yield Seen(f"{hazard.fact}. {hazard.cure}", True)


def _failed(hazard: Hazard, runs: Sequence[Run], *causes: str) -> int:
    """Attempts of its clients at its service."""
    return sum(
        scope.causes.get(cause, 0)
        for run in runs
        for scope in run.scopes
        if scope.kind in CALLS and scope.call.to.service == hazard.service
        if scope.call.caller.client in hazard.clients
        for cause in causes
    )


def _too_many(hazard: Hazard, service: ServiceOutline, runs: Sequence[Run]) -> Seen:
    if _failed(hazard, runs, "too_many", "no_session"):
        return Seen(f"{hazard.fact}. {hazard.cure}", True)
    names = set(service.all_instances)
    most = max((line.number for run in runs for line in run.logged(MOST_OPEN) if line.subject in names), default=0)
    seen = f"At most {most:,} were open in these runs"
    if hazard.opens_on_demand:
        seen += (
            f", as pools open one only when all theirs are busy; a slow moment of {service.name} fills them. "
            f"{AT_THE_START}"
        )
    return Seen(f"{hazard.fact}. {seen}. {hazard.cure}", False)


def _is_uneven(hazard: Hazard, service: ServiceOutline, run: Run) -> bool:
    """Not known where instances come and go."""
    if service.changes or run.faults:
        return False
    got = [run.scope("instance", place.name).total.offered for place in service.instances]
    even = math.ceil(hazard.connections / len(got)) / hazard.connections
    return max(got) > UNEVEN * even * sum(got) + 3.0 * math.sqrt(sum(got))
