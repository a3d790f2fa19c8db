"""Infer the role and the concurrency of a container from its image, command and environment, in any kind of
manifest."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.importers.command_lines import (
    CommandLine,
    Variable,
    infer_server,
    short_image_name,
)
from sim.importers.known import Basis, Fact, QueueConsumer, SystemPart
from sim.importers.manifests.roles.address_origins import AddressOrigin
from sim.importers.manifests.roles.concurrency import add_concurrency
from sim.importers.manifests.roles.guessed_limits import mark_guessed_limits
from sim.importers.manifests.roles.limits import ConfigFile, read_limits
from sim.importers.manifests.roles.messaging import read_messaging, with_code_evidence
from sim.importers.manifests.roles.source_code import SourceCode
from sim.importers.manifests.roles.store_settings import (
    describe_quorum_store,
    is_quorum_product,
    parse_lock_timeout,
)
from sim.importers.manifests.roles.workers import infer_background, infer_consumer, is_monitoring_command, runs_server
from sim.importers.products import PRODUCTS, name_suggests, name_words, product_pattern
from sim.systems.stores import STORES, BrokerStore, Store, names_of


@dataclass
class Container(CommandLine):
    """A container's image, command, variables and mounted configuration files."""

    files: list[tuple[str, str]] = field(default_factory=list)
    """The mounted configuration files as (text, location). They may hold secrets."""
    file_targets: dict[str, str] = field(default_factory=dict)
    """The path of each of these files inside the container, by its location."""
    limit_files: list[ConfigFile] = field(default_factory=list)
    """Further files, in which only limits are looked for."""
    file_settings: dict[str, Variable] = field(default_factory=dict)
    """The values in its structured configuration files, named like variables. Only addresses and topics are read."""
    code: SourceCode = field(default_factory=SourceCode, kw_only=True)
    drivers: dict[str, str] | None = field(default=None, kw_only=True)
    """The location of each store's client library in its package files, or None if it has no such file."""
    unique_variables: set[str] = field(default_factory=set)
    """The names of the variables that no other service of the deployment has with the same value."""
    template_variables: dict[str, Variable] = field(default_factory=dict)
    """The variables in a template such as `.env.example` beside its Procfile."""
    is_on_host_network: bool = False
    origins: dict[str, AddressOrigin] = field(default_factory=dict, kw_only=True)
    """The origin of each variable or setting that is not explicit, by its location."""
    dropped_variables: set[str] = field(default_factory=set, kw_only=True)
    """The variables that were removed because the service does not seem to use them."""
    has_entrypoint: bool = field(default=False, kw_only=True)
    """Whether the manifest replaces the image's `ENTRYPOINT`, which also discards its `CMD`."""
    has_arguments: bool = field(default=False, kw_only=True)
    """Whether the manifest replaces the image's `CMD`."""
    as_declared: CommandLine | None = field(default=None, kw_only=True)
    """The container before it was completed from a Dockerfile that its manifest does not name."""
    lacks_variables: bool = field(default=False, kw_only=True)
    """Whether an env file, ConfigMap or Secret with some of its variables is missing."""
    start_folder: str = field(default="", kw_only=True)
    """The folder to which its start script changes."""
    unknown_start: str = field(default="", kw_only=True)
    """The location of a start script whose server or worker could not be determined."""

    def origin_of(self, where: str) -> AddressOrigin:
        """Return the origin of the variable or setting at a location."""
        return self.origins.get(where, AddressOrigin.EXPLICIT)

    def explicit_settings(self) -> dict[str, Variable]:
        """Return `file_settings` without those of the project's env file or its template."""
        return {name: setting for name, setting in self.file_settings.items() if setting.where not in self.origins}


TOOLS = re.compile(f"{product_pattern('images', 'tools').pattern}|{names_of('tools')}")
"""Monitoring, administration and discovery products, which are not on the request path."""
LOADS, BROKERS = product_pattern("images", "loads"), product_pattern("images", "brokers")
DATABASES = re.compile(
    f"(?:{product_pattern('images', 'databases').pattern})(?:{product_pattern('images', 'database_suffixes').pattern})?"
)
_DATA_STORE_IMAGES = [
    kind.images
    for kind in STORES.values()
    if issubclass(kind, Store) and kind.images and not issubclass(kind, BrokerStore)
]
STORE_WORD = f"(?:db|database|mongo(?:db)?|mysql|mariadb|{'|'.join(_DATA_STORE_IMAGES)})"
OWN_STORE = re.compile(rf"(?:(.+)[-_])?{STORE_WORD}")
"""Matches the name of a data store, optionally prefixed with the name of the service that owns it."""
PROXIES: dict[str, dict[str, str]] = PRODUCTS["proxies"]
"""Known proxies with their profiles, or else with their default call policies."""


