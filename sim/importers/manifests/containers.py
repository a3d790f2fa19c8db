"""Infer the role and the concurrency of a container from its image, command and environment, in any kind of
manifest."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from sim.importers.command_lines import CommandLine, configured_workers, infer_server
from sim.importers.command_lines import Variable as Variable
from sim.importers.known import Basis, Fact, SystemPart
from sim.systems.stores import STORES, BrokerStore, Store, names_of


@dataclass
class Container(CommandLine):
    """A container's image, command, variables and mounted configuration files."""

    files: list[tuple[str, str]] = field(default_factory=list)
    """The mounted configuration files as (text, location). They may hold secrets."""


TOOLS = re.compile(
    r"jaeger.*|all-in-one|zipkin.*|grafana.*|prometheus.*|alertmanager|loki|tempo|promtail|alloy|mimir|victoria-?metrics"
    r"|.*exporter|cadvisor|opentelemetry-collector.*|otel-?col.*|otel-collector.*|fluent-?(bit|d).*|filebeat|logstash"
    r"|kibana|vector|datadog.*|visualizer|portainer.*|watchtower|autoheal|adminer|pgadmin4?|phpmyadmin|mongo-express"
    rf"|.*-commander|.*insight|{names_of('tools')}|mailhog|mailpit|maildev|certbot|swagger-ui|kiali|zookeeper"
    r"|cp-zookeeper|consul|eureka.*|(config|discovery|admin|tracing)-server|kube-state-metrics|metrics-server"
    r"|flower|.*-backup-local|.*-cleanup"
)
"""Monitoring, administration and discovery products, which are not on the request path."""
LOADS = re.compile(r".*load-?(gen|test).*|locust.*|k6|wrk2?|fortio|jmeter.*|gatling|vegeta|artillery|user-sim")
DATABASES = re.compile(
    r"(mysql|mariadb|percona|mongo(db)?|cassandra|scylla|couchdb|couchbase|cockroach(db)?|clickhouse|elasticsearch"
    r"|opensearch|influxdb|neo4j|mssql|minio|etcd|solr|meilisearch|qdrant|dynamodb)(-server|-local|-community.*)?"
)
_DATA_STORE_IMAGES = [
    kind.images
    for kind in STORES.values()
    if issubclass(kind, Store) and kind.images and not issubclass(kind, BrokerStore)
]
OWN_STORE = re.compile(rf"(?:(.+)[-_])?(?:db|database|mongo(?:db)?|mysql|mariadb|{'|'.join(_DATA_STORE_IMAGES)})")
"""Matches the name of a data store, optionally prefixed with the name of the service that owns it."""
BROKERS = re.compile(r"redpanda|nats(-streaming)?|activemq.*|pulsar|(eclipse-)?mosquitto")
PROXIES = {
    "nginx": {"balance": "nginx_round_robin", "timeout": "60s"},
    "openresty": {"balance": "nginx_round_robin", "timeout": "60s"},
    "haproxy": {"balance": "haproxy_roundrobin"},
    "envoy": {"balance": "envoy_round_robin", "timeout": "15s"},
    "traefik": {},
    "caddy": {"balance": "random"},
    "kong": {"timeout": "60s"},
}
"""Known proxies with their default call policies.

Sources: nginx's `proxy_read_timeout`, Envoy's `RouteAction.timeout`, Caddy's `lb_policy`, Kong's `read_timeout`. Only
nginx's configuration is read in full; from the others, only addresses are.
"""


def is_tool(container: Container, name: str = "") -> bool:
    return any(TOOLS.fullmatch(text) for text in (container.product, name.lower()))


def describe_container(part: SystemPart, container: Container, *, needs_others: bool = False) -> None:
    """Set a part's role and the settings that its main container implies. The part has its `instances` already.

    For a custom image, the part's name may identify the product: `nginx: {build: ./proxy}`. But a `shop-mysql` that
    depends on other services is an application.
    """
    needs_others = needs_others or any(name.endswith(("_HOST", "_URL", "_URI")) for name in container.variables)
    product = next(filter(_is_known_product, (container.product, part.name.lower())), container.product)
    part.also += [value for value, _ in [container.variables.get("OTEL_SERVICE_NAME", (None, ""))] if value]
    if is_tool(container, part.name):
        part.role = "tool"
    elif LOADS.fullmatch(product) or LOADS.fullmatch(part.name.lower()):
        part.role = "load"
    elif kind := _store_kind(product):
        part.role = "broker" if issubclass(kind, BrokerStore) else "database"
        text = " ".join(
            [container.command, *(f"{name}={variable.value}" for name, variable in container.variables.items())]
        )
        count = part.keys["instances"].value if "instances" in part.keys else 1
        part.store = Fact({kind.kind: kind.deployed(count, text)}, container.where)
    elif DATABASES.fullmatch(product) or BROKERS.fullmatch(product):
        part.role = "database" if DATABASES.fullmatch(product) else "broker"
    elif proxy := next(
        (
            name
            for name in PROXIES
            if re.fullmatch(rf"{name}(-[a-z-]+)?", product) or container.image.endswith(f"-{name}")
        ),
        None,
    ):
        part.role = "proxy"
        for key, value in PROXIES[proxy].items():
            part.calling.setdefault(key, Fact(value, f"the default of {proxy}", Basis.ASSUMED))
    elif OWN_STORE.fullmatch(part.name.lower()) and not needs_others:
        part.role = "database"
    else:
        _add_concurrency(part, container)


def runs_nginx(part: SystemPart, container: Container) -> bool:
    """Return whether a described part is a proxy that reads nginx's configuration."""
    return part.role == "proxy" and bool(re.search("nginx|openresty", f"{container.image} {part.name}"))


def _is_known_product(product: str) -> bool:
    return bool(
        product in PROXIES or _store_kind(product) or DATABASES.fullmatch(product) or BROKERS.fullmatch(product)
    )


def _store_kind(product: str) -> type[Store] | None:
    kinds = (kind for kind in STORES.values() if issubclass(kind, Store) and kind.images)
    return next((kind for kind in kinds if re.fullmatch(kind.images, product)), None)


def _add_concurrency(part: SystemPart, container: Container) -> None:
    part.server = server = infer_server(container)
    if server.language == "nodejs" and (server.processes is None or server.processes.value == 1):
        part.keys["concurrency"] = Fact("event_loop", f"{container.where} runs node")
    elif not server.is_event_loop and (workers := _worker_count(container)):
        part.keys["concurrency"] = Fact({"threads": {"workers": workers.value}}, workers.why)
    if procs := container.number("GOMAXPROCS"):
        part.keys["scheduler"] = Fact({"go": {"gomaxprocs": procs.value}}, procs.why)


def _worker_count(container: Container) -> Fact | None:
    """Return the number of requests that a replica serves at once: its processes times their threads."""
    processes, threads = configured_workers(container)
    if processes and threads:
        why = f"{processes.why}: {processes.value} processes of {threads.value} threads"
        return Fact(processes.value * threads.value, why)
    default = infer_server(container).processes
    return processes or threads or (default and Fact(default.value, default.why))
