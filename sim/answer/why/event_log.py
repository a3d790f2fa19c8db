"""Read the faults and the journal of a run as events, and link each state change to its cause."""

__lazy_modules__ = ["sim.systems.failures.impairment", "sim.systems.registries.election"]

import math
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from sim.answer.why.event_kinds import FAULT, KINDS, OF_CLIENT, OF_GROUP
from sim.engine.observed.incidents import OUT_OF_MEMORY
from sim.engine.observed.journal import VIEW, JournalEntry
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.model import Fault, Model
from sim.model.steps.origin_cache import OriginCache
from sim.model.steps.step import calls_in, walk_steps
from sim.systems.failures.impairment import Impairment
from sim.systems.registries.election import Election
from sim.systems.sharding.router import shard_maps

SEVERE = ("down", "paused", "cut", "drained", "restarted", "gracefully restarted")
"""The conditions of faults that stop or cut off their target."""
AFTERMATH_S = 2.0
"""An event can cause another this long after its own end, since the messages about it are still on their way."""


@dataclass(eq=False)
class Event:
    """One episode of a fault or rollout, or one state change. `logged` is its name in the journal."""

    time_s: float
    kind: str
    subject: str
    hosts: frozenset[str]
    """The instances that it concerns."""
    component: str = ""
    """Who logged it; for a fault, its entry in the scenario."""
    service: str = ""
    detail: str = ""
    logged: JournalEntry | None = None
    fault: Fault | None = None
    until_s: float = math.inf
    cause: Event | None = None
    is_recovery: bool = False
    """Whether it only ends its cause."""
    effects_until_s: float = math.inf
    """Until when it lasts or, if it is instantaneous, any state that it has caused."""

    @property
    def is_without_quorum(self) -> bool:
        """Whether a Raft group, and not a single server, has stopped writing.

        The log dates that back to the leader's last contact with a quorum.
        """
        return self.kind == "unwritable" and self.subject == self.component

    @property
    def ancestry(self) -> list[Event]:
        """The event, its cause, and so on back to the trigger."""
        return [self, *self.cause.ancestry] if self.cause else [self]

    @property
    def origin(self) -> Event:
        """The trigger, or the event itself if it has no cause."""
        return self.ancestry[-1]

    @property
    def is_rollout(self) -> bool:
        return self.kind == FAULT and self.fault is None


