"""Read the backends of a proxy with the reader for its product."""

from sim.importers.known import Basis, Fact, ServiceLink, SystemPart
from sim.importers.manifests.calls.calls import HostResolver
from sim.importers.manifests.proxies.haproxy import haproxy_links
from sim.importers.manifests.proxies.nginx import nginx_links
from sim.importers.manifests.roles.containers import Container, runs_nginx


def backend_links(
    part: SystemPart, container: Container, hosts: HostResolver, notes: list[str], *, resolves_replicas: bool
) -> list[ServiceLink]:
    """Return the links that a container's files configure. A configuration without a reader is named in `notes`."""
    if part.product == "haproxy":
        return haproxy_links(part, container, hosts, notes)
    links = nginx_links(part, container, hosts, notes, resolves_replicas=resolves_replicas)
    if runs_nginx(part) and not resolves_replicas:
        part.calling["retry"] = Fact("none", "nginx sees one address for each service", Basis.GUESSED)
    places = [where for _, where in (*container.files, *container.file_settings.values())]
    if part.role == "proxy" and places and not links and not runs_nginx(part):
        notes.append(
            f"Not read: the pools, balancing, health checks, timeouts and retries of {part.name} ({places[0]}). "
            "Only its addresses were used."
        )
    return links
