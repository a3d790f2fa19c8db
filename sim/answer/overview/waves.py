"""The events of one run as lines. A wave has the events of one kind and origin, from the first to the last."""

__lazy_modules__ = ["sim.answer.overview.server_lists"]

import math
from bisect import bisect_left
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from sim.answer.overview.server_lists import RUNNING, ServerLists
from sim.answer.why.event_kinds import FAULT, KINDS, OF_CLIENT, OF_GROUP, OF_MEMBER
from sim.answer.why.event_log import AFTERMATH_S, CausalLog, Event
from sim.answer.why.event_selection import is_implied
from sim.answer.why.event_text import EventText
from sim.core.names import Endpoint, FlowName
from sim.core.words import agree_with_one, listed, truncate_names
from sim.engine.observed.journal import AUTOSCALER, DESIRED
from sim.scenario.analysis.timers import Timer

VIEW_VERBS = {"dropped": ("drops", "drop"), "replaced": ("begins to call", "begin to call")}
"""The changes of a caller's list of servers that get a line, in the singular and the plural."""
SCALING_VERBS = {"starting": "starts", "stopping": "stops"}
REMOVALS = ("deregistered", "dropped")
UNTIL, AGAIN, OFTEN = ", until {}", "; again at {}", "; several more times until {}"
ENDINGS = dict.fromkeys((FAULT, "breaker_open", "unwritable", "preserving", "rebalancing", "pending"), UNTIL) | {
    "starting": "; up by {}",
    "dropped": "; listed again by {}",
}
"""For the states whose end is logged, how the line that begins them says so. The end gets no line of its own."""
DEAD = ("down", "paused")
SAME_TIME_S = 0.05
CLOSE_S, CLOSE_SHARE = 2.0, 0.2
"""Callers share a line if their times differ by less than this, or than this share of the time since the fault."""
SHORTEST_PAUSE_S, MOST_INCIDENTS = 10.0, 3
MOST_NAMED = 3


class Wave(NamedTuple):
    """One line. `ending` is a template for the time `until_s`, or empty."""

    text: str
    first_s: float
    last_s: float
    ending: str = ""
    until_s: float = math.inf
    timers: tuple[Timer, ...] = ()


