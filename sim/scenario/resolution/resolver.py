"""Resolve the validated form of one variant into a `Model`: check names, apply defaults and place instances."""

__lazy_modules__ = ["sim.systems.speed_variation"]

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sim.core.traffic.keys import MOST_LABELS
from sim.kernel.state.codes import LOOP_DEPTH
from sim.model import Component, Endpoint, Model, ServerConnectionLimits, Service
from sim.model.forms.sizes import mean_bytes, varying_sizes
from sim.model.limits import bounded
from sim.model.policies.clients import SEGMENT_BYTES
from sim.model.steps.body import BodyTransfer
from sim.model.steps.process import BACKGROUND
from sim.model.steps.step import Step, max_loop_depth
from sim.scenario.calls.cached_blocks import check_cached_blocks, check_refills
from sim.scenario.calls.caller_scope import CallerScope, contention_factor, cpu_wait_factor
from sim.scenario.calls.calls import CallPolicyResolver, iter_calls_with_policies
from sim.scenario.calls.channels import channel_programs, report_deadlock
from sim.scenario.calls.cycles import unconditional_call_cycles
from sim.scenario.calls.elections import leadership_steps, resolve_elections
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.calls.forwarded_sizes import with_forwarded_sizes
from sim.scenario.calls.jobs import check_batches, with_job_kinds
from sim.scenario.calls.localities import check_localities
from sim.scenario.calls.origins import origin_steps
from sim.scenario.calls.queues import connect_consumers, resolve_consumed_queues, with_regional_consumers
from sim.scenario.calls.refills import resolve_refills
from sim.scenario.calls.regions import RegionResolver
from sim.scenario.calls.server_cpu import ServerCpuResolver
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.network import ZoneSites
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.infrastructure.resources import check_clocks, check_disks, check_memory
from sim.scenario.infrastructure.start_slots import NodeRisks
from sim.scenario.infrastructure.unplaced_parts import move_near_peers
from sim.scenario.infrastructure.user_latency import with_user_latencies
from sim.scenario.infrastructure.vertices import GraphSites
from sim.scenario.resolution.billing import check_prices, with_billing
from sim.scenario.resolution.clients import check_clients, with_connection_keys
from sim.scenario.resolution.connection_routes import with_upstreams
from sim.scenario.resolution.custom_code import code_controls_cluster
from sim.scenario.resolution.data import initial_data, with_command_steps
from sim.scenario.resolution.default_drain import with_default_drain
from sim.scenario.resolution.default_scheduler import with_default_schedulers
from sim.scenario.resolution.discovery import public_entries
from sim.scenario.resolution.effects import RELAYS, effects_in_rules, resolve_effects, with_commit_steps
from sim.scenario.resolution.estimates import check_route_factor
from sim.scenario.resolution.faults import fault_targets, resolve_faults
from sim.scenario.resolution.fields import check_fields
from sim.scenario.resolution.freshness import check_named_keys, check_purges, resolve_read_models
from sim.scenario.resolution.lost_nodes import node_risks
from sim.scenario.resolution.plan import check_auto_warmup, check_closed_users, run_plan
from sim.scenario.resolution.regional_guards import check_regional_guards
from sim.scenario.resolution.registries import (
    add_kubelets,
    applicable_invariants,
    broker_stores,
    cache_store_names,
    database_stores,
    health_checks,
    lock_stores,
    required_balancers_by_store,
    resolve_registries,
    session_stores,
    store_endpoints,
)
from sim.scenario.resolution.shards import ShardPlan
from sim.scenario.resolution.sources import resolve_source
from sim.scenario.resolution.store_users import peers_of_services
from sim.scenario.resolution.unplaced_clients import with_reachable_clients
from sim.scenario.resolution.unused import check_unused_settings
from sim.scenario.resolution.used_endpoints import used_endpoints
from sim.scenario.resolution.versions import RolloutResolver
from sim.scenario.resolution.workloads import resolve_workloads, with_time_for_final_reads
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.processors import requested_cores
from sim.scenario.sections.service_parts import EndpointParts
from sim.scenario.sections.services import EVERY_CALLEE, ServiceForm
from sim.systems.scaling import SCALERS, Autoscaling
from sim.systems.speed_variation import VaryingSpeed

