"""`replicate`: a write that a quorum of the service's members has on its disk before the handler goes on; or a
linearizable read, which waits until the leader has made sure that it still leads.

A write is proposed to the leader (forwarded where the instance is not it), and answered where it was made once it is
known there to be committed: etcd's `processInternalRaftRequestOnce`. It fails after the group's patience, without
word of whether it will be committed yet (etcd: ErrTimeout). Without a leader it waits for one. Reads go by rounds, one
at a time for each member (`linearizableReadLoop`); a round that still waits when another leader comes fails
(ErrLeaderChanged). See `sim.kernel.replication.log`.
"""

from __future__ import annotations

from dataclasses import dataclass

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.codes import IN_IO, PROPOSE, READ_INDEX
from sim.kernel.state.hooks import call_group
from sim.kernel.state.tables import STATE
from sim.model.steps.program import Program
from sim.model.steps.step import Demand, Step


@dataclass(frozen=True, slots=True)
class Replicate(Step):
    """A write of so many `bytes`; None: a linearizable read. Only in services that have a `log`."""

    bytes: float | None

    def demand(self, to: Demand, reached: float) -> None:
        to.note("writes and reads of the replicated log are not counted")


CODE = 13


def lower(step: Replicate, program: Program, path: str, level: int) -> None:
    """Row fields: x bytes, b a read."""
    program.emit(CODE, path, x=step.bytes or 0.0, b=step.bytes is None)


@kernel(void, STATE, i8, inline=True)
def enter(S, row):
    task = S.task[row]
    task.state = IN_IO
    call_group(S, READ_INDEX if S.step[task.pc].b else PROPOSE, row, 0)
