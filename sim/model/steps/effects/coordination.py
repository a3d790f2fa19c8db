"""`saga` and `two_phase_commit`: two ways to make the effects of several services all happen, or none."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Annotated, Any

from sim.kernel.state import effect_tables as fx
from sim.model.forms import Form, MistakeError, StepForm, Steps, StepScope, inside
from sim.model.forms.fields import Duration, Identifier, NonEmpty, count_field, declare_optional, require
from sim.model.forms.names import Names
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps.call import Call
from sim.model.steps.effects.base import EffectStep, check_database, emit, emit_try, store_call
from sim.model.steps.keys import by_field
from sim.model.steps.parallel import Parallel
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step, calls_in, mean_rounds, sequence_failure_rate


@dataclass(frozen=True)
class Saga(EffectStep):
    """A step that runs `stages` in order. After a failure it compensates in reverse order, starting with the stage that
    failed, because a call that timed out may have had its effect. `log` is the write that saves its progress."""

    stages: tuple[tuple[Any, ...], ...]
    compensations: tuple[tuple[Any, ...], ...]
    log: tuple[Step, ...]
    attempts: int | None
    backoff_s: float

    can_fail = starts_tasks = True

    @property
    def usual_steps(self) -> tuple[Step, ...]:
        return *(step for stage in self.stages for step in (*self.log, *stage)), *self.log

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return self.usual_steps, *self.compensations

    def _own_reasons(self) -> Reasons:
        return (Reason("duplicate"),) if self.log else ()

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_steps(self.usual_steps, reached)
        completed = reached * (1.0 - self.failure_rate(to.failing).share)
        for stage, compensation in zip(self.stages, self.compensations, strict=True):
            rounds = mean_rounds(sequence_failure_rate(compensation, to.failing).share, self.attempts or 1000)
            to.add_steps(compensation, max(reached - completed, 0.0) * rounds)
            reached *= 1.0 - sequence_failure_rate(stage, to.failing).share

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        block = _block(program, path, self.log, attempts=self.attempts or 0, interval=self.backoff_s)
        starts: list[int] = []
        items = program.names.effects.items
        item_numbers = items.number_parts(self.stages)  # a compensation works for the item of its stage

        def compensations() -> None:
            for number, steps in reversed(list(enumerate(self.compensations))):
                starts.insert(0, len(program.rows))
                body = items.as_item(steps, item_numbers[number])
                emit_try(program, partial(program.emit_sequence, body, f"{path}/compensate/{number}", 0))
                emit(program, fx.END_COMPENSATION)
            emit(program, fx.CLOSE_SAGA)

        def stages() -> None:
            for number, steps in enumerate(self.stages):
                program.emit_sequence(self.log, f"{path}/log/{number}", 0)
                emit(program, fx.BEGIN_STAGE, block, starts[number])
                program.emit_sequence(items.as_item(steps, item_numbers[number]), f"{path}/stage/{number}", 0)
            program.emit_sequence(self.log, f"{path}/log/end", 0)

        program.defer(compensations)
        begin = emit(program, fx.BEGIN_SAGA, block)
        emit_try(program, stages)
        emit(program, fx.END_SAGA)
        begin["d"] = len(program.rows)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.BACKOFF, "compensation")


@dataclass(frozen=True)
class TwoPhaseCommit(EffectStep):
    """A step under which transactions of the participating databases are only prepared, also in the services that it
    calls. It then logs its decision, and sends it with `deliveries`: for each database, a step for each shard."""

    steps: tuple[Any, ...]
    log: tuple[Step, ...]
    deliveries: tuple[tuple[Step, ...], ...]

    can_fail = starts_tasks = True

    def _own_reasons(self) -> Reasons:
        return (Reason("commit_aborted"),)

    @property
    def decisions(self) -> tuple[Call, ...]:
        return tuple(calls_in([self._second_phase]))

    @property
    def _second_phase(self) -> Parallel:
        branches = tuple((step,) for steps in self.deliveries for step in steps)
        return Parallel(branches, len(branches), optional=True, _is_internal=True)

    @property
    def usual_steps(self) -> tuple[Step, ...]:
        return *self.steps, *self.log, self._second_phase

    @property
    def commit_calls(self) -> tuple[Call, ...]:
        return self.decisions

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        stores = [[call.service for call in calls_in(steps)] for steps in self.deliveries]
        participants = program.names.effects.participants(stores)
        begin = emit(program, fx.BEGIN_VOTING, _block(program, path, self.log, participants=participants))
        emit_try(program, partial(program.emit_sequence, (*self.steps, *self.log), f"{path}/steps", 0))
        emit(program, fx.DECIDE)
        begin["d"] = program.emit_sequence([self._second_phase], f"{path}/decide", 0)
        emit(program, fx.END_SECOND_PHASE)


def _block(program: StepProgramBuilder, path: str, log: Sequence[Step], **settings: Any) -> int:
    """Return the row of a coordinator's settings, and emit its recovery, which first takes over the log."""
    effects = program.names.effects
    block: int = effects.block(path, next(calls_in(log)).service if log else None, **settings)

    def recovery() -> None:
        effects.update(block, restart=program.emit_sequence(log, f"{path}/recover", 0))
        emit(program, fx.RESUME)

    program.defer(recovery)
    return block


