"""Choose the events that explain a violation, by working backwards from it.

Nothing records which values a step has read. So each field of each instance counts as a possible cause: first its last
change with the messages that led to it, then the change before, until the diagram is full. Heartbeats change nothing
and drop out, and a busy counter cannot displace a field that has changed only once. Events are given by their position.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator

from sim.engine.control.log_entries import Event
from sim.engine.observed.journal import TRUTH, VIEW
from sim.engine.observed.workloads import LIVE, CheckOutcome
from sim.engine.processes.network import Invocation, Reply
from sim.experiment.replays.events import AFTERMATH_S, EventLog, shown_until_s

MOST_EVENTS, MOST_LANES, MOST_FAULTS = 64, 9, 12
MOST_REPEATS, LONGEST_CHAIN = 6, 3
Ranked = Iterator[tuple[float, int]]
"""Events with their distance from the violation: roughly the number of similar events in between."""


def is_client(place: str) -> bool:
    return "." in place or "@" in place


class CausalSelection:
    def __init__(self, log: EventLog, violation: CheckOutcome) -> None:
        self._log, self._violation, self._until_s = log, violation, shown_until_s(violation)
        self._events = {at: one for at, one in enumerate(log.events) if one.time_s <= self._until_s}
        self._messages = {at: one for at, one in self._events.items() if isinstance(one.content, Invocation | Reply)}
        self.notes: dict[int, str] = {}
        """Remarks on single events. `positions` may add to them, and to `omissions`."""
        self.omissions = ""
        self._faults = {at: one for at, one in self._events.items() if one.kind == "fault"}
        self._states = dict(self._informative_states())
        self._replies = {
            log.causes[at]: at
            for at, one in self._messages.items()
            if isinstance(one.content, Reply) and at in log.causes
        }
        self._failed = {at: fate.failed_s for at, fate in log.fates.items() if fate.failed_s is not None}
        self._triggers = self._find_triggers()
        self._effects = defaultdict[int, list[int]](list)
        for at in self._states:
            for trigger in self._causes(at):
                self._effects[trigger].append(at)
        self.operations = {(one.session, one.called_s) for one in violation.witnesses}
        """The origins of the operations that are known to matter."""
        if log.is_shrunk:
            self.operations |= {(one.place, one.time_s) for one in self._messages.values() if "." in one.place}
        self._requests = [at for at, one in self._messages.items() if (one.place, one.time_s) in self.operations]

    def positions(self) -> list[int]:
        shown = self._required()
        most_events = self._most_events(len(shown))
        ranked = [*self._state_changes(), *self._operation_messages(), *self._background_messages()]
        for distance, at in sorted(ranked, key=lambda pair: (pair[0], -pair[1])):
            if distance >= MOST_REPEATS or len(shown) >= most_events:
                break
            more = shown | self._with_context(at)
            if self._count_lanes(more) <= max(MOST_LANES, self._count_lanes(shown)):
                shown = more
        return sorted([*shown, *list(self._faults)[-MOST_FAULTS:]])

    def _most_events(self, required: int) -> int:
        return MOST_EVENTS

    def _count_lanes(self, positions: Iterable[int]) -> int:
        places = {place for at in positions for place in (self._events[at].place, self._events[at].to) if place}
        return sum(not is_client(place) for place in places)

    def _informative_states(self) -> Iterator[tuple[int, Event]]:
        """Leave out the control plane's lists of servers, its statistics in JSON, and what a fault already says."""
        fault_times_s = {time_s for fault in self._faults.values() for time_s in (fault.time_s, fault.end_s)}
        for at, event in self._events.items():
            is_redundant = event.topic in (VIEW, "views") or (event.topic == TRUTH and event.time_s in fault_times_s)
            if event.kind == "state" and not is_redundant and not (event.topic and '{"' in event.text):
                yield at, event

    def _find_triggers(self) -> dict[tuple[str | None, float | None], list[int]]:
        """Return the messages that arrived, or whose call failed, at each place and time."""
        triggers = defaultdict[tuple[str | None, float | None], list[int]](list)
        for at, message in self._messages.items():
            triggers[message.to, message.end_s].append(at)
            if at in self._failed:
                triggers[message.place, self._failed[at]].append(at)
        return triggers

    def _causes(self, at: int) -> list[int]:
        """Return the request whose handler caused an event, or else the last messages that woke the instance."""
        event = self._events[at]
        if at in self._log.causes:
            return [self._log.causes[at]]
        if is_client(event.place):
            return []
        return [one for one in self._triggers.get((event.place, event.time_s), ()) if one < at][-LONGEST_CHAIN:]

    def _with_context(self, at: int) -> set[int]:
        """Return an event with its reply, the chain of messages that led to it, and what those have changed."""
        found, chain = {at, self._replies.get(at, at)}, {at}
        for _ in range(LONGEST_CHAIN):
            chain = {cause for one in chain for cause in self._causes(one)}
            found |= chain
        found |= {self._replies.get(one, one) for one in found if one in self._failed}
        return found | {effect for one in found for effect in self._effects[one][-LONGEST_CHAIN:]}

    def _required(self) -> set[int]:
        """Return the operations, the intercepted messages and the last step."""
        seeds = [at for at, fate in self._log.fates.items() if fate.is_intercepted and at in self._events]
        if not self._violation.witnesses:
            seeds += [at for at, one in self._states.items() if one.time_s == self._until_s][-LONGEST_CHAIN:]
            named = set(re.findall(r"[\w-]+", self._violation.text))
            arrivals = sorted((one.end_s, at) for at, one in self._messages.items() if one.end_s and one.to in named)
            seeds += {self._events[at].to: at for time_s, at in arrivals if time_s <= self._until_s}.values()
        return {one for at in (*seeds, *self._requests) for one in self._with_context(at)}

    def _is_unrelated(self, at: int) -> bool:
        """Return whether an event belongs to another operation than those which the violation names."""
        origins = [self._events[one].origin for one in ([at] if at in self._messages else self._causes(at))]
        senders = [origin[0] if origin and origin not in self.operations else "" for origin in origins]
        if self._violation.guarantee == LIVE:  # any operation may have blocked the system; probes only repeat
            return bool(self._violation.witnesses and senders) and all("@" in sender for sender in senders)
        return bool(self._violation.witnesses and senders) and all(map(is_client, senders))

    def _state_changes(self) -> Ranked:
        later = Counter[Hashable]()
        for at, event in reversed(self._states.items()):
            if event.time_s > 0.0 and not self._is_unrelated(at):
                fields = {(event.place, _field_name(change)) for change in event.text.split("; ")}
                yield min(later[field] for field in fields), at
                later.update(fields)

    def _operation_messages(self) -> Ranked:
        """Rank the calls that the operations made until shortly after their end."""
        ends_s = {
            self._events[at].origin: self._events[self._replies[at]].time_s + AFTERMATH_S
            for at in self._requests
            if at in self._replies
        }
        later = Counter[Hashable]()
        for at, event in reversed(self._messages.items()):
            is_own = event.origin in self.operations and event.time_s <= ends_s.get(event.origin, self._until_s)
            if is_own and isinstance(event.content, Invocation):
                kind = event.origin, event.place, event.to, event.content.endpoint
                yield later[kind] + 0.5, at
                later[kind] += 1

    def _background_messages(self) -> Ranked:
        """Rank the calls to places whose state is not visible, such as stores. Of equal calls, only two count."""
        visible = {event.place for event in self._states.values() if not event.topic and event.time_s > 0.0}
        equal = defaultdict[Hashable, list[int]](list)
        for at, event in self._messages.items():
            is_candidate = isinstance(event.content, Invocation) and event.to not in visible
            if is_candidate and event.origin not in self.operations and not self._is_unrelated(at):
                reply = self._events[self._replies.get(at, at)]
                equal[event.place, event.text, reply.text].append(at)
        later = Counter[Hashable]()
        for at in sorted((at for calls in equal.values() for at in calls[:2]), reverse=True):
            kind = self._events[at].place, self._events[at].content.endpoint
            yield later[kind] + 1.5, at
            later[kind] += 1


def _field_name(change: str) -> str:
    """Return the field that a change concerns. Entries whose keys differ only in numbers are one field."""
    return re.sub(r"\d+", "", change.partition(" = ")[0])
