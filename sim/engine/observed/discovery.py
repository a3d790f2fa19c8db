"""Service-discovery metrics: how long clients took to notice a dead instance, and how stale their server lists were.

Each is measured over one replication, from time 0 to its duration (see docs/guide/registries.md):

death
    An instance goes down. If it had been asked to stop, this is a stop, timed from the request.
detect
    Time from the death to the registry's first negative decision: `unhealthy`, `expired`, `evicted` or
    `deregistered`. If that came earlier (a lease expired during a partition, say), there is nothing to detect.
converge
    Time from the death until a client's view omits the instance for the rest of its downtime, for each client
    that listed it and for all of them. A client that goes down before then is excluded.
return
    Time from the restart until a view that had dropped the instance lists it again. Views that never listed it do
    not count. The registry has readmitted it once it is `registered` and, if it checks health, `healthy`.
stale-view seconds
    Total time for which the views of running clients list an instance that is down.
missing seconds
    Total time for which those views omit a live instance (up, not paused, not stopping). Views omit some on purpose:
    the replicas of a primary, and the instances that they leave out from time 0.
false ejections
    Negative decisions about a live instance; only each component's first since its last positive one counts.
false removals
    Removals of a live instance from a view, counted per view.

A time is inf if the event was not noticed before the instance returned or the run ended, and nan if there was nothing
to notice.
"""

import math
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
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
    complement_spans,
    intersect_spans,
    merge_spans,
    total_span_length_s,
)
from sim.engine.observed.journal import JournalEntry

NOT_APPLICABLE = math.nan
NOT_NOTICED = math.inf


@dataclass(frozen=True, slots=True)
class Termination:
    """The end of an instance: a crash, or a requested stop."""

    service: str
    instance: str
    kind: str
    """Either "death" or "stop"."""
    at_s: float
    until_s: float
    """Time at which the instance was up again, or the end of the run."""
    detect_s: float
    converge_s: Mapping[str, float]
    """Seconds until each client that listed the instance had dropped it."""

    @property
    def converge_all_s(self) -> float:
        return max(self.converge_s.values(), default=NOT_APPLICABLE)

    @property
    def views(self) -> int:
        return len(self.converge_s)


class Convergence(NamedTuple):
    """The time that one client took to drop a dead or stopped instance from its list of servers."""

    service: str
    instance: str
    kind: str
    at_s: float
    client: str
    converge_s: float


@dataclass(frozen=True, slots=True)
class InstanceRestart:
    """An instance that is up again.

    `registered_s` is the time until the registry readmitted it, and `back_s` the time until each client that had
    dropped it listed it again.
    """

    service: str
    instance: str
    at_s: float
    until_s: float
    """Time at which the instance went down again, or the end of the run."""
    registered_s: float
    back_s: Mapping[str, float]

    @property
    def back_all_s(self) -> float:
        return max(self.back_s.values(), default=NOT_APPLICABLE)

    @property
    def views(self) -> int:
        return len(self.back_s)


@dataclass(frozen=True, slots=True)
class Staleness:
    """How outdated the clients' lists of servers were in one replication."""

    stale_view_s: float
    missing_s: float
    false_ejections: int
    false_removals: int


def terminations(journal: Journal) -> list[Termination]:
    """Return all deaths and stops of instances, in time order."""
    decided = _journal_entries_by_instance(journal, (*IN, *OUT))
    found = []
    for service, instance in _service_instance_pairs(journal):
        history = journal.history(instance)
        for down_s, up_s in history.down:
            asked = [start_s for start_s, end_s in history.stopping if end_s == down_s]
            at_s = asked[0] if asked else down_s
            detect_s = _detection_time_s(decided.get(instance, ()), at_s, up_s)
            converge_s = dict(_convergence_times(journal, service, instance, at_s, up_s))
            kind = "stop" if asked else "death"
            found.append(Termination(service, instance, kind, at_s, up_s, detect_s, converge_s))
    return sorted(found, key=lambda end: (end.at_s, end.instance))


def convergences(journal: Journal) -> Iterator[Convergence]:
    """Yield how long each client took to drop each dead or stopped instance from its list of servers, in time order."""
    for end in terminations(journal):
        for client, time_s in end.converge_s.items():
            yield Convergence(end.service, end.instance, end.kind, end.at_s, client, time_s)


def restarts(journal: Journal) -> list[InstanceRestart]:
    """Return all restarts of instances, in time order."""
    decided = _journal_entries_by_instance(journal, (*IN, *OUT))
    found = []
    for service, instance in _service_instance_pairs(journal):
        down, lines = journal.history(instance).down, decided.get(instance, ())
        for index, (_, at_s) in enumerate(down):
            until_s = down[index + 1][0] if index + 1 < len(down) else journal.end_s
            if at_s >= journal.end_s:
                continue
            back_s = dict(_relisting_times(journal, service, instance, at_s, until_s))
            found.append(
                InstanceRestart(service, instance, at_s, until_s, _readmission_time_s(lines, at_s, until_s), back_s)
            )
    return sorted(found, key=lambda restart: (restart.at_s, restart.instance))