class CausalLog:
    """The events of one run, in time order.

    A fault that only slows or disturbs something may be harmless, so it causes events only if it is among `suspects`.
    """

    def __init__(self, run: Run, model: Model, outline: Outline, suspects: Collection[str] = ()) -> None:
        self.run, self.model, self.outline, self._suspects = run, model, outline, suspects
        self.members = {one.name: frozenset(at.name for at in one.all_instances) for one in model.services}
        self.owner = {name: service for service, names in self.members.items() for name in names}
        self._nodes = {at.name: at.node for service in model.services for at in service.all_instances}
        for source in model.sources:
            groups = {f"source:{source.name}", *(group.name for group in source.client_groups)}
            self.owner |= dict.fromkeys(groups, source.name)
            self.members.setdefault(source.name, frozenset(groups))
        self.auxiliaries = model.auxiliaries
        self._parts = defaultdict[str, list[str]](list)
        """The shards and the auxiliary services of each service, store or registry."""
        for shard_map in shard_maps(model):
            self._parts[shard_map.name] += shard_map.shards
        for auxiliary in self.auxiliaries.values():
            self._parts[auxiliary.owner].append(auxiliary.name)
        self.elections = {(one.store, one.service) for one in model.components if isinstance(one, Election)}
        """The store and the service of each leader election."""
        self.caches = {(cache.store or cache.client, cache.service) for cache in outline.caches}
        """The service or store that holds each cache, and the service that gets its misses."""
        self.caches.update(_origin_caches(model))
        self._caching = {holder for holder, _ in self.caches}
        self._spare_changes = defaultdict[str, list[JournalEntry]](list)
        for line in (*run.logged("off"), *run.logged("starting")):
            self._spare_changes[line.subject].append(line)
        self.events = sorted([*self._episodes(), *self._state_changes()], key=lambda event: event.time_s)
        self._link()
        for event in self.events:
            event.effects_until_s = event.until_s
            for cause in (one for one in event.ancestry[1:] if one.until_s == one.time_s):
                cause.effects_until_s = max(cause.effects_until_s, event.until_s)

    def group(self, name: str) -> frozenset[str]:
        """Return the instances of a service or store, with those of its shards and its auxiliary services."""
        return self.members.get(name, frozenset()).union(*map(self.group, self._parts.get(name, ())))

    def touches(self, event: Event, hosts: Collection[str], peers: Collection[str]) -> bool:
        """Return whether an event concerns these hosts, or the messages between them and their peers."""
        if event.fault is None or event.fault.target_kind not in ("traffic", "link"):
            return not event.hosts.isdisjoint(hosts)
        near, far = ({self._nodes.get(name, name) for name in names} for names in (hosts, peers or self._nodes))
        directions = event.fault.directions_in(self.run, event.time_s) if isinstance(event.fault, Impairment) else []
        ways = [(set(way.senders), set(way.receivers)) for way in directions]
        return not ways or any((a & near and b & far) or (a & far and b & near) for a, b in ways)

    def _episodes(self) -> Iterator[Event]:
        faults = {fault.name: fault for fault in self.model.faults}
        released = {line.detail: line.subject for line in self.run.logged("released")}
        hosts = {name: self._targets(fault) for name, fault in faults.items()}
        for name, start_s, end_s in self.run.faults:
            if fault := faults.get(name):
                if not self._is_unused_member(fault, start_s):
                    yield Event(start_s, FAULT, name, hosts[name], fault.cause, fault=fault, until_s=end_s)
            elif (instance := name.removesuffix(OUT_OF_MEMORY)) != name:
                own, service = frozenset([instance]), self.owner[instance]
                yield Event(start_s, "out_of_memory", instance, own, service=service, until_s=end_s)
            else:
                service = released.get(name, "")
                yield Event(start_s, FAULT, name, self.members.get(service, frozenset()), name, service, until_s=end_s)

    def _is_unused_member(self, fault: Fault, time_s: float) -> bool:
        """Return whether a fault is one of several in its entry, and targets a spare instance that is off."""
        if fault.target_kind != "instance" or fault.name == fault.cause:
            return False
        changes = (line for line in self._spare_changes.get(fault.target, ()) if line.time_s <= time_s)
        last = max(changes, key=lambda line: (line.time_s, line.event == "starting"), default=None)
        return last is not None and last.event == "off"

    def _targets(self, fault: Fault) -> frozenset[str]:
        nodes = {*fault.nodes, *fault._drained_nodes, *(name for kind, name in fault.takes_down if kind == "node")}
        found = {*fault.instances, *(name for kind, name in fault.takes_down if kind == "instance")}
        found |= {name for name, node in self._nodes.items() if node in nodes}
        return frozenset(found) or frozenset[str]().union(*map(self.group, fault._services))

    def _state_changes(self) -> Iterator[Event]:
        views: dict[tuple[str, str], set[str]] = {}
        initial = _empty_views_at_start(self.run.journal)
        for line in (line for line in self.run.journal if line not in initial):
            if line.event == VIEW:
                yield from self._view_changes(line, views)
            elif line.event == "elected" and self._has_internal_elections(self.owner.get(line.subject, "")):
                continue  # the winner does not lead the store
            elif line.is_lock_event and (line.component, line.key) in self.elections:
                continue  # the candidates log the same as a change of their leader
            elif _is_state_change(line):
                yield self._event(line)

    def _has_internal_elections(self, service: str) -> bool:
        return service in self.auxiliaries and self.auxiliaries[service].has_internal_elections

    def _event(self, line: JournalEntry) -> Event:
        time_s, component, kind, subject, detail = line
        named = (detail,) if kind == "objectively_down" else (subject, detail)  # its subject is only the observer
        instance = next((name for name in named if name in self._nodes), "")
        service = self.owner.get(instance) or (subject if subject in self.members else component)
        if kind == "expired" and line.is_lock_event:
            kind = "lock_expired"
        elif kind == "lost":
            kind = "leadership_lost" if component == service else "lock_lost"
        elif kind == "up" and service in self._caching:
            kind = "emptied"
        hosts = frozenset([instance]) if instance and kind not in OF_GROUP else self.group(service)
        if kind in ("rebalancing", "rebalanced"):
            hosts = hosts.union(
                *(self.members[one.name] for one in self.outline.consumers_of(f"{component}.{subject}"))
            )
        detail = self.owner.get(detail, detail) if kind in OF_CLIENT else detail
        return Event(time_s, kind, subject, hosts, component, service, detail, line)

    def _view_changes(self, line: JournalEntry, views: dict[tuple[str, str], set[str]]) -> Iterator[Event]:
        (service, members), client = line.view, self.owner.get(line.subject, line.subject)
        if service not in self.outline.instances:
            return
        before = views.get((line.subject, service), {one.name for one in self.outline.service(service).instances})
        views[line.subject, service] = set(members)
        for name in sorted(before.symmetric_difference(members)) if line.time_s > 0.0 else ():
            kind = "dropped" if name in before else "listed"
            yield Event(line.time_s, kind, name, frozenset([name]), line.subject, service, client, line)

    def _can_cause(self, fault: Fault | None, event: Event) -> bool:
        if fault is None:
            return True
        if event.kind in ("down", "paused", "stopping", "eviction"):
            return fault.target_kind not in ("traffic", "link") and fault.condition.startswith(SEVERE)
        return fault.cause in self._suspects or (fault.condition.startswith(SEVERE) and event.kind != "out_of_memory")

    def _link(self) -> None:
        active = defaultdict[str, dict[tuple[str, ...], Event]](dict)
        for event in self.events:
            key: tuple[str, ...] = (event.service,) if event.kind in OF_GROUP else (event.subject,)
            key += (event.component, event.detail) if event.kind in OF_CLIENT else ()
            if kind := KINDS.get(event.kind):
                peers = self.group(self.owner.get(event.detail, event.detail)) or self.group(event.component)
                possible = (
                    other
                    for name in kind.causes.split()
                    for other in active[name].values()
                    if event.time_s <= other.until_s + AFTERMATH_S and self.touches(other, event.hosts, peers)
                    if self._can_cause(other.fault, event)
                )
                event.cause = max(possible, key=lambda other: (other.time_s, other.kind != FAULT), default=None)
                for ended in filter(None, (active[name].get(key) for name in kind.ends.split())):
                    if ended.until_s > event.time_s:
                        ended.until_s, event.cause = event.time_s, event.cause or ended
                if event.kind == "listed" and event.cause is None:
                    _link_replacement(event, active["dropped"].values())
                event.is_recovery = bool(kind.ends) and not (kind.causes or kind.is_state)
                event.until_s = event.until_s if kind.is_state else event.time_s
            if (earlier := active[event.kind].get(key)) and event.kind != FAULT:
                earlier.until_s = min(earlier.until_s, event.time_s)
            active[event.kind][key] = event


