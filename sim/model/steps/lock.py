"""`lock`: runs steps while the process holds a lock.

The task waits for the lock (in state `IN_BEHAVIOUR`, holding its worker but no core), and its steps run once the store
grants the lock. The process renews the lock's lease meanwhile, but nothing stops the steps if the lease is lost: a
paused process does not notice (Kleppmann 2016, "How to do distributed locking"). Calls made by the steps carry the
lock's fencing token (see `guard`).

In a database, the same step is a transaction (`sim.model.steps.transaction`).
"""

import math
from collections.abc import Generator, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Annotated, Any, ClassVar, get_args

from pydantic import Field

from sim.core.numbers import ROUNDING
from sim.core.tuning import LEASE
from sim.kernel.state.codes import BODY
from sim.model.forms import Form, MistakeError, StepForm, Steps, StepScope, inside
from sim.model.forms.fields import Duration, Identifier, choice_field, count_field, declare_optional
from sim.model.forms.policy import CallPolicyForm
from sim.model.reasons import Reason
from sim.model.reporting import waits as waits_module
from sim.model.steps import behaviour
from sim.model.steps.call import Call
from sim.model.steps.held_connection import connection_timeout_s, session_policy
from sim.model.steps.keys import by_field, table_field
from sim.model.steps.leads import Leads
from sim.model.steps.program import END_CODE, StepProgramBuilder
from sim.model.steps.step import (
    DemandCollector,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
    sequence_failure_rate,
    walk_steps,
)
from sim.model.steps.transaction import TRANSACTION_ENDPOINT, LockMode, Transaction

LEASE_S = 60.0
"""Default lease of a lock, in seconds: the time to live of a session in etcd's concurrency package."""
OPTIMISTIC_ATTEMPTS = 3


