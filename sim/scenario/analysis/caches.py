"""How many calls the caches of their callers answer, once these are full."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from sim.core.traffic import Keys
from sim.model import Model
from sim.model.steps.cached import Cached
from sim.model.steps.step import EndpointName, walk
from sim.scenario.analysis.handlers import Hits
from sim.scenario.analysis.traffic import Traffic
from sim.systems.stores import CacheStore

ROUNDS = 100
FOR_EVER = 1e18
"""Requests."""


class Cache(NamedTuple):
    """What stands before the calls along an edge: room for so many answers, which live for `ttl_s` (0: for ever);
    `owners` processes have one each."""

    entries: float
    ttl_s: float
    owners: int


def hits_of(model: Model, traffic: Traffic, rates_per_s: np.ndarray) -> Hits:
    """Of every cache of a known size whose requests have keys of one law; `rates_per_s` are those of the sources."""
    instances = {service.name: len(service.instances) for service in model.services}
    shared = _shared(model)
    found = {}
    for number, edge in enumerate(traffic.edges):
        cache = shared.get((edge.caller, edge.callee))
        for use in edge.policy.filters.get("cache", ()):
            if use.params.get("entries"):
                cache = Cache(use.params["entries"], use.params["ttl"], instances.get(edge.client, 1))
        asked = np.nan_to_num(traffic.calls_per_request(number) * rates_per_s, posinf=0.0)
        laws = {of.keys for of, rate in zip(model.sources, asked, strict=True) if of.keys and rate > 0.0}
        if cache is not None and len(laws) == 1:
            (keys,) = laws
            per_s = sum(rate for of, rate in zip(model.sources, asked, strict=True) if of.keys)
            share = hit_share(keys, cache.entries, cache.ttl_s * per_s / cache.owners or FOR_EVER)
            found[edge.caller, edge.callee] = share * per_s / asked.sum()
    return found


def _shared(model: Model) -> dict[tuple[str, EndpointName], Cache]:
    """Shared caches by who asks them about which endpoint. One that serves several has room for each alone."""
    room = {service.name: service.cache_bytes for service in model.services if service.cache_bytes is not None}
    stores = {of.name: of.settings for of in model.directories if isinstance(of.settings, CacheStore)}
    sizes = {(s.name, e.name): e.response_bytes for s in model.services for e in s.endpoints}

    def answers(store: str, size_bytes: float) -> float:
        return stores[store].answers(size_bytes) if store in stores else room[store] / size_bytes

    return {
        (f"{service.name}.{endpoint.name}", step.call.callee): Cache(
            answers(step.ask.service, sizes[step.call.callee]), 0.0 if step.ttl_s is None else step.ttl_s, 1
        )
        for service in model.services
        for endpoint in service.endpoints
        for step in walk(endpoint.steps)
        if isinstance(step, Cached)
    }


def hit_share(keys: Keys, entries: float, life: float) -> float:
    """Of a cache that evicts what was used least recently (Che, Tung & Wang, IEEE JSAC 20(7), 2002): an answer is there
    if its key was asked for within the time in which so many others are.

    Args:
        life: how many requests come until an answer is too old to be used.
    """
    probability, _, count = keys.ranges().T
    each = probability / count
    low, high = 0.0, 1.0
    while (held := count @ -np.expm1(-each * high)) < entries and high < FOR_EVER:
        low, high = high, 2.0 * high
    for _ in range(ROUNDS if held >= entries else 0):
        middle = (low + high) / 2.0
        low, high = (middle, high) if count @ -np.expm1(-each * middle) < entries else (low, middle)
    young = each * life / (1.0 + each * life)
    return float(probability @ np.minimum(-np.expm1(-each * high), young))
