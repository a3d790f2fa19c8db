"""Normalize a span's name and attributes into a label that is the same for all trace formats.

Source: OpenTelemetry's semantic conventions 1.39 for HTTP, RPC, databases, messaging and FaaS, with the names that they
had before 1.21, and OpenTracing's.
"""

import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from sim.importers.products import PRODUCTS
from sim.importers.telemetry import patterns
from sim.importers.telemetry.redaction import is_token, without_credentials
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
"""Placeholder for a path segment that differs from request to request."""
UNKNOWN = "unknown"
LOCKING_READ = " for update"
"""Suffix of the operation of a `SELECT` that waits for row locks."""
METHODS = frozenset({"GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS"})
CONNECTS = ("connect", "pg.connect", "pg-pool.connect")
"""Span names of OpenTelemetry's instrumentations for SQLAlchemy (0.66b2) and node-postgres (0.76)."""
GRPC_CODES = (
    *("ok", "cancelled", "unknown", "invalid_argument", "deadline_exceeded", "not_found", "already_exists"),
    *("permission_denied", "resource_exhausted", "failed_precondition", "aborted", "out_of_range", "unimplemented"),
    *("internal", "unavailable", "data_loss", "unauthenticated"),
)
"""The names of gRPC's status codes, by number."""
GRPC_FAILURES = (
    "unknown",
    "deadline_exceeded",
    "resource_exhausted",
    "unimplemented",
    "internal",
    "unavailable",
    "data_loss",
)
"""The codes that the conventions count as errors of a server, and the equivalent of HTTP's 429."""
_ERROR_RESPONSES = frozenset({"429", "500", "501", "resource_exhausted", "unimplemented", "internal", "data_loss"})
_NOT_HANDLING = ("receive", "poll", "settle", "ack", "nack", "reject", "commit")
"""Messaging operations that neither send nor process a message."""
_QUEUE_TAGS = [kind.queue_tag for kind in STORES.values() if issubclass(kind, Store) and kind.queue_tag]
_NAMES = {
    "method": ("http.request.method", "http.method"),
    "route": ("http.route", "url.template"),
    "url": ("url.path", "http.target", "http.path", "url.full", "http.url", "http.uri"),
    "full_url": ("url.full", "http.url"),
    "status": ("http.response.status_code", "http.status_code"),
    "agent": ("user_agent.original", "http.user_agent", "user_agent"),
    "rpc": ("rpc.method",),
    "rpc_status": ("rpc.response.status_code", "rpc.grpc.status_code"),
    "peer": ("service.peer.name", "peer.service"),
    "host": ("server.address", "net.peer.name", "peer.hostname", "peer.address", "net.peer.ip", "network.peer.address"),
    "port": ("server.port", "net.peer.port", "peer.port", "network.peer.port"),
    "store": ("db.system.name", "db.system", "db.type"),
    "database": ("db.namespace", "db.name", "db.instance"),
    "operation": ("db.operation.name", "db.operation"),
    "table": ("db.collection.name", "db.sql.table", "db.mongodb.collection"),
    "statement": ("db.query.text", "db.statement", "sql.query"),
    "consistency": tuple(PRODUCTS["attributes"]["consistency_level"]),
    "consistent_read": ("aws.dynamodb.consistent_read",),
    "trigger": ("faas.trigger",),
    "cold_start": ("faas.coldstart",),
    "broker": ("messaging.system",),
    "queue": ("messaging.destination.name", "messaging.destination", "message_bus.destination", *_QUEUE_TAGS),
    "action": ("messaging.operation.type", "messaging.operation", "messaging.operation.name"),
    "error": ("error", "otel.status_code"),
    "sampler": ("sampler.type",),
    "sampled": ("sampler.param",),
    "tracestate": ("w3c.tracestate",),
    "cluster": ("upstream_cluster",),
    "tail": ("tailsampling.policy",),
}
READ_ATTRIBUTES = frozenset(name for names in _NAMES.values() for name in names)
"""Names of the span attributes that the importer reads."""
INSTANCE = (
    *("service.instance.id", "faas.instance", "k8s.pod.name", "container.id"),
    *("host.name", "hostname", "client-uuid", "ip"),
)
"""Resource attributes that identify the instance of a service, the best first."""
_MEANING = {
    name: [(meaning, names.index(name)) for meaning, names in _NAMES.items() if name in names]
    for name in READ_ATTRIBUTES
}
_VARIABLE = re.compile(
    r"[0-9]+|(?=.*[0-9])[0-9a-f-]{8,}|.*[0-9]{3}.*|(?=(?:.*[0-9]){2})[a-z0-9]{10,}|[{<:*].*|.*[@%=].*"
)
_URL = re.compile(r"(?:[a-z][a-z0-9+.-]*://([^/?#]*))?([^?#]*)", re.IGNORECASE)
_TABLE = re.compile(r"\b(?:from|into|update)\s+[\"`]?(?:\w+[\"`]?\.[\"`]?)?([a-z_]\w*)", re.IGNORECASE)
_LOCKING_CLAUSE = re.compile(r"\bfor\s+(?:no\s+key\s+)?update\b(?!.*\b(?:nowait|skip\s+locked)\b)", re.I | re.S)
_THRESHOLD = re.compile(r"(?:^|,)\s*ot=(?:[^,]*;)?(?:th:([0-9a-f]{1,14})|p:([0-9]{1,2}))(?:[;,\s]|$)")


