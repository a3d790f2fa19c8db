"""`cpu`: a burst of work on the instance's cores."""

from dataclasses import dataclass
from typing import Any

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.core.distributions import Distribution
from sim.kernel.resources.processors import start_burst
from sim.kernel.rpc.admission import preempt_lower_ranked_request
from sim.kernel.state.tables import STATE
from sim.model.forms import DistributionField, StepForm, StepScope
from sim.model.forms.fields import Draw, Duration, declare_optional
from sim.model.steps.draws import sample_step_distribution
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, LatencyModel, Step


@dataclass(frozen=True, slots=True)
class Cpu(Step):
    """A CPU burst, in core-seconds at speed 1. With `draw: attempt` a retry draws new work; with `request` it repeats
    it."""

    work: Distribution
    draw: str = "attempt"

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_cpu(self.work, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.cpu_time(self.work)


class CpuForm(StepForm):
    kind = "cpu"

    cpu: DistributionField = Field(examples=["exponential(8ms)"])
    draw: Draw = Field("attempt", examples=["request"])
    each: Duration | None = declare_optional("added for each item of the batch that the handler works for", "10us")

    def resolve(self, scope: StepScope) -> Cpu:
        return Cpu(self.cpu, self.draw)


CODE = 2


def lower(step: Cpu, program: StepProgramBuilder, path: str, level: int) -> None:
    program.emit(CODE, path, distribution=program.names.distribution(step.work), kept=step.draw == "request")


@kernel(void, STATE, i8, inline=True)
def run_cpu_step(S, row):
    work = sample_step_distribution(S, row)
    S.task[row].pc += 1
    start_burst(S, row, work)
    if S.instance[S.task[row].instance].ranked > 1:
        preempt_lower_ranked_request(S, S.task[row].instance)
