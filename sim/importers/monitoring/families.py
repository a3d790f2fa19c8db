"""Identify the metric families that count requests, and the meaning of their labels.

Sources: OpenTelemetry's semantic conventions 1.39 and its span metrics, Micrometer 1.15, Prometheus' clients for Go and
Python, django-prometheus, go-grpc-prometheus, ingress-nginx 1.12, Envoy 1.34 "Cluster statistics", Linkerd 2 "Proxy
metrics", Istio 1.26 "Standard metrics", Tempo 2.8 "Service graphs", cAdvisor.
"""

import re
from collections.abc import Collection, Mapping
from functools import lru_cache
from typing import Literal, NamedTuple

from sim.importers.monitoring.log_entries import cluster_name
from sim.importers.telemetry.labels import route_template
from sim.importers.telemetry.redaction import without_credentials
from sim.systems.stores import STORES, Store

Labels = Mapping[str, str]
EXPORTED = [kind for kind in STORES.values() if issubclass(kind, Store) and kind.exporter_port]
"""Stores whose metrics come from an exporter."""
CONTAINER_CPU = ("container_cpu_usage_seconds_total", "container_cpu_time_seconds_total")
GROUP_CPU, PROCESS_CPU = "namedprocess_namegroup_cpu_seconds_total", "process_cpu_seconds_total"
CPU = (
    *CONTAINER_CPU,
    GROUP_CPU,
    PROCESS_CPU,
    "process_cpu_time_seconds_total",
    *(counter for kind in EXPORTED for counter in kind.cpu_counters[:1]),
)
"""Families of CPU time, the most complete first: a container may hold several processes."""
_CPU_FAMILIES = {name: name for name in CPU} | {
    "container_cpu_time": CPU[1],
    "process_cpu_time": CPU[4],
    **{counter: kind.cpu_counters[0] for kind in EXPORTED for counter in kind.cpu_counters},
}
MACHINE_CORES, BOOT_TIME = ("machine_cpu_cores", "node_cpu_seconds_total"), "node_boot_time_seconds"
MACHINE = ("machine_id", "node", "instance")
EXPORTER = re.compile(
    rf"(pg|nginx|mysql|mongodb|haproxy|{'|'.join(kind.kind for kind in EXPORTED)})_up|"
    r"(\w+_exporter|pushgateway)_build_info"
)
"""Metrics that only an exporter of another server's statistics has."""
THIRD_PARTY = ("nginx_ingress", "traces_", "envoy_", "traefik_", "kong_", "calls", "duration_")
"""Prefixes of the metric families that a proxy or a collector exports. Their instance labels do not identify instances
of the service."""
RUNTIME_GAUGES = {
    "go_goroutines": "go",
    "jvm_memory_used_bytes": "java",
    "jvm_memory_bytes_used": "java",
    "nodejs_version_info": "nodejs",
    "python_info": "python",
}
"""Gauges that metrics libraries export by default, and the language of each."""
CPU_MODE = ("cpu_mode", "state")
POD = ("pod", "kubernetes_pod_name", "pod_name", "k8s_pod_name")
CONTAINER = ("container", "container_name", "k8s_container_name")
PROCESS_GROUP = ("groupname", "process_executable_name")
CLOCKS = ("process_start_time_seconds", "process_uptime_seconds", "go_memstats_last_gc_time_seconds")
FILE, PROCESS, RUNTIME = "__file__", "__process__", "__runtime__"
"""Labels that dsim adds: the service that a file's name implies, and the scraped process's index and runtime gauge."""
_NAMED = ("service_name", "exported_service", "application", "app", "app_kubernetes_io_name", "service", "exported_job")
CLUSTER = "envoy_cluster_name"
SERVICE = (CLUSTER, *_NAMED, "job", "deployment", "workload")
INSTANCE = ("service_instance_id", "pod", "kubernetes_pod_name", "pod_name", "exported_instance", "instance", PROCESS)
ROUTE = ("http_route", "route", "uri", "handler", "path", "grpc_method", "rpc_method", "span_name", "url", "view")
POSSIBLE_ROUTE = ("http_target", "url_rule", "endpoint")
"""Labels that name a route only if they hold a path: the Prometheus operator also uses `endpoint` for the scraped
port."""
METHOD = ("http_request_method", "http_method", "method")
STATUS = (
    *("grpc_response_status", "grpc_code", "grpc_status", "rpc_grpc_status_code", "http_response_status_code"),
    *("http_status_code", "response_code", "status_code", "status", "code", "http_status", "outcome"),
    *("rpc_response_status_code", "envoy_response_code_class"),
)
ENDS = ("client", "server", "source_workload", "source_app", "destination_workload", "destination_service_name")
OTHERS = (
    *("destination_service", "destination_app", "reporter", "connection_type", "span_kind", "container"),
    *("response_flags", "error_type", "rpc_service"),
)
NAMESPACE = ("destination_workload_namespace", "exported_namespace", "namespace", "kubernetes_namespace")
COMPOSE = "container_label_com_docker_compose_service"
READ = (*SERVICE, *ROUTE, *POSSIBLE_ROUTE, *METHOD, *STATUS, *ENDS, *OTHERS, *NAMESPACE, "grpc_service", "direction")
"""The labels that distinguish groups of requests."""
DOTTED = (
    *("service.name", "http.route", "http.target", "http.method", "http.request.method", "http.status_code"),
    *("http.response.status_code", "rpc.method", "rpc.service", "rpc.grpc.status_code", "rpc.response.status_code"),
    *("error.type", "span.name", "span.kind", "status.code"),
)
DOTTED_CPU = ("k8s.pod.name", "k8s.container.name", "container.name", "cpu.mode", "process.executable.name")
"""OpenTelemetry's spellings of the labels that are read. A Prometheus 3 can be configured to keep their dots."""

