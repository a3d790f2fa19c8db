"""Caches and retries of a model: the calls whose number per request depends on the load."""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.core.names import CallName, Endpoint
from sim.core.traffic.keys import KEYS
from sim.engine.observed.run import Run, Scope
from sim.model.policies.retry_servers import effective_retry_server

ClientCalls = Sequence[tuple[Any, str, int, Mapping[str, Any]]]
"""All calls of a model, each as (`request` or `call`, client name, maximum client instances, call settings); see
`sim.engine.observed.pools.all_client_calls`."""


@dataclass(frozen=True, slots=True)
class CacheOutline:
    """A cache for the calls of a client to a service."""

    client: str
    service: str
    ttl_s: float
    """The time to live of the cache's entries in seconds; inf if they never expire."""
    entries: float = math.inf
    """The maximum number of entries in each copy of the cache; inf if its size is not given in entries."""
    copies: int = 1
    store: str = ""
    """The server of a shared cache; empty for a local one."""
    is_protected: bool = False
    """Whether a lock or a background refresh lets only one request refill an expired entry of a shared cache."""

    @property
    def can_be_stale(self) -> bool:
        """Whether the cache's hits can be found to be stale."""
        return True

    def can_stampede(self, run: Run) -> bool:
        """Return whether entries expire within the run, and concurrent misses of one key each go to the service."""
        if self.is_protected:
            return False
        own = (scope for scope in run._calls_to.get(self.service, ()) if scope.cached)
        return self.ttl_s < run.stopped_at_s and not any(scope.cached.get("joined") for scope in own)

    def lookup_and_miss_rates(self, run: Run) -> tuple[float, float]:
        """Return the cache's lookups per second and misses per second in a run."""
        calls = run._calls_from.get(self.client, ())
        own = [scope for scope in calls if scope.call.to.service == self.service]
        offered = sum(scope.cohort.offered for scope in own)
        if self.store:
            gets = (scope for scope in calls if str(scope.call.to) == f"{self.store}.get")
            return sum(scope.cohort.offered for scope in gets) / run.measured_s, offered / run.measured_s
        saved = sum(sum(scope.cached.values()) for scope in own)
        return offered / run.measured_s, (offered - saved) / run.measured_s


@dataclass(frozen=True, slots=True)
class BlockOutline(CacheOutline):
    """A cached block in a handler of the client. `service` is a callee of its steps, or else the client."""

    handler: str = ""
    has_known_hits: bool = False
    entry_bytes: float = 0.0

    @property
    def can_be_stale(self) -> bool:
        return not self.has_known_hits

    def lookup_and_miss_rates(self, run: Run) -> tuple[float, float]:
        own = Endpoint(self.client, self.handler)
        calls = run._calls_from.get(self.client, ())
        reads = [one for one in calls if one.cached and one.call.about == own and one.call.to.service == self.store]
        lookups, hits = sum(one.cohort.offered for one in reads), sum(one.cached["hits"] for one in reads)
        return lookups / run.measured_s, (lookups - hits) / run.measured_s


@dataclass(frozen=True, slots=True)
class RetryOutline:
    """Calls of a client to a service that are retried."""

    client: str
    service: str
    tries_each_once: bool = False
    """Whether a call ends as `unavailable` once every server has failed it."""


def outline_caches(model: Mapping[str, Any], calls: ClientCalls) -> tuple[CacheOutline, ...]:
    """Return a summary of each local and shared cache of a resolved model that is given as plain data."""
    found = [
        CacheOutline(client, call["service"], params.get("ttl") or math.inf, params.get("entries") or math.inf, clients)
        for _, client, clients, call in calls
        for params in (use["params"] for use in call["policy"]["filters"].get("cache", ()))
    ]
    stores = {call["service"] for _, _, _, call in calls if call["endpoint"] == "get"}
    for service in model["services"] if stores else ():
        found += _block_outlines(service)
        for step in _shared_cache_steps(service["endpoints"]):
            store, backend = (step[part].get("call", {}).get("service") for part in ("ask", "call"))
            if store and backend:
                protection, ttl_s = step.get("protection", {}), step["ttl_s"] or math.inf
                one_refill = protection.get("single_flight") is True or bool(protection.get("stale_while_revalidate_s"))
                found.append(CacheOutline(service["name"], backend, ttl_s, store=store, is_protected=one_refill))
    return tuple(dict.fromkeys(found))


def _block_outlines(service: Mapping[str, Any]) -> Iterator[BlockOutline]:
    for handler in (*service["endpoints"], *service["workers"]):
        for block in _parts_with(handler, "ask", "hits"):
            store, ttl_s = block["ask"]["call"]["service"], block["ttl_s"] or math.inf
            callees = [call["service"] for call in _parts_with(block["steps"], "service", "endpoint", "policy")]
            own = {"store": store, "handler": handler["name"], "has_known_hits": block["hits"] is not None}
            for callee in callees or [service["name"]]:
                yield BlockOutline(service["name"], callee, ttl_s, entry_bytes=block["size_bytes"], **own)


def _parts_with(part: Any, *keys: str) -> Iterator[Mapping[str, Any]]:
    """Yield the mappings in plain data that have all these keys, including nested ones."""
    if isinstance(part, dict) and all(key in part for key in keys):
        yield part
    for below in part.values() if isinstance(part, dict) else part if isinstance(part, list) else ():
        yield from _parts_with(below, *keys)


def _shared_cache_steps(part: Any) -> Iterator[Mapping[str, Any]]:
    if isinstance(part, dict) and "ask" in part and "call" in part:
        yield part
    elif isinstance(part, dict | list):
        for below in part.values() if isinstance(part, dict) else part:
            yield from _shared_cache_steps(below)


def outline_retries(calls: ClientCalls) -> tuple[RetryOutline, ...]:
    """Return the calls that have more than one attempt."""
    found = (
        RetryOutline(client, call["service"], _tries_each_once(call["policy"]))
        for _, client, _, call in calls
        if call["policy"]["retry"] and call["policy"]["retry"]["attempts"] > 1
    )
    return tuple(dict.fromkeys(found))


def _tries_each_once(policy: Mapping[str, Any]) -> bool:
    return effective_retry_server(policy["retry"].get("server", "usual"), policy["balance"]["policy"]) == "once"


def hottest_key_share(keys: Mapping[str, Any] | None) -> float:
    """Return the fraction of requests that use the most popular key; 0 if each request has its own key, or the key
    distribution is unknown."""
    for name, fields in (keys or {}).items():
        if name in KEYS:
            ranges = KEYS[name].from_parameters(**fields).ranges()
            return float((ranges[:, 0] / ranges[:, 2]).max())
    return 0.0


def downstream_services(run: Run, service: str) -> set[str]:
    """Return a service and all services that it calls, directly or not."""
    return _reachable(service, lambda name: (call.to.service for call in _handler_calls(run._calls_from, name)))


def _handler_calls(scopes: Mapping[str, Sequence[Scope]], service: str) -> Iterator[CallName]:
    """Yield those of a service's calls that a handler makes, which excludes traffic and probes."""
    return (scope.call for scope in scopes.get(service, ()) if scope.kind == "call" and scope.call.caller.handler)


def _reachable(start: str, neighbours: Callable[[str], Iterable[str]]) -> set[str]:
    found, todo = {start}, [start]
    while todo:
        new = set(neighbours(todo.pop())) - found
        found |= new
        todo += new
    return found
