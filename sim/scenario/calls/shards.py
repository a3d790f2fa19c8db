"""Resolve the steps that name a sharded service or store, once for each shard."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, cast

from sim.model import BalancerChoice, CallPolicy
from sim.model.forms import CallPolicyForm, MistakeError, StepForm, StepScope, inside
from sim.model.steps.call import Call
from sim.model.steps.effects.outbox import OutboxForm, RelayForm
from sim.model.steps.effects.transactions import Idempotent
from sim.model.steps.parallel import Parallel
from sim.model.steps.step import Step
from sim.model.steps.transaction import Transaction
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.findings import Findings
from sim.scenario.sections.fan_out import FanOutForm, ScatterForm
from sim.systems.sharding.resharding import WRONG_SHARD
from sim.systems.sharding.steps import Broadcast, ByKey, RelayPerShard, Scatter

STEPS_IN_A_STORE = ("transaction", "idempotent", "lock")
SELECTING_FILTERS = ("locality", "subset", "stick", "eject")


class ShardResolver:
    """The shards that one caller's steps use."""

    def __init__(self, scope: StepScope, callees: EndpointDirectory, findings: Findings) -> None:
        self._scope, self._callees, self._findings, self._maps = scope, callees, findings, callees.shard_maps
        self.chosen: dict[str, str] = {}
        """The shard that each sharded name means in the steps that are being resolved."""
        self._scattered: list[str] = []
        self._transactions: list[str] = []

    def resolve(self, form: StepForm, resolve: Callable[[StepForm], Step]) -> Step:
        """Resolve a step. If it names something sharded, it runs on the shard of its key."""
        body: Any = getattr(form, form.kind, None)

        def with_store(shard: str) -> StepForm:
            return form.model_copy(update={form.kind: body.model_copy(update={"store": shard})})

        if form.kind in ("call", "broadcast"):
            return self.by_key(str(body).partition(".")[0], lambda _: resolve(form))
        if isinstance(form, OutboxForm):
            return self.by_key(body.partition(".")[0], lambda _: self._in_open_transaction(resolve(form)))
        if form.kind == "purge" and str(body) in self._maps:
            return self.by_key(body, lambda shard: resolve(form.model_copy(update={form.kind: shard})))
        if isinstance(form, RelayForm) and (shard_map := self._maps.get(body.store)):
            return RelayPerShard(shard_map, tuple((resolve(with_store(shard)),) for shard in shard_map.shards))
        if form.kind in STEPS_IN_A_STORE and getattr(body, "store", None):
            return self.by_key(body.store, lambda shard: self._in_store(body.store, shard, resolve, with_store(shard)))
        return resolve(form)

    def _in_open_transaction(self, outbox: Any) -> Any:
        return replace(outbox, store=self._transactions[-1]) if self._transactions else outbox

    def _in_store(self, name: str, shard: str, resolve: Callable[[StepForm], Step], form: StepForm) -> Step:
        """Resolve a step whose lock, idempotency key or transaction is in a store."""
        outer, is_database = self._transactions, self._scope.has_transactions(shard)
        moves = name in self._maps and len(self._maps[name].stages) > 1 and name not in self._scattered

        def resolved() -> Step:
            step = resolve(form)
            return replace(step, moves_within=name) if moves and isinstance(step, Transaction | Idempotent) else step

        self._transactions = [*outer, shard] if is_database else outer
        try:
            if is_database and form.kind != "lock":  # a lock always holds a connection
                return cast(Step, self._scope.on_one_connection(shard, resolved))
            return resolved()
        finally:
            self._transactions = outer

    def by_key(self, name: str, step_for: Callable[[str], Step]) -> Step:
        if name in self.chosen or name not in self._maps:
            return step_for(self.chosen.get(name, name))
        shard_map, branches = self._maps[name], self._branches(name, lambda shard: (step_for(shard),))
        return ByKey(
            shard_map, branches, tuple(map(self._redirect, shard_map.shards if len(shard_map.stages) > 1 else ()))
        )

    def _redirect(self, shard: str) -> Call:
        policy = self._scope.direct_policy(shard, WRONG_SHARD)
        return Call(shard, WRONG_SHARD, replace(policy, mirror=None), optional=True, _is_internal=True)

    def _branches(self, name: str, steps_for: Callable[[str], tuple[Any, ...]]) -> tuple[tuple[Any, ...], ...]:
        outer, branches = self.chosen, []
        try:
            for shard in self._maps[name].shards:
                self.chosen = outer | {name: shard}
                branches.append(steps_for(shard))
        finally:
            self.chosen = outer
        return tuple(branches)

    def fan_out(self, form: FanOutForm) -> Step:
        if isinstance(form, ScatterForm):
            return self._scatter(form)
        call, callees = self._call(form), self._callees
        if call.service in callees.stores:
            with inside(form.kind):
                raise MistakeError("got a store, which chooses its servers itself; write scatter to call every shard")
        return self._broadcast(form, call, callees.running[call.service])

    def _scatter(self, form: ScatterForm) -> Step:
        name, scope = form.scatter.partition(".")[0], self._scope

        def steps_for(shard: str) -> tuple[Any, ...]:
            if form.steps is None:
                return (self._call(form),)
            self._scattered.append(name)
            steps = scope.steps(form.steps)
            self._scattered.pop()
            return steps

        if name in self._maps:
            most = min(filter(None, (len(self._maps[name].shards), form.keys)))
            return Scatter(self._maps[name], self._branches(name, steps_for), form.keys, **_join_keys(form, most))
        with inside(form.kind):
            self._callees.check_service(name)
            if (count := getattr(self._callees.stores.get(name), "shards", 1)) > 1 and (form.keys or form.steps):
                raise MistakeError(f"got {name}, a cluster whose shards can only be called all; remove keys and steps")
        if count > 1:
            return self._broadcast(form, self._call(form), count)
        text = f"{name} is not sharded, so this is one call; give it shards, or write broadcast for all its instances"
        self._findings.record_setting_effect(form, (form.kind,), False, text)
        return Parallel((steps_for(name),), 1, optional=form.optional)

    def _call(self, form: FanOutForm) -> Call:
        with inside(form.kind):
            callee = self._scope.callee(form.callee)
        call = Call(*callee, self._without(self._scope.policy(*callee, form), form, "cache"))
        if form.server_cpu is not None:
            call = self._scope.with_server_cpu(call, form.server_cpu, form)
        return call

    def _broadcast(self, form: FanOutForm, call: Call, width: int) -> Broadcast:
        policy = self._without(call.policy, form, "balance", "balance_by", *SELECTING_FILTERS)
        if call.service not in self._callees.stores:
            policy = replace(policy, balance=BalancerChoice("round_robin"), by_connection=False)
        most = sum(self._callees.sets[call.service])
        return Broadcast(replace(call, policy=policy), width, most, **_join_keys(form, most))

    def _without(self, policy: CallPolicy, form: CallPolicyForm, *keys: str) -> CallPolicy:
        """Return a policy without the filters of these keys, and note those that the step itself has."""
        for key in keys:
            if key in form.given:
                self._findings.record_setting_effect(form, (key,), False, "this step calls them all; remove it")
        return replace(policy, filters={stage: uses for stage, uses in policy.filters.items() if stage not in keys})


def _join_keys(form: FanOutForm, most: int) -> dict[str, Any]:
    if form.need > most:
        with inside("need"):
            raise MistakeError(f"got {form.need}; must be at most {most}, the number of calls; write e.g. need: 90%")
    return {"need": form.need, "rest": form.rest, "optional": form.optional}
