"""Read the fields of structured access logs: the JSON of Envoy and Traefik, and layouts whose keys the user chose.

The sources are listed in `lines`.
"""

import math
import re
from functools import lru_cache
from typing import Any, NamedTuple

from sim.importers.monitoring.durations import duration_keys, stated_duration_s
from sim.importers.monitoring.log_entries import (
    AccessLogLine,
    LineFields,
    envoy_line,
    nginx_line,
    traefik_upstream,
    unix_time_s,
)

_KEYS = {
    "start": ("start_time",),
    "end": ("msec", "time_iso8601", "time_local", "time", "timestamp", "@timestamp", "ts"),
    "method": ("method", "request_method", "http_method", "requestMethod"),
    "path": ("path", "request_uri", "uri", "x-envoy-origin-path", "url", "requestUrl", "route"),
    "status": ("response_code", "status", "status_code", "statusCode", "http_status"),
    "length": ("request_time", "rt", "req_time", "reqtime", "requesttime", "responsetime", "duration"),
    "waited": ("upstream_response_time", "urt", "upstream_time", "ups_resp_time", "upstreamtime", "apptime"),
    "server": ("upstream_addr", "upstream_host", "upstreamhost", "upstream", "ua"),
}
_ADDRESS = re.compile(r"unix:|[\w.:\[\]-]+:\d+(?:$|[, ])|[\d.]+$")
"""The key `ua` holds the upstream's address in some layouts, and the user agent in others."""
_NESTED = ("@fields", "http", "httpRequest", "req", "res")
"""JSON keys under which loggers group the fields of a request."""
UNKNOWN_PROXY = "proxy"
"""The writer of a custom layout that states the unit of its times."""
_ENVOY_DETAILS = ("authority", "upstream_cluster", "requested_server_name", "response_flags")
_NOT_PLAIN_NGINX = (
    "start_time",
    "response_code",
    "proxy_upstream_name",
    "upstream_name",
    "ua",
    "response_flags",
    *_NESTED,
)
_AS_NGINX = re.compile(r"\d+\.\d{1,3}")


def _is_traefik_json(fields: dict[str, Any]) -> bool:
    return "DownstreamStatus" in fields


def _parse_traefik_json(fields: dict[str, Any]) -> LineFields:
    """Parse a JSON line of Traefik, whose durations are in nanoseconds. Raises: ValueError."""
    at_s = unix_time_s(fields.get("StartUTC") or fields.get("StartLocal") or fields["time"])
    duration_ns = fields.get("Duration")
    upstream, server = traefik_upstream(
        fields.get("KubernetesServiceName") or fields.get("ServiceName") or fields.get("RouterName") or "",
        str(fields.get("ServiceAddr") or fields.get("ServiceURL") or ""),
    )
    return (
        "traefik",
        at_s,
        1.0 if at_s.is_integer() else 0.001,
        f"{fields.get('RequestMethod') or '?'} {fields.get('RequestPath') or ''}",
        int(fields["DownstreamStatus"]),
        math.nan if duration_ns is None else float(duration_ns) / 1e9,
        upstream,
        server,
        float(fields.get("OriginDuration") or math.nan) / 1e9 if upstream else math.nan,
        1 + min(abs(int(retries)), 999) if (retries := fields.get("RetryAttempts")) else 1,
        False,
        False,
    )


def _is_envoy_json(fields: dict[str, Any]) -> bool:
    """Return whether a line has Istio's default keys. Other spellings take the slower `parse_custom_fields`."""
    return (
        "response_flags" in fields
        and "start_time" in fields
        and "method" in fields
        and "path" in fields
        and "response_code" in fields
        and "duration" in fields
        and "upstream_host" in fields
    )


def _parse_envoy_json(fields: dict[str, Any]) -> LineFields:
    return envoy_line(
        unix_time_s(str(fields["start_time"])),
        f"{fields['method'] or '-'} {fields['path'] or '-'}",
        fields["response_code"],
        "" if fields["duration"] is None else str(fields["duration"]),
        fields.get("authority") or "",
        fields["upstream_host"] or "",
        fields.get("upstream_cluster") or "",
        fields.get("requested_server_name") or "",
        fields["response_flags"] or "-",
    )