_GATEWAY_NAME = re.compile(r"gateway|(?:^|[-_.]|api)gw(?:$|[-_.])|zuul|ocelot|^edge(?:-serv\w+)?$", re.IGNORECASE)
WORKLOAD_SUFFIX = re.compile(r"-(dep(l(oy(ment)?)?)?|replicaset|stateful-?set|sts|pod)$")
_OTHER_GATEWAY = re.compile(
    r"pay|sms|mail|push|mqtt|llm|(?<![a-z])(open)?ai[-_.]?(gateway|gw)|egress|outbound", re.IGNORECASE
)
_ROUTE_SETTING = re.compile(
    r"(?:CLOUD_GATEWAY|ZUUL)_\w*(?:ROUTES|LOCATOR)|ROUTES_\w*DOWNSTREAM|REVERSEPROXY_+CLUSTERS", re.IGNORECASE
)


def is_tool(container: Container, name: str = "") -> bool:
    """Return whether a container's image or name is that of a tool. A name such as `registry` is ignored if the
    container runs an application server."""
    images = (container.image_short_name, short_image_name(container.base_image))
    names = (name.lower(), WORKLOAD_SUFFIX.sub("", name.lower().replace("_", "-")))
    is_application = name_suggests(name, "tools_or_applications") and runs_server(container)
    return any(map(TOOLS.fullmatch, images if is_application else (*images, *names)))


def describe_container(part: SystemPart, container: Container, *, needs_others: bool = False) -> None:
    """Set a part's role and the settings that its main container implies. The part has its `instances` already.

    For a custom image, its base image or the part's name may identify the product: `nginx: {build: ./proxy}`. But a
    `shop-mysql` that depends on other services is an application.
    """
    needs_others = needs_others or any(name.endswith(("_HOST", "_URL", "_URI")) for name in container.variables)
    names = (
        container.image_short_name,
        short_image_name(container.base_image).removesuffix("-unprivileged"),
        part.name.lower(),
    )
    product = next(filter(_is_known_product, names), container.image_short_name)
    part.also += [value for value, _ in [container.variables.get("OTEL_SERVICE_NAME", (None, ""))] if value]
    part.program = part.program or container.image
    mounted = [ConfigFile(container.file_targets.get(where, ""), text, where) for text, where in container.files]
    container.limits = read_limits(container, [*mounted, *container.limit_files], part.remarks)
    if declared := container.as_declared:
        declared.limits = read_limits(declared, [*mounted, *container.limit_files], [])
    if is_tool(container, part.name) or (container.code.role == "tool" and not container.code.serves):
        part.role = "tool"
    elif LOADS.fullmatch(product) or LOADS.fullmatch(part.name.lower()):
        part.role = "load"
    elif any(map(product_pattern("images", "poolers").fullmatch, names)):
        part.role, part.is_pooler = "proxy", True
    elif _store_kind(product) or DATABASES.fullmatch(product) or BROKERS.fullmatch(product):
        describe_store(part, product, _store_settings(container), container.where)
        part.background = infer_background(part.name, CommandLine("", "", ""))  # as `db-backup`, with the same image
    elif proxy := _proxy_product(product, container):
        part.role, part.product = "proxy", proxy
        for key, value in PROXIES[proxy].items():
            if key == "profile":
                part.keys[key] = Fact(value, f"{container.where} runs {proxy}")
            else:
                part.calling.setdefault(key, Fact(value, f"the default of {proxy}", Basis.ASSUMED))
    elif (last_word := "".join(name_words(part.name)[-1:])) in (*PROXIES, "proxy") and not _has_language(container):
        part.role, part.product = "proxy", last_word
    elif OWN_STORE.fullmatch(part.name.lower()) and not needs_others:
        part.role = "database"
    elif is_monitoring_command(part.name, container):
        part.role = "tool"
    else:
        _describe_application(part, container)
    if part.role == "database":
        part.max_connections = container.limits.get("max_connections")
    if part.background and part.role in ("database", "broker") and (needs_others or container.command):
        part.role, part.store = "tool", None


