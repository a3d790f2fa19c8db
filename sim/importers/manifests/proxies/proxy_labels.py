"""Read the routes that proxies discover from the labels or variables of containers: Traefik, Caddy and nginx-proxy.

Source: Traefik 3.7.9, `pkg/provider/docker/config.go` and `pdocker.go`.
"""

import re
from collections.abc import Mapping

from sim.importers.known import Basis, ServiceLink, SystemFacts
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.syntax.compose_files import ComposeFiles
from sim.importers.manifests.syntax.documents import ManifestMap

_ROUTE_NAME = re.compile(r"traefik\.http\.(?:routers|services)\.([\w-]+)\.")
"""Matches the name under which Traefik's logs and metrics show a service."""
_UNREAD_LABEL = re.compile(
    r"traefik\.http\.(?:middlewares\.[^.]+|services\.[^.]+\.loadbalancer)\."
    r"(retry|ratelimit|inflightreq|circuitbreaker|buffering|forwardauth|sticky|healthcheck|strategy|serverstransport)\b"
)


def add_label_routes(
    known: SystemFacts, services: Mapping[str, ManifestMap], containers: Mapping[str, Container], files: ComposeFiles
) -> list[str]:
    """Link each proxy to the services that ask for a route. If the files have no such proxy, it runs elsewhere, and
    those services are entry points.

    Returns: the labels that affect calls but are not read, each with its location.
    """
    proxies = {part.product: part for part in known.parts.values() if part.role == "proxy"}
    is_port_taken = any("443" in part.ports for part in known.parts.values())  # so no proxy can run elsewhere
    routers = [name for name in services if "nginx-proxy" in containers[name].image + containers[name].base_image]
    routers = [name for name in routers if known.parts[name].role == "proxy"]
    proxies |= {"nginx": known.parts[routers[0]]} if routers else {}  # Another nginx may serve files behind it.
    unread: dict[str, None] = {}
    for name, service in services.items():
        part = known.parts[name]
        product, where = _requested_route(service, containers[name], files, bool(routers))
        if not product or part.role not in ("service", "proxy") or part is proxies.get(product):
            continue
        if product in proxies:
            known.links.append(ServiceLink(proxies[product].name, name, f"{where} its labels", Basis.CONFIGURED))
        else:
            part.is_entry, part.is_loopback_only, part.entry_evidence = True, False, f"{where} a route of {product}"
            part.has_only_port = is_port_taken
        labels = (*service.map("labels"), *service.map("deploy", "labels"))
        part.also += dict.fromkeys(found[1] for key in labels if (found := _ROUTE_NAME.match(key)))
        unread |= {
            f"Traefik's {found[1]} at {where}": None for key in labels if (found := _UNREAD_LABEL.match(key.lower()))
        }
    return list(unread)


def _requested_route(
    service: ManifestMap, container: Container, files: ComposeFiles, has_nginx_proxy: bool
) -> tuple[str, str]:
    """Return the proxy that a service has a route for, and the location of that route; empty texts if it has none."""
    for owner in (service, service.map("deploy")):
        labels = owner.map("labels")
        is_enabled = files.text(labels, "traefik.enable").lower() not in ("false", "0", "f")
        if is_enabled and any(key.startswith("traefik.") for key in labels):
            return "traefik", owner.where("labels")
        if any(re.fullmatch(r"caddy(_[0-9]+)?\.reverse_proxy", key) for key in labels):
            return "caddy", owner.where("labels")
    host, where = container.variables.get("VIRTUAL_HOST", ("", ""))
    return ("nginx", where) if host or (host is None and has_nginx_proxy) else ("", "")
