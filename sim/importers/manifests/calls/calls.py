"""Infer a container's callees and call policies (timeouts, retries, pools) from its environment and command."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property

from sim.core.units import UnitError, format_duration, parse_duration
from sim.core.words import service_name_stem
from sim.importers.known import Basis, Fact, Keys, ServiceLink, SystemPart
from sim.importers.manifests.roles.address_origins import AddressOrigin
from sim.importers.manifests.roles.containers import STORE_WORD, WORKLOAD_SUFFIX, Container, runs_nginx
from sim.importers.manifests.roles.limits import database_transport
from sim.importers.manifests.roles.store_settings import LOCKING_STORE_IMAGES
from sim.importers.manifests.syntax.unknown_numbers import is_unknown_number
from sim.importers.products import name_suggests, product_pattern
from sim.systems.stores.store import is_cache

ADDRESS = re.compile(
    r"(?:^|_|(?<=^PG))(?:HOSTS?|HOSTNAME|ADDRS?|ADDRESS|ADDRESSES|URLS?|URIS?|ENDPOINTS?|SERVERS?|BROKERS?|DSN"
    r"|CONNECTION_?STRING|UPSTREAM)$"
)
_HOST = re.compile(
    r"(://(?:[^/\s]{0,300}@)?|@(?:tcp\()?|(?i:host|server|data source)=(?:tcp:)?"
    r"|(?i:\"host\"|address): \"?|(?<![\w./@-]))"
    r"([A-Za-z0-9][\w.-]*)(:[0-9$])?"
)
_OPTION = re.compile(r"(?i)(database|db|catalog|schema|user|id|name|password|pwd|authSource|replicaSet)=$")
"""The keys of a connection string whose values are not hosts."""
NOT_A_CALL = re.compile(
    r"^(OTEL|JAEGER|ZIPKIN|DD|SENTRY|STATSD)_|^NO_PROXY$|CORS|(?<!API_)(?<!BACKEND_)ORIGIN|ORIGINS"
    r"|ALLOWED|REDIRECT|PUBLIC_|ADVERTISED"
    r"|^(VITE|REACT_APP|VUE_APP)_(?!\w*PROXY)|TRUSTED|CALLBACK|^VIRTUAL_HOST$|^LETSENCRYPT_|METRICS_EXPORT"
    r"|ISSUER|AUDIENCE|JWK_SET|HEALTH_?CHECK_(URL|ENDPOINT)$"
)
NOT_A_ROUTE = re.compile(r"^EUREKA|SWAGGER|SPRINGDOC|FRONTEND|GLOBALCONFIGURATION")
LINK_FOR_BROWSERS = re.compile(r"(FRONT_?END|FRONT|CLIENT|SITE|APP|WEB)_(BASE_)?URL|FRONTEND(_HOST|_DOMAIN)?")
"""Variables with which a back end writes links to its front end."""
_QUEUE = re.compile(r"BROKER|QUEUE|CELERY(?!_RESULT)|SIDEKIQ|BULL|(^|_)RQ_|JOBS?_|MESSENGER")
_SECRET = re.compile(r"PASS|SECRET|TOKEN|CREDENTIAL|PRIVATE|_KEY$|_PIN$")
_SETTING = re.compile(
    r"(?:(?P<whom>.+?)_)??(?:(?:HTTP|GRPC|RPC|CLIENT|REQUEST|READ|CALL|UPSTREAM|MAX|MAXIMUM|NUM|HIKARI|CONNECTION(?=_POOL))_)*"
    r"(?:(?P<timeout>TIMEOUT)(?:_(?:IN_)?(?P<unit>MS|MILLIS|MILLISECONDS|S|SEC|SECS|SECONDS))?"
    r"|(?P<retries>RETRIES|RETRY_COUNT|RETRY_MAX|RETRY_LIMIT)|(?P<tries>TRIES|(?:RETRY_)?(?:MAX_)?ATTEMPTS)"
    r"|(?P<pool>POOL(?:_?SIZE|_MAX|_MAX_SIZE)?|MAXIMUMPOOLSIZE|MAX_CONNECTIONS|MAX_CONNS|MAX_OPEN_CONN(?:ECTION)?S))"
)
_DATABASE = ("db", "database", "springdatasource", "datasource", "sql", "sqlalchemy", "pg")
_SQL_OR_UNKNOWN = re.compile(f"|.*(sql|mariadb|percona|cockroach).*|{LOCKING_STORE_IMAGES}")
_STORE_AFFIXES = (
    rf"[-_]?{STORE_WORD}(?:[-_]?[0-9])?$",
    rf"^{STORE_WORD}[-_]",
    rf"(?:[-_]{STORE_WORD}){{2}}$",
)
"""What a database's name may add to that of its owner: `cart-db-1`, `db-cart`, `cart-mongo-db`."""
IN_FILE = "a configuration file"
MAX_BARE_SECONDS = 200
"""A timeout without a unit is taken as seconds below this number, and else as milliseconds."""


