"""Compile a handler's tree of steps into rows of the kernel's step table.

A sequence is a run of consecutive rows closed by an end row, and its branches follow it. A step's `lower` emits its
rows, and `defer` defers rows that belong elsewhere. Row 0 fails a handler or branch, and row 1 ends it successfully.
Rows 2 to 6 end the I/O job of a task, a packet, the control plane, a replica and a broker.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

from sim.core.compiled.draws import name_hash
from sim.core.distributions import Distribution
from sim.kernel.metrics.answers import OPTIONAL_REPLY
from sim.kernel.rpc.hooked import HookPlugin
from sim.model.steps.step import Step

JUMP_CODE, END_CODE = 0, 1
IO_JOB_CODE = 12

KINDS: dict[type, Any] = {}
"""Maps each step class to the module that compiles it into kernel instructions. `sim.model.steps` fills this
mapping."""


class ModelLookup(Protocol):
    """Interface through which the step compiler finds the kernel table indices of other parts of the model, such as
    distributions and queues."""

    effects: Any
    """The numbers of effects and blocks (`sim.engine.effects.tables.EffectTables`); None without effects."""
    service_row: dict[str, int]
    """The row of each service in the kernel's table, by name."""

    def distribution(self, distribution: Distribution) -> int:
        """Return the index of a distribution in the kernel's table of distributions."""

    def edge(self, call: Any, caller: str, **cached: Any) -> int:
        """Return the row of the edge for a `Call` made by `caller` ("service.endpoint").

        `cached` describes a call to a shared cache (`sim.engine.tables.lowered.CallEdge`).
        """

    def cell(self, kind: type[HookPlugin], params: Mapping[str, Any]) -> int:
        """Return the index of a custom step's state record among the state records of an instance."""

    def queue(self, endpoint: str, edges: Sequence[int]) -> int:
        """Return the kernel table index of the message queue with the endpoint name "broker.queue". Its messages are
        delivered to consumers along the call edges `edges`."""

    def instance_regions(self, service: str) -> list[str]:
        """Return the region of each instance of a service, in the order of their rows."""

    def go_channel(self, service: str, channel: str) -> int:
        """Return the ordinal of a Go channel among an instance's channels."""

    def behaviour(self, handler: Any, entries: Sequence[int]) -> int:
        """Return the number of a generator, given a user function's name or a step with a `handle` method.

        `entries` are the program rows of the calls or bodies that it may run.
        """


class StepProgramBuilder:
    """Builder of the kernel's program: `rows` for the step table, and `branches` for the branch table."""

    def __init__(self, names: ModelLookup) -> None:
        self.names = names
        self.rows: list[dict[str, Any]] = [
            {"kind": END_CODE, "a": 0},
            {"kind": END_CODE, "a": 1},
            {"kind": IO_JOB_CODE, "a": 0},
            {"kind": IO_JOB_CODE, "a": 1},
            {"kind": IO_JOB_CODE, "a": 0},
            {"kind": IO_JOB_CODE, "a": 0},
            {"kind": IO_JOB_CODE, "a": 0},
        ]
        self.branches: list[tuple[int, float]] = []
        self.endpoint = ""
        self.with_optional_replies: set[str] = set()
        """The endpoints whose answers can be incomplete."""
        self._steps: dict[int, Step | None] = {}
        """The step that has emitted each instruction."""
        self.current_step: Step | None = None
        self._later: list[tuple[Callable[[], None], Step | None]] = []

    def emit(self, kind: int, path: str = "", **fields: Any) -> int:
        """Append an instruction to the program and return its index. `path` is the step's position in its handler,
        which seeds the step's random draws."""
        self._steps[len(self.rows)] = self.current_step
        self.rows.append({"kind": kind, "salt": name_hash(path), **fields})
        if fields.get("optional") == OPTIONAL_REPLY:
            self.with_optional_replies.add(self.endpoint)
        return len(self.rows) - 1

    def defer(self, work: Callable[[], None]) -> None:
        """Defer `work` until the current sequence of steps has been emitted completely."""
        self._later.append((work, self.current_step))

    def emit_handler(self, endpoint: str, steps: Sequence[Any], *, _back_to: int | None = None) -> int:
        """Emit the instruction rows of an endpoint's handler, and return the index of the first row. With `_back_to`,
        the handler continues at that row instead of ending."""
        self.endpoint = endpoint
        entry = self.emit_terminated_sequence(steps, endpoint, 0, _back_to)
        while self._later:
            work, self.current_step = self._later.pop(0)
            work()
        self.current_step = None
        return entry

    def emit_sequence(self, steps: Sequence[Any], path: str, level: int) -> int:
        """Emit the instruction rows of consecutive steps. `level` is the number of `repeat` steps that enclose them in
        this task."""
        entry, number = len(self.rows), -1
        if self.names.effects:
            steps = [step for part in self.names.effects.items.separate([[step] for step in steps]) for step in part]
        for step in steps:
            if not step.shares_draw:  # a step's draws are keyed by its path
                number += 1
            lower_step(step, self, f"{path}/{number}", level)
        return entry

    def emit_terminated_sequence(self, steps: Sequence[Any], path: str, level: int, back_to: int | None = None) -> int:
        """Emit the instructions of consecutive steps, followed by one that ends the handler or branch, or that jumps to
        instruction `back_to`. Return the index of the first instruction."""
        entry = self.emit_sequence(steps, path, level)
        if back_to is None:
            self.emit(END_CODE, a=1)
        else:
            self.emit(JUMP_CODE, a=back_to)
        return entry

    def reserve_branches(self, weights: Sequence[float]) -> int:
        """Reserve one entry per weight in the branch table, and return the index of the first. `set_branch` fills in
        their jump targets later."""
        first = len(self.branches)
        total = 0.0
        for weight in weights:
            total += weight
            self.branches.append((-1, total))
        return first

    def set_branch(self, row: int, entry: int) -> None:
        self.branches[row] = (entry, self.branches[row][1])


def lower_step(step: Any, program: StepProgramBuilder, path: str, level: int) -> None:
    """Translate one handler step into instruction rows of the kernel's program."""
    outer, program.current_step = program.current_step, step
    KINDS[type(step)].lower(step, program, path, level)
    program.current_step = outer
