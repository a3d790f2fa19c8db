"""The part of an outline that says where instances run, and which work stays in its region."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from sim.core.station_kinds import lock_label
from sim.model.regional_copies import stores_by_copy

PlainData = Mapping[str, Any]


class RegionOutline(NamedTuple):
    of_instances: Mapping[str, str]
    """The region of each instance; empty if it runs in none."""
    of_callers: Mapping[tuple[str, str], str]
    """By (handler, copy of a store or its lock): the region whose instances use it, if the others use their own."""
    copies: frozenset[str]
    """The copies of the stores with `per: region`."""
    caches: frozenset[str]
    """The services whose instances are the copies of a cache."""

    def users_of(self, store: str, lock: str = "") -> dict[str, str]:
        """Return the handlers that use a store, or one of its locks, as their own copy; each with its region."""
        wanted = lock_label(lock, store) if lock else store
        return {handler: region for (handler, callee), region in self.of_callers.items() if callee == wanted}

    def common_region(self, instances: Iterable[str]) -> str:
        """Return the region in which all of some instances run, or an empty string."""
        regions = {self.of_instances.get(name, "") for name in instances}
        return regions.pop() if len(regions) == 1 else ""


def outline_regions(model: PlainData) -> RegionOutline | None:
    """Summarize the regions of a model that is given as plain data. Return None unless it runs in several."""
    of_nodes = {node["name"]: node.get("region") or "" for node in model["nodes"]}
    if len(set(of_nodes.values()) - {""}) < 2:
        return None
    services, copies = model["services"], model.get("regional_copies") or {}
    places = (place for service in services for place in (*service["instances"], *service["spare"]))
    users = defaultdict[tuple[str, str], set[str]](set)
    for service in services if copies else ():
        for handler in (*service["endpoints"], *service["workers"]):
            for callee, region in _callees(handler, ""):
                users[f"{service['name']}.{handler['name']}", callee].add(region)
    return RegionOutline(
        {place["name"]: of_nodes.get(place["node"], "") for place in places},
        {ends: min(regions) for ends, regions in users.items() if len(regions) == 1 and "" not in regions},
        frozenset(stores_by_copy(copies)),
        frozenset(service["name"] for service in services if service.get("is_per_region")),
    )


def _callees(part: object, region: str) -> Iterator[tuple[str, str]]:
    """Yield each service, store or lock that some steps name, with the region of their `ByRegion` branch."""
    if isinstance(part, list):
        for item in part:
            yield from _callees(item, region)
    elif isinstance(part, dict) and "regions" in part and "branches" in part:
        for own, steps in zip(part["regions"], part["branches"], strict=True):
            yield from _callees(steps, own)
    elif isinstance(part, dict):
        yield from ((part[key], region) for key in ("service", "store") if isinstance(part.get(key), str))
        if "store" in part and "key" in part:
            yield lock_label(part["key"], part["store"]), region
        yield from _callees(list(part.values()), region)
