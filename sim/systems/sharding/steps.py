"""The steps that go to a key's shard, to many shards (`scatter`), or to all instances of a service (`broadcast`)."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps import hooked
from sim.model.steps.call import CODE as CALL_CODE
from sim.model.steps.call import Call
from sim.model.steps.choose import Choose
from sim.model.steps.parallel import Parallel
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.model.steps.step import (
    CertainCalls,
    DemandCollector,
    EndpointName,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
)
from sim.systems.sharding.maps import ShardMap
from sim.systems.stores import shard_routing as routing


def _emit(program: StepProgramBuilder, operation: int, sharded: str = "", **fields: Any) -> int:
    """Emit an instruction. The router finds it by the name of the `sharded` service, and adds the offset of the map."""
    hook = compiled_hook_addresses(routing.ShardHooks)["enter"]
    return program.emit(hooked.CONTROL_CODE, sharded, kept=operation, hook=hook, **fields)


@dataclass(frozen=True)
class ShardedStep(Step):
    """A step with a branch for each shard."""

    shard_map: ShardMap
    branches: tuple[tuple[Any, ...], ...]
    key_shares: list[float] = field(default_factory=list, kw_only=True, compare=False)
    """For analyses: how likely the request's key is on each shard. It is filled in once the traffic is resolved."""

    @property
    def weights(self) -> tuple[float, ...]:
        """The probability that each branch runs."""
        return tuple(self.key_shares or self.shard_map.data_shares().tolist())

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return self.branches

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        if len(self.shard_map.stages) > 1:
            to.add_caveat(f"the shards of {self.shard_map.name} are counted as they are before the resharding")
        for weight, branch in zip(self.weights, self.branches, strict=True):
            to.add_steps(branch, reached * weight)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.STORE, "resharding", self.shard_map.name)


@dataclass(frozen=True)
class ByKey(ShardedStep):
    """Runs the branch of the key's shard. A caller with an outdated map first makes one of the `redirects`."""

    redirects: tuple[Call, ...] = ()

    @property
    def _choice(self) -> Choose:
        used = [pair for pair in zip(self.weights, self.branches, strict=True) if pair[0] > 0.0]
        return Choose(tuple(weight for weight, _ in used), tuple(branch for _, branch in used), "request")

    def calls_made(self) -> tuple[Call, ...]:
        return self.redirects

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return self._choice.failure_rate(failures)

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return self._choice.certain_calls(failing)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return self._choice.uncontended_time(at)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        name, count = self.shard_map.name, len(self.branches)
        first = program.reserve_branches([0.0] * (count + len(self.redirects)))
        row = _emit(program, routing.ROUTE, name, a=first, c=count)

        def branches() -> None:
            for number, steps in enumerate(self.branches, first):
                program.set_branch(number, program.emit_terminated_sequence(steps, path, level, back_to=row + 1))
            for number, call in enumerate(self.redirects, first + count):
                program.set_branch(number, program.emit_sequence([call], f"{path}/redirect", level))
                _emit(program, routing.REFRESH_MAP, name, a=row)

        program.defer(branches)


@dataclass(frozen=True)
class RelayPerShard(ByKey):
    """The relays of a sharded outbox. Each runs by itself, and handles the rows of one shard."""

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        for steps in self.branches:
            program.emit_sequence(steps, path, level)


@dataclass(frozen=True)
class Decision(Step):
    """Sends the decision of a two-phase commit to a shard, if that takes part. It must be a whole branch."""

    call: Call
    uses: list[float] = field(default_factory=list, compare=False)
    """For analyses: how likely each step of the first phase is to use the shard. It is filled in like `key_shares`."""

    @property
    def weights(self) -> tuple[float]:
        return (min(max(self.uses, default=1.0), 1.0),)

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return ((self.call,),)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_steps([self.call], reached * self.weights[0])

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.call_time(self.call)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        _emit(program, routing.SKIP_BYSTANDER, a=program.names.edge(self.call, program.endpoint))
        program.emit_sequence([self.call], path, level)