_PIECE = re.compile(r"(.*?)(?:_(bucket|sum|count|total))?")
_REQUESTS = re.compile(r"(^|_)(https?|grpc|rpc|requests?|req|response|spanmetrics|span_metrics)(_|$)")
_TIMES = re.compile(r"duration|latency|seconds|_time(_|$)|_ms$")
_COUNTS = re.compile(r"(^|_)(requests?|responses?|handled|calls)(_total|_count)?(_by_\w+)?$")
_SPAN_METRICS = ("calls", "duration_milliseconds", "duration_seconds")
"""Names of the span metrics that an OpenTelemetry collector exports when it has no namespace prefix."""
_ENVOY_UNITS = {"envoy_cluster_upstream_rq_time": 1e-3, "envoy_cluster_upstream_rq_xx": 0.0}
_ENVOY_INTERNAL_CLUSTERS = re.compile(r"xds.*|sds-grpc|agent|prometheus_stats|zipkin|.*admin.*|contour")
_TRAEFIK_LEVELS = ("traefik_entrypoint_", "traefik_router_")
"""Traefik 3.7.9 counts each request for its entry point, its router and its service. The first two are used only if
nothing more specific counts requests."""
_OTHER = re.compile(
    r"(^|_)(client|outgoing|outbound|upstream|size|bytes|db|sql|command|queue|connect(ion)?s?|header|active|flight|max|"
    r"progress|inprogress|current|pending|created|gc|cpu|promhttp|envoy|sd|resource|failed|errors?|cache|kube|"
    r"\w+_(consumer|producer)_(coordinator|node|request|response)|nginx_process|kong_nginx|spring_security)(_|$)"
)
_PLATFORM = re.compile(
    r"(prometheus|alertmanager|grafana|loki|tempo|thanos|cortex|mimir|otelcol|jaeger|apiserver|kubelet|etcd|coredns|"
    r"scheduler|authentication|authorization|aggregator|apiextensions|field_validation|pilot|galley|controller_runtime)_"
)
_UNITS = {"milliseconds": 1e-3, "millis": 1e-3, "ms": 1e-3, "microseconds": 1e-6, "nanoseconds": 1e-9, "seconds": 1.0}
_GRPC_FAULTS = {"2": "unknown", "4": "deadlineexceeded", "8": "resourceexhausted", "12": "unimplemented"}
_GRPC_FAULTS |= {"13": "internal", "14": "unavailable", "15": "dataloss"}
_FAULTS = {*_GRPC_FAULTS, *_GRPC_FAULTS.values(), "error", "servererror", "statuscodeerror", "failure", "failed"}
_STATUS_LABELS = frozenset(STATUS)
_NOT_SERVED = re.compile(r"client|internal|producer", re.IGNORECASE)
_SCRAPED = re.compile(r"kubernetes-.*|kubelet|cadvisor|.*(pod|service)-?monitor.*|otel-?col.*|opentelemetry-col.*")
_HASH = "[bcdfghjklmnpqrstvwxz2456789]"
_POD = re.compile(rf"(-{_HASH}{{6,10}})?-{_HASH}{{5}}$|[-_][0-9]+$")


