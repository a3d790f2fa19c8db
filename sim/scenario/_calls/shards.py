"""Resolve the steps that name a sharded service or store, once for each shard."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from sim.model import BalancerChoice, CallPolicy
from sim.model.forms import CallPolicyForm, MistakeError, StepForm, StepScope, inside
from sim.model.steps.call import Call
from sim.model.steps.parallel import Parallel
from sim.model.steps.step import Step
from sim.scenario._calls.endpoints import EndpointDirectory
from sim.scenario._sections.fan_out import FanOutForm, ScatterForm
from sim.scenario.findings import Findings
from sim.systems._sharding.resharding import WRONG_SHARD
from sim.systems._sharding.steps import Broadcast, ByKey, Scatter

STEPS_IN_A_STORE = ("transaction", "idempotent", "lock")
SELECTING_FILTERS = ("locality", "subset", "stick", "eject")


class ShardResolver:
    """The shards that one caller's steps use."""

    def __init__(self, scope: StepScope, callees: EndpointDirectory, findings: Findings) -> None:
        self._scope, self._callees, self._findings, self._maps = scope, callees, findings, callees.shard_maps
        self.chosen: dict[str, str] = {}
        """The shard that each sharded name means in the steps that are being resolved."""

    def resolve(self, form: StepForm, resolve: Callable[[StepForm], Step]) -> Step:
        """Resolve a step. If it names something sharded, it runs on the shard of the request's key."""
        body = getattr(form, form.kind, None)
        if form.kind in ("call", "broadcast") and (name := str(body).partition(".")[0]) in self._maps:
            return self.by_key(name, lambda _: resolve(form))
        if form.kind == "purge" and str(body) in self._maps:
            return self.by_key(str(body), lambda shard: resolve(form.model_copy(update={form.kind: shard})))
        if form.kind in STEPS_IN_A_STORE and body is not None and body.store in self._maps:
            return self.by_key(
                body.store,
                lambda shard: resolve(form.model_copy(update={form.kind: body.model_copy(update={"store": shard})})),
            )
        return resolve(form)

    def by_key(self, name: str, step_for: Callable[[str], Step]) -> Step:
        if name in self.chosen or name not in self._maps:
            return step_for(self.chosen.get(name, name))
        shard_map, branches = self._maps[name], self._branches(name, lambda shard: (step_for(shard),))
        return ByKey(shard_map, branches, tuple(map(self._redirect, shard_map.shards if shard_map.stages[1:] else ())))

    def _redirect(self, shard: str) -> Call:
        policy = self._scope.direct_policy(shard, WRONG_SHARD)
        return Call(shard, WRONG_SHARD, replace(policy, mirror=None), optional=True)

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
            return (self._call(form),) if form.steps is None else scope.steps(form.steps)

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
        return Call(*callee, self._without(self._scope.policy(*callee, form), form, "cache"))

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
