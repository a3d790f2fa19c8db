"""What clients knew of who was up: how long until a death was noticed, and what it meant meanwhile.

Definitions, each over one replication from its start to the end of its duration (docs/reference/registries.md explains
them):

death
    An instance goes down. Where it had been asked to stop, the `end` is a stop and its clock starts with the request.
detect
    From then to the registry's first decision against it: `unhealthy`, `expired`, `evicted` or `deregistered`. Where it
    had decided so before (its lease ended behind a partition, say), there was nothing left to detect.
converge
    From then to the moment from which a client's view leaves it out until it is back: of each client that listed it,
    and of all of them. A client that goes down itself before that is left out.
return
    From the instance's being up again to when a view that had dropped it lists it. A view that never listed it, of a
    client in another region say, does not count. The registry speaks for it when it
    is both `registered` and `healthy`, of the two what the registry says.
stale-view seconds
    Over all views of clients that are up, the seconds for which they list an instance that is down, summed.
missing seconds
    The same of instances that are live (up, not paused, not stopping) and not listed.
false ejections
    Decisions against an instance that is live, the first by each component since it last spoke for it.
false removals
    Live instances that a view drops, counted view by view.

What was not noticed before the instance was back, or before the run ended, is infinite: it took longer than anybody
looked. nan means that there was nothing to notice.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import NamedTuple

from sim.engine.observed.control_plane import (
    HEALTHY,
    IN,
    OUT,
    REGISTERED,
    UNHEALTHY,
    Journal,
    common,
    length_s,
    merged,
    outside,
)
from sim.engine.observed.journal import Line

NOTHING = math.nan
NOT_SEEN = math.inf


@dataclass(frozen=True, slots=True)
class End:
    """An instance's death, or its stop on request."""

    service: str
    instance: str
    kind: str
    """death or stop."""
    at_s: float
    until_s: float
    """When it was up again, or the end of the run."""
    detect_s: float
    converge_s: Mapping[str, float]
    """By client, of those that listed it."""

    @property
    def converge_all_s(self) -> float:
        return max(self.converge_s.values(), default=NOTHING)

    @property
    def views(self) -> int:
        return len(self.converge_s)


class Convergence(NamedTuple):
    """An instance's death or stop, and one client that listed it."""

    service: str
    instance: str
    kind: str
    at_s: float
    client: str
    converge_s: float


@dataclass(frozen=True, slots=True)
class Return:
    """An instance is up again: `registered_s` until the registry, which had decided against it, speaks for it; `back_s`
    by client that had left it out."""

    service: str
    instance: str
    at_s: float
    until_s: float
    """When it went down again, or the end of the run."""
    registered_s: float
    back_s: Mapping[str, float]

    @property
    def back_all_s(self) -> float:
        return max(self.back_s.values(), default=NOTHING)

    @property
    def views(self) -> int:
        return len(self.back_s)


@dataclass(frozen=True, slots=True)
class Staleness:
    """Of one replication."""

    stale_view_s: float
    missing_s: float
    false_ejections: int
    false_removals: int


def ends(journal: Journal) -> list[End]:
    """In order of time."""
    decided = _by_instance(journal, (*IN, *OUT))
    found = []
    for service, instance in _instances(journal):
        fate = journal.fate(instance)
        for down_s, up_s in fate.down:
            asked = [start_s for start_s, end_s in fate.stopping if end_s == down_s]
            at_s = asked[0] if asked else down_s
            detect_s = _detect_s(decided.get(instance, ()), at_s, up_s)
            converge_s = dict(_convergence(journal, service, instance, at_s, up_s))
            kind = "stop" if asked else "death"
            found.append(End(service, instance, kind, at_s, up_s, detect_s, converge_s))
    return sorted(found, key=lambda end: (end.at_s, end.instance))


def convergences(journal: Journal) -> Iterator[Convergence]:
    """In order of time."""
    for end in ends(journal):
        for client, time_s in end.converge_s.items():
            yield Convergence(end.service, end.instance, end.kind, end.at_s, client, time_s)


def returns(journal: Journal) -> list[Return]:
    """In order of time."""
    decided = _by_instance(journal, (*IN, *OUT))
    found = []
    for service, instance in _instances(journal):
        down, lines = journal.fate(instance).down, decided.get(instance, ())
        for place, (_, at_s) in enumerate(down):
            until_s = down[place + 1][0] if place + 1 < len(down) else journal.end_s
            if at_s >= journal.end_s:
                continue
            back_s = dict(_recovery(journal, service, instance, at_s, until_s))
            found.append(Return(service, instance, at_s, until_s, _registered_s(lines, at_s, until_s), back_s))
    return sorted(found, key=lambda of: (of.at_s, of.instance))


