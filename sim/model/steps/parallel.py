"""`parallel`: several branches at once; with `need` a race."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Any, ClassVar

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.core.errors import InputProblem
from sim.kernel.metrics.answers import OPTIONAL_REPLY
from sim.kernel.state.codes import IN_JOIN
from sim.kernel.state.events import wake_task
from sim.kernel.state.rows import new_branch
from sim.kernel.state.tables import STATE
from sim.model.forms import Branches, Form, StepForm, StepScope
from sim.model.forms.fields import Count, Flag, Rest, count_field
from sim.model.forms.steps import BRANCHES_SCHEMA
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import (
    NEVER_FAILS,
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
class Parallel(Step):
    """A step that runs branches concurrently until `need` of them succeed. With `cancel`, the rest are then
    cancelled."""

    branches: tuple[tuple[Any, ...], ...]
    need: int
    cancel: bool = False
    optional: bool = False
    _is_internal: bool = field(default=False, kw_only=True)
    """Whether a built-in step has made it optional. If it then fails, the handler's answer is still complete."""

    starts_tasks: ClassVar[bool] = True

    @property
    def optional_mode(self) -> int:
        """The field `optional` of its instruction."""
        return OPTIONAL_REPLY if self.optional and not self._is_internal else int(self.optional)

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return self.branches

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        """Return the probability that fewer than `need` branches succeed."""
        if self.optional:
            return NEVER_FAILS
        branches = [sequence_failure_rate(branch, failures) for branch in self.branches]
        return FailureRate(
            1.0 - _probability_of_at_least(self.need, [1.0 - branch.share for branch in branches]),
            1.0 - _probability_of_at_least(self.need, [1.0 - branch.lasting for branch in branches]),
        )

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        """Return the calls that are certain to happen. All branches start at once, but may be cancelled before they
        call."""
        branches = [sequence_certain_calls(branch, failing) for branch in self.branches]
        safe = sum(not branch.can_fail for branch in branches)
        decided_early = self.need < len(branches) or safe < len(branches)
        calls = () if self.cancel and decided_early else tuple(call for branch in branches for call in branch.calls)
        return CertainCalls(calls, not self.optional and safe < self.need)

    def may_cancel(self, failures: FailureRates) -> bool:
        can_fail = any(sequence_failure_rate(branch, failures).share > 0.0 for branch in self.branches)
        return self.cancel and (can_fail or self.need < len(self.branches))

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        if self.may_cancel(to.failing):
            to.add_caveat("branches that are cancelled are counted in full; the true saturation load may be higher")
        for branch in self.branches:
            to.add_steps(branch, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.join_time([at.sequence_time(branch) for branch in self.branches], self.need)


def _probability_of_at_least(need: int, probabilities: Sequence[float]) -> float:
    """Return the probability that at least `need` of these independent events happen."""
    counts = [1.0] + [0.0] * len(probabilities)
    for p in probabilities:
        for happened in range(len(counts) - 1, 0, -1):
            counts[happened] += p * (counts[happened - 1] - counts[happened])
        counts[0] *= 1.0 - p
    return min(sum(counts[need:]), 1.0)


MAX_TIMES = 1000


class BranchingForm(Form):
    shape = "a list of branches, or a mapping such as {need: 1, rest: cancel, of: [{call: a}, {call: b}]}"

    shorthand = BRANCHES_SCHEMA

    of: Branches = Field(examples=["[{call: cart}, {call: price}]"])
    times: Annotated[int, *count_field(1, MAX_TIMES)] = Field(1, examples=[100])
    need: Count | None = Field(None, examples=[1])
    rest: Rest = Field("continue", examples=["cancel"])

    @classmethod
    def expand(cls, value: Any) -> Any:
        return {"of": value} if isinstance(value, list) else value

    def problems(self) -> Iterator[InputProblem]:
        count = self.times * len(self.of)
        if self.need is not None and self.need > count:
            yield InputProblem(("need",), f"got {self.need} of {count} branches; must be at most {count}")


class ParallelForm(StepForm):
    kind = "parallel"

    parallel: BranchingForm = Field(examples=["[{call: cart}, {call: price}]"])
    optional: Flag = Field(False, examples=["true"])

    def resolve(self, scope: StepScope) -> Parallel:
        form = self.parallel
        branches = tuple(scope.steps(branch) for branch in form.of) * form.times
        return Parallel(branches, form.need or len(branches), form.rest == "cancel", self.optional)


CODE = 5


def lower(step: Parallel, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `parallel` step into a kernel instruction (operand `a`: index of the first branch, `b`: whether to
    cancel the rest, `c`: number of branches, `d`: successes needed)."""
    count = len(step.branches)
    first = program.reserve_branches([0.0] * count)
    program.emit(CODE, path, a=first, b=step.cancel, c=count, d=step.need, optional=step.optional_mode)
    is_race = step.need == 1  # its branches are attempts at the same work
    effects = program.names.effects
    bodies = effects.items.separate(step.branches) if effects and not is_race else step.branches

    def branches() -> None:
        for number, steps in enumerate(bodies):
            program.set_branch(first + number, program.emit_terminated_sequence(steps, f"{path}/parallel/{number}", 0))

    program.defer(branches)


@kernel(void, STATE, i8, inline=True)
def run_parallel_step(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    task.state = IN_JOIN
    task.join_open = step.c
    task.join_needed = step.d
    for number in range(step.c):
        branch = new_branch(S, row)
        S.task[branch].pc = S.branch[step.a + number].pc
        wake_task(S, branch)
