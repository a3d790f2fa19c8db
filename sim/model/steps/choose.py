"""`choose`: one of several branches, by weight."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated, Any

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.tables import STATE
from sim.model.forms import Form, StepForm, Steps, StepScope, WeightField, inside, shares
from sim.model.forms.fields import Draw, NonEmpty
from sim.model.steps.draws import draw_branch
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import (
    CertainCalls,
    DemandCollector,
    EndpointName,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
    sequence_certain_calls,
    sequence_failure_rate,
)


@dataclass(frozen=True, slots=True)
class Choose(Step):
    """A step that runs one random branch. `weights` are positive and sum to 1, and a branch may be empty."""

    weights: tuple[float, ...]
    branches: tuple[tuple[Any, ...], ...]
    draw: str = "attempt"

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return self.branches

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        branches = [sequence_failure_rate(branch, failures) for branch in self.branches]
        share = sum(w * branch.share for w, branch in zip(self.weights, branches, strict=True))
        if self.draw == "request":
            lasting = sum(w * branch.lasting for w, branch in zip(self.weights, branches, strict=True))
        else:  # the next attempt may draw another branch: only what fails in all of them lasts
            lasting = math.prod(branch.lasting for branch in branches)
        return FailureRate(min(share, 1.0), min(lasting, share, 1.0))

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        branches = [sequence_certain_calls(branch, failing) for branch in self.branches]
        common = [call for call in branches[0].calls if all(call in other.calls for other in branches)]
        return CertainCalls(tuple(common), any(branch.can_fail for branch in branches))

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        for weight, branch in zip(self.weights, self.branches, strict=True):
            to.add_steps(branch, reached * weight)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.choice_time(self.weights, [at.sequence_time(branch) for branch in self.branches])


class OptionForm(Form):
    shape = "a mapping such as {weight: 90%, steps: [{cpu: 1ms}]}"

    weight: WeightField = Field(examples=["90%"])
    steps: Steps = Field(examples=["[{cpu: 1ms}]"])


class ChooseForm(StepForm):
    kind = "choose"

    choose: Annotated[list[OptionForm], NonEmpty] = Field(
        examples=["[{weight: 90%, steps: []}, {weight: 10%, steps: [{io: 5ms}]}]"]
    )
    draw: Draw = Field("attempt", examples=["request"])

    rules = (
        {
            "properties": {
                "choose": {"anyOf": [{"items": {"properties": {"weight": {"type": t}}}} for t in ("string", "number")]}
            }
        },
    )

    def resolve(self, scope: StepScope) -> Choose:
        branches = tuple(scope.steps(option.steps) for option in self.choose)
        with inside("choose"):
            return Choose(shares([option.weight for option in self.choose]), branches, self.draw)


CODE = 6


def lower(step: Choose, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `choose` step into a kernel instruction (operand `a`: index of the first branch, `c`: number of
    branches). Each branch ends with a jump to the next step."""
    first = program.reserve_branches(step.weights)
    row = program.emit(CODE, path, a=first, c=len(step.branches), kept=step.draw == "request")

    def branches() -> None:
        for number, steps in enumerate(step.branches):
            entry = program.emit_terminated_sequence(steps, f"{path}/choose/{number}", level, back_to=row + 1)
            program.set_branch(first + number, entry)

    program.defer(branches)


@kernel(void, STATE, i8, inline=True)
def run_choose_step(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    task.pc = S.branch[draw_branch(S, row, step.a, step.c)].pc
