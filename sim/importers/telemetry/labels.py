"""What a span is about, from its name and attributes: the same words whichever format it came in.

Source: OpenTelemetry's semantic conventions 1.38 for HTTP, RPC, databases and messaging, with the names that they had
before 1.21, and OpenTracing's.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from sim.importers.telemetry import patterns
from sim.systems.stores import STORES, Store

INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)
"""Kinds of spans, by OTLP's numbers."""
SENDERS = (CLIENT, PRODUCER)
KINDS: dict[Any, int] = {
    spelling: number
    for number, name in enumerate(("internal", "server", "client", "producer", "consumer"), 1)
    for spelling in (number, str(number), name, name.upper(), name.title(), f"SPAN_KIND_{name.upper()}")
}
ID = "*"
"""Stands for a part of a path that differs from request to request."""
UNKNOWN = "unknown"
METHODS = frozenset({"GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS"})
CONNECTS = ("connect", "pg.connect", "pg-pool.connect")
"""Span names of OpenTelemetry's instrumentations for SQLAlchemy (0.66b2) and node-postgres (0.76)."""
_QUEUE_TAGS = [kind.queue_tag for kind in STORES.values() if issubclass(kind, Store) and kind.queue_tag]
_NAMES = {
    "method": ("http.request.method", "http.method"),
    "route": ("http.route", "url.template"),
    "url": ("url.path", "http.target", "http.path", "url.full", "http.url", "http.uri"),
    "full_url": ("url.full", "http.url"),
    "status": ("http.response.status_code", "http.status_code"),
    "agent": ("user_agent.original", "http.user_agent", "user_agent"),
    "rpc": ("rpc.method",),
    "peer": ("peer.service",),
    "host": ("server.address", "net.peer.name", "peer.hostname", "peer.address", "net.peer.ip", "network.peer.address"),
    "port": ("server.port", "net.peer.port", "peer.port", "network.peer.port"),
    "store": ("db.system.name", "db.system", "db.type"),
    "database": ("db.namespace", "db.name", "db.instance"),
    "operation": ("db.operation.name", "db.operation"),
    "table": ("db.collection.name", "db.sql.table", "db.mongodb.collection"),
    "statement": ("db.query.text", "db.statement", "sql.query"),
    "broker": ("messaging.system",),
    "queue": ("messaging.destination.name", "messaging.destination", "message_bus.destination", *_QUEUE_TAGS),
    "action": ("messaging.operation.type", "messaging.operation"),
    "error": ("error", "otel.status_code"),
    "sampler": ("sampler.type",),
    "sampled": ("sampler.param",),
    "tracestate": ("w3c.tracestate",),
    "cluster": ("upstream_cluster",),
    "tail": ("tailsampling.policy",),
}
WANTED = frozenset(name for names in _NAMES.values() for name in names)
"""Attributes of spans that are read."""
INSTANCE = ("service.instance.id", "k8s.pod.name", "container.id", "host.name", "hostname", "client-uuid", "ip")
"""Attributes of resources that tell the instances of a service apart, the best first."""
_MEANING = {name: [(of, names.index(name)) for of, names in _NAMES.items() if name in names] for name in WANTED}
_VARIABLE = re.compile(
    r"[0-9]+|(?=.*[0-9])[0-9a-f-]{8,}|.*[0-9]{3}.*|(?=(?:.*[0-9]){2})[a-z0-9]{10,}|[{<:*].*|.*[@%=].*"
)
_URL = re.compile(r"(?:[a-z][a-z0-9+.-]*://(?:[^/@]*@)?([^/?#]*))?([^?#]*)", re.IGNORECASE)
_TABLE = re.compile(r"\b(?:from|into|update)\s+[\"`]?(?:\w+[\"`]?\.[\"`]?)?([a-z_]\w*)", re.IGNORECASE)
_THRESHOLD = re.compile(r"(?:^|,)\s*ot=(?:[^,]*;)?(?:th:([0-9a-f]{1,14})|p:([0-9]{1,2}))(?:[;,\s]|$)")


