"""Find the data stores that variables refer to without naming a service: managed databases and addresses in Secrets.

A store outside the files is named after its product. Its host name never leaves this module.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, MutableMapping
from typing import NamedTuple

from sim.core.words import listed, service_name_stem, truncate_names
from sim.importers.command_lines import Variable
from sim.importers.known import Basis, Fact, ServiceLink, SystemPart
from sim.importers.manifests.calls.calls import (
    HostResolver,
    address_stem,
    is_queue_variable,
    parts_named_in,
)
from sim.importers.manifests.roles.containers import Container, describe_store
from sim.importers.manifests.roles.source_code import setting_name
from sim.importers.manifests.roles.store_settings import is_dynamodb
from sim.importers.products import PRODUCTS, name_words, product_pattern

ANY_DATABASE, ANY_BROKER = "database", "broker"
"""The products of addresses whose variable does not tell the engine."""
_DATABASE_WORDS = {"db", "database", "datasource", "sql", "sqlalchemy", "jdbc", "connectionstrings"}
_ENGINE_SUFFIXES = ("CONNECTION", "ENGINE", "TYPE", "DIALECT", "ADAPTER", "CLIENT", "DRIVER", "VENDOR")
_UNUSED_WORDS = {"test", "testing", "dev", "local", "shadow", "exporter", "bind", "listen"}
_URL = re.compile(r"(?:jdbc:|r2dbc:)?([a-z][a-z0-9]*)(?:\+[\w+]+)?://(?:\S*@)?([^/?,;\s]*)", re.IGNORECASE)
_PRIVATE_IP = r"(?:10|172\.(?:1[6-9]|2[0-9]|3[01])|192\.168)\.[0-9.]+"
_IN_CLUSTER = re.compile(rf"\.svc\b|^{_PRIVATE_IP}$|^host\.docker\.internal$")
"""Hosts with a dot that may still be a service of the files: a cluster IP, or a port published on Docker's host."""
EMBEDDED = re.compile(
    r"^(sqlite|file|jdbc:(h2|sqlite|hsqldb|derby))|^[./]|:memory:"
    r"|(?i:(source|filename)=[^;]{0,300}\.db|\.sqlite3?)(;|$)"
)
_EMBEDDED_ENGINE = re.compile(
    rf"(DB|DATABASE)_({'|'.join(_ENGINE_SUFFIXES)}|BACKEND|URL)=((in.?)?memory$|sqlite)", re.IGNORECASE
)
_SQL_SERVER = re.compile(r"initial catalog=|,1433\b|user( id)?=sa;|trustservercertificate", re.IGNORECASE)
_MAX_REMOTE_STORES = 10
LOOPBACK = ("localhost", "127.0.0.1", "0.0.0.0", "[::1]")


class StoreAddress(NamedTuple):
    """A variable that holds the address of a store. `host` is empty if the files do not give the value."""

    product: str
    host: str
    variable: str
    where: str
    servers: int = 1
    """The number of hosts that the address lists."""


