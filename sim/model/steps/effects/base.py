"""What the steps of this package share: their instruction, and their calls to stores."""

from collections.abc import Callable, Sequence
from typing import Any

from sim.model.forms import MistakeError, StepScope, inside
from sim.model.steps import parallel
from sim.model.steps.call import Call
from sim.model.steps.program import END_CODE, KINDS, StepProgramBuilder
from sim.model.steps.step import (
    DemandCollector,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
    sequence_failure_rate,
)

CODE = 22


class EffectStep(Step):
    """A step that the effects unit runs. Analyses treat it as its `usual_steps`."""

    __slots__ = ()

    def __init_subclass__(cls) -> None:
        KINDS[cls] = cls

    @property
    def usual_steps(self) -> tuple[Step, ...]:
        """The steps that run in sequence if nothing fails."""
        return ()

    @property
    def commit_calls(self) -> tuple[Call, ...]:
        """The calls that carry a commit, a key or a decision to a store."""
        return ()

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.usual_steps,) if self.usual_steps else ()

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return sequence_failure_rate(self.usual_steps, failures)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_steps(self.usual_steps, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.sequence_time(self.usual_steps)


def emit(program: StepProgramBuilder, operation: int, subject: int = 0, target: int = 0) -> dict[str, Any]:
    """Emit an instruction of the effects unit, and return its fields, so that a jump target can be set later."""
    return program.rows[program.emit(CODE, a=operation, b=subject, d=target)]


def emit_try(program: StepProgramBuilder, emit_body: Callable[[], object]) -> None:
    """Emit a branch whose failure does not end the task. Afterwards `join_needed` is 0 if it has succeeded."""
    branch = program.reserve_branches([0.0])
    program.emit(parallel.CODE, a=branch, c=1, d=1, optional=True)

    def body() -> None:
        program.set_branch(branch, len(program.rows))
        emit_body()
        program.emit(END_CODE, a=1)

    program.defer(body)


def store_call(scope: StepScope, store: str, endpoint: str, *, optional: bool = False) -> Call:
    """Return a call to a store with the service's policy for it, but without a cache."""
    return Call(store, endpoint, scope.direct_policy(store, endpoint), optional, _is_internal=optional)


def check_database(scope: StepScope, store: str, *location: str) -> None:
    """Raise an error at a `location` in the step unless `store` is a database with transactions."""
    if not scope.has_transactions((scope.shards_of(store) or [store])[0]):
        with inside(*location):
            raise MistakeError(f"got {store}; must be a SQL database that is declared under `stores`")
