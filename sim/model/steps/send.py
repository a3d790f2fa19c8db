"""`send`: passes work to the workers of one of the service's `channels:`, like `jobs <- job` in Go.

The task blocks until the channel accepts the work (`sim.kernel.messaging.go_channels`). With `reply`, it then waits
until the work is done, including any that the workers send on, like a reply channel or a WaitGroup's `Wait`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging.go_channels import SELECT_TIMER
from sim.kernel.state.codes import SEND
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.tables import STATE
from sim.model.forms import StepForm, StepScope, inside
from sim.model.forms.fields import Flag, Identifier
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps.choose import Choose
from sim.model.steps.parallel import Parallel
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
class SendCase:
    """One case of a `send` or `select` step: a Go channel, and the steps that its workers run. `work` is empty if
    sending to the channel closes a cycle of channels."""

    service: str
    channel: str
    work: tuple[Any, ...] = ()

    @property
    def name(self) -> EndpointName:
        """The pseudo-endpoint name that stands for the workers' steps in analyses."""
        return channel_endpoint(self.service, self.channel)


def channel_endpoint(service: str, channel: str) -> EndpointName:
    return service, f"channel {channel}"


@dataclass(frozen=True, slots=True)
class Send(Step):
    """A send to the first ready channel of `cases`. After `patience_s` (None: never), the task runs `other` instead."""

    cases: tuple[SendCase, ...]
    reply: bool = False
    patience_s: float | None = None
    other: tuple[Any, ...] = ()

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.other,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        """Return the failure rate of the channel work whose reply the sender waits for. Timeouts depend on the load and
        are not included."""
        if not self.reply:
            return NEVER_FAILS
        failing = [sequence_failure_rate(steps_awaited_by_reply(case.work), failures) for case in self.cases]
        return FailureRate(*(sum(part) / len(failing) for part in zip(*failing, strict=True)))

    def _own_reasons(self) -> Reasons:
        return (Reason("work_item"),) if self.reply else ()

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        """Return the calls that every execution of this step makes. Only a send to a single channel without a timeout
        is certain to happen."""
        can_fail = self.reply and any(case.name in failing for case in self.cases)
        is_certain = len(self.cases) == 1 and self.patience_s is None
        return CertainCalls(
            (self.cases[0].name,) if is_certain else (),
            can_fail or sequence_certain_calls(self.other, failing).can_fail,
        )

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat(
            "workers that a full channel blocks are not counted as busy; the true saturation load may be lower"
        )
        for case in self.cases:
            to.add_channel_work(case, reached / len(self.cases))

    def uncontended_time(self, at: LatencyModel) -> Any:
        if not self.reply:
            return at.zero_time()
        return at.choice_time(
            [1.0 / len(self.cases)] * len(self.cases),
            [at.sequence_time(steps_awaited_by_reply(c.work)) for c in self.cases],
        )

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.QUEUE, ", ".join(f"{case.service}.{case.channel}" for case in self.cases))


def steps_awaited_by_reply(work: tuple[Any, ...]) -> tuple[Any, ...]:
    """Return the worker steps that a sender with `reply` must wait for. Work that is forwarded to another channel runs
    in parallel with the remaining steps."""
    for number, step in enumerate(work):
        if isinstance(step, Send) and not step.reply:
            sent = tuple(steps_awaited_by_reply(case.work) for case in step.cases)
            both = sent[:1] if len(sent) == 1 else ((Choose((1.0 / len(sent),) * len(sent), sent),),)
            return (*work[:number], Parallel((*both, steps_awaited_by_reply(work[number + 1 :])), 2))
    return work


class SendForm(StepForm):
    kind = "send"

    send: Identifier = Field(examples=["jobs"])
    reply: Flag = Field(False, examples=["true"])

    def resolve(self, scope: StepScope) -> Send:
        with inside("send"):
            return Send((SendCase(*scope.channel(self.send)),), self.reply)


CODE = 17


def lower(step: Send, program: StepProgramBuilder, path: str, level: int) -> None:
    """Emit the step's row.

    a is the first branch row (one channel per case, then the entry of `other`), b whether to wait for the reply, c the
    number of cases, d the timer's program row, and x the timeout in seconds, or -1 for none.
    """
    first = program.reserve_branches([0.0] * (len(step.cases) + 1))
    for number, case in enumerate(step.cases):
        program.set_branch(first + number, program.names.go_channel(case.service, case.channel))
    patience_s = -1.0 if step.patience_s is None else step.patience_s
    row = program.emit(CODE, path, a=first, b=step.reply, c=len(step.cases), x=patience_s)

    def other() -> None:
        program.rows[row]["d"] = program.emit(CODE, d=SELECT_TIMER)
        entry = program.emit_terminated_sequence(step.other, f"{path}/else", level, back_to=row + 1)
        program.set_branch(first + len(step.cases), entry)

    program.defer(other)


@kernel(void, STATE, i8, inline=True)
def start_send_step(S, row):
    call_compiled_unit(S, S.go_channels, SEND, row, 0)