DEFAULT_BYTES = 1000.0
"""The size of a message if the scenario does not give one."""


def resolve(form: ScenarioForm, variant: str, findings: Findings) -> Model | None:
    """Return the model of a variant, or None after adding its errors to `findings`."""
    return resolve_with_shards(ShardPlan(form, findings), variant, findings)


def resolve_with_shards(shards: ShardPlan, variant: str, findings: Findings) -> Model | None:
    """Resolve a variant. Only its resolved faults show which nodes are at risk, so it may be resolved again, with
    slots for the pods that cannot use those nodes."""
    restore_findings = findings.checkpoint()
    model = _resolve_model(shards, variant, findings, NodeRisks())
    if model is None or not (risks := node_risks(shards.form, model)).closable:
        return model
    restore_findings()
    return _resolve_model(shards, variant, findings, risks)


def _resolve_model(shards: ShardPlan, variant: str, findings: Findings, risks: NodeRisks) -> Model | None:
    form = shards.form
    run = run_plan(form.run, findings)
    if form.judge_by:
        run = replace(run, judged_by=form.judge_by[0], judged_as=form.judge_by[1])
    sites = ZoneSites(form, findings) if form.network.topology is None else GraphSites(form, findings)
    placement = Placement(form, sites, findings, risks)
    callees = EndpointDirectory(form.services, store_endpoints(form), findings, broker_stores(form))
    callees.shard_maps, callees.copies, callees.stores = shards.maps, shards.copies, form.stores
    callees.key_names = {name for traffic in form.traffic.values() for name in traffic.keys}
    callees.regions = {name: [placement.nodes[i.node].region for i in own] for name, own in placement.instances.items()}
    callees.effect_names = effects_in_rules(form)
    for name, count in placement.standby.items():
        callees.sets[name].append(count)
    placement.start_slots.check(findings)
    versions = RolloutResolver(form, run, placement, callees, findings)
    policies = CallPolicyResolver(
        form.network.transport,
        form.defaults.calls,
        callees,
        cache_store_names(form),
        findings,
        required_balancers_by_store(form),
    )
    policies.profiles, policies.services = form.profiles, form.services
    stores, sessions, databases = lock_stores(form), session_stores(form), database_stores(form)
    costs = ServerCpuResolver(
        form.services, lambda name: contention_factor(form.services[name], placement.instances[name], placement.nodes)
    )

    def scope_of(name: str, service: ServiceForm) -> CallerScope:
        contention = contention_factor(service, placement.instances[name], placement.nodes)
        wait = cpu_wait_factor(service, placement.instances[name], placement.nodes)
        regions = RegionResolver(name, callees.regions[name], shards.copies)
        return CallerScope(
            name,
            service,
            callees,
            policies,
            stores,
            findings,
            databases,
            contention,
            wait,
            costs=costs,
            regions=regions,
        )

    services = [
        _resolve_service(name, scope_of(name, service), placement, sessions) for name, service in form.services.items()
    ]
    services = versions.with_new_versions(
        services, lambda name, new, parts: _resolve_endpoints(name, scope_of(name, new), parts, sessions)
    )
    services = with_job_kinds(form, [with_regional_consumers(one, placement) for one in services], callees, findings)
    _check_names(form, findings)
    _check_labels(form, findings)
    _check_scalers(form, services, findings)
    _check_nesting(form, services, findings)
    _check_cycles(form, services, findings)
    load = form.run.load
    sources = tuple(
        resolve_source(name, f, load, callees, policies, sites, findings) for name, f in form.traffic.items()
    )
    sources = tuple(with_upstreams(form, services, source, findings) for source in with_connection_keys(sources))
    added = resolve_registries(form, placement, services, sources, findings)
    services = with_forwarded_sizes(services, added.services)
    add_kubelets(form, placement, services, added, findings)
    everything = shards.with_copy_endpoints((*services, *connect_consumers(form, services, added.services, findings)))
    added.probes += [probe for resharding in shards.reshardings for probe in resharding.probes()]
    elected = resolve_elections(form, services, findings)
    checks = health_checks(form, services, sources, policies, findings)
    move_near_peers(form, placement, sources, [*peers_of_services(everything), *added.internal_peers], added.lookups)
    network = sites.network()
    check_route_factor(form, network, findings)
    unmoved, node_sites = sources, {node.site for node in placement.nodes.values()}
    sources, network = with_user_latencies(form, sources, network, node_sites, findings)
    sources, network = with_reachable_clients(form, sources, network, node_sites)
    system = fault_targets(form, placement, everything, sources, network, added)
    faults, chaos = resolve_faults(form, run, system, findings)
    check_clients(form, services, sources, findings)
    check_auto_warmup(form, findings)
    check_closed_users(form, sources, findings)
    sites.check(placement.nodes.values(), services, unmoved)
    policies.report_unused_keys()
    form._layered_calls = tuple(policies.resolved)
    check_unused_settings(form, placement, services, faults, system, findings)
    registered = {service for directory in added.directories for service in directory.services}
    check_localities(form, placement, policies, everything, sources, registered, findings)
    check_disks(form, services, placement, findings)
    check_memory(form, services, placement.nodes, findings)
    check_clocks(form, services, placement, findings)
    check_prices(form, everything, findings)
    check_batches(form, everything, findings)
    costs.check(everything, findings)
    check_cached_blocks(callees, everything, sources, findings)
    check_refills(callees, faults, findings)
    refills = resolve_refills(callees, everything, sources, run.duration_s)
    check_regional_guards(form, services, shards.copies, findings)
    check_purges(form, services, findings)
    check_named_keys(form, everything, sources, findings)
    check_fields(form, everything, findings)
    read_models = resolve_read_models(form, services, findings)
    effects = resolve_effects(form, everything, sources, findings)
    workloads = resolve_workloads(form, everything, sources, run.duration_s, findings)
    if len(findings):
        return None
    model = Model(
        scenario=form.scenario,
        variant=variant,
        title=form.title,
        run=run,
        nodes=placement.nodes_with_roles(),
        network=network,
        services=with_command_steps(
            form, with_commit_steps(everything) if effects else everything, added.directories, findings
        ),
        effects=effects and effects._replace(resharded=shards.resharded),
        sources=sources,
        faults=faults,
        chaos=chaos,
        components=(
            *shards.components(everything, sources),
            *added.components,
            *initial_data(form, added.directories),
            *elected,
            *checks,
            *_resolve_autoscalers(form, placement),
            *versions.rollouts,
            *_varying_speeds(form, services),
            *workloads,
            *read_models,
            *refills,
        ),
        directories=tuple(added.directories),
        probes=(*added.probes, *(probe for health in checks for probe in health.probes)),
        checks=applicable_invariants(form, services),
        regional_copies=shards.copies,
        public_entries=tuple(sorted(public_entries(form))),
        long_run=form.run.long_run,
    )
    if model.regional_copies and not findings.removed:  # an incomplete model cannot be analysed
        from sim.scenario.analysis.region_shares import fill_region_shares  # a plain run does not load the analysis

        fill_region_shares(model)
    used = used_endpoints(model, form.services)
    model = with_default_schedulers(model, services, versions.forms_of, used)
    versions.check_changes(model.services)
    if code_controls_cluster(model):
        findings.allow_for_custom_code()
    if "drain" not in form.run.model_fields_set and not findings.removed:  # an incomplete model cannot be analysed
        model = with_default_drain(model, used)
    calls = iter_calls_with_policies(model.services, model.sources)
    return with_billing(with_time_for_final_reads(model, workloads), form, calls, findings)


