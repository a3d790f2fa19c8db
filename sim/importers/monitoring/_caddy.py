"""Parse the access log of Caddy 2. It is stamped when a request ends, and does not name the upstream."""

from __future__ import annotations

import json
import math
import re
from typing import Any

from sim.importers.manifests.calls import parse_manifest_duration
from sim.importers.monitoring._log_entries import AccessLogLine, _unix_time_s

_CONSOLE = re.compile(r"(\d{4}[/-]\d\d[/-]\d\d[ T]\S+|\d[\d.e+]{9,})\s+\S+\s+http\.log\.access[^{]*(\{.*)")
_MAX_UNHANDLED_S = 0.005
"""Caddy logs status 0 if no handler matched, and responds at once with 200. It also does if the client disconnected
before the upstream responded (caddyserver/caddy#7827). Longer requests are assumed to be of the second kind."""


def is_entry(fields: dict[str, Any]) -> bool:
    return "ts" in fields and isinstance(fields.get("request"), dict)


def parse_entry(fields: dict[str, Any]) -> AccessLogLine | None:
    """Parse an entry. The error log and the proxy's debug log repeat requests, and are skipped."""
    if not fields.get("logger", "http.log.access").startswith("http.log.access"):
        return None
    request, end, duration = fields["request"], fields["ts"], fields.get("duration", fields.get("latency", math.nan))
    length_s = (
        (parse_manifest_duration(duration) or 0.0)
        if isinstance(duration, str) and duration.endswith("s")
        else float(duration)
    )
    end_s = _unix_time_s(re.sub(r"^(\d{4})/(\d\d)/", r"\1-\2-", end)) if isinstance(end, str) else float(end)
    while 1e11 < end_s < math.inf:  # milliseconds or nanoseconds
        end_s /= 1e3
    return AccessLogLine(
        "caddy",
        end_s - (length_s if length_s > 0.0 else 0.0),
        0.001 if end_s % 1.0 else 1.0,
        f"{request['method']} {request['uri']}",
        int(fields["status"]) or (499 if length_s > _MAX_UNHANDLED_S else 200),
        length_s,
    )


def parse_console_line(text: str) -> AccessLogLine | None:
    found = _CONSOLE.search(text) if "http.log.access" in text else None
    return parse_entry(json.loads(found[2]) | {"ts": found[1]}) if found else None