_IN_PATHS = re.compile(r"\?.*|(?<=[/ ])(?:[0-9]+|[0-9a-f]{8}[0-9a-f-]{8,})(?=[/ ?]|$)")
_IN_QUERIES = re.compile(r"'[^']*'|(?<=[ (=,:])[0-9][\w.-]*|(?<=[ :])[0-9a-f]{8}[0-9a-f-]{8,}")
_VALUES = dict.fromkeys(_NAMES["url"], _IN_PATHS) | dict.fromkeys(_NAMES["statement"], _IN_QUERIES)
_VALUES["w3c.tracestate"] = re.compile(r"(?<=rv:)[0-9a-f]+")
OF_SERVERS = WANTED - {*_NAMES["host"], *_NAMES["port"]}
"""Attributes that are read of other spans than those of clients."""


def without_values(attributes: Iterable[tuple[str, Any]]) -> list[tuple[str, Any]]:
    """With 0 for the ids and numbers that make each path and query another one. Their label stays the same."""
    return [
        (key, _normalized(key, value) if key in _VALUES and isinstance(value, str) else value)
        for key, value in attributes
    ]


@lru_cache(maxsize=1 << 10)
def _normalized(key: str, value: str) -> str:
    """Return the text without its values. The cache pays off for long statements with a constant, as in `LIMIT 21`."""
    return _VALUES[key].sub(_zero, value)


def _zero(found: re.Match[str]) -> str:
    return "?" if found[0][0] == "?" else "0"


class Label(NamedTuple):
    """All that is known of a span but its place and its times. Many spans share one."""

    service: str
    instance: str
    kind: int
    method: str
    """Of HTTP."""
    operation: str
    """A path such as `/rooms/*`, a method of RPC, a query, or the span's name."""
    is_route: bool
    """The program itself named the operation, so no part of it is a value."""
    peer: str
    """The service that a client says it calls."""
    address: str
    """Where it calls it: host, port and database."""
    store: str
    """The kind of database or broker."""
    queue: str
    failed: bool
    is_probe: bool
    is_polling: bool
    """A consumer that waits for messages, and does not handle one."""
    is_sidecar: bool
    """Istio's proxy in front of a service."""
    kept: float
    """The probability with which its trace was sampled; 0: it does not say."""
    is_tail_sampled: bool
    is_connect: bool
    """A database client waits for a connection from its pool, or opens one. It sends no query."""
    shape: int
    """Tells apart the SQL statements or the routes that share an operation; 0 if there is nothing to tell apart."""
    shape_name: str
    """A few words that describe the shape, such as `count search` or `depth 2`."""


def instance_of(resource: Mapping[str, Any]) -> str:
    name = next((key for key in INSTANCE if resource.get(key)), "")
    process = resource.get("process.pid") if name != INSTANCE[0] else None
    return f"{resource.get(name, '')}{f'/{process}' if process else ''}"


