"""Decide which registries a scenario runs, and which of them lists each service."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from sim.core.recent import RecentValues
from sim.model import HealthCheck
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import DEFAULT_ZONE
from sim.scenario.sections.services import ServiceForm
from sim.scenario.sections.traffic import TrafficForm
from sim.scenario.variants.shards import group_of
from sim.systems.base import System
from sim.systems.registries.dns import Dns

STATIC = "static"
CHECKED = HealthCheck.made("route53@2024", {}, system="route53@2024")
DEFAULT_ENTRY_DNS = Dns.made("go-1.22", {"health": CHECKED}, version="go-1.22")
"""The DNS through which users find their service if no registry is declared for it."""
CALL_KEYS = ("call", "calls", "scatter", "broadcast", "to", "origin")
"""The keys of a service whose values, or whose own keys, name its callees."""
_RECENT_ENTRIES = RecentValues[set[str]](16)
"""One resolution asks a dozen times for the entry services, which takes a walk through the whole file."""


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
    entries = regional_entry_services(form) | _other_entry_services(form)
    in_default_dns = _entries_in_default_dns(form)
    if form.registry is not None:
        found.append(DeclaredRegistry(form.registry.kind, form.registry, {("registry",): form.given.get("registry")}))
    for name, service in form.services.items():
        written = service.given.get("registry")
        if service.registry == STATIC or name in in_default_dns or is_unlisted_provider(service):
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


def is_unlisted_provider(service: ServiceForm) -> bool:
    """Return whether a service is a declared provider, and so is no member of the scenario's registry."""
    return bool(service.provider) and service.registry is None


def public_entries(form: ScenarioForm) -> set[str]:
    """Return the services that outside callers in no region find through the default DNS."""
    others = _other_entry_services(form)
    return others and others & _entries_in_default_dns(form)


def _entries_in_default_dns(form: ScenarioForm) -> set[str]:
    return _RECENT_ENTRIES.get(form, "default DNS", lambda: _find_entries_in_default_dns(form))


def _find_entries_in_default_dns(form: ScenarioForm) -> set[str]:
    """Return the services that users and providers find through DNS, although the scenario does not say so.

    These callers are outside the system, and so are no clients of a registry such as etcd. Such a registry lists an
    entry only if it is called from inside too, or if nothing in it is, so that it can only be meant for the users.
    """
    regional = {name for name in regional_entry_services(form) if form.services[name].registry is None}
    if form.registry is None:
        return regional
    others = {name for name in _other_entry_services(form) if form.services[name].registry is None}
    if not form.registry._has_only_inside_clients or not (regional or others):
        return set()
    providers = {name for name, service in form.services.items() if service.provider}
    called = _called_by(form, (service for service in form.services.values() if not service.provider))
    called |= _called_by_traffic(form, from_outside=False) - regional
    is_used_inside = any(form.services[name].registry is None for name in called - providers)
    return (regional & providers) | ((regional | others) - called - providers if is_used_inside else set())


def _other_entry_services(form: ScenarioForm) -> set[str]:
    """Return the services that providers and users in no region call, if the registry is only for inside callers."""
    if form.registry is None or not form.registry._has_only_inside_clients:
        return set()
    providers = (service for service in form.services.values() if service.provider)
    return _called_by_traffic(form, from_outside=True) | _called_by(form, providers)


def _called_by(form: ScenarioForm, callers: Iterable[ServiceForm]) -> set[str]:
    return _services_named(form, {name for caller in callers for name in _callee_names(caller.given)})


def _called_by_traffic(form: ScenarioForm, *, from_outside: bool) -> set[str]:
    """Return the services that traffic in no region calls from outside the system, or else from inside.

    Traffic is inside if it is placed beside a service, unless it calls a proxy.
    """
    zones = _zones_with_services(form)
    from_beside, from_afar = set[str](), set[str]()
    for source in form.traffic.values():
        if source.from_ is None or not source.from_.region:
            is_beside = _is_beside_a_service(form.traffic.get(source.over or "", source), zones)
            (from_beside if is_beside else from_afar).update(reference.partition(".")[0] for reference in source.to)
    beside = _services_named(form, from_beside)
    proxies = {name for name in beside if form.services[name].forwards_sizes}
    return proxies | _services_named(form, from_afar) if from_outside else beside - proxies


def _is_beside_a_service(source: TrafficForm, zones: Collection[str]) -> bool:
    return source.from_ is not None and (source.from_.vertex is not None or source.from_.zone in zones)


def _zones_with_services(form: ScenarioForm) -> set[str]:
    zones = set[str]()
    for service in form.services.values():
        if service.nodes:
            zones.update(zone for pool in service.nodes if pool in form.nodes for zone in form.nodes[pool].zones)
        elif service.counts_by_region:
            zones.update(zone for region in service.counts_by_region for zone in form.network.regions.get(region, ()))
        else:
            zones.add(service.zone or DEFAULT_ZONE)
    return zones


def _services_named(form: ScenarioForm, names: Collection[str]) -> set[str]:
    """Return the services that have one of the names, or that are shards of a service that has."""
    return {name for name in form.services if name in names or group_of(form.given, name) in names}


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
        or (group_of(form.given, name) in origins and (service.nodes or service.spans_regions))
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
