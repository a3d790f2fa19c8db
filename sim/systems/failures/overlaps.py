"""Detects scheduled faults that have no effect because their target is already down.

Other overlaps are allowed: crashes nest (a process is up only when its own crash and its host's have both ended),
slowdown factors multiply, and impairments add up. Random faults may overlap by chance and are not checked.
"""

__lazy_modules__ = ["sim.systems.failures.link_down", "sim.systems.failures.links"]

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from sim.core.units import format_duration
from sim.model import Fault, Once
from sim.systems.failures.link_down import LinkDown
from sim.systems.failures.links import LinkFault
from sim.systems.failures.restart import Restart


class _Downtime(NamedTuple):
    start_s: float
    end_s: float
    fault: Fault


class DowntimeSchedule:
    """The intervals during which scheduled faults take nodes, instances and links down."""

    def __init__(self, node_of: Mapping[str, str]) -> None:
        """Create an empty schedule. `node_of` maps each instance to its host."""
        self.node_of = node_of
        self.spans: dict[tuple[str, ...], list[_Downtime]] = {}

    def add(self, fault: Fault) -> None:
        for target in _targets_taken_down(fault):
            self.spans.setdefault(target, []).append(_scheduled_downtime(fault))

    def remove(self, fault: Fault) -> None:
        for target in _targets_taken_down(fault):
            self.spans[target] = [span for span in self.spans[target] if span.fault is not fault]

    def why_ineffective(self, fault: Fault) -> str:
        """Return why a scheduled fault has no effect because its target is already down, or an empty string if it has
        an effect."""
        if not isinstance(fault.when, Once) or (fault.kills and not isinstance(fault, Restart)):
            return ""
        span = _scheduled_downtime(fault)
        until_s = span.start_s if isinstance(fault, Restart) else span.end_s
        struck = [list(self._target_and_host(target)) for target in _affected_targets(fault)]
        deaths = [self._covering_downtime(targets, span.start_s, until_s, fault) for targets in struck]
        if deaths and all(deaths):
            [target, death] = deaths[0]  # type: ignore[misc]  # all are there
            return _already_down_message(target, death)
        return ""

    def _target_and_host(self, target: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
        """Yield the target and, for an instance, its host."""
        yield target
        if target[0] == "instance":
            yield "node", self.node_of[target[1]]

    def _covering_downtime(
        self, targets: Sequence[tuple[str, ...]], start_s: float, until_s: float, fault: Fault
    ) -> tuple[tuple[str, ...], _Downtime] | None:
        for target in targets:
            for span in self.spans.get(target, ()):
                if span.fault is not fault and span.start_s <= start_s and until_s <= span.end_s > start_s:
                    return target, span
        return None


def faults_hidden_by_overlap(faults: Sequence[Fault], node_of: Mapping[str, str]) -> dict[str, str]:
    """Return the reason for each fault that an overlap makes ineffective, by fault name."""
    dead = DowntimeSchedule(node_of)
    for fault in faults:
        dead.add(fault)
    idle: dict[str, str] = {}
    for fault in faults:
        if reason := dead.why_ineffective(fault):
            idle[fault.name] = reason
            dead.remove(fault)  # otherwise two simultaneous faults would rule each other out
    return idle


def _scheduled_downtime(fault: Fault) -> _Downtime:
    assert isinstance(fault.when, Once)
    for_s = float("inf") if fault.when.for_s is None else fault.when.for_s
    return _Downtime(fault.when.at_s, fault.when.at_s + for_s, fault)


def _targets_taken_down(fault: Fault) -> Iterator[tuple[str, ...]]:
    if not isinstance(fault.when, Once):
        return
    if fault.touches_network and isinstance(fault, LinkDown):
        yield from (("link", *pair) for pair in fault.pairs)
    elif fault.kills:
        yield from fault.takes_down


def _affected_targets(fault: Fault) -> Iterator[tuple[str, ...]]:
    if fault.touches_network and isinstance(fault, LinkFault) and not isinstance(fault, LinkDown):
        yield from (("link", *pair) for pair in fault.pairs)
    yield from (("node", name) for name in fault.nodes)
    yield from (("instance", name) for name in fault.instances)


def _already_down_message(target: tuple[str, ...], death: _Downtime) -> str:
    name = f"the link {target[1]} → {target[2]}" if target[0] == "link" else target[1]
    until = "on" if death.end_s == float("inf") else f"to {format_duration(death.end_s)}"
    since = f"{death.fault.name}, from {format_duration(death.start_s)} {until}"
    return f"{name} is down at that time ({since}); give this fault another time, or remove it"