_IN_PATHS = re.compile(r"\?.*|(?<=[/ ])(?:[0-9]+|[0-9a-f]{8}[0-9a-f-]{8,})(?=[/ ?]|$)")
_IN_QUERIES = re.compile(r"'[^']*'|(?<=[ (=,:])[0-9][\w.-]*|(?<=[ :])[0-9a-f]{8}[0-9a-f-]{8,}")
_VALUES = dict.fromkeys(_NAMES["url"], _IN_PATHS) | dict.fromkeys(_NAMES["statement"], _IN_QUERIES)
_VALUES["w3c.tracestate"] = re.compile(r"(?<=rv:)[0-9a-f]+")
SERVER_ATTRIBUTES = READ_ATTRIBUTES - {*_NAMES["host"], *_NAMES["port"]}
"""Attributes that are read from spans other than client spans."""


def without_values(attributes: Iterable[tuple[str, Any]]) -> list[tuple[str, Any]]:
    """Replace the ids and numbers in paths and queries with 0, so that spans with the same label share a cache
    entry."""
    return [
        (key, _strip_literal_values(key, value) if key in _VALUES and isinstance(value, str) else value)
        for key, value in attributes
    ]


@lru_cache(maxsize=1 << 10)
def _strip_literal_values(key: str, value: str) -> str:
    """Return the text without its values. The cache pays off for long statements with a constant, as in `LIMIT 21`."""
    return _VALUES[key].sub(_placeholder_for, without_credentials(value))


def _placeholder_for(found: re.Match[str]) -> str:
    return "?" if found[0][0] == "?" else "0"


