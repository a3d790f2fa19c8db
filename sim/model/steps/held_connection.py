"""Hold a connection of the caller's pool, or a slot of its limit, for a whole transaction."""

from collections.abc import Generator, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from sim.kernel.state.codes import BODY
from sim.model.policies.calls import CallPolicy
from sim.model.reporting import waits
from sim.model.steps import behaviour
from sim.model.steps.call import Call
from sim.model.steps.program import END_CODE, KINDS, StepProgramBuilder, lower_step
from sim.model.steps.step import DemandCollector, FailureRate, FailureRates, LatencyModel, Step, sequence_failure_rate


def session_policy(write: CallPolicy) -> CallPolicy:
    """Return the policy of the call that lasts for a transaction, given that of the caller's writes.

    It has their pool and their limit, but no timeout, and is never repeated.
    """
    return CallPolicy(
        write.balance,
        transport=write.transport,
        filters={stage: uses for stage, uses in write.filters.items() if stage == "limit" and uses},
        by_connection=write.by_connection,
        pool_count=write.pool_count,
    )


def connection_timeout_s(write: CallPolicy) -> float | None:
    """Return how long a transaction waits for its connection, given the policy of the caller's writes."""
    return write.shortest_limit_s


@dataclass(frozen=True, slots=True)
class HeldConnection(Step):
    """A step that runs a `transaction` or `idempotent` step on one connection, which the call `begin` holds."""

    store: str
    begin: Call
    timeout_s: float | None
    """The limit of the wait for the connection."""
    steps: tuple[Step, ...]

    can_fail = True
    starts_tasks: ClassVar[bool] = True
    operations: ClassVar[tuple[str, ...]] = "body", "session"

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.steps,)

    def calls_made(self) -> tuple[Call, ...]:
        return (self.begin,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return sequence_failure_rate(self.steps, failures)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_steps(self.steps, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.sequence_time((self.begin, *self.steps))

    def handle(self, request: Any) -> Generator[Any, Any]:
        yield from request.cluster.component(self.store).transactions.run_on_connection(request, self.timeout_s)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        row = program.emit(behaviour.CODE, path)

        def body() -> None:
            entry = len(program.rows)
            for step in self.steps:  # the same path gives the same random draws as without a pool
                lower_step(step, program, path, 0)
            program.emit(END_CODE, a=BODY)
            session = program.emit_terminated_sequence([self.begin], f"{path}/begin", 0)
            program.rows[row]["a"] = program.names.behaviour(self, [entry, session])

        program.defer(body)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.CONNECTION, place=self.store)


KINDS[HeldConnection] = HeldConnection
