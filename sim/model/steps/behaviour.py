"""`behaviour`: a handler written by the user as a SimPy generator."""

from dataclasses import dataclass

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.core.words import listed
from sim.kernel.rpc.servers import send_behaviour_signal
from sim.kernel.state.codes import IN_BEHAVIOUR, OK, SIGNAL_START
from sim.kernel.state.tables import STATE
from sim.model.forms import StepForm, StepScope, inside
from sim.model.forms.base import read_each
from sim.model.forms.fields import FunctionName, Size
from sim.model.reporting import waits
from sim.model.steps.call import Call, CallForm
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step


@dataclass(frozen=True, slots=True)
class Behaviour(Step):
    """A handler written in Python. `function` is `module:function`, and `calls` lists the calls that it may make."""

    function: str
    calls: tuple[Call, ...] = ()

    def calls_made(self) -> tuple[Call, ...]:
        return self.calls

    can_fail = True

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        called = listed([".".join(call.callee) for call in self.calls])
        besides = f" and how often it calls {called}" if called else ""
        to.add_caveat(f"the work of {self.function}{besides} is not known and not counted")

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.CODE)


class BehaviourForm(StepForm):
    kind = "behaviour"
    is_handler = True

    behaviour: FunctionName = Field(examples=["shop:handle"])
    calls: list[CallForm] = Field(default_factory=list, examples=["[orders.place]"])
    request: Size | None = Field(None, examples=["2kB"])
    response: Size | None = Field(None, examples=["10kB"])

    def resolve(self, scope: StepScope) -> Behaviour:
        with inside("behaviour"):
            scope.check_function(self.behaviour)
        with inside("calls"):
            return Behaviour(self.behaviour, tuple(read_each(self.calls, lambda call: call.resolve(scope))))


CODE = 10


def lower(step: Behaviour, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `behaviour` step into a kernel instruction whose operand `a` is the index of the Python generator. Each
    declared call becomes a separate branch program."""
    row = program.emit(CODE, path)

    def calls() -> None:
        entries = [
            program.emit_terminated_sequence([made], f"{path}/behaviour/{n}", 0) for n, made in enumerate(step.calls)
        ]
        program.rows[row]["a"] = program.names.behaviour(step.function or step, entries)

    program.defer(calls)


@kernel(void, STATE, i8, inline=True)
def run_behaviour_step(S, row):
    S.task[row].state = IN_BEHAVIOUR
    send_behaviour_signal(S, SIGNAL_START, row, OK)