@dataclass
class Waves:
    """The lines for one run."""

    log: CausalLog
    words: EventText

    def __iter__(self) -> Iterator[Wave]:
        by_key: dict[Hashable, list[Event]] = {}
        for event in self._events:
            by_key.setdefault(self._key(event), []).append(event)
        groups = [part for events in by_key.values() for part in _separate_incidents(events)]
        changes_of_views = [events for events in groups if events[0].kind in VIEW_VERBS]
        for events in groups:
            if events[0].kind not in VIEW_VERBS and not is_implied(events):
                wave = self._wave(self._text(_first_occurrences(events)), events)
                yield self._dated_at_fault(wave, events[0].subject) if events[0].is_without_quorum else wave
        for by_client in _merged(_merged([[events] for events in changes_of_views], _clients), _subjects):
            yield self._view_wave(by_client)
        yield from (self._late_calls_wave(*late) for late in self._late_first_calls.values())
        yield from self._stale_lists()
        yield from self._queue_totals()

    @cached_property
    def _lists(self) -> ServerLists:
        return ServerLists(self.log)

    # Events

    @cached_property
    def _episodes(self) -> set[Event]:
        """The faults that get lines: the first episode on each target, or of a random fault only the very first."""
        random = {fault.cause for fault in self.log.outline.faults if fault.at_random}
        first_s: dict[str, float] = {}
        found = set()
        for event in self.log.events:
            if event.kind == FAULT and event.until_s >= self.log.run.warmup_s:
                series = event.component if event.component in random else event.subject
                if first_s.setdefault(series, event.time_s) == event.time_s:
                    found.add(event)
        return found

    @cached_property
    def _events(self) -> list[Event]:
        return [event for event in self.log.events if event.time_s <= self.log.run.end_s and self._is_shown(event)]

    def _is_shown(self, event: Event) -> bool:
        origin = event.origin
        if origin.kind == FAULT and origin not in self._episodes:
            return False
        if event.kind == "replaced" and origin.is_rollout:
            return False  # a rollout replaces every instance
        if origin is not event and self._is_scaling(origin) and origin.kind == "stopping" and event.kind in REMOVALS:
            return False  # the autoscaler's line implies it
        if event.kind == "replaced" and event.service in self._scaled_at_s:
            return False  # an added instance takes no other's place
        if event.kind in VIEW_VERBS:
            host, time_s = event.component, event.time_s
            return self._lists.state(host, time_s) in RUNNING and not self._lists.has_just_started(host, time_s)
        is_over_early = event.effects_until_s < self.log.run.warmup_s
        is_of_auxiliary = event.kind in DEAD and event.cause is not None and event.service in self.log.auxiliaries
        return not (event.is_recovery or event.kind == "off" or is_over_early or is_of_auxiliary)

    @cached_property
    def _scaled_at_s(self) -> dict[str, set[float]]:
        """The times at which the autoscaler of each service changed the instances that it asks for."""
        found: dict[str, set[float]] = {}
        for line in self.log.run.logged(DESIRED, AUTOSCALER):
            found.setdefault(line.subject, set()).add(line.time_s)
        return found

    def _is_scaling(self, event: Event) -> bool:
        """Return whether an autoscaler started or stopped an instance. It can stop one long after it has decided to."""
        times_s = self._scaled_at_s.get(event.service, set())
        if event.kind == "stopping":
            return bool(times_s) and event.cause is None
        return event.kind == "starting" and event.time_s in times_s

    def _text(self, events: Sequence[Event]) -> str:
        if not self._is_scaling(events[0]):
            return self.words.text(events)
        return f"the autoscaler {SCALING_VERBS[events[0].kind]} {self.words.names(event.subject for event in events)}"

    def _key(self, event: Event) -> Hashable:
        """Return what the events of a wave share: their kind, the fault behind them, and all that their line names."""
        origin = event.origin
        entry = origin.component if origin.kind == FAULT else ""
        if event.kind == FAULT:
            return FAULT, entry
        if self._is_scaling(event):
            return AUTOSCALER, event.kind, event.service
        text = KINDS[event.kind].text
        named = [getattr(event, name) for name in ("service", "component", "detail") if f"{{{name}}}" in text]
        named = [] if event.kind in OF_MEMBER else named
        service = event.service if event.kind in OF_CLIENT | OF_GROUP | OF_MEMBER else ""
        return event.kind, entry, service, self.words.timers([event])[:1], is_implied([event]), *named

    def _wave(self, text: str, events: Sequence[Event]) -> Wave:
        firsts = _first_occurrences(events)
        wave = Wave(text, firsts[0].time_s, firsts[-1].time_s, timers=self._timers(firsts))
        if repeats_s := _repeats_s(events):
            if repeats_s[-1] <= wave.last_s:  # the range of the line includes them
                return wave
            is_once = repeats_s[-1] - repeats_s[0] <= CLOSE_S
            return wave._replace(ending=AGAIN if is_once else OFTEN, until_s=repeats_s[-1])
        until_s = max(event.until_s for event in events)
        lasts = _first_occurrences(events[::-1])
        has_ended = wave.last_s < until_s < self.log.run.end_s and all(map(self._has_ended, lasts))
        return wave._replace(ending=ENDINGS.get(events[0].kind, ""), until_s=until_s) if has_ended else wave

    def _dated_at_fault(self, wave: Wave, group: str) -> Wave:
        """Move the loss of a quorum from the leader's last contact to the fault that followed it."""
        starts_s = (start_s for _, start_s, _ in self.log.run.faults if 0.0 <= start_s - wave.first_s < AFTERMATH_S)
        if (time_s := min(starts_s, default=None)) is None:
            return wave
        return wave._replace(text=f"{group} has no leader with a quorum, so writes stop", first_s=time_s, last_s=time_s)

    def _timers(self, events: Sequence[Event]) -> tuple[Timer, ...]:
        """Return the timers of some events. A new instance has those of the check that found it ready."""
        if events[0].kind != "starting":
            return self.words.timers(events)
        return () if events[0].origin in self._late_first_calls else self._readiness_timers(events)

    def _readiness_timers(self, events: Sequence[Event]) -> tuple[Timer, ...]:
        new = {event.subject for event in events}
        checks = (one for one in self.log.events if one.kind == "healthy" and one.subject in new)
        return tuple(dict.fromkeys(timer for check in checks for timer in self._check_timers(check)))

    def _check_timers(self, check: Event) -> Iterator[Timer]:
        """Yield the timers of a health check. Those that a registry has for all its services say whose they are."""
        registry = self.words.all_timers.systems.get(check.component)
        owner = "readiness probe" if registry and registry.kind == "kubernetes" else check.component
        for timer in self.words.timers([check]):
            yield timer if "." in timer.key else timer._replace(key=f"{owner}'s {timer.key}")

    def _has_ended(self, event: Event) -> bool:
        """Return whether a state was undone. A dropped instance may also have been replaced by another."""
        return event.kind != "dropped" or self._lists.lists(event.component, event.subject, event.until_s)

    def _queue_totals(self) -> Iterator[Wave]:
        """Yield a line for each queue that has given messages up, or delivered them again after a time limit."""
        for scope in (scope for scope in self.log.run.scopes if scope.kind == "flow"):
            queue, again = Endpoint.parse(FlowName.parse(scope.name).origin), round(scope.work.get("redelivered", 0))
            timers, given_up = (
                self.words.all_timers.of(queue.service),
                scope.unsuccessful_count - scope.cohort.unfinished,
            )
            limit, timeout = (
                timers.get(f"queues.{queue.name}.{key}") for key in ("delivery_limit", "visibility_timeout")
            )
            if limit and limit.value and given_up and again >= given_up * float(limit.value):
                yield _total_wave(f"{queue} has given up {given_up:,} messages", limit)
            if timeout and again:
                yield _total_wave(f"{queue} has delivered {again:,} messages again", timeout)

    # Lists of servers

    def _view_wave(self, groups: Sequence[Sequence[Event]]) -> Wave:
        events = sorted((event for group in groups for event in group), key=lambda event: event.time_s)
        by_client: dict[str, list[Event]] = {}
        for event in _first_occurrences(events):
            by_client.setdefault(event.detail, []).append(event)
        callers = [self._changing_hosts(client, own) for client, own in by_client.items()]
        text = _sentence(callers, VIEW_VERBS[events[0].kind], self.words.names(event.subject for event in events))
        return self._wave(text, events)

    def _changing_hosts(self, client: str, events: Sequence[Event]) -> Hosts:
        """Return which hosts of a client changed their lists. Hosts whose lists were already so do not count."""
        counts, is_spread = set(), False
        for instance in dict.fromkeys(event.subject for event in events):
            own = [event for event in events if event.subject == instance]
            changed, time_s = {event.component for event in own}, own[-1].time_s
            others = (host for host in self._lists.running_hosts(client, time_s) if host not in changed)
            behind = sum(self._lists.lists(host, instance, time_s) for host in others if own[0].kind == "dropped")
            counts.add((len(changed), len(changed) + behind))
            is_spread |= time_s - own[0].time_s > SAME_TIME_S
        return self._hosts(client, counts, is_spread=is_spread)

    def _hosts(self, client: str, counts: set[tuple[int, int]], *, is_spread: bool = False) -> Hosts:
        """Name some hosts of a client. `counts` has their number and that of all, for each instance in question."""
        is_all = all(some == total for some, total in counts)
        if self._lists.is_traffic(client):
            return Hosts(f"{'the' if is_all else 'some'} clients of {client}", is_plural=True)
        if is_all:
            return Hosts(f"the instances of {client}", is_plural=True) if is_spread else Hosts(client, is_plural=False)
        if len(counts) > 1:
            return Hosts(f"some instances of {client}", is_plural=True)
        ((some, total),) = counts
        return Hosts(f"{some} of {total} instances of {client}", is_plural=some > 1)

    @cached_property
    def _late_first_calls(self) -> dict[Event, tuple[float, list[Event]]]:
        """For each rollout, the first time at which it stopped an instance while callers did not yet list a new one
        that was up, and the events in which they did."""
        up_s = {event.subject: event.until_s for event in self.log.events if event.kind == "starting"}
        stops_s: dict[Event, list[float]] = {}
        for stop in (one for one in self._events if one.kind == "stopping" and one.origin.is_rollout):
            stops_s.setdefault(stop.origin, []).append(stop.time_s)
        late: dict[Event, dict[float, list[Event]]] = {}
        for call in _first_occurrences([one for one in self.log.events if one.kind == "replaced"]):
            own_s = stops_s.get(call.origin, [])
            following = bisect_left(own_s, up_s.get(call.subject, math.inf))
            if following < len(own_s) and own_s[following] < call.time_s - CLOSE_S:
                late.setdefault(call.origin, {}).setdefault(own_s[following], []).append(call)
        return {rollout: (min(by_stop), by_stop[min(by_stop)]) for rollout, by_stop in late.items()}

    def _late_calls_wave(self, stop_s: float, first_calls: Sequence[Event]) -> Wave:
        new = self.words.names(event.subject for event in first_calls)
        text = f"the rollout goes on while some callers do not yet list {new}"
        return Wave(text, stop_s, stop_s, UNTIL, first_calls[-1].time_s, self._readiness_timers(first_calls))

    def _stale_lists(self) -> Iterator[Wave]:
        """Yield a line for the callers that still list a dead instance at the end."""
        end_s, dead = self.log.run.end_s, dict[str, list[Event]]()
        for event in self._events:
            if event.kind in DEAD and event.until_s >= end_s and self._lists.state(event.subject, end_s) in DEAD:
                dead.setdefault(event.service, []).append(event)
        for service, events in dead.items():
            yield from self._stale_lists_of(service, events)

    def _stale_lists_of(self, service: str, dead: Sequence[Event]) -> Iterator[Wave]:
        end_s, alike = self.log.run.end_s, dict[tuple[Event, ...], list[Hosts]]()
        for client in self._lists.clients_of(service):
            hosts = [host for host in self._lists.running_hosts(client, end_s) if self._has_list(host, service)]
            counts = {event: sum(self._lists.lists(host, event.subject, end_s) for host in hosts) for event in dead}
            if stale := tuple(event for event in dead if counts[event]):
                alike.setdefault(stale, []).append(self._hosts(client, {(counts[one], len(hosts)) for one in stale}))
        for stale, callers in alike.items():
            text = _sentence(callers, ("still lists", "still list"), self.words.names(event.subject for event in stale))
            state = "down" if any(event.kind == "down" for event in stale) else "paused"
            yield Wave(f"{text}, which {'are' if len(stale) > 1 else 'is'} {state}", math.inf, math.inf)

    def _has_list(self, host: str, service: str) -> bool:
        """Return whether a host calls from a list. Stores find their leaders and consumers in their own ways."""
        client, services = self.log.owner[host], self.words.form.services
        is_plain_call = service in services and (client in services or self._lists.is_traffic(client))
        return is_plain_call or self._lists.has_view(host, service)


