"""`fail`: the handler fails with a probability."""

from dataclasses import dataclass

from pydantic import Field

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state import path_codes
from sim.kernel.state.codes import FAILED_PC
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import trace_event
from sim.model.forms import StepForm, StepScope
from sim.model.forms.fields import Draw, Probability
from sim.model.reasons import Reason, Reasons
from sim.model.steps.draws import step_random_key
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import CertainCalls, EndpointName, FailureRate, FailureRates, Step


@dataclass(frozen=True, slots=True)
class Fail(Step):
    probability: float
    draw: str = "attempt"

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        lasts = self.draw == "request" or self.probability == 1.0
        return FailureRate(self.probability, self.probability if lasts else 0.0)

    def _own_reasons(self) -> Reasons:
        return (Reason("declared"),) if self.probability else ()

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return CertainCalls((), self.probability > 0)


class FailForm(StepForm):
    kind = "fail"

    fail: Probability = Field(examples=["0.1%"])
    draw: Draw = Field("attempt", examples=["request"])

    def resolve(self, scope: StepScope) -> Fail:
        return Fail(self.fail, self.draw)


CODE = 9


def lower(step: Fail, program: StepProgramBuilder, path: str, level: int) -> None:
    program.emit(CODE, path, x=step.probability, kept=step.draw == "request")


@kernel(void, STATE, i8, inline=True)
def run_fail_step(S, row):
    task = S.task[row]
    if uniform(step_random_key(S, row), 0) < S.step[task.pc].x:
        trace_event(S, path_codes.TASK_FAILS, row, 0)
        task.pc = FAILED_PC
    else:
        task.pc += 1