def label_of(service: str, instance: str, name: str, kind: int, failed: bool, attributes: Mapping[str, Any]) -> Label:
    """`failed`: by the span's status. A client that was told 404 has its answer, though its status is an error."""
    of, ranks = dict.fromkeys(_NAMES, ""), dict[str, int]()
    for key, value in attributes.items():
        for meaning, rank in _MEANING[key]:
            if rank < ranks.get(meaning, len(WANTED)) and value not in (None, ""):
                of[meaning], ranks[meaning] = str(value), rank
    status = int(of["status"]) if of["status"].isdecimal() else 0
    is_refused = status >= 500 or status in (408, 429)
    failed = is_refused or (status < 400 and (failed or of["error"].lower() in ("true", "error", "1")))
    method, operation, is_route = _operation(name, of)
    host = of["host"] + (f":{of['port']}" if of["port"] and of["host"] else "")
    address = host or _URL.match(of["full_url"])[1] or ""  # type: ignore[index]
    is_client = kind in SENDERS
    return Label(
        service or UNKNOWN,
        instance,
        kind,
        method,
        operation,
        is_route,
        of["peer"] if is_client else "",
        address + (f"/{of['database']}" if of["database"] else "") if is_client else "",
        of["store"] or of["broker"],
        of["queue"],
        failed,
        of["agent"].startswith(
            ("kube-probe", "ELB-HealthChecker", "GoogleHC", "Consul Health", "Prometheus", "Envoy/HC")
        ),
        of["action"] in ("receive", "poll"),
        kind == SERVER and of["cluster"].startswith("inbound|"),
        _kept(of),
        bool(of["tail"]),
        kind == CLIENT and bool(of["store"]) and name in CONNECTS,
        *_shape(of),
    )


def _shape(attributes: Mapping[str, str]) -> tuple[int, str]:
    """Return `Label.shape` and `Label.shape_name`."""
    if attributes["statement"]:
        return patterns.statement_shape(attributes["statement"])
    route = attributes["route"]
    is_regex = patterns.is_regex(route)
    shape = patterns.checksum(route) if is_regex else 0
    if route.strip("/*") and attributes["url"] and patterns.is_catch_all(route_template(route) if is_regex else route):
        path = _URL.match(attributes["url"])[2]  # type: ignore[index]
        return shape, f"depth {sum(map(bool, path.split('/')))}"
    return shape, ""


def _operation(name: str, of: Mapping[str, str]) -> tuple[str, str, bool]:
    """Method, operation, and whether that is a route."""
    words = name.split()
    words = words[1:] if words[1:] and words[0].upper() == "HTTP" else words
    said = words[0].upper().rstrip(":") if words else ""
    method = of["method"].upper() or (said if said in METHODS and not of["store"] else "")
    if of["rpc"]:
        return "", of["rpc"].rpartition("/")[2], True
    if of["store"] or of["statement"]:
        verb = of["operation"] or next(iter(of["statement"].split() or words), "query")
        table = of["table"] or (found[1] if (found := _TABLE.search(of["statement"][:2000])) else "")
        return "", template(f"{verb} {table}".strip().lower(), " "), True
    if of["route"].strip("/*") or of["route"] == "/":
        return method, route_template(of["route"]), True
    path = _URL.match(of["url"])[2] or ("/" if of["url"] else "")  # type: ignore[index]
    path = path or next((word for word in words if word.startswith("/")), "")
    if path and method:
        return method, template(path, "/"), False
    if "/" in name and " " not in name and "." in name.rpartition("/")[0]:  # package.Service/Method
        return "", name.rpartition("/")[2].lower(), True
    return "", template(name.lower(), "/" if "/" in name else " "), "/" not in name


def route_template(route: str) -> str:
    """Return the readable form of a route that a server declared, which may be a regular expression."""
    return patterns.readable_route(route) if patterns.is_regex(route) else template(route, "/")


def template(path: str, between: str) -> str:
    """`/items/*` of `/items/42` and of `/items/<int:key>`."""
    parts = path.partition("?")[0].rstrip("/").split(between)
    return between.join(ID if _VARIABLE.fullmatch(part.lower()) else part for part in parts) or "/"


def _kept(of: Mapping[str, str]) -> float:
    """By `ot=th:…` (TraceState: Probability Sampling), by its forerunner `ot=p:…`, or by Jaeger's tags."""
    if found := _THRESHOLD.search(of["tracestate"]):
        return 1.0 - int(found[1].ljust(14, "0"), 16) / 2**56 if found[1] else 2.0 ** -int(found[2])
    try:
        kept = float(of["sampled"]) if of["sampler"] == "probabilistic" else 0.0
    except ValueError:
        return 0.0
    return kept if 0.0 < kept <= 1.0 else 0.0
