"""Whom a container calls and how, guessed from its variables and its command: addresses, timeouts, tries and pools."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

from sim.core.units import UnitError, format_duration, parse_duration
from sim.core.words import bare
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
LONGEST_S = 200
"""A timeout without a unit is taken as seconds below this number, and else as milliseconds."""


class Hosts:
    """The parts that names of hosts lead to."""

    def __init__(self, parts: Mapping[str, SystemPart], names: Mapping[str, str]) -> None:
        """`names`: the name of a part, by each name of a host."""
        self.parts, self._exact = parts, {host.lower(): part for host, part in names.items()}
        self._bare = {bare(host): part for host, part in reversed(list(names.items()))}

    def of_host(self, host: str) -> str | None:
        """`cart`, also as `cart.shop.svc.cluster.local` and `cart-0.cart`; not `cart.example.com`."""
        labels = host.lower().rstrip(".").split(".")
        if host.lower() in self._exact or ".".join(labels[:2]) in self._exact:
            return self._exact.get(host.lower()) or self._exact[".".join(labels[:2])]
        if "svc" in labels[2:] or (len(labels) == 2 and labels[1] not in ("com", "org", "net", "io", "dev", "de")):
            return self._exact.get(labels[0]) or self._exact.get(labels[1])
        return None

    def of_variable(self, name: str) -> str | None:
        """The part that `CART_SERVICE` or `APP_CART_GRPC` speaks of."""
        words = [word for word in name.split("_") if word not in ("GRPC", "HTTP", "API", "BASE", "")]
        texts = (name, *("".join(words[first:]) for first in range(len(words))))
        return next((self._bare[bare(text)] for text in texts if bare(text) in self._bare), None)

    def of_kind(self, name: str) -> str | None:
        """The only store that `DATABASE` or `APP_REDIS` can speak of."""
        word, near = name.rpartition("_")[2].lower(), (self.parts[of] for of in set(self._exact.values()))
        if word in _DATABASE:
            found = [of for of in near if of.role == "database" and _has_rows(of)]
        else:
            found = [of for of in near if of.store and word in of.store.value]
        return found[0].name if len(found) == 1 else None


def own_stores(parts: Mapping[str, SystemPart], links: Iterable[ServiceLink]) -> list[ServiceLink]:
    """Many programs have the address of theirs built in: `orders` calls `orders-db`, if nobody else does. `parts` are
    by their names in the manifests."""
    called = {link.callee for link in links}
    owners = {bare(name): of for name, of in parts.items() if of.role == "service"}
    stems = (
        (OWN_STORE.fullmatch(name), of) for name, of in parts.items() if of.role == "database" and of.name not in called
    )
    return [
        ServiceLink(owner.name, of.name, f"{of.origin.rpartition(', ')[2]} by its name")
        for stem, of in stems
        if stem and stem[1] and (owner := owners.get(bare(stem[1])))
    ]


def links_of(
    part: SystemPart, container: Container, hosts: Hosts, also: Mapping[str, str] | None = None
) -> list[ServiceLink]:
    """With the policies that the container sets; that for all its calls goes into `part.calling`.

    `also`: other parts that it may call, each with the reason to think so.
    """
    links: dict[str, ServiceLink] = {}
    for callee, why in (*_addresses(container, hosts), *(also or {}).items()):
        if callee != part.name:
            links.setdefault(callee, ServiceLink(part.name, callee, why))
    databases = [name for name in links if hosts.parts[name].role == "database"]
    for whom, keys in _settings(container):
        named = hosts.of_variable(whom) if whom else None
        is_of_some_database = not named and bare(whom) in _DATABASE  # as DB_POOL_SIZE, which names no host
        if is_of_some_database and databases:
            has_same_prefix = {name for name in databases if f" {whom}_" in links[name].why}  # as DB_HOST
            named = max(databases, key=lambda name: (name in has_same_prefix, _has_rows(hosts.parts[name])))
        if named and named != part.name:
            links.setdefault(named, ServiceLink(part.name, named, next(iter(keys.values())).why)).keys |= keys
        elif not whom and "transport" not in keys:
            part.calling |= {key: Fact(of.value, of.why, Basis.GUESSED) for key, of in keys.items()}
    return list(links.values())


def _has_rows(part: SystemPart) -> bool:
    from sim.systems.stores import STORES, CacheStore

    return part.store is None or not issubclass(STORES[next(iter(part.store.value))], CacheStore)


def _addresses(container: Container, hosts: Hosts) -> Iterator[tuple[str, str]]:
    for text, where in container.files:
        named = _named_in(re.sub(r"(?<!\S)#.*", "", text[:16_000]), hosts, is_address=False)
        yield from ((part, f"{where} a file of its settings") for part in named)
    for name, (value, where) in container.variables.items():
        upper = _upper(name)
        if _NOT_A_CALL.search(upper):
            continue
        suffix = ADDRESS.search(upper)
        if value:
            yield from ((part, f"{where} {name}") for part in _named_in(value, hosts, is_address=bool(suffix)))
        elif suffix and (part := hosts.of_variable(stem := upper[: suffix.start()]) or hosts.of_kind(stem)):
            yield part, f"{where} {name}, by its name"
    yield from (
        (part, f"{container.where} its command") for part in _named_in(container.command, hosts, is_address=False)
    )


def lost_addresses(container: Container, hosts: Hosts) -> Iterator[str]:
    """The names of variables with the address of something in the cluster that is not known."""
    for name, (value, _) in container.variables.items():
        found = re.match(r"(?:\w+://)?([a-z][a-z0-9-]*)(?:\.[a-z0-9-]+\.svc[a-z.]*)?(?::[0-9]+)?(?:/|$)", value or "")
        is_call = found and found[1] != "localhost" and ADDRESS.search(_upper(name))
        if is_call and not _NOT_A_CALL.search(_upper(name)) and not any(_named_in(value or "", hosts, is_address=True)):
            yield name


def _named_in(text: str, hosts: Hosts, *, is_address: bool) -> Iterator[str]:
    """A bare word is a host only where the variable's name says so: `DB_NAME=orders` calls nobody."""
    for found in _HOST.finditer(text[:4000]):
        is_bare = not found[1] and not found[3]
        if text.startswith(("://", "+"), found.end(2)) or (is_bare and not is_address):
            continue
        if part := hosts.of_host(found[2]):
            yield part


