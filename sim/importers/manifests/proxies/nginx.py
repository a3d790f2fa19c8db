"""Read the calls of an nginx proxy from its configuration: upstreams, balancing, timeouts, retries and caches.

Whatever the configuration does not set is left to the profile `nginx`.

Source: nginx 1.31.5: `ngx_http_upstream_init_request` for the number of tries, `ngx_parse_time` for times.
"""

import re
from collections.abc import Iterator
from typing import Any

from sim.core.errors import DsimError
from sim.importers.known import Basis, Fact, Keys, ServiceLink, SystemPart
from sim.importers.manifests.calls.calls import HostResolver, address_stem
from sim.importers.manifests.proxies.nginx_cache import merged_validity_directives, parse_cache
from sim.importers.manifests.proxies.nginx_policy import Addresses, Settings, call_policy, usable_keepalive
from sim.importers.manifests.proxies.nginx_unread import unread_notes
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.syntax.nginx_syntax import Directive, expand_includes, is_nginx, parse

PASSES = ("proxy_pass", "fastcgi_pass", "uwsgi_pass", "grpc_pass")
_OPEN_HOST = re.compile(r"(?:\$\{?([A-Z_]+)\}?|host\.docker\.internal):([0-9]+)")


def nginx_links(
    part: SystemPart, container: Container, hosts: HostResolver, notes: list[str], *, resolves_replicas: bool
) -> list[ServiceLink]:
    """Return the links that the mounted nginx files configure; none if there are no such files.

    Directives that cannot be read are added to `notes`. `resolves_replicas`: a service's name has one address for each
    replica, as in Compose, and not the single address of a Kubernetes Service.
    """
    root, unread = _read_configuration(container, notes)
    upstreams = _upstreams(root)
    links: dict[str, ServiceLink] = {}
    keepalives, used_keepalives = list[Directive](), list[Directive | None]()
    zones = [item for item in root.walk() if item.name.endswith("_cache_path")]
    passes = sorted(_proxy_directives(root, {}), key=lambda found: not _is_root_location(found[1]))
    _add_client_abort(part, passes, unread)
    for directive, settings in passes:
        host = _upstream_host(directive.arguments[0], settings)
        upstream = upstreams.get(host) or _implicit_upstream(host, directive)
        is_computed = host not in upstreams and f"//{host}$" in directive.arguments[0]  # as in api_$request_method
        candidates = [item for name, item in upstreams.items() if is_computed and name.startswith(host)] or [upstream]
        servers = [server for item in candidates for server in _servers(item, hosts, unread)]
        module = directive.name.removesuffix("_pass")
        cache = parse_cache(module, settings, zones, unread)
        keepalives += [item for item in upstream.block if item.name == "keepalive"]
        pool = "" if is_computed else upstream.where
        counts = {name: hosts.parts[name].instance_count if resolves_replicas else 1 for name in servers}
        for callee, count in counts.items():
            replicas = sum(counts.values()) if pool else count
            addresses = Addresses(servers.count(callee), replicas, resolves_replicas)
            keys = call_policy(directive, settings, upstream, addresses)
            link = ServiceLink(part.name, callee, f"{directive.where} {directive.name}", Basis.CONFIGURED, keys)
            if any(_OPEN_HOST.fullmatch(argument) for item in upstream.block for argument in item.arguments):
                link.basis = Basis.GUESSED
            link.cache, link.pool = cache, pool
            link.is_doubtful = hosts.parts[callee].role == "broker"  # HTTP leads to its management console.
            if (first := links.get(callee)) and (first.cache and first.cache.value) != (cache and cache.value):
                notes.append(f"{link.why} caches {callee} differently; the settings of {first.why} were used.")
            if callee != part.name and fact_values(links.setdefault(callee, link).keys) != fact_values(keys):
                notes.append(f"{link.why} has other settings for {callee}; those of {links[callee].why} were used.")
            if links.get(callee) is link:
                used_keepalives.append(usable_keepalive(module, settings, upstream))
    unread += [item for item in keepalives if item not in used_keepalives]
    notes += unread_notes(root, unread)
    return list(links.values())


def _add_client_abort(part: SystemPart, passes: list[tuple[Directive, Settings]], unread: list[Directive]) -> None:
    """Read `proxy_ignore_client_abort`. A service has one reaction, so that of its first location counts."""
    written = [settings.get(directive.name.replace("_pass", "_ignore_client_abort")) for directive, settings in passes]
    ignoring = [item if item and item.arguments == ["on"] else None for item in written]
    if ignoring and (first := ignoring[0]):
        part.keys["when_caller_leaves"] = Fact("continue", f"{first.where} {first.name}")
    else:
        unread += filter(None, ignoring)


def _implicit_upstream(host: str, directive: Directive) -> Directive:
    """Return the upstream of a directive that names an address, with its port or the path of its socket."""
    written = directive.arguments[0].split("://", 1)[-1]
    address = re.match(r"unix:[^:]+|\[[^]]*\](:[0-9]+)?|[^:/$]+:[0-9]+", written)
    return Directive("upstream", [], "", [Directive("server", [address[0] if address else host], directive.where)])


