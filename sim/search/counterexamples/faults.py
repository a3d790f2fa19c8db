"""The faults of a plan, each as an entry of `failures`, as what that entry resolves to, and in words."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from sim.core.distributions import Constant
from sim.core.words import listed
from sim.engine.processes.interception import Envelope
from sim.model import Fault, Once
from sim.systems.failures.clock_drift import ClockDrift
from sim.systems.failures.clock_jump import ClockJump
from sim.systems.failures.crash import Crash
from sim.systems.failures.impairment import TrafficDirection
from sim.systems.failures.intercept import Intercept
from sim.systems.failures.latency import Latency
from sim.systems.failures.loss import Loss
from sim.systems.failures.partition import Partition
from sim.systems.failures.pause import Pause

_UNSCHEDULED = Once(0.0, None)
_FATES = {"hold": "is held for {}", "drop": "is lost", "repeat": "arrives again after {}"}


class PlannedFault(NamedTuple):
    entry: Mapping[str, Any]
    """Its entry under `failures`, without the times."""
    resolved: Fault
    text: str
    """`{}` stands for its duration."""
    at_s: float = 0.0
    for_s: float = 0.0

    @property
    def until_s(self) -> float:
        return self.at_s + self.for_s

    @property
    def affects_links(self) -> bool:
        return isinstance(self.resolved, Partition | Latency | Loss)

    def scheduled(self, name: str) -> Fault:
        return replace(self.resolved, name=name, cause=name, when=Once(self.at_s, self.for_s))


def duration_text(time_s: float) -> str:
    return f"{time_s:.6f}".rstrip("0").rstrip(".") + "s"


def crash(instance: str, kept_percent: int = 0) -> PlannedFault:
    kept = {"keeps_unsynced": f"{kept_percent}%"} if kept_percent else {}
    writes = {0: "", 100: " keeps its unsynced writes,"}.get(kept_percent, " keeps only its older unsynced writes,")
    resolved = Crash("", "", "instance", instance, _UNSCHEDULED, kept_percent / 100)
    return PlannedFault(
        {"crash": {"instance": instance}} | kept, resolved, f"{instance} crashes,{writes} and is down for {{}}"
    )


def pause(instance: str) -> PlannedFault:
    resolved = Pause("", "", "instance", instance, _UNSCHEDULED)
    return PlannedFault({"pause": {"instance": instance}}, resolved, f"{instance} pauses for {{}}")


def clock_jump(instance: str, node: str, by_s: float) -> PlannedFault:
    resolved = ClockJump("", "", "node", node, _UNSCHEDULED, by_s)
    text = f"the wall clock of {instance} is off by {by_s:g} s for {{}}"
    return PlannedFault({"clock_jump": node, "by": duration_text(by_s)}, resolved, text)


def clock_drift(instance: str, percent: int) -> PlannedFault:
    resolved = ClockDrift("", "", "instance", instance, _UNSCHEDULED, percent / 100)
    text = f"the clock of {instance} runs {abs(percent)} % {'fast' if percent > 0 else 'slow'} for {{}}"
    return PlannedFault({"clock_drift": instance, "by": f"{percent}%"}, resolved, text)


def partition(sides: Sequence[Sequence[str]], node_of: Mapping[str, str], *, is_one_way: bool) -> PlannedFault:
    first, second = (tuple(sorted(side)) for side in sides)
    names = [listed(name for name, node in node_of.items() if node in side) or listed(side) for side in sides]
    ways = (TrafficDirection(first, second), TrafficDirection(second, first))[: 1 if is_one_way else 2]
    resolved, groups = Partition("", "", "traffic", "", _UNSCHEDULED, ways), [{"node": [*first]}, {"node": [*second]}]
    if is_one_way:
        entry = {"partition": {"from": groups[0], "to": groups[1]}}
        return PlannedFault(entry, resolved, f"{names[0]} cannot reach {names[1]} for {{}}")
    return PlannedFault({"partition": groups}, resolved, f"a partition separates {names[0]} from {names[1]} for {{}}")


def latency(route: str, way: TrafficDirection, delay_s: float) -> PlannedFault:
    resolved = Latency("", "", "traffic", "", _UNSCHEDULED, (way,), Constant(delay_s))
    text = f"messages {route} take {delay_s:g} s longer for {{}}"
    return PlannedFault({"latency": duration_text(delay_s)} | _ends(way), resolved, text)


def loss(route: str, way: TrafficDirection, percent: int) -> PlannedFault:
    resolved = Loss("", "", "traffic", "", _UNSCHEDULED, (way,), percent / 100)
    return PlannedFault(
        {"loss": f"{percent}%"} | _ends(way), resolved, f"{percent} % of the packets {route} are lost for {{}}"
    )


def _ends(way: TrafficDirection) -> dict[str, Any]:
    return {"from": {"node": [*way.senders]}, "to": {"node": [*way.receivers]}}


def intercept(envelope: Envelope, fate: str, skip: int) -> PlannedFault:
    sender, receiver, endpoint, is_reply = envelope
    entry: dict[str, Any] = {"intercept": endpoint, "from": sender, "to": receiver, "fate": fate}
    entry |= {key: value for key, value in (("reply", is_reply), ("skip", skip)) if value}
    resolved = Intercept("", "", "traffic", "", _UNSCHEDULED, endpoint, sender, receiver, fate, is_reply, skip)
    noun = f"reply to {endpoint}" if is_reply else endpoint
    subject = f"after {skip} more, the next {noun}" if skip else f"the next {noun}"
    return PlannedFault(entry, resolved, f"{subject} from {sender} to {receiver} {_FATES[fate]}")