class Metric(NamedTuple):
    """The meaning of a metric name. `piece` is `bucket`, `sum`, `count`, `quantile` or `failed`; `unit_s` is 0 for a
    counter."""

    kind: Literal["served", "tempo", "istio", "cpu"]
    family: str
    piece: str
    unit_s: float


@lru_cache(maxsize=1 << 14)
def classify_metric(name: str) -> Metric | None:
    """Classify a metric name or a recording rule (`level:metric:operation`). Return None if dsim does not use it."""
    name = name.split(":")[1] if name.count(":") == 2 else name.replace(".", "_")
    if name in _CPU_FAMILIES:
        return Metric("cpu", _CPU_FAMILIES[name], "count", 0.0)
    family, piece = _PIECE.fullmatch(name).groups("quantile")  # type: ignore[union-attr]
    unit_s = next((_UNITS[word] for word in reversed(family.split("_")) if word in _UNITS), None)
    unit_s = unit_s or (1e-3 if family in ("http_server_duration", "rpc_server_duration") else 1.0)
    if graph := re.fullmatch(r"traces_service_graph_request(?:_(failed)|_(server|client)(?:_\w*seconds)?)?", family):
        return Metric("tempo", family, piece if graph[2] else graph[1] or "count", unit_s if graph[2] else 0.0)
    if family in _ENVOY_UNITS:
        return Metric("served", family, piece if _ENVOY_UNITS[family] else "count", _ENVOY_UNITS[family])
    is_istio = family.startswith("istio_request")
    if _OTHER.search(family) or not (_REQUESTS.search(family) or family in _SPAN_METRICS):
        return None
    if _TIMES.search(family):
        return Metric("istio" if is_istio else "served", family, piece, unit_s) if piece != "total" else None
    is_counter = _COUNTS.search(family) and piece not in ("bucket", "sum")
    return Metric("istio" if is_istio else "served", name, "count", 0.0) if is_counter else None


def application_metrics(metrics: Collection[Metric]) -> set[Metric]:
    """Drop the request metrics of the monitoring stack and of Kubernetes itself, unless there are no others."""
    own = {metric for metric in metrics if not _PLATFORM.match(metric.family)}
    if any(
        metric.kind != "cpu" and metric.family not in _ENVOY_UNITS for metric in own
    ):  # Envoy counts these once more
        own = {metric for metric in own if metric.family not in _ENVOY_UNITS}
    for prefix in _TRAEFIK_LEVELS:
        rest = {metric for metric in own if not metric.family.startswith(prefix)}
        own = rest if any(metric.kind != "cpu" for metric in rest) else own
    return own if any(metric.kind != "cpu" for metric in own) else set(metrics)


def is_wanted(name: str) -> bool:
    return (
        name in (*CLOCKS, *MACHINE_CORES, BOOT_TIME, *RUNTIME_GAUGES)
        or classify_metric(name) is not None
        or bool(EXPORTER.fullmatch(name))
    )


def reports_on_others(name: str) -> bool:
    """Return whether a metric shows that its source is an exporter, a proxy or a collector."""
    prefixes = (*THIRD_PARTY, "nginx_", "caddy_", "istio_", *CONTAINER_CPU, GROUP_CPU, *MACHINE_CORES)
    return name.startswith(prefixes) or bool(EXPORTER.fullmatch(name))


def scrape_target(labels: Labels) -> tuple[str, str]:
    return labels.get("job", ""), labels.get("instance", "")


def first_label(labels: Labels, names: tuple[str, ...]) -> str:
    for name in names:
        if name in labels and labels[name] != "unknown":
            return labels[name]
    return ""


