"""`repeat`: the same steps several times."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, ClassVar

import numpy as np
from pydantic import Field, PlainValidator, WithJsonSchema

from sim.core.compiled.jit import i8, kernel, void
from sim.core.distributions import Parameter
from sim.core.errors import DsimError, InputProblem
from sim.kernel.state.codes import LOOP_DEPTH
from sim.kernel.state.tables import STATE
from sim.model.forms import Form, StepForm, Steps, StepScope, shares
from sim.model.forms.base import MistakeError, read_each, show
from sim.model.forms.parameters import read_value, value_schema
from sim.model.forms.weights import WEIGHT_SCHEMA, read_weight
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
    mean_rounds,
    sequence_certain_calls,
    sequence_failure_rate,
)

MAX_DISTINCT_COUNTS = 1000
"""Maximum number of distinct iteration counts that one step may draw from."""
_RANGE = r"\s*([0-9]{1,9})\s*\.\.\s*([0-9]{1,9})\s*"
_COUNT = Parameter("integer", at_least=1)
IterationCounts = tuple[tuple[int, float], ...]
"""Distribution of the number of iterations, as (count, probability) pairs."""


@dataclass(frozen=True, slots=True)
class Repeat(Step):
    """A loop over `steps`. It runs `times` iterations, or a number drawn from `turns`, of which `times` is the
    largest."""

    times: int
    steps: tuple[Any, ...]
    turns: IterationCounts = ()

    loops: ClassVar[bool] = True

    @property
    def _iteration_counts(self) -> IterationCounts:
        return self.turns or ((self.times, 1.0),)

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.steps,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        body = sequence_failure_rate(self.steps, failures)
        share = sum(weight * (1.0 - (1.0 - body.share) ** times) for times, weight in self._iteration_counts)
        return FailureRate(min(share, 1.0), min(1.0 - (1.0 - body.lasting) ** self._iteration_counts[0][0], share))

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return sequence_certain_calls(self.steps, failing)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        goes_on = 1.0 - sequence_failure_rate(self.steps, to.failing).share
        to.add_steps(
            self.steps, reached * sum(weight * mean_rounds(goes_on, times) for times, weight in self._iteration_counts)
        )

    def uncontended_time(self, at: LatencyModel) -> Any:
        if not self.turns:
            return at.loop_time(self.steps, self.times)
        return at.choice_time(
            [weight for _, weight in self.turns], [at.loop_time(self.steps, times) for times, _ in self.turns]
        )


def _read_count_range(value: Any) -> range:
    """Read `3` or `2..8` as a range of iteration counts."""
    ends = re.fullmatch(_RANGE, value) if isinstance(value, str) else None
    low, high = (read_value(_COUNT, end) for end in (map(int, ends.groups()) if ends else (value, value)))
    if high < low:
        raise MistakeError(f"got {show(value)}; must rise; write {high}..{low}")
    return range(low, high + 1)


def read_iteration_counts(value: Any) -> IterationCounts:
    """Read iteration counts: `3`, a uniform range `2..8`, or weighted entries such as `{1: 70%, 2..8: 30%}`."""
    if isinstance(value, Mapping) and value:
        ranges, weights = zip(
            *read_each(value, lambda item: (_read_count_range(item[0]), read_weight(item[1]))), strict=True
        )
        parts = list(zip(ranges, shares(weights), strict=True))
    else:
        parts = [(_read_count_range(value), 1.0)]
    if (count := sum(len(numbers) for numbers, _ in parts)) > MAX_DISTINCT_COUNTS:
        raise MistakeError(f"got {count:,} different numbers; must be at most {MAX_DISTINCT_COUNTS:,}")
    found: dict[int, float] = {}
    for numbers, share in parts:
        found |= {times: found.get(times, 0.0) + share / len(numbers) for times in numbers}
    return tuple(sorted(found.items()))


ITERATIONS_SCHEMA = {
    "anyOf": [
        value_schema(_COUNT),
        {"type": "string", "pattern": f"^{_RANGE}$"},
        {"type": "object", "minProperties": 1, "additionalProperties": WEIGHT_SCHEMA},
    ]
}


class TurnsForm(Form):
    shape = "a mapping such as {times: 3, steps: [{io: 5ms}]}"

    times: Annotated[IterationCounts, PlainValidator(read_iteration_counts), WithJsonSchema(ITERATIONS_SCHEMA)] = Field(
        examples=[3]
    )
    steps: Steps = Field(examples=["[{io: 5ms}]"])

    rules = ({"properties": {"steps": {"minItems": 1}}},)

    def problems(self) -> Iterator[InputProblem]:
        if not self.steps:
            yield InputProblem(
                ("steps",), "got an empty list; must have at least one step; write e.g. steps: [{io: 5ms}]"
            )


class RepeatForm(StepForm):
    kind = "repeat"

    repeat: TurnsForm = Field(examples=["{times: 3, steps: [{io: 5ms}]}"])

    def resolve(self, scope: StepScope) -> Repeat:
        turns = self.repeat.times
        return Repeat(turns[-1][0], scope.steps(self.repeat.steps), turns if len(turns) > 1 else ())


CODE, LOOP_END_CODE = 7, 8
ONE = np.uint64(1)


def lower(step: Repeat, program: StepProgramBuilder, path: str, level: int) -> None:
    """Emit a loop: a start row, the body, and an end row. Field a of both rows is the nesting level.

    In the start row, b is the iteration count; if that is random, c branch rows from b hold the possible counts. In the
    end row, b is the body's first row.
    """
    if level >= LOOP_DEPTH:
        raise DsimError(
            f"{path}: repeats nested {level + 1} deep; at most {LOOP_DEPTH}; move the inner ones to a service"
        )
    first = program.reserve_branches([weight for _, weight in step.turns])
    for number, (times, _) in enumerate(step.turns):
        program.set_branch(first + number, times)
    effects = program.names.effects
    before, next_item, after = effects.items.around_loop(step.steps, level) if effects else ((), (), ())
    program.emit_sequence(before, path, level)
    # A retry must have the same items as the original, so it keeps a random count.
    program.emit(CODE, path, a=level, b=first if step.turns else step.times, c=len(step.turns), kept=bool(before))
    entry = program.emit_sequence((*step.steps, *next_item), f"{path}/repeat", level + 1)
    program.emit(LOOP_END_CODE, a=level, b=entry)
    program.emit_sequence(after, path, level)


@kernel(void, STATE, i8, inline=True)
def start_loop(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    task.turn[step.a] = S.branch[draw_branch(S, row, step.b, step.c)].pc if step.c else step.b
    task.pc += 1


@kernel(void, STATE, i8, inline=True)
def end_iteration(S, row):
    """Finish one iteration of a loop: jump back to its body, or continue after it."""
    task = S.task[row]
    step = S.step[task.pc]
    task.turn[step.a] -= 1
    if task.turn[step.a] > 0:
        task.visit += ONE
        task.pc = step.b
    else:
        task.pc += 1
