"""`replicate`: a write that waits until a quorum of members has it on disk, or a linearizable read, which waits until
the leader has confirmed its leadership.

A write is proposed at the leader, forwarded if necessary, and answered by its own member once that knows it is
committed (etcd's `processInternalRaftRequestOnce`). Without a leader it waits for one. After the request timeout it
fails, although it may still be committed (etcd: ErrTimeout). Each member serves reads in batches, one at a time
(`linearizableReadLoop`); a waiting batch fails if the leader changes (ErrLeaderChanged). See
`sim.kernel.replication.log`.
"""

from dataclasses import dataclass
from typing import Any

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.codes import IN_IO, PROPOSE, READ_INDEX
from sim.kernel.state.hooks import call_replica_group_hook
from sim.kernel.state.tables import STATE
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, LatencyModel, Step


@dataclass(frozen=True, slots=True)
class Replicate(Step):
    """A replicated write of `bytes`, or a linearizable read if that is None. The service must have a `log`."""

    bytes: float | None

    def _own_reasons(self) -> Reasons:
        return (Reason("not_committed"),)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat("the replicated log's use of disks and links is not counted")

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.commit_time(self.bytes is not None)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.COMMIT)


CODE = 13


def lower(step: Replicate, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `replicate` step into a kernel instruction (operand `x`: bytes, `b`: whether it is a read)."""
    program.emit(CODE, path, x=step.bytes or 0.0, b=step.bytes is None)


@kernel(void, STATE, i8, inline=True)
def run_replicate_step(S, row):
    task = S.task[row]
    task.state = IN_IO
    call_replica_group_hook(S, READ_INDEX if S.step[task.pc].b else PROPOSE, row, 0)
