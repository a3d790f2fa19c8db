"""Find the services through which long-lived connections pass: any proxies, and then the backend."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sim.core.words import listed
from sim.kernel.state.client_tables import MAX_HOPS
from sim.model import Service, Source
from sim.model.forms.base import unknown
from sim.model.steps.call import Call
from sim.model.steps.process import declared_calls_in
from sim.model.steps.step import EndpointName
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm

Route = tuple[str, ...]


def with_upstreams(form: ScenarioForm, services: Sequence[Service], source: Source, findings: Findings) -> Source:
    """Return a traffic class with the route of its long-lived connections, if it has any."""
    settings = form.traffic[source.name].long_lived
    if settings is None or source.long_lived is None or not source.targets:
        return source
    holders = {service.name: service for service in services if not _is_function(form, service.name)}
    by_target = [set(_routes_from([(target.service, target.endpoint)], holders)) for target in source.targets]
    routes, first = set.intersection(*by_target), source.targets[0].service
    found = sorted(route for route in routes if route[-1] == settings.backend)
    if settings.backend is None:
        found = [_default_route((first,), routes, holders)]
    elif len(found) != 1:
        if found:
            text = f"must be reached on one route, but there are {listed([' → '.join(route) for route in found])}"
        elif settings.backend in holders:
            text = f"got {settings.backend}; must be a service that each endpoint in `to` reaches in at most "
            text += f"{MAX_HOPS - 1} calls: {', '.join(sorted({first, *(route[-1] for route in routes)}))}"
        elif settings.backend in form.services:
            text = f"got {settings.backend}, but a function holds no connections; name the service that calls it"
        else:
            text = unknown("service", settings.backend, holders)
        findings.add(form, ("traffic", source.name, "long_lived", "backend"), text, ("services",))
        return source
    long_lived = source.long_lived._replace(upstreams=found[0][1:])
    return replace(source, long_lived=long_lived, names_backend=settings.backend is not None)


def _is_function(form: ScenarioForm, service: str) -> bool:
    scaler = form.services[service].autoscale
    return scaler is not None and scaler.name == "lambda"


def _routes_from(
    called: Iterable[EndpointName], services: Mapping[str, Service], before: Route = ()
) -> Iterator[Route]:
    """Yield each sequence of different services that calls to these endpoints can pass through."""
    for name, endpoint in called:
        yield (route := (*before, name))
        if name in services and len(route) < MAX_HOPS:
            calls = declared_calls_in(
                step for one in services[name].endpoints if one.name == endpoint for step in one.steps
            )
            callees = {call.callee for call in calls if call.service in services and call.service not in route}
            yield from _routes_from(callees, services, route)


def _default_route(route: Route, routes: Collection[Route], services: Mapping[str, Service]) -> Route:
    """Extend a route for as long as its last service does nothing but call one other service."""
    steps = [step for one in services[route[-1]].endpoints for step in one.steps] if route[-1] in services else []
    callees = {step.service if isinstance(step, Call) and not step.optional else "" for step in steps}
    longer = (*route, *callees)
    return _default_route(longer, routes, services) if len(callees) == 1 and longer in routes else route
