"""`cached`: steps that run only if a shared cache lacks their result (cache-aside, as Rails' `Rails.cache.fetch`).

The block reads the cache, runs its steps on a miss, and then stores the result, with the instructions of a call
through a shared cache (`sim.model.steps.cached`). A failed read is a miss, and a failed write is ignored.
"""

from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass
from math import inf
from typing import Annotated, Any

from sim.core.errors import InputProblem
from sim.core.tuning import CACHE_TTL
from sim.kernel.state.codes import FOUND_FRESH
from sim.model.forms import Form, StepForm, Steps, StepScope
from sim.model.forms.fields import (
    DurationOrZero,
    Identifier,
    Probability,
    Size,
    TimeoutField,
    declare_optional,
    require,
)
from sim.model.steps import behaviour, cached, call, choose
from sim.model.steps.call import Call
from sim.model.steps.keys import by_field
from sim.model.steps.parallel import Parallel
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.model.steps.refill import CacheName, emit_entry_count, emit_refill_check
from sim.model.steps.step import (
    CertainCalls,
    DemandCollector,
    EndpointName,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
    calls_in,
    sequence_certain_calls,
    sequence_failure_rate,
)

NOT_FOUND = 0


def entries_name(store: str, table: str) -> EndpointName:
    """Return the name under which analyses keep the hit ratio of a block's entries, in the place of a callee."""
    return store, f"entries of {table}"


@dataclass(frozen=True, slots=True)
class CachedBlock(Step):
    """Steps behind a shared cache. `ask` reads the cache and `keep` writes it; their table names the entries."""

    ask: Call
    steps: tuple[Any, ...]
    keep: Call
    ttl_s: float | None
    """Time to live of an entry in seconds, or None for no expiry."""
    hits: float | None
    """The known share of the successful reads that hit, or None if hits follow from the keys."""
    size_bytes: float
    refill_s: float | None = None
    """The time in which `hits` is reached again after a server has started empty; see `CacheName`."""

    @property
    def cache(self) -> CacheName:
        return CacheName(self.ask.service, self.ask.policy.table, self.refill_s)

    @property
    def is_refilled(self) -> bool:
        """Whether its hit ratio is given, and drops when a server of the cache starts empty."""
        return bool(self.hits) and self.cache.is_volatile

    @property
    def entries(self) -> EndpointName:
        return entries_name(self.ask.service, self.ask.policy.table)

    @property
    def weights(self) -> tuple[float, float, float]:
        """The probability that each of `nested_steps` runs; an upper bound unless the hit ratio is known."""
        return 1.0, self._miss_share, self._miss_share

    @property
    def _miss_share(self) -> float:
        return 1.0 - (self.hits or 0.0)

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return (self.ask,), self.steps, (self.keep,)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        on_miss = sequence_failure_rate(self.steps, failures)
        return FailureRate(self._miss_share * on_miss.share, 0.0 if self.hits else on_miss.lasting)

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return CertainCalls((self.ask.callee,), sequence_certain_calls(self.steps, failing).can_fail)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        missed = self._miss_share
        if self.hits is None:
            missed = to.cache_miss_share(Call(*self.entries, self.ask.policy))
            if missed == 1.0:
                to.add_caveat(f"the hit ratio of a block in {self.ask.service} is not known; all reads count as misses")
        to.add_steps((self.ask,), reached)
        to.add_steps((*self.steps, self.keep), reached * missed)

    def uncontended_time(self, at: LatencyModel) -> Any:
        hit, miss = at.call_time(self.ask), at.sequence_time((self.ask, *self.steps, self.keep))
        return at.choice_time((self.hits, self._miss_share), (hit, miss)) if self.hits else miss

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        """Emit the read, the jump of a hit, the steps and the write.

        With a known hit ratio, entries expire at once. Every read then finds nothing, and a draw decides instead.
        """
        names, ttl_s = program.names, (self.ttl_s or inf) if self.hits is None else 0.0
        kept = names.edge(self.keep, program.endpoint, ttl_s=ttl_s, block_bytes=self.size_bytes)
        asked = names.edge(self.ask, program.endpoint, about=kept, asks=True, block_bytes=self.size_bytes)
        program.emit(call.CODE, f"{path}/ask", a=asked, optional=1)
        if self.hits is None:
            hit = program.emit(cached.CODE, b=asked, c=cached.FOUND, d=FOUND_FRESH)
        else:
            first = program.reserve_branches((self.hits, self._miss_share))
            program.emit(choose.CODE, f"{path}/hit", a=first, c=2)
            program.set_branch(first, len(program.rows))
            if self.is_refilled:
                emit_refill_check(program, path, self.hits, asked)
            hit = program.emit(cached.CODE, b=asked, c=cached.FOUND, d=NOT_FOUND)  # not taken if the read has failed
            program.set_branch(first + 1, hit + 1)
        program.emit_sequence(self._steps_on_miss(), f"{path}/cached", level)
        program.emit(call.CODE, f"{path}/keep", a=kept, optional=1)
        if self.hits and self.is_refilled:
            emit_entry_count(program, self.hits, asked)
        program.rows[hit]["a"] = len(program.rows)

    def _steps_on_miss(self) -> Sequence[Step]:
        """Return the steps, followed by what gives the entry the version of all that they have read.

        An entry gets the version of the last response. That is right as it is for a block with at most one call.
        """
        calls = list(calls_in(self.steps))
        if self.hits is not None or not calls or (len(calls) == 1 and calls[0] in self.steps):
            return self.steps
        return (Parallel(((*self.steps, MergeVersions()),), 1),)


