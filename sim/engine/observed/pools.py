"""Client-side limits (bulkheads, connection pools, rate limiters), and other facts about the clients' connections."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from sim.model import RESOLVERS
from sim.model.filters.filter import Bound, client_bounds
from sim.model.policies.clients import closes_spare_connections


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
        return limit_name(self.client, self.service)

    @property
    def kind(self) -> str:
        return "rate limit" if self.bound.is_rate else "pool"


def limit_name(client: str, service: str) -> str:
    return f"{client} → {service}"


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


def reconnecting_services(model: Mapping[str, Any], steps: Steps) -> set[str]:
    """Return the services that keep spending CPU time on new connections."""
    accepting = {service["name"]: service.get("accepting", {}) for service in model["services"]}
    found = set[str]()
    for scopes, client, _, call in all_client_calls(model, steps):
        tcp, server = call["policy"]["transport"], call["service"]
        closes = closes_spare_connections(tcp.get("streams"), tcp.get("max_idle"), tcp.get("max_connections"))
        if closes or tcp.get("max_requests_per_connection") or accepting[server].get("max_requests"):
            costs = (
                (server, accepting[server].get("accept_cpu_s")),
                (client, scopes == "call" and tcp.get("connect_cpu_s")),
            )
            found |= {name for name, cost in costs if cost}
    return found
