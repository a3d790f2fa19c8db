"""What callers may ask of a service (bulkheads, pools of connections, rate limiters), and how much of it a run used.

By Little's law the calls under way are their rate times their time. A call holds its place while it travels and while
the server has it, but not while it waits for the place. Callers measure the sum of these times, so the waiting is taken
out by Erlang's formula (Kleinrock, Queueing Systems 1, 1975, section 3.5). The time at the servers is a lower bound.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from sim.engine.observed.run import Run, Scope
from sim.model import RESOLVERS
from sim.model.filters.filter import Bound, client_bounds

MANY = 1000
"""Places, with which hardly a call waits until all are taken."""


@dataclass(frozen=True, slots=True)
class Pool:
    """Of each instance of a client, for its calls to some endpoints of a service."""

    scopes: Literal["request", "call"]
    """Is the client a class of traffic, or a service? They may have the same name."""
    client: str
    service: str
    bound: Bound
    clients: int
    """All that may run."""
    endpoints: tuple[str, ...]
    servers: tuple[str, ...]

    @property
    def name(self) -> str:
        return f"{self.client} → {self.service}"

    @property
    def kind(self) -> str:
        return "rate limit" if self.bound.is_rate else "pool"

    def calls(self, run: Run) -> Iterator[tuple[Scope, float]]:
        """Those that pass it, each with its answered attempts a second."""
        for scope in run.scopes:
            if scope.kind != self.scopes or not scope.latency.count:
                continue
            caller, to, about, twin = scope.call
            is_plain = not (caller.probe or about) and twin == 1
            if is_plain and caller.client == self.client and str(to) in self.endpoints:
                yield scope, (scope.attempts["ok"] + scope.attempts["error"]) / run.end_s

    def used(self, run: Run, clients: float) -> float:
        """As a share of what so many clients may ask for; of the busiest server, where each has a pool."""
        calls = list(self.calls(run))
        if not calls:
            return 0.0
        if self.bound.is_rate:
            return min(sum(per_s for _, per_s in calls) / (clients * self.bound.most), 1.0)
        sizes = [run.scope("instance", name).total.offered for name in self.servers]
        share = (max(sizes) / sum(sizes) if self.bound.is_per_server else 1.0) / clients
        at_servers = sum(per_s * run.scope("endpoint", str(of.call.to)).latency.mean_s for of, per_s in calls)
        with_waiting = sum(of.throughput_per_s * of.latency.mean_s for of, _ in calls)
        places = round(self.bound.most)
        return min(max(share * at_servers, _in_service(share * with_waiting, places)) / places, 1.0)


def _in_service(present: float, places: int) -> float:
    """How many of so many calls have a place on average, in an M/M/c queue."""
    low, high = 0.0, min(present, places)
    for _ in range(20 if places < MANY else 0):
        busy, lost = (low + high) / 2.0, 1.0
        for number in range(1, places + 1):  # Erlang's B
            lost = busy * lost / (number + busy * lost)
        waiting = lost * places / (places - busy * (1.0 - lost)) * busy / (places - busy)
        low, high = (busy, high) if busy + waiting < present else (low, busy)
    return high


Steps = Iterable[tuple[str, Mapping[str, Any]]]
"""The call steps of a machine model as plain data, with their services."""


def clients_calls(model: Mapping[str, Any], steps: Steps) -> list[tuple[Any, str, int, Mapping[str, Any]]]:
    """Of services and of traffic: the kind of their scopes, the client, how many of it may run, and the call."""
    counts = {
        of["name"]: len(of["instances"]) + len(of["spare"]) - (of.get("standby") or 0) for of in model["services"]
    }
    calls = [("call", client, counts[client], call) for client, call in steps]
    for source in model["sources"]:
        crowds = RESOLVERS * len(source["regions"]) or 1
        calls += [("request", source["name"], crowds, to | {"policy": source["policy"]}) for to in source["targets"]]
    return calls


def pools_of(model: Mapping[str, Any], steps: Steps) -> tuple[Pool, ...]:
    """Of a machine model as plain data."""
    servers = {of["name"]: tuple(i["name"] for i in (*of["instances"], *of["spare"])) for of in model["services"]}
    found: dict[tuple[Any, str, str, Bound, int], list[str]] = {}
    for scopes, client, clients, call in clients_calls(model, steps):
        policy, service = call["policy"], call["service"]
        limits, transport = (
            [(use["name"], use["params"]) for use in policy["filters"].get("limit", ())],
            policy["transport"],
        )
        for bound in client_bounds(
            limits, transport.get("max_connections"), transport.get("streams"), policy["by_connection"]
        ):
            found.setdefault((scopes, client, service, bound, clients), []).append(f"{service}.{call['endpoint']}")
    return tuple(Pool(*key, tuple(called), servers[key[2]]) for key, called in found.items())


def reached_of(model: Mapping[str, Any], steps: Steps) -> dict[str, float]:
    """By service, how many of its instances the connections of all clients reach at one time; inf: all."""
    found: dict[str, dict[tuple[str, str], float]] = {}
    for scopes, client, clients, call in clients_calls(model, steps):
        each = call["policy"]["transport"].get("max_connections") if call["policy"]["by_connection"] else None
        of = found.setdefault(call["service"], {})
        of[scopes, client] = max(of.get((scopes, client), 0.0), clients * (each or math.inf))
    return {service: sum(of.values()) for service, of in found.items()}
