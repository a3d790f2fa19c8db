"""`io`: a wait that uses no CPU."""

from dataclasses import dataclass
from typing import Any, ClassVar

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.core.distributions import Distribution
from sim.kernel.state.codes import DATA, IN_IO, STEP
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE
from sim.model.forms import DistributionField, StepForm, StepScope
from sim.model.forms.fields import Draw, Duration, declare_optional
from sim.model.reporting import waits
from sim.model.steps.draws import sample_step_distribution
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, LatencyModel, Step


@dataclass(frozen=True, slots=True)
class Io(Step):
    """A step that waits for a random number of seconds without using CPU."""

    wait: Distribution
    draw: str = "attempt"
    activity: str = waits.IO
    """Its row in a breakdown. Stores and `cpu_wait` also use this step for waits that are not I/O."""

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_io(self.wait, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.wait_time(self.wait)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(self.activity)


@dataclass(frozen=True, slots=True)
class IoRemainder(Io):
    """The waiting part of a step that `cpu_share` has split. It uses the same draw as the CPU part before it."""

    shares_draw: ClassVar[bool] = True


class IoForm(StepForm):
    kind = "io"

    io: DistributionField = Field(examples=["exponential(5ms)"])
    draw: Draw = Field("attempt", examples=["request"])
    each: Duration | None = declare_optional("added for each item of the batch that the handler works for", "10us")

    def resolve(self, scope: StepScope) -> Io:
        return Io(self.io, self.draw)


CODE = 3


def lower(step: Io, program: StepProgramBuilder, path: str, level: int) -> None:
    program.emit(CODE, path, distribution=program.names.distribution(step.wait), kept=step.draw == "request")


@kernel(void, STATE, i8, inline=True)
def run_io_step(S, row):
    task = S.task[row]
    wait = sample_step_distribution(S, row) / S.instance[task.instance].pace
    task.pc += 1
    task.state = IN_IO
    schedule(S, S.now + wait, DATA, STEP, row, task.generation)