def parse_custom_fields(fields: dict[str, Any]) -> LineFields | None:
    """Parse a structured line whose keys the user chose."""
    _flatten(fields)
    start, end, method, path, status, length, waited, server = known_values(fields)
    if not (status := status.removesuffix(".0")) or not (start or end):
        return None
    at_s = unix_time_s(start or end)
    request = (
        f"{method} {path}"
        if method and path
        else str(fields.get("request") or ("? - - -" if path.strip("-") else "- - -"))
    )
    is_unitless = length == str(fields.get("duration"))  # any program's, in any unit
    is_nginx = not is_unitless and _AS_NGINX.fullmatch(length) and "response_flags" not in fields
    is_nginx = is_nginx and not (start and "response_code" in fields)
    stated_s = None if is_nginx else stated_duration_s(fields)
    resembles_envoy = stated_s is None and (start or "response_code" in fields)
    if not is_nginx and (
        resembles_envoy or "response_flags" in fields or ("upstream_cluster" in fields and "." not in length)
    ):
        host, cluster, sni, flags = [str(fields.get(key) or "") for key in _ENVOY_DETAILS]
        length = length if stated_s is None else str(1e3 * stated_s)
        return envoy_line(at_s, request, status, length, host, server, cluster, sni, flags)
    name = str(fields.get("proxy_upstream_name") or fields.get("upstream_name") or "").strip("-")
    proxy = "ingress-nginx" if name else "nginx" if stated_s is None else UNKNOWN_PROXY
    if stated_s is not None:
        length = str(stated_s)
    elif is_unitless and not _AS_NGINX.fullmatch(length):
        length = ""
    line = nginx_line(proxy, at_s, request, status, length, name, server, waited)
    if stated_s is not None and waited and AccessLogLine(*line).waited_s > 1.5 * stated_s + 0.002:
        line = AccessLogLine(*line)._replace(waited_s=math.nan)  # in another unit; the total stands for it
    return (proxy, at_s, *line[2:]) if start else line


def _flatten(fields: dict[str, Any]) -> None:
    """Move grouped fields to the top level."""
    for key in _NESTED:
        if key in fields and isinstance(group := fields[key], dict):
            fields |= group if key == "@fields" else group | fields
    if "res" in fields and "responseTime" in fields:  # pino-http
        fields["response_time_ms"] = fields["responseTime"]


def known_values(fields: dict[str, Any]) -> list[str]:
    """Return the value for each entry of `_KEYS`, or ""."""
    values = [""] * len(_KEYS)
    for position, key in _present_keys(tuple(fields)):
        if (value := fields[key]) is not None and value != "" and (key != "ua" or _ADDRESS.match(str(value))):
            values[position] = str(value)
    return values


class _FlatLayout(NamedTuple):
    """A layout's spellings of `_KEYS`, and the unit of its duration; None for nginx's `request_time`."""

    keys: list[str]
    unit_s: float | None


def flat_layout(entries: list[dict[str, Any]]) -> _FlatLayout | None:
    """Return the layout if all entries have the same top-level keys, and these leave no doubt about the duration."""
    names = entries[0].keys()
    if not names.isdisjoint(_NOT_PLAIN_NGINX) or min(map(len, entries)) < len(set[str]().union(*entries)):
        return None
    keys = {field: next((key for key in spellings if key in names), "") for field, spellings in _KEYS.items()}
    if "request_time" in names and stated_duration_s(entries[0]) is None:
        return _FlatLayout(list(keys.values()), None)
    key, unit_s = next(iter(duration_keys(tuple(names))), ("", None))
    if not unit_s or keys["length"] or keys["waited"] or "upstream_cluster" in names:
        return None
    return _FlatLayout(list((keys | {"length": key}).values()), unit_s)


def parse_flat_json(fields: dict[str, Any], layout: _FlatLayout) -> LineFields | None:
    """Parse a line that has all its values."""
    (_, end_key, method_key, path_key, status_key, length_key, waited_key, server_key), unit_s = layout
    end, method, path = fields.get(end_key), fields.get(method_key), fields.get(path_key)
    status, length = fields.get(status_key), fields.get(length_key)
    waited, server = fields.get(waited_key), fields.get(server_key)
    request = f"{method} {path}" if method and path else fields.get("request")
    if not (end and status and length and isinstance(request, str) and request):
        return None
    if not isinstance(status, int) and "." in str(status):
        return None
    if unit_s and not isinstance(length, (int, float)):
        return None
    return nginx_line(
        UNKNOWN_PROXY if unit_s else "nginx",
        unix_time_s(str(end)),
        request,
        status,
        length * unit_s if unit_s else length,
        "",
        str(server or ""),
        "" if waited is None else str(waited),
    )


@lru_cache(maxsize=256)
def _present_keys(names: tuple[str, ...]) -> list[tuple[int, str]]:
    """Return the known keys among these with their positions in `_KEYS`, the preferred spelling last."""
    return [(position, key) for position, keys in enumerate(_KEYS.values()) for key in reversed(keys) if key in names]
