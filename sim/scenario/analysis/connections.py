"""Analyse the effects of connections: pinning to servers, connection limits, idle timeouts and DNS lookups."""

import math
from collections.abc import Iterator

from sim.engine.observed.hazards import AT_THE_START, ConnectionHazard, find_connection_hazards
from sim.engine.observed.outline import call_steps_by_service
from sim.model import CallPolicy, Model, Tcp
from sim.model.steps.step import calls_in
from sim.scenario.description import describe_model


def max_reachable_servers(policy: CallPolicy, clients: int) -> float:
    """Return the maximum number of servers that this many clients are connected to at once."""
    tcp = policy.transport
    is_bound = policy.by_connection and isinstance(tcp, Tcp) and tcp.max_connections is not None
    return clients * tcp.max_connections if is_bound else math.inf  # type: ignore[union-attr, operator]


def connection_hazards(model: Model) -> tuple[ConnectionHazard, ...]:
    """Return the potential connection problems of a model, each with its remedy, without simulating."""
    if not _services_over_tcp(model):
        return ()
    data = describe_model(model)
    return find_connection_hazards(data, call_steps_by_service(data))


def connection_warnings(model: Model) -> Iterator[str]:
    """Yield warnings about connection problems that occur in normal operation, without any fault or unlucky random
    choice."""
    for hazard in connection_hazards(model):
        if hazard.kind == "few":
            yield f"{hazard.fact}; {hazard.cure}."
        elif hazard.kind in ("too_many", "closed_idle"):
            yield f"{hazard.fact}. {hazard.cure}."
        if hazard.opens_on_demand:
            yield f"Pools grow on demand. {AT_THE_START}."


def connection_caveats(model: Model) -> Iterator[str]:
    """Yield a sentence for each effect of connections that a run may show and the analysis ignores."""
    yield from _long_lived_overflows(model)
    called = _services_over_tcp(model)
    looked_up = {service for found in model.directories if found.kind == "dns" for service in found.services}
    for service in (service for service in model.services if service.name in called):
        if served := service.accepting.sessions or service.accepting.max_connections:
            text = f"An instance of {service.name} serves {served:,} connections"
            yield f"{text}. Idle connections that keep other clients out are not counted."
        if service.accepting.keep_alive_s is not None:
            yield f"Requests that are reset when {service.name} closes an idle connection are not counted."
        if service.accepting.backlog:
            yield f"Handshakes that the accept queue of {service.name} drops are not counted; each costs seconds."
        if service.accepting.accept_cpu_s:
            yield f"The rate of new connections to {service.name} is an estimate, and latencies leave out their setup."
        if service.name in looked_up:
            yield f"Lookups before a connection to {service.name} are not counted; one that is lost takes seconds."


def _long_lived_overflows(model: Model) -> Iterator[str]:
    for service in model.services:
        clients = sum(
            getattr(source.arrivals, "users", 0)
            for source in model.sources
            if source.long_lived and service.name in (source.targets[0].service, *source.long_lived.upstreams)
        )
        if 0 < (slots := (service.accepting.max_connections or 0) * len(service.instances)) < clients:
            text = f"{service.name} holds {slots:,} of {clients:,} long-lived connections"
            yield f"{text}; retries of the rest are not counted."


def _services_over_tcp(model: Model) -> set[str]:
    """Return the services that have a client with TCP connections."""
    calls = [(call.service, call.policy) for service in model.services for call in calls_in(service.steps)]
    calls += [(to.service, source.policy) for source in model.sources for to in source.targets]
    return {service for service, policy in calls if isinstance(policy.transport, Tcp)}
