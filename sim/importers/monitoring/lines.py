"""Parse one line of an access log. Nothing about the client is kept, and of the request only its method and path.

Sources: nginx 1.28 `log_format combined`, ingress-nginx 1.12 "Log format", Envoy 1.34 "Default format string", Istio
1.26 "Default access log format", Traefik 3.7.9 (`pkg/middlewares/accesslog`).
"""

from __future__ import annotations

import calendar
import json
import math
import re
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from functools import cache, lru_cache, partial
from typing import Any, NamedTuple, cast

import msgspec

from sim.importers._formats import LOG, detectors_and_readers, formats_of
from sim.importers.monitoring._durations import stated_duration_s

_MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
_DATE = r"\d\d/\w{3}/\d{4}:\d\d:\d\d:\d\d"
_ISO = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d"
_QUOTED = r'"[^"\\]*+(?:\\.[^"\\]*+)*+"'
_NGINX = re.compile(
    rf"\[({_DATE}(?: [+-]\d{{4}})?|{_ISO}[-+:\dZ]*)\]\s+(?:\S+ )??({_QUOTED})\s+(\d{{3}})"
    rf"\s+(?:\d+|-)(?:\s+{_QUOTED}\s+{_QUOTED})?(.*)"
)
_CUSTOM_TIME = re.compile(rf"{_DATE} [+-]\d{{4}}|{_ISO}[+-]\d\d:\d\d")
_CUSTOM_REQUEST = re.compile(
    r'\b([A-Z]{3,8} /\S*) HTTP/[\d.]+["\]]?[ \t|,]+(?:status[=:] ?)?["\[]?([1-5]\d\d)["\]]?[ \t|,]'
)
_PROXY_MANAGER = re.compile(r' (\d{3}) - ([A-Z]+) https? \S+ "([^"]*)" \[Client ')
_SEVERAL = r"[^\s,]+(?:(?:, | : )[^\s,]+)*"
_INGRESS = re.compile(rf" \d+ (\d+\.\d+) \[([^\]]*)\](?: \[([^\]]*)\])? ({_SEVERAL}) {_SEVERAL} ({_SEVERAL})")
_TRAEFIK = re.compile(r' (?:\d+|-) (?:"([^"]*)"|-) (?:"([^"]*)"|-) (\d+)ms\s*$')
_NAMED = re.compile(r'(\w+)[=:] ?(?:"([^"]*)"|([^\s,]+(?:, [\d.]+)*))')
_SECONDS = re.compile(r'(?<![^\s"\[])\d+\.\d{3}(?:(?:, | : )(?:\d+\.\d{3}|-))*(?![^\s"\]])')
_LEADING_TIMES = re.compile(r"(?:\d{1,4}\.\d{3} )+")
_ENVOY = re.compile(
    rf"\[({_ISO})(\.\d+)?(Z|[+-][\d:]+)\] ({_QUOTED}) (\d+) ([A-Za-z,-]+) "
    rf'(?:[^\s"]+ ){{0,2}}?(?:{_QUOTED} ){{0,2}}\d+ \d+ (\d+) (\d+|-)'
    rf'(?: {_QUOTED} {_QUOTED} {_QUOTED} "([^"]*)" "([^"]*)"(?: (\S+)(?: \S+ \S+ \S+ (\S+))?)?)?'
)
_HAPROXY = re.compile(
    rf"\[({_DATE})(\.[0-9]+)\] [^ ]+ ([^ /]+)/([^ ]+) (-?[0-9]+/-?[0-9]+/-?[0-9]+)/-?[0-9]+/\+?([0-9]+) "
    rf'(-?[0-9]+) (?:[^ ]+ [^ ]+ [^ ]+ ([A-Za-z-]{{2}}))?[^"{{]*(?:\{{.*\}} )?(?:"([^"]*))?'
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
_UNKNOWN_PROXY = "proxy"
"""The writer of a custom layout that states the unit of its times."""
_FAILURE_FLAG = re.compile(r"\b(UT|UC|UR|UF|UH|UO|URX|LR|LH|FI|RL|DT|SI|UPE|UMSDR)\b")
"""Envoy's response flags for failures. The status stays 200 if the headers had been sent, and in gRPC."""
_ENVOY_KEYS = frozenset(("start_time", "method", "path", "response_code", "duration", "upstream_host"))
_ENVOY_DETAILS = ("authority", "upstream_cluster", "requested_server_name", "response_flags")
_WRAPPED = ("log", "message")
"""JSON keys under which log collectors store the original line."""
_NO_VALUE = re.compile(r'(": ?)-?(?= ?[,}])')
_decode_json = msgspec.json.Decoder().decode
_PARSE_ERRORS = ValueError, LookupError, TypeError, AttributeError, OverflowError, RecursionError, msgspec.DecodeError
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


_new_line = cast("Callable[[tuple[Any, ...]], AccessLogLine]", partial(tuple.__new__, AccessLogLine))
"""Build a line from all its fields, without the cost of a named tuple's constructor."""


def _parse_nginx(text: str) -> AccessLogLine | None:
    if not (found := _NGINX.search(text)):
        return _parse_custom_nginx(text)
    date, request, status, rest = found.groups()
    if "ms" in rest and (traefik := _TRAEFIK.match(rest)):
        router, server, length_ms = traefik.groups("")
        return _traefik_line(_unix_time_s(date), request[1:-1], status, (int(length_ms) + 0.5) / 1e3, router, server)
    if "[" in rest and (ingress := _INGRESS.match(rest)):
        length, name, other, server, waited = ingress.groups("")
        return _nginx_line(
            "ingress-nginx", _unix_time_s(date), request[1:-1], status, length, other or name, server, waited
        )
    length, waited, server = _appended_fields(rest)
    if not length and "." in text[1:5] and (leading := _LEADING_TIMES.match(text)):
        length, waited, _ = _appended_fields(leading[0])
    return _nginx_line("nginx", _unix_time_s(date), request[1:-1], status, length, "", server, waited)


def _parse_custom_nginx(text: str) -> AccessLogLine | None:
    """Parse any `log_format` in which `$status` follows `$request`, LTSV, and that of Nginx Proxy Manager."""
    if "\tstatus:" in text and (line := _parse_ltsv(text)):
        return line
    if not (date := _CUSTOM_TIME.search(text)) or _ENVOY.search(text) or _HAPROXY.search(text):
        return None
    if found := _PROXY_MANAGER.search(text):
        return _nginx_line("nginx", _unix_time_s(date[0]), f"{found[2]} {found[3]}", found[1], "", "", "", "")
    if not (found := _CUSTOM_REQUEST.search(text)):
        return None
    length, waited, server = _appended_fields(f"{text[: found.start()]} {text[found.end() :]}".replace("|", " "))
    return _nginx_line("nginx", _unix_time_s(date[0]), found[1], found[2], length, "", server, waited)


def _parse_ltsv(text: str) -> AccessLogLine | None:
    """Parse labeled tab-separated values."""
    fields = dict(field.partition(":")[::2] for field in text.strip().split("\t"))
    fields["time"] = fields.get("time", "").strip("[]")
    fields.setdefault("request", fields.get("req", ""))
    return _parse_custom_fields(fields)


@lru_cache(maxsize=1 << 14)
def _appended_fields(rest: str) -> tuple[str, str, str]:
    """Return the request time, the upstream time and the upstream's address among the fields after `combined`."""
    named = {key: one or other for key, one, other in _NAMED.findall(rest)} if "=" in rest or ":" in rest else {}
    length, waited, server = _known_values(named)[-3:] if named else ("",) * 3
    if not length:
        length, waited = _guess_unnamed_times([time for time in _SECONDS.findall(rest) if time.index(".") < 9])
    return length, waited, server


def _traefik_line(at_s: float, request: str, status: str, length_s: float, name: str, server: str) -> AccessLogLine:
    """Build a line from Traefik's fields. It logs the time at which a request started, and truncates milliseconds.

    `name` is that of a router or a service, such as `orders@docker`. Traefik's own services are not upstreams.
    """
    upstream, server = _traefik_upstream(name, server)
    return AccessLogLine(
        "traefik", at_s, 0.001 if at_s % 1.0 else 1.0, request, int(status), length_s, upstream, server
    )


@lru_cache(maxsize=4096)
def _traefik_upstream(name: str, server: str) -> tuple[str, str]:
    server = "" if name.endswith("@internal") else server.rpartition("@")[2].strip("-")
    return (name.partition("@")[0].strip("-") or "upstream") if server else "", server


def _is_traefik_json(fields: dict[str, Any]) -> bool:
    return "DownstreamStatus" in fields


def _parse_traefik_json(fields: dict[str, Any]) -> AccessLogLine:
    """Parse a JSON line of Traefik, whose durations are in nanoseconds. Raises: ValueError."""
    get = fields.get
    at_s, duration_ns = _unix_time_s(get("StartUTC") or get("StartLocal") or fields["time"]), get("Duration")
    upstream, server = _traefik_upstream(
        get("KubernetesServiceName") or get("ServiceName") or get("RouterName") or "",
        str(get("ServiceAddr") or get("ServiceURL") or ""),
    )
    return _new_line(
        (
            "traefik",
            at_s,
            0.001 if at_s % 1.0 else 1.0,
            f"{get('RequestMethod') or '?'} {get('RequestPath') or ''}",
            int(fields["DownstreamStatus"]),
            math.nan if duration_ns is None else float(duration_ns) / 1e9,
            upstream,
            server,
            float(get("OriginDuration") or math.nan) / 1e9 if upstream else math.nan,
            1 + min(abs(int(retries)), 999) if (retries := get("RetryAttempts")) else 1,
            False,
            False,
        )
    )


def _guess_unnamed_times(times: list[str]) -> tuple[str, str]:
    """Pick the request time and the upstream time among unnamed times.

    Connect and first-byte times are parts of the upstream time, and only upstream times can list several tries.
    """
    whole = max((time for time in times if " " not in time), key=float, default="")
    if whole:
        times.remove(whole)
    return whole, max(times, key=lambda time: sum(_tries_s(time)), default="")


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


def _nginx_line(
    proxy: str, end_s: float, request: str, status: str, length: str, name: str, server: str, up: str
) -> AccessLogLine:
    """Build a line from nginx's fields. nginx logs the time at which a request ended."""
    length_s = math.nan if length in ("", "-") else float(length)
    upstream, server, waited_s, tries = _nginx_upstream(name, server, up)
    at_s = end_s - length_s if length_s > 0.0 else end_s
    vague_s = 0.001 if end_s % 1.0 else 1.0
    return _new_line(
        (proxy, at_s, vague_s, request, int(status), length_s, upstream, server, waited_s, tries, False, False)
    )


def _parse_envoy(text: str) -> AccessLogLine | None:
    if not (found := _ENVOY.search(text)):
        return None
    date, part, zone, request, status, flags, length, _, authority, server, cluster, asked = found.groups("")
    return _envoy_line(
        _unix_time_s(date + part + zone),
        request[1:-1],
        status,
        length,
        authority,
        server,
        cluster,
        asked,
        flags,
    )


def _is_envoy_json(fields: dict[str, Any]) -> bool:
    """Return whether a line has Istio's default keys. Other spellings take the slower path in `_parse_json`."""
    return "response_flags" in fields and fields.keys() >= _ENVOY_KEYS


def _parse_envoy_json(fields: dict[str, Any]) -> AccessLogLine:
    get = fields.get
    return _envoy_line(
        _unix_time_s(str(fields["start_time"])),
        f"{fields['method'] or '-'} {fields['path'] or '-'}",
        fields["response_code"],
        "" if fields["duration"] is None else str(fields["duration"]),
        get("authority") or "",
        fields["upstream_host"] or "",
        get("upstream_cluster") or "",
        get("requested_server_name") or "",
        fields["response_flags"] or "-",
    )


def _envoy_line(
    at_s: float, request: str, status: str, length: str, host: str, server: str, cluster: str, sni: str, flags: str
) -> AccessLogLine:
    """Build a line from Envoy's fields. The total time is used for the upstream, whose own field ends at the first
    byte."""
    length_s, server = (float(length) + 0.5) / 1000.0 if length.strip("-") else math.nan, server.strip("-")
    is_inbound = cluster.startswith("inbound|")
    name = cluster_name(cluster, host, sni) if server or is_inbound or "|" in cluster else ""
    return _new_line(
        (
            "envoy",
            at_s,
            0.001 if at_s % 1.0 else 1.0 * (not length),
            request,
            503 if flags != "-" and 0 < int(status) < 500 and _FAILURE_FLAG.search(flags) else int(status),
            length_s,
            name,
            server,
            length_s,
            1,
            is_inbound,
            "UT" in flags,
        )
    )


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


def _parse_json(text: str) -> AccessLogLine | None:
    """Parse a JSON line of Envoy, nginx or Traefik, which may be wrapped by Docker or a log collector."""
    text = text[text.find("{") :]
    try:
        found = _decode_json(text)
    except (ValueError, msgspec.DecodeError):  # for a number that it lacks, nginx writes - or nothing
        found = json.loads(_NO_VALUE.sub(r"\1null", text))
    for key in _WRAPPED:
        if key in found and isinstance(inner := found[key], str) and (line := parse_log_line(inner)):
            return _prefer_timed_wrapper(line, found) if math.isnan(line.length_s) else line
    for matches, parse in detectors_and_readers(LOG):
        if matches(found):
            return cast("AccessLogLine | None", parse(found))
    return _parse_custom_fields(found)


def _prefer_timed_wrapper(line: AccessLogLine, wrapper: dict[str, Any]) -> AccessLogLine:
    """Return the request in the fields around a line without a duration, if they have one; else that line."""
    with suppress(*_PARSE_ERRORS):
        if (outer := _parse_custom_fields(wrapper)) and outer.length_s >= 0.0:
            return outer._replace(request=line.request)
    return line


def _parse_custom_fields(fields: dict[str, Any]) -> AccessLogLine | None:
    """Parse a structured line whose keys the user chose."""
    _flatten(fields)
    start, end, method, path, status, length, waited, server = _known_values(fields)
    if not (status := status.removesuffix(".0")) or not (start or end):
        return None
    get, at_s = fields.get, _unix_time_s(start or end)
    request = (
        f"{method} {path}" if method and path else str(get("request") or ("? - - -" if path.strip("-") else "- - -"))
    )
    is_unitless = length == str(get("duration"))  # any program's, in any unit
    is_nginx = not is_unitless and _AS_NGINX.fullmatch(length) and "response_flags" not in fields
    is_nginx = is_nginx and not (start and "response_code" in fields)
    stated_s = None if is_nginx else stated_duration_s(fields)
    resembles_envoy = stated_s is None and (start or "response_code" in fields)
    if not is_nginx and (
        resembles_envoy or "response_flags" in fields or ("upstream_cluster" in fields and "." not in length)
    ):
        host, cluster, sni, flags = (str(get(key) or "") for key in _ENVOY_DETAILS)
        length = length if stated_s is None else str(1e3 * stated_s)
        return _envoy_line(at_s, request, status, length, host, server, cluster, sni, flags)
    name = str(get("proxy_upstream_name") or get("upstream_name") or "").strip("-")
    proxy = "ingress-nginx" if name else "nginx" if stated_s is None else _UNKNOWN_PROXY
    if stated_s is not None:
        length = str(stated_s)
    elif is_unitless and not _AS_NGINX.fullmatch(length):
        length = ""
    line = _nginx_line(proxy, at_s, request, status, length, name, server, waited)
    if stated_s is not None and line.waited_s > 1.5 * stated_s + 0.002:  # in another unit; the total stands for it
        line = line._replace(waited_s=math.nan)
    return line._replace(at_s=at_s) if start else line


def _flatten(fields: dict[str, Any]) -> None:
    """Move grouped fields to the top level."""
    for key in _NESTED:
        if key in fields and isinstance(group := fields[key], dict):
            fields |= group if key == "@fields" else group | fields
    if "res" in fields and "responseTime" in fields:  # pino-http
        fields["response_time_ms"] = fields["responseTime"]


def _known_values(fields: dict[str, Any]) -> list[str]:
    """Return the value for each entry of `_KEYS`, or ""."""
    values = [""] * len(_KEYS)
    for position, key in _present_keys(tuple(fields)):
        if (value := fields[key]) is not None and value != "" and (key != "ua" or _ADDRESS.match(str(value))):
            values[position] = str(value)
    return values


def _parse_json_batch(texts: list[str]) -> list[AccessLogLine | None]:
    """Parse JSON lines. If all have one format, its reader is looked up only once."""
    entries = list(map(_decode_json, texts))
    names = entries[0].keys()
    if names.isdisjoint(_WRAPPED):
        for matches, parse in detectors_and_readers(LOG):
            if all(map(matches, entries)):
                return list(map(parse, entries))
        if (
            "request_time" in names
            and stated_duration_s(entries[0]) is None
            and names.isdisjoint(_NOT_PLAIN_NGINX)
            and all(entry.keys() == names for entry in entries)
        ):
            keys = [next((key for key in spellings if key in names), "") for spellings in _KEYS.values()]
            return [
                _parse_nginx_json(entry, keys) or _parse_json(text) for entry, text in zip(entries, texts, strict=True)
            ]
    return list(map(_parse_json, texts))


def _parse_nginx_json(fields: dict[str, Any], keys: list[str]) -> AccessLogLine | None:
    """Parse a line that has all its values. `keys` are its spellings of `_KEYS`."""
    _, end, method, path, status, length, waited, server = map(fields.get, keys)
    request = f"{method} {path}" if method and path else fields.get("request")
    if not (end and status and length and isinstance(request, str) and request) or "." in str(status):
        return None
    return _nginx_line(
        "nginx",
        _unix_time_s(str(end)),
        request,
        status,
        length,
        "",
        str(server or ""),
        "" if waited is None else str(waited),
    )


@lru_cache(maxsize=256)
def _present_keys(names: tuple[str, ...]) -> list[tuple[int, str]]:
    """Return the known keys among these with their positions in `_KEYS`, the preferred spelling last."""
    return [(position, key) for position, keys in enumerate(_KEYS.values()) for key in reversed(keys) if key in names]


@lru_cache(maxsize=4096)
def _common_log_time_s(date: str) -> float:
    clock = int(date[12:14]), int(date[15:17]), int(date[18:20])
    zone_s = int(f"{date[21]}1") * (3600 * int(date[22:24]) + 60 * int(date[24:26])) if date[21:] else 0
    return calendar.timegm((int(date[7:11]), _MONTHS.index(date[3:6].lower()) + 1, int(date[:2]), *clock)) - zone_s


def _unix_time_s(date: str) -> float:
    """Return a date as a Unix time. A date without a zone is taken as UTC. Raises: ValueError."""
    if date[4:5] == "-":
        found = datetime.fromisoformat(date)
        return (found if found.tzinfo else found.replace(tzinfo=UTC)).timestamp()
    if date[2:3] == "/":
        return _common_log_time_s(date)
    time = float(date)
    while 1e11 < time < 1e19:  # milliseconds, microseconds or nanoseconds
        time /= 1e3
    return time


def parse_log_line(text: str) -> AccessLogLine | None:
    """Parse a log line, skipping any prefix from syslog or `kubectl logs`. Return None if it is not an access-log
    line."""
    return _LineParser().parse(text)


@cache
def _text_parsers() -> tuple[Callable[[str], AccessLogLine | None], ...]:
    return tuple(row.function(row.reader) for row in formats_of(LOG) if not row.detector)


class _LineParser:
    """Parses the lines of one file. It first tries the text format of the previous line."""

    def __init__(self) -> None:
        self._previous = _text_parsers()[0]

    def parse_batch(self, texts: list[str]) -> list[AccessLogLine | None]:
        """Parse lines, in one pass if all have the same format. The caller checks the range of the values."""
        starts = {text[0] for text in texts}
        with suppress(*_PARSE_ERRORS):
            if starts == {"{"}:
                return _parse_json_batch(texts)
            if "{" not in (joined := "".join(texts)) or not re.search(r'\{ ?"', joined):
                return [self._previous(text) or self.parse(text) for text in texts]
        return list(map(self.parse, texts))

    def parse(self, text: str) -> AccessLogLine | None:
        is_json = "{" in text and text.rstrip()[-1] == "}" and ('{"' in text or '{ "' in text)
        try:
            found = _parse_json(text) if is_json else self._previous(text)
            if not found and not (is_json and text.startswith("{")):
                for parse in _text_parsers():
                    if found := parse(text):
                        self._previous = parse
                        break
        except _PARSE_ERRORS:
            return None
        return (
            found
            if found and -1e12 < found.at_s < 1e12 and not math.isinf(found.length_s) and -1 <= found.status < 1000
            else None
        )
