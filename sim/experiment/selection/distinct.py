"""List the resources of a variant that were used, each of them once."""

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from sim.core.station_kinds import lock_label
from sim.engine.observed.outline import Outline
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.family import Family
from sim.experiment.selection.logged_locks import ROWS
from sim.experiment.selection.members import whole_usage
from sim.experiment.selection.resources import all_families
from sim.experiment.selection.saturation import SHORTEST_QUEUE
from sim.experiment.selection.series import ratio
from sim.experiment.selection.usage import Usage, Windows

FEW_WAITING = 0.05
SKEWED = 1.25
"""The multiple of the mean utilization from which the busiest consumer of a topic stands out."""
SAME_USE = 0.02
"""The relative difference within which a service has all the use and all the capacity of its nodes."""
SAME_TIME = 0.8
"""A saturation repeats another if this share of it lies within that."""


def used_usages(results: Replications, variant: str, windows: Windows) -> list[Usage]:
    """Return each family of resources as a whole, unless it was idle or is the node of a single instance."""
    families = all_families(results, variant, windows.grid.runs)
    separate = (family for family in families if family.members and _is_separate(family, windows.outline))
    return list(filter(is_used, (whole_usage(family, windows) for family in separate)))


def distinct_usages(used: Sequence[Usage], results: Replications, variant: str) -> list[Usage]:
    """Return those of `used_usages` that repeat no other."""
    usages = _without_repeated_nodes(used)
    repeated = {
        *_pairs_on_trunks(usages, _trunks_of_links(results, variant)),
        *_repeated_consumers(usages),
        *_repeated_prefetch(usages),
        *_repeated_cores(usages),
        *_repeated_locks(usages),
    }
    return [usage for usage in usages if usage not in repeated and not _is_uncontended_lock(usage)]


def analysed_names(family: Family) -> list[str]:
    """Return the names that the analysis may have for a whole family. Of a lock for each key, it knows the hottest."""
    if not family.lock_name.startswith(ROWS):
        return [family.key.owner]
    key, owner = family.lock_name.removeprefix(ROWS), family.key.owner.removeprefix(f"{family.lock_name} at ")
    return [lock_label(key, owner, is_row=True), lock_label(key, owner)]


def is_used(usage: Usage) -> bool:
    return usage.mean("utilization") > 0.0 or usage.mean("waiting") > 0.0


def _is_separate(family: Family, outline: Outline) -> bool:
    """Return whether a family says more than the others. A node with one instance repeats that instance's CPU."""
    if family.kind != "node":
        return True
    services = map(outline.service, family.services)
    tenants = Counter(at.node for one in services for at in one.all_placed_instances[: one.max_running_instances])
    is_stressed = any(fault.kind == "stress" for fault in outline.faults)
    return is_stressed or any(tenants[node] > 1 for node in family.members)


def _is_uncontended_lock(usage: Usage) -> bool:
    """Return whether it has a lock for each key, and requests rarely meet. Some lock is then always busy by chance."""
    if not usage.is_busiest_lock or usage.saturated_s or (waiting := usage.series("waiting")) is None:
        return False
    most = max(
        np.nanmax(by_window, initial=0.0) for by_window in map(ratio, waiting.amounts, waiting.bases, strict=True)
    )
    return bool(usage.mean("waiting") < FEW_WAITING and most < SHORTEST_QUEUE)


def _repeated_locks(usages: Sequence[Usage]) -> Iterator[Usage]:
    """Yield the computed lock of a store's hottest key, if the locks of all its keys are measured.

    The hottest row of optimistic transactions repeats nothing. They lock it only to commit, so no meter sees its use.
    """
    measured = {usage.family.key.owner for usage in usages if usage.family.lock_name}
    for usage in usages:
        if usage.family.is_computed and usage.family.kind == "lock" and ROWS + usage.family.key.owner in measured:
            yield usage


def _without_repeated_nodes(usages: Sequence[Usage]) -> list[Usage]:
    """Leave out the nodes whose figures are those of one service, and mark the services on the other nodes."""
    cpus, repeated = {one.family.services[0]: one for one in usages if one.family.kind == "cpu"}, set[Usage]()
    for nodes in (usage for usage in usages if usage.family.kind == "node"):
        for service in filter(None, map(cpus.get, nodes.family.services)):
            if _has_same_use(nodes, service):
                repeated.add(nodes)
            else:
                service.shares_nodes = True
    return [usage for usage in usages if usage not in repeated]


def _is_saturated_within(inner: Usage, outer: Usage) -> bool:
    """Return whether one resource was saturated only at about the times of another, or never."""
    return not inner.saturated_s or _share_within(inner.saturated_windows, outer.saturated_windows) >= SAME_TIME