def _resolve_service(name: str, scope: CallerScope, placement: Placement, sessions: Sequence[str]) -> Service:
    instances, standby = placement.instances[name], placement.standby.get(name)
    form, parts = scope.caller, scope.callees.endpoints(name)
    return Service(
        name,
        bounded(form.concurrency, form.limit),
        instances[: form.initial_instances],
        _resolve_endpoints(name, scope, parts, sessions),
        form.start,
        form.memory,
        form.drain or 0.0,
        limits=form.limit,
        spare=instances[form.initial_instances :],
        consumes=resolve_consumed_queues(name, form, scope.callees, scope.regions, scope.findings),
        stoppable=form.initial_instances - form.instance_bounds[0],
        slowdown=form.slowdown_curve,
        stop=form.stop,
        probes=form.probes,
        readiness=form.readiness,
        buffers={
            channel: channel_form.buffer
            for channel, channel_form in form.channels.items()
            if scope.channels.has_workers(channel)
        },
        workers=scope.channels.workers(parts),
        accepting=ServerConnectionLimits(
            form.max_connections,
            form.keep_alive,
            form.max_connection_age,
            form.max_requests_per_connection,
            accept_cpu_s=form.accept_cpu,
            backlog=form.backlog,
        ),
        standby=standby,
        request_cores=requested_cores(form.cores),
        budget=form.disruption_budget,
        waits_for_room=standby is not None and placement.start_slots.waits_for_room(name),
        is_rescheduled=placement.start_slots.is_rescheduled(name),
        is_stateful=placement.start_slots.is_stateful(name),
        bandwidth_bps=form.bandwidth,
        buffering=form.buffering,
        streams_uploads=form.streams_uploads,
        proxy_buffer_bytes=form.proxy_buffer,
        max_request_bytes=form.max_request_size,
        counts_by_region=form.counts_by_region,
        scaled_regions=form.scaled_regions,
        when_caller_leaves=form.when_caller_leaves,
    )


