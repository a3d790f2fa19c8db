"""The steps of a service with `buffering: false`, in which a worker receives a request or sends a response."""

from dataclasses import dataclass

from sim.model.reporting import waits
from sim.model.steps import hooked
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step


@dataclass(frozen=True, slots=True)
class BodyTransfer(Step):
    """Waits until a message, apart from its first window, has crossed the network. It fails if the caller leaves.

    A download through proxies also waits until the rest of it fits into their buffers.
    """

    is_upload: bool

    shares_draw = True

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat("uploads and downloads hold a worker longer than calculated if they share a bandwidth")

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.NETWORK, "upload" if self.is_upload else "download")


def lower(step: BodyTransfer, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile the step into a kernel instruction (operand `a`: 1 for an upload). A download has a second one."""
    from sim.kernel.links.entry import LINKS_UNIT, run_backpressure_step, run_body_step

    program.emit(hooked.CONTROL_CODE, path, a=step.is_upload, hook=LINKS_UNIT.address(run_body_step))
    if not step.is_upload:
        program.emit(hooked.CONTROL_CODE, path, hook=LINKS_UNIT.address(run_backpressure_step))
