"""What the tables of filters are filled from: the order of a call's filters, and the shares of the zones."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

import numpy as np

from sim.model import CallPolicy, Model, Node, distinct_zones
from sim.model.filters.filter import FILTERS, Filter
from sim.model.filters.kubernetes import ZONES
from sim.model.filters.retry import RetryFilter, retry_fields


def resolve_call_filters(
    policy: CallPolicy, has_canaries: bool = False
) -> list[tuple[type[Filter], Mapping[str, Any]]]:
    """Return the filters that each attempt passes, in order, with their parameters."""
    found: dict[str, list[Any]] = {}
    if policy.retry:
        found["retry"] = [(RetryFilter, retry_fields(policy.retry) | {"is_hedged": int("hedge" in policy.filters)})]
    for stage, uses in policy.filters.items():
        for use in uses if stage != "cache" else ():  # caches are consulted once per call: `sim.engine.lowering.caches`
            kind = FILTERS[stage][use.name]
            found.setdefault(stage, []).append((kind, kind.adapted(use.params, policy, has_canaries)))
    return [use for stage in FILTERS for use in found.get(stage, ())]


def zone_shares(zones: Sequence[str], nodes: Sequence[Node], weights: Sequence[float]) -> np.ndarray:
    """Return each zone's weighted share of some nodes; all 0 if there are too many zones."""
    found = np.zeros(ZONES)
    if len(zones) <= ZONES:
        for node, weight in zip(nodes, weights, strict=True):
            found[zones.index(node.zone)] += weight
    return found / max(sum(found), 1e-9)


def worker_cpu_shares(model: Model, unready: Collection[str] = ()) -> np.ndarray:
    """Return each zone's share of the cores of the ready worker nodes."""
    workers = [node for node in model.nodes if node.is_worker and node.name not in unready]
    return zone_shares(distinct_zones(model.nodes), workers, [node.cores for node in workers])