class Hosts(NamedTuple):
    """The subject of a sentence: `proxy`, or `2 of 3 instances of proxy`."""

    text: str
    is_plural: bool


def _total_wave(text: str, timer: Timer) -> Wave:
    return Wave(agree_with_one(text), math.inf, math.inf, timers=(timer._replace(key=timer.name),))


def _sentence(callers: Sequence[Hosts], verbs: tuple[str, str], instances: str) -> str:
    singular, plural = verbs
    verb = plural if len(callers) > 1 or callers[0].is_plural else singular
    names = [one.text for one in callers]
    prefix = "the clients of "
    if all(name.startswith(prefix) for name in names):
        names[1:] = [name.removeprefix(prefix) for name in names[1:]]
    return f"{listed(truncate_names(names, MOST_NAMED, least_hidden=2))} {verb} {instances}"


def _identity(event: Event) -> Hashable:
    """Return what an event shares with its repetitions."""
    return event.subject, event.component, event.detail if event.kind in OF_MEMBER else ""


def _first_occurrences(events: Sequence[Event]) -> list[Event]:
    firsts: dict[Hashable, Event] = {}
    for event in events:
        firsts.setdefault(_identity(event), event)
    return list(firsts.values())


def _separate_incidents(events: Sequence[Event]) -> list[Sequence[Event]]:
    """Divide a group where a long pause precedes the first event about another instance.

    Many such pauses are the steps of one process, as in a rolling restart.
    """
    pause_s = max(SHORTEST_PAUSE_S, events[0].time_s - events[0].origin.time_s)
    parts: list[list[Event]] = []
    part_of: dict[str, list[Event]] = {}
    previous_s = -math.inf
    for event in events:
        if event.subject not in part_of:
            parts += [[]] if event.time_s > previous_s + pause_s else []
            part_of[event.subject], previous_s = parts[-1], event.time_s
        part_of[event.subject].append(event)
    return list(parts) if len(parts) <= MOST_INCIDENTS else [events]


