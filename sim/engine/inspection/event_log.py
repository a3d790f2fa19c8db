"""Record the messages, state changes and faults in windows of a run, by simulating it again."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

from sim.core.errors import DsimError, PluginError
from sim.engine.control.control_messages import MessageRecord
from sim.engine.control.log_entries import Event
from sim.engine.inspection.commits import log_coordinators
from sim.engine.inspection.data_uses import DataUse, Role
from sim.engine.inspection.inspector import Inspector
from sim.engine.inspection.labels import lock_text, message_text
from sim.engine.inspection.message_fates import Fate, Fates
from sim.engine.inspection.processes import itemized_state, without_addresses
from sim.engine.inspection.requests import request_events, tracing_of
from sim.engine.inspection.store_commands import CommandInspector
from sim.engine.observed.journal import TRUTH
from sim.engine.observed.workloads import StoreRead
from sim.engine.simulation import Simulation
from sim.model import Model

MOST_EVENTS = 200_000
FOLLOW_S = 2.0
"""How long the run goes on after the last window, to see its messages arrive."""
DATA_TOPIC = "data"
POLL_EVERY_S = 0.02
Windows = Sequence[tuple[float, float]]


class TooManyEvents(DsimError):
    """The log has reached its limit at `time_s`."""

    time_s = 0.0


class Recording(NamedTuple):
    """Events in time order. The mappings are by their positions, and are only filled for a violation."""

    events: list[Event]
    causes: dict[int, int]
    """The request whose handler has sent a message or changed a state."""
    fates: dict[int, Fate]
    uses: dict[int, DataUse]


def record_events(model: Model, replication: int, windows: Windows, **options: Any) -> list[Event]:
    """Return only the events of `record_run`."""
    return record_run(model, replication, windows, **options).events


def record_run(
    model: Model,
    replication: int,
    windows: Windows,
    *,
    may_fail: bool = False,
    detailed: bool = False,
    with_waits: bool = False,
    max_events: int | None = None,
    poll: Callable[[], None] | None = None,
    violation_s: float | None = None,
    reads: Sequence[StoreRead] = (),
) -> Recording:
    """Record the events in some windows. With `may_fail`, an exception of the user's code only ends the log.

    `detailed` adds the events of `sim.engine.inspection`, from the first window to the last, and `with_waits` its
    waits. `poll` is called regularly, and may raise an exception to cancel the run. `violation_s` is the time for which
    fates are given. With it, a log that grows too long loses its middle. `reads` are those of the failed check.

    Raises: TooManyEvents.
    """
    from_s, until_s = min(start for start, _ in windows), max(end for _, end in windows)
    model, tracing = (
        replace(model, run=replace(model.run, record="none")),
        tracing_of(from_s, until_s) if detailed else None,
    )
    simulation = Simulation(model, replication, trace_messages=True, tracing=tracing)
    runtime, recorder = (
        simulation.behaviours.runtime,
        _Recorder(simulation, windows, max_events or MOST_EVENTS, with_states=not detailed),
    )
    recorder.may_omit = violation_s is not None and not detailed
    inspector = Inspector(simulation, from_s, until_s, recorder.add) if detailed else None
    if recorder.commands:
        simulation.env.call_later(until_s if violation_s is None else violation_s, recorder.commands.values.compare_all)
    if poll:
        simulation.env.on_look, simulation.env.look_every_s = poll, POLL_EVERY_S
    if detailed and not runtime and from_s > FOLLOW_S:
        _fast_forward(simulation, from_s - FOLLOW_S)
    try:
        with suppress(*[PluginError] if may_fail else []):
            simulation.env.run(until=min(until_s, model.run.duration_s + model.run.drain_s) + FOLLOW_S)
        if recorder.commands:
            recorder.commands.values.compare_all()
            for read in reads:
                recorder.commands.values.log_check(read)
        if inspector:
            requests = list(request_events(simulation, inspector, with_waits=with_waits))
            log_coordinators(inspector, requests)
            for event in requests:
                recorder.add(event)
        if runtime:
            with runtime.advancing():
                runtime.kill()
    finally:
        simulation.tables.release_memory()
    events = [
        event for event in _control_events(simulation, detailed) if event.time_s <= until_s and from_s <= _last_s(event)
    ]
    events = sorted(events + recorder.events, key=lambda event: event.time_s)
    completed = [_completed(event, message_text if detailed else str) for event in events]
    if violation_s is None:
        return Recording(completed, {}, {}, {})
    positions: dict[Any, int] = {
        event.content: at for at, event in enumerate(events) if isinstance(event.content, MessageRecord)
    }
    causes = {at: positions[cause] for at, one in enumerate(events) if (cause := recorder.cause_of(one)) in positions}
    fates = Fates(simulation, violation_s)
    uses = {at: use for at, event in enumerate(events) if (use := _use_of(event))}
    return Recording(completed, causes, {at: fates.describe(record) for record, at in positions.items()}, uses)


def _fast_forward(simulation: Simulation, until_s: float) -> None:
    """Trace no messages until a time, so that steady heartbeats are skipped as in an ordinary run."""
    cluster = simulation.cluster
    trace, cluster.messages.trace = cluster.messages.trace, None

    def resume() -> None:
        cluster.messages.trace = trace
        cluster.quiescence.wake_all()

    simulation.env.call_later(until_s, resume)


def _last_s(event: Event) -> float:
    return event.time_s if event.end_s is None else event.end_s


def _control_events(simulation: Simulation, detailed: bool) -> Iterator[Event]:
    faults = {fault.name: fault for fault in simulation.model.faults}
    for name, start_s, end_s in simulation.fault_episodes:
        fault = faults.get(name)
        place, text = (fault.target, f"{fault.subject}: {fault.condition}") if fault else ("", name)
        yield Event(start_s, "fault", place, text, end_s=end_s)
    for line in simulation.cluster.journal:
        text = line.event if line.component == TRUTH else f"{line.event.replace('_', ' ')} {line.detail}".strip()
        text = (detailed and lock_text(line)) or text
        yield Event(line.time_s, "state", line.subject, text, topic=line.component)


def _topic(record: MessageRecord) -> str:
    """Name a message's protocol after its daemons, such as `locks.raft`. Both directions get the same name."""
    return (
        min(
            (address.partition("/")[2] for address in (record.sender, record.receiver)),
            key=lambda name: (len(name), name),
        )
        or "process"
    )


