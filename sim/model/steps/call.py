"""`call`: a request to another service's endpoint."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.rpc.calls import new_call_for_step, start_call
from sim.kernel.state.codes import IN_CALL
from sim.kernel.state.tables import STATE
from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm, Reference, StepForm, StepScope, inside
from sim.model.forms.fields import REFERENCE_SCHEMA, Flag
from sim.model.steps.program import Program
from sim.model.steps.step import SAFE, Course, Demand, EndpointName, Failing, FailingOf, Place, Step, rounds


@dataclass(frozen=True, slots=True)
class Call(Step):
    """The callee and the caller's policy towards it, all precedence resolved."""

    service: str
    endpoint: str
    policy: CallPolicy
    optional: bool = False

    @property
    def callee(self) -> EndpointName:
        return self.service, self.endpoint

    def calls_made(self) -> tuple[Call, ...]:
        return (self,)

    def failing(self, of: FailingOf) -> Failing:
        return SAFE if self.optional else tries(of[self.callee], self.policy).failing

    def course(self, failing: frozenset[EndpointName]) -> Course:
        return Course((self.callee,), not self.optional and self.callee in failing)

    def demand(self, to: Demand, reached: float) -> None:
        to.call(self, reached)

    def time(self, at: Place) -> Any:
        return at.call(self)


class Tries(NamedTuple):
    """One call: the mean number of its attempts, and how it fails after the last of them."""

    attempts: float
    failing: Failing


def tries(callee: Failing, policy: CallPolicy) -> Tries:
    """A call to something that fails so, with the caller's retries."""
    most = policy.retry.attempts if policy.retry and "error" in policy.retry.on else 1
    q = callee.passing
    return Tries(attempts(callee, most), Failing(callee.lasting + (1.0 - callee.lasting) * q**most, callee.lasting))


def attempts(callee: Failing, most: int) -> float:
    """The mean number, at most `most`, at something that fails so, until one succeeds."""
    return callee.lasting * most + (1.0 - callee.lasting) * rounds(callee.passing, most)


class CallForm(StepForm, CallPolicyForm):
    """The keys of a call policy may stand beside `call`; they are the narrowest layer."""

    kind = "call"
    alone = "call"
    shorthand = REFERENCE_SCHEMA

    call: Reference = Field(examples=["orders.place"])
    optional: Flag = Field(False, examples=["true"])

    def resolve(self, scope: StepScope) -> Call:
        with inside("call"):
            service, endpoint = scope.callee(self.call)
        return Call(service, endpoint, scope.policy(service, endpoint, self), self.optional)


CODE = 4


def lower(step: Call, program: Program, path: str, level: int) -> None:
    program.emit(CODE, path, a=program.names.edge(step, program.endpoint), optional=step.optional)


@kernel(void, STATE, i8, inline=True)
def enter(S, row):
    task = S.task[row]
    call_row = new_call_for_step(S, row)
    S.call[call_row].task = row
    task.awaits = call_row
    task.state = IN_CALL
    start_call(S, call_row)
