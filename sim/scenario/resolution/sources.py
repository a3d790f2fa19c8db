"""Resolve a traffic class into a `Source`: its targets, its location and its call policy."""

from collections.abc import Iterable
from dataclasses import replace

from sim.core.traffic import Trace
from sim.core.words import listed
from sim.model import RESOLVERS, CallPolicy, Source, Target
from sim.model.balancing import POLICIES
from sim.model.forms import MistakeError, MistakesError, shares
from sim.model.policies.clients import Ideal, Tcp
from sim.model.regional_copies import in_region
from sim.scenario.calls.calls import CallPolicyResolver, shared_caches
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.sites import Sites
from sim.scenario.resolution.workloads import workload_targets
from sim.scenario.sections.traffic import TrafficForm
from sim.systems.sharding.maps import request_shares

STATELESS_STAGES = ("retry", "locality", "subset", "stick")
"""The client-side filters that count no requests."""


def resolve_source(
    name: str,
    form: TrafficForm,
    load: float,
    callees: EndpointDirectory,
    policies: CallPolicyResolver,
    sites: Sites,
    findings: Findings,
) -> Source:
    if form.workload:
        targets = workload_targets(form, callees, findings)
    else:
        targets = _resolve_targets(form, sites.region_of.get((form.from_ and form.from_.zone) or ""), callees, findings)
    _check_trace(form, targets, findings)
    site: str | None = None
    regions: tuple[tuple[str, float], ...] = ()
    if form.from_:
        try:
            if form.from_.region is None:
                site = sites.client_site(form.from_)
            else:
                regions = sites.regions_of_clients(form.from_)
        except (MistakeError, MistakesError) as error:
            findings.add_error(form, error, "from")
    policy = policies.for_source(name, form, [(target.service, target.endpoint) for target in targets])
    if policy.filters.get("locality") and form.from_ is None:
        text = (
            "these clients have no location, so no server is nearer than another; write from: {zone: a}, or remove it"
        )
        findings.record_setting_effect(form, ("locality",), False, text)
        policy = replace(policy, filters={stage: uses for stage, uses in policy.filters.items() if stage != "locality"})
    if form.long_lived and isinstance(policy.transport, Ideal) and not policy.time_limits:
        # A reconnect is a dial, which TCP gives up much sooner than a request on an open connection.
        policy = replace(policy, timeout_s=Tcp().unanswered_dial_s)
    if shared_caches(policy):
        text = "got shared, which only services can use; write it under calls: of a service"
        findings.add(form, ("cache",), text)
    return Source(
        name=name,
        arrivals=form.arrivals if load == 1.0 else form.arrivals.scaled(load),
        keys=form.main_keys,
        named_keys=tuple(form.keys.items()),
        main_key=form.main_key_name,
        has_workload=form.workload is not None,
        _fields=tuple(form.fields.items()),
        has_tenants=form.tenants is not None,
        long_lived=form.long_lived.resolve() if form.long_lived else None,
        over=form.over,
        is_keyed_by_connection=form.is_keyed_by_connection,
        priorities=form.priority,
        labels=form.labels,
        targets=targets,
        zone=site,
        regions=regions,
        policy=policy,
        slo_latency_s=form.slo.latency if form.slo else None,
        slo_availability=form.slo.availability if form.slo else None,
        slo_period_s=form.slo.per if form.slo else None,
        groups_per_region=1 if regions and _counts_own_requests(policy) else RESOLVERS,
    )


def _counts_own_requests(policy: CallPolicy) -> bool:
    """Return whether a policy acts on the requests that its client has sent.

    Each of several groups would see only a part of them: a limit would be multiplied, and a balancer would miss
    most of a server's load.
    """
    balancer = POLICIES[policy.balance.policy]
    sees_load = balancer._follows_load or (balancer.compares != 1 and not balancer.goes_by_key())
    return sees_load or any(uses for stage, uses in policy.filters.items() if stage not in STATELESS_STAGES)


def _check_trace(form: TrafficForm, targets: Iterable[Target], findings: Findings) -> None:
    """Check that a trace of arrivals names only endpoints that are targets of its source."""
    if isinstance(form.arrivals, Trace) and form.arrivals.endpoints is not None:
        known = {f"{target.service}.{target.endpoint}" for target in targets}
        unlisted = [name for name in form.arrivals.endpoint_names if name not in known]
        if unlisted:
            text = (
                f"{form.arrivals.origin} has requests to {unlisted[0]}; must be among {listed(sorted(known)) or 'to:'}"
            )
            findings.add(form, ("to",), f"{text}; add it to the mix", ("services",))


def _resolve_targets(
    form: TrafficForm, region: str | None, callees: EndpointDirectory, findings: Findings
) -> tuple[Target, ...]:
    """Return the targets of a source, with shares that sum to 1. `region` is that of its zone, if it has one."""
    try:
        share = dict(zip(form.to, shares(list(form.to.values())), strict=True))
    except MistakeError as error:
        findings.add(form, ("to",), error.text)
        share = dict.fromkeys(form.to, 0.0)
    targets: dict[tuple[str, str], Target] = {}
    for reference in form.to:
        try:
            found = _targets_of(in_region(reference, callees.copies, region), share[reference], form, callees)
        except (MistakeError, MistakesError) as error:
            findings.add_error(form, error, "to", reference)
            continue
        for target in found:
            if (endpoint := (target.service, target.endpoint)) in targets:
                findings.add(form, ("to", reference), f"got {'.'.join(endpoint)} a second time; remove one of the two")
            targets[endpoint] = target
    return tuple(targets.values())


def _targets_of(reference: str, share: float, form: TrafficForm, callees: EndpointDirectory) -> list[Target]:
    """Return the target of one entry of `to`, or one for each shard. Raises: MistakeError or MistakesError."""
    name = reference.partition(".")[0]
    regions = (form.from_ and form.from_.region) or {}
    if name in callees.copies and regions and regions.keys() <= callees.copies[name].keys():
        return [
            replace(target, region=region)
            for region, part in regions.items()
            if part > 0.0
            for target in _targets_of(in_region(reference, callees.copies, region), share * part, form, callees)
        ]
    if name in callees.copies:
        region, copy = next(iter(callees.copies[name].items()))
        text = f"got {name}, which has a copy in each region of network.regions, but these clients are not in them"
        raise MistakeError(f"{text}; write e.g. from: {{region: {region}}}, or name one copy, such as {copy}")
    if (shard_map := callees.shard_maps.get(name)) is None:
        return [Target(*callees.resolve_endpoint(reference), share)]
    if form.long_lived or form.over:
        text = f"got {name}, whose shards traffic cannot call directly with long-lived connections"
        raise MistakeError(f"{text}; add a service with the step {{call: {reference}}}, and send the traffic there")
    weights = zip(shard_map.shards, request_shares(shard_map, form.main_keys).tolist(), strict=True)
    return [Target(*callees.resolve_endpoint(reference, {name: shard}), share * part, name) for shard, part in weights]
