"""Replace each sharded service or store by its shards, and add what routes requests to them and moves their data."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from sim.core.names import ShardName
from sim.core.units import format_duration
from sim.engine.sampling.eligibility import mean_rate_per_s
from sim.model import Component, Service, Source
from sim.model.forms import unknown
from sim.model.forms.sharding import Sharding
from sim.model.steps.effects.coordination import TwoPhaseCommit
from sim.model.steps.effects.reach import Handlers, handlers_of, reachable_steps, steps_with_keys, transaction_store
from sim.model.steps.step import walk_steps
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.regions import with_edge_instances
from sim.scenario.resolution.default_nodes import with_default_nodes
from sim.scenario.resolution.parts import with_parts
from sim.scenario.resolution.regional_scalers import with_regional_scalers
from sim.scenario.resolution.regional_stores import with_regional_copies
from sim.scenario.sections.document import ScenarioForm
from sim.systems.sharding.maps import RING_POSITIONS, ShardMap, request_shares
from sim.systems.sharding.resharding import Resharding, Stage
from sim.systems.sharding.router import ShardRouter
from sim.systems.sharding.steps import Decision, FanOut, ShardedStep

MAX_MODULUS = 1 << 17


class ShardPlan:
    """The sharded services and stores of a variant. In `form`, their shards take their places.

    Stores with `per: region` are first replaced by their `copies`, each of which has its own shards.
    """

    def __init__(self, form: ScenarioForm, findings: Findings) -> None:
        form = with_edge_instances(with_default_nodes(form))
        form, self.copies = with_regional_copies(with_regional_scalers(form, findings), findings)
        self._written, self._findings = form, findings
        declared = {name: getattr(store, "sharding", None) for name, store in form.stores.items()}
        declared |= {name: service.shards for name, service in form.services.items()}
        self.reshardings: list[Resharding] = []
        self.maps = {name: self._plan(name, sharding) for name, sharding in declared.items() if sharding}
        self._check(declared)
        self.form = self._expanded() if self.maps else form

    @property
    def resharded(self) -> dict[str, str]:
        """The service or store of each shard whose keys move during the run."""
        return {shard: one.shard_map.name for one in self.reshardings for shard in one.shard_map.shards}

    def _plan(self, name: str, first: Sharding) -> ShardMap:
        form, settings, stages = self._written, [first], []
        for label, rollout in sorted(form.rollouts.items(), key=lambda item: item[1].at):
            if rollout.service != name or (change := rollout.reshard) is None:
                continue
            last = settings[-1]
            dedicated = last.dedicated if change.dedicated is None else change.dedicated
            new = replace(last, count=change.shards or last.count, dedicated=dedicated)
            if new == last or rollout.at >= form.run.duration:
                late = f"the run ends at {format_duration(form.run.duration)}; write an earlier time, or a longer run"
                text = f"{name} has these shards already; remove it" if new == last else late
                self._findings.record_setting_effect(form, ("rollouts", label), False, text)
            elif first.by == "modulo" and ShardMap(name, (*settings, new)).positions > MAX_MODULUS:
                text = f"the least common multiple of all counts of {name} must be at most {MAX_MODULUS:,} with modulo"
                self._findings.add(rollout, ("reshard", "shards"), f"{text}; remove a resharding")
            else:
                stages.append(Stage(label, len(settings), rollout.at, change))
                settings.append(new)
        traffic = form.traffic.values()
        spaces = [keys.keys for source in traffic for keys in (source.main_keys, *source.keys.values()) if keys]
        spaces += [int(count) for one in traffic if one.workload and (count := one.workload.params.get("keys"))]
        shard_map = ShardMap(name, tuple(settings), max(spaces, default=RING_POSITIONS))
        self.reshardings += [Resharding(f"resharding of {name}", shard_map, tuple(stages))] if stages else []
        return shard_map

    def _check(self, declared: Mapping[str, Sharding | None]) -> None:
        form, add = self._written, self._findings.add
        for rollout in form.rollouts.values():
            if rollout.reshard and (name := rollout.service) not in self.maps:
                text = f"got {name}; must be a service or store with independent shards; write e.g. shards: 1 there"
                text = text if name in declared else unknown("service", name, declared)
                add(rollout, ("service",), text, ("services", name), ("stores", name))
            elif rollout.reshard and name in form.services and form.services[name].process:
                text = f"{name} has a process, whose own data dsim cannot move; reshard a store that holds the data"
                add(rollout, ("reshard",), text)
        for name, sharding in declared.items():
            if (shard := ShardName.parse(name)) and (shard_map := self.maps.get(shard.group)):
                section = "services" if name in form.services else "stores"
                is_alike = type(form.stores.get(name)) is type(form.stores.get(shard.group))
                if name not in shard_map.shards or sharding or not is_alike:
                    text = f"got the name of a shard; must be {shard_map.shards[0]} to {shard_map.shards[-1]}"
                    add(form, (section, name), f"{text}, of the kind of {shard.group} and without `shards`; remove it")

    def _expanded(self) -> ScenarioForm:
        form, shards = self._written, {name: shard_map.shards for name, shard_map in self.maps.items()}
        return with_parts(form, shards, lambda rollout: not rollout.reshard and rollout.service in form.services)

    def with_copy_endpoints(self, services: Sequence[Service]) -> tuple[Service, ...]:
        moving = {shard: one for one in self.reshardings for shard in one.shard_map.shards}
        return tuple(moving[one.name].with_endpoints(one) if one.name in moving else one for one in services)

    def components(self, services: Sequence[Service], sources: Sequence[Source]) -> list[Component]:
        """Return the router and the reshardings, and give the steps their shares of the traffic."""
        handlers = handlers_of(services)
        fan_outs = [step for steps in handlers.values() for step in walk_steps(steps) if isinstance(step, FanOut)]
        if self.maps:
            _fill_key_shares(handlers, sources, self.form.run.duration)
            _fill_participation(handlers)
        router = ShardRouter(tuple(self.maps.values()), any(step.may_be_incomplete for step in fan_outs))
        return [router, *self.reshardings] if self.maps or fan_outs else []


def _fill_key_shares(handlers: Handlers, sources: Sequence[Source], duration_s: float) -> None:
    """Mix the key distributions of the traffic that can reach each sharded step, in proportion to its rates."""
    steps, loads = {}, defaultdict[int, Any](float)
    for source in sources:
        rate_per_s = mean_rate_per_s(source, duration_s)
        for target in (target for target in source.targets if rate_per_s * target.weight > 0.0):
            for _, step, keys in steps_with_keys(source, handlers, target):
                if isinstance(step, ShardedStep):
                    steps[id(step)] = step
                    loads[id(step)] += rate_per_s * target.weight * request_shares(step.shard_map, keys)
    for identity, step in steps.items():
        step.key_shares[:] = (loads[identity] / np.sum(loads[identity])).tolist()


def _fill_participation(handlers: Handlers) -> None:
    """Tell the decisions of each two-phase commit how likely their shards are to take part."""
    for commit in (one for steps in handlers.values() for one in walk_steps(steps) if isinstance(one, TwoPhaseCommit)):
        uses = defaultdict[str, list[float]](list)
        for step in (one for one in reachable_steps(commit.steps, handlers) if isinstance(one, ShardedStep)):
            for shard, weight, branch in zip(step.shard_map.shards, step.weights, step.branches, strict=True):
                if shard in map(transaction_store, walk_steps(branch)):
                    uses[shard].append(weight)
        for decision in (one for steps in commit.deliveries for one in steps if isinstance(one, Decision)):
            decision.uses[:] = uses[decision.call.service]
