"""Resolve the `workload` of traffic classes."""

__lazy_modules__ = ["sim.systems.data.value_store", "sim.systems.workloads.clients", "sim.systems.workloads.script"]

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from math import inf

from sim.core.errors import DsimError
from sim.core.user_files import user_error
from sim.core.words import listed
from sim.model import Model, PluginChoice, Service, Source, Target
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedBlock
from sim.model.steps.call import Call
from sim.model.steps.effects.reach import Handlers, handlers_of, reachable_steps
from sim.model.steps.process import RunProcess
from sim.model.steps.step import Step
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.traffic import TrafficForm
from sim.systems.data.value_store import store_mix
from sim.systems.python.base import class_of, create
from sim.systems.workloads.base import WORKLOADS
from sim.systems.workloads.clients import ServiceWorkload
from sim.systems.workloads.key_value import KeyValue
from sim.systems.workloads.script import read_script

LEAST_SHARE = 1e-15
"""The share of an endpoint that is only for final reads, since a target's must be positive."""


def workload_targets(form: TrafficForm, callees: EndpointDirectory, findings: Findings) -> tuple[Target, ...]:
    """Return the endpoints that a workload calls, in the order of its mix."""
    assert form.workload
    (service, _, reads_at), kind = next(iter(form.to)).partition("."), WORKLOADS[form.workload.name]
    if service in callees.copies:
        text = f"got {service}, whose copies in the regions share no data; a workload checks one of them"
        findings.add(form, ("to",), f"{text}; write e.g. {next(iter(callees.copies[service].values()))}")
        return ()
    shard_map = callees.shard_maps.get(service)
    parts = dict(zip(shard_map.shards, shard_map.data_shares().tolist(), strict=True)) if shard_map else {service: 1.0}
    store = callees.stores.get(first := next(iter(parts)))
    if len(form.to) > 1 or first not in callees.running or not (store or (callees.processes and not reads_at)):
        allowed = (
            "with a workload it must be one service that has a `process` or calls one, without an endpoint, or a store"
        )
        findings.add(form, ("to",), f"got {listed(form.to)}; {allowed}")
        return ()
    try:
        mix = dict(create(kind.definition, form.workload.params, None, "").mix())  # type: ignore[arg-type]
        if not (0.0 < (total := sum(mix.values())) < inf and min(mix.values()) >= 0.0):
            raise DsimError(f"mix returned {mix}; must be weights of at least 0, with a positive sum")
        if store:
            mix = store_mix(store, mix, reads_at, issubclass(class_of(kind.definition), KeyValue))
        if missing := [endpoint for endpoint in mix if endpoint not in callees.endpoints(first)]:
            advice = (
                f"async def {missing[0]}(self, …)" if first in callees.processes else "endpoints that call a process"
            )
            raise DsimError(f"calls {listed(missing)}, which {service} lacks; define {advice}")
    except Exception as error:
        findings.add(form, ("workload",), str(user_error(kind.__name__, error)))
        return ()
    return tuple(
        Target(part, endpoint, max(share * weight / total, LEAST_SHARE), service if shard_map else "")
        for endpoint, weight in mix.items()
        for part, share in parts.items()
    )


def resolve_workloads(
    form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source], duration_s: float, findings: Findings
) -> list[ServiceWorkload]:
    choices: dict[str, dict[str, PluginChoice]] = {}
    for source in sources:
        if (choice := form.traffic[source.name].workload) and source.targets:
            service = source.targets[0].shard_of or source.targets[0].service
            choices.setdefault(service, {})[source.name] = choice
            try:
                if (first := next(iter(choices[service].values())).name) != choice.name:
                    raise DsimError(f"got {choice.name}; must be {first}, as all clients of a service share a history")
                if source.policy.filters.get("cache"):
                    raise DsimError("this traffic has a cache, which keeps no data; write cache: none")
                is_store = source.targets[0].service in form.stores
                if not (len(findings) or is_store):
                    _check_routes(source, services)
                _check_script(choice.params["script"], source, services, duration_s, is_store)
            except DsimError as error:
                findings.add(form, ("traffic", source.name, "workload"), str(error))
    return [ServiceWorkload(f"workload of {name}", name, clients) for name, clients in choices.items()]


def _check_routes(source: Source, services: Sequence[Service]) -> None:
    """Check that each operation reaches a process, and that no cache can answer in its place."""
    handlers: Handlers = defaultdict(
        tuple, handlers_of([one for one in services if not one.broker])
    )  # stores pass no data on

    def reaches_code(steps: Sequence[Step]) -> bool:
        return any(isinstance(step, RunProcess) for step in reachable_steps(steps, handlers, through_code=False))

    for target in source.targets:
        if not reaches_code(steps := handlers[target.service, target.endpoint]):
            raise DsimError(f"{target.service}.{target.endpoint} has no data; it must run or call a `process`")
        for step in reachable_steps(steps, handlers, through_code=False):
            is_cached = isinstance(step, Cached | CachedBlock) or (
                isinstance(step, Call) and step.policy.filters.get("cache")
            )
            if is_cached and reaches_code([step]):
                raise DsimError(
                    f"{target.service}.{target.endpoint} uses a cache, which keeps no data; write cache: none"
                )


def _check_script(script: str, source: Source, services: Sequence[Service], duration_s: float, is_store: bool) -> None:
    endpoints, called = dict.fromkeys(one.endpoint for one in source.targets), {one.service for one in source.targets}
    instances = [one.name for service in services if service.name in called for one in service.all_instances]
    for line in read_script(script):
        for given, known in (
            (line.endpoint, ("read", "write", "cas") if is_store else endpoints),
            (line.instance, instances),
        ):
            if given and given not in known:
                raise DsimError(f"script: got {given} in {line}; must be {listed(known, 'or')}")
        if line.time_s > duration_s:
            raise DsimError(f"script: got {line}, but the run ends at {duration_s:g} s; raise run.duration")


def with_time_for_final_reads(model: Model, workloads: Sequence[ServiceWorkload]) -> Model:
    drain_s = max([model.run.drain_s, *(workload.ending_s for workload in workloads)])
    return replace(model, run=replace(model.run, drain_s=drain_s))
