"""A broker takes a message. The publisher's request waits until the broker's rules confirm it
(`sim.kernel.messaging.queues`)."""

from __future__ import annotations

from dataclasses import dataclass

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.codes import IN_IO, PUBLISH
from sim.kernel.state.hooks import call_unit
from sim.kernel.state.tables import STATE
from sim.model.steps.call import Call, attempts
from sim.model.steps.program import Program
from sim.model.steps.step import Demand, Step


@dataclass(frozen=True, slots=True)
class Enqueue(Step):
    """`deliveries`: the calls by which consumers get the message, each with the share of messages that takes it, and
    the most deliveries of one that fails. `uncounted`: what `explain` leaves out of the broker's work, as a note.
    `copies`: where the broker's own rules carry each message over links, so many of its instances write it to their
    disks."""

    deliveries: tuple[tuple[Call, float, int], ...] = ()
    uncounted: str = ""
    copies: int = 0

    def calls_made(self) -> tuple[Call, ...]:
        return tuple(call for call, *_ in self.deliveries)

    def demand(self, to: Demand, reached: float) -> None:
        if self.uncounted:
            to.note(self.uncounted)
        for call, share, most in self.deliveries:
            to.call(call, reached * share * attempts(to.failing[call.callee], most))


CODE = 15


def lower(step: Enqueue, program: Program, path: str, level: int) -> None:
    """Row field a: the queue."""
    edges = [program.names.edge(call, program.endpoint) for call in step.calls_made()]
    program.emit(CODE, path, a=program.names.queue(program.endpoint, edges))


@kernel(void, STATE, i8, inline=True)
def enter(S, row):
    S.task[row].state = IN_IO
    call_unit(S, S.queues, PUBLISH, row, 0)
