"""Give a group of nodes that omits `count` or `cores` as many as the rest of the scenario needs."""

from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import MAX_NODES, PoolForm
from sim.scenario.sections.processors import core_limit


def with_default_nodes(form: ScenarioForm) -> ScenarioForm:
    """Return the form with the `count` and the `cores` of each group of nodes filled in."""
    nodes = {}
    for name, pool in form.nodes.items():
        count, cores = _count(form, pool), _cores(form, name, pool)
        if (count, cores) != (pool.count, pool.cores):
            nodes[name] = pool.model_copy(update={"count": count, "cores": cores})
    return form.model_copy(update={"nodes": form.nodes | nodes}) if nodes else form


def _count(form: ScenarioForm, pool: PoolForm) -> int:
    """Return the group's `count`, or else one node for each of its zones, racks or vertices.

    An autoscaled group starts with one node, and reaches its other places as it grows.
    """
    if "count" in pool.given or pool.autoscale is not None:
        return pool.count
    if form.network.topology is not None:
        return min(max(len(pool.zones), len(pool.at or ())), MAX_NODES)
    return min(len(pool.zones) * (pool.racks or 1), MAX_NODES)


def _cores(form: ScenarioForm, name: str, pool: PoolForm) -> float:
    """Return the group's `cores`, or else the largest CPU limit of its services, and at least one core."""
    if "cores" in pool.given:
        return pool.cores
    limits = (core_limit(service.cores) for service in form.services.values() if name in (service.nodes or ()))
    return max([pool.cores, *filter(None, limits)])
