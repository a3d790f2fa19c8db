"""Risky connection settings (hazards) of a model, found without simulating.

`sim.scenario.analysis.connections.connection_hazards` lists them for a model, and `sim.answer.findings.connections`
adds what runs showed.
"""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from sim.core.numbers import format_configured_duration
from sim.engine.observed.pools import Steps, all_client_calls, function_limits
from sim.model.balancing import POLICIES

BY_COUNT = "fewest_connections"
AT_THE_START = "For pools that open all connections at startup, write min_connections equal to max_connections"


@dataclass(frozen=True, slots=True)
class ConnectionHazard:
    """A risk in a model's connection settings. `fact` describes it and `cure` gives the fix, both as sentences without
    a full stop.

    | kind | is |
    | --- | --- |
    | `too_many` | the pools of a service's clients hold more connections than one of its instances serves |
    | `closed_idle` | a server closes idle connections of HTTP/1.1 before its client does |
    | `few` | all clients together have fewer connections than the service has instances |
    | `uneven` | a few connections are dealt out without regard to the others |
    | `dead_end` | nothing but TCP's retransmissions finds that a shared connection's host is dead |
    """

    kind: Literal["too_many", "closed_idle", "few", "uneven", "dead_end"]
    service: str
    fact: str
    cure: str
    clients: tuple[str, ...]
    connections: int = 0
    """Number of connections that all clients may hold together, for the kinds of hazard to which that matters."""
    opens_on_demand: bool = False
    """For `too_many`: whether the pools open connections on demand, and so may stay below their limit."""


@dataclass(frozen=True, slots=True)
class _ClientConnections:
    name: str
    count: int
    tcp: Mapping[str, Any]
    by_connection: bool
    balance: str


def find_connection_hazards(model: Mapping[str, Any], steps: Steps) -> tuple[ConnectionHazard, ...]:
    """Return the risky connection settings of a model description."""
    callers: dict[str, list[_ClientConnections]] = {}
    for _, name, count, call in all_client_calls(model, steps):
        policy, known = call["policy"], callers.setdefault(call["service"], [])
        client = _ClientConnections(
            name, count, policy["transport"], policy["by_connection"], policy["balance"]["policy"]
        )
        if client not in known:
            known.append(client)
    found: list[ConnectionHazard] = []
    functions = function_limits(model)
    for service in model["services"]:
        clients = callers.get(service["name"], [])
        over_tcp = [client for client in clients if "streams" in client.tcp]
        if over_tcp and "accepting" in service:
            found += _pool_size_hazards(service, over_tcp)
            found += () if service["name"] in functions else _imbalance_hazards(service, clients)
            found += [hazard for client in over_tcp for hazard in _client_hazards(service, client)]
    return tuple(dict.fromkeys(found))


def _client_names(clients: list[_ClientConnections]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(client.name for client in clients))


def _pool_size_hazards(service: Mapping[str, Any], clients: list[_ClientConnections]) -> Iterator[ConnectionHazard]:
    """Yield a hazard if the clients' pools exceed a server's connection limit. Unbounded pools are ignored."""
    rules, pools = service["accepting"], [client for client in clients if client.tcp["max_connections"]]
    served = min(rules["max_connections"] or math.inf, rules["sessions"] or math.inf)
    wanted, count = sum(pool.count * pool.tcp["max_connections"] for pool in pools), sum(pool.count for pool in pools)
    if wanted <= served:
        return
    subject = f"{count:,} clients" if count > 1 else "one client"
    subject += f" ({', '.join(_client_names(pools))})" if len(_client_names(pools)) <= 3 else ""
    fact = f"An instance of {service['name']} serves {served:,} connections, and {subject} may open {wanted:,}"
    cure = f"Pools with max_connections: {served // count} would fit" if served >= count else "Not even one each fits"
    is_lazy = any(pool.tcp["min_connections"] < pool.tcp["max_connections"] for pool in pools)
    yield ConnectionHazard("too_many", service["name"], fact, cure, _client_names(pools), wanted, is_lazy)


def _imbalance_hazards(service: Mapping[str, Any], clients: list[_ClientConnections]) -> Iterator[ConnectionHazard]:
    new = service["version"]["spare"] if service["version"] else ()
    name, servers = service["name"], len(service["instances"]) + len(service["spare"]) - len(new)
    servers -= service.get("standby") or 0
    is_pinned = all(client.by_connection and client.tcp["max_connections"] for client in clients)
    if servers < 2 or not is_pinned or service["log"]:
        return
    count = sum(client.count * client.tcp["max_connections"] for client in clients)
    if count < servers:
        fact = f"One connection sends all requests to one of the {servers:,} instances of {name}"
        if count > 1:
            fact = (
                f"{count:,} connections send all requests to at most {count:,} of the {servers:,} instances of {name}"
            )
        yield ConnectionHazard("few", name, fact, "balance_by: request uses them all", _client_names(clients), count)
    policies = [POLICIES.get(client.balance) for client in clients]
    is_counted = all(policy and BY_COUNT in (policy.name, policy.by_connection) for policy in policies)
    if count > 1 and not is_counted:
        fact = f"Several of the {count:,} connections to {name} may go to the same instance"
        yield ConnectionHazard(
            "uneven", name, fact, f"balance: {BY_COUNT} spreads them evenly", _client_names(clients), count
        )


def _client_hazards(service: Mapping[str, Any], client: _ClientConnections) -> Iterator[ConnectionHazard]:
    name, tcp, idle_s = service["name"], client.tcp, service["accepting"]["keep_alive_s"]
    if tcp["streams"] != 1:
        if not (tcp["ping_s"] or tcp["user_timeout_s"]):
            fact = f"{client.name} keeps using a connection to a dead host of {name} until TCP gives up"
            if tcp["keep_alive_s"]:
                fact += "; keep_alive does not help, as TCP sends no probes while data waits"
            cure = "Write ping: 15s or user_timeout: 20s in its transport"
            yield ConnectionHazard("dead_end", name, fact, cure, (client.name,))
    elif idle_s is not None and idle_s <= tcp["idle_timeout_s"] and tcp["max_idle"] != 0:
        fact = f"{name} closes idle connections after {format_configured_duration(idle_s)}, before {client.name} does"
        cure = f"Give {name} a keep_alive above {format_configured_duration(tcp['idle_timeout_s'])}"
        yield ConnectionHazard(
            "closed_idle", name, f"{fact}: a request in flight at that moment is reset", cure, (client.name,)
        )
