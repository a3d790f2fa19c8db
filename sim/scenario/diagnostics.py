"""Collect the notes on a scenario: lines that have no effect, and policies that can never act in this system."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from sim.core.names import CallName
from sim.core.numbers import format_configured_duration
from sim.core.units import format_bit_rate, format_size
from sim.engine.sampling.eligibility import sampling_obstacle
from sim.model import CallPolicy, Model, Threads
from sim.model.default_health import services_with_default_health
from sim.model.entries import regional_entries
from sim.model.steps.call import Call
from sim.model.steps.step import calls_in, walk_steps
from sim.scenario import Scenario
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.scenario.calls.retry_servers import retries_without_a_server
from sim.scenario.infrastructure.matrix_notes import matrix_notes
from sim.scenario.notes import Caveat, Clarification, Note
from sim.scenario.profiles.refusals import refused_values
from sim.scenario.resolution.billing import only_waits
from sim.scenario.resolution.estimates import ADVICE, estimate_caveats
from sim.scenario.resolution.load_files import load_file_caveats, outage_file_caveats
from sim.scenario.resolution.placement_notes import overbooked_nodes, placement_notes
from sim.scenario.resolution.resolver import DEFAULT_BYTES
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import NetworkForm
from sim.systems.base import System
from sim.systems.scaling import Autoscaling
from sim.systems.sharding.steps import Broadcast

IDLE_WARM_UP = 0.25
"""Fraction of an instance's warm-up time that must pass without any requests before dsim warns about it."""


def scenario_notes(scenario: Scenario, variants: Sequence[str] = ()) -> tuple[Note, ...]:
    """Return the warnings about ineffective settings in the given variants, by default in all variants that can run."""
    chosen = [variant for variant in variants or scenario.variants if variant in scenario.models]
    lines = [note for note in scenario.notes if not note.variants or set(note.variants) & set(chosen)]
    having: dict[str, list[str]] = {}
    for variant in chosen:
        model = scenario.models[variant]
        for sentence in (*ineffective_policies(model), *_ineffective_sampling(model)):
            having.setdefault(sentence.rstrip("."), []).append(variant)
    everywhere = len(chosen)
    policies = [
        Note(text, "", variants=() if len(names) == everywhere else (*names,)) for text, names in having.items()
    ]
    return (*file_caveats(scenario, chosen), *_collect_caveats(scenario, chosen), *lines, *policies)


def file_caveats(scenario: Scenario, variants: Sequence[str]) -> Iterator[Caveat]:
    """Yield the warnings about traces, rate tables, outages, latency matrices and the link within a zone."""
    affected: dict[Caveat, list[str]] = {}
    for variant in (variant for variant in variants if variant in scenario.forms):
        model = scenario.models[variant]
        network = scenario.forms[variant].network
        notes = *load_file_caveats(model), *matrix_notes(network, model), *_shared_zone_link_notes(network, model)
        notes += tuple(outage_file_caveats(scenario.forms[variant], model))
        notes += tuple(_calls_to_all_regions(scenario.forms[variant], model))
        notes += tuple(retries_without_a_server(scenario.forms[variant], model))
        notes += tuple(overbooked_nodes(model))
        notes += tuple(refused_values(scenario.forms[variant]))
        for note in dict.fromkeys(notes):
            affected.setdefault(note, []).append(variant)
    for note, names in affected.items():
        yield note if len(names) == len(variants) else replace(note, variants=tuple(names))
    yield from placement_notes(
        {name: (scenario.forms[name], scenario.models[name]) for name in variants if name in scenario.forms}
    )


def _shared_zone_link_notes(network: NetworkForm, model: Model) -> Iterator[Caveat]:
    """Yield a note on `same_zone.bandwidth`, which is easily taken for the bandwidth of each node."""
    if network.same_zone and network.same_zone.bandwidth_bps and not any(node.bandwidth_bps for node in model.nodes):
        text = "network.same_zone.bandwidth is one link that all nodes of a zone share, so more nodes add no bandwidth"
        example = f"bandwidth: {format_bit_rate(network.same_zone.bandwidth_bps)}"
        yield Clarification(text, "", f"To give each node its own, write {example} in its entry of nodes instead")


def _calls_to_all_regions(form: ScenarioForm, model: Model) -> Iterator[Caveat]:
    """Yield a note on each caller that ignores the regions of a service whose instances are counted by region."""
    spread = {name for name, service in form.services.items() if service.spans_regions}
    spread -= regional_entries(model) if spread else set()
    for caller in (service for service in model.services if spread and service.name in form.services):
        steps = list(walk_steps(caller.steps))
        to_all = [step.call for step in steps if isinstance(step, Broadcast)]
        for call in (step for step in steps if isinstance(step, Call) and step not in to_all):
            if call.service in spread and "locality" not in call.policy.filters:
                text = f"{caller.name} balances its calls to {call.service} over all regions"
                yield Clarification(text, "", "To prefer its own region, write locality: region in these calls")


def _ineffective_sampling(model: Model) -> Iterator[str]:
    if model.run.sampling == "always" and (obstacle := sampling_obstacle(model)):
        yield f"run.sampling: always has no effect, and all time is simulated, because {obstacle}"