def _share_within(inner: Sequence[np.ndarray], outer: Sequence[np.ndarray]) -> float:
    """Return the share of some masks' entries that others have too."""
    return _count(map(np.logical_and, inner, outer, strict=True)) / max(_count(inner), 1)


def _count(masks: Iterable[np.ndarray]) -> int:
    return sum(int(np.count_nonzero(mask)) for mask in masks)


def _trunks_of_links(results: Replications, variant: str) -> dict[str, str]:
    """Return the name of the trunk of each link between zones that has one, by the link's name."""
    links = results.origin.models.get(variant, {}).get("network", {}).get("links", ())
    return {
        " → ".join(link.get("shared_as") or (link["from"], link["to"])): " → ".join(link["trunk"])
        for link in links
        if link.get("trunk")
    }


def _pairs_on_trunks(usages: Sequence[Usage], trunks: dict[str, str]) -> Iterator[Usage]:
    """Yield the links between zones that only measure a part of their trunk. A fault can make one a limit."""
    links = {usage.family.key.owner: usage for usage in usages if usage.family.kind == "link"}
    for name, pair in links.items():
        if (trunk := links.get(trunks.get(name, ""))) and _is_saturated_within(pair, trunk):
            yield pair


def _repeated_consumers(usages: Sequence[Usage]) -> Iterator[Usage]:
    """Yield the busiest consumer of a topic if it adds nothing to all consumers, and these if they only repeat it."""
    queues = [usage for usage in usages if usage.family.kind == "queue"]
    groups = {usage.family.key.owner: usage for usage in queues if not usage.family.is_computed}
    for busiest in (usage for usage in queues if usage.family.is_computed):
        if not (group := groups.get(busiest.family.key.owner)):
            continue
        is_skewed = busiest.mean("utilization") >= SKEWED * group.mean("utilization")
        if group.saturated_s:
            yield group if is_skewed and not _is_saturated_within(busiest, group) else busiest
        elif not is_skewed and not busiest.saturated_s:
            yield busiest


def _repeated_prefetch(usages: Sequence[Usage]) -> Iterator[Usage]:
    """Yield the saturated prefetch of a queue if it is only the workers of its consumer."""
    workers = {usage.family.services: usage for usage in usages if usage.family.kind == "workers"}
    for prefetch in (usage for usage in usages if usage.family.kind == "queue" and usage.saturated_s):
        if (own := workers.get(prefetch.family.services)) and _has_same_use(prefetch, own):
            yield prefetch


def _has_same_use(repeating: Usage, usage: Usage) -> bool:
    is_same = all(math.isclose(usage.mean(one), repeating.mean(one), rel_tol=SAME_USE) for one in ("held", "capacity"))
    # Instances that share a node can fill it, although none of them is saturated.
    return is_same and _is_saturated_within(repeating, usage)


def _repeated_cores(usages: Sequence[Usage]) -> Iterator[Usage]:
    """Yield the nodes whose saturation is that of their instances, or else the services that only fill such nodes."""
    cpus = [usage for usage in usages if usage.family.kind == "cpu" and usage.saturated_s]
    for nodes in (usage for usage in usages if usage.family.kind == "node" and usage.saturated_s):
        tenants = {cpu: _on_nodes(cpu, nodes) for cpu in cpus if cpu.family.services[0] in nodes.family.services}
        explained = [np.any(masks, axis=0) for masks in zip(*tenants.values(), strict=True)]
        if tenants and _share_within(nodes.use.saturated, explained) >= SAME_TIME and not _has_victims(nodes, tenants):
            yield nodes
            continue
        for cpu, masks in tenants.items():
            is_all_there = _count(masks) >= SAME_TIME * _count(cpu.use.saturated)
            if is_all_there and _share_within(masks, nodes.use.saturated) >= SAME_TIME:
                yield cpu


def _has_victims(nodes: Usage, saturated: Iterable[Usage]) -> bool:
    """Return whether requests wait for the cores of some nodes, beyond those of the services that saturate them."""
    own_waiting = sum(cpu.mean("waiting") for cpu in saturated)
    return bool(nodes.mean("waiting") - own_waiting >= SHORTEST_QUEUE)


def _on_nodes(cpu: Usage, nodes: Usage) -> list[np.ndarray]:
    """Return the windows of each run in which each node had a saturated instance of a service."""
    places = cpu.windows.outline.service(cpu.family.services[0]).all_placed_instances
    hosts = np.array(list(nodes.family.members))[:, None] == np.array([place.node for place in places])
    return [hosts @ mask for mask in cpu.use.saturated]
