"""`transaction` commits effects atomically, and `idempotent` runs steps once per request."""

import math
from dataclasses import dataclass
from typing import Annotated, Any

from sim.kernel.state import effect_tables as fx
from sim.model.forms import Form, MistakeError, StepForm, Steps, StepScope, inside
from sim.model.forms.fields import Duration, Identifier, choice_field, declare_optional, require
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps.call import Call
from sim.model.steps.effects.base import EffectStep, check_database, emit, store_call
from sim.model.steps.keys import by_field, table_field
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import Step

CONCURRENT = {"wait": fx.WAIT, "reject": fx.REJECT, "run": fx.RUN}


@dataclass(frozen=True)
class Atomic(EffectStep):
    """A step that runs `steps`, and then commits their effects with one write. It takes no locks."""

    store: str | None
    steps: tuple[Any, ...]
    commit: tuple[Call, ...]

    can_fail = True

    @property
    def usual_steps(self) -> tuple[Step, ...]:
        return *self.steps, *self.commit

    @property
    def commit_calls(self) -> tuple[Call, ...]:
        return self.commit

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        emit(program, fx.BEGIN, program.names.effects.block(path, self.store))
        self._emit_steps_and_commit(program, path, level)

    def _emit_steps_and_commit(self, program: StepProgramBuilder, path: str, level: int) -> None:
        program.emit_sequence(self.steps, f"{path}/steps", level)
        send = emit(program, fx.SEND_COMMIT)
        program.emit_sequence(self.commit, f"{path}/commit", level)
        send["d"] = len(program.rows)
        emit(program, fx.LEAVE_BLOCK)


@dataclass(frozen=True)
class Idempotent(Atomic):
    """A step that skips its steps if its item's key is stored. In a database it is also a transaction."""

    lookup: tuple[Call, ...]
    is_in_database: bool
    ttl_s: float | None
    concurrent: str
    moves_within: str = ""
    """The sharded store among whose shards its keys move, if that is resharded."""

    @property
    def usual_steps(self) -> tuple[Step, ...]:
        return *self.lookup, *self.steps, *self.commit

    def _own_reasons(self) -> Reasons:
        return (Reason("duplicate"),) if CONCURRENT[self.concurrent] == fx.REJECT else ()

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        effects = program.names.effects
        block = effects.block(
            path,
            self.store,
            effects.operation_of(program.endpoint, self.steps),
            self.moves_within,
            key_kind=fx.TRANSACTION if self.is_in_database else fx.KEY,
            is_volatile=not self.is_in_database and not effects.has_replicas(self.store),
            ttl=self.ttl_s or math.inf,
            concurrent=CONCURRENT[self.concurrent],
        )
        program.emit_sequence(self.lookup, f"{path}/lookup", level)
        claim = emit(program, fx.CLAIM_KEY, block)
        self._emit_steps_and_commit(program, path, level)
        claim["d"] = len(program.rows)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.SHARED_RESULT, "idempotency key")


@dataclass(frozen=True)
class ApplyCommit(EffectStep):
    """The step of a store that applies the commit which a write carries."""

    shares_draw = True

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        emit(program, fx.APPLY_COMMIT)


class TransactionSettingsForm(Form):
    shape = "a mapping such as {store: db, steps: [{effect: order}]}"

    store: Identifier = require("the database", "db")
    steps: Steps = require("the steps whose effects and outbox rows are committed together", "[{effect: order}]")
    by: Identifier | None = by_field()
    table: Identifier | None = table_field()


class TransactionForm(StepForm):
    kind = "transaction"

    transaction: TransactionSettingsForm = require(
        "runs steps, and commits their effects with one write", "{store: db, steps: [{effect: order}]}"
    )

    def resolve(self, scope: StepScope) -> Atomic:
        form = self.transaction
        check_database(scope, form.store, self.kind, "store")
        return Atomic(form.store, scope.steps(form.steps), (store_call(scope, form.store, "write"),))


class IdempotentSettingsForm(Form):
    shape = "a mapping such as {store: db, steps: [{effect: charge}]}"

    store: Identifier | None = declare_optional(
        "the database or cache that holds the keys", "db", left_out="the memory of each process"
    )
    ttl: Duration | None = declare_optional("how long a key is kept", "24h", left_out="for ever")
    concurrent: Annotated[str, *choice_field(*CONCURRENT)] = declare_optional(
        "what a duplicate does while the original is in progress; `run` checks the key without claiming it",
        "reject",
        "wait",
    )
    steps: Steps = require("the steps that a duplicate skips", "[{effect: charge}]")
    by: Identifier | None = by_field()
    table: Identifier | None = table_field()


class IdempotentForm(StepForm):
    kind = "idempotent"

    idempotent: IdempotentSettingsForm = require(
        "runs steps once per request, by an idempotency key", "{steps: [{effect: charge}]}"
    )

    def resolve(self, scope: StepScope) -> Idempotent:
        form, store = self.idempotent, self.idempotent.store
        steps = scope.steps(form.steps)
        if store is None:
            return Idempotent(None, steps, (), (), False, form.ttl, form.concurrent)
        if is_in_database := scope.has_transactions(store):
            lookup, commit = store_call(scope, store, "read"), store_call(scope, store, "write")
        elif scope.is_cache(store):
            lookup, commit = store_call(scope, store, "get"), store_call(scope, store, "set", optional=True)
        else:
            with inside(self.kind, "store"):
                raise MistakeError(f"got {store}; must be a SQL database or a cache that is declared under `stores`")
        return Idempotent(store, steps, (commit,), (lookup,), is_in_database, form.ttl, form.concurrent)
