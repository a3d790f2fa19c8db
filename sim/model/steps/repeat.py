"""`repeat`: the same steps several times."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, ClassVar

import numpy as np
from pydantic import Field, PlainValidator, WithJsonSchema

from sim.core.compiled.jit import i8, kernel, void
from sim.core.distributions import Parameter
from sim.core.errors import DsimError
from sim.kernel.state.codes import LOOP_DEPTH
from sim.kernel.state.tables import STATE
from sim.model.forms import Form, StepForm, Steps, StepScope, shares
from sim.model.forms.base import InputProblem, MistakeError, read_each, show
from sim.model.forms.parameters import read_value, value_schema
from sim.model.forms.weights import WEIGHT_SCHEMA, read_weight
from sim.model.steps.draws import draw_branch
from sim.model.steps.program import Program
from sim.model.steps.step import (
    Course,
    Demand,
    EndpointName,
    Failing,
    FailingOf,
    Place,
    Step,
    course_of,
    failing_steps,
    rounds,
)

MOST_NUMBERS = 1000
"""Different numbers of turns that one step may draw."""
_RANGE = r"\s*([0-9]{1,9})\s*\.\.\s*([0-9]{1,9})\s*"
_COUNT = Parameter("integer", at_least=1)
Turns = tuple[tuple[int, float], ...]
"""Numbers of turns, each with its share."""


@dataclass(frozen=True, slots=True)
class Repeat(Step):
    """`times` is the most; where there are `turns`, the number is drawn from them."""

    times: int
    steps: tuple[Any, ...]
    turns: Turns = ()

    loops: ClassVar[bool] = True

    @property
    def _turns(self) -> Turns:
        return self.turns or ((self.times, 1.0),)

    def parts(self) -> tuple[Sequence[Step], ...]:
        return (self.steps,)

    def failing(self, of: FailingOf) -> Failing:
        body = failing_steps(self.steps, of)
        share = sum(weight * (1.0 - (1.0 - body.share) ** times) for times, weight in self._turns)
        return Failing(min(share, 1.0), min(1.0 - (1.0 - body.lasting) ** self._turns[0][0], share))

    def course(self, failing: frozenset[EndpointName]) -> Course:
        return course_of(self.steps, failing)

    def demand(self, to: Demand, reached: float) -> None:
        goes_on = 1.0 - failing_steps(self.steps, to.failing).share
        to.steps(self.steps, reached * sum(weight * rounds(goes_on, times) for times, weight in self._turns))

    def time(self, at: Place) -> Any:
        if not self.turns:
            return at.turns(self.steps, self.times)
        return at.one_of([weight for _, weight in self.turns], [at.turns(self.steps, times) for times, _ in self.turns])


def _numbers(value: Any) -> range:
    """Of `3` or `2..8`."""
    ends = re.fullmatch(_RANGE, value) if isinstance(value, str) else None
    low, high = (read_value(_COUNT, end) for end in (map(int, ends.groups()) if ends else (value, value)))
    if high < low:
        raise MistakeError(f"got {show(value)}; must rise; write {high}..{low}")
    return range(low, high + 1)


def read_turns(value: Any) -> Turns:
    """`3`; `2..8`, all equally likely; or such with weights: `{1: 70%, 2..8: 30%}`."""
    if isinstance(value, Mapping) and value:
        ranges, weights = zip(*read_each(value, lambda item: (_numbers(item[0]), read_weight(item[1]))), strict=True)
        parts = list(zip(ranges, shares(weights), strict=True))
    else:
        parts = [(_numbers(value), 1.0)]
    if (count := sum(len(numbers) for numbers, _ in parts)) > MOST_NUMBERS:
        raise MistakeError(f"got {count:,} different numbers; must be at most {MOST_NUMBERS:,}")
    found: dict[int, float] = {}
    for numbers, share in parts:
        found |= {times: found.get(times, 0.0) + share / len(numbers) for times in numbers}
    return tuple(sorted(found.items()))


TURNS_SCHEMA = {
    "anyOf": [
        value_schema(_COUNT),
        {"type": "string", "pattern": f"^{_RANGE}$"},
        {"type": "object", "minProperties": 1, "additionalProperties": WEIGHT_SCHEMA},
    ]
}


class TurnsForm(Form):
    shape = "a mapping such as {times: 3, steps: [{io: 5ms}]}"

    times: Annotated[Turns, PlainValidator(read_turns), WithJsonSchema(TURNS_SCHEMA)] = Field(examples=[3])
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


CODE, TURN_CODE = 7, 8
ONE = np.uint64(1)


def lower(step: Repeat, program: Program, path: str, level: int) -> None:
    """Row fields: a nesting level, b times (first row) or the body's first row (last row). Where the number is drawn,
    the first row has c branches from b on, which hold numbers of turns instead of rows."""
    if level >= LOOP_DEPTH:
        raise DsimError(
            f"{path}: repeats nested {level + 1} deep; at most {LOOP_DEPTH}; move the inner ones to a service"
        )
    first = program.reserve_branches([weight for _, weight in step.turns])
    for number, (times, _) in enumerate(step.turns):
        program.set_branch(first + number, times)
    program.emit(CODE, path, a=level, b=first if step.turns else step.times, c=len(step.turns))
    entry = program.sequence(step.steps, f"{path}/repeat", level + 1)
    program.emit(TURN_CODE, a=level, b=entry)


@kernel(void, STATE, i8, inline=True)
def enter(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    task.turn[step.a] = S.branch[draw_branch(S, row, step.b, step.c)].pc if step.c else step.b
    task.pc += 1


@kernel(void, STATE, i8, inline=True)
def turn(S, row):
    """The body's end: once more, or on."""
    task = S.task[row]
    step = S.step[task.pc]
    task.turn[step.a] -= 1
    if task.turn[step.a] > 0:
        task.visit += ONE
        task.pc = step.b
    else:
        task.pc += 1
