"""Check the traffic classes that have tenants or long-lived connections."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sim.core.traffic import Closed
from sim.core.traffic.keys import UniformKeys
from sim.core.units import format_duration
from sim.kernel.state.client_tables import MAX_TENANTS
from sim.model import Service, Source
from sim.model.forms.base import unknown
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm


def check_clients(
    form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> None:
    held, tenants = {source.name: source for source in sources if source.long_lived}, 0
    for source in sources:
        for key, text in _errors(source, held):
            findings.add(form, ("traffic", source.name, key), text)
        if source.has_tenants and source.keys and (tenants := tenants + source.keys.keys) > MAX_TENANTS:
            text = f"got {tenants:,} tenants up to here; must be at most {MAX_TENANTS:,} in a scenario"
            findings.add(form, ("traffic", source.name, "tenants"), text)
        if source.long_lived and (close_s := source.long_lived.close_over_s):
            route = *_services_of(source), *source.long_lived.upstreams
            for service in (service for name in reversed(route) for service in services if service.name == name):
                text = f"{service.name} exits at once when it stops; give it drain: {format_duration(close_s)}"
                at = "traffic", source.name, "long_lived", "close_over"
                findings.record_setting_effect(form, at, service.drain_s > 0.0, text)


def with_connection_keys(sources: Sequence[Source]) -> tuple[Source, ...]:
    """Return the sources, in which `key: connection` has become one key for each client of `over`."""
    users = {source.name: source.arrivals.users for source in sources if isinstance(source.arrivals, Closed)}
    return tuple(
        replace(source, keys=UniformKeys(users[source.over]))
        if source.is_keyed_by_connection and source.over in users
        else source
        for source in sources
    )


def _services_of(source: Source) -> set[str]:
    return {target.service for target in source.targets}


def _errors(source: Source, held: Mapping[str, Source]) -> Iterator[tuple[str, str]]:
    if source.long_lived and not isinstance(source.arrivals, Closed):
        example = "arrivals: {closed: {users: 10000, think: exponential(1h)}}"
        yield "long_lived", f"needs a number of clients, and the lifetime of a connection as `think`; write {example}"
    if source.long_lived and len(_services_of(source)) > 1:
        yield "to", "long-lived connections must lead to one service; give each service its own traffic class"
    if source.is_keyed_by_connection and not source.over:
        yield "key", "got connection, but these requests use no long-lived connection; add over: with such a class"
    elif (
        source.is_keyed_by_connection
        and (carrier := held.get(source.over or ""))
        and (source.regions or carrier.regions)
    ):
        yield "key", "got connection, which clients in several regions cannot use; give each region its own classes"
    if source.over and source.long_lived:
        yield "over", "a traffic class either opens connections or uses them; remove over or long_lived"
    elif source.over and source.over not in held:
        yield "over", unknown("long-lived traffic class", source.over, held, "give that class long_lived: {}")
    elif source.over and source.targets and _services_of(source) != _services_of(held[source.over]):
        yield "to", f"must be endpoints of the service that {source.over} connects to"
