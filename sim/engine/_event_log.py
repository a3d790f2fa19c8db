"""Record the messages, state changes and faults in windows of a run, by simulating it again."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Literal, NamedTuple

from sim.core.errors import DsimError, PluginError
from sim.engine._control.control_messages import MessageRecord
from sim.engine.observed.journal import TRUTH
from sim.engine.simulation import Simulation
from sim.model import Model

MOST_EVENTS = 200_000
FOLLOW_S = 2.0
"""How long the run goes on after the last window, to see its messages arrive."""
Windows = Sequence[tuple[float, float]]


class Event(NamedTuple):
    """One entry of an event log."""

    time_s: float
    kind: Literal["message", "state", "fault"]
    place: str
    """The sender, the instance whose state has changed, or the fault's target."""
    text: str
    to: str | None = None
    """A message's receiver."""
    end_s: float | None = None
    """When a message was delivered, or a fault ended. None if the message was not delivered within 2 s of the window's
    end, or if its caller had given up."""
    content: Any = None
    """The message itself."""
    origin: tuple[str, float] | None = None
    """The sender and the time of the first message in the chain of handlers that has led to this one."""


def record_events(model: Model, replication: int, windows: Windows, *, may_fail: bool = False) -> list[Event]:
    """Return the events in time order. With `may_fail`, an exception of the user's code only ends the log."""
    simulation = Simulation(replace(model, run=replace(model.run, record="none")), replication, trace_messages=True)
    from_s, until_s = min(start for start, _ in windows), max(end for _, end in windows)
    runtime, recorder = simulation.behaviours._runtime, _Recorder(simulation, windows)
    try:
        with suppress(*[PluginError] if may_fail else []):
            simulation.env.run(until=min(until_s, model.run.duration_s + model.run.drain_s) + FOLLOW_S)
        if runtime:
            with runtime.advancing():
                runtime._kill()
    finally:
        simulation.tables.release_memory()
    events = [event for event in _control_events(simulation) if event.time_s <= until_s and from_s <= _last_s(event)]
    events += map(_completed, recorder.events)
    return sorted(events, key=lambda event: event.time_s)


def _last_s(event: Event) -> float:
    return event.time_s if event.end_s is None else event.end_s


def _control_events(simulation: Simulation) -> Iterator[Event]:
    faults = {fault.name: fault for fault in simulation.model.faults}
    for name, start_s, end_s in simulation.fault_episodes:
        fault = faults.get(name)
        place, text = (fault.target, f"{fault.subject}: {fault.condition}") if fault else ("", name)
        yield Event(start_s, "fault", place, text, end_s=end_s)
    for line in simulation.cluster.journal:
        text = line.event if line.component == TRUTH else f"{line.event.replace('_', ' ')} {line.detail}".strip()
        yield Event(line.time_s, "state", line.subject, text)


def _completed(event: Event) -> Event:
    """Fill in what became of a message."""
    if (record := event.content) is None:
        return event
    to, text = record.receiver.partition("/")[0], _without_addresses(str(record.message))
    return event._replace(text=text, to=to, end_s=record.arrived_s, content=record.message)


class _Recorder(list[MessageRecord]):
    """Stands in for the list of traced messages, and keeps only those in the windows."""

    def __init__(self, simulation: Simulation, windows: Windows) -> None:
        self.events: list[Event] = []
        self._env, self._runtime, self._windows = simulation.env, simulation.behaviours._runtime, windows
        self._origins: dict[int, tuple[str, float]] = {}
        self._states: dict[str, dict[str, str]] = {}
        simulation.cluster.messages.trace = self
        if self._runtime:
            self._runtime.scheduler.after_turn.append(self._compare_state)
            for start_s, _ in windows:
                self._env.call_later(max(start_s - 1e-9, 0.0), self._remember_states)

    def append(self, record: MessageRecord) -> None:
        self[:] = [record]
        if self._covers(record.sent_s):
            sender = record.sender.partition("/")[0]
            origin = sender, record.sent_s
            if self._runtime and (cause := self._runtime.handled_message()):
                origin = self._origins.get(id(cause.message), (cause.sender, cause.sent_s))
            if hasattr(record.message, "endpoint"):  # a retry or a duplicate has the same content
                origin = self._origins.setdefault(id(record.message), origin)
            self._add(Event(record.sent_s, "message", sender, "", content=record, origin=origin))

    def _covers(self, time_s: float) -> bool:
        return any(start_s <= time_s <= end_s for start_s, end_s in self._windows)

    def _add(self, event: Event) -> None:
        if len(self.events) >= MOST_EVENTS:
            raise DsimError(f"more than {MOST_EVENTS:,} events by {event.time_s:g} s; choose a shorter window")
        position = len(self.events)
        while (
            event.kind == "state"
            and position
            and self.events[position - 1][:3] == (event.time_s, "message", event.place)
        ):
            position -= 1  # a state is read after the step that has changed it, but listed before that step's messages
        self.events.insert(position, event)

    def _remember_states(self) -> None:
        assert self._runtime
        self._states = {name: dict(_state_of(process)) for name, process in self._runtime.processes.items()}

    def _compare_state(self, name: str) -> None:
        assert self._runtime
        if self._covers(self._env.now) and (life := self._runtime.hosts[name].life) and life.process is not None:
            old, new = self._states.get(name, {}), dict(_state_of(life.process))
            self._states[name] = new
            changes = [f"{key}{value}" for key, value in new.items() if old.get(key) != value]
            changes += [f"no longer {key}" for key in old if key not in new]
            if changes:
                self._add(Event(self._env.now, "state", name, _without_addresses("; ".join(changes))))


def _state_of(process: Any) -> Iterator[tuple[str, str]]:
    """Yield the name and the value of each public attribute, or of each of its items, as two parts of a statement."""
    for name, value in sorted(vars(process).items(), key=lambda item: item[0] == "disk"):
        if name[0] == "_" or name in ("name", "members", "peers", "clock", "random"):
            continue
        if isinstance(value, set | frozenset):
            yield from ((f"{item} in {name}", "") for item in sorted(map(repr, value)))
        elif isinstance(value, Mapping | list):
            items = value.items() if isinstance(value, Mapping) else enumerate(value)
            yield from ((f"{name}[{key!r}]", f" = {item!r}") for key, item in items if _is_data(item))
        elif _is_data(value):
            yield name, f" = {value!r}"


def _is_data(value: Any) -> bool:
    return not (callable(value) or hasattr(value, "_loop"))  # asyncio's tasks, locks and queues have a loop


def _without_addresses(text: str) -> str:
    return re.sub(" at 0x[0-9a-fA-F]+", "", text)
