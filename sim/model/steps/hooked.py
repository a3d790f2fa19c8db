"""Custom steps, mainly for plugins: registered classes with one compiled hook and a state record per instance."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Annotated, Any, ClassVar

import numpy as np
from pydantic import Field, PlainValidator, ValidationInfo, WithJsonSchema

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import i8, kernel
from sim.core.compiled.user_hooks import is_users
from sim.kernel.rpc import hooked
from sim.kernel.state.codes import DATA, FAILED_PC, IN_IO, NONE, STEP
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE
from sim.model.forms import StepForm, StepScope
from sim.model.forms.fields import make_form_subclass
from sim.model.forms.hooked import canonical_example, read_plugin_choice
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps.draws import step_random_key
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step

STEPS: dict[str, type[HookedStep]] = {}


class HookedStep(hooked.HookPlugin):
    """Base class of custom steps that compute their duration from per-instance state.

    `enter(client, now, key, priority, labels, deadline, seed) -> float` takes any subset of these parameters. It
    returns the seconds until the handler continues, or a negative number to fail the step. `client` is the instance's
    record (`client_state`), which is reset in each replication and after each crash. `uniform(seed, k)`, k = 0, 1 …,
    gives the step's random draws. The other parameters describe the request
    (`sim.kernel.rpc.hooked.REQUEST_ARGUMENTS`).
    """

    noun = "step"
    hooks = {"enter": hooked.Hook(float, ("client", "now", *hooked.REQUEST_ARGUMENTS, "seed"))}
    request = "S.task[row]"
    record: ClassVar[str] = ""
    """Name under which custom steps share state. Steps of a service with the same name use one state record, and must
    declare the same fields."""
    takes_time: ClassVar[bool] = True
    caveat: ClassVar[str] = ""
    """An effect of the step that `dsim explain` does not count, as a sentence without a final full stop."""

    enter: ClassVar[Callable[..., Any]]

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        """Return the reasons for which the step can fail. dsim's own steps declare theirs."""
        return (Reason("custom_step", cls.name),) if is_users(cls) else ()


class HookedForm(StepForm):
    """Base class of the forms that `register` creates. Their only field is named after the step and holds its
    parameters."""

    def resolve(self, scope: StepScope) -> Hooked:
        return Hooked(self.kind, getattr(self, self.kind))


def register(kind: type[HookedStep]) -> type[HookedStep]:
    """Register a custom step, so that `{name: {parameters}}` can be used in a list of steps."""
    hooked.register_hook_plugin(kind, STEPS)

    def read(value: Any, info: ValidationInfo) -> dict[str, Any]:
        return read_plugin_choice(STEPS, "step", {kind.name: value}, info)[1]

    parameters = Annotated[Any, PlainValidator(read), WithJsonSchema({"type": "object"})]
    example = canonical_example(STEPS, kind.name).removeprefix(f"{{{kind.name}: ").removesuffix("}")
    body = {"kind": kind.name, "__module__": kind.__module__, "__doc__": kind.__doc__}
    make_form_subclass({kind.name: (parameters, Field(examples=[example]))}, f"{kind.__name__}Form", HookedForm, body)
    return kind


@dataclass(frozen=True, slots=True)
class Hooked(Step):
    step: str
    params: dict[str, Any] = field(default_factory=dict)

    can_fail = True

    def _own_reasons(self) -> Reasons:
        return STEPS[self.step]._reasons(self.params)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        if STEPS[self.step].takes_time:
            to.add_caveat(f"the time of {self.step} is not known and not counted")
        if STEPS[self.step].caveat:
            to.add_caveat(STEPS[self.step].caveat)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.CODE, self.step)


CODE = 14
CONTROL_CODE = 24
"""An instruction whose hook sets the task's next instruction itself, and returns whether the task waits."""


def lower(step: Hooked, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a custom step into a kernel instruction (operand `a`: index of the step's state record within the
    instance, `hook`: address of the step's compiled function)."""
    kind = STEPS[step.step]
    program.emit(
        CODE, path, a=program.names.cell(kind, step.params), hook=hooked.compiled_hook_addresses(kind)["enter"]
    )


@kernel(i8, STATE, i8, inline=True)
def run_custom_step(S, row):
    """Run a custom step's hook. Return 1 if the task now waits, and otherwise 0."""
    task = S.task[row]
    step = S.step[task.pc]
    cell = S.instance[task.instance].cells + step.a
    bits = call_by_address(step.hook, address_of(S), row, step_random_key(S, row), cell, 0.0, NONE)
    wait = np.int64(bits).view(np.float64)
    if wait < 0.0:
        task.pc = FAILED_PC
        return 0
    task.pc += 1
    if wait > 0.0:
        task.state = IN_IO
        schedule(S, S.now + wait, DATA, STEP, row, task.generation)
    return 1 if wait > 0.0 else 0
