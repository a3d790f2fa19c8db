"""`disk`: an operation of the node's disk.

Operations of all processes on the node stand in one queue, first come, first served. One takes as long as an access of
the disk, the transfer of its bytes and, with `sync`, a flush take together: what a write followed by fsync(2) waits for
(POSIX.1-2017, fsync; etcd's write-ahead log waits so for each batch of entries). Without `sync` bytes are read, or
written past the page cache: what stays in the cache takes no step.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, ClassVar

from pydantic import Field

from sim.core.compiled.jit import i8, kernel, void
from sim.core.distributions import Parameter
from sim.core.parameters import words
from sim.kernel.resources.io_jobs import disk_time, start_io_job
from sim.kernel.state.codes import IN_IO, IO_JOB_PC
from sim.kernel.state.tables import STATE
from sim.model.forms import Form, StepForm, StepScope
from sim.model.forms.base import InputProblem
from sim.model.forms.fields import Draw, Flag, Size
from sim.model.forms.parameters import value_schema
from sim.model.steps.draws import draw_key
from sim.model.steps.program import Program
from sim.model.steps.step import Demand, Place, Step


@dataclass(frozen=True, slots=True)
class DiskOperation(Step):
    """`bytes` are moved, if any, after an access; with `sync` a flush follows."""

    bytes: float
    sync: bool
    draw: str = "attempt"

    def demand(self, to: Demand, reached: float) -> None:
        to.disk(self, reached)

    def time(self, at: Place) -> Any:
        return at.disk(self)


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
                (), "nothing is done; must have bytes, or sync: true; write e.g. {bytes: 4kB, sync: true}"
            )


class DiskStepForm(StepForm):
    kind = "disk"

    disk: OperationForm = Field(examples=["{bytes: 4kB, sync: true}"])
    draw: Draw = Field("attempt", examples=["request"])

    def resolve(self, scope: StepScope) -> DiskOperation:
        return DiskOperation(self.disk.bytes or 0.0, self.disk.sync, self.draw)


CODE = 11


def lower(step: DiskOperation, program: Program, path: str, level: int) -> None:
    """Row fields: x bytes, b with a flush."""
    program.emit(CODE, path, x=step.bytes, b=step.sync, kept=step.draw == "request")


@kernel(void, STATE, i8, inline=True)
def enter(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    node = S.instance[task.instance].node
    work = disk_time(S, node, step.x, step.b, draw_key(S, row), task.index)
    task.pc += 1
    task.state = IN_IO
    start_io_job(S, row, S.task[row].generation, S.node[node].disk, IO_JOB_PC, work)
