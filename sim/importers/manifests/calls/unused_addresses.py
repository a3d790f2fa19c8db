"""Report the addresses in the files that became no call. Values may be secret, so only variables and lines are
named."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Set

from sim.core.words import listed, truncate_names
from sim.importers.command_lines import Variable
from sim.importers.known import SystemFacts, SystemPart
from sim.importers.manifests.calls.calls import (
    LINK_FOR_BROWSERS,
    NOT_A_CALL,
    NOT_A_ROUTE,
    HostResolver,
    address_stem,
    parts_named_in,
)
from sim.importers.manifests.calls.dependencies import database_drivers
from sim.importers.manifests.calls.store_addresses import (
    ANY_BROKER,
    ANY_DATABASE,
    EMBEDDED,
    LOOPBACK,
    address_product,
    can_hold_jobs,
    is_general_database,
    overridden_products,
    store_addresses,
)
from sim.importers.manifests.roles.address_origins import AddressOrigin
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import STUB, setting_name

_NOT_A_CALLEE = re.compile(r"|APP|BASE|HTTP|GRPC|SERVER|(.*_)?(BIND|LISTEN|SELF|MAX)(_.*)?")
_NOT_A_DESTINATION = re.compile(r"(?i)(\w+://)?(0\.0\.0\.0|\[::\]|[+*])|:|([0-9]+|true|false)$")
_NETWORK_ADDRESS = re.compile(
    r"(?P<scheme>(?:https?|wss?|grpcs?|lb)://(?:[^/\s]*@)?)?(?P<host>\w[\w.-]*)(?P<port>:[0-9]+)?(?:[/?]|$)"
)
_PRIVATE_HOST = re.compile(r"(?!(https?|tcp)$)[a-z][\w-]+|.*\.(svc|local|internal|consul)|(10|172|192)(\.[0-9]+){3}")
_DEPENDENCY = re.compile(r"._(SERVICE|SVC|API|GRPC)(_BASE)?$")
_API = re.compile(r"[/.@-]api[/.-]|/v[0-9]+(/|$)")


def unused_address_notes(
    known: SystemFacts, clients: Iterable[tuple[SystemPart, Container, HostResolver]], reported: Set[str] = frozenset()
) -> list[str]:
    """Return notes on the addresses and drivers that led to neither a call nor a question.

    `reported` has those that another note covers, as `CART_URL of web`.
    """
    callees = defaultdict[str, list[SystemPart]](list)
    for link in known.links:
        callees[link.caller].append(known.parts[link.callee])
    unused, in_projects, drivers = dict[str, str](), dict[str, str](), list[str]()
    called = {link.callee for link in known.links}
    # The call graph gives a store without callers to the only application, or asks about it.
    uncalled = _products([part for name, part in known.parts.items() if name not in called])
    products = _products(list(known.parts.values()))
    dropped = list[str]()
    for part, container, hosts in clients:
        dropped += [f"{name} of {part.name}" for name in sorted(container.dropped_variables)]
        if part.role == "service" and not part.background:
            for name in _unused_variables(container, hosts, callees[part.name]):
                if (label := f"{name} of {part.name}") not in reported:
                    unused.setdefault(name, label)
            for where in _unused_project_addresses(part, container, hosts, callees[part.name]):
                in_projects.setdefault(where, where if part.name in where else f"{where} of {part.name}")
            stores = _unused_drivers(container, _products(callees[part.name]) | uncalled, products)
            drivers += [f"{part.name} → {store}" for store in stores if not part.is_gateway]
    notes = {
        "These addresses match no service in the files": [*unused.values(), *in_projects.values()],
        "These services have a database driver but no known address for it": drivers,
        "These shared addresses were left out because the service's code does not name them": dropped,
    }
    return [
        f"{text}, so calls may be missing: {listed(truncate_names(names, 6))}."
        for text, names in notes.items()
        if names
    ]


def _unused_drivers(container: Container, reachable: Set[str], existing: Set[str]) -> list[str]:
    """Return the databases that a service has a driver for, if it calls none. Drivers for caches and brokers are too
    often left over, as are those for another engine than the system's."""
    drivers = {} if ANY_DATABASE in reachable else database_drivers(container.drivers or {})
    return [product for product in drivers if product in existing or ANY_DATABASE not in existing]


