"""`send`: work for the workers behind one of the service's channels (`channels:`), as in Go: `jobs <- job`.

The task waits until the channel takes the work; `sim.kernel.messaging.go_channels` has the rules. With `reply` it then
waits until the work is done, with all that the workers sent on meanwhile: a reply channel, or a WaitGroup's `Wait`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging.go_channels import SELECT_TIMER
from sim.kernel.state.codes import SEND
from sim.kernel.state.hooks import call_unit
from sim.kernel.state.tables import STATE
from sim.model.forms import StepForm, StepScope, inside
from sim.model.forms.fields import Flag, Identifier
from sim.model.steps.choose import Choose
from sim.model.steps.parallel import Parallel
from sim.model.steps.program import Program
from sim.model.steps.step import (
    SAFE,
    Course,
    Demand,
    EndpointName,
    Failing,
    FailingOf,
    Place,
    Step,
    course_of,
    failing_steps,
)


@dataclass(frozen=True, slots=True)
class Case:
    """A channel of the service, and what is done with work from it; nothing where it leads back to where it began."""

    service: str
    channel: str
    work: tuple[Any, ...] = ()

    @property
    def name(self) -> EndpointName:
        """What stands for the workers' steps where endpoints are looked at."""
        return name_of(self.service, self.channel)


def name_of(service: str, channel: str) -> EndpointName:
    return service, f"channel {channel}"


@dataclass(frozen=True, slots=True)
class Send(Step):
    """Into the first of some channels that takes it. After `patience_s` (None: never) the task does `other`."""

    cases: tuple[Case, ...]
    reply: bool = False
    patience_s: float | None = None
    other: tuple[Any, ...] = ()

    def parts(self) -> tuple[Sequence[Step], ...]:
        return (self.other,)

    def failing(self, of: FailingOf) -> Failing:
        """As far as the work fails; whether a channel takes it depends on the load."""
        if not self.reply:
            return SAFE
        failing = [failing_steps(whole(case.work), of) for case in self.cases]
        return Failing(*(sum(part) / len(failing) for part in zip(*failing, strict=True)))

    def course(self, failing: frozenset[EndpointName]) -> Course:
        """Certain is only a send into one channel that waits for as long as it takes."""
        can_fail = self.reply and any(case.name in failing for case in self.cases)
        is_certain = len(self.cases) == 1 and self.patience_s is None
        return Course((self.cases[0].name,) if is_certain else (), can_fail or course_of(self.other, failing).can_fail)

    def demand(self, to: Demand, reached: float) -> None:
        to.note("workers that a full channel blocks are not counted as busy; the true saturation load may be lower")
        for case in self.cases:
            to.work(case, reached / len(self.cases))

    def time(self, at: Place) -> Any:
        if not self.reply:
            return at.nothing()
        return at.one_of([1.0 / len(self.cases)] * len(self.cases), [at.steps(whole(c.work)) for c in self.cases])


def whole(work: tuple[Any, ...]) -> tuple[Any, ...]:
    """What a reply waits for: the steps, and beside the rest of them the work that they send on."""
    for number, step in enumerate(work):
        if isinstance(step, Send) and not step.reply:
            sent = tuple(whole(case.work) for case in step.cases)
            both = sent[:1] if len(sent) == 1 else ((Choose((1.0 / len(sent),) * len(sent), sent),),)
            return (*work[:number], Parallel((*both, whole(work[number + 1 :])), 2))
    return work


class SendForm(StepForm):
    kind = "send"

    send: Identifier = Field(examples=["jobs"])
    reply: Flag = Field(False, examples=["true"])

    def resolve(self, scope: StepScope) -> Send:
        with inside("send"):
            return Send((Case(*scope.channel(self.send)),), self.reply)


CODE = 17


def lower(step: Send, program: Program, path: str, level: int) -> None:
    """Row fields: a first branch (a pipe for each case, then the entry of `other`), c cases, b waits for the reply,
    x patience in s; -1: without end, d the row that its clock runs."""
    first = program.reserve_branches([0.0] * (len(step.cases) + 1))
    for number, case in enumerate(step.cases):
        program.set_branch(first + number, program.names.pipe(case.service, case.channel))
    patience_s = -1.0 if step.patience_s is None else step.patience_s
    row = program.emit(CODE, path, a=first, b=step.reply, c=len(step.cases), x=patience_s)

    def other() -> None:
        program.rows[row]["d"] = program.emit(CODE, d=SELECT_TIMER)
        entry = program.closed_sequence(step.other, f"{path}/else", level, back_to=row + 1)
        program.set_branch(first + len(step.cases), entry)

    program.later(other)


@kernel(void, STATE, i8, inline=True)
def enter(S, row):
    call_unit(S, S.go_channels, SEND, row, 0)