class SpanLabel(NamedTuple):
    """Everything about a span except its position in the trace and its times. Many spans share one label."""

    service: str
    instance: str
    kind: int
    method: str
    """The HTTP method."""
    operation: str
    """The operation of the span: a URL path such as `/rooms/*`, an RPC method, a query, or the span's name."""
    is_route: bool
    """Whether the program itself named the operation, so that no part of it is a parameter value."""
    peer: str
    """The called service, as named by the client."""
    address: str
    """The called address: host, port and database."""
    store: str
    """The kind of database or broker."""
    queue: str
    failed: bool
    is_probe: bool
    is_polling: bool
    """Whether the span is a consumer waiting for messages or acknowledging one, and not handling one."""
    is_sidecar: bool
    """Whether the span belongs to Istio's proxy in front of a service."""
    kept: float
    """The sampling probability of the span's trace, or 0 if not recorded."""
    is_tail_sampled: bool
    is_connect: bool
    """Whether the span is a DNS lookup, or a database client acquiring or opening a connection."""
    shape: int
    """Distinguishes the SQL statements or routes that share an operation; 0 if there is nothing to distinguish."""
    shape_name: str
    """A few words that describe the shape, such as `count search` or `depth 2`."""
    consistency: str = ""
    """The consistency level of a query in lower case, as Cassandra names it. DynamoDB's consistent read is `quorum`."""
    is_function: bool = False
    """Whether the span is an invocation of a serverless function."""
    is_cold_start: bool = False
    has_inferred_kind: bool = False
    """Whether the span was recorded as internal, and is taken as a call."""
    has_error_response: bool = False
    """Whether a call got an error status that does not suggest a timeout, unlike HTTP's 502 to 504."""


def instance_of(resource: Mapping[str, Any]) -> str:
    name = next((key for key in INSTANCE if resource.get(key)), "")
    process = resource.get("process.pid") if name != INSTANCE[0] else None
    return f"{resource.get(name, '')}{f'/{process}' if process else ''}"


def make_label(
    service: str, instance: str, name: str, kind: int, failed: bool, attributes: Mapping[str, Any]
) -> SpanLabel:
    """Return the label of a span. `failed` is whether the span's status is an error."""
    fields, ranks = dict.fromkeys(_NAMES, ""), dict[str, int]()
    for key, value in attributes.items():
        for meaning, rank in _MEANING[key]:
            if rank < ranks.get(meaning, len(READ_ATTRIBUTES)) and value not in (None, ""):
                fields[meaning], ranks[meaning] = without_credentials(str(value)), rank
    for meaning in ("peer", "host"):  # may be a connection string
        fields[meaning] = fields[meaning].rpartition("@")[2].rpartition("://")[2].partition("?")[0]
    failed = _has_failed(fields, failed or fields["error"].lower() in ("true", "error", "1"))
    method, operation, is_route = _span_operation(without_credentials(name), fields)
    host = fields["host"] + (f":{fields['port']}" if fields["port"] and fields["host"] else "")
    address = host or _URL.match(fields["full_url"])[1] or ""  # type: ignore[index]
    is_client = kind in SENDERS
    return SpanLabel(
        service or UNKNOWN,
        instance,
        kind,
        method,
        operation,
        is_route,
        fields["peer"] if is_client else "",
        address + (f"/{fields['database']}" if fields["database"] else "") if is_client else "",
        fields["store"] or fields["broker"],
        fields["queue"],
        failed,
        fields["agent"].startswith(
            ("kube-probe", "ELB-HealthChecker", "GoogleHC", "Consul Health", "Prometheus", "Envoy/HC")
        ),
        fields["action"].lower() in _NOT_HANDLING,
        kind == SERVER and fields["cluster"].startswith("inbound|"),
        _sampling_probability(fields),
        bool(fields["tail"]),
        kind == CLIENT and (name in CONNECTS if fields["store"] else name == "dns.lookup"),
        *_span_shape(fields),
        "quorum" if _is_true(fields["consistent_read"]) else fields["consistency"].lower()[:20],
        not is_client and bool(fields["trigger"] or _is_true(fields["cold_start"])),
        _is_true(fields["cold_start"]),
        has_error_response=is_client and (_grpc_code(fields) or fields["status"]) in _ERROR_RESPONSES,
    )


def _is_true(value: str) -> bool:
    return value.lower() in ("true", "1")


def _grpc_code(fields: Mapping[str, str]) -> str:
    code = fields["rpc_status"].lower()
    return GRPC_CODES[int(code)] if code.isdecimal() and int(code[:9]) < len(GRPC_CODES) else code


