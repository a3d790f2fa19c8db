"""Parse one line of an access log. Nothing about the client is kept, and of the request only its method and path.

Sources: nginx 1.28 `log_format combined`, ingress-nginx 1.12 "Log format", Envoy 1.34 "Default format string", Istio
1.26 "Default access log format", Traefik 3.7.9 (`pkg/middlewares/accesslog`).
"""

import json
import math
import re
from collections.abc import Callable
from contextlib import suppress
from functools import cache, lru_cache
from typing import Any, Final, cast

import msgspec

from sim.core.time_texts import parse_iso_date
from sim.importers.formats import LOG, detectors_and_readers, formats_of
from sim.importers.monitoring.caddy import parse_console_line
from sim.importers.monitoring.json_layouts import (
    flat_layout,
    known_values,
    parse_custom_fields,
    parse_flat_json,
)
from sim.importers.monitoring.log_entries import (
    NO_STATUS,
    AccessLogLine,
    LineFields,
    _tries_s,
    envoy_line,
    nginx_line,
    traefik_line,
    unix_time_s,
)

__all__ = ["parse_log_line"]

_DATE = r"\d\d/\w\w\w/\d\d\d\d:\d\d:\d\d:\d\d"
_ISO = r"\d\d\d\d-\d\d-\d\d[T ]\d\d:\d\d:\d\d"
_IN_QUOTES = r'(?>[^"]*+(?<!\\)|[^"\\]*+(?:\\.[^"\\]*+)*+)'
"""Matches up to the closing quote. The first alternative, for text without an escaped quote, scans much faster."""
_QUOTED = f'"{_IN_QUOTES}"'
# Possessive quantifiers (`++`) and `(?:…|)` for `(?:…)?` spare the regex engine most of its backtracking state.
_NGINX = re.compile(
    rf'\[({_DATE}(?: [+-]\d{{4}}|)|{_ISO}[-+:\dZ]*+)\]\s++(?:|\S++ )"({_IN_QUOTES})"\s++(\d{{3}}|-)'
    rf"\s++(?:\d++|-)(?:\s++{_QUOTED}\s++{_QUOTED}|)(.*+)"
)
_CUSTOM_TIME = re.compile(rf"{_DATE} [+-]\d{{4}}|{_ISO}[+-]\d\d:\d\d")
# A pattern that starts with a character class is searched faster than one that starts with a word boundary.
_CUSTOM_REQUEST = re.compile(
    r'([A-Z](?<!\w.)[A-Z]{2,7}+ /\S*+) HTTP/[\d.]++["\]]?[ \t|,]+(?:status[=:] ?)?["\[]?([1-5]\d\d)["\]]?[ \t|,]'
)
_PROXY_MANAGER = re.compile(r' (\d{3}) - ([A-Z]+) https? \S+ "([^"]*)" \[Client ')
_SEVERAL = r"[^\s,]++(?:(?:, | : )[^\s,]++)*"
_INGRESS = re.compile(rf" \d++ (\d++\.\d++) \[([^\]]*+)\](?: \[([^\]]*+)\]|) ({_SEVERAL}) {_SEVERAL} ({_SEVERAL})")
_TRAEFIK = re.compile(rf'(?:|(?: {_QUOTED}| -){{2}}) (?:\d++|-) (?:"([^"]*+)"|-) (?:"([^"]*+)"|-) (\d++)ms\s*+$')
_NAMED = re.compile(r'(\w++)[=:] ?(?:"([^"]*)"|([^\s,]+(?:, [\d.]+)*))')
_SECONDS = re.compile(r'\d(?<![^\s"\[].)\d*+\.\d{3}(?:(?:, | : )(?:\d+\.\d{3}|-))*(?![^\s"\]])')
_LEADING_TIMES = re.compile(r"(?:\d{1,4}\.\d{3} )+")
_ENVOY = re.compile(
    rf'\[({_ISO}(?:\.\d++|)(?:Z|[+-][\d:]++))\] "({_IN_QUOTES})" (\d++) ([A-Za-z,-]++) '
    rf'(?:|[^\s"]++ (?:|[^\s"]++ ))(?:{_QUOTED} (?:{_QUOTED} |)|)\d++ \d++ (\d++) (?:\d++|-)'
    rf'(?: {_QUOTED} {_QUOTED} {_QUOTED} "([^"]*+)" "([^"]*+)"(?: (\S++)(?: \S++ \S++ \S++ (\S++)|)|)|)'
)
HAPROXY = re.compile(
    rf"\[({_DATE})(\.[0-9]++)\] [^ ]++ ([^ /]++)/([^ ]++) "
    r"(-?+[0-9]++/-?+[0-9]++/-?+[0-9]++)/-?+[0-9]++/\+?+([0-9]++) (-?+[0-9]++) "
    r'(?:[^ ]++ [^ ]++ [^ ]++ ([A-Za-z-]{2})|)[^"{]*+(?:\{.*\} |)(?:"([^"]*+)|)'
)
HAPROXY_CLF = re.compile(
    rf'\[({_DATE} [+-]\d{{4}})\] "([^"]*+)" (-?\d++) \+?\d++ "-?" "-?" \d++ \d++ "[^"]*+" "([^"]*+)" "([^"]*+)" '
    r"(-?\d++ -?\d++ -?\d++) -?\d++ \+?(\d++) ([A-Za-z-]{2})"
)
_WRAPPED = ("log", "message")
"""JSON keys under which log collectors store the original line."""
_LENGTH: Final = 5
"""The position of `length_s` in a line's fields."""
_NO_VALUE = re.compile(r'(": ?)-?(?= ?[,}])')
_decode_json = msgspec.json.Decoder().decode
_whole_second_s = lru_cache(maxsize=4096)(unix_time_s)
"""Convert a date without fractions of a second, which many lines share."""
_PARSE_ERRORS = ValueError, LookupError, TypeError, AttributeError, OverflowError, RecursionError, msgspec.DecodeError


