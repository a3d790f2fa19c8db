"""Build the record of one request from the fields of an access log, whether its layout is text or JSON."""

import calendar
import math
import re
from datetime import datetime
from functools import lru_cache
from typing import NamedTuple

from sim.core.time_texts import parse_iso_date

MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
_NAIVE_EPOCH = datetime(1970, 1, 1)
_FAILURE_FLAG = re.compile(r"\b(UT|UC|UR|UF|UH|UO|URX|LR|LH|FI|RL|DT|SI|UPE|UMSDR)\b")
"""Envoy's response flags for failures. The status stays 200 if the headers had been sent, and in gRPC."""
NO_STATUS = "1"
"""The status of a request whose line has none. It does not count as a failure."""


class AccessLogLine(NamedTuple):
    """One request in an access log. It arrived between `at_s` and `at_s + vague_s`. Times that the line lacks are
    NaN."""

    proxy: str
    at_s: float
    vague_s: float
    request: str
    """The request line, such as `GET /cart/7?…`."""
    status: int
    length_s: float = math.nan
    upstream: str = ""
    """The service that the request was forwarded to."""
    server: str = ""
    waited_s: float = math.nan
    """Time spent waiting for the upstream, over all tries."""
    tries: int = 1
    inbound: bool = False
    """Whether a sidecar forwarded the request to its own service."""
    is_timeout: bool = False
    """Whether the proxy gave up waiting for the upstream."""


LineFields = tuple[str, float, float, str, int, float, str, str, float, int, bool, bool]
"""The fields of an `AccessLogLine`, in its order. Parsers return plain tuples, which are much cheaper to build."""


def traefik_line(at_s: float, request: str, status: str, length_s: float, name: str, server: str) -> LineFields:
    """Build a line from Traefik's fields. It logs the time at which a request started, and truncates milliseconds.

    `name` is that of a router or a service, such as `orders@docker`. Traefik's own services are not upstreams.
    """
    upstream, server = traefik_upstream(name, server)
    vague_s = 1.0 if at_s.is_integer() else 0.001
    return "traefik", at_s, vague_s, request, int(status), length_s, upstream, server, math.nan, 1, False, False


@lru_cache(maxsize=4096)
def traefik_upstream(name: str, server: str) -> tuple[str, str]:
    server = "" if name.endswith("@internal") else server.rpartition("@")[2].strip("-")
    return (name.partition("@")[0].strip("-") or "upstream") if server else "", server


@lru_cache(maxsize=4096)
def _tries_s(times: str) -> list[float]:
    return [float(time) for time in times.replace(":", ",").split(",") if time.strip() not in ("", "-")]


@lru_cache(maxsize=1 << 14)
def _nginx_upstream(name: str, servers: str, times: str) -> tuple[str, str, float, int]:
    """Return the upstream's name, its last server, the time of all tries, and their number."""
    tries_s, server = _tries_s(times), servers.rpartition(" ")[2].strip("-")
    return (
        (name or "upstream") if tries_s or server else "",
        server,
        sum(tries_s) if tries_s else math.nan,
        len(tries_s),
    )


def nginx_line(
    proxy: str, end_s: float, request: str, status: str, length: str | float, name: str, server: str, up: str
) -> LineFields:
    """Build a line from nginx's fields. nginx logs the time at which a request ended."""
    length_s = math.nan if length in ("", "-") else float(length)
    upstream, server, waited_s, tries = _nginx_upstream(name, server, up)
    at_s = end_s - length_s if length_s > 0.0 else end_s
    vague_s = 1.0 if end_s.is_integer() else 0.001
    return (proxy, at_s, vague_s, request, int(status), length_s, upstream, server, waited_s, tries, False, False)


def envoy_line(
    at_s: float, request: str, status: str, length: str, host: str, server: str, cluster: str, sni: str, flags: str
) -> LineFields:
    """Build a line from Envoy's fields. The total time is used for the upstream, whose own field ends at the first
    byte."""
    length_s = (float(length) + 0.5) / 1000.0 if length.strip("-") else math.nan
    name, server, is_inbound = _envoy_upstream(cluster, host, server, sni)
    vague_s = (0.0 if length else 1.0) if at_s.is_integer() else 0.001
    code = int(status)
    if flags != "-" and 0 < code < 500 and _FAILURE_FLAG.search(flags):
        code = 503
    return "envoy", at_s, vague_s, request, code, length_s, name, server, length_s, 1, is_inbound, "UT" in flags


@lru_cache(maxsize=4096)
def _envoy_upstream(cluster: str, authority: str, server: str, sni: str) -> tuple[str, str, bool]:
    """Return the upstream's name, its server, and whether it is the sidecar's own service."""
    server = server.strip("-")
    if "PassthroughCluster" in cluster:
        cluster = _passthrough_cluster(cluster, authority, server)
    is_inbound = cluster.startswith("inbound|")
    return cluster_name(cluster, authority, sni) if server or is_inbound or "|" in cluster else "", server, is_inbound


def _passthrough_cluster(cluster: str, authority: str, server: str) -> str:
    """Return a cluster name for a destination that Istio does not know.

    Some services forward the Host header that they received, so the authority counts only if it has the server's port.
    """
    if cluster.startswith("Inbound"):
        return "inbound|||"
    if not server:
        return cluster
    (host, _, stated_port), port = authority.partition(":"), server.rpartition(":")[2]
    is_named = host[:1].isalpha() and port in ([stated_port] if stated_port else ["80", "443"])
    return f"outbound|{port}||{host if is_named else f'port-{port}'}"


@lru_cache(maxsize=4096)
def cluster_name(cluster: str, authority: str, sni: str) -> str:
    """Return an Envoy cluster's service, such as `reviews` for `outbound|9080|v2|reviews.default.svc.cluster.local`.

    The authority is only a fallback, because clients choose it.
    """
    if cluster.strip("-") and "|" not in cluster and cluster != "PassthroughCluster":
        return cluster.split("/")[2] if cluster.count("/") > 2 else cluster
    host = cluster.rpartition("|")[2].rstrip(";") or (sni.rpartition("_.")[2] if "_." in sni else "")
    host = host or (authority.partition(":")[0] if cluster.strip("-") or "." not in authority else "")
    if not re.match(r"[a-zA-Z]", host) or host == "localhost":
        return "" if cluster.startswith("inbound") else "upstream"
    return host.partition(".")[0] if ".svc" in host or cluster.startswith("inbound") else host


@lru_cache(maxsize=4096)
def common_log_time_s(date: str) -> float:
    clock = int(date[12:14]), int(date[15:17]), int(date[18:20])
    zone_s = int(f"{date[21]}1") * (3600 * int(date[22:24]) + 60 * int(date[24:26])) if len(date) > 21 else 0
    day = int(date[7:11]), MONTHS.index(date[3:6].lower()) + 1, int(date[:2])
    return float(calendar.timegm((*day, *clock)) - zone_s)


def unix_time_s(date: str) -> float:
    """Return a date as a Unix time. A date without a zone is taken as UTC. Raises: ValueError."""
    if len(date) > 4 and date[4] == "-":
        found = parse_iso_date(date)
        return found.timestamp() if found.tzinfo else (found - _NAIVE_EPOCH).total_seconds()
    if date[2:3] == "/":
        return common_log_time_s(date)
    time = float(date)
    while 1e11 < time < 1e19:  # milliseconds, microseconds or nanoseconds
        time /= 1e3
    return time
