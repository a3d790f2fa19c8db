"""`duplicate` and `reorder`: the calls and one-way messages of a `sim.Process` arrive twice, or out of order.

TCP hides both from one connection, but retries and reconnections bring them back. Responses are not affected. The
sender holds a delayed message, and so loses it in a crash.
"""

from abc import abstractmethod
from dataclasses import dataclass
from typing import Any

from sim.core.parameters import required_setting, setting
from sim.core.units import format_duration, format_share
from sim.model import Fault, Service, Undo
from sim.model.steps.process import RunProcess
from sim.model.steps.step import walk_steps
from sim.systems.failures.form import FAULT_FORMS, ON_THE_NETWORK, RandomFaultForm, ResolvedFault, fault
from sim.systems.failures.system import FaultTargetIndex


def runs_process(service: Service) -> bool:
    return any(isinstance(step, RunProcess) for step in walk_steps(service.steps))


def yields_name(kind: str) -> None:
    """Let a user's `sim.Fault` take the name of a kind, which programs may have used before that kind existed."""
    FAULT_FORMS[kind]._yields_name = True  # type: ignore[attr-defined]


class MessageFaultForm(RandomFaultForm):
    needs = ON_THE_NETWORK

    @abstractmethod
    def made(self, target_kind: str, target: str, system: FaultTargetIndex, cause: str) -> Fault:
        """Return the fault."""

    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        has_process = any(map(runs_process, system.services.values()))
        idle = "" if has_process else "it affects only the messages of a service with a process; remove it"
        return [ResolvedFault((self.kind,), self.made("traffic", "of processes", system, cause), idle)]


def _share(key: str, meaning: str) -> Any:
    return required_setting("percentage", meaning, key=key, above=0.0, at_most=1.0, example="5%")


def _start(cluster: Any, is_duplicate: bool, probability: float, within_s: float) -> Undo:
    runtime = cluster.components.get("processes")
    faults = runtime.network.faults if runtime else []
    faults.append(entry := (is_duplicate, probability, within_s))
    return lambda: faults.remove(entry)


@fault("duplicate", MessageFaultForm)
@dataclass(frozen=True, slots=True)
class Duplicate(Fault):
    """Delivers messages of processes a second time."""

    probability: float = _share("duplicate", "each is delivered a second time with this probability")
    within_s: float = setting("duration", "the longest delay of the copy", 0.1, above=0.0, example="100ms")

    @property
    def condition(self) -> str:
        return f"duplicating {format_share(self.probability, 3)} of messages"

    def start(self, cluster: Any) -> Undo:
        return _start(cluster, True, self.probability, self.within_s)


@fault("reorder", MessageFaultForm)
@dataclass(frozen=True, slots=True)
class Reorder(Fault):
    """Delays some messages of processes, so that later ones overtake them."""

    probability: float = _share("reorder", "each is held back with this probability, so that later ones overtake it")
    within_s: float = setting("duration", "the longest delay", 0.1, above=0.0, example="100ms")

    @property
    def condition(self) -> str:
        return f"delaying {format_share(self.probability, 3)} of messages by up to {format_duration(self.within_s)}"

    def start(self, cluster: Any) -> Undo:
        return _start(cluster, False, self.probability, self.within_s)
