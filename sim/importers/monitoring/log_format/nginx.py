"""Interpret nginx's `log_format`. Source: logs written by nginx 1.22.1."""

import re

from sim.importers.monitoring.log_entries import NO_STATUS, LineFields, nginx_line, unix_time_s
from sim.importers.monitoring.log_format.layout import PATH_START, ZONED_DATE, LogLayout, Variable

VARIABLE = re.compile(r"\$(\{\w+\}|\w+)", re.ASCII)
_TIMES = "msec", "time_iso8601", "time_local"
_PATHS = "request_uri", "uri", "document_uri"
_FREE_TEXT = re.compile(r"(sent_|upstream_)?(http|cookie)_\w+|request(_body)?|remote_user|\w+_(dn|for|type)|geoip\w+")


def _for_each_try(value: str) -> str:
    return rf"(?:{value}|-|)(?:(?:, | : )(?:{value}|-))*"


_SECONDS = r"\d++\.\d{3}"
_PATTERNS = {
    "msec": r"\d{10}\.\d{3}",
    "time_iso8601": r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d[+-]\d\d:\d\d",
    "time_local": ZONED_DATE,
    "scheme": "https?",
    "status": r"\d{3}",
    "request_method": "[A-Z_-]*+",
    "request_time": r"\d{1,8}+\.\d{3}",
    "host": r"[\w.-]++|\[[\w:]++\]|",
    "upstream_addr": _for_each_try(r"\[[\w:]++\]:\d++|[\w./-]++(?::[\w./-]++|)"),
    "upstream_status": _for_each_try(r"\d{3}"),
    **dict.fromkeys(("bytes_sent", "body_bytes_sent", "request_length"), r"\d++"),
    **{f"upstream_{name}_time": _for_each_try(_SECONDS) for name in ("response", "connect", "header")},
    **{f"upstream_{name}": _for_each_try(r"\d++") for name in ("response_length", "bytes_received", "bytes_sent")},
}
_WANTED = (
    *_TIMES,
    *_PATHS,
    *("request", "request_method", "status", "request_time"),
    *("upstream_addr", "upstream_response_time", "proxy_upstream_name"),
)


class NginxLayout(LogLayout):
    """A `log_format` of nginx."""

    def __init__(self, text: str) -> None:
        pieces = VARIABLE.split(text)
        super().__init__([_variable(piece) if at % 2 else piece for at, piece in enumerate(pieces)], _WANTED)
        self._time, self._path = self.time_variable("$", *_TIMES), self.first(*_PATHS)
        self.check_route("request", "request_method", self._path)
        self._proxy = "ingress-nginx" if "proxy_upstream_name" in self.names else "nginx"

    def build_line(self, values: dict[str, str]) -> LineFields:
        get = values.get
        path = get(self._path, "").removesuffix("-")  # $args may follow, as - if it is empty
        path = path if "?" in path else path.partition("=")[0]
        return nginx_line(
            self._proxy,
            unix_time_s(values[self._time]),
            get("request") or f"{get('request_method', 'GET')} {path}",
            get("status", NO_STATUS),
            get("request_time", ""),
            get("proxy_upstream_name", "").strip("-"),
            get("upstream_addr", ""),
            get("upstream_response_time", ""),
        )


def _variable(text: str) -> Variable:
    name = text.strip("{}").lower()
    return Variable(
        name, _PATTERNS.get(name, ""), bool(_FREE_TEXT.fullmatch(name)), PATH_START if name in _PATHS else ""
    )
