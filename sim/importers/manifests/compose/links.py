"""Infer the calls between the services of a Compose file."""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from sim.importers.known import ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.calls.address_directories import doubt_shared_addresses
from sim.importers.manifests.calls.calls import (
    LINK_FOR_BROWSERS,
    NOT_A_CALL,
    HostResolver,
    infer_links,
    is_front_tier,
    links_to_own_stores,
)
from sim.importers.manifests.calls.code_links import (
    code_links,
)
from sim.importers.manifests.calls.discovery import discovery_links, registered_names, replica_links
from sim.importers.manifests.calls.registries import Program, add_service_registry
from sim.importers.manifests.calls.store_addresses import StoreFinder
from sim.importers.manifests.calls.store_replicas import merge_store_servers
from sim.importers.manifests.calls.unused_addresses import unused_address_notes
from sim.importers.manifests.proxies.backends import backend_links
from sim.importers.manifests.roles.containers import (
    Container,
)
from sim.importers.manifests.syntax.compose_files import ComposeFiles
from sim.importers.manifests.syntax.documents import ManifestMap
from sim.importers.products import name_words

_LOCAL_PORT = re.compile(r"\b(?:localhost|127\.0\.0\.1):([0-9]+)")
_BUILD_ONLY = re.compile(r"(?i)(https?|apt)_proxy|goproxy|registry|mirror|index_url|repo(sitory)?(_|$)")
"""The build arguments for downloading packages."""


@dataclass
class ComposeLinker:
    """Adds to `known` the links between its parts, and the stores outside the files that they use."""

    known: SystemFacts
    services: dict[str, ManifestMap]
    containers: dict[str, Container]
    files: ComposeFiles

    def add_links(self) -> None:
        parts = self.known.parts
        names = {name: name for name in self.services} | merge_store_servers(parts, self.containers)
        aliases = {host: part.name for part in parts.values() for host in part.also}
        programs = [(part, self.containers[name]) for name, part in parts.items()]
        hosts, declared = HostResolver(parts, registered_names(programs) | aliases | names), list(parts.values())
        stores = StoreFinder(parts, [(part, [self.containers[part.name]], hosts) for part in declared])
        labelled = {link.caller for link in self.known.links}
        for part in declared:
            container = self.containers[part.name]
            also = [
                *stores.store_links(part, [container], hosts),
                *code_links(part, container, hosts),
                *discovery_links(part, container, programs),
                *self._links_through_host(part),
                *self._links_on_host_network(part),
                *self._build_argument_links(part, hosts),
                *self._startup_links(part, names),
            ]
            guessed = infer_links(part, container, hosts, also)
            proxied = backend_links(part, container, hosts, self.known.notes, resolves_replicas=True)
            if part.role == "proxy" and (proxied or part.name in labelled):
                routes = {where for _, where in container.file_settings.values()}
                guessed = [link for link in guessed if not proxied and link.why.partition(" ")[0] in routes]
            self.known.links += {link.callee: link for link in (*guessed, *proxied)}.values()
        doubt_shared_addresses(parts, self.known.links)
        self.known.links += replica_links(programs, self.known.links)
        self.known.links += links_to_own_stores(parts, self.known.links)
        self.known.notes += stores._notes()
        self.known.notes += unused_address_notes(self.known, [(*program, hosts) for program in programs])
        add_service_registry(self.known, [Program(*program, hosts) for program in programs])

    def _links_through_host(self, part: SystemPart) -> Iterator[ServiceLink]:
        """Yield the links to services that are addressed by their published port on Docker's host."""
        container = self.containers[part.name]
        settings = [
            value
            for name, value in (container.file_settings | container.variables).items()
            if not NOT_A_CALL.search(name)
        ]
        for text, where in (*settings, *container.files):
            for port in re.findall(r"host\.docker\.internal:([0-9]+)", text or ""):
                for callee in self.known.parts.values():
                    if port in callee.ports:
                        yield ServiceLink(part.name, callee.name, f"{where} a published port")

    def _links_on_host_network(self, part: SystemPart) -> list[ServiceLink]:
        """Return the links to addresses on localhost, which is the host itself with `network_mode: host`."""
        container = self.containers[part.name]
        settings = [
            value
            for name, value in container.variables.items()
            if not NOT_A_CALL.search(name) and not LINK_FOR_BROWSERS.fullmatch(name)
        ]
        callees = {
            owners[0]: f"{where} a port on the host's network"
            for text, where in ((*settings, *container.files) if container.is_on_host_network else ())
            for port in _LOCAL_PORT.findall(re.sub(r"(?<!\S)#.*", "", text or ""))
            if len(owners := self._host_ports.get(port, [])) == 1
        }
        services = {name for name in callees if self.known.parts[name].role == "service"}
        is_directory = part.name in services and len(services) > 2 and not is_front_tier(part)
        return [
            ServiceLink(part.name, name, why, is_doubtful=is_directory and name in services)
            for name, why in callees.items()
        ]

    @cached_property
    def _host_ports(self) -> dict[str, list[str]]:
        """The services on each port of the host: published, or set by `PORT` or a variable named after the service."""
        owners = defaultdict[str, list[str]](list)
        for name in filter(self.known.parts.__contains__, self.containers):
            container, own_words = self.containers[name], {"http", "server", "service", "app", *name_words(name)}
            ports = {
                value or ""
                for key, (value, _) in container.variables.items()
                if container.is_on_host_network and set(name_words(key)) - own_words == {"port"}
            }
            for port in ports.union(self.known.parts[name].ports):
                owners[port].append(name)
        return owners

    def _build_argument_links(self, part: SystemPart, hosts: HostResolver) -> Iterator[ServiceLink]:
        """Yield a link for each service whose HTTP address is built into an application's image."""
        arguments = self.services[part.name].map("build", "args")
        names = [name for name in arguments if name not in self.containers[part.name].variables]
        for name in names if part.role == "service" else ():
            if not NOT_A_CALL.search(name) and not _BUILD_ONLY.search(name) and not LINK_FOR_BROWSERS.fullmatch(name):
                host = re.match(r"https?://(?:[^/]*@)?([\w.-]+)", self.files.text(arguments, name))
                if host and (callee := hosts.by_host(host[1])):
                    yield ServiceLink(part.name, callee, f"{arguments.where(name)} {name}")

    def _startup_links(self, part: SystemPart, names: dict[str, str]) -> Iterator[ServiceLink]:
        """Yield the links of `links`. `depends_on` is only the start order, so its links only prompt questions."""
        service = self.services[part.name]
        for name in (text.partition(":")[0] for text in service.texts("links")):
            if name in names and (not (linked := self.known.parts[names[name]]).consumer or linked.listens):
                yield ServiceLink(part.name, names[name], f"{service.where('links')} links")
        for callee in (self.known.parts[names[name]] for name in service.map("depends_on") if name in names):
            is_store = callee.role in ("database", "broker") or callee.is_pooler
            if not callee.consumer and not (is_store and part.role == "proxy" and not part.is_pooler):
                why = f"{service.where('depends_on')} depends_on"
                yield ServiceLink(part.name, callee.name, why, is_doubtful=True)