def _has_failed(fields: Mapping[str, str], is_marked: bool) -> bool:
    """Return whether a span is a failure. A 404 or a `NOT_FOUND` is a response, though clients mark it as an error."""
    if (code := _grpc_code(fields)) in GRPC_CODES[2:]:
        return code in GRPC_FAILURES
    status = int(fields["status"][:9]) if fields["status"].isdecimal() else 0
    return status >= 500 or status in (408, 429) or (status < 400 and is_marked)


def _span_shape(attributes: Mapping[str, str]) -> tuple[int, str]:
    """Return `SpanLabel.shape` and `SpanLabel.shape_name`."""
    if attributes["statement"]:
        return patterns.statement_shape(attributes["statement"])
    route = attributes["route"]
    is_regex = patterns.is_regex(route)
    shape = patterns.checksum(route) if is_regex else 0
    if route.strip("/*") and attributes["url"] and patterns.is_catch_all(route_template(route) if is_regex else route):
        path = _URL.match(attributes["url"])[2]  # type: ignore[index]
        return shape, f"depth {sum(map(bool, path.split('/')))}"
    return shape, ""


def _span_operation(name: str, fields: Mapping[str, str]) -> tuple[str, str, bool]:
    """Return the HTTP method, the operation, and whether the operation is a declared route."""
    words = name.split()
    words = words[1:] if len(words) > 1 and words[0].upper() == "HTTP" else words
    first_word = words[0].upper().rstrip(":") if words else ""
    method = fields["method"].upper() or (first_word if first_word in METHODS and not fields["store"] else "")
    if fields["rpc"]:
        return "", fields["rpc"].rpartition("/")[2], True
    if fields["store"] or fields["statement"]:
        verb = fields["operation"] or next(iter(fields["statement"].split() or words), "query")
        table = fields["table"] or (found[1] if (found := _TABLE.search(fields["statement"][:2000])) else "")
        suffix = LOCKING_READ if table and _LOCKING_CLAUSE.search(fields["statement"][-2000:]) else ""
        return "", path_template(f"{verb} {table}".strip().lower(), " ") + suffix, True
    if fields["route"].strip("/*") or fields["route"] == "/":
        return method, route_template(fields["route"]), True
    path = _URL.match(fields["url"])[2] or ("/" if fields["url"] else "")  # type: ignore[index]
    path = path or next((word for word in words if word.startswith("/")), "")
    if path and method:
        return method, path_template(path, "/"), False
    if (
        "/" in name
        and " " not in name
        and "." in name.rpartition("/")[0]
        and "://" not in name
        and not is_token(name.rpartition("/")[2])
    ):  # package.Service/Method
        return "", name.rpartition("/")[2].lower(), True
    return "", path_template(name, "/" if "/" in name else " ").lower(), "/" not in name


def route_template(route: str) -> str:
    """Return the readable form of a route that a server declared, which may be a regular expression."""
    return patterns.readable_route(route) if patterns.is_regex(route) else path_template(route, "/")


def path_template(path: str, between: str) -> str:
    """Replace the variable segments of a path: `/items/*` for `/items/42` and for `/items/<int:key>`."""
    parts = path.partition("?")[0].rstrip("/").split(between)
    are_variable = (_VARIABLE.fullmatch(part.lower()) or (between == "/" and is_token(part)) for part in parts)
    return (
        between.join(ID if is_variable else part for part, is_variable in zip(parts, are_variable, strict=True)) or "/"
    )


def _sampling_probability(fields: Mapping[str, str]) -> float:
    """Return the sampling probability from `ot=th:…` (TraceState), its predecessor `ot=p:…`, or Jaeger's tags; else
    0."""
    if found := _THRESHOLD.search(fields["tracestate"]):
        return 1.0 - int(found[1].ljust(14, "0"), 16) / 2**56 if found[1] else 2.0 ** -int(found[2])
    try:
        kept = float(fields["sampled"]) if fields["sampler"] == "probabilistic" else 0.0
    except ValueError:
        return 0.0
    return kept if 0.0 < kept <= 1.0 else 0.0