class StoreFinder:
    """Links containers to the stores that their variables refer to, and adds those that the files do not have.

    Args:
        parts: all services of the manifests. Stores outside the files are added to it.
        clients: each workload with its containers, the main one first, and the host names that it can use.
    """

    def __init__(
        self,
        parts: MutableMapping[str, SystemPart],
        clients: Iterable[tuple[SystemPart, list[Container], HostResolver]],
    ) -> None:
        self.parts = parts
        self._by_product = defaultdict[str, list[SystemPart]](list)
        self._by_owner: dict[tuple[str, str], SystemPart] = {}
        self._external: dict[tuple[str, str], SystemPart] = {}
        self._last_number = Counter[str]()
        self._guessed = list[str]()
        applications = [client for client in clients if client[0].role == "service" or client[0].is_pooler]
        for part, containers, hosts in applications:
            self._identify_custom_stores(part, containers[0], hosts)
        for part in [part for part in parts.values() if part.role in ("database", "broker")]:
            self._index_store(part)
        self._declared = set(self._by_product)
        addresses = [
            address
            for part, containers, hosts in applications
            if part.role not in ("database", "broker")
            for address in self._unresolved(containers, hosts)
        ]
        # Addresses with a known host and engine go first, so that an address in a Secret can refer to the same store.
        for address in sorted(addresses, key=lambda found: (found.product == ANY_DATABASE, not found.host)):
            if address.product != ANY_BROKER and not self._candidates(address):
                self._add_store(address)
        for part, containers, hosts in applications:
            remote = self._remote_in_files(containers[0], hosts) if part.role == "service" else []
            if len(remote) > _MAX_REMOTE_STORES:
                part.remarks.append(f"only the first {_MAX_REMOTE_STORES} of its {len(remote)} stores were added")
            for address in remote[:_MAX_REMOTE_STORES]:
                if not self._candidates(address):
                    self._add_store(address)
        for part, containers, hosts in applications:
            for address in self._implied_databases(containers[0], hosts) if part.role == "service" else ():
                if not self._candidates(address):
                    self._add_store(address)

    def _notes(self) -> list[str]:
        """Return a note on the stores that were added although the files do not give their host or their engine."""
        if not self._guessed:
            return []
        return [f"These stores are not in the files, and are guesses: {listed(truncate_names(self._guessed, 4))}."]

    def _implied_databases(self, container: Container, hosts: HostResolver) -> list[StoreAddress]:
        """Return the databases for which a project has both a driver and an address, if nothing else names one.

        Either alone is often left over from a template. The host is left open, because it is often for development.
        """
        if not container.drivers:
            return []
        databases = {ANY_DATABASE, *filter(is_database, PRODUCTS["addresses"])} - overridden_products(container)
        addresses = [address for address in _project_addresses(container) if address.product in databases]
        if any(hosts.by_host(address.host) for address in addresses):
            return []
        named = {
            address.product
            for address in addresses
            if address.product not in self._declared or address.host in LOOPBACK or self._candidates(address)
        }
        return [
            StoreAddress(product, "", "a driver", where)
            for product, where in container.drivers.items()
            if product in databases and named & {product, ANY_DATABASE}
        ]

    def _remote_in_files(self, container: Container, hosts: HostResolver) -> list[StoreAddress]:
        """Return the addresses in configuration files of products that neither the manifests nor variables have."""
        settings = container.explicit_settings()
        taken = overridden_products(container) | self._declared | {ANY_BROKER}
        return [
            address
            for address in store_addresses(Container("", "", "", settings))
            if address.product not in taken and address.host not in ("", *LOOPBACK) and not hosts.by_host(address.host)
        ]

    def _identify_custom_stores(self, client: SystemPart, container: Container, hosts: HostResolver) -> None:
        """Recognize a store with an unknown image by the scheme of a URL that leads to it."""
        for value, where in container.variables.values():
            url = _URL.match(value or "")
            product = _product_named([url[1].lower()]) if url else ""
            part = self.parts.get(hosts.by_host(url[2].partition(":")[0]) or "") if url and product else None
            if part and part is not client and not part.product and part.role in ("service", "database"):
                part.consumer = part.background = None
                part.keys.pop("concurrency", None)
                describe_store(part, product, "", where)

    def store_links(self, part: SystemPart, containers: list[Container], hosts: HostResolver) -> list[ServiceLink]:
        """Return the links of a part to the stores that its variables refer to without naming them."""
        links = []
        for address in self._unresolved(containers, hosts) if part.role == "service" or part.is_pooler else ():
            stores = self._candidates(address)
            own = self._by_owner.get((service_name_stem(part.name), address.product))
            if len(stores) > 1 and not own and address.product == ANY_DATABASE and not address.host:
                stores = [store for store in stores if address_product(store) != "mongo"]  # Its variables say MONGO.
            if store := stores[0] if len(stores) == 1 else own if not address.host else None:
                why = f"{address.where} {address.variable}" + ("" if address.host else ", by its name")
                # The name of any SQS URL has QUEUE in it, so that does not outweigh a worker's declared broker.
                holds_jobs = is_queue_variable(address.variable) and not _product_with("hosts", address.host)
                links.append(ServiceLink(part.name, store.name, why, holds_jobs=holds_jobs))
        if part.role != "service":
            return links
        implied = [
            ServiceLink(part.name, stores[0].name, f"{address.where} its driver")
            for address in self._implied_databases(containers[0], hosts)
            if len(stores := self._candidates(address)) == 1
        ]
        return links + self._file_links(part, containers[0], hosts) + implied

    def _file_links(self, part: SystemPart, container: Container, hosts: HostResolver) -> list[ServiceLink]:
        """Link a service to the only store of a product for which its configuration and code have no usable host."""
        overridden = overridden_products(container)
        remote = [
            ServiceLink(part.name, store.name, f"{address.where} a configuration file")
            for address in self._remote_in_files(container, hosts)
            for store in self._candidates(address)[:1]
        ]
        return remote + [
            ServiceLink(part.name, stores[0].name, f"{address.where} by the store's product")
            for address in _project_addresses(container)
            if address.host in LOOPBACK or not (_is_remote(address.host) or hosts.by_host(address.host))
            if address.product not in overridden
            if len(stores := self._by_product[address.product]) == 1
        ]

    def _unresolved(self, containers: list[Container], hosts: HostResolver) -> Iterator[StoreAddress]:
        """Yield the addresses that match no service. `localhost` is a default in an env file that is either overridden
        or unused, unless a sidecar forwards it or the container is on the host's network."""
        has_pooler = any(
            product_pattern("images", "poolers").fullmatch(other.image_short_name) for other in containers[1:]
        )
        for address in store_addresses(containers[0]):
            value = containers[0].variables[address.variable].value
            if (
                any(parts_named_in(value, hosts, is_address=True))
                if value and not _product_with("resources", address.variable)
                else hosts.by_variable(address_stem(address.variable) or "")
            ):
                continue
            if address.host and address_stem(address.variable) is None and address.product in self._declared:
                continue  # A URL in another kind of variable, such as that of a migration tool, proves little.
            if address.host not in LOOPBACK:
                yield address
            elif has_pooler or containers[0].is_on_host_network or self._by_product[address.product]:
                yield address._replace(host="")

    def _candidates(self, address: StoreAddress) -> list[SystemPart]:
        """Return the stores that an address may refer to. A host outside the cluster is never a store of the files."""
        engines = filter(is_database, PRODUCTS["addresses"]) if address.product == ANY_DATABASE else ()
        for product in (address.product, *engines):
            if (product, address.host) in self._external:
                return [self._external[product, address.host]]
        is_emulated = address.product in self._declared and _product_with("hosts", address.host)
        if _is_remote(address.host) and not is_emulated:
            return []
        if address.product == ANY_BROKER:
            return self._by_product[ANY_BROKER] or self._by_product["jobs"]
        return self._by_product[address.product] or (self._by_product[""] if is_database(address.product) else [])

    def _index_store(self, part: SystemPart) -> None:
        product = address_product(part)
        keys = [product] if product or not part.product else []
        keys += [
            name
            for name, entry in PRODUCTS["addresses"].items()
            if "emulators" in entry and part.product.startswith(entry["emulators"])
        ]
        if part.role == "broker":
            keys.append(ANY_BROKER)
        elif is_general_database(part):
            keys.append(ANY_DATABASE)
        keys += ["jobs"] if can_hold_jobs(part) else []
        for key in keys:
            self._by_product[key].append(part)
            self._by_owner[service_name_stem(re.sub(r"[-_][^-_]*$", "", part.name)), key] = part

    def _add_store(self, address: StoreAddress) -> None:
        name = address.product
        while name in self.parts:
            self._last_number[address.product] += 1
            name = f"{address.product}-{self._last_number[address.product] + 1}"
        part = SystemPart(name, f"{address.where} {address.variable}: outside these files")
        is_assumed = address.product == ANY_DATABASE
        product = PRODUCTS["assumed"]["database"] if is_assumed else address.product
        describe_store(part, PRODUCTS["addresses"][product].get("image", product), "", address.where)
        if is_assumed and part.store:
            part.origin += "; its engine was assumed"
        if is_assumed or not address.host:
            engine = f"; {PRODUCTS['assumed']['database']} was assumed" if is_assumed else ""
            self._guessed.append(f"{name} ({address.where} {address.variable}{engine})")
        mark_managed(part, address.servers)
        self.parts[name] = self._external[address.product, address.host] = part
        self._index_store(part)