def staleness(journal: Journal) -> Staleness:
    mortal = {service: [i for i in of if journal.fate(i).down] for service, of in journal.instances.items()}
    stale_s = missing_s = 0.0
    false_removals = 0
    for view in journal.views:
        up = outside(journal.fate(view.client).down, journal.end_s)
        for instance in mortal.get(view.service, ()):
            listed_dead = common(view.listed(instance, journal.end_s), journal.fate(instance).down)
            stale_s += length_s(common(listed_dead, up))
        for instance, absent in view.absent.items():
            fate, unlisted = journal.fate(instance), common(absent, up)
            not_live = merged(chain(fate.down, fate.paused, fate.stopping))
            missing_s += length_s(unlisted) - length_s(common(unlisted, not_live))
        false_removals += sum(journal.fate(instance).is_live(at_s) for at_s, instance in view.removals)
    return Staleness(stale_s, missing_s, len(list(_false_decisions(journal))), false_removals)


def _detect_s(lines: Sequence[Line], at_s: float, until_s: float) -> float:
    """From the time of a death to the first decision by whoever had not decided so already. Lines of one instance."""
    against: dict[str, set[str]] = {}
    for line in lines:
        if line.time_s >= until_s:
            break
        standing = against.setdefault(line.component, set())
        if line.event in IN:
            standing.intersection_update({UNHEALTHY} if line.event == REGISTERED else ())
        elif not standing and line.time_s >= at_s:
            return line.time_s - at_s
        else:
            standing.add(line.event)
    return NOTHING if any(against.values()) else NOT_SEEN


def _registered_s(lines: Sequence[Line], at_s: float, until_s: float) -> float:
    """From an instance's being up again until the first of those that had decided against it speaks for it."""
    before = [line for line in lines if line.time_s < at_s]
    if not before or before[-1].event in IN:
        return NOTHING
    spoken_s = []
    for component in {line.component for line in before}:
        health = [line.event for line in before if line.component == component and line.event in (UNHEALTHY, HEALTHY)]
        then = [line for line in lines if line.component == component and at_s <= line.time_s < until_s]
        spoken_s.append(_spoken_for_s(then, health[-1:] == [UNHEALTHY]))
    return min(spoken_s) - at_s


def _spoken_for_s(lines: Iterable[Line], was_unhealthy: bool) -> float:
    """When one component says what makes it list an instance: a registry with checks registers it first, unhealthy."""
    said: dict[str, float] = {}
    for line in lines:
        if line.event in IN:
            said.setdefault(line.event, line.time_s)
        elif HEALTHY in said or (said and not was_unhealthy):
            break
    if not said or (was_unhealthy and HEALTHY not in said):
        return NOT_SEEN
    return max(said.values())


def _convergence(
    journal: Journal, service: str, instance: str, at_s: float, until_s: float
) -> Iterator[tuple[str, float]]:
    for view in journal.views:
        if view.service != service:
            continue
        listed = [span for span in view.listed(instance, journal.end_s) if span[0] < until_s and span[1] > at_s]
        if not any(start_s <= at_s for start_s, _ in listed):
            continue
        last_s = min(listed[-1][1], until_s)
        if _is_up_throughout(journal, view.client, at_s, last_s):
            yield view.client, last_s - at_s if last_s < until_s else NOT_SEEN


def _recovery(
    journal: Journal, service: str, instance: str, at_s: float, until_s: float
) -> Iterator[tuple[str, float]]:
    for view in journal.views:
        if view.service != service:
            continue
        absent = next((span for span in view.absent.get(instance, ()) if 0.0 < span[0] <= at_s < span[1]), None)
        if absent is not None and _is_up_throughout(journal, view.client, at_s, min(absent[1], until_s)):
            yield view.client, absent[1] - at_s if absent[1] < until_s else NOT_SEEN


def _false_decisions(journal: Journal) -> Iterator[Line]:
    """A component that has spoken against an instance says so once."""
    against: set[tuple[str, str]] = set()
    known = {instance for _, instance in _instances(journal)}
    for line in journal.of_registries():
        key = (line.component, line.subject)
        if line.event in IN:
            against.discard(key)
        elif line.event in OUT and not line.is_of_lock and line.subject in known and key not in against:
            against.add(key)
            if journal.fate(line.subject).is_live(line.time_s):
                yield line


def _instances(journal: Journal) -> list[tuple[str, str]]:
    return [(service, instance) for service, instances in journal.instances.items() for instance in instances]


def _by_instance(journal: Journal, words: Sequence[str]) -> dict[str, list[Line]]:
    found: dict[str, list[Line]] = {}
    for line in journal.of_registries():
        if line.event in words and not line.is_of_lock:
            found.setdefault(line.subject, []).append(line)
    return found


def _is_up_throughout(journal: Journal, client: str, from_s: float, until_s: float) -> bool:
    return not any(start_s < until_s and end_s > from_s for start_s, end_s in journal.fate(client).down)
