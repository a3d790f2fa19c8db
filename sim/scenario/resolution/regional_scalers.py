"""Work out the regions of each autoscaler that has `per: region`, and how many instances or nodes each starts with."""

from collections import Counter
from itertools import cycle, islice

from sim.model.nodes.regional_counts import region_of_each
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.regions import NO_REGIONS
from sim.scenario.infrastructure.sites import node_zones
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import PoolForm
from sim.scenario.sections.services import ServiceForm
from sim.scenario.yaml.tree import YamlMapping, without_keys


def with_regional_scalers(form: ScenarioForm, findings: Findings) -> ScenarioForm:
    """Return the form in which such a service has a number of instances for each region, and such a group of nodes the
    zone of every node that it may add."""
    services = {
        name: _with_counts(form, name, service, findings)
        for name, service in form.services.items()
        if service.is_scaled_per_region
    }
    nodes = {
        name: _with_added_nodes(form, pool, findings)
        for name, pool in form.nodes.items()
        if pool.autoscale and pool.autoscale.per
    }
    for rollout in (one for one in form.rollouts.values() if one.service in services and not one.reshard):
        text = f"got {rollout.service}, which is scaled in each region; a rollout there is not supported yet"
        findings.add(rollout, ("service",), f"{text}; give each its own variant")
    changed = {"services": form.services | services, "nodes": form.nodes | nodes}
    return form.model_copy(update=changed) if services or nodes else form


def _with_counts(form: ScenarioForm, name: str, service: ServiceForm, findings: Findings) -> ServiceForm:
    assert service.autoscale and isinstance(service.given, YamlMapping)
    counts, params = _written_counts(form, service), service.autoscale.params
    if not counts:
        advice = "write e.g. instances: {us: 2, eu: 2}" if form.network.regions else NO_REGIONS
        location = ("autoscale", *service.given["autoscale"], "per")
        findings.add(service, location, f"got region, but {name} runs in no region; {advice}", ("network",))
        return service
    least, most = params.get("min", 0), params.get("max")
    for region, count in counts.items():
        if most is not None and count > most:
            text = f"got {count} in {region}; must be at most {most}, the max of its autoscaler in each region"
            findings.add(service, ("instances",), text)
        elif count < least and not service.counts_by_region:  # divided evenly, so no region is above the minimum
            text = f"its autoscaler starts with min: {least} in each region; remove it, or lower min"
            findings.record_setting_effect(service, ("instances",), False, text)
        elif count < least:
            text = f"its autoscaler starts with min: {least} in {region}; write more there, or lower min"
            findings.record_setting_effect(service, ("instances",), False, text, part=region)
    mark = service.given.marks.get("instances", service.given.marks["autoscale"])
    initial, given = YamlMapping(mark), without_keys(service.given)
    for region, count in counts.items():
        initial.put(region, min(max(count, least), most or count + least), mark)
    given.put("instances", initial, mark)
    counted = service.model_copy(update={"instances": sum(initial.values())})
    counted._given = given
    return counted


def _written_counts(form: ScenarioForm, service: ServiceForm) -> dict[str, int]:
    """Return the initial instances in each region of a service. A plain number is divided evenly."""
    if service.counts_by_region:
        return {region: count for region, count in service.counts_by_region.items() if count}
    zones = [zone for pool in service.nodes or () if pool in form.nodes for zone in node_zones(form.nodes[pool])]
    zones += [service.zone] if service.zone else []
    region_of = form.network.region_by_zone
    regions = [region_of[zone] for zone in zones if zone in region_of] if zones else form.network.regions
    if "instances" not in service.given:
        return dict.fromkeys(regions, service.initial_instances)
    even = dict.fromkeys(regions, 1)
    return dict(Counter(region_of_each(even, max(service.instances, len(even)))))


def _with_added_nodes(form: ScenarioForm, pool: PoolForm, findings: Findings) -> PoolForm:
    assert pool.autoscale
    region_of, most = form.network.region_by_zone, pool.autoscale.max
    if outside := [zone for zone in pool.zones if zone not in region_of]:
        advice = "add it to one in network.regions" if region_of else NO_REGIONS
        text = f"got region, but the zone {outside[0]} is in no region; {advice}"
        findings.add(pool, ("autoscale", "per"), text, ("network",))
        return pool
    zones = list(islice(cycle(pool.zones), pool.count))
    for region in dict.fromkeys(region_of[zone] for zone in pool.zones):
        own = [zone for zone in pool.zones if region_of[zone] == region]
        if (count := sum(zone in own for zone in zones)) > most:
            findings.add(pool, ("autoscale", "max"), f"got {most}; must be at least {count}, its nodes in {region}")
        zones += islice(cycle(own), count, most)
    text = "each region starts at its maximum size; raise max, or remove it"
    findings.record_setting_effect(pool, ("autoscale",), len(zones) > pool.count, text)
    grown = pool.model_copy()
    grown._node_zones = tuple(zones)
    return grown
