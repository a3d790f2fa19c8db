"""Guess the calls that go through a service registry, from the settings of Spring applications."""

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace

from sim.importers.command_lines import Variable
from sim.importers.known import ServiceLink, SystemPart
from sim.importers.manifests.roles.containers import Container
from sim.importers.products import name_suggests

Programs = Iterable[tuple[SystemPart, Container]]


def _setting(container: Container, pattern: str) -> Variable:
    settings = (*container.variables.items(), *container.file_settings.items())
    return next((value for name, value in settings if re.fullmatch(pattern, name)), Variable(None, ""))


def registered_names(programs: Programs) -> dict[str, str]:
    """Return the name of each service by its `spring.application.name`."""
    return {
        name.lower(): part.name
        for part, container in programs
        if part.role == "service" and (name := _setting(container, "SPRING_APPLICATION_NAME").value)
    }


def discovery_links(gateway: SystemPart, container: Container, programs: Programs) -> list[ServiceLink]:
    """Link a gateway with a discovery locator to the registered services, except user interfaces and consumers."""
    is_enabled, where = _setting(container, r"SPRING_CLOUD_GATEWAY_\w*DISCOVERY_LOCATOR_ENABLED")
    if "ENABLEZUULPROXY" in container.code.words and not _setting(container, r"ZUUL_(IGNORED_?SERV|ROUTES).*").value:
        is_enabled, where = "true", container.where
    if is_enabled != "true":
        return []
    return [
        ServiceLink(gateway.name, part.name, f"{where} its discovery locator")
        for part, other in programs
        if part.role == "service" and _setting(other, r"(?i)SPRING.APPLICATION.NAME|EUREKA.CLIENT.*").value
        if not any(name_suggests(part.name, key) for key in ("workers", "subscribers"))
        if not re.search(r"front|\bui\b", part.name)
    ]


def replica_links(programs: Programs, links: list[ServiceLink]) -> list[ServiceLink]:
    """Extend a gateway's route to one service to the others that register under the same name."""
    groups, gateways = defaultdict[tuple[str, str], list[str]](list), set[str]()
    for part, container in programs:
        gateways |= {part.name} if part.is_gateway else set()
        if part.role == "service" and (name := _setting(container, "SPRING_APPLICATION_NAME").value):
            groups[name, part.program].append(part.name)
    others, made = {names[-1]: names[:-1] for names in groups.values()}, {(link.caller, link.callee) for link in links}
    return [
        replace(link, callee=name)
        for link in links
        for name in others.get(link.callee, ())
        if link.caller in gateways and (link.caller, name) not in made
    ]
