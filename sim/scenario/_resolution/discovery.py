"""Decide which registries a scenario runs, and which of them lists each service."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from sim.model import HealthCheck
from sim.scenario._sections.document import ScenarioForm
from sim.scenario._variants.shards import group_of
from sim.systems.base import System
from sim.systems.registries.dns import Dns

STATIC = "static"
CHECKED = HealthCheck.made("route53@2024", {}, system="route53@2024")
DEFAULT_ENTRY_DNS = Dns.made("go-1.22", {"health": CHECKED}, version="go-1.22")
"""The DNS through which clients in regions find their service if no registry is declared for it."""
CALL_KEYS = ("call", "calls", "scatter", "broadcast", "to")
"""The keys of a service whose values, or whose own keys, name its callees."""


@dataclass(slots=True)
class DeclaredRegistry:
    """One deployment of a registry, and the services that choose it."""

    name: str
    settings: System
    written: dict[tuple[str, ...], Any] = field(default_factory=dict)
    """The values in the file that give its settings, by key path. The default DNS has none."""
    services: list[str] = field(default_factory=list)

    @property
    def at(self) -> tuple[str, ...]:
        """The key path for messages about this registry. No other registry has the same."""
        return next(iter(self.written), None) or ("services", self.services[0])


def declared_registries(form: ScenarioForm) -> list[DeclaredRegistry]:
    """Return the scenario's registry, then those of single services. Services with equal settings share one."""
    found: list[DeclaredRegistry] = []
    entries = regional_entry_services(form)
    in_default_dns = _entries_in_default_dns(form, entries)
    if form.registry is not None:
        found.append(DeclaredRegistry(form.registry.kind, form.registry, {("registry",): form.given.get("registry")}))
    for name, service in form.services.items():
        written = service.given.get("registry")
        if service.registry == STATIC or name in in_default_dns:
            continue
        if form.registry is not None and (service.registry is None or written == form.registry.kind):
            found[0].services.append(name)
        elif isinstance(service.registry, System):
            settings = _with_failover(service.registry, written) if name in entries else service.registry
            _join(found, form, name, settings).written["services", name, "registry"] = written
    for name in form.services:
        if name in in_default_dns:
            _join(found, form, name, DEFAULT_ENTRY_DNS)
    return found


def _entries_in_default_dns(form: ScenarioForm, entries: set[str]) -> set[str]:
    """Return the services that regional users find through DNS, although the scenario does not say so.

    These users are outside the system, and so are no clients of a registry such as etcd. Such a registry lists an
    entry only if services call that too, or if they call nothing in it, so that it can only be meant for the users.
    """
    undeclared = {name for name in entries if form.services[name].registry is None}
    if form.registry is None or not undeclared:
        return undeclared
    if not form.registry._has_only_inside_clients:
        return set()
    callees = {name for service in form.services.values() for name in _callee_names(service.given)}
    called = {name for name in form.services if not callees.isdisjoint([name, group_of(form.given, name)])}
    is_used_inside = any(form.services[name].registry is None for name in called)
    return undeclared - called if is_used_inside else set()


def _callee_names(written: object, key: str = "") -> Iterator[str]:
    """Yield the names of the services and stores that are called in a written value, which stands under `key`."""
    if isinstance(written, Mapping):
        for own_key, value in written.items():
            yield from _callee_names(own_key, key)
            yield from _callee_names(value, str(own_key))
    elif isinstance(written, list | tuple):
        for value in written:
            yield from _callee_names(value, key)
    elif isinstance(written, str) and key in CALL_KEYS:
        yield written.partition(".")[0]


def registry_kinds(form: ScenarioForm) -> dict[str, str]:
    """Return the kind of registry of each service that has one."""
    return {name: one.settings.kind for one in declared_registries(form) for name in one.services}


def regional_entry_services(form: ScenarioForm) -> set[str]:
    """Return the services that clients in regions call, and the origins of the edge that may run in several regions."""
    sources = [source for source in form.traffic.values() if source.from_ is not None and source.from_.region]
    called = {reference.partition(".")[0] for source in sources for reference in source.to}
    origins = {one.origin.partition(".")[0] for one in form.services.values() if sources and one.edge and one.origin}
    called |= {
        name
        for name, service in form.services.items()
        if group_of(form.given, name) in called
        or (group_of(form.given, name) in origins and (service.nodes or service._spans_regions))
    }
    return called & form.services.keys()


def _with_failover(settings: System, written: Any) -> System:
    """Give the DNS of an entry service the health checks that it would have without the key, unless it names some."""
    keys = next(iter(written.values())) if isinstance(written, Mapping) else None
    if isinstance(settings, Dns) and settings.health is None and "health" not in (keys or ()):
        return replace(settings, health=CHECKED)
    return settings


def _join(found: list[DeclaredRegistry], form: ScenarioForm, service: str, settings: System) -> DeclaredRegistry:
    """Add a service to the registry with these settings, which is appended to `found` if it is new."""
    registry = next((one for one in found if one.settings == settings), None)
    if registry is None:
        is_taken = settings.kind in {*form.services, *form.stores, *(one.name for one in found)}
        registry = DeclaredRegistry(f"{service}-{settings.kind}" if is_taken else settings.kind, settings)
        found.append(registry)
    registry.services.append(service)
    return registry