def _empty_views_at_start(journal: Sequence[JournalEntry]) -> set[JournalEntry]:
    """Return the empty views with which restarted clients begin, if their registry fills them at once."""
    starts = {(line.subject, line.time_s) for line in journal if line.event == "up"}
    empty: dict[tuple[str, str], JournalEntry] = {}
    found = set()
    for line in (line for line in journal if line.event == VIEW):
        service, members = line.view
        if (first := empty.pop((line.subject, service), None)) and line.time_s <= first.time_s + AFTERMATH_S:
            found.add(first)
        if not members and (line.subject, line.time_s) in starts:
            empty[line.subject, service] = line
    return found


def _is_state_change(line: JournalEntry) -> bool:
    if line.time_s <= 0.0:  # the others only set up the healthy state
        return line.event == "preserving"
    return (line.event in KINDS or line.event == "lost") and (line.event, line.detail) != ("lost_writes", "0")


def _link_replacement(listed: Event, dropped: Collection[Event]) -> None:
    """Let a client's new instance end its lack of an earlier one, as when it finds a new primary."""
    own = (one for one in dropped if (one.component, one.service) == (listed.component, listed.service))
    if missing := next((one for one in own if one.until_s > listed.time_s), None):
        listed.kind, listed.cause, missing.until_s = "replaced", missing, listed.time_s


def _origin_caches(model: Model) -> Iterator[tuple[str, str]]:
    """Yield each service that answers a share of its requests itself and starts empty, with its origin."""
    for service in model.services:
        for step in walk_steps(service.steps):
            if isinstance(step, OriginCache):
                yield from ((service.name, call.service) for call in calls_in([step]))
