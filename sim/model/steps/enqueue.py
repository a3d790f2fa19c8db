"""The step in which a broker accepts a message. The publisher waits for confirmation
(`sim.kernel.messaging.queues`)."""

from dataclasses import dataclass

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.codes import IN_IO, PUBLISH
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.tables import STATE
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps.call import Call, mean_attempts
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step


@dataclass(frozen=True, slots=True)
class Enqueue(Step):
    """The broker's step that puts a message into a queue.

    `deliveries` holds, for each consumer, its call, its share of the messages, and the maximum deliveries of a failing
    message. `uncounted` is a note on the broker's work that `explain` omits. `copies` is the number of instances that
    write each message to disk, if the broker's own rules carry messages over links.
    """

    deliveries: tuple[tuple[Call, float, int], ...] = ()
    uncounted: str = ""
    copies: int = 0
    job_deliveries: tuple[tuple[str, Call, float, int], ...] = ()
    """The same for each kind of job that publishers name. The analysis then counts all deliveries with the calls that
    publish, since the mix of kinds depends on the publisher."""

    def calls_made(self) -> tuple[Call, ...]:
        return *(call for call, *_ in self.deliveries), *(call for _, call, *_ in self.job_deliveries)

    def _own_reasons(self) -> Reasons:
        return (Reason("not_published"),)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        if self.uncounted:
            to.add_caveat(self.uncounted)
        for call, share, most in () if self.job_deliveries else self.deliveries:
            to.add_call(call, reached * share * mean_attempts(to.failing[call.callee], most))

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.COMMIT)


CODE = 15


def lower(step: Enqueue, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a broker's enqueue step into a kernel instruction whose operand `a` is the queue's index."""
    edges = [program.names.edge(call, program.endpoint) for call in step.calls_made()]
    program.emit(CODE, path, a=program.names.queue(program.endpoint, edges))


@kernel(void, STATE, i8, inline=True)
def run_enqueue_step(S, row):
    S.task[row].state = IN_IO
    call_compiled_unit(S, S.queues, PUBLISH, row, 0)