class HostResolver:
    """Resolves host names and variable names to the parts of a system."""

    def __init__(self, parts: Mapping[str, SystemPart], names: Mapping[str, str]) -> None:
        """Create a resolver. `names` maps each host name to the name of its part."""
        self.parts, self._exact = parts, {host.lower(): part for host, part in names.items()}
        self._bare = {service_name_stem(host): part for host, part in reversed(list(names.items()))}

    @cached_property
    def _port_owners(self) -> dict[str, list[str]]:
        owners = defaultdict[str, list[str]](list)
        for part in self.parts.values():
            for port in set(part.ports) if part.role == "service" else ():
                owners[port].append(part.name)
        return owners

    def by_port(self, port: str) -> list[str]:
        """Return the only back end that has a port, if there is one."""
        owners = self._port_owners.get(port, [])
        return [*owners] if len(owners) == 1 and not name_suggests(owners[0], "user_interfaces") else []

    def add_server(self, address: str, pool: str, where: str) -> str | None:
        """Return a part for a server in a proxy's pool, if no manifest declares the services. Here one does."""
        return None

    def by_host(self, host: str) -> str | None:
        """Return the part for a host such as `cart`, `cart.shop.svc.cluster.local` or `cart-0.cart`, but not
        `cart.example.com`."""
        labels = host.lower().rstrip(".").split(".")
        if host.lower() in self._exact or ".".join(labels[:2]) in self._exact:
            return self._exact.get(host.lower()) or self._exact[".".join(labels[:2])]
        if "svc" in labels[2:] or (len(labels) == 2 and labels[1] not in ("com", "org", "net", "io", "dev", "de")):
            return self._exact.get(labels[0]) or self._exact.get(labels[1])
        return None

    def by_variable(self, name: str) -> str | None:
        """Return the part that a variable prefix such as `CART_SERVICE` or `APP_CART_GRPC` refers to, or None."""
        words = [word for word in name.split("_") if word not in ("GRPC", "HTTP", "TCP", "API", "BASE", "")]
        texts = (name, *("".join(words[first:]) for first in range(len(words))))
        return next(
            (self._bare[service_name_stem(text)] for text in texts if service_name_stem(text) in self._bare), None
        )


def links_to_own_stores(parts: Mapping[str, SystemPart], links: Iterable[ServiceLink]) -> list[ServiceLink]:
    """Link each uncalled database to the service it is named after (`orders` calls `orders-db`).

    Many programs have that address built in. `parts` is keyed by the names in the manifests.
    """
    called = {link.callee for link in links if not link.why.endswith("depends_on")}
    parts = {WORKLOAD_SUFFIX.sub("", name): part for name, part in parts.items()}
    owners = {service_name_stem(name): part for name, part in parts.items() if part.role == "service"}
    stems = (
        ([service_name_stem(re.sub(affix, "", name.lower())) for affix in _STORE_AFFIXES], part)
        for name, part in parts.items()
        if part.role == "database" and part.name not in called
    )
    return [
        ServiceLink(owner.name, part.name, f"{part.origin.rpartition(', ')[2]} by its name")
        for names, part in stems
        if (owner := next((owners[name] for name in names if name and name in owners), None))
    ]


