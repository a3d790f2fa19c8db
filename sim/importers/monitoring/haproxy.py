"""Parse HAProxy's `option httplog`. Source: its configuration manual, version 2.8, §8.2.3."""

import math
import re
from datetime import UTC, datetime
from functools import lru_cache

from sim.importers.monitoring.lines import HAPROXY, HAPROXY_CLF
from sim.importers.monitoring.log_entries import MONTHS, LineFields, common_log_time_s

_TIMERS = re.compile(r"/[-0-9]++/[-0-9]++/")
_HAPROXY_EPOCH = re.compile(r" (\[[^ \]]{24}\] )?([0-9]{10})(\.[0-9]{3})? (?=[^ ]+ [^ /]+/)")


def parse_line(text: str) -> LineFields | None:
    """Parse an HAProxy line. The time in which the client sent its request is excluded."""
    if not (found := HAPROXY.search(text) or _search_with_unix_time(text)):
        return None
    date, part, backend, server, timers, whole, status, ending, request = found.groups("")
    reading_s, queued_s = _haproxy_delays_s(timers)
    at_s, length_s = common_log_time_s(date) + float(part) + reading_s, int(whole) / 1000.0 - reading_s
    vague_s = 0.001 if part != ".000" or found.string is text else 1.0
    return build_line(at_s, vague_s, request, int(status), length_s, queued_s, backend, server, ending)


def parse_clf_line(text: str) -> LineFields | None:
    """Parse a line of `option httplog clf`, which starts like one of nginx."""
    if not (found := HAPROXY_CLF.search(text)):
        return None
    date, request, status, backend, server, timers, whole, ending = found.groups()
    reading_s, queued_s = _haproxy_delays_s(timers.replace(" ", "/"))
    # Its field `%ms` belongs to the accept date, not to this one.
    at_s, length_s = common_log_time_s(date) + reading_s, int(whole) / 1000.0 - reading_s
    return build_line(at_s, 1.0, request, int(status), length_s, queued_s, backend, server, ending)


def build_line(
    at_s: float,
    vague_s: float,
    request: str,
    code: int,
    length_s: float,
    queued_s: float,
    backend: str,
    server: str,
    ending: str,
) -> LineFields:
    """Build a line from HAProxy's fields. `ending` is the first two characters of the termination state."""
    if "<" in server:
        backend, server, queued_s = "", "", math.nan
    if ending in ("SD", "sD") and 200 <= code < 500:  # the server broke off its response
        code = 502
    waited_s = length_s - queued_s
    return "haproxy", at_s, vague_s, request, code, length_s, backend, server, waited_s, 1, False, ending == "sH"


def _search_with_unix_time(text: str) -> re.Match[str] | None:
    """Match a custom layout with a Unix time. Lines of other proxies lack the timers, and are rejected early."""
    return HAPROXY.search(_HAPROXY_EPOCH.sub(_as_haproxy_date, text, 1)) if _TIMERS.search(text) else None


def _as_haproxy_date(found: re.Match[str]) -> str:
    """Return the usual date for a Unix time that a custom layout has after it or in its place."""
    at = datetime.fromtimestamp(int(found[2]), UTC)
    return " " + (found[1] or f"[{at:%d}/{MONTHS[at.month - 1]}/{at:%Y:%H:%M:%S}{found[3] or '.000'}] ")


@lru_cache(maxsize=1 << 14)
def _haproxy_delays_s(timers: str) -> tuple[float, float]:
    """Return the time to read the request, and that in the queue; the latter is NaN if no server was reached."""
    reading, queued, connecting = map(int, timers.split("/"))
    return max(reading, 0) / 1000.0, math.nan if connecting == -1 else max(queued, 0) / 1000.0