def staleness(journal: Journal, with_roles: Collection[str] = ()) -> Staleness:
    """Return how wrong the views were. Those of the services `with_roles` list only the primary, on purpose."""
    mortal = {
        service: [i for i in instances if journal.history(i).down] for service, instances in journal.instances.items()
    }
    stale_s = missing_s = 0.0
    false_removals = 0
    for view in journal.views:
        up = complement_spans(journal.history(view.client).down, journal.end_s)
        for instance in mortal.get(view.service, ()):
            listed_dead = intersect_spans(view.spans_in_view(instance, journal.end_s), journal.history(instance).down)
            stale_s += total_span_length_s(intersect_spans(listed_dead, up))
        if view.service in with_roles:
            continue
        for instance, absent in view.absent.items():
            history = journal.history(instance)
            is_left_out = absent[0][0] == 0.0 and history.is_live(0.0)  # as in another region, or in reserve
            unlisted = intersect_spans(absent[1:] if is_left_out else absent, up)
            not_live = merge_spans(chain(history.down, history.paused, history.stopping))
            missing_s += total_span_length_s(unlisted) - total_span_length_s(intersect_spans(unlisted, not_live))
        false_removals += sum(journal.history(instance).is_live(at_s) for at_s, instance in view.removals)
    return Staleness(stale_s, missing_s, len(list(_false_decisions(journal))), false_removals)


def _detection_time_s(lines: Sequence[JournalEntry], at_s: float, until_s: float) -> float:
    """Return the seconds from an instance's death until a registry or health check first marked it as down. `lines` are
    the logged events of that instance."""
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
    return NOT_APPLICABLE if any(against.values()) else NOT_NOTICED


def _readmission_time_s(lines: Sequence[JournalEntry], at_s: float, until_s: float) -> float:
    """Return the time from a restart until the first registry that had removed the instance readmits it."""
    before = [line for line in lines if line.time_s < at_s]
    if not before or before[-1].event in IN:
        return NOT_APPLICABLE
    spoken_s = []
    for component in {line.component for line in before}:
        health = [line.event for line in before if line.component == component and line.event in (UNHEALTHY, HEALTHY)]
        then = [line for line in lines if line.component == component and at_s <= line.time_s < until_s]
        spoken_s.append(_readmitted_at_s(then, health[-1:] == [UNHEALTHY]))
    return min(spoken_s) - at_s


def _readmitted_at_s(lines: Iterable[JournalEntry], was_unhealthy: bool) -> float:
    """Return when one component readmits an instance. A registry with health checks first registers it as unhealthy."""
    said: dict[str, float] = {}
    for line in lines:
        if line.event in IN:
            said.setdefault(line.event, line.time_s)
        elif HEALTHY in said or (said and not was_unhealthy):
            break
    if not said or (was_unhealthy and HEALTHY not in said):
        return NOT_NOTICED
    return max(said.values())


def _convergence_times(
    journal: Journal, service: str, instance: str, at_s: float, until_s: float
) -> Iterator[tuple[str, float]]:
    for view in journal.views:
        if view.service != service:
            continue
        listed = [span for span in view.spans_in_view(instance, journal.end_s) if span[0] < until_s and span[1] > at_s]
        if not any(start_s <= at_s for start_s, _ in listed):
            continue
        last_s = min(listed[-1][1], until_s)
        if _is_up_throughout(journal, view.client, at_s, last_s):
            yield view.client, last_s - at_s if last_s < until_s else NOT_NOTICED


def _relisting_times(
    journal: Journal, service: str, instance: str, at_s: float, until_s: float
) -> Iterator[tuple[str, float]]:
    for view in journal.views:
        if view.service != service:
            continue
        absent = next((span for span in view.absent.get(instance, ()) if 0.0 < span[0] <= at_s < span[1]), None)
        if absent is not None and _is_up_throughout(journal, view.client, at_s, min(absent[1], until_s)):
            yield view.client, absent[1] - at_s if absent[1] < until_s else NOT_NOTICED


def _false_decisions(journal: Journal) -> Iterator[JournalEntry]:
    """Yield the events in which a registry or health check marked a live instance as down, once per component until
    that component readmits the instance."""
    against: set[tuple[str, str]] = set()
    known = {instance for _, instance in _service_instance_pairs(journal)}
    for line in journal.registry_entries():
        key = (line.component, line.subject)
        if line.event in IN:
            against.discard(key)
        elif line.event in OUT and not line.is_lock_event and line.subject in known and key not in against:
            against.add(key)
            if journal.history(line.subject).is_live(line.time_s):
                yield line


def _service_instance_pairs(journal: Journal) -> list[tuple[str, str]]:
    return [(service, instance) for service, instances in journal.instances.items() for instance in instances]


def _journal_entries_by_instance(journal: Journal, words: Sequence[str]) -> dict[str, list[JournalEntry]]:
    found: dict[str, list[JournalEntry]] = {}
    for line in journal.registry_entries():
        if line.event in words and not line.is_lock_event:
            found.setdefault(line.subject, []).append(line)
    return found


def _is_up_throughout(journal: Journal, client: str, from_s: float, until_s: float) -> bool:
    return not any(start_s < until_s and end_s > from_s for start_s, end_s in journal.history(client).down)
