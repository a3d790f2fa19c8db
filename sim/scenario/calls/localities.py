"""Check whether locality policies and reserve nodes have any effect."""

from collections.abc import Sequence

from sim.core.words import listed
from sim.model import Node, PluginChoice, Service, Source, distinct_zones
from sim.model.filters.locality import OwnRegion
from sim.model.filters.locality_weights import EnvoyWeighted
from sim.model.filters.zone_aware import ZoneAware
from sim.model.forms import CallPolicyForm
from sim.scenario.calls.calls import CallPolicyResolver, iter_calls_with_policies
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.sections.document import ScenarioForm


def check_localities(
    form: ScenarioForm,
    placement: Placement,
    policies: CallPolicyResolver,
    services: Sequence[Service],
    sources: Sequence[Source],
    registered: set[str],
    findings: Findings,
) -> None:
    """Report `locality` and `reserve` settings without effect. `registered` are the services in a registry."""
    hosts = {service.name: [placement.nodes[i.node] for i in service.all_instances] for service in services}
    calls = list(iter_calls_with_policies(services, sources))
    primaries = {(s.name, e.name) for s in services if s.has_primary for e in s.endpoints if not e.role}
    for place, callee, policy in calls:
        layer = policies.deciding_layer("locality", place, callee)
        for use in policy.filters.get("locality", ()) if layer else ():
            assert layer is not None
            _check_weights(layer, callee[0], hosts.get(callee[0], ()), use, findings)
            text = f"only the primary of {callee[0]} answers {callee[1]}" if callee in primaries else ""
            # The panic threshold sends calls to unhealthy servers, whatever their zones.
            can_panic = use.name in (ZoneAware.name, OwnRegion.name) and (policy.health or policy.filters.get("eject"))
            if not text and not can_panic:
                text = _why_locality_has_no_effect(use, hosts.get(callee[0], ()), hosts.get(place[1], ()), callee[0])
            findings.record_setting_effect(layer, ("locality",), not text, text)
    health_aware = {callee for _, (callee, _), policy in calls if policy.health} | registered
    for name, pool in form.nodes.items():
        if pool.reserve:
            here = set(placement.pools[name])
            mixed = {
                service for service, on in hosts.items() if here & set(on) and not all(node.reserve for node in on)
            }
            text = "no client learns that the other instances are dead; write e.g. health: haproxy@2.6 in its calls"
            text += ", or add a registry"
            if not mixed:
                text = "no service has instances here and on nodes that are not in reserve; remove it, or add some"
            findings.record_setting_effect(form, ("nodes", name, "reserve"), bool(health_aware & mixed), text)


def _why_locality_has_no_effect(use: PluginChoice, hosts: Sequence[Node], callers: Sequence[Node], callee: str) -> str:
    """Return why a `locality` policy has no effect (no server is nearer to the callers than another), or "" if it has
    one."""
    if use.name == ZoneAware.name and len({node.zone for node in callers}) < 2:
        text = "zone_aware needs callers in several zones"
        return f"{text}; write it in the calls of a service that has instances in two zones or more"
    if use.name == OwnRegion.name and len({(node.region, node.reserve) for node in hosts}) < 2:
        return f"{callee} does not run in several regions; write e.g. instances: {{us: 2, eu: 2}} there, or remove it"
    if use.name == OwnRegion.name and callers and not any(node.region for node in callers):
        return "its caller runs in no region; write e.g. region: us there, or remove it"
    if len({(node.zone, node.reserve) for node in hosts}) > 1:
        return ""
    return f"all instances of {callee} are in one zone; spread its nodes over zones: [a, b], or remove it"


def _check_weights(
    layer: CallPolicyForm, callee: str, hosts: Sequence[Node], use: PluginChoice, findings: Findings
) -> None:
    """Check that weighted locality has one weight per zone, and no reserve instances."""
    if use.name != EnvoyWeighted.name:
        return
    zones, weights = distinct_zones(hosts), use.params["weights"]
    if len(weights) != len(zones):
        text = f"got {len(weights)} weights for the {len(zones)} zones of {callee}; must be one for each"
        findings.add(layer, ("locality",), f"{text}: {listed(zones)}", ("nodes",), ("services", callee))
    if any(node.reserve for node in hosts):
        text = f"got weights, but {callee} has instances in reserve, which only envoy treats as a priority level"
        findings.add(layer, ("locality",), f"{text}; write locality: envoy", ("nodes",))
