"""Steps that are registered classes with one compiled function, of plugins above all, and records at each instance."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Annotated, Any, ClassVar

import numpy as np
from pydantic import Field, PlainValidator, ValidationInfo, WithJsonSchema

from sim.core.compiled.addresses import address_of, invoke
from sim.core.compiled.jit import i8, kernel
from sim.kernel.rpc import hooked
from sim.kernel.state.codes import DATA, FAILED_PC, IN_IO, NONE, STEP
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE
from sim.model.forms import StepForm, StepScope
from sim.model.forms.fields import form_with
from sim.model.forms.hooked import canonical_example, read_use
from sim.model.steps.draws import draw_key
from sim.model.steps.program import Program
from sim.model.steps.step import Demand, Step

STEPS: dict[str, type[HookedStep]] = {}


class HookedStep(hooked.Hooked):
    """A step that says how long it waits, from what its instance remembers.

    `enter(client, now, key, priority, labels, deadline, seed) -> float`, with those that it needs: seconds until the
    handler goes on; negative: the step fails. `client` is a record of the instance (`client_state`), new in each
    replication and after each crash. `uniform(seed, k)`, k = 0, 1 …, are the step's own draws, the others what the
    request carries (`sim.kernel.rpc.hooked.REQUEST_ARGUMENTS`).
    """

    noun = "step"
    hooks = {"enter": hooked.Hook(float, ("client", "now", *hooked.REQUEST_ARGUMENTS, "seed"))}
    request = "S.task[row]"
    record: ClassVar[str] = ""
    """Steps of one service that name the same here share one record, that of the first. Their fields are the same."""
    takes_time: ClassVar[bool] = True

    enter: ClassVar[Callable[..., Any]]


class HookedForm(StepForm):
    """Base of the forms that `register` makes; the one field has the step's name and holds its parameters."""

    def resolve(self, scope: StepScope) -> Hooked:
        return Hooked(self.kind, getattr(self, self.kind))


def register(kind: type[HookedStep]) -> type[HookedStep]:
    """Make a step known: from now on `{name: {parameters}}` may stand in a list of steps."""
    hooked.register_hooked(kind, STEPS)

    def read(value: Any, info: ValidationInfo) -> dict[str, Any]:
        return read_use(STEPS, "step", {kind.name: value}, info)[1]

    parameters = Annotated[Any, PlainValidator(read), WithJsonSchema({"type": "object"})]
    example = canonical_example(STEPS, kind.name).removeprefix(f"{{{kind.name}: ").removesuffix("}")
    body = {"kind": kind.name, "__module__": kind.__module__, "__doc__": kind.__doc__}
    form_with({kind.name: (parameters, Field(examples=[example]))}, f"{kind.__name__}Form", HookedForm, body)
    return kind


@dataclass(frozen=True, slots=True)
class Hooked(Step):
    step: str
    params: dict[str, Any] = field(default_factory=dict)

    can_fail = True

    def demand(self, to: Demand, reached: float) -> None:
        if STEPS[self.step].takes_time:
            to.note(f"the time of {self.step} is not known and not counted")


CODE = 14


def lower(step: Hooked, program: Program, path: str, level: int) -> None:
    """Row fields: a cell of the instance, the address of the step's function."""
    kind = STEPS[step.step]
    program.emit(CODE, path, a=program.names.cell(kind, step.params), hook=hooked.addresses(kind)["enter"])


@kernel(i8, STATE, i8, inline=True)
def enter(S, row):
    """Returns 1 where the task waits."""
    task = S.task[row]
    step = S.step[task.pc]
    cell = S.instance[task.instance].cells + step.a
    bits = invoke(step.hook, address_of(S), row, draw_key(S, row), cell, 0.0, NONE)
    wait = np.int64(bits).view(np.float64)
    if wait < 0.0:
        task.pc = FAILED_PC
        return 0
    task.pc += 1
    if wait > 0.0:
        task.state = IN_IO
        schedule(S, S.now + wait, DATA, STEP, row, task.generation)
    return 1 if wait > 0.0 else 0
