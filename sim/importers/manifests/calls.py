"""Infer a container's callees and call policies (timeouts, retries, pools) from its environment and command."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

from sim.core.units import UnitError, format_duration, parse_duration
from sim.core.words import service_name_stem
from sim.importers.known import Basis, Fact, Keys, ServiceLink, SystemPart
from sim.importers.manifests.containers import OWN_STORE, Container

ADDRESS = re.compile(
    r"(?:^|_)(?:HOSTS?|HOSTNAME|ADDR|ADDRS|ADDRESS|ADDRESSES|URLS?|URIS?|ENDPOINTS?|SERVERS?|BROKERS?|DSN)$"
)
_HOST = re.compile(r"(://(?:[^/\s]*@)?|@(?:tcp\()?|(?i:host|server)=|(?<![\w./@-]))([A-Za-z0-9][\w.-]*)(:[0-9$])?")
_NOT_A_CALL = re.compile(
    r"^(OTEL|JAEGER|ZIPKIN|DD|SENTRY|STATSD)_|^NO_PROXY$|CORS|ORIGIN|ALLOWED|REDIRECT|PUBLIC_|ADVERTISED"
)
_SECRET = re.compile(r"PASS|SECRET|TOKEN|CREDENTIAL|PRIVATE|_KEY$|_PIN$")
_SETTING = re.compile(
    r"(?:(?P<whom>.+?)_)??(?:(?:HTTP|GRPC|RPC|CLIENT|REQUEST|READ|CALL|UPSTREAM|MAX|MAXIMUM|NUM|HIKARI|CONNECTION(?=_POOL))_)*"
    r"(?:(?P<timeout>TIMEOUT)(?:_(?:IN_)?(?P<unit>MS|MILLIS|MILLISECONDS|S|SEC|SECS|SECONDS))?"
    r"|(?P<retries>RETRIES|RETRY_COUNT|RETRY_MAX|RETRY_LIMIT)|(?P<tries>TRIES|(?:RETRY_)?(?:MAX_)?ATTEMPTS)"
    r"|(?P<pool>POOL(?:_?SIZE|_MAX|_MAX_SIZE)?|MAXIMUMPOOLSIZE|MAX_CONNECTIONS|MAX_CONNS|MAX_OPEN_CONN(?:ECTION)?S))"
)
_DATABASE = ("db", "database", "springdatasource", "datasource", "sql", "sqlalchemy", "pg")
MAX_BARE_SECONDS = 200
"""A timeout without a unit is taken as seconds below this number, and else as milliseconds."""


class HostResolver:
    """Resolves host names and variable names to the parts of a system."""

    def __init__(self, parts: Mapping[str, SystemPart], names: Mapping[str, str]) -> None:
        """Create a resolver. `names` maps each host name to the name of its part."""
        self.parts, self._exact = parts, {host.lower(): part for host, part in names.items()}
        self._bare = {service_name_stem(host): part for host, part in reversed(list(names.items()))}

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
        words = [word for word in name.split("_") if word not in ("GRPC", "HTTP", "API", "BASE", "")]
        texts = (name, *("".join(words[first:]) for first in range(len(words))))
        return next(
            (self._bare[service_name_stem(text)] for text in texts if service_name_stem(text) in self._bare), None
        )

    def by_store_kind(self, name: str) -> str | None:
        """Return the only store that a variable prefix such as `DATABASE` or `APP_REDIS` can refer to, or None."""
        word, near = name.rpartition("_")[2].lower(), (self.parts[part_name] for part_name in set(self._exact.values()))
        if word in _DATABASE:
            found = [part for part in near if part.role == "database" and _is_not_cache(part)]
        else:
            found = [part for part in near if part.store and word in part.store.value]
        return found[0].name if len(found) == 1 else None


def links_to_own_stores(parts: Mapping[str, SystemPart], links: Iterable[ServiceLink]) -> list[ServiceLink]:
    """Link each uncalled database to the service it is named after (`orders` calls `orders-db`).

    Many programs have that address built in. `parts` is keyed by the names in the manifests.
    """
    called = {link.callee for link in links}
    owners = {service_name_stem(name): part for name, part in parts.items() if part.role == "service"}
    stems = (
        (OWN_STORE.fullmatch(name), part)
        for name, part in parts.items()
        if part.role == "database" and part.name not in called
    )
    return [
        ServiceLink(owner.name, part.name, f"{part.origin.rpartition(', ')[2]} by its name")
        for stem, part in stems
        if stem and stem[1] and (owner := owners.get(service_name_stem(stem[1])))
    ]


def infer_links(
    part: SystemPart, container: Container, hosts: HostResolver, also: Mapping[str, str] | None = None
) -> list[ServiceLink]:
    """Infer the links from a container to its callees, with their policies. A policy for all calls goes into
    `part.calling`.

    `also` holds further possible callees, each with its evidence.
    """
    links: dict[str, ServiceLink] = {}
    for callee, why in (*_mentioned_addresses(container, hosts), *(also or {}).items()):
        if callee != part.name:
            links.setdefault(callee, ServiceLink(part.name, callee, why))
    databases = [name for name in links if hosts.parts[name].role == "database"]
    for target, keys in _call_settings(container):
        named = hosts.by_variable(target) if target else None
        is_of_some_database = (
            not named and service_name_stem(target) in _DATABASE
        )  # as DB_POOL_SIZE, which names no host
        if is_of_some_database and databases:
            has_same_prefix = {name for name in databases if f" {target}_" in links[name].why}  # as DB_HOST
            named = max(databases, key=lambda name: (name in has_same_prefix, _is_not_cache(hosts.parts[name])))
        if named and named != part.name:
            links.setdefault(named, ServiceLink(part.name, named, next(iter(keys.values())).why)).keys |= keys
        elif not target and "transport" not in keys:
            part.calling |= {key: Fact(fact.value, fact.why, Basis.GUESSED) for key, fact in keys.items()}
    return list(links.values())


def _is_not_cache(part: SystemPart) -> bool:
    from sim.systems.stores import STORES, CacheStore

    return part.store is None or not issubclass(STORES[next(iter(part.store.value))], CacheStore)


def _mentioned_addresses(container: Container, hosts: HostResolver) -> Iterator[tuple[str, str]]:
    for text, where in container.files:
        named = _parts_named_in(re.sub(r"(?<!\S)#.*", "", text[:16_000]), hosts, is_address=False)
        yield from ((part, f"{where} a configuration file") for part in named)
    for name, (value, where) in container.variables.items():
        upper = _normalized_name(name)
        if _NOT_A_CALL.search(upper):
            continue
        suffix = ADDRESS.search(upper)
        if value:
            yield from ((part, f"{where} {name}") for part in _parts_named_in(value, hosts, is_address=bool(suffix)))
        elif suffix and (part := hosts.by_variable(stem := upper[: suffix.start()]) or hosts.by_store_kind(stem)):
            yield part, f"{where} {name}, by its name"
    yield from (
        (part, f"{container.where} its command") for part in _parts_named_in(container.command, hosts, is_address=False)
    )


def unresolved_addresses(container: Container, hosts: HostResolver) -> Iterator[str]:
    """Yield the names of variables that hold an in-cluster address of an unknown service."""
    for name, (value, _) in container.variables.items():
        found = re.match(r"(?:\w+://)?([a-z][a-z0-9-]*)(?:\.[a-z0-9-]+\.svc[a-z.]*)?(?::[0-9]+)?(?:/|$)", value or "")
        is_call = found and found[1] != "localhost" and ADDRESS.search(_normalized_name(name))
        if (
            is_call
            and not _NOT_A_CALL.search(_normalized_name(name))
            and not any(_parts_named_in(value or "", hosts, is_address=True))
        ):
            yield name


def _parts_named_in(text: str, hosts: HostResolver, *, is_address: bool) -> Iterator[str]:
    """Yield the parts whose host names occur in a text. A bare word counts only if `is_address`: `DB_NAME=orders` is no
    call."""
    for found in _HOST.finditer(text[:4000]):
        is_bare = not found[1] and not found[3]
        if text.startswith(("://", "+"), found.end(2)) or (is_bare and not is_address):
            continue
        if part := hosts.by_host(found[2]):
            yield part


def _normalized_name(name: str) -> str:
    return re.sub(r"[\W_]+", "_", name).upper()


def _call_settings(container: Container) -> Iterator[tuple[str, Keys]]:
    """Yield each call setting in the environment, with the callee that its name refers to ("" for all callees)."""
    for name, (value, where) in container.variables.items():
        found, text = _SETTING.fullmatch(_normalized_name(name)), (value or "").strip()
        if not found or _SECRET.search(_normalized_name(name)):
            continue
        target, why = found["whom"] or "", f"{where} {name}"
        target = "" if re.fullmatch(r"HTTP|GRPC|RPC|CLIENT|UPSTREAM|DEFAULT", target) else target
        if found["timeout"]:
            if timeout := _timeout_fact(text, found["unit"], why):
                yield target, {"timeout": timeout}
        elif not re.fullmatch(r"[0-9]{1,5}", text):
            continue
        elif not found["pool"]:
            attempts = int(text) + bool(found["retries"])
            why += ", and the first attempt" if found["retries"] and attempts > 1 else ""
            yield target, {"retry": Fact({"attempts": min(attempts, 1000)} if attempts > 1 else "none", why)}
        elif size := int(text):
            full = {"min_connections": size} if "HIKARI" in name.upper() else {}
            yield target, {"transport": Fact({"tcp": {"max_connections": size, "max_idle": size} | full}, why)}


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
