"""Parse the access log of Caddy 2. It is stamped when a request ends, and does not name the upstream."""

import json
import math
import re
from typing import Any

import msgspec

from sim.importers.manifests.calls.calls import parse_manifest_duration
from sim.importers.monitoring.log_entries import LineFields, unix_time_s

_CONSOLE = re.compile(r"(\d{4}[/-]\d\d[/-]\d\d[ T]\S++|\d[\d.e+]{9,})\s++\S++\s++http\.log\.access[^{]*(\{.*)")
_SLASHED_DATE = re.compile(r"\d{4}/\d\d/")
_MAX_UNHANDLED_S = 0.005
"""Caddy logs status 0 if no handler matched, and responds at once with 200. It also does if the client disconnected
before the upstream responded (caddyserver/caddy#7827). Longer requests are assumed to be of the second kind."""


def is_entry(fields: dict[str, Any]) -> bool:
    return "ts" in fields and isinstance(fields.get("request"), dict)


def parse_entry(fields: dict[str, Any]) -> LineFields | None:
    """Parse an entry. The error log and the proxy's debug log repeat requests, and are skipped."""
    if not fields.get("logger", "http.log.access").startswith("http.log.access"):
        return None
    request, end = fields["request"], fields["ts"]
    duration = fields["duration"] if "duration" in fields else fields.get("latency", math.nan)
    length_s = (
        (parse_manifest_duration(duration) or 0.0)
        if isinstance(duration, str) and duration.endswith("s")
        else float(duration)
    )
    if isinstance(end, str):
        end = unix_time_s(end.replace("/", "-", 2) if _SLASHED_DATE.match(end) else end)
    end_s = float(end)
    while 1e11 < end_s < math.inf:  # milliseconds or nanoseconds
        end_s /= 1e3
    at_s = end_s - length_s if length_s > 0.0 else end_s
    vague_s = 1.0 if end_s.is_integer() else 0.001
    request_line = f"{request['method']} {request['uri']}"
    status = int(fields["status"]) or (499 if length_s > _MAX_UNHANDLED_S else 200)
    return "caddy", at_s, vague_s, request_line, status, length_s, "", "", math.nan, 1, False, False


def parse_console_line(text: str) -> LineFields | None:
    found = _CONSOLE.search(text) if "http.log.access" in text else None
    if not found:
        return None
    try:
        fields = msgspec.json.decode(found[2])
    except ValueError, msgspec.DecodeError:  # The standard parser also accepts NaN and lone surrogates.
        fields = json.loads(found[2])
    fields["ts"] = found[1]
    return parse_entry(fields)