def infer_links(
    part: SystemPart, container: Container, hosts: HostResolver, also: Iterable[ServiceLink] = ()
) -> list[ServiceLink]:
    """Infer the links from a container to its callees, with their policies. A policy for all calls goes into
    `part.calling`.

    `also` holds links from other evidence. They count for the callees that the container does not mention.
    """
    links: dict[str, ServiceLink] = {}
    for link in (*_mentioned_addresses(part, container, hosts), *also, *_browser_links(part, container, hosts)):
        if link.callee != part.name:
            first = links.setdefault(link.callee, link)
            first.holds_jobs |= link.holds_jobs
            first.is_in_code |= link.is_in_code
            first.is_for_browsers |= link.is_for_browsers
            first.is_doubtful &= not link.is_in_code
    databases = [name for name in links if hosts.parts[name].role == "database"]
    for variable, target, keys in _call_settings(container):
        named = hosts.by_variable(target) if target else None
        is_of_some_database = (
            not named and service_name_stem(target) in _DATABASE
        )  # as DB_POOL_SIZE, which names no host
        if is_of_some_database and databases:
            has_same_prefix = {name for name in databases if f" {target}_" in links[name].why}  # as DB_HOST
            named = max(databases, key=lambda name: (name in has_same_prefix, not is_cache_part(hosts.parts[name])))
        elif target and not named:  # as REDIS_TIMEOUT beside REDIS_URL
            named = next((name for name in databases if f" {target}_" in links[name].why), None)
        if not keys:
            if named in links or not target:
                part.unknown_settings.append(f"{variable} at {container.variables[variable].where}")
        elif named and named != part.name:
            why = next(iter(keys.values())).why
            link = links.setdefault(named, ServiceLink(part.name, named, why, is_doubtful=True))
            link.keys = link.keys | keys
            link.is_doubtful &= _is_shared_setting(container, variable)
        elif not target and "transport" not in keys:
            part.calling |= {key: Fact(fact.value, fact.why, Basis.GUESSED) for key, fact in keys.items()}
    pooled = [name for name in links if hosts.parts[name].is_pooler]
    pooled += [name for name in databases if _SQL_OR_UNKNOWN.fullmatch(hosts.parts[name].product)]
    if pooled and (transport := database_transport(container)):
        sized = [name for name in pooled if "transport" in links[name].keys]
        if not sized or (len(sized) == 1 and transport.basis > Basis.ASSUMED):
            links[(sized or pooled)[0]].keys["transport"] = transport
    return list(links.values())


def _is_shared_setting(container: Container, variable: str) -> bool:
    """Return whether a service has a variable only because it imports the same file as others, which proves no call."""
    is_imported = container.origin_of(container.variables[variable].where) is AddressOrigin.IMPORTED
    return is_imported and variable not in container.unique_variables and variable not in container.code.words


def is_cache_part(part: SystemPart) -> bool:
    """Return whether a part is a built-in cache, such as Redis."""
    return part.store is not None and is_cache(next(iter(part.store.value)))


def address_stem(variable: str) -> str | None:
    """Return `CART` for `CART_ADDR`, or None if the name is not that of an address that the program connects to."""
    upper = _normalized_name(variable)
    if "CONNECTIONSTRINGS_" in upper:
        return upper
    suffix = ADDRESS.search(upper) or product_pattern("variables", "joined_addresses").search(upper)
    return upper[: suffix.start()] if suffix and not NOT_A_CALL.search(upper) else None


def is_queue_variable(variable: str) -> bool:
    """Return whether a variable's name says that it holds the address of a job queue."""
    return bool(_QUEUE.search(_normalized_name(variable)))


def _mentioned_addresses(part: SystemPart, container: Container, hosts: HostResolver) -> Iterator[ServiceLink]:
    for text, where in container.files:
        for callee in parts_named_in(re.sub(r"(?<!\S)#.*", "", text), hosts, is_address=False):
            yield ServiceLink(part.name, callee, f"{where} {IN_FILE}")
    links = [*_variable_links(part, container, hosts), *_file_setting_links(part, container, hosts)]
    yield from sorted(links, key=lambda link: link.is_doubtful)
    for step in re.split(r"&&|;| -- ", container.command):
        only_waits = bool(re.search(r"\b(wait-?for|nc -z|dockerize|until)\b", step))
        for callee in parts_named_in(step, hosts, is_address=False):
            is_doubtful = only_waits and hosts.parts[callee].role not in ("database", "broker")
            yield ServiceLink(part.name, callee, f"{container.where} its command", is_doubtful=is_doubtful)


def _browser_links(part: SystemPart, container: Container, hosts: HostResolver) -> Iterator[ServiceLink]:
    for name, (value, where) in container.variables.items() if name_suggests(part.name, "user_interfaces") else ():
        if re.match(r"(VITE|REACT_APP|VUE_APP|NEXT_PUBLIC|NUXT_PUBLIC)_", name):
            for callee in parts_named_in(value or "", hosts, is_address=False):
                yield ServiceLink(part.name, callee, f"{where} {name}", is_doubtful=True, is_for_browsers=True)