def _upper(name: str) -> str:
    return re.sub(r"[\W_]+", "_", name).upper()


def _settings(container: Container) -> Iterator[tuple[str, Keys]]:
    """Whom each is about, as its name says; empty: all."""
    for name, (value, where) in container.variables.items():
        found, text = _SETTING.fullmatch(_upper(name)), (value or "").strip()
        if not found or _SECRET.search(_upper(name)):
            continue
        whom, why = found["whom"] or "", f"{where} {name}"
        whom = "" if re.fullmatch(r"HTTP|GRPC|RPC|CLIENT|UPSTREAM|DEFAULT", whom) else whom
        if found["timeout"]:
            if timeout := _timeout(text, found["unit"], why):
                yield whom, {"timeout": timeout}
        elif not re.fullmatch(r"[0-9]{1,5}", text):
            continue
        elif not found["pool"]:
            attempts = int(text) + bool(found["retries"])
            why += ", and the first attempt" * bool(found["retries"] and attempts > 1)
            yield whom, {"retry": Fact({"attempts": min(attempts, 1000)} if attempts > 1 else "none", why)}
        elif size := int(text):
            full = {"min_connections": size} if "HIKARI" in name.upper() else {}
            yield whom, {"transport": Fact({"tcp": {"max_connections": size, "max_idle": size} | full}, why)}


def _timeout(text: str, unit: str | None, why: str) -> Fact | None:
    if re.fullmatch(r"[0-9]{1,7}(\.[0-9]{1,6})?", text):
        is_ms = unit.startswith("M") if unit else float(text) >= LONGEST_S
        why += "" if unit else f", taken as {'milliseconds' if is_ms else 'seconds'}"
        text += "ms" if is_ms else "s"
    seconds = duration_of(text)
    return Fact(format_duration(seconds), why) if seconds else None


def duration_of(text: str) -> float | None:
    """Of `1m30s`, as Go reads it, and of what a scenario may say; None where it is neither."""
    units = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "µs": 1e-6, "ns": 1e-9}
    piece = r"([0-9]{1,9}(?:\.[0-9]{1,9})?)(ms|us|µs|ns|h|m|s)"
    if re.fullmatch(f"(?:{piece})+", text):
        return round(sum(float(number) * units[unit] for number, unit in re.findall(piece, text)), 9)
    try:
        return float(parse_duration(text))
    except UnitError:
        return None
