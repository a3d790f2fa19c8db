"""`disk`: an operation on the node's disk.

All processes on a node share one disk queue, which a large operation joins once per block. An operation takes the
access time plus the transfer time of its bytes, and with `sync` a flush as well, like a write followed by fsync(2)
(POSIX.1-2017, fsync; etcd's write-ahead log does this for each batch of entries). Without `sync`, it is a read, or a
write that bypasses the page cache. Operations served by the page cache need no step.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, ClassVar

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.core.distributions import Parameter
from sim.core.errors import InputProblem
from sim.core.parameters import words
from sim.kernel.resources.io_jobs import start_disk_operation
from sim.kernel.state import path_codes
from sim.kernel.state.codes import IN_IO, IO_JOB_PC
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import trace_event
from sim.model.forms import Form, StepForm, StepScope
from sim.model.forms.fields import Draw, Flag, Size
from sim.model.forms.parameters import value_schema
from sim.model.steps.draws import step_random_key
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, LatencyModel, Step


@dataclass(frozen=True, slots=True)
class DiskOperation(Step):
    """A disk operation that transfers `bytes`, if any, and then flushes if `sync` is set."""

    bytes: float
    sync: bool
    draw: str = "attempt"

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_disk(self, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.disk_time(self)


class OperationForm(Form):
    shape = "a size such as 4kB, sync, or a mapping such as {bytes: 4kB, sync: true}"
    shorthand: ClassVar[dict[str, Any] | None] = value_schema(Parameter("size", above=0.0, words=words("sync")))
    rules = ({"anyOf": [{"required": ["bytes"]}, {"required": ["sync"], "properties": {"sync": {"const": True}}}]},)

    bytes: Size | None = Field(None, examples=["4kB"])
    sync: Flag = Field(False, examples=["true"])

    @classmethod
    def expand(cls, value: Any) -> Any:
        if value == "sync":
            return {"sync": True}
        return {"bytes": value} if isinstance(value, str | int | float) and not isinstance(value, bool) else value

    def problems(self) -> Iterator[InputProblem]:
        if self.bytes is None and not self.sync:
            yield InputProblem(
                (), "the step does nothing; must have bytes, or sync: true; write e.g. {bytes: 4kB, sync: true}"
            )


class DiskStepForm(StepForm):
    kind = "disk"

    disk: OperationForm = Field(examples=["{bytes: 4kB, sync: true}"])
    draw: Draw = Field("attempt", examples=["request"])

    def resolve(self, scope: StepScope) -> DiskOperation:
        return DiskOperation(self.disk.bytes or 0.0, self.disk.sync, self.draw)


CODE = 11


def lower(step: DiskOperation, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `disk` step into a kernel instruction (operand `x`: bytes, `b`: whether to flush)."""
    program.emit(CODE, path, x=step.bytes, b=step.sync, kept=step.draw == "request")


@kernel(void, STATE, i8, inline=True)
def run_disk_step(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    node = S.instance[task.instance].node
    key = step_random_key(S, row)
    task.pc += 1
    task.state = IN_IO
    task.finish = start_disk_operation(S, row, task.generation, node, IO_JOB_PC, step.x, step.b, key, task.index)
    trace_event(S, path_codes.DISK_BEGINS, row, 0)
