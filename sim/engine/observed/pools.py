"""Client-side limits (bulkheads, connection pools, rate limiters), and their utilization in a run.

By Little's law, the calls in flight are their rate times their duration. A call holds its slot in transit and at the
server, but not while it waits for the slot. Callers measure the sum of these times, so the wait is removed with
Erlang's formula (Kleinrock, Queueing Systems 1, 1975, section 3.5). The time at the servers is a lower bound.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from sim.engine.observed.run import Run, Scope
from sim.model import RESOLVERS
from sim.model.clients import closes_spare_connections
from sim.model.filters.filter import Bound, client_bounds

MANY = 1000
"""Size of a client's connection pool above which calls are assumed not to queue until the pool is full."""


@dataclass(frozen=True, slots=True)
class ClientLimit:
    """A client-side limit, such as a connection pool or bulkhead, that each instance of a client applies to its calls
    to some endpoints of a service."""

    scopes: Literal["request", "call"]
    """Whether the client is a traffic class (`request`) or a service (`call`); their names may be equal."""
    client: str
    service: str
    bound: Bound
    clients: int
    """Maximum number of client instances."""
    endpoints: tuple[str, ...]
    servers: tuple[str, ...]

    @property
    def name(self) -> str:
        return _limit_name(self.client, self.service)

    @property
    def kind(self) -> str:
        return "rate limit" if self.bound.is_rate else "pool"

    def limited_call_scopes(self, run: Run) -> Iterator[tuple[Scope, float]]:
        """Yield the measurements of each call that is subject to this client-side limit, with its answered attempts per
        second."""
        for scope in run.scopes:
            if scope.kind != self.scopes or not scope.latency.count:
                continue
            caller, to, about, twin = scope.call
            is_plain = not (caller.probe or about) and twin == 1
            if is_plain and caller.client == self.client and str(to) in self.endpoints:
                # Attempts are counted for the whole run, including the calls that arrive while it drains.
                ended = max(scope.total.offered - scope.total.unfinished, 1)
                per_s = sum(scope.cohort.outcomes.values()) / run.measured_s
                if scope.cohort.unfinished:  # in overload, the pool also serves the backlog of the warm-up
                    per_s = max(per_s, scope.throughput_per_s)
                answered = scope.attempts["ok"] + scope.attempts["error"]
                yield scope, min(answered / ended * per_s, answered / run.end_s)

    def utilization(self, run: Run, clients: float) -> float:
        """Return the utilization of the limit by `clients` instances; for per-server pools, that of the busiest
        server. This estimate remains for released code; dsim reports the measured one of `select`."""
        calls = list(self.limited_call_scopes(run))
        if not calls:
            return 0.0
        if self.bound.is_rate:
            return min(sum(per_s for _, per_s in calls) / (clients * self.bound.most), 1.0)
        sizes = [run.scope("instance", name).total.offered for name in self.servers]
        share = (max(sizes) / max(sum(sizes), 1) if self.bound.is_per_server else 1.0) / clients
        at_servers = sum(per_s * run.scope("endpoint", str(scope.call.to)).latency.mean_s for scope, per_s in calls)
        with_waiting = sum(scope.throughput_per_s * scope.latency.mean_s for scope, _ in calls)
        slots = round(self.bound.most)
        return min(max(share * at_servers, _mean_calls_in_service(share * with_waiting, slots)) / slots, 1.0)


def _limit_name(client: str, service: str) -> str:
    return f"{client} → {service}"


def _mean_calls_in_service(present: float, slots: int) -> float:
    """Return the mean number of calls in service in an M/M/c queue, given the mean number present."""
    low, high = 0.0, min(present, slots)
    for _ in range(20 if slots < MANY else 0):
        busy, lost = (low + high) / 2.0, 1.0
        for number in range(1, slots + 1):  # Erlang's B
            lost = busy * lost / (number + busy * lost)
        waiting = lost * slots / (slots - busy * (1.0 - lost)) * busy / (slots - busy)
        low, high = (busy, high) if busy + waiting < present else (low, busy)
    return high


Steps = Iterable[tuple[str, Mapping[str, Any]]]
"""The call steps of a resolved model as plain data, each with the name of the service that makes the call."""