def _collect_caveats(scenario: Scenario, variants: Sequence[str]) -> Iterator[Caveat]:
    cold = "A JIT compiler or a cache stays cold without requests; write e.g. warm_up: {requests: 5000, speed: 0.3}"
    outside = "If it is an outside provider, write provider: true in it; otherwise give it nodes"
    affected: dict[tuple[str, str], list[str]] = {}
    for find, advice in (
        (_warm_ups_without_traffic, cold),
        (_probed_providers, outside),
        (_shrinking_key_subsets, "Keys keep their instances, so set the autoscaler's min to the service's instances"),
        (_broadcasts_to_functions, "Nobody can address the instances of a function; write call instead"),
        (_egress_without_sizes, "Write the size of its responses, e.g. response: 200kB"),
        (estimate_caveats, ADVICE),
    ):
        for variant in variants:
            for text in dict.fromkeys(find(scenario.models[variant])):
                affected.setdefault((text, advice), []).append(variant)
    for (text, advice), names in affected.items():
        yield Caveat(text, "", advice, variants=() if len(names) == len(variants) else tuple(names))


def _egress_without_sizes(model: Model) -> Iterator[str]:
    """Yield a warning for each service whose egress has a price, although no size of its responses is given."""
    priced = {CallName.parse(call).to.service for call in model.billing.egress_prices}
    for service in (service for service in model.services if service.name in priced):
        if all(endpoint.response_bytes == DEFAULT_BYTES for endpoint in service.endpoints):
            yield f"the egress of {service.name} is priced at the default of {format_size(DEFAULT_BYTES)} per response"


def _shrinking_key_subsets(model: Model) -> Iterator[str]:
    """Yield a warning for each service whose autoscaler may stop all instances that a subset assigns to a key."""
    slots = {service.name: len(service.instances) for service in model.services}
    fewest = {one.service: one.scaler.params.get("min") for one in model.components if isinstance(one, Autoscaling)}
    for _, (callee, _), policy in iter_calls_with_policies(model.services, model.sources) if fewest else ():
        for use in policy.filters.get("subset", ()):
            if use.name in ("shards", "cells", "shuffle") and (minimum := fewest.get(callee)) is not None:
                per_key = use.params.get("size") or max(slots[callee] // use.params["count"], 1)
                if slots[callee] - max(minimum, 1) >= per_key:
                    yield f"with subset: {use.name}, scaling {callee} down can leave keys without a server"


def _broadcasts_to_functions(model: Model) -> Iterator[str]:
    scalers = {one.service: one.scaler.name for one in model.components if isinstance(one, Autoscaling)}
    for service in model.services if scalers else ():
        for call in calls_in(step for step in walk_steps(service.steps) if isinstance(step, Broadcast)):
            if scalers.get(call.service) == "lambda":
                yield f"{service.name} broadcasts to the function {call.service}, which fails unless instances are idle"


def _probed_providers(model: Model) -> Iterator[str]:
    """Yield a warning for each backend that the registry probes, although it may be an outside provider: it only waits,
    and runs on none of the declared nodes. If none are declared, several instances show that it is no provider.
    A default probe notices slowness only where it waits for a worker or a limit."""
    entries = {target.service for source in model.sources for target in source.targets}
    groups = {group.name for group in model.billing.nodes}
    probes = {probe.name for probe in model.probes}
    trivial = services_with_default_health(model)
    for service in model.services if probes else ():
        if service.name in entries or service.readiness or service.probes or not only_waits(service):
            continue
        if service.name in trivial and not (service.limits or isinstance(service.concurrency, Threads)):
            continue
        is_placed = any(instance.node.rpartition("-")[0] in groups for instance in service.instances)
        if is_placed or (not groups and len(service.instances) > 1):
            continue
        for registry in model.components:
            if isinstance(registry, System) and registry.probe_name(service.name) in probes:
                yield f"{registry.kind} probes {service.name}, and takes it out of service when it is slow"


def _warm_ups_without_traffic(model: Model) -> Iterator[str]:
    """Yield a warning for each service whose timed warm-up elapses while a probe still keeps requests away from it."""
    if not (model.faults or any(service.spare or service.probes or service.memory for service in model.services)):
        return
    for service in model.services:
        for version in service.versions:
            start = version.start
            if start is None or start.warm_up is None or start.warm_up.for_s is None or start.warm_up.requests:
                continue
            startup, readiness = version.probes.get("startup"), version.readiness or service.readiness
            ready_s = startup.initial_delay_s if startup else 0.0
            if readiness is not None and readiness.endpoint is not None:
                ready_s = max(ready_s, readiness.initial_delay_s)
                ready_s += (readiness.successes - 1) * readiness.period_s if readiness.successes > 1 else 0.0
            idle_s = min(ready_s - start.shortest_boot_s(version.all_instances[0].cores), start.warm_up.for_s.mean())
            if idle_s >= IDLE_WARM_UP * start.warm_up.for_s.mean():
                yield (
                    f"{service.name} warms up by the clock for {format_configured_duration(idle_s)} before it "
                    f"gets any request"
                )


def ineffective_policies(model: Model) -> tuple[str, ...]:
    """Return a sentence for each policy of the model that can never act."""
    if not _has_protective_policies(model):
        return ()
    from sim.scenario.analysis.inactive_policies import inactive_policies
    from sim.scenario.analysis.operational import analyse_model

    # Every command calls this before it simulates, and a whole explanation would take twice as long.
    with np.errstate(invalid="ignore", over="ignore"):  # means may be infinite
        analysis = analyse_model(model)
        return inactive_policies(analysis.model, analysis.traffic, analysis.rates)


def _has_protective_policies(model: Model) -> bool:
    """Return whether a model has call filters, deadlines or limits. If not, the search for ineffective policies can be
    skipped."""
    policies: list[CallPolicy] = [source.policy for source in model.sources]
    policies += [call.policy for service in model.services for call in calls_in(service.steps)]
    return any(policy.filters or policy.deadline_s or len(policy.time_limits) > 1 for policy in policies) or any(
        service.limits for service in model.services
    )