def _use_of(event: Event) -> DataUse | None:
    use: DataUse | None = event.content.use if isinstance(event.content, MessageRecord) else event.content
    return use


def _is_effect_of(change: Event, reply: Event) -> bool:
    """Return whether a value has changed while its server still holds a reply, which is traced before its commit."""
    is_change = isinstance(change.content, DataUse) and change.content.role is Role.CHANGE
    if not (is_change and reply[:3] == (change.time_s, "message", change.place)):
        return False
    return reply.content.request is not None and reply.content.arrived_s is None


def _completed(event: Event, describe: Callable[[Any], str]) -> Event:
    """Fill in what became of a message."""
    if (use := _use_of(event)) and use.origin:
        event = event._replace(origin=use.origin)
    if not isinstance(record := event.content, MessageRecord):
        return event._replace(content=None)
    to, text = record.receiver.partition("/")[0], without_addresses(record.text or describe(record.message))
    return event._replace(text=text, to=to, end_s=record.arrived_s, content=record.message)


class _Recorder(list[MessageRecord]):
    """Stands in for the list of traced messages, and keeps only those in the windows."""

    def __init__(self, simulation: Simulation, windows: Windows, max_events: int, *, with_states: bool) -> None:
        self._max_events, self.may_omit = max_events, False
        self.events: list[Event] = []
        self._env, self._runtime, self._windows = simulation.env, simulation.behaviours.runtime, windows
        self._origins: dict[int, tuple[str, float]] = {}
        self._requests: list[Any] = []
        """Keeps the keys of `_origins` unique, also when events are omitted."""
        self._state_causes: dict[tuple[Any, ...], MessageRecord] = {}
        self._states: dict[str, dict[str, str]] = {}
        simulation.cluster.messages.trace = self
        self.commands: CommandInspector | None = None
        if self._runtime:
            network = self._runtime.network
            self.commands = CommandInspector(network, self._add_note, self._origin_of, is_detailed=not with_states)
        if self._runtime and with_states:
            self._runtime.scheduler.after_turn.append(self._compare_state)
            for start_s, _ in windows:
                self._env.call_later(max(start_s - 1e-9, 0.0), self._remember_states)

    def append(self, record: MessageRecord) -> None:
        self[:] = [record]
        if self.commands:
            self.commands.on_traced(record)
        if self._covers(record.sent_s):
            sender = record.sender.partition("/")[0]
            origin = sender, record.sent_s
            if self._runtime and (cause := record.cause or self._runtime.handled_message() or record.request):
                record.cause = cause
                origin = self._origin_of(cause)
            if hasattr(record.message, "endpoint"):  # a retry or a duplicate has the same content
                origin = self._origins.setdefault(id(record.message), origin)
                self._requests.append(record.message)
            self.add(Event(record.sent_s, "message", sender, "", content=record, origin=origin, topic=_topic(record)))

    def _origin_of(self, request: MessageRecord) -> tuple[str, float]:
        return self._origins.get(id(request.message), (request.sender, request.sent_s))

    def _add_note(self, time_s: float, place: str, text: str, use: DataUse) -> None:
        if self._covers(time_s):
            self.add(Event(time_s, "state", place, without_addresses(text), content=use, topic=DATA_TOPIC))

    def cause_of(self, event: Event) -> MessageRecord | None:
        return event.content.cause if event.kind == "message" else self._state_causes.get(event[:4])

    def _covers(self, time_s: float) -> bool:
        return any(start_s <= time_s <= end_s for start_s, end_s in self._windows)

    def add(self, event: Event) -> None:
        is_full = self.may_omit and len(self.events) >= self._max_events
        if is_full:  # the heartbeats of built-in protocols go first
            self.events = [one for one in self.events if one.topic in ("", "process") or _use_of(one)]
        if is_full and len(self.events) > 3 * self._max_events // 4:
            middle = slice(self._max_events // 2, 3 * self._max_events // 4)
            self.events[middle] = [
                one for one in self.events[middle] if one.kind == "message" and one.content.interception
            ]
        if len(self.events) >= self._max_events:
            error = TooManyEvents(
                f"more than {self._max_events:,} events by {event.time_s:g} s; choose a shorter window"
            )
            error.time_s = event.time_s
            raise error
        position = len(self.events)
        while (
            event.kind == "state"
            and event.topic != DATA_TOPIC
            and position
            and self.events[position - 1][:3] == (event.time_s, "message", event.place)
        ):
            position -= 1  # a state is read after the step that has changed it, but listed before that step's messages
        if position and _is_effect_of(event, self.events[position - 1]):
            position -= 1
        self.events.insert(position, event)

    def _remember_states(self) -> None:
        assert self._runtime
        self._states = {name: dict(itemized_state(process)) for name, process in self._runtime.processes.items()}

    def _compare_state(self, name: str) -> None:
        assert self._runtime
        if self._covers(self._env.now) and (life := self._runtime.hosts[name].life) and life.process is not None:
            old, new = self._states.get(name, {}), dict(itemized_state(life.process))
            self._states[name], request, life.last_request = new, life.last_request, None
            changes = [f"{key}{value}" for key, value in new.items() if old.get(key) != value]
            changes += [f"no longer {key}" for key in old if key not in new]
            if changes:
                self.add(event := Event(self._env.now, "state", name, without_addresses("; ".join(changes))))
                if request and request.arrived_s == self._env.now:
                    self._state_causes[event[:4]] = request