def _log_calls(scope: StepScope, kind: str, store: str | None) -> tuple[Step, ...]:
    if store is None:
        return ()
    check_database(scope, store, kind, "log")
    return (scope.on_shard(store, lambda shard: store_call(scope, shard, "write")),)


class StageForm(Form):
    shape = "a mapping such as {steps: [{call: stock.reserve}], compensate: [{call: stock.release}]}"

    steps: Steps = require("the stage's work", "[{effect: reserve}]")
    compensate: Steps = declare_optional("the steps that reverse it", "[{undo: reserve}]", ())


STAGES = "[{steps: [{effect: reserve}], compensate: [{undo: reserve}]}]"


class SagaSettingsForm(Form):
    shape = f"a mapping such as {{stages: {STAGES}}}"

    stages: Annotated[list[StageForm], NonEmpty] = require("the stages, in order", STAGES)
    log: Identifier | None = declare_optional(
        "the database that keeps its progress", "db", left_out="memory, which a crash loses"
    )
    attempts: Annotated[int, *count_field(1, 1_000_000)] | None = declare_optional(
        "how often a compensation is tried", "3", left_out="until it succeeds"
    )
    backoff: Duration = declare_optional("the wait between these attempts", "200ms", "1s")
    by: Identifier | None = by_field()


class SagaForm(StepForm):
    kind = "saga"

    saga: SagaSettingsForm = require("runs stages, and compensates for them after a failure", f"{{stages: {STAGES}}}")

    def resolve(self, scope: StepScope) -> Saga:
        form = self.saga
        stages = tuple(scope.steps(stage.steps) for stage in form.stages)
        compensations = tuple(scope.steps(stage.compensate) for stage in form.stages)
        return Saga(stages, compensations, _log_calls(scope, self.kind, form.log), form.attempts, form.backoff)


class TwoPhaseSettingsForm(Form):
    shape = "a mapping such as {stores: [stock-db, ledger], steps: [{call: stock}, {call: payments}]}"

    stores: Names = require("the databases that take part", "[db]")
    log: Identifier | None = declare_optional(
        "the database that keeps the decisions", "db", left_out="local storage, which only this instance can recover"
    )
    steps: Steps = require("the steps whose transactions commit together", "[{call: stock}]")
    by: Identifier | None = by_field()


class TwoPhaseCommitForm(StepForm):
    kind = "two_phase_commit"

    two_phase_commit: TwoPhaseSettingsForm = require(
        "commits transactions in several databases together", "{stores: [db], steps: [{call: stock}]}"
    )

    def resolve(self, scope: StepScope) -> TwoPhaseCommit:
        form = self.two_phase_commit
        if len(form.stores) > fx.MAX_PARTICIPANTS:
            with inside(self.kind, "stores"):
                raise MistakeError(f"got {len(form.stores)} databases; must be at most {fx.MAX_PARTICIPANTS}")
        for store in form.stores:
            check_database(scope, store, self.kind, "stores")
        deliveries = tuple(scope.decision_steps(store) for store in form.stores)
        return TwoPhaseCommit(scope.steps(form.steps), _log_calls(scope, self.kind, form.log), deliveries)