def _parse_nginx(text: str) -> LineFields | None:
    if not (found := _NGINX.search(text)):
        return _parse_custom_nginx(text)
    date, request, status, rest = found.groups()
    time_s = _whole_second_s(date)
    if "ms" in rest and (traefik := _TRAEFIK.match(rest)):
        router, server, length_ms = traefik.groups("")
        status = NO_STATUS if status == "-" else status
        return traefik_line(time_s, request, status, (int(length_ms) + 0.5) / 1e3, router, server)
    if status == "-":
        return _parse_custom_nginx(text)
    if "[" in rest and (ingress := _INGRESS.match(rest)):
        length, name, other, server, waited = ingress.groups("")
        return nginx_line("ingress-nginx", time_s, request, status, length, other or name, server, waited)
    length, waited, server = _appended_fields(rest)
    if not length and '" "' in rest and HAPROXY_CLF.search(text):
        return None
    if not length and "." in text[1:5] and (leading := _LEADING_TIMES.match(text)):
        length, waited, _ = _appended_fields(leading[0])
    return nginx_line("nginx", time_s, request, status, length, "", server, waited)


def _parse_custom_nginx(text: str) -> LineFields | None:
    """Parse any `log_format` in which `$status` follows `$request`, LTSV, and that of Nginx Proxy Manager."""
    if "\tstatus:" in text and (line := _parse_ltsv(text)):
        return line
    if not (date := _CUSTOM_TIME.search(text)) or ("] " in text and (_ENVOY.search(text) or HAPROXY.search(text))):
        return None
    if "[Client " in text and (found := _PROXY_MANAGER.search(text)):
        return nginx_line("nginx", _whole_second_s(date[0]), f"{found[2]} {found[3]}", found[1], "", "", "", "")
    if not (found := _CUSTOM_REQUEST.search(text)):
        return None
    # The date's colons would look like named fields.
    rest = f"{text[: found.start()]} {text[found.end() :]}".replace(date[0], "-")
    length, waited, server = _appended_fields(rest.replace("|", " "))
    return nginx_line("nginx", _whole_second_s(date[0]), found[1], found[2], length, "", server, waited)


def has_guessed_layout(text: str) -> bool:
    """Return whether only the order and the look of a line's values tell what they are."""
    return (
        not _NGINX.search(text)
        and bool(_CUSTOM_REQUEST.search(text))
        and bool(_CUSTOM_TIME.search(text))
        and not text.startswith("{")
    )


def has_unread_numbers(text: str) -> bool:
    """Return whether a line has no known duration, but has numbers after the fields of `combined`."""
    found, line = _NGINX.search(text), parse_log_line(text)
    if not (found and line and math.isnan(line.length_s)) or text.startswith("{"):
        return False
    return bool(re.search(r"(?<![^\s=])[0-9]+(\.[0-9]+)?(ms|us|s)?(?!\S)", re.sub(_QUOTED, "", found[4])))


def _parse_ltsv(text: str) -> LineFields | None:
    """Parse labeled tab-separated values."""
    fields = dict(field.partition(":")[::2] for field in text.strip().split("\t"))
    fields["time"] = fields.get("time", "").strip("[]")
    fields.setdefault("request", fields.get("req", ""))
    return parse_custom_fields(fields)


@lru_cache(maxsize=1 << 14)
def _appended_fields(rest: str) -> tuple[str, str, str]:
    """Return the request time, the upstream time and the upstream's address among the fields after `combined`."""
    named = {key: one or other for key, one, other in _NAMED.findall(rest)} if "=" in rest or ":" in rest else {}
    length, waited, server = known_values(named)[-3:] if named else ("",) * 3
    if not length:
        length, waited = _guess_unnamed_times([time for time in _SECONDS.findall(rest) if time.index(".") < 9])
    return length, waited, server


