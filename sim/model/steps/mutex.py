"""`mutex`: runs steps while the request holds a lock of its own process.

Waiters get the lock in order of arrival. A waiting request keeps its worker, but uses no CPU.
"""

from collections.abc import Generator, Sequence
from dataclasses import dataclass, replace
from typing import Annotated, Any, ClassVar

from sim.kernel.state.codes import BODY
from sim.model.forms import Form, MistakeError, StepForm, Steps, StepScope, inside
from sim.model.forms.fields import Duration, Identifier, choice_field, declare_optional, require
from sim.model.reporting import waits
from sim.model.steps import behaviour
from sim.model.steps.program import END_CODE, StepProgramBuilder
from sim.model.steps.step import (
    DemandCollector,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
    sequence_failure_rate,
    walk_steps,
)


@dataclass(frozen=True, slots=True)
class Mutex(Step):
    """A step that runs `steps` under a lock of its process. It fails after waiting `wait_s`; None means never."""

    key: str
    is_exclusive: bool
    wait_s: float | None
    steps: tuple[Any, ...]
    endpoint: str = ""
    """The handler that has this step, as `service.endpoint`; set when the step is lowered."""

    can_fail = True
    starts_tasks: ClassVar[bool] = True

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.steps,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return sequence_failure_rate(self.steps, failures)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        if not self.is_exclusive:
            to.add_caveat(f"shared holds of the mutex {self.key} are not counted")
        to.add_steps(self.steps, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.sequence_time(self.steps)

    def handle(self, request: Any) -> Generator[Any, Any]:
        yield from request.cluster.mutexes.run_locked(request, self)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.LOCK, self.key)


class MutexSettingsForm(Form):
    shape = "a mapping such as {key: index, steps: [{cpu: 1ms}]}"

    key: Identifier = require("the name of the mutex; each instance of the service has its own", "index")
    mode: Annotated[str, *choice_field("exclusive", "shared")] = declare_optional(
        "`shared` is the read side of a read-write lock", "shared", "exclusive"
    )
    wait: Duration | None = declare_optional("how long to wait before failing", "5s", None, left_out="no limit")
    steps: Steps = require("the steps that run under the mutex", "[{cpu: 1ms}]")


class MutexForm(StepForm):
    kind = "mutex"

    mutex: MutexSettingsForm = require("runs steps under a lock of the process", "{key: index, steps: [{cpu: 1ms}]}")

    def resolve(self, scope: StepScope) -> Mutex:
        form = self.mutex
        steps = scope.steps(form.steps)
        if any(isinstance(step, Mutex) and step.key == form.key for step in walk_steps(steps)):
            with inside("mutex", "key"):
                text = f"got {form.key}, but a mutex inside its steps has the same key, and could wait for ever"
                raise MistakeError(f"{text}; give the inner mutex another key, or remove it")
        return Mutex(form.key, form.mode == "exclusive", form.wait, steps)


def lower(step: Mutex, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `mutex` step into an instruction that runs `Mutex.handle`; its steps become a separate program."""
    row, placed = program.emit(behaviour.CODE, path), replace(step, endpoint=program.endpoint)

    def body() -> None:
        entry = program.emit_sequence(step.steps, f"{path}/mutex", 0)
        program.emit(END_CODE, a=BODY)
        program.rows[row]["a"] = program.names.behaviour(placed, [entry])

    program.defer(body)
