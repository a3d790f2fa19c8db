"""The transactional outbox: `outbox` inserts a row in a transaction, and a `relay` handles the committed rows."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Annotated, Any

from sim.core.errors import InputProblem
from sim.core.names import Endpoint
from sim.core.tuning import BATCH_SIZE
from sim.kernel.state import effect_tables as fx
from sim.model import BalancerChoice, CallPolicy, Service
from sim.model.forms import Form, Reference, StepForm, Steps, StepScope, inside
from sim.model.forms.fields import Duration, Identifier, choice_field, count_field, declare_optional, require
from sim.model.forms.policy import DEFAULT_BALANCE
from sim.model.steps.call import Call
from sim.model.steps.effects.base import EffectStep, check_database, emit, emit_try, store_call
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step, walk_steps

ROW_POLICY = CallPolicy(BalancerChoice(DEFAULT_BALANCE))
"""The policy of the link from an outbox to its relay, which no scenario can change."""


@dataclass(frozen=True)
class Outbox(EffectStep):
    """A step that inserts a row. `relay` is never sent: it links the two endpoints in the call graph."""

    relay: Call
    store: str = ""
    """The database or shard of the transaction around it."""

    shares_draw = True

    def calls_made(self) -> tuple[Call, ...]:
        return (self.relay,)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_call(self.relay, reached)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        block = program.names.effects.relay_block(*self.relay.callee, self.store)
        insert = emit(program, fx.INSERT_ROW, block, program.names.edge(self.relay, program.endpoint))
        insert["salt"] = program.names.effects.unique_salt(f"{path}/{self.store}")


@dataclass(frozen=True)
class Relay(EffectStep):
    """The only step of an endpoint, which runs `steps` for each row. `poll_s` is 0 for a relay that tails the log."""

    store: str
    poll_s: float
    batch: int
    checkpoint_s: float
    steps: tuple[Any, ...]
    query: Call
    save: Call

    starts_tasks = has_unmeasured_limit = True

    @property
    def usual_steps(self) -> tuple[Step, ...]:
        return self.steps

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return self.steps, (self.query, self.save)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat(f"the relay's queries to {self.store} are counted as if all batches were full")
        to.add_steps(self.steps, reached)
        to.add_steps((self.query, self.save), reached / self.batch)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        program.defer(partial(self._emit_loop, program, path))

    def _emit_loop(self, program: StepProgramBuilder, path: str) -> None:
        settings = {"interval": self.poll_s, "batch": self.batch, "checkpoint": self.checkpoint_s}
        block = program.names.effects.relay_block(
            *Endpoint.parse(program.endpoint), self.store, restart=len(program.rows), **settings
        )
        if region := self.query.policy.from_region:
            program.names.effects.keep_in_region(block, Endpoint.parse(program.endpoint).service, region)
        emit(program, fx.AWAIT_ROWS, block)
        program.emit_sequence([self.query], f"{path}/query", 0)
        emit(program, fx.FETCH_ROWS, block)
        start, next_row = len(program.rows), emit(program, fx.NEXT_ROW, block)
        emit_try(program, partial(program.emit_sequence, self.steps, f"{path}/steps", 0))
        emit(program, fx.END_ROW, block, start)
        next_row["d"] = program.emit_sequence([self.save], f"{path}/save", 0)
        emit(program, fx.SAVE_POSITION, block)


def relay_endpoints(services: Iterable[Service]) -> list[Endpoint]:
    """Return the endpoints that are relays."""
    return [
        Endpoint(service.name, endpoint.name)
        for service in services
        for endpoint in service.endpoints
        if any(isinstance(step, Relay) for step in walk_steps(endpoint.steps))
    ]


class OutboxForm(StepForm):
    kind = "outbox"

    outbox: Reference = require("in a transaction: inserts a row for the `relay` step of this endpoint", "relay")

    def resolve(self, scope: StepScope) -> Outbox:
        with inside(self.kind):
            return Outbox(Call(*scope.callee(self.outbox), ROW_POLICY))


class RelaySettingsForm(Form):
    shape = "a mapping such as {store: db, steps: [{publish: events.orders}]}"

    store: Identifier = require("the database that has the outbox", "db")
    mode: Annotated[str, *choice_field("poll", "tail")] = declare_optional(
        "query the table at an interval, or follow the database's log", "tail", "poll"
    )
    every: Duration = declare_optional("the interval of polling", "200ms", "1s")
    batch: Annotated[int, *count_field(1, 1_000_000), BATCH_SIZE.within(1, 1_000_000)] = declare_optional(
        "rows per query", "500", 100
    )
    checkpoint: Duration | None = declare_optional(
        "the least time between two saves of its position", "10s", left_out="after each batch"
    )
    steps: Steps = require("the steps for each row, one row at a time", "[{publish: events.orders}]")

    def problems(self) -> Iterator[InputProblem]:
        if self.mode == "tail" and "every" in self.given:
            yield InputProblem(("every",), "a relay that tails the log does not poll; remove it", is_idle=True)


class RelayForm(StepForm):
    kind = "relay"

    relay: RelaySettingsForm = require(
        "as an endpoint's only step: handles the rows of an outbox", "{store: db, steps: [{publish: events.orders}]}"
    )

    def resolve(self, scope: StepScope) -> Relay:
        form = self.relay
        check_database(scope, form.store, self.kind, "store")
        query, save = (store_call(scope, form.store, name, optional=True) for name in ("read", "write"))
        poll_s = form.every if form.mode == "poll" else 0.0
        return Relay(form.store, poll_s, form.batch, form.checkpoint or 0.0, scope.steps(form.steps), query, save)
