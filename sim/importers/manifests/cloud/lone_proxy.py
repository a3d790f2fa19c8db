"""Read a proxy's configuration without a manifest. Each server that it lists is an instance of its pool's service."""

import re
from collections.abc import Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.importers.known import Fact, SystemFacts
from sim.importers.manifests.calls.calls import HostResolver
from sim.importers.manifests.cloud.workloads import Workloads
from sim.importers.manifests.proxies.backends import backend_links
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.syntax.documents import file_label, read_manifest_text

_HOST_NAME = re.compile(r"(?!localhost\b|unix:|host\.docker\.internal\b)([A-Za-z][\w-]*)[\w.-]*(:[0-9]+)?")
"""Matches an address whose first label can name a service, unlike an IP address or a socket."""


class _ListedServers(HostResolver):
    """Adds a part for each address that the configuration lists."""

    def __init__(self, workloads: Workloads) -> None:
        super().__init__(workloads.known.parts, {})
        self._workloads, self._by_address = workloads, dict[str, str]()

    def add_server(self, address: str, pool: str, where: str) -> str | None:
        if not address or "$" in address:  # the address is computed for each request
            return None
        if address not in self._by_address:
            host = _HOST_NAME.fullmatch(address)
            part = self._workloads.add_part(host[1] if host else pool or "backend", where)
            part.also, part.listens = [], True
            self._by_address[address] = part.name
        return self._by_address[address]


def read_lone_proxy(product: str, files: Sequence[Path]) -> SystemFacts:
    """Return a proxy and the services behind it. `product` is `nginx` or `haproxy`. Raises: DsimError."""
    workloads, label = Workloads(), file_label(files[0])
    container = Container(product, "", label, files=[(read_manifest_text(file), file_label(file)) for file in files])
    container.file_targets = {file_label(file): file.resolve().as_posix() for file in files}
    proxy = workloads.add_container("proxy", container, Fact(1, label))
    proxy.is_entry, proxy.listens, proxy.entry_evidence = True, True, label
    known = workloads.known
    known.links += backend_links(proxy, container, _ListedServers(workloads), known.notes, resolves_replicas=True)
    if not known.links:
        advice = "give the files that it includes too, or the Compose file with its services"
        raise DsimError(" ".join([f"{files[0]}: passes requests to no server; {advice}.", *known.notes]))
    known.read.append(f"a configuration of {product}")
    return known