@dataclass(frozen=True, slots=True)
class Lock(Step):
    """A step that runs `steps` while holding a lock. It fails after waiting `wait_s` for the lock; None means never."""

    store: str
    key: str
    lease_s: float
    wait_s: float | None
    steps: tuple[Any, ...]
    is_per_key: bool = False
    """Whether each key has a lock of its own, called `key:number`."""
    _rows: int | None = None

    can_fail = has_unmeasured_limit = True

    starts_tasks: ClassVar[bool] = True

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.steps,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return sequence_failure_rate(self.steps, failures)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat(f"a handover of the lock {self.key} counts as one round trip and one commit; it may take longer")
        to.add_steps(self.steps, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.sequence_time(self.steps)

    def handle(self, request: Any) -> Generator[Any, Any]:
        """Acquire the lock, run the steps and release it, following the store's rules
        (`sim.systems.registries.locks`)."""
        locks = request.cluster.component(self.store).locks
        name = f"{self.key}:{row_of(request, self._rows)}" if self.is_per_key else self.key
        deadline_s = request.now + (math.inf if self.wait_s is None else self.wait_s)
        meter = request.cluster._lock_meters.meter(self.key, self.store, parts="rows" if self.is_per_key else "")
        waits, task = request.cluster._lock_waits, request._identity
        meter.count_use(user := request._endpoint)
        with meter.waiting(user), waits.acquiring(task, (self.store, name), self.key):
            holding = yield from locks.acquire(request.instance, name, self.lease_s, self.wait_s)
        if holding is None:
            kind = "lock_timeout" if request.now >= deadline_s - ROUNDING else "lock_not_acquired"
            request._fail(Reason("lost_lease" if locks.has_lost_lease else kind, self.key, self.store))
        before = request.hold(holding)
        meter.acquire(name, user)
        waits.acquired(task, (self.store, name))
        try:
            outcome = yield request.run_body()
            request.hold(before)
            yield from holding.released()
            waits.released(task, (self.store, name))
        finally:
            meter.release(name, user)
            holding.abandon()
            request.hold(before)
        if outcome != "ok":  # the release has taken time since the step that failed
            request._fail(Reason("unrecorded"), is_passed_on=True)

    def _waits_for(self) -> waits_module.Wait:
        return waits_module.Wait(waits_module.STORE, f"releasing {self.key}", self.store)


def row_of(request: Any, rows: int | None) -> int:
    """Return the row that a step locks. Without `rows`, requests that have no keys all use one row."""
    if rows is not None:
        return int(request.step_uniform() * rows)
    return request.key if request.has_key else 0


class HeldForm(Form):
    shape = "a mapping such as {store: locks, key: orders, steps: [{call: ledger.write}]}"

    store: Identifier = Field(examples=["locks"])
    key: Identifier = Field(examples=["orders"])
    lease: Annotated[Duration, LEASE] = Field(LEASE_S, examples=["10s"])
    wait: Duration | None = Field(None, examples=["5s"])
    steps: Steps = Field(examples=["[{call: ledger.write}]"])
    mode: Annotated[LockMode, *choice_field(*get_args(LockMode))] = declare_optional(
        "`row` is one lock for each key, and must be written outside a database; a database can also lock the table as "
        "`shared` or `exclusive`, or check the row at the commit",
        "shared",
        "row",
    )
    rows: Annotated[int, *count_field(1)] | None = declare_optional(
        "the number of rows from which one is drawn", "100", None, left_out="the request's key"
    )
    attempts: Annotated[int, *count_field(1, 10_000)] | None = declare_optional(
        "in a database: how often a transaction is tried after conflicts and deadlocks",
        "5",
        None,
        left_out=f"1, or {OPTIMISTIC_ATTEMPTS} if it is optimistic",
    )
    by: Identifier | None = by_field()
    table: Identifier | None = table_field()

    @property
    def asks_for_rows(self) -> bool:
        """Whether a lock for each key is asked for, which is the default only in a database."""
        return any(key in self.given for key in ("mode", "rows", "by"))

    def reject_keys(self, keys: Iterable[str], reason: str) -> None:
        """Raise an error at the first of these keys that is given."""
        for key in keys:
            if key in self.given:
                with inside("lock", key):
                    raise MistakeError(f"{reason}; remove it")

    def resolve_transaction(self, scope: StepScope) -> Transaction:
        self.reject_keys(["lease"], f"{self.store} holds a lock until its transaction ends, without a lease")
        if self.mode in ("shared", "exclusive"):
            self.reject_keys(["rows"], f"mode: {self.mode} locks the whole table")
        policy = scope.policy(self.store, "write", CallPolicyForm())
        steps, is_nested = scope.transaction_steps(self.store, self.steps)
        if is_nested:
            self.reject_keys(["attempts"], "the outermost lock repeats the whole transaction")
        session = replace(session_policy(policy), in_transaction=policy.in_transaction)  # inside a `transaction` step
        begin = None if is_nested else Call(self.store, TRANSACTION_ENDPOINT, session)
        attempts = self.attempts or (OPTIMISTIC_ATTEMPTS if self.mode == "optimistic" else 1)
        timeout_s = connection_timeout_s(policy)
        return Transaction(self.store, self.key, self.mode, self.rows, self.wait, attempts, begin, timeout_s, steps)


class LockForm(StepForm):
    kind = "lock"

    lock: HeldForm = Field(examples=["{store: locks, key: orders, steps: [{call: ledger.write}]}"])

    def resolve(self, scope: StepScope) -> Lock | Transaction:
        form = self.lock
        if scope.has_transactions(form.store):
            return form.resolve_transaction(scope)
        with inside("lock", "store"):
            scope.check_store(form.store)
        form.reject_keys(["attempts"], f"only a database's locks have this key, and {form.store} is none")
        if form.mode != "row":
            with inside("lock", "mode"):
                raise MistakeError(f"got {form.mode}, which only a database has; write mode: row, or remove it")
        steps = scope.steps(form.steps)
        if any((lock.store, lock.key) == (form.store, form.key) for lock in lock_steps_in(steps)):
            with inside("lock", "key"):
                text = f"got {form.key}, but a lock inside its steps has the same key, and would wait for ever"
                raise MistakeError(f"{text}; give the inner lock another key, or remove it")
        return Lock(form.store, form.key, form.lease, form.wait, steps, form.asks_for_rows, form.rows)


def lower(step: Lock, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `lock` step into a kernel instruction whose operand `a` is the index of the Python generator that
    implements it. The steps inside the lock become a separate program, run as a branch."""
    row = program.emit(behaviour.CODE, path)

    def body() -> None:
        entry = program.emit_sequence(step.steps, f"{path}/lock", 0)
        program.emit(END_CODE, a=BODY)
        program.rows[row]["a"] = program.names.behaviour(step, [entry])

    program.defer(body)


def lock_steps_in(steps: Iterable[Step]) -> list[Lock | Leads]:
    """Return all steps, including nested ones, that need a lock."""
    return [step for step in walk_steps(steps) if isinstance(step, Lock | Leads)]