def _upstreams(root: Directive) -> dict[str, Directive]:
    return {item.arguments[0]: item for item in root.walk() if item.name == "upstream" and item.arguments}


def root_hosts(container: Container) -> set[str]:
    """Return the hosts to which `location /` passes requests."""
    root, hosts = _read_configuration(container, [])[0], set[str]()
    upstreams = _upstreams(root)
    for directive, settings in _proxy_directives(root, {}):
        if _is_root_location(settings):
            host = _upstream_host(directive.arguments[0], settings)
            block = upstreams[host].block if host in upstreams else []
            servers = [item for item in block if item.name == "server" and item.arguments]
            hosts |= {_upstream_host(server.arguments[0], {}) for server in servers} or {host}
    return hosts


def _read_configuration(container: Container, notes: list[str]) -> tuple[Directive, list[Directive]]:
    """Return the directives of all mounted files with each `include` expanded, and the includes that match no file.

    A file that no other includes is taken as included by the image's own `nginx.conf`.
    """
    if not any(is_nginx(text) for text, _ in container.files):
        return Directive("", [], ""), []
    files: dict[str, list[Directive]] = {}
    for text, place in container.files:
        key = re.fullmatch(r"(.*):([0-9]+)", place)  # The text of a ConfigMap starts below its key.
        file, line = (key[1], int(key[2]) + 1) if key else (place, 1)
        try:
            files[container.file_targets.get(place, place)] = parse(with_variables(text, container), file, line)
        except DsimError as error:
            notes += [f"{error}. It was left out."] if is_nginx(text) else []
    return expand_includes(files)


def with_variables(text: str, container: Container) -> str:
    """Fill in `${NAME}` from the container's variables, as the official image does for its templates."""

    def value(found: re.Match[str]) -> str:
        variable = container.variables.get(found[1] or found[2])
        return variable.value if variable and variable.value else found[0]

    return re.sub(r"\$\{(\w+)\}|\$([A-Z][A-Z0-9_]+)", value, text)


def fact_values(keys: Keys) -> dict[str, Any]:
    return {key: fact.value for key, fact in keys.items()}


def _proxy_directives(block: Directive, outer: Settings) -> Iterator[tuple[Directive, Settings]]:
    """Yield each directive that passes requests on, with the settings that it inherits."""
    settings = {**outer, block.name: block}
    for item in block.block:
        if item.name == "set" and len(item.arguments) == 2:
            settings[item.arguments[0]] = item
        elif item.name == "http":  # Files that are included into it are mounted beside it.
            settings |= {inner.name: inner for inner in item.block if not inner.block}
            settings |= merged_validity_directives(item)
        elif not item.block:
            settings[item.name] = item
    settings |= merged_validity_directives(block)
    for item in block.block:
        if item.name in PASSES and item.arguments:
            yield item, settings
        elif item.block and item.name != "stream":
            yield from _proxy_directives(item, settings)


def _is_root_location(settings: Settings) -> bool:
    return "location" in settings and settings["location"].arguments == ["/"]


def _upstream_host(address: str, settings: Settings) -> str:
    """Return the host or the upstream's name of an address, with the variables that `set` defines."""
    address = re.sub(r"\$\w+", lambda name: settings[name[0]].arguments[1] if name[0] in settings else name[0], address)
    return re.split(r"[:/$]", address.split("://", 1)[-1])[0]


def _servers(upstream: Directive, hosts: HostResolver, unread: list[Directive]) -> list[str]:
    """Return the service of each active `server` line. Lines that name no known service are added to `unread`."""
    found = []
    for server in (item for item in upstream.block if item.name == "server" and item.arguments):
        address, host = server.arguments[0], _upstream_host(server.arguments[0], {})
        is_local = host in ("localhost", "127.0.0.1", "unix")
        is_active = {"backup", "down"}.isdisjoint(server.arguments)
        callee = hosts.add_server(address, "".join(upstream.arguments), server.where) if is_active else None
        if is_local and callee is None:
            continue
        callee = callee or hosts.by_host(host) or _guess_server(address, upstream, hosts)
        if "backup" in server.arguments:
            unread.append(Directive("a backup server", [], server.where))
        elif is_active and callee is None:
            unread.append(Directive("an unknown host", [], server.where))
        elif is_active and callee:
            found.append(callee)
            if any(re.match(r"(weight|max_conns)=", argument) for argument in server.arguments):
                unread.append(Directive("weight or max_conns", [], server.where))
            if any(argument.startswith("slow_start=") for argument in server.arguments):
                unread.append(Directive("slow_start", [], server.where))
    return found


def _guess_server(address: str, upstream: Directive, hosts: HostResolver) -> str | None:
    """Guess the service behind Docker's host by the port, and behind an unset variable by names."""
    if not (found := _OPEN_HOST.fullmatch(address)):
        return None
    if not found[1]:
        return next(iter(hosts.by_port(found[2])), None)
    names = address_stem(found[1]), "".join(upstream.arguments).upper()
    return next(filter(None, map(hosts.by_variable, filter(None, names))), None)
