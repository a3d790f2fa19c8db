"""`call`: a request to another service's endpoint."""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.metrics.answers import OPTIONAL_REPLY
from sim.kernel.rpc.calls import new_call_for_step, start_call
from sim.kernel.state.codes import IN_CALL
from sim.kernel.state.tables import STATE
from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm, DistributionField, MistakeError, Reference, StepForm, StepScope, inside
from sim.model.forms.fields import REFERENCE_SCHEMA, Duration, Flag, Identifier, declare_optional
from sim.model.steps.keys import by_field, table_field
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.server_cpu import server_cpu_field
from sim.model.steps.step import (
    NEVER_FAILS,
    CertainCalls,
    DemandCollector,
    EndpointName,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
    mean_rounds,
)


@dataclass(frozen=True, slots=True)
class Call(Step):
    """A call to an endpoint, with the caller's fully merged policy."""

    service: str
    endpoint: str
    policy: CallPolicy
    optional: bool = False
    _is_internal: bool = field(default=False, kw_only=True)
    """Whether a built-in step has made it optional. If it then fails, the handler's answer is still complete."""

    @property
    def callee(self) -> EndpointName:
        return self.service, self.endpoint

    @property
    def optional_mode(self) -> int:
        """The field `optional` of its instruction."""
        return OPTIONAL_REPLY if self.optional and not self._is_internal else int(self.optional)

    def calls_made(self) -> tuple[Call, ...]:
        return (self,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return NEVER_FAILS if self.optional else analyse_call_with_retries(failures[self.callee], self.policy).failing

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return CertainCalls((self.callee,), not self.optional and self.callee in failing)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_call(self, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.call_time(self)


class RetriedCall(NamedTuple):
    """Analytic summary of one call: its mean number of attempts, and its failure rate after the last."""

    attempts: float
    failing: FailureRate


def analyse_call_with_retries(callee: FailureRate, policy: CallPolicy) -> RetriedCall:
    """Return the mean attempts and failure rate of a call, given the callee's failure rate and the retry policy."""
    most = policy.most_attempts if policy.retry and "error" in policy.retry.on else 1
    q = callee.transient_share
    return RetriedCall(
        mean_attempts(callee, most), FailureRate(callee.lasting + (1.0 - callee.lasting) * q**most, callee.lasting)
    )


def mean_attempts(callee: FailureRate, most: int) -> float:
    """Return the mean number of attempts until a success, up to `most`, given the callee's failure rate."""
    return callee.lasting * most + (1.0 - callee.lasting) * mean_rounds(callee.transient_share, most)


class CallForm(StepForm, CallPolicyForm):
    """Form of a `call` step. Call policy keys may be written next to `call`, where they override all wider policies."""

    kind = "call"
    alone = "call"
    shorthand = REFERENCE_SCHEMA

    call: Reference = Field(examples=["orders.place"])
    optional: Flag = Field(False, examples=["true"])
    by: Identifier | None = by_field()
    table: Identifier | None = table_field()
    server_cpu: DistributionField | None = server_cpu_field()
    each: Duration | None = declare_optional("added to `server_cpu` for each item of the caller's batch", "50us")

    def resolve(self, scope: StepScope) -> Call:
        with inside("call"):
            service, endpoint = scope.callee(self.call)
        call = Call(service, endpoint, scope.policy(service, endpoint, self), self.optional)
        if self.server_cpu is not None:
            call = scope.with_server_cpu(call, self.server_cpu, self, self.each or 0.0)
        elif self.each is not None:
            with inside("each"):
                raise MistakeError("needs server_cpu, to which it adds; or put it on a cpu or io step of the callee")
        return call


CODE = 4


def lower(step: Call, program: StepProgramBuilder, path: str, level: int) -> None:
    program.emit(CODE, path, a=program.names.edge(step, program.endpoint), optional=step.optional_mode)


@kernel(void, STATE, i8, inline=True)
def run_call_step(S, row):
    task = S.task[row]
    call_row = new_call_for_step(S, row)
    S.call[call_row].task = row
    if S.step[task.pc].b:  # a branch of a broadcast
        S.call[call_row].pinned = task.found
    task.awaits = call_row
    task.state = IN_CALL
    start_call(S, call_row)
