"""`publish`: a message for a queue. The handler waits until the broker has confirmed it, unless `confirm: false`.

It is a call to the broker, with the policy that `calls` gives it. One that is repeated after a timeout may leave two
messages. Without confirmation, the publisher does not notice a lost message.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from pydantic import Field

from sim.core.compiled.jit import b1, i8, kernel
from sim.core.errors import InputProblem
from sim.kernel.state.codes import BY_LIBRARY, IN_IO, PUBLISH_ASYNC, READY
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.tables import STATE
from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm, Reference, StepForm, StepScope, inside
from sim.model.forms.fields import REFERENCE_SCHEMA, Flag, Identifier, declare_optional
from sim.model.reporting import waits
from sim.model.steps.call import Call
from sim.model.steps.keys import by_field
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step

HEARTBEAT_TIMEOUT_S = 60.0
"""Heartbeat timeout in seconds, after which a client's connection and its unconfirmed messages are lost."""


@dataclass(frozen=True, slots=True)
class SendOff(Step):
    """A step that publishes a message through `call` without waiting for confirmation."""

    call: Call

    def calls_made(self) -> tuple[Call, ...]:
        return (self.call,)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_call(self.call, reached)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.QUEUE, "producer's buffer")


class PublishForm(StepForm):
    kind = "publish"
    shorthand = REFERENCE_SCHEMA

    publish: Reference = Field(examples=["jobs.mail"])
    confirm: Flag = Field(True, examples=["false"])
    optional: Flag = Field(False, examples=["true"])
    by: Identifier | None = by_field()
    endpoint: Identifier | None = declare_optional(
        "the kind of job: the consumer's endpoint that handles it", "mail", left_out="the one that `consume` names"
    )

    def problems(self) -> Iterator[InputProblem]:
        if self.optional and not self.confirm:
            yield InputProblem(
                ("optional",), "a publish step that waits for no confirmation never fails; remove it", is_idle=True
            )

    def resolve(self, scope: StepScope) -> Call | SendOff:
        with inside("publish"):
            broker, queue = scope.queue(self.publish)
        policy = scope.policy(broker, queue, CallPolicyForm())
        if self.endpoint:
            with inside("endpoint"):
                scope.check_job(broker, queue, self.endpoint)
            policy = replace(policy, job=self.endpoint)
        if self.confirm:
            return Call(broker, queue, policy, self.optional)
        unconfirmed = CallPolicy(policy.balance, HEARTBEAT_TIMEOUT_S, transport=policy.transport, job=policy.job)
        return SendOff(Call(broker, queue, unconfirmed))


CODE = 16


def lower(step: SendOff, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile an unconfirmed `publish` step into a kernel instruction whose operand `a` is the index of the call edge
    to the broker."""
    program.emit(CODE, path, a=program.names.edge(step.call, program.endpoint))


@kernel(i8, STATE, i8)
def broker_row_of_edge(S, edge):
    """Return the kernel table index of the message broker that a call edge leads to."""
    b = 0
    while S.instance[S.broker[b].instance].service != S.edge[edge].service:
        b += 1
    return b


@kernel(b1, STATE, i8, inline=True)
def run_async_publish_step(S, row):
    """Publish without confirmation, and return whether the task must wait.

    A client library may block the task, so its rules first get PUBLISH_ASYNC with the task as row and 1 + the broker's
    row as value.
    """
    edge = S.step[S.task[row].pc].a
    by_library = S.edge[edge].route == BY_LIBRARY
    if by_library:
        b, S.task[row].state = broker_row_of_edge(S, edge), READY
        call_compiled_unit(S, S.broker[b].rules, PUBLISH_ASYNC, row, 1 + b)
    call_compiled_unit(S, S.queues, PUBLISH_ASYNC, row, 0)
    return by_library and S.task[row].state == IN_IO