@dataclass(frozen=True, kw_only=True)
class FanOut(Step):
    """Runs branches at once, of which `need` must succeed: an int is a number, and a float a share. The `rest` then
    `continue`, or are cancelled, or it does `wait` for them."""

    need: int | float
    rest: str
    optional: bool

    starts_tasks = can_fail = True

    @property
    def usual_branches(self) -> tuple[tuple[Any, ...], ...]:
        """The branches of a typical execution."""
        raise NotImplementedError

    @property
    def may_be_incomplete(self) -> bool:
        return self.optional or isinstance(self.need, int) or self.need < 1.0

    @property
    def _join(self) -> Parallel:
        count = len(branches := self.usual_branches)
        need = min(self.need, count) if isinstance(self.need, int) else math.ceil(self.need * count - 1e-9)
        return Parallel(branches, max(need, 1), self.rest == "cancel", self.optional)

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return self._join.failure_rate(failures)

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return self._join.certain_calls(failing)

    def may_cancel(self, failures: FailureRates) -> bool:
        return self._join.may_cancel(failures)

    def uncontended_time(self, at: LatencyModel) -> Any:
        branches = self.usual_branches
        return (Parallel(branches, len(branches)) if self.rest == "wait" else self._join).uncontended_time(at)

    def _emit_branch(self, program: StepProgramBuilder, steps: Sequence[Step], path: str) -> int:
        is_race = isinstance(self.need, int) and self.need == 1  # its branches are attempts at the same work
        if program.names.effects and not is_race:
            steps = program.names.effects.items.for_each_callee(steps)
        return program.emit_terminated_sequence(steps, path, 0)

    def _emit_join(self, program: StepProgramBuilder, operation: int, name: str, operand: int, **fields: int) -> None:
        need = {"d" if isinstance(self.need, int) else "x": self.need}
        _emit(program, operation, name, b=self.rest == "cancel", optional=True, **need, **fields)
        _emit(program, routing.GATHER, a=operand, b=self.rest == "wait", optional=self.optional)


@dataclass(frozen=True)
class Scatter(FanOut, ShardedStep):
    """Runs the branch of each shard that has data, or of each that has one of a request's `keys`."""

    keys: int | None

    @property
    def weights(self) -> tuple[float, ...]:
        if self.keys is None:
            return tuple(np.isin(np.arange(len(self.branches)), self.shard_map.owners[0]).astype(float).tolist())
        missed = (1.0 - np.array(super().weights)) * (1.0 - self.shard_map.data_shares()) ** (self.keys - 1)
        return tuple((1.0 - missed).tolist())

    @property
    def usual_branches(self) -> tuple[tuple[Any, ...], ...]:
        weights = np.array(self.weights)
        return tuple(self.branches[shard] for shard in np.argsort(-weights, kind="stable")[: round(weights.sum())])

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        first = program.reserve_branches([0.0] * len(self.branches))
        self._emit_join(program, routing.SCATTER, self.shard_map.name, self.keys or 0, a=first, c=len(self.branches))

        def branches() -> None:
            for number, steps in enumerate(self.branches):
                program.set_branch(first + number, self._emit_branch(program, steps, f"{path}/{number}"))

        program.defer(branches)


@dataclass(frozen=True)
class Broadcast(FanOut):
    """Makes a call to each instance that the caller knows: `width` at first, and never more than `max_width`."""

    call: Call
    width: int
    max_width: int

    def _own_reasons(self) -> Reasons:
        return (Reason("too_few_replies"),)  # its caller may know too few instances

    @property
    def weights(self) -> tuple[float]:
        return (self.width,)

    @property
    def usual_branches(self) -> tuple[tuple[Any, ...], ...]:
        return ((self.call,),) * self.width

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return ((self.call,),)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_steps([self.call], reached * self.width)

    def uncontended_time(self, at: LatencyModel) -> Any:
        awaited = self.width if self.rest == "wait" else self._join.need
        return at.join_time(at.broadcast_times(self.call, self.width), awaited)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        first, edge = program.reserve_branches([0.0]), program.names.edge(self.call, program.endpoint)
        self._emit_join(program, routing.BROADCAST, "", edge, a=first, c=self.max_width)

        def branch() -> None:
            entry = self._emit_branch(program, [self.call], path)
            call_row = next(row for row in program.rows[entry:] if row["kind"] == CALL_CODE)
            call_row["b"] = 1  # the call is pinned to its branch's instance
            program.set_branch(first, entry)

        program.defer(branch)


KINDS |= {kind: kind for kind in (ByKey, RelayPerShard, Decision, Scatter, Broadcast)}
