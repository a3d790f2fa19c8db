"""Follow the events that some requests met back to their trigger."""

__lazy_modules__ = ["sim.answer.causes.link"]

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sim.answer.causes.link import Link
from sim.answer.why.event_kinds import FAULT, OF_CACHES, OF_CLIENT, OF_DATA, OF_ROUTING
from sim.answer.why.event_log import AFTERMATH_S, CausalLog, Event
from sim.answer.why.event_text import EventText
from sim.engine.observed.amplifiers import downstream_services
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.lock import Lock
from sim.model.steps.step import walk_steps
from sim.scenario.resolution.discovery import declared_registries
from sim.scenario.sections.document import ScenarioForm

MOST_LINES, MOST_TRIGGERS = 14, 3
RECENT_S = 10.0


@dataclass
class EventSelection:
    """Selects the events of one run that form a causal chain."""

    log: CausalLog
    form: ScenarioForm

    def of_requests(
        self,
        paths: Collection[Sequence[str]],
        spans_s: Sequence[tuple[float, float]],
        triggers: Collection[str],
        *,
        is_unreachable: bool,
        instance: str = "",
    ) -> list[Link]:
        """Return the chain of the requests that ended at the end of these paths, and were in flight in these spans.

        A fault is on it if it is one of `triggers`. If their service `is_unreachable`, so is any that struck it.
        If they all failed at one `instance` that a fault struck, faults of its peers alone are not.
        """
        places, callers = {path[-1] for path in paths}, {path[-2] for path in paths}
        last_s = max(end_s for _, end_s in spans_s)
        scope = places | self._dependencies(places, is_unreachable=is_unreachable)
        own = [
            event
            for event in self.log.events
            if event.service in scope
            and event.kind not in (*OF_DATA, *OF_CACHES, FAULT, "off")
            and not (is_unreachable and event.kind == "emptied")
            if event.kind not in OF_CLIENT or event.detail in callers | places
            if event.service in places or event.kind not in OF_CLIENT
        ]
        hosts, peers = (set().union(*map(self.log.group, names)) for names in (places, callers))
        reached = {event.origin for event in own}
        met = {event.origin for event in own if event.service in places and _overlap(event, spans_s) >= 0.3}
        faults = [one for one in self.log.events if one.kind == FAULT and one.time_s <= spans_s[len(spans_s) // 2][1]]
        faults += [one for one in self.log.events if one.kind == FAULT and _overlap(one, spans_s)]
        direct = [one for one in faults if one in reached or self.log.touches(one, hosts, peers)]
        chosen = [one for one in direct if self._entry(one) in triggers or (is_unreachable and one in met)]
        if is_unreachable and met.intersection(chosen):  # an earlier fault that is over has no part in it
            chosen = [one for one in chosen if one in met or _overlap(one, spans_s)]
        if is_unreachable and any(instance in one.hosts for one in met.intersection(chosen)):
            chosen = [one for one in chosen if instance in one.hosts or not self._strikes_only_peers(one, instance)]
        if not (is_unreachable and any(self._entry(one) in triggers for one in chosen)):
            indirect = [one for one in faults if self._entry(one) in triggers]
            near = set().union(*map(self.log.group, self._surroundings(paths)))
            chosen += [one for one in indirect if not chosen or self.log.touches(one, near, near)]
        roots = self._one_episode_each(chosen, spans_s)
        first_s = min((root.time_s for root in roots), default=0.0)
        spontaneous = {
            event
            for event in own
            if event.service in places and not (event.cause or event.is_recovery)
            if first_s <= event.time_s <= last_s and event.effects_until_s + AFTERMATH_S >= spans_s[0][0]
        }
        slack_s = max(0.2 * (last_s - spans_s[0][0]), 2 * AFTERMATH_S)  # only a sample of the requests is traced
        origins = spontaneous | set(roots)
        shown = [event for event in own if event.origin in origins and event.time_s <= last_s + slack_s]
        shown += self._routing_states(paths, spans_s)
        shown += [] if is_unreachable else self._evictions(paths, first_s, spans_s[len(spans_s) // 2][1])
        return self._links([*roots, *shown], last_s + slack_s)

    def _strikes_only_peers(self, fault: Event, instance: str) -> bool:
        """Return whether a fault struck other instances of a service, and had no further effect on that service.

        The loss of a replica can prevent a failover, so this holds for no store.
        """
        service = self.log.owner[instance]
        effects = (one for one in self.log.events if one.origin is fault and one.service == service)
        is_local = all(_is_instant(one) for one in effects)
        return service in self.form.services and is_local and not fault.hosts.isdisjoint(self.log.members[service])

    def _routing_states(self, paths: Collection[Sequence[str]], spans_s: Sequence[tuple[float, float]]) -> list[Event]:
        """Return the states of the registries, balancers and lock stores at the end of some paths, in these spans."""
        places, callers = {path[-1] for path in paths}, {path[-2] for path in paths}
        steps = (step for one in self.log.model.services if one.name in places for step in walk_steps(one.steps))
        scope = places | self._dependencies(places, is_unreachable=True)
        scope |= {step.store for step in steps if isinstance(step, Lock)}
        scope |= {store for store, service in self.log.elections if service in places}
        return [
            event
            for event in self.log.events
            if event.kind in OF_ROUTING and event.service in scope and _overlap(event, spans_s)
            if event.kind not in OF_CLIENT or event.detail in callers
            # The end of these is not logged, so one from an earlier incident would seem to last.
            if event.kind not in ("ejected", "panic") or event.time_s >= spans_s[0][0] - RECENT_S
        ]

    def of_data(self, kind: str) -> list[Link]:
        """Return the chain of the first event of a kind, such as `lost_writes`, and the faults in effect there."""
        example = next((event for event in self.log.events if event.kind == kind), None)
        if example is None:
            return []
        # An old primary loses its writes only when it rejoins, which can be long after its successor's promotion.
        earlier = [one for one in self.log.events if one.time_s <= example.time_s and one.service == example.service]
        promotions = [one for one in earlier if one.kind == "promoted" and kind == "lost_writes"][-1:]
        trigger = (promotions[0] if promotions and not example.cause else example).origin
        faults = (one for one in self.log.events if one.kind == FAULT)
        before = [one for one in faults if trigger.kind == FAULT and one.time_s <= trigger.time_s <= one.until_s]
        near = [one for one in before if self.log.touches(one, example.hosts, example.hosts)]
        near += [one for one in promotions if one.time_s == example.time_s or not example.cause]
        return self._links([*near, example], example.time_s)

    def _evictions(self, paths: Collection[Sequence[str]], from_s: float, to_s: float) -> list[Event]:
        """Return the evictions that began in a period, in the caches whose misses can have harmed some requests.

        These are the caches in front of the requests' service, and the stores that the user's code reads on their way.
        """
        log, places = self.log, {path[-1] for path in paths}
        evictions = [one for one in log.events if one.kind in OF_CACHES and from_s <= one.time_s <= to_s]
        if not evictions:
            return []
        caches = [one for one in log.outline.caches if places & downstream_services(log.run, one.service)]
        services = (one for one in log.model.services if any(one.name in path[1:] for path in paths))
        coded = {one.name for one in services if any(isinstance(step, Behaviour) for step in walk_steps(one.steps))}
        calls = (scope.call for scope in log.run.scopes if scope.kind == "call" and scope.total.offered)
        stores = {one.store for one in caches} | {one.to.service for one in calls if one.caller.client in coded}
        local = {(one.client, one.service) for one in caches if not one.store}
        return [
            one
            for one in evictions
            if (one.service in stores if one.kind == "memory_full" else (one.service, one.detail) in local)
        ]

    def _entry(self, fault: Event) -> str:
        return fault.component if fault.component in (*self.form.failures, *self.form.rollouts) else "chaos"

    def _dependencies(self, places: set[str], *, is_unreachable: bool) -> set[str]:
        """Return the services whose state decides what happens to calls to some places."""
        found = {one.name for one in declared_registries(self.form) if is_unreachable and places & set(one.services)}
        found |= {
            one.broker for service in self.log.model.services if service.name in places for one in service.consumes
        }
        for holder, backend in () if is_unreachable else self.log.caches:
            if places & downstream_services(self.log.run, backend):
                found.add(holder)
        auxiliaries = self.log.auxiliaries.values()
        return found | {one.name for one in auxiliaries if one.explains_outages and one.owner in places}

    def _surroundings(self, paths: Collection[Sequence[str]]) -> set[str]:
        """Return the services on some paths, those that their ends call or depend on, and all registries."""
        places = {path[-1] for path in paths}
        found = {name for path in paths for name in path} | self._dependencies(places, is_unreachable=False)
        found |= {one.name for one in declared_registries(self.form)}
        return found.union(*(downstream_services(self.log.run, place) for place in places))

    def _one_episode_each(self, faults: Sequence[Event], spans_s: Sequence[tuple[float, float]]) -> list[Event]:
        """Return the episode of each fault that most requests met, with the other targets that it struck at once."""
        ranked = sorted(
            dict.fromkeys(faults), key=lambda one: (-_overlap(one, spans_s), abs(one.time_s - spans_s[0][0]))
        )
        best: dict[str, float] = {}
        for fault in ranked:
            best.setdefault(fault.component, fault.time_s)
        return [one for one in ranked if (one.component, one.time_s) in list(best.items())[:MOST_TRIGGERS]]

    def _links(self, events: Sequence[Event], until_s: float) -> list[Link]:
        """Return a line for the first wave of each kind of event at each service, and for the end of the recovery."""
        wanted = {ancestor for event in events for ancestor in event.ancestry}
        waves: dict[tuple[str, str], list[Event]] = {}
        told: set[tuple[tuple[str, str], str, str]] = set()
        for event in (event for event in self.log.events if event in wanted):
            key = (event.kind, event.component if event.kind == FAULT else "" if _is_instant(event) else event.service)
            wave, identity = waves.setdefault(key, []), (key, event.subject, event.component)
            if identity not in told and (not wave or _continues(event, wave[0])):
                wave.append(event)
                told.add(identity)
        changes = [wave for wave in waves.values() if not wave[0].is_recovery and not is_implied(wave)]
        first = {event for wave in waves.values() for event in wave}
        recoveries = [wave for wave in waves.values() if wave[0].is_recovery and wave[0].cause in first]
        shown = [*changes[: MOST_LINES - 2], *recoveries[-1:]]
        links = [EventText(self.log, self.form).link(wave) for wave in shown]
        for fault in (wave[0] for wave in changes if wave[0].kind == FAULT):
            is_told = any(wave[0].time_s == fault.until_s and wave[0].origin is fault for wave in shown)
            if fault.until_s <= min(until_s, self.log.run.end_s) and not is_told:
                links.append(
                    Link(f"“{fault.component}” ends", fault.until_s, "fault_ended", fault.subject, is_recovery=True)
                )
        return sorted(links, key=lambda link: (link.time_s or 0.0, link.event == "lost_writes"))  # after the promotion


def _continues(event: Event, first: Event) -> bool:
    """Return whether an event belongs to the wave that began with `first`. A rollout's steps are one wave."""
    is_alike = event.kind not in OF_CLIENT or event.detail == first.detail
    is_together = event.time_s < first.effects_until_s or event.time_s == first.time_s
    return is_alike and (is_together or (event.origin.is_rollout and event.origin is first.origin))


def _overlap(event: Event, spans_s: Sequence[tuple[float, float]]) -> float:
    """Return the share of the requests that were in flight while an event was in effect."""
    return sum(start_s <= event.until_s and event.time_s <= end_s for start_s, end_s in spans_s) / len(spans_s)


def _is_instant(event: Event) -> bool:
    """Return whether an event is the immediate effect of its cause on an instance, or the end of that."""
    event = event.cause if event.is_recovery and event.cause else event
    return event.kind in ("down", "paused") and event.cause is not None and event.cause.time_s == event.time_s


def is_implied(wave: Sequence[Event]) -> bool:
    """Return whether the line of their cause says it all, as `api-1 crashes` does for `api-1 goes down`."""
    cause = wave[0].cause
    if (
        cause is None
        or cause.time_s != wave[0].time_s
        or wave[0].kind not in ("down", "paused", "stopping", "unwritable")
    ):
        return False
    return cause.kind != FAULT or (cause.fault is not None and cause.fault.target_kind in ("instance", "service"))
