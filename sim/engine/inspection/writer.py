"""The interface through which protocols write to the detailed event log."""

from collections import defaultdict
from collections.abc import Callable, Hashable
from typing import TYPE_CHECKING

from sim.engine.control.control_messages import MessageRecord
from sim.engine.control.hosts import Host
from sim.engine.control.log_entries import Countdown, Event, State, Value

if TYPE_CHECKING:
    from sim.engine.simulation import Simulation


class EventWriter:
    def __init__(self, simulation: Simulation, from_s: float, until_s: float, add: Callable[[Event], None]) -> None:
        self.cluster, self.env, self.tables = simulation.cluster, simulation.env, simulation.tables
        self.from_s, self.until_s, self._add, self.runtime = from_s, until_s, add, simulation.behaviours.runtime
        self.instances = list(self.tables.instance_row)
        self.handlers: dict[int, list[Callable[[int, int], None]]] = defaultdict(list)
        """The functions that take the row and the value of each kind of `sim.kernel.state.observations`."""
        self.call_labels: dict[tuple[str, str, float], list[tuple[str, str, str]]] = defaultdict(list)
        """By caller, server and time: the texts of each attempt, of its success and of its failure."""
        self.response_labels: dict[tuple[str, str, float], list[tuple[str, str, str]]] = defaultdict(list)
        """Like `call_labels`, but by the time of the response."""
        self.host_readers: list[Callable[[str], None]] = []
        """The functions that take the name of each host that has run, crashed or started."""
        self.coordinators: set[str] = set()
        """The instances that can coordinate a two-phase commit."""
        self._states: dict[tuple[str, str], State] = {}
        self._in_flight: dict[Hashable, MessageRecord] = {}
        self._changed_hosts: dict[Host, None] = {}

    @property
    def is_open(self) -> bool:
        return self.env.now <= self.until_s

    def set_state(self, place: str, topic: str, state: State, at_s: float | None = None) -> None:
        """Replace one part of a place's state, and log the difference, now or at an earlier time."""
        at_s = self.env.now if at_s is None else at_s
        old, self._states[place, topic] = self._states.get((place, topic), {}), state
        changes = {name: state.get(name) for name in {**state, **old} if state.get(name) != old.get(name)}
        if changes and at_s <= self.until_s:
            text = "; ".join(f"{name}: {_value_text(value)}" for name, value in changes.items())
            self._add(Event(at_s, "state", place, text, topic=topic, state=changes))

    def note(self, place: str, topic: str, text: str) -> None:
        """Log an event that changes no field."""
        if self.is_open:
            self._add(Event(self.env.now, "state", place, text, topic=topic))

    def send(self, key: Hashable, sender: str, receiver: str, topic: str, text: str) -> None:
        """Log a message of a compiled protocol. It counts as lost unless `deliver` gets the same key."""
        self._in_flight[key] = record = MessageRecord(self.env.now, sender, receiver, text)
        if self.is_open:
            self._add(Event(self.env.now, "message", sender, text, content=record, topic=topic))

    def deliver(self, key: Hashable) -> None:
        if record := self._in_flight.pop(key, None):
            record.arrived_s = self.env.now

    def mark_changed(self, name: str) -> None:
        if host := self.cluster.hosts.of.get(name):
            self._changed_hosts[host] = None


def _value_text(value: Value) -> str:
    if isinstance(value, tuple) and not isinstance(value, Countdown):
        return ", ".join(value) or "none"
    return "none" if value is None else str(value)
