"""Collect the services of a platform that has no host names of its own: Procfiles, ECS and Terraform."""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from sim.importers.command_lines import expand_shell_variables
from sim.importers.input_limits import check_service_count
from sim.importers.known import Basis, Fact, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.builds.project_folders import ProjectFolders
from sim.importers.manifests.calls.calls import HostResolver, infer_links
from sim.importers.manifests.calls.code_links import code_links
from sim.importers.manifests.calls.store_addresses import StoreFinder, mark_managed
from sim.importers.manifests.calls.unused_addresses import unused_address_notes
from sim.importers.manifests.proxies.backends import backend_links
from sim.importers.manifests.roles.containers import Container, describe_container, describe_store
from sim.importers.manifests.syntax.documents import ManifestMap
from sim.importers.products import name_words

_PRIVATE_HOST = re.compile(
    r"(?P<host>\b[\w-]{1,63}\.(?:[\w-]{1,63}\.){0,3}(?:local|internal)\b|(?<=http://)[\w-]{1,63}(?![\w.-]))"
    r"(?::(?P<port>[0-9]+))?"
)
"""A name in Cloud Map (SERVICE.NAMESPACE) or a short one of Service Connect."""


class Workloads:
    """The parts of a deployment, with the containers of those that run a program."""

    def __init__(self) -> None:
        self.known, self.containers = SystemFacts(), dict[str, Container]()
        self.project = ProjectFolders(())

    def add_part(self, name: str, origin: str) -> SystemPart:
        """Add a part under a valid name that no other has. Raises: DsimError if there are too many."""
        stem = (
            re.sub(r"[^a-z0-9_]+", "-", unicodedata.normalize("NFKD", name.lower()).encode("ascii", "ignore").decode())
            .lstrip("-_0123456789")[:36]
            .rstrip("-_")
            or "service"
        )
        names = (f"{stem}-{number}" if number > 1 else stem for number in range(1, len(self.known.parts) + 2))
        part = SystemPart(next(name for name in names if name not in self.known.parts), origin, also=[name])
        self.known.parts[part.name] = part
        check_service_count(len(self.known.parts), "workloads", "give the files of one application")
        return part

    def add_container(self, name: str, container: Container, instances: Fact | None) -> SystemPart:
        part = self.add_part(name, (container.as_declared or container).where)
        part.keys["instances"] = instances or Fact(1, "assumed: the files do not give the number", Basis.ASSUMED)
        expand_shell_variables(container)
        describe_container(part, container)
        self.containers[part.name] = container
        return part

    def add_store(self, name: str, product: str, origin: str, instances: Fact | None = None) -> SystemPart:
        """Add a managed store. Without `instances`, its size is assumed."""
        part = self.add_part(name, origin)
        part.keys |= {"instances": instances} if instances else {}
        describe_store(part, product, "", origin)
        if not instances:
            mark_managed(part)
        return part

    def link(self, caller: SystemPart, callee: SystemPart, why: str, basis: Basis = Basis.GUESSED) -> None:
        self.known.links.append(ServiceLink(caller.name, callee.name, why, basis))

    def finish(self, description: str) -> SystemFacts:
        """Add the calls and stores that the containers' variables name, and return the facts."""
        parts, declared = self.known.parts, defaultdict[str, list[ServiceLink]](list)
        hosts = HostResolver(parts, self._host_names())
        stores = StoreFinder(parts, [(parts[name], [container], hosts) for name, container in self.containers.items()])
        for link in self.known.links:
            declared[link.caller].append(link)
        for name, container in self.containers.items():
            also = [*declared[name], *stores.store_links(parts[name], [container], hosts)]
            also += code_links(parts[name], container, hosts)
            links = infer_links(parts[name], container, hosts, also)
            links += backend_links(parts[name], container, hosts, self.known.notes, resolves_replicas=False)
            self.known.links += {link.callee: link for link in links}.values()
        clients = [(parts[name], container, hosts) for name, container in self.containers.items()]
        self.known.notes += stores._notes()
        self.known.notes += unused_address_notes(self.known, clients)
        self.known.read.append(description)
        self.known.notes += self.project.notes()
        return self.known

    def _host_names(self) -> dict[str, str]:
        """Return the part for each host name. Private names are registered outside the files, so they are guessed."""
        parts = self.known.parts
        names = {host: part.name for part in parts.values() for host in part.also} | {name: name for name in parts}
        servers = [(part, set(name_words(part.name))) for part in self.known.parts.values() if part.ports]
        for caller, container in self.containers.items():
            texts = [
                *(value or "" for value, _ in container.variables.values()),
                *(text for text, _ in container.files),
            ]
            for found in _PRIVATE_HOST.finditer(" ".join(texts)):
                label = found["host"].partition(".")[0]
                if name := names.get(label) or _similar_server(servers, caller, label, found["port"]):
                    names.setdefault(found["host"], name)
        return names


def _similar_server(
    servers: Iterable[tuple[SystemPart, set[str]]], caller: str, label: str, port: str | None
) -> str | None:
    """Return the only other server whose name has all words of a host, or one of them if it has the port."""
    words = set(name_words(label)) - {"service", "svc"}
    found = [
        part.name
        for part, own_words in servers
        if part.name != caller and (shared := words & own_words)
        if (port in part.ports if port else shared == words)
        if shared == words or not shared <= {"api", "app", "server"}
    ]
    return found[0] if len(found) == 1 else None


def positive_integer(mapping: Mapping[str, Any], key: str, where: str) -> Fact | None:
    """Return the value of a key if it is a whole number above 0."""
    text = str(mapping.get(key)).removesuffix(".0")
    return Fact(int(text), f"{where} {key}") if re.fullmatch(r"[1-9][0-9]{0,5}", text) else None


def present_keys(mapping: ManifestMap, keys: Iterable[str]) -> list[str]:
    """Return those of the keys that have a value, each with its location."""
    return [f"{key} at {mapping.where(key)}" for key in keys if mapping.get(key)]