def promote_proxied_tools(parts: Mapping[str, SystemPart], proxied: Mapping[str, Container]) -> list[str]:
    """Make tools such as Grafana the application if there is no other, and return a note for each. `proxied` has what
    the proxies depend on."""
    if any(part.role == "service" for part in parts.values()):
        return []
    serving = product_pattern("images", "serving_tools")
    names = [name for name, container in proxied.items() if serving.fullmatch(container.image_short_name)]
    for name in names:
        parts[name].role = "service"
        _describe_application(parts[name], proxied[name])
    return [
        f"{name} was taken as the application, because a proxy depends on it and there is no other." for name in names
    ]


def is_store_image(container: Container) -> bool:
    """Return whether a container's image is that of a built-in store."""
    return _store_kind(container.image_short_name) is not None


def _is_application(name: str, image: str) -> bool:
    """Return whether neither a name nor an image is that of a known store, proxy or tool."""
    container = Container(image, "", "")
    return not (is_tool(container, name) or _is_known_product(container.image_short_name) or OWN_STORE.fullmatch(name))


def describe_store(part: SystemPart, product: str, settings: str, where: str) -> None:
    """Make a part a database or broker. `settings` has its options and variables, and may hold secrets."""
    kind, part.product = _store_kind(product), product
    part.role = "broker" if BROKERS.fullmatch(product) or (kind and issubclass(kind, BrokerStore)) else "database"
    if kind:
        part.store = Fact({kind.kind: kind.deployed(part.instance_count, settings)}, where)
    elif is_quorum_product(product):
        describe_quorum_store(part, product, where)
    if kind and kind.has_transactions:
        part.lock_timeout = parse_lock_timeout(settings, where)


def _store_settings(container: Container) -> str:
    """Return the configuration files, options and variables of a store as one text, those with precedence first."""
    variables = (f"{name}={variable.value}" for name, variable in container.variables.items())
    limits = (f"{name}={fact.value}" for name, fact in container.limits.items())
    return " ".join(
        [*limits, container.command, *variables, *(re.sub(r"#.*", "", text) for text, _ in container.files)]
    )


def _has_language(container: Container) -> bool:
    return bool(infer_server(container).language)


def _proxy_product(product: str, container: Container) -> str | None:
    image = container.image.partition("@")[0]
    is_named = (name for name in PROXIES if re.fullmatch(rf"{name}(-[a-z-]+)?|.*[-_]{name}", product))
    return next(is_named, None) or next((name for name in PROXIES if image.endswith(f"-{name}")), None)


def _describe_application(part: SystemPart, container: Container) -> None:
    part.listens |= runs_server(container)
    settings = container.file_settings | container.variables
    part.messaging = with_code_evidence(read_messaging(settings), container.code)
    part.is_gateway = bool(_GATEWAY_NAME.search(part.name) and not _OTHER_GATEWAY.search(part.name)) or any(
        map(_ROUTE_SETTING.search, settings)
    )
    part.is_gateway |= container.code.role == "gateway" and not name_suggests(part.name, "user_interfaces")
    is_backing = product_pattern("images", "backing").fullmatch(container.image_short_name)
    has_only_grpc = part.ports and all(re.fullmatch("500[5-9][0-9]", port) for port in part.ports)
    part.is_internal = bool(is_backing or has_only_grpc or name_suggests(part.name, "internal"))
    part.consumer = infer_consumer(part.name, container)
    part.background = None if part.consumer else infer_background(part.name, container)
    if part.background == "scheduler" and container.code.consumes and not infer_background("", container):
        part.background = None  # Only its name suggested a timer.
    is_server = part.listens or part.is_entry or part.is_gateway or container.code.serves
    if container.code.takes_jobs and not (part.consumer or part.background or is_server):
        evidence = Fact("", f"{container.code.takes_jobs} its code", Basis.GUESSED)
        part.consumer = QueueConsumer(evidence, keeps_jobs_in=PRODUCTS["assumed"]["job_lists"])
    add_concurrency(part, container, settings)
    if container.as_declared:
        mark_guessed_limits(part, container.as_declared, settings)
    if container.unknown_start:
        part.unknown_settings.append(f"parts of the command at {container.unknown_start}")


def runs_nginx(part: SystemPart) -> bool:
    """Return whether a described part is a proxy that reads nginx's configuration."""
    return part.role == "proxy" and part.product in ("nginx", "openresty")


def _is_known_product(product: str) -> bool:
    return bool(
        product in PROXIES or _store_kind(product) or DATABASES.fullmatch(product) or BROKERS.fullmatch(product)
    )


def _store_kind(product: str) -> type[Store] | None:
    kinds = (kind for kind in STORES.values() if issubclass(kind, Store) and kind.images)
    return next((kind for kind in kinds if re.fullmatch(kind.images, product)), None)
