"""Turn the addresses in source code into calls, and decide which services use the variables that they share."""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable

from sim.importers.command_lines import Variable
from sim.importers.known import ServiceLink, SystemPart
from sim.importers.manifests.calls.calls import (
    NOT_A_CALL,
    NOT_A_ROUTE,
    HostResolver,
    address_stem,
    local_port_owner,
    parts_named_in,
)
from sim.importers.manifests.calls.store_addresses import store_addresses
from sim.importers.manifests.roles.application_files import resolve_placeholders
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import INJECTED, STUB, CodeAddress, setting_name
from sim.importers.manifests.syntax.config_syntax import normalized
from sim.importers.products import name_suggests, name_words

_DEVELOPMENT_PROXY = re.compile(r"\b(vite\.config|vue\.config|setupProxy)\.")
_READ_BY_FRAMEWORKS = re.compile(r"^(SPRING|QUARKUS|MICRONAUT|CELERY|PGHOST)|__|[.a-z]")


def is_read_by_name(variable: str) -> bool:
    """Return whether a variable holds an address that code must name to use it, because no framework reads it."""
    return bool(address_stem(variable)) and not _READ_BY_FRAMEWORKS.search(variable)


def mark_unique_variables(containers: Collection[Container]) -> None:
    """Set the `unique_variables` of each container."""
    counts = Counter((name, value) for container in containers for name, (value, _) in container.variables.items())
    for container in containers:
        container.unique_variables = {
            name for name, (value, _) in container.variables.items() if counts[name, value] == 1
        }


def drop_unread_variables(containers: Iterable[Container]) -> None:
    """Remove a shared address from the services whose code does not name it, if the code of another one does."""
    sharing = defaultdict[tuple[str, str], list[Container]](list)
    for container in containers:
        for name, (_, where) in container.variables.items() if container.code.is_complete else ():
            if is_read_by_name(name):
                sharing[name, where].append(container)
    read = {key for key, group in sharing.items() if len(group) > 1 and any(key[0] in one.code.words for one in group)}
    files = {where.rpartition(":")[0] for _, where in read}
    for (name, where), group in sharing.items():
        # Where code reads a shared file by name, a service's URL in it that no code names is unused.
        is_unused = (
            len(group) > 1
            and where.rpartition(":")[0] in files
            and (group[0].variables[name].value or "").startswith("http")
        )
        for container in group if (name, where) in read or is_unused else ():
            if name not in container.code.words:
                del container.variables[name]
                container.dropped_variables.add(name)


def add_required_stores(container: Container) -> None:
    """Assume that a missing file of variables sets the store addresses that the code reads without a default."""
    if any(store_addresses(container)):
        return
    required = {
        address.variable: Variable(None, address.where)
        for address in container.code.addresses
        if address.variable and not address.value
    }
    for store in store_addresses(Container("", "", "", required)):
        container.variables.setdefault(store.variable, required[store.variable])


def code_links(part: SystemPart, container: Container, hosts: HostResolver) -> list[ServiceLink]:
    """Return a link for each address in a service's code.

    A file with the service's own address among several others is a directory. Only entries that other files use count.
    """
    by_file = defaultdict[str, list[tuple[CodeAddress, str]]](list)
    for address in container.code.addresses if part.role == "service" else ():
        by_file[address.where.rpartition(":")[0]] += [
            (address, name) for name in _callees(address, part, container, hosts)
        ]
    links = []
    for found in by_file.values():
        services = {callee for _, callee in found if hosts.parts[callee].role == "service"}
        is_directory = part.name in services and len(services) > 2 and not part.is_gateway
        links += [
            ServiceLink(part.name, callee, f"{address.where} its code", is_in_code=True)
            for address, callee in found
            if not (is_directory and callee in services) or container.code.words[address.identifier.upper()] > 1
        ]
    return links


def _callees(address: CodeAddress, part: SystemPart, container: Container, hosts: HostResolver) -> list[str]:
    """Resolve an address. A variable overrides its default; without a host, the name tells the callee."""
    if address.value.startswith(STUB):
        return _stub_callees(address.value.removeprefix(STUB), part, hosts)
    if _DEVELOPMENT_PROXY.search(address.where) and not _runs_development_proxy(container):
        return []
    name = setting_name(address)
    is_proxy_target = address.identifier == "target" and name.startswith(("VITE_", "VUE_APP_", "REACT_APP_"))
    if (NOT_A_CALL.search(name) and not is_proxy_target) or (NOT_A_ROUTE.search(name) and not part.is_gateway):
        return []
    given = container.variables.get(name) or container.file_settings.get(name)
    if address.identifier == INJECTED and not (given := _spring_setting(container, name)):
        return []
    value, stem = (given and given.value) or address.value, address_stem(name)
    if value.startswith("lb://"):
        value = resolve_placeholders(value, container.file_settings | container.variables)
    callees = list(parts_named_in(value, hosts, is_address=stem is not None))
    is_local = bool(re.search(r"\b(localhost|127\.0\.0\.1)\b", value))
    if not callees and ((stem and not value) or is_local):
        named = hosts.by_variable(stem or name)
        is_specific = part.is_gateway or "SERVICE" in name or bool(re.search(r"front|\bui\b", part.name))
        full_name = re.sub(r"_(TCP|GRPC|HTTP)$", "", stem or "").lower().replace("_", "-")
        is_specific |= bool(address.variable and "-" in full_name and named == full_name)
        callees = [named] if named and is_specific and hosts.parts[named].role == "service" else []
    if not callees and part.is_gateway:
        callees = local_port_owner(value, hosts)
    return [
        callee
        for callee in callees
        if part.is_gateway or "service" in callee or not name_suggests(callee, "user_interfaces")
    ]


def _spring_setting(container: Container, name: str) -> Variable | None:
    """Return a variable or setting in any spelling: `baseUrl`, `base-url` or `BASE_URL`."""
    settings = (*container.variables.items(), *container.file_settings.items())
    return next((value for other, value in settings if normalized(other) == normalized(name)), None)


def _runs_development_proxy(container: Container) -> bool:
    serves_files = re.search(r"(?<!run )(?<!service )\b(serve|http-server) ", container.command)
    return not serves_files and "PROXY" in container.code.words


def _stub_callees(name: str, part: SystemPart, hosts: HostResolver) -> list[str]:
    """Return the service that an RPC client is named after. NestJS's tokens may instead stand for a broker's queue."""
    if name.isupper() and any(other.role == "broker" for other in hosts.parts.values()):
        return []
    stem = "_".join(name_words(name)).upper()
    named = hosts.by_variable(stem) or hosts.by_variable(part.name.partition("-")[0] + name)
    return [named] if named and hosts.parts[named].role == "service" else []