def _is_remote(host: str) -> bool:
    return "." in host and not _IN_CLUSTER.search(host)


def _project_addresses(container: Container) -> Iterator[StoreAddress]:
    """Yield the store addresses in a service's configuration files and code."""
    settings = {name: Variable(value or None, where) for name, (value, where) in container.file_settings.items()}
    for found in container.code.addresses:
        if (name := setting_name(found) or "URL") not in container.variables:
            settings.setdefault(name, Variable(found.value or None, found.where))
    return store_addresses(Container("", "", "", settings))


def overridden_products(container: Container) -> set[str]:
    """Return the products whose addresses in files give way to variables. Any database overrides all others."""
    products = {address.product for address in store_addresses(container)}
    if ANY_DATABASE in products or any(map(is_database, products)):
        products |= {ANY_DATABASE, *filter(is_database, PRODUCTS["addresses"])}
    if any(_EMBEDDED_ENGINE.match(f"{name}={value}") for name, (value, _) in container.variables.items()):
        products |= {ANY_DATABASE, *PRODUCTS["assumed"]["sql_engines"]}
    return products


def mark_managed(part: SystemPart, servers: int = 1) -> None:
    """Mark the size of a store as assumed, because its servers are not in the files."""
    why = "the servers that its address lists" if servers > 1 else "assumed: its servers are not in these files"
    part.keys["instances"] = Fact(servers, why, Basis.GUESSED if servers > 1 else Basis.ASSUMED)
    if part.store:
        part.store = Fact(part.store.value, part.store.why, Basis.ASSUMED)