def all_client_calls(model: Mapping[str, Any], steps: Steps) -> list[tuple[Any, str, int, Mapping[str, Any]]]:
    """Return all calls that services and traffic classes make, as (`call` or `request`, client name, maximum client
    instances, call settings)."""
    counts = {
        service["name"]: len(service["instances"]) + len(service["spare"]) - (service.get("standby") or 0)
        for service in model["services"]
    }
    steps = list(steps)
    counts_by_callee = _regional_client_counts(model, steps)
    calls = [("call", name, counts_by_callee.get((name, call["service"]), counts[name]), call) for name, call in steps]
    for source in model["sources"]:
        groups = source.get("groups_per_region", RESOLVERS) * len(source["regions"]) or 1
        calls += [("request", source["name"], groups, to | {"policy": source["policy"]}) for to in source["targets"]]
    return calls


def _regional_client_counts(model: Mapping[str, Any], steps: Steps) -> dict[tuple[str, str], int]:
    """Return the maximum number of calling instances for each (client, callee) that only some regions call."""
    if not model.get("regional_copies"):
        return {}
    calling: dict[tuple[str, str], set[str]] = {}
    for client, call in steps:
        calling.setdefault((client, call["service"]), set()).add(call["policy"]["from_region"])
    region_of, places = {node["name"]: node["region"] for node in model["nodes"]}, {}
    for service in model["services"]:
        instances = [*service["instances"], *service["spare"]]
        places[service["name"]] = [
            region_of[one["node"]] for one in instances[: len(instances) - (service["standby"] or 0)]
        ]
    return {
        (client, callee): max(sum(place in regions for place in places[client]), 1)
        for (client, callee), regions in calling.items()
        if "" not in regions
    }


def find_client_limits(model: Mapping[str, Any], steps: Steps) -> tuple[ClientLimit, ...]:
    """Return the client-side limits of a model given as plain data."""
    servers = {
        service["name"]: tuple(i["name"] for i in (*service["instances"], *service["spare"]))
        for service in model["services"]
    }
    found: dict[tuple[Any, str, str, Bound, int], list[str]] = {}
    for scopes, client, clients, call in all_client_calls(model, steps):
        policy, service = call["policy"], call["service"]
        limits, transport = (
            [(use["name"], use["params"]) for use in policy["filters"].get("limit", ())],
            policy["transport"],
        )
        for bound in client_bounds(
            limits, transport.get("max_connections"), transport.get("streams"), policy["by_connection"]
        ):
            found.setdefault((scopes, client, service, bound, clients), []).append(f"{service}.{call['endpoint']}")
    return tuple(ClientLimit(*key, tuple(called), servers[key[2]]) for key, called in found.items())


def function_limits(model: Mapping[str, Any]) -> dict[str, int]:
    """Return the concurrency limit of each service that runs on a function platform."""
    scaled = (component["autoscaling"] for component in model["components"] if "autoscaling" in component)
    limits: dict[str, int] = {}
    for one in (one for one in scaled if one["scaler"]["name"] == "lambda"):  # there may be one for each region
        limits[one["service"]] = limits.get(one["service"], 0) + one["scaler"]["params"]["max"]
    return limits


def reachable_instances(model: Mapping[str, Any], steps: Steps) -> dict[str, float]:
    """Return, by service, how many instances its clients' connections can reach at once; inf for all."""
    found: dict[str, dict[tuple[str, str], float]] = {}
    for scopes, client, clients, call in all_client_calls(model, steps):
        each = call["policy"]["transport"].get("max_connections") if call["policy"]["by_connection"] else None
        by_client = found.setdefault(call["service"], {})
        by_client[scopes, client] = max(by_client.get((scopes, client), 0.0), clients * (each or math.inf))
    reached = {service: sum(by_client.values()) for service, by_client in found.items()}
    return reached | dict.fromkeys(function_limits(model), math.inf)  # the platform picks the instance


def reconnecting_services(model: Mapping[str, Any], steps: Steps) -> dict[str, bool]:
    """Return the services that keep spending CPU time on new connections, each with whether that time per request
    grows with the load."""
    accepting = {service["name"]: service.get("accepting", {}) for service in model["services"]}
    found: dict[str, bool] = {}
    for scopes, client, _, call in all_client_calls(model, steps):
        tcp, server = call["policy"]["transport"], call["service"]
        closes = closes_spare_connections(tcp.get("streams"), tcp.get("max_idle"), tcp.get("max_connections"))
        if closes or tcp.get("max_requests_per_connection") or accepting[server].get("max_requests"):
            costs = (
                (server, accepting[server].get("accept_cpu_s")),
                (client, scopes == "call" and tcp.get("connect_cpu_s")),
            )
            for name in (name for name, cost in costs if cost):
                found[name] = found.get(name, False) or (closes and tcp["max_idle"] > 0)
    return found
