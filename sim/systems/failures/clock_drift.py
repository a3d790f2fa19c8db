"""`clock_drift`: the clocks and timers of a `sim.Process` run fast or slow, and keep their error afterwards.

The timeouts of call policies and of built-in stores follow only the constant drift of a node's `clock`.
"""

from dataclasses import dataclass
from typing import Any, ClassVar

from sim.core.parameters import required_setting
from sim.core.units import format_share
from sim.model import Fault, TargetKind, Undo
from sim.systems.failures.form import fault
from sim.systems.failures.messages import runs_process, yields_name
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import InstancesField, MachinesForm


class InstancesForm(MachinesForm):
    target_kinds: ClassVar[tuple[TargetKind, ...]] = ("instance",)
    whom = InstancesField


@fault("clock_drift", InstancesForm, "the clocks and timers of a process run fast or slow", "api-1")
@dataclass(frozen=True, slots=True)
class ClockDrift(Fault):
    """Changes the rate of the monotonic clock and the wall clock of a process."""

    by: float = required_setting("percentage", "how much faster", at_least=-0.5, at_most=1.0, example="2%")

    @property
    def condition(self) -> str:
        return f"running {format_share(abs(self.by), 3)} {'fast' if self.by > 0.0 else 'slow'}"

    @property
    def subject(self) -> str:
        return f"the clock of {self.target}"

    def start(self, cluster: Any) -> Undo:
        host = cluster.components["processes"].hosts[self.target]
        host.scale_clock_rate(1.0 + self.by)
        return lambda: host.scale_clock_rate(1.0 / (1.0 + self.by))

    def unfelt(self, system: FaultTargetIndex) -> str:
        service = system.services.get(system.service_of[self.target])
        if service and runs_process(service):
            return ""
        return f"{self.target} has no `process`; give its node a clock with a drift instead"


yields_name("clock_drift")