def _guess_unnamed_times(times: list[str]) -> tuple[str, str]:
    """Pick the request time and the upstream time among unnamed times.

    Connect and first-byte times are parts of the upstream time, and only upstream times can list several tries.
    """
    whole = max((time for time in times if " " not in time), key=float, default="")
    if whole:
        times.remove(whole)
    return whole, max(times, key=lambda time: sum(_tries_s(time)), default="")


def _parse_envoy(text: str) -> LineFields | None:
    if not (found := _ENVOY.search(text)):
        return None
    date, request, status, flags, length, authority, server, cluster, sni = found.groups("")
    at_s = parse_iso_date(date).timestamp()
    return envoy_line(at_s, request, status, length, authority, server, cluster, sni, flags)


def _parse_json(text: str) -> LineFields | None:
    """Parse a JSON line of Envoy, nginx or Traefik, which may be wrapped by Docker or a log collector."""
    text = text[text.find("{") :]
    try:
        found = _decode_json(text)
    except ValueError, msgspec.DecodeError:  # for a number that it lacks, nginx writes - or nothing
        found = json.loads(_NO_VALUE.sub(r"\1null", text))
    return _parse_json_entry(found)


def _parse_json_entry(found: dict[str, Any]) -> LineFields | None:
    for key in _WRAPPED:
        if key in found and isinstance(inner := found[key], str) and (line := parse_log_line(inner)):
            return _prefer_timed_wrapper(line, found) if math.isnan(line.length_s) else line
    for matches, parse in detectors_and_readers(LOG):
        if matches(found):
            return cast("LineFields | None", parse(found))
    return parse_custom_fields(found)


def _prefer_timed_wrapper(line: AccessLogLine, wrapper: dict[str, Any]) -> AccessLogLine:
    """Return the request in the fields around a line without a duration, if they have one; else that line."""
    with suppress(*_PARSE_ERRORS):
        if (fields := parse_custom_fields(wrapper)) and (outer := AccessLogLine(*fields)).length_s >= 0.0:
            return outer._replace(request=line.request)
    return line


def _parse_json_batch(texts: list[str]) -> list[LineFields | None]:
    """Parse JSON lines. If all have one format, its reader is looked up only once."""
    entries = list(map(_decode_json, texts))
    if entries[0].keys().isdisjoint(_WRAPPED):
        for matches, parse in detectors_and_readers(LOG):
            if all(map(matches, entries)):
                return list(map(parse, entries))
        if layout := flat_layout(entries):
            return [parse_flat_json(entry, layout) or _parse_json_entry(entry) for entry in entries]
    else:
        key = next(filter(entries[0].__contains__, _WRAPPED))
        inner = [entry.get(key) for entry in entries]
        if set(map(type, inner)) == {str} and (first := parse_log_line(inner[0])) and first.length_s >= 0.0:
            lines = zip(LineParser().parse_batch(inner), entries, strict=True)
            return [line if line and line[_LENGTH] >= 0.0 else _parse_json_entry(entry) for line, entry in lines]
    return list(map(_parse_json_entry, entries))


def parse_log_line(text: str) -> AccessLogLine | None:
    """Parse a log line, skipping any prefix from syslog or `kubectl logs`. Return None if it is not an access-log
    line."""
    return LineParser().parse(text)


@cache
def _text_parsers() -> tuple[Callable[[str], LineFields | None], ...]:
    return tuple(row.function(row.reader) for row in formats_of(LOG) if not row.detector)


class LineParser:
    """Parses the lines of one file. It first tries the text format of the previous line."""

    def __init__(self) -> None:
        self._previous = _text_parsers()[0]

    def parse_batch(self, texts: list[str]) -> list[LineFields | None]:
        """Parse lines, in one pass if all have the same format. The caller checks the range of the values."""
        joined = "".join(texts)
        has_braces = "{" in joined
        with suppress(*_PARSE_ERRORS):
            if has_braces and {text[0] for text in texts} == {"{"}:
                return _parse_json_batch(texts)
            # Caddy's console format is the only text format that contains JSON.
            if not has_braces or self._previous is parse_console_line or not re.search(r'\{ ?"', joined):
                return [self._previous(text) or self.parse(text) for text in texts]
        return list(map(self.parse, texts))

    def parse(self, text: str) -> AccessLogLine | None:
        is_json = "{" in text and text.rstrip()[-1] == "}" and ('{"' in text or '{ "' in text)
        try:
            found = _parse_json(text) if is_json else self._previous(text)
            if not found and not (is_json and text.startswith("{")):
                for parse in _text_parsers():
                    if (is_json or parse is not self._previous) and (found := parse(text)):
                        self._previous = parse
                        break
        except _PARSE_ERRORS:
            return None
        if not found:
            return None
        line = AccessLogLine._make(found)
        return line if -1e12 < line.at_s < 1e12 and not math.isinf(line.length_s) and -1 <= line.status < 1000 else None