def _resolve_endpoints(
    name: str, scope: CallerScope, parts: Mapping[str, EndpointParts], sessions: Sequence[str]
) -> tuple[Endpoint, ...]:
    """Resolve the endpoints of a service. Each checks leadership first if the service elects a leader.

    Message sizes that an endpoint does not give are inherited from its service.
    """
    service = scope.caller
    first: tuple[Step, ...] = leadership_steps(name, scope, sessions)
    last: tuple[Step, ...] = (*origin_steps(name, service, scope), *filter(None, [service.batch]))
    if service.process:
        parts = {**parts, BACKGROUND: EndpointParts(())}

    def handler(steps: Sequence[Step], has_transfers: bool) -> tuple[Step, ...]:
        """Add the service's own steps, except to a relay, which serves no requests."""
        if any(isinstance(step, RELAYS) for step in steps):
            return tuple(steps)
        if has_transfers and not service.buffering:
            return (BodyTransfer(is_upload=True), *first, *steps, *last, BodyTransfer(is_upload=False))
        return (*first, *steps, *last)

    def resolve(endpoint: str, definition: EndpointParts) -> Endpoint:
        request = definition.request or service.request or DEFAULT_BYTES
        response = definition.response or service.response or DEFAULT_BYTES
        can_be_large = any(varying_sizes(size) or mean_bytes(size) > SEGMENT_BYTES for size in (request, response))
        has_transfers = can_be_large or service.forwards_sizes or bool(scope.callees.processes)
        return Endpoint(
            endpoint,
            handler(scope.processes.handler(endpoint, definition.steps), has_transfers),
            mean_bytes(request),
            mean_bytes(response),
            _unsized=_unsized(definition, service) if scope.callees.processes else None,
            _request_sizes=varying_sizes(request),
            _response_sizes=varying_sizes(response),
            _forwarded=_unsized(definition, service) if service.forwards_sizes else (),
        )

    return tuple(resolve(endpoint, definition) for endpoint, definition in parts.items())


