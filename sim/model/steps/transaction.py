"""A `lock` step in a database: a transaction that locks a row or a table, runs steps, and commits.

The transaction holds a connection through one call to the database's endpoint `transaction`, which lasts until the
commit. The database runs both sides (`sim.systems.stores.postgres.transactions`).
"""

from collections.abc import Generator, Sequence
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Literal

from sim.kernel.state.codes import BODY
from sim.model.reporting import waits
from sim.model.steps import behaviour
from sim.model.steps.call import Call
from sim.model.steps.program import END_CODE, StepProgramBuilder
from sim.model.steps.step import DemandCollector, FailureRate, FailureRates, LatencyModel, Step, sequence_failure_rate

TRANSACTION_ENDPOINT = "transaction"
LockMode = Literal["row", "shared", "exclusive", "optimistic"]


@dataclass(frozen=True, slots=True)
class Transaction(Step):
    """A step that locks `table`, or one of its rows, and runs `steps`. The lock is held until the outermost such step
    of the same database ends."""

    store: str
    table: str
    mode: LockMode
    rows: int | None
    """The number of rows from which one is drawn, or None for the row that the request's key names."""
    wait_s: float | None
    """The limit of the wait for the lock (`lock_timeout`), or None."""
    attempts: int
    """How often the transaction is tried if it ends in a conflict or a deadlock."""
    begin: Call | None
    """The call that holds the connection; None inside another transaction of the same database."""
    timeout_s: float | None
    """The caller's timeout for calls to the database, which limits the wait for a connection and for each lock."""
    steps: tuple[Any, ...]
    endpoint: str = ""
    """The handler that has this step, as `service.endpoint`; set when the step is lowered."""
    block: int | None = None
    """Its row among the blocks of the effects unit, if the model has effects; set when the step is lowered."""
    moves_within: str = ""
    """The sharded database among whose shards its row moves, if that is resharded."""

    can_fail = True
    starts_tasks: ClassVar[bool] = True

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.steps,)

    @property
    def has_checked_write(self) -> bool:
        """Whether the last step is the write of an optimistic transaction, which is not made after a conflict."""
        last = self.steps[-1] if self.steps else None
        return self.mode == "optimistic" and isinstance(last, Call) and last.callee == (self.store, "write")

    @property
    def operations(self) -> tuple[str, ...]:
        """The names of the separate programs that `lower` emits, in order."""
        return "body", *(["write"] if self.has_checked_write else []), *(["session"] if self.begin else [])

    def calls_made(self) -> tuple[Call, ...]:
        return (self.begin,) if self.begin else ()

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return sequence_failure_rate(self.steps, failures)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat(
            f"shared locks, deadlocks and repeated transactions on {self.table} in {self.store} are not counted"
        )
        to.add_steps(self.steps, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.sequence_time((*self.calls_made(), *self.steps))

    def handle(self, request: Any) -> Generator[Any, Any]:
        yield from request.cluster.component(self.store).transactions.run_at_client(request, self)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.CONNECTION, place=self.store)


@dataclass(frozen=True, slots=True)
class TransactionSession(Step):
    """The server's side of a transaction, which occupies a connection until the client commits."""

    store: str

    def handle(self, request: Any) -> Generator[Any, Any]:
        yield from request.cluster.component(self.store).transactions.run_at_server(request)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.STORE, "open transaction")


def lower(step: Transaction | TransactionSession, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile either side into an instruction that runs its `handle`. A transaction's steps and its call become
    separate programs."""
    row = program.emit(behaviour.CODE, path)
    if isinstance(step, TransactionSession):
        program.rows[row]["a"] = program.names.behaviour(step, [])
        return
    effects = program.names.effects
    placed = replace(step, endpoint=program.endpoint, block=effects.block(path, step.store) if effects else None)

    def body() -> None:
        entries = []
        for number, steps in enumerate([step.steps[:-1], step.steps[-1:]] if step.has_checked_write else [step.steps]):
            entries.append(program.emit_sequence(steps, f"{path}/write" if number else f"{path}/lock", 0))
            program.emit(END_CODE, a=BODY)
        entries += [program.emit_terminated_sequence([call], f"{path}/begin", 0) for call in step.calls_made()]
        program.rows[row]["a"] = program.names.behaviour(placed, entries)

    program.defer(body)