def address_product(part: SystemPart) -> str:
    """Return the key under `addresses` in `products.toml` for the protocol of a store, or ""."""
    name = next(iter(part.store.value)) if part.store and not is_dynamodb(part.product) else part.product
    return next(
        (
            product
            for product, known in PRODUCTS["addresses"].items()
            if name.startswith(product) or ("same" in known and re.fullmatch(known["same"], name))
        ),
        "",
    )


def can_hold_jobs(part: SystemPart) -> bool:
    """Return whether a part is a cache that job queues commonly use as their broker, such as Redis."""
    return part.role == "database" and bool(PRODUCTS["addresses"].get(address_product(part), {}).get("holds_jobs"))


def is_general_database(part: SystemPart) -> bool:
    """Return whether a part is a relational or document database, or a database of unknown kind."""
    return part.role == "database" and (not part.product or is_database(address_product(part)))


def is_database(product: str) -> bool:
    """Return whether a variable such as `DATABASE_URL` can mean this product."""
    return bool(PRODUCTS["addresses"].get(product, {}).get("is_database"))


def store_addresses(container: Container) -> Iterator[StoreAddress]:
    """Yield the variables of a container that hold the address of a data store or a broker."""
    for name, (value, where) in container.variables.items():
        stem, url = address_stem(name), _URL.match(value or "")
        owner = _product_with("resources", name)  # AWS's clients need no address.
        if value == "" or (stem is None and not (url or owner)) or _UNUSED_WORDS.intersection(name_words(name)):
            continue
        if owner:
            yield from [] if _has_address(container, owner) else [StoreAddress(owner, "", name, where)]
            continue
        place = (
            url[2]
            if url
            else re.split(r"[,;\s]", re.sub(r"(?i)^.*\b(host|server|data source)=(tcp:)?", "", (value or "")[:500]))[0]
        )
        host, port = re.fullmatch(r"(.*?)(?::([0-9]*))?", place).groups("")  # type: ignore[union-attr]
        if url and not url[1].lower().startswith("http"):
            product = _product_named([url[1].lower()]) or _product_with("scheme", url[1])
        elif stem is not None and not EMBEDDED.search(value or ""):
            product = _product_with("hosts", host) or _product_of_variable(container, stem, port, is_http=bool(url))
            product = "mssql" if product == ANY_DATABASE and _SQL_SERVER.search(value or "") else product
        else:
            continue
        if product:
            yield StoreAddress(
                product,
                host.lower() if re.fullmatch(r"[\w.\[\]:-]+", host) else "",
                name,
                where,
                min(len(re.findall(r":[0-9]+,", value or "")) + 1, 9),
            )


def _has_address(container: Container, product: str) -> bool:
    return any(
        value and guess_store_product(address_stem(name) or "", []) == product
        for name, (value, _) in container.variables.items()
    )


def _product_with(key: str, text: str) -> str:
    """Return the product whose pattern under `key` matches a text, or ""."""
    known = PRODUCTS["addresses"].items()
    return next((name for name, entry in known if key in entry and re.fullmatch(entry[key], text)), "")


def _product_of_variable(container: Container, stem: str, port: str, *, is_http: bool) -> str:
    """Infer the product from a variable's name, else from related variables such as `DB_ENGINE` and `DB_PORT`."""
    words = [word for word in stem.lower().split("_") if word]
    if product := _product_named(words[::-1]):
        return product if not is_http or PRODUCTS["addresses"][product].get("speaks_http") else ""
    if is_http or not _DATABASE_WORDS.intersection(words):
        return ANY_BROKER if not is_http and "broker" in words else ""

    def related(suffix: str) -> str:
        variable = container.variables.get(f"{stem}_{suffix}")
        return (variable.value or "") if variable else ""

    engine = name_words(" ".join(map(related, _ENGINE_SUFFIXES)))
    if "sqlite" in engine:
        return ""
    return guess_store_product(" ".join(engine), [port or related("PORT")]) or ANY_DATABASE


def guess_store_product(name: str, ports: list[str]) -> str:
    """Return the store that a word of a name or a default port suggests, or ""."""
    by_port = (product for product, known in PRODUCTS["addresses"].items() if str(known.get("port")) in ports)
    return _product_named(name_words(name)) or next(by_port, "")


def _product_named(words: Iterable[str]) -> str:
    known = PRODUCTS["addresses"].items()
    return next((name for word in words for name, entry in known if re.fullmatch(entry["words"], word)), "")