def _unsized(*layers: EndpointParts | ServiceForm) -> tuple[str, ...]:
    return tuple(key for key in ("request", "response") if not any(getattr(layer, key) for layer in layers))


def _resolve_autoscalers(form: ScenarioForm, placement: Placement) -> Iterator[Component]:
    yield from placement.start_slots.node_autoscalers()
    for name, service in form.services.items():
        if service.autoscale is not None and (service.is_elastic or service.autoscale.name == "lambda"):
            for region in service.scaled_regions:
                yield Autoscaling(f"autoscaler of {name} in {region}", name, service.autoscale, region)
            if not service.scaled_regions:
                yield Autoscaling(f"autoscaler of {name}", name, service.autoscale)


def _varying_speeds(form: ScenarioForm, services: Iterable[Service]) -> list[Component]:
    """Return a component for each node whose speed varies. Where services share a node, the largest variation
    applies."""
    wanted = [
        (instance.node, variation)
        for service in services
        if (variation := form.services[service.name].speed_variation)
        for instance in service.all_instances
    ]
    by_node = dict(sorted(wanted, key=lambda pair: pair[1].cv))
    return [VaryingSpeed(f"speed of {node}", node, variation) for node, variation in by_node.items()]


def _check_scalers(form: ScenarioForm, services: Iterable[Service], findings: Findings) -> None:
    for service in services:
        use = form.services[service.name].autoscale
        if use is not None and (text := SCALERS[use.name].objection(use.params, service)):
            findings.add(form, ("services", service.name, "autoscale"), text)


def _check_names(form: ScenarioForm, findings: Findings) -> None:
    if EVERY_CALLEE in form.services:
        text = f"got {EVERY_CALLEE}, which means every callee under `calls:`; rename the service"
        findings.add(form, ("services", EVERY_CALLEE), text)


def _check_labels(form: ScenarioForm, findings: Findings) -> None:
    labels: set[str] = set()
    for name, traffic in form.traffic.items():
        labels.update(traffic.labels)
        if len(labels) > MOST_LABELS:
            text = f"got {len(labels)} different labels up to here; must be at most {MOST_LABELS} in a scenario"
            findings.add(form, ("traffic", name, "labels"), f"{text}; use fewer")
            return


def _check_nesting(form: ScenarioForm, services: Iterable[Service], findings: Findings) -> None:
    for service in services:
        places = [("endpoints", endpoint.name, endpoint.steps) for endpoint in service.endpoints]
        places += [("workers", workers.name, workers.steps) for workers in service.workers]
        for section, name, steps in places:
            depth = max_loop_depth(steps)
            if depth > LOOP_DEPTH:
                text = f"got {depth} repeats inside each other; must be at most {LOOP_DEPTH}; put the inner ones"
                location = ("services", service.name, section, name)
                findings.add(form, location, f"{text} into an endpoint of their own and call it")


def _check_cycles(form: ScenarioForm, services: Iterable[Service], findings: Findings) -> None:
    channels = channel_programs(services)
    for cycle in unconditional_call_cycles(
        {(s.name, e.name): e.steps for s in services for e in s.endpoints} | channels
    ):
        if all(name in channels for name in cycle):
            report_deadlock(form, cycle, findings)
            continue
        chain = " → ".join(f"{service}.{endpoint}" for service, endpoint in (*cycle, cycle[0]))
        text = (
            f"a request here never ends: it always makes the calls {chain}; "
            "remove one of them, or put it into a choose beside other branches"
        )
        service, endpoint = cycle[0]
        findings.add(
            form, ("services", service, "endpoints", endpoint), text, *(("services", name) for name, _ in cycle)
        )