def is_served(labels: Labels) -> bool:
    """Return whether a series counts served requests, and not outgoing calls or a proxy's internal traffic."""
    is_call = labels.get("direction") == "outbound" or _NOT_SERVED.search(labels.get("span_kind", ""))
    return not is_call and not _ENVOY_INTERNAL_CLUSTERS.fullmatch(labels.get(CLUSTER, ""))


def service_of(labels: Labels) -> str:
    """Return the service of a series, or "". Jobs that scrape all pods are ignored, as is Traefik's `@provider`
    suffix."""
    name = (
        cluster_name(labels[CLUSTER], "", "") if CLUSTER in labels else first_label(labels, SERVICE).partition("@")[0]
    )
    if not name or _SCRAPED.fullmatch(name):
        name = _POD.sub("", first_label(labels, INSTANCE[1:4])) or labels.get(FILE, "")
    return name.rpartition("/")[2].removeprefix("unknown_service:")


def without_instance(labels: Labels) -> dict[str, str]:
    """Remove the instance labels of a series, but keep its service, which may have been derived from the pod name."""
    named = {"service_name": name} if (name := service_of(labels)) else {}
    return {key: value for key, value in labels.items() if key not in INSTANCE} | named


def workload_of(family: str, labels: Labels) -> str | None:
    """Return the workload that a CPU counter belongs to, or None for sidecars and for cAdvisor's pod and node
    totals."""
    if family == GROUP_CPU:
        return labels.get("groupname")
    if family not in CONTAINER_CPU:
        return service_of(labels) or first_label(labels, PROCESS_GROUP)
    container = first_label(labels, CONTAINER)
    if pod := first_label(labels, POD):
        is_sum = not container and "id" in labels
        return None if is_sum or container in ("POD", "istio-proxy", "linkerd-proxy") else _POD.sub("", pod)
    return labels.get(COMPOSE) or _POD.sub("", container or labels.get("name", "")) or None


def route_of(labels: Labels) -> str:
    """Return the route of a series, such as `GET /cart/*`, or "" if it has none."""
    if first_label(labels, ("grpc_service", "rpc_service", "rpc_method")).startswith("grpc.health."):
        return "/health"
    path = first_label(labels, ROUTE) or next(
        (labels[label] for label in POSSIBLE_ROUTE if labels.get(label, "").startswith("/")), ""
    )
    method = first_label(labels, METHOD)
    if not path:
        return method if len(method) > 7 else ""
    return _route_name(method, path)


@lru_cache(maxsize=1 << 14)
def _route_name(method: str, path: str) -> str:
    path = route_template(re.sub(r"^\w+://[^/]*", "", without_credentials(path)))
    return path if " " in path or not method else f"{method.upper()} {path}"


def has_failed(labels: Labels) -> bool | None:
    """Return whether a series counts server errors (404 is not one), or None if no label has a status."""
    if kind := labels.get("envoy_response_code_class"):
        return kind == "5"
    statuses = [labels[name] for name in _STATUS_LABELS.intersection(labels)]
    if labels.get("response_code") == "0" or any(map(_is_server_error, statuses)):
        return True
    if error := labels.get("error_type"):  # OpenTelemetry: an exception's type, or a status that counts as an error
        return error not in statuses and (not error.isdecimal() or _is_server_error(error))
    return False if statuses else None


@lru_cache(maxsize=1 << 10)
def _is_server_error(status: str) -> bool:
    status = re.sub(r"[\W_]", "", status.lower())
    return status in _FAULTS or bool(re.fullmatch(r"5[0-9x]{2}|499", status))


def addressed_name(labels: Labels) -> str:
    """Return the service name by which an Istio call reached its workload."""
    return (
        first_label(labels, ("destination_service_name",))
        or first_label(labels, ("destination_service",)).partition(".")[0]
    )


def caller_and_callee(labels: Labels) -> tuple[str, str]:
    """Return the caller and the callee of a service-graph series. Users have an empty name."""
    if "server" in labels:
        caller = first_label(labels, ("client",))
        return "" if caller == "user" else caller, first_label(labels, ("server",))
    callee = first_label(labels, ("destination_workload", "destination_app"))
    callee = callee or addressed_name(labels)
    return first_label(labels, ("source_workload", "source_app")), callee