@dataclass(frozen=True, slots=True)
class MergeVersions(Step):
    """Ends a branch as if all that it has read had come in one response (`sim.kernel.rpc.versions`)."""

    def handle(self, request: Any) -> Generator[Any, Any]:
        versions = request.cluster.env.tables.state["task_versions"]
        versions["received"][request.task_row] = versions["response"][request.task_row]
        yield from ()

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        program.emit(behaviour.CODE, path, a=program.names.behaviour(self, []))


KINDS |= {CachedBlock: CachedBlock, MergeVersions: MergeVersions}


def refills_in_field() -> Any:
    return declare_optional(
        "with `hits`: after a server has started empty, its hit ratio rises from 0 in this time; `0s` if it stays warm",
        "1min",
        left_out="it follows from the requests' keys; without keys, `1min`",
    )


class CachedSettingsForm(Form):
    shape = "a mapping such as {in: hot, ttl: 5min, steps: [{call: db.read}]}"

    store: Identifier = require("the name of the cache in `stores`", "hot", alias="in")
    steps: Steps = require("the steps that run on a miss", "[{call: db.read}]")
    hits: Probability | None = declare_optional("a known hit ratio", "85%", left_out="hits follow from the keys")
    refills_in: DurationOrZero | None = refills_in_field()
    ttl: Annotated[TimeoutField, CACHE_TTL] = declare_optional("time to live of an entry", "5min")
    size: Size = declare_optional("the size of an entry", "20kB", "1kB")
    by: Identifier | None = by_field()
    table: Identifier | None = declare_optional(
        "the name of its entries, by which blocks share them and `delete` selects them",
        "pages",
        left_out="entries of its own",
    )

    def problems(self) -> Iterator[InputProblem]:
        if self.hits is None and self.refills_in is not None:
            text = "hits follow from the keys, so the cache refills by itself; remove it, or add hits: 85%"
            yield InputProblem(("refills_in",), text, is_idle=True)
        if self.hits is not None and self.ttl is not None:
            yield InputProblem(
                ("ttl",), "got ttl and hits, but a known hit ratio includes expiry; remove one of the two"
            )


class CachedForm(StepForm):
    kind = "cached"

    cached: CachedSettingsForm = require(
        "runs steps only if a shared cache lacks their result", "{in: hot, ttl: 5min, steps: [{call: db.read}]}"
    )

    def resolve(self, scope: StepScope) -> Any:
        return scope.cached_block(self.cached)