def _file_setting_links(part: SystemPart, container: Container, hosts: HostResolver) -> Iterator[ServiceLink]:
    """Yield a link for each address in a configuration file. A `CART_SERVICE_URL` that is empty or on localhost is a
    default for development, and only its name tells the callee."""
    for name, (value, where) in container.file_settings.items():
        if NOT_A_CALL.search(name) or NOT_A_ROUTE.search(name) or LINK_FOR_BROWSERS.fullmatch(name):
            continue
        is_address = address_stem(name) is not None or name.endswith(
            ("SERVICEID", "SERVICE_ID", "SERVICENAME", "_TARGET")
        )
        for callee in parts_named_in(value or "", hosts, is_address=is_address):
            yield ServiceLink(part.name, callee, f"{where} {IN_FILE}")
        stem = address_stem(name) or ""
        is_default = not value or re.search(r"\b(localhost|127\.0\.0\.1)\b", value)
        if is_default and ("SERVICE" in stem or part.is_gateway) and (named := hosts.by_variable(stem)):
            yield ServiceLink(part.name, named, f"{where} {IN_FILE}, by a setting's name")
        elif part.is_gateway:
            for callee in local_port_owner(value or "", hosts):
                yield ServiceLink(part.name, callee, f"{where} {IN_FILE}, by the port")


def is_front_tier(part: SystemPart) -> bool:
    return part.is_gateway or name_suggests(part.name, "gateways") or "front" in part.name


def local_port_owner(address: str, hosts: HostResolver) -> list[str]:
    """Return the only back end that has the port of an address on localhost, if there is one."""
    port = re.search(r"//localhost:([0-9]+)", address)
    return hosts.by_port(port[1]) if port else []


def _variable_links(part: SystemPart, container: Container, hosts: HostResolver) -> list[ServiceLink]:
    """Return a link for each address in a variable.

    If the variables hold the service's own address and those of several others, they are probably a list that all
    services share, and imply no call. Its own address in a variable unique to it, such as `SELF_URL`, does not count.
    """
    links, is_listed = [], False
    for name, (value, where) in container.variables.items():
        upper, stem = _normalized_name(name), address_stem(name)
        if NOT_A_CALL.search(upper):
            continue
        if value:
            callees, why = list(parts_named_in(value, hosts, is_address=stem is not None)), f"{where} {name}"
        else:
            callee = hosts.by_variable(stem) if stem and value is None else None
            callees, why = [callee] if callee else [], f"{where} {name}, by its name"
        if part.name in callees:
            is_listed |= name not in container.unique_variables or hosts.by_variable(stem or "") == part.name
        is_for_browsers = part.role == "service" and bool(LINK_FOR_BROWSERS.fullmatch(upper))
        links += [
            ServiceLink(part.name, callee, why, is_doubtful=is_for_browsers, holds_jobs=is_queue_variable(name))
            for callee in callees
        ]
    _doubt_databases_of_others(part, container, links, hosts)
    services = {link.callee for link in links if hosts.parts[link.callee].role == "service"}
    # nginx uses only the variables that its configuration names.
    is_configured = runs_nginx(part) and bool(container.files)
    if is_configured or (is_listed and len(services) > 2 and not is_front_tier(part)):
        for link in links:
            link.is_doubtful |= link.callee in services
    if (part.role == "proxy" and not part.is_pooler) or ("front" in part.name and services - {part.name}):
        # A proxy or a front end has the addresses of stores because it shares the variables of its back end.
        for link in links:
            link.is_doubtful |= hosts.parts[link.callee].role in ("database", "broker")
    return links


def _doubt_databases_of_others(
    part: SystemPart, container: Container, links: list[ServiceLink], hosts: HostResolver
) -> None:
    """Take variables such as `CART_DB_HOST` for three or more services as a directory, in which each uses its own."""
    owners = [
        (link, owner)
        for link in links
        if (found := product_pattern("variables", "own_databases").search(link.why))
        if (owner := hosts.by_variable(found[1])) and hosts.parts[owner].role == "service"
    ]
    names = {owner for _, owner in owners}
    imported = tuple(f"{where} " for where, origin in container.origins.items() if origin is AddressOrigin.IMPORTED)
    for link, owner in owners:
        link.is_doubtful |= owner != part.name and (
            len(names) > 2 or (part.name in names and link.why.startswith(imported))
        )