def _unused_project_addresses(
    part: SystemPart, container: Container, hosts: HostResolver, callees: list[SystemPart]
) -> Iterator[str]:
    """Yield the first location of each address in a service's configuration and code that matches no part."""
    products = _products(callees) | overridden_products(container)
    called, reported = {part.name, *(callee.name for callee in callees)}, set[str]()
    for name, value, where in _project_settings(container):
        if NOT_A_CALL.search(name) or NOT_A_ROUTE.search(name) or "OTLP" in name or LINK_FOR_BROWSERS.fullmatch(name):
            continue
        if (
            any(parts_named_in(value, hosts, is_address=True))
            or hosts.by_variable(address_stem(name) or name) in called
        ):
            continue
        setting = Container("", "", "", {name or "URL": Variable(value or None, where)})
        if store := next(store_addresses(setting), None):
            target = "" if store.product in products else store.product
        else:
            target = _service_target(name, value)
        if target and target not in reported and hosts.by_variable(target) not in called:
            reported.add(target)
            yield where


def _project_settings(container: Container) -> Iterator[tuple[str, str, str]]:
    """Yield the name, value and location of the settings and addresses in code that nothing overrides."""
    for name, (value, where) in container.file_settings.items():
        if container.origin_of(where) is not AddressOrigin.TEMPLATE or name in container.code.words:
            yield name, value or "", where
    ignored = {*container.variables, *container.dropped_variables, *container.file_settings}
    for address in container.code.addresses:
        if (name := setting_name(address)) not in ignored and not address.value.startswith(STUB):
            yield name, address.value, address.where


def _service_target(name: str, value: str) -> str:
    """Return the host, or else the name, of an address that looks like a dependency; "" for any other text.

    Code has many URLs that it never calls, so a public host counts only if it looks like an API.
    """
    stem, address = address_stem(name), _NETWORK_ADDRESS.match(value)
    is_dependency = bool(stem and _DEPENDENCY.search(stem))
    if not address or address["host"] in LOOPBACK:
        return (stem or "") if is_dependency and (address or not value) else ""
    host = address["host"].lower()
    if is_dependency or (address["scheme"] and _API.search(value)):
        return host
    return (
        host if _PRIVATE_HOST.fullmatch(host) and (address["scheme"] or (stem is not None and address["port"])) else ""
    )


def _unused_variables(container: Container, hosts: HostResolver, callees: list[SystemPart]) -> Iterator[str]:
    """Yield the variables whose address matches no part, those of stores first."""
    variables = {name: Variable(value or None, where) for name, (value, where) in container.template_variables.items()}
    variables |= container.variables
    stores = {found.variable: found.product for found in store_addresses(Container("", "", "", variables))}
    products, called = _products(callees), {callee.name for callee in callees}
    for name in sorted(variables, key=lambda name: name not in stores):
        value, stem = variables[name].value, address_stem(name)
        if value == "" or EMBEDDED.search(value or "") or any(parts_named_in(value or "", hosts, is_address=True)):
            continue
        if stores.get(name) in products or (stem and hosts.by_variable(stem) in called):
            continue
        is_setting = stem is None or _NOT_A_CALLEE.fullmatch(stem) or LINK_FOR_BROWSERS.fullmatch(name)
        if name in stores or not (is_setting or _NOT_A_DESTINATION.match(value or "")):
            yield name


def _products(callees: list[SystemPart]) -> set[str]:
    """Return the products of the store addresses that calls to these parts explain."""
    products = set(map(address_product, callees))
    if any(is_general_database(callee) or callee.is_pooler for callee in callees):
        products.add(ANY_DATABASE)
    if any(callee.role == "broker" or can_hold_jobs(callee) for callee in callees):
        products.add(ANY_BROKER)
    return products