def _repeats_s(events: Sequence[Event]) -> list[float]:
    """Return the times at which an event occurred again. A state that begins as soon as it ends has only lasted."""
    ends_s: dict[Hashable, float] = {}
    found = []
    for event in events:
        if event.time_s > ends_s.get(_identity(event), math.inf) + (CLOSE_S if event.kind in VIEW_VERBS else 0.0):
            found.append(event.time_s)
        ends_s[_identity(event)] = event.until_s
    return found


Groups = list[Sequence[Event]]
"""The groups of events that share a line."""


def _clients(groups: Groups) -> Hashable:
    return frozenset(group[0].detail for group in groups)


def _subjects(groups: Groups) -> Hashable:
    return frozenset(event.subject for group in groups for event in group)


def _merged(lines: Sequence[Groups], shared: Callable[[Groups], Hashable]) -> list[Groups]:
    """Merge the lines of one kind that have the same `shared` part and about the same times."""
    found: list[Groups] = []
    for groups in lines:
        alike = (one for one in found if shared(one) == shared(groups) and _are_close(one[0], groups[0]))
        if (other := next(alike, None)) is None:
            found.append(list(groups))
        else:
            other += groups
    return found


def _are_close(one: Sequence[Event], other: Sequence[Event]) -> bool:
    tolerance_s = max(CLOSE_S, CLOSE_SHARE * (one[0].time_s - one[0].origin.time_s))
    gaps_s = (abs(one[end].time_s - other[end].time_s) for end in (0, -1))
    return one[0].kind == other[0].kind and max(gaps_s) <= tolerance_s
