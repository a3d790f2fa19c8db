"""What connections do to a system: they tie clients to servers, are counted, are closed, and wait for lookups."""

from __future__ import annotations

import math
from collections.abc import Iterator

from sim.model import CallPolicy, Model, Service, Tcp
from sim.numbers import declared_time
from sim.steps.step import calls_in


def most_servers(policy: CallPolicy, clients: int) -> float:
    """How many servers so many clients reach at one time."""
    tcp = policy.transport
    is_bound = policy.by_connection and isinstance(tcp, Tcp) and tcp.max_connections is not None
    return clients * tcp.max_connections if is_bound else math.inf  # type: ignore[union-attr, operator]


def caveats(model: Model) -> Iterator[str]:
    """Sentences about what a run may show, and the calculation does not."""
    calls = [(s.name, _most(s), call.service, call.policy) for s in model.services for call in calls_in(s.steps)]
    calls += [(s.name, len(s.crowds), to.service, s.policy) for s in model.sources for to in s.targets]
    looked_up = {service for found in model.directories if found.kind == "dns" for service in found.services}
    for service in model.services:
        pools = {
            (client, policy.transport): (count, most_servers(policy, count))
            for client, count, callee, policy in calls
            if callee == service.name and isinstance(policy.transport, Tcp)
        }
        for (client, tcp), (_, reached) in pools.items():
            if reached < _most(service) and not service.has_primary:
                yield f"The connections of {client} reach only {reached} of the instances of {service.name} at a time."
            idle_s = service.accepting.keep_alive_s
            if idle_s is not None and idle_s <= tcp.idle_timeout_s and tcp.streams == 1 and tcp.max_idle != 0:
                text = f"{service.name} closes idle connections after {declared_time(idle_s)}, before {client} does"
                yield f"{text}: a request that is just on its way is reset. That is not counted."
        yield from _too_many(service, [(count, tcp) for (_, tcp), (count, _) in pools.items()])
        if pools and service.name in looked_up:
            yield f"Lookups before a connection to {service.name} are not counted; one that is lost takes seconds."


def _most(service: Service) -> int:
    """Instances, without those of a new version."""
    return len(service.all_instances) - len(service.new_instances)


def _too_many(service: Service, pools: list[tuple[int, Tcp]]) -> Iterator[str]:
    bounds = [bound for bound in (service.accepting.max_connections, service.accepting.sessions) if bound is not None]
    wanted = sum(count * (tcp.max_connections or math.inf) for count, tcp in pools)
    if bounds and wanted > min(bounds):
        may = "any number" if math.isinf(wanted) else f"{wanted:,}"
        text = f"An instance of {service.name} serves {min(bounds):,} connections, and its clients may open {may}"
        yield f"{text}. Requests that get none are not counted."