def unresolved_addresses(container: Container, hosts: HostResolver) -> Iterator[str]:
    """Yield the names of variables that hold an in-cluster address of an unknown service."""
    for name, (value, _) in container.variables.items():
        found = re.match(r"(?:\w+://)?([a-z][a-z0-9-]*)(?:\.[a-z0-9-]+\.svc[a-z.]*)?(?::[0-9]+)?(?:/|$)", value or "")
        is_call = found and found[1] != "localhost" and ADDRESS.search(_normalized_name(name))
        if (
            is_call
            and not NOT_A_CALL.search(_normalized_name(name))
            and not any(parts_named_in(value or "", hosts, is_address=True))
        ):
            yield name


def parts_named_in(text: str, hosts: HostResolver, *, is_address: bool) -> Iterator[str]:
    """Yield the parts whose host names occur in a text. A bare word counts only if `is_address`: `DB_NAME=orders` is no
    call."""
    for found in _HOST.finditer(text):
        is_bare = not found[1] and not found[3]
        is_option = _OPTION.search(text[max(found.start() - 20, 0) : found.start()]) or text.startswith(
            ("=", " Id=", " ID="), found.end()
        )
        if text.startswith(("://", "+"), found.end(2)) or (is_bare and (is_option or not is_address)):
            continue
        is_registered = text.endswith("lb", 0, found.start())  # Spring's lb://NAME is the name in a registry
        if part := hosts.by_host(found[2]) or (hosts.by_variable(found[2]) if is_registered else None):
            yield part


def _normalized_name(name: str) -> str:
    return re.sub(r"[\W_]+", "_", name).upper()


def _call_settings(container: Container) -> Iterator[tuple[str, str, Keys]]:
    """Yield the variable of each call setting, the callee that its name refers to ("" for all), and its keys.

    A setting whose value is not known has no keys.
    """
    for name, (value, where) in container.variables.items():
        found, text = _SETTING.fullmatch(_normalized_name(name)), (value or "").strip()
        if not found or _SECRET.search(_normalized_name(name)):
            continue
        target, why = found["whom"] or "", f"{where} {name}"
        target = "" if re.fullmatch(r"HTTP|GRPC|RPC|CLIENT|UPSTREAM|DEFAULT", target) else target
        if found["timeout"]:
            if timeout := _timeout_fact(text, found["unit"], why):
                yield name, target, {"timeout": timeout}
            elif is_unknown_number(value) and parse_manifest_duration(text) is None:
                yield name, target, {}
        elif not re.fullmatch(r"[0-9]{1,5}", text):
            if is_unknown_number(value) and not (found["pool"] == "POOL" and text.isalpha()):  # as POOL=gevent
                yield name, target, {}
        elif not found["pool"]:
            attempts = int(text) + bool(found["retries"])
            why += ", and the first attempt" if found["retries"] and attempts > 1 else ""
            yield name, target, {"retry": Fact({"attempts": min(attempts, 1000)} if attempts > 1 else "none", why)}
        elif size := int(text):
            full = {"min_connections": size} if "HIKARI" in name.upper() else {}
            yield name, target, {"transport": Fact({"tcp": {"max_connections": size, "max_idle": size} | full}, why)}


def _timeout_fact(text: str, unit: str | None, why: str) -> Fact | None:
    if re.fullmatch(r"[0-9]{1,7}(\.[0-9]{1,6})?", text):
        is_ms = unit.startswith("M") if unit else float(text) >= MAX_BARE_SECONDS
        why += "" if unit else f", taken as {'milliseconds' if is_ms else 'seconds'}"
        text += "ms" if is_ms else "s"
    seconds = parse_manifest_duration(text)
    return Fact(format_duration(seconds), why) if seconds else None


def parse_manifest_duration(text: str) -> float | None:
    """Parse a duration in Go syntax (`1m30s`) or scenario syntax into seconds. Return None if it is neither."""
    units = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "µs": 1e-6, "ns": 1e-9}
    piece = r"([0-9]{1,9}(?:\.[0-9]{1,9})?)(ms|us|µs|ns|h|m|s)"
    if re.fullmatch(f"(?:{piece})+", text):
        return round(sum(float(number) * units[unit] for number, unit in re.findall(piece, text)), 9)
    try:
        return float(parse_duration(text))
    except UnitError:
        return None
