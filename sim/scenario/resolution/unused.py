"""Find the settings that have no effect, such as a policy for a service that is never called, or unused nodes.

Each message completes "No effect, since …"; what follows the semicolon is advice.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from sim.core.traffic import Cron, Every, Ramp, Spike, Steps, Trace
from sim.core.traffic.once import OneJob
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import CONNECT_TIMEOUT, CallPolicy, Fault, Ideal, Network, Node, Once, Service, Source, Tcp, Threads
from sim.model.filters.clients import CLIENTS
from sim.model.forms import CallPolicyForm
from sim.model.limits import LIMITS
from sim.model.steps.batch import Batching
from sim.model.steps.cached import Cached
from sim.model.steps.cpu import Cpu
from sim.model.steps.crash import Crash
from sim.model.steps.io import Io
from sim.model.steps.step import calls_in, walk_steps
from sim.scenario.calls.calls import callees_in, iter_calls_with_policies
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.resolution.custom_code import any_custom
from sim.scenario.resolution.plan import counts_later_work
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.services import CONNECTION_KEYS, EVERY_CALLEE
from sim.scenario.variants.shards import group_of
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.restart import Restart
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.registries import Registry

AUTOSCALED = "autoscale: {kubernetes: {min: 2, max: 8, cpu: 60%}}"


def check_unused_settings(
    form: ScenarioForm,
    placement: Placement,
    services: Sequence[Service],
    faults: Sequence[Fault],
    system: FaultTargetIndex,
    findings: Findings,
) -> None:
    """Record, for every setting that may be ineffective, whether it has an effect in this variant."""
    sources = tuple(system.sources.values())
    called = {service.name: frozenset(call.callee for call in calls_in(service.steps)) for service in services}
    _check_calls(form, called, findings)
    _check_defaults(form, called, findings)
    _check_nodes(form, placement, findings)
    _check_zones(form, findings)
    _check_network(form, called, placement, findings)
    _check_zone_links(form, placement, findings)
    _check_convergence(form, faults, findings)
    _check_arrivals(form, sources, faults, findings)
    _check_caches(form, services, sources, findings)
    _check_slowdowns(form, services, findings)
    _check_scales(form, services, findings)
    _check_spares(form, findings)
    _check_starts(form, services, faults, placement, findings)
    _check_drains(form, faults, system, placement, findings)
    _check_message_sizes(form, system.network, placement.nodes.values(), services, sources, findings)
    _check_timeouts(form, services, sources, findings)
    _check_connections(form, services, sources, findings)
    _check_processes(form, findings)
    _check_edns(form, findings)


def _check_processes(form: ScenarioForm, findings: Findings) -> None:
    """Warn about `pool_per: process` in a caller with one process, and about processes without pools of their own."""
    pooled = set()
    for call in (call for call in form._layered_calls if call.policy.is_pool_per_process):
        section, name = call.caller
        has_processes = section == "services" and form.services[str(name)].process_count > 1
        pooled |= {name} if has_processes else set()
        if (block := call.deciding_block("pool_per")) and block.form:
            text = f"{name} is one process; give it workers in concurrency and threads_per_process, or remove it"
            findings.record_setting_effect(block.form, ("pool_per",), has_processes, text)
    for name, service in form.services.items():
        if service.threads_per_process:
            text = f"{name} has no pools in several processes; write pool_per: process in its calls, or remove it"
            findings.record_setting_effect(form, ("services", name, "threads_per_process"), name in pooled, text)


def _check_edns(form: ScenarioForm, findings: Findings) -> None:
    """Warn about `edns` where no registry limits its DNS answers."""
    registries = (form.registry, *(service.registry for service in form.services.values()))
    is_limited = any(isinstance(one, Registry) and one._limits_dns_answers for one in registries)
    for call in form._layered_calls:
        if (block := call.deciding_block("edns")) and block.form:
            text = "no caller looks up its servers in Consul's DNS; remove it"
            findings.record_setting_effect(block.form, ("edns",), is_limited, text)


def _check_connections(
    form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> None:
    """Warn about the connection settings of a service that no client reaches over TCP, since they have no effect."""
    calls = [(call.service, call.policy) for service in services for call in calls_in(service.steps)]
    calls += [(target.service, source.policy) for source in sources for target in source.targets]
    calls += [(part.service, policy) for _, policy in calls if policy.mirror for part in policy.mirror.parts]
    dialled = {service for service, policy in calls if isinstance(policy.transport, Tcp)}
    held = {target.service for source in sources if source.long_lived for target in source.targets}
    held |= {name for source in sources if source.long_lived for name in source.long_lived.upstreams}
    for name, service in form.services.items():
        for key in (*CONNECTION_KEYS, "accept_cpu", "backlog"):
            if getattr(service, key) is not None:
                text = f"no client opens connections to {name}; remove it, or write transport: tcp in its callers"
                is_used = name in dialled or (key == "max_connections" and name in held)
                findings.record_setting_effect(form, ("services", name, key), is_used, text)


def _check_scales(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    """Warn about `cpu_scale`, `io_scale` and similar keys in a service that has no step to apply them to."""
    for service in services:
        written = form.services[service.name]
        for key, kind, kinds in (
            ("cpu_scale", "cpu", Cpu),
            ("io_scale", "io", Io),
            ("cpu_share", "cpu or io", Cpu),
            ("core_contention", "cpu", Cpu),
            ("cpu_wait", "cpu", Cpu),
            ("speed_variation", "cpu", Cpu),
        ):
            if key in written.given:
                wanted = kinds if written.cpu_share is None else (Cpu, Io)
                applies = any(isinstance(step, wanted) for step in walk_steps(service.steps))
                applies |= bool(written.process) and key != "io_scale"
                applies |= key == "speed_variation" and any_custom(walk_steps(service.steps))
                text = f"{service.name} has no {kind} step; remove it"
                findings.record_setting_effect(form, ("services", service.name, key), applies, text)


def _check_slowdowns(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    """Warn about `slowdown` in a service without CPU work, since that setting slows only CPU work."""
    for service in services:
        if service.slowdown:
            computes = any(isinstance(step, Cpu | Batching) for step in walk_steps(service.steps))
            computes |= any_custom(walk_steps(service.steps))
            text = f"{service.name} does no CPU work; remove it, or write e.g. cpu: 5ms"
            findings.record_setting_effect(form, ("services", service.name, "slowdown"), computes, text)


def _check_spares(form: ScenarioForm, findings: Findings) -> None:
    """Warn about `spare` (switched-off) instances that no autoscaler can start, and about an autoscaler that has no
    instances to start."""
    for name, service in form.services.items():
        if service.spare:
            text = f"nothing starts them; write e.g. {AUTOSCALED} instead"
            findings.record_visible_effect(form, ("services", name, "spare"), service.autoscale is not None, text)
        if service.autoscale is not None:
            text = f"{name} has no spare instances that it could start; write e.g. spare: 4, or remove it"
            findings.record_setting_effect(form, ("services", name, "autoscale"), service.is_elastic, text)


def _check_starts(
    form: ScenarioForm, services: Sequence[Service], faults: Sequence[Fault], placement: Placement, findings: Findings
) -> None:
    """Warn about `start` and `startup_probe` in a service whose instances never start during the run."""
    crashes = any(fault.kills for fault in faults)
    fragile = {one.name for one in services if any(isinstance(step, Crash) for step in walk_steps(one.steps))}
    for name, service in form.services.items():
        begins = crashes or service.memory is not None or service.is_elastic or service.liveness_probe is not None
        begins = begins or name in fragile or placement.start_slots.is_drained(service)
        for key in ("start", "startup_probe", "refills_in"):
            if getattr(service, key) is not None:
                text = "nothing stops or crashes; remove it, or add failures"
                findings.record_visible_effect(form, ("services", name, key), begins, text)


def _check_drains(
    form: ScenarioForm, faults: Sequence[Fault], system: FaultTargetIndex, placement: Placement, findings: Findings
) -> None:
    """Warn about `drain` and `stop` in a service whose instances are never shut down."""
    parts = (fault.part if isinstance(fault, AtLeader) else fault for fault in faults)
    stopped = {system.service_of[f.target] for f in parts if isinstance(f, Restart) and f.drain_s is not None}
    for name, service in form.services.items():
        stops = (
            name in stopped or service.is_elastic or bool(service.probes) or placement.start_slots.is_drained(service)
        )
        for key in ("drain", "stop"):
            if getattr(service, key) is not None:
                text = f"nothing tells {name} to stop; remove it, or write e.g. restart: {name}-1 with graceful: true"
                findings.record_visible_effect(form, ("services", name, key), stops, text)


def _check_message_sizes(
    form: ScenarioForm,
    network: Network,
    nodes: Iterable[Node],
    services: Sequence[Service],
    sources: Sequence[Source],
    findings: Findings,
) -> None:
    """Warn about message sizes that have no effect. Sizes matter only for links with a bandwidth, a latency or
    a loss, for other transports than the default, for caches sized in bytes, and for prices of data."""
    policies = [policy for _, _, policy in iter_calls_with_policies(services, sources)]
    sizes_matter = any(link.bandwidth_bps is not None or link.loss > 0.0 for link in network.links.values())
    limits_ends = any(node.bandwidth_bps for node in nodes)
    limits_ends |= any(service.bandwidth for service in form.services.values())
    limits_ends |= any(policy.bandwidth_bps for policy in policies)
    sizes_matter |= limits_ends or network.has_latency or bool(form.failures or form.chaos)
    sizes_matter |= not all(isinstance(policy.transport, Ideal) for policy in policies)
    text = "no link has a latency, a bandwidth or a loss; give a link one of these"
    external_only = "only traffic without from: calls it, and that uses no network; write from: {zone: …} in traffic"
    entries = {callee for source in sources for callee, _ in source.policy.mirrored_to}
    entries |= {target.service for source in sources for target in source.targets}
    reached = {callee for service in services for callee, _ in callees_in(service.steps)}
    reached |= {target.service for source in sources if source.sites or limits_ends for target in source.targets}
    reached |= {callee for source in sources if source.sites for callee, _ in source.policy.mirrored_to}
    kept = {step.call.service for service in services for step in walk_steps(service.steps) if isinstance(step, Cached)}
    kept |= {
        callee for _, (callee, _), policy in iter_calls_with_policies(services, sources) if _has_sized_cache(policy)
    }
    if prices := form.prices:  # sizes cost money
        kept |= set(prices.egress or ()) if isinstance(prices.egress, dict | None) else set(form.services)
        sizes_matter |= prices.across_zones is not None or prices.across_regions is not None
    for name, service in form.services.items():
        paths: list[tuple[str, ...]] = [(key,) for key in ("request", "response") if key in service.given]
        for endpoint, given in service.given.get("endpoints", {}).items():
            keys = [key for key in ("request", "response") if isinstance(given, Mapping) and key in given]
            paths += [("endpoints", endpoint, key) for key in keys]
        if not service.buffering:
            has_bandwidth = limits_ends or any(link.bandwidth_bps for link in network.links.values())
            why = "nothing has a bandwidth or a latency, so no transfer takes time; give the clients one, or remove it"
            findings.record_setting_effect(
                form, ("services", name, "buffering"), has_bandwidth or network.has_latency, why
            )
        for key, forwarded in ("streams_uploads", "uploads"), ("proxy_buffer", "messages"):
            if key in service.given:
                why = f"only a proxy forwards {forwarded}; write forwards_sizes: true, or remove it"
                findings.record_setting_effect(form, ("services", name, key), service.forwards_sizes, why)
        for path in paths:
            why = text if not sizes_matter else external_only if name in entries else "nothing calls it; add a call"
            useful = (sizes_matter and name in reached) or (path[-1] == "response" and name in kept)
            findings.record_setting_effect(form, ("services", name, *path), useful, f"{why}, or remove it")


def _has_sized_cache(policy: CallPolicy) -> bool:
    return any(use.name == "local" and use.params["memory"] for use in policy.filters.get("cache", ()))


def _check_caches(
    form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> None:
    """Warn about caches that can never hit, because no traffic with request keys reaches them."""
    work = {service.name: tuple(step for workers in service.workers for step in workers.steps) for service in services}
    handlers = {(s.name, endpoint.name): (*endpoint.steps, *work[s.name]) for s in services for endpoint in s.endpoints}
    keyed = {source.name for source in sources if source.has_keys}
    pending = [
        (target.service, target.endpoint) for source in sources if source.name in keyed for target in source.targets
    ]
    pending += [copy for source in sources if source.name in keyed for copy in source.policy.mirrored_to]
    reached: dict[tuple[str, str], frozenset[tuple[str, str]]] = {}
    while pending:
        handler = pending.pop()
        if handler not in reached:
            reached[handler] = frozenset(call.callee for call in calls_in(handlers.get(handler, ())))
            pending += callees_in(handlers.get(handler, ()))
    text = "every request has a unique key; write e.g. key: zipf(10000) in traffic, or remove it"
    for name, service in form.services.items():
        callees = {callee for (caller, _), callees in reached.items() if caller == name for callee in callees}
        names = _keys_for(form, callees)
        for reference, policy in service.calls.items():
            if policy.cache:
                findings.record_setting_effect(
                    form, ("services", name, "calls", reference, "cache"), reference in names, text
                )
    for name, traffic in form.traffic.items():
        if traffic.cache:
            findings.record_setting_effect(form, ("traffic", name, "cache"), name in keyed, text)
    if form.defaults.calls.cache:
        findings.record_setting_effect(form, ("defaults", "calls", "cache"), any(reached.values()), text)


def _check_timeouts(
    form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> None:
    """Warn about `on_timeout` where no call has a timeout or deadline, about retries on connect timeouts where calls
    open no connections, and about `retry_after` where no server sends that header."""
    policies = [policy for _, _, policy in iter_calls_with_policies(services, sources)]
    ends = any(policy.time_limits for policy in policies)
    dials = any(isinstance(policy.transport, Tcp) for policy in policies)
    if form.network.subnet:
        text = "no call opens a connection; remove it, or write transport: tcp"
        findings.record_setting_effect(form, ("network", "subnet"), dials, text)
    places: list[tuple[tuple[str, ...], CallPolicyForm]] = [(("defaults", "calls"), form.defaults.calls)]
    places += [(("traffic", name), traffic) for name, traffic in form.traffic.items()]
    places += [
        (("services", s, "calls", to), policy)
        for s, service in form.services.items()
        for to, policy in service.calls.items()
    ]
    for name, service in form.services.items():
        if service.when_caller_leaves == "skip_queued":
            has_queue = bool(service.limit) or isinstance(service.concurrency, Threads)
            text = "no request waits for a worker; write concurrency: {threads: {workers: 64}}, or continue"
            findings.record_setting_effect(form, ("services", name, "when_caller_leaves"), has_queue, text)
    sends_retry_after = any(LIMITS[use.name].retry_after for service in services for use in service.limits)
    for place, policy in places:
        if isinstance(retry := policy.given.get("retry"), Mapping) and retry.get("retry_after") is True:
            text = "no service sends Retry-After; remove it, or write limit: {fixed_window: {requests: 60, per: 1min}}"
            findings.record_setting_effect(form, (*place, "retry", "retry_after"), sends_retry_after, text)
        if policy.on_timeout is not None:
            text = "no call ever times out; remove it, or add timeout: 250ms"
            is_ignored = policy.on_timeout == "cancel" and _only_calls_servers_that_continue(form, place)
            if is_ignored:
                text = "the callee continues when its caller leaves; remove it, or give that when_caller_leaves: stop"
            findings.record_setting_effect(form, (*place, "on_timeout"), ends and not is_ignored, text)
        for below in _retry_condition_paths(policy.given, CONNECT_TIMEOUT):
            text = "this condition never occurs: no call waits for a connection; remove it, or write transport: tcp"
            findings.record_setting_effect(form, (*place, *below), dials, text)


def _only_calls_servers_that_continue(form: ScenarioForm, place: tuple[str, ...]) -> bool:
    """Return whether all callees of the call policy at `place` ignore cancellations."""
    references = form.traffic[place[1]].to if place[0] == "traffic" else place[-1:]
    callees = [form.services.get(reference.partition(".")[0]) for reference in references]
    return place[0] != "defaults" and all(callee and callee.when_caller_leaves == "continue" for callee in callees)


def _retry_condition_paths(given: Any, word: str) -> Iterator[tuple[str | int, ...]]:
    """Yield the paths at which a condition occurs in the `on` lists of `retry` and `hedge`."""
    if isinstance(given, Mapping):
        for key, value in given.items():
            if key == "on" and isinstance(value, list) and word in value:
                yield key, value.index(word)
            elif key in ("retry", "hedge", *CLIENTS):
                yield from ((key, *below) for below in _retry_condition_paths(value, word))


def _check_calls(form: ScenarioForm, called: Mapping[str, frozenset[tuple[str, str]]], findings: Findings) -> None:
    for name, service in form.services.items():
        callees = called[name]
        names = _keys_for(form, callees)
        callee_names = listed(sorted({s for s, _ in callees})) or "no service"
        for reference in service.calls:
            problem = f"never calls {reference}; it calls {callee_names}" if callees else "calls no service"
            callee = "NAME" if reference == EVERY_CALLEE else reference
            advice = f"add {{call: {callee}}} to its steps" if service.steps or service.endpoints else ""
            advice = advice or f"write e.g. steps: [{{cpu: 1ms}}, {{call: {callee}}}]"
            text = f"{name} {problem}; {advice}, or remove this"
            findings.record_setting_effect(form, ("services", name, "calls", reference), reference in names, text)


def _keys_for(form: ScenarioForm, callees: Collection[tuple[str, str]]) -> set[str]:
    """Return the keys of `calls` that apply to any of these endpoints."""
    groups = [(group_of(form.given, name), endpoint) for name, endpoint in callees]
    return {
        key for service, endpoint in (*callees, *groups) for key in (EVERY_CALLEE, service, f"{service}.{endpoint}")
    }


def _check_defaults(form: ScenarioForm, called: Mapping[str, frozenset[tuple[str, str]]], findings: Findings) -> None:
    if form.defaults.calls.model_fields_set:
        text = "no service calls another, and traffic ignores these defaults; move them into traffic, or remove them"
        findings.record_setting_effect(form, ("defaults", "calls"), any(called.values()), text)


def _check_nodes(form: ScenarioForm, placement: Placement, findings: Findings) -> None:
    used = placement.lent | {pool for service in form.services.values() for pool in service.nodes or ()}
    clients = {source.from_.zone for source in form.traffic.values() if source.from_}
    for name, pool in form.nodes.items():
        text = f"nothing runs on these nodes; write nodes: {name} in a service, or remove them"
        findings.record_setting_effect(form, ("nodes", name), name in used or bool(clients & set(pool.zones)), text)


def _check_zones(form: ScenarioForm, findings: Findings) -> None:
    for name, pool in form.nodes.items():
        for i in range(len(pool.zones) if "zones" in pool.given else 0):
            nodes = f"{pool.max_nodes} node{'s' if pool.max_nodes > 1 else ''}"
            text = f"{name} has only {nodes}; write count: {len(pool.zones)}, or remove it"
            findings.record_setting_effect(form, ("nodes", name, "zones", i), i < pool.max_nodes, text)


def _check_network(
    form: ScenarioForm, called: Mapping[str, frozenset[tuple[str, str]]], placement: Placement, findings: Findings
) -> None:
    """Warn about a `network` section that no message crosses: there are no calls, no registries, and no clients with a
    location."""
    if form.network.model_fields_set:
        crossed = (
            any(called.values())
            or len(placement.instances) > len(form.services)
            or any(source.from_ for source in form.traffic.values())
            or "transport" in form.network.model_fields_set  # traffic has connections without a location too
        )
        text = "no service calls another, and no traffic has a location; write from: {zone: …} in traffic, or remove it"
        findings.record_visible_effect(form, ("network",), crossed, text)


def _check_zone_links(form: ScenarioForm, placement: Placement, findings: Findings) -> None:
    zone_of = {node.name: node.zone for node in placement.nodes.values()}
    inhabited = {zone_of.get(i.node, "") for group in placement.instances.values() for i in group}
    inhabited |= {source.from_.zone for source in form.traffic.values() if source.from_ and source.from_.zone}
    regions = (source.from_.region or () for source in form.traffic.values() if source.from_)
    inhabited = inhabited.union(*regions, filter(None, map(placement.sites.region_of.get, inhabited)))
    for i, between in enumerate(form.network.between):
        for zone in dict.fromkeys(zone for pair in between.pairs() for zone in pair):
            text = f"zone {zone} has no instance and no client; remove it, or place an instance or a client there"
            findings.record_setting_effect(
                form, ("network", "between", i, *between.location_of(zone)), zone in inhabited, text
            )


def _check_convergence(form: ScenarioForm, faults: Sequence[Fault], findings: Findings) -> None:
    if form.network.convergence and form.network.topology is not None:
        may_change = bool(form.chaos) or any(fault.touches_network for fault in faults)
        text = "no link fails, so no route changes; remove it, or add a failure with link_down"
        findings.record_visible_effect(form, ("network", "convergence"), may_change, text)


def _may_have_long_run(form: ScenarioForm, faults: Sequence[Fault]) -> bool:
    """Return whether the availability may be estimated over months. Only the runs decide whether it is."""
    if form.run.long_run != "auto":
        return form.run.long_run == "always"
    has_later_work = bool(faults or form.rollouts) and counts_later_work(form)
    return has_later_work or any(not isinstance(fault.when, Once) for fault in faults)


def _check_arrivals(form: ScenarioForm, sources: Sequence[Source], faults: Sequence[Fault], findings: Findings) -> None:
    end_s, may_have_long_run = form.run.duration, _may_have_long_run(form, faults)
    for source in sources:
        place = ("traffic", source.name, "arrivals")
        if isinstance(source.arrivals, PiecewiseLinearRate | Trace | Every | Cron):
            text = f"no request is sent before the run ends at {format_duration(end_s)}; remove it, or give it a rate"
            is_in_long_run = may_have_long_run and isinstance(source.arrivals, Every | Cron)
            findings.record_setting_effect(form, place, is_in_long_run or source.arrivals.mean_rate(end_s) > 0, text)
        if isinstance(source.arrivals, OneJob):
            text = f"the run ends at {format_duration(end_s)}; write an earlier time, or a longer run"
            findings.record_setting_effect(form, place, source.arrivals.at_s <= end_s, text)
        for below, at_s in _rate_changes(source):
            text = f"the run ends at {format_duration(end_s)}; write an earlier time, or a longer run"
            findings.record_setting_effect(form, (*place, *below), at_s < end_s, text)


def _rate_changes(source: Source) -> Iterator[tuple[tuple[str | int, ...], float]]:
    """Yield the path and the time of each rate change that a source declares."""
    match source.arrivals:
        case Steps():
            for i, at_s in enumerate(source.arrivals.starts_s):
                yield ("steps", "steps", i, "at"), at_s
        case Ramp() | Spike() if source.arrivals.at_s > 0:
            yield (source.arrivals.name, "at"), source.arrivals.at_s
