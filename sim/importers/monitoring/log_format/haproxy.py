"""Interpret HAProxy's `log-format`. Source: its configuration manual, version 2.6, §8.2.6 and §8.4."""

import math
import re
from collections.abc import Iterator

from sim.core.errors import DsimError
from sim.importers.monitoring.haproxy import build_line
from sim.importers.monitoring.log_entries import NO_STATUS, LineFields, common_log_time_s
from sim.importers.monitoring.log_format.layout import DATE, PATH_START, ZONED_DATE, LogLayout, Variable

VARIABLE = re.compile(r"%(?:\{([^}]*)\})?([A-Za-z]+|\[[^\]]*\]|%)")
_TIMES = "tr", "t", "Ts", "trg", "trl", "T", "Tl"
_PATHS = "HU", "HP", "HPO"
_TIMERS = "Ta", "Tt", "Tu", "Tq", "Th", "Ti", "TR", "Tw", "Tc", "Tr", "Td"
_COUNTERS = "B", "U", "ac", "bc", "bq", "fc", "rc", "sc", "sq"
_NUMBERS = {"Ts": r"\d{10}", "ms": r"\d{3}", "ST": r"\d{3}|-1|0", **dict.fromkeys(_TIMERS + _COUNTERS, r"[-+]?+\d++")}
_PATTERNS = {
    **_NUMBERS,
    **dict.fromkeys(("t", "tr"), DATE + r"\.\d{3}"),
    **dict.fromkeys(("T", "Tl", "trg", "trl"), ZONED_DATE),
    "ts": "[A-Za-z-]{2}",
    "tsc": "[A-Za-z-]{4}",
}
_ALIASES = {"[capture.req.method]": "HM", "[capture.req.uri]": "HU"}
_HEADERS = "hr", "hs", "hrl", "hsl"
_WANTED = (*_TIMES, *_PATHS, *_TIMERS, "ms", "ST", "r", "HM", "b", "s", "ts", "tsc")


class HaproxyLayout(LogLayout):
    """A `log-format` of HAProxy. A latency lasts from the end of the request's headers to the end of the response."""

    def __init__(self, text: str) -> None:
        super().__init__(list(_tokens(text)), _WANTED)
        self._time, self._path, self._ending = (
            self.time_variable("%", *_TIMES),
            self.first(*_PATHS),
            self.first("ts", "tsc"),
        )
        self.check_route("r", "HM", self._path)
        if "b" in self.names and "s" not in self.names:
            self.warnings.append("Without %s, a frontend that answers a request itself counts as a backend.")
        since_accept = self._present("Tq") or self._present("Th", "Ti", "TR")
        self._before_start = self._present("TR") if self._time.startswith("tr") else since_accept
        self._added, self._subtracted = self._latency_timers(since_accept)

    def _present(self, *names: str) -> list[str]:
        return [name for name in names if name in self.names]

    def _latency_timers(self, since_accept: list[str]) -> tuple[list[str], list[str]]:
        """Return the timers whose sum is the latency, and those to subtract from it."""
        if "Ta" in self.names:
            return ["Ta"], self._present("TR")
        if "Tt" in self.names and self.first("Tq", "Ti"):
            return ["Tt"], since_accept
        if "Tu" in self.names:
            return ["Tu"], self._present("Th", "TR")
        if "Tr" in self.names:
            if missing := [f"%{name}" for name in ("Tw", "Tc", "Td") if name not in self.names]:
                self.warnings.append(f"The logged latencies lack {', '.join(missing)}, and may be too low; log %Ta.")
            return self._present("Tw", "Tc", "Tr", "Td"), []
        if "Tt" in self.names:
            self.warnings.append("%Tt includes the idle time of connections, so latencies may be too high; log %Ta.")
        return self._present("Tt"), since_accept

    def build_line(self, values: dict[str, str]) -> LineFields:
        get = values.get
        path = get(self._path, "").replace("\\/", "/")  # as the converter json writes it
        at_s, vague_s = self._timestamp_s(values)
        is_timed = self._added and not ("Tr" in self._added and values["Tr"] == "-1")
        return build_line(
            at_s + _sum_s(values, self._before_start),
            vague_s,
            get("r") or f"{get('HM', 'GET')} {path}",
            int(get("ST", NO_STATUS)),
            _sum_s(values, self._added) - _sum_s(values, self._subtracted) if is_timed else math.nan,
            math.nan if get("Tc") == "-1" else max(int(get("Tw", 0)), 0) / 1000.0,
            get("b", "upstream" if "s" in values else ""),
            get("s", ""),
            get(self._ending, "")[:2],
        )

    def _timestamp_s(self, values: dict[str, str]) -> tuple[float, float]:
        """Return the logged time and its resolution. `%ms` belongs to the time at which a connection was accepted."""
        date = values[self._time]
        if self._time in ("t", "tr"):
            return common_log_time_s(date[:20]) + float(date[20:]), 0.001
        whole_s = float(date) if self._time == "Ts" else common_log_time_s(date)
        if "ms" in values and self._time.startswith("T"):
            return whole_s + int(values["ms"]) / 1000.0, 0.001
        return whole_s, 1.0


def _sum_s(values: dict[str, str], timers: list[str]) -> float:
    """Return the sum of timers, without those of phases that the request never completed."""
    total_ms = 0
    for timer in timers:
        if values[timer] != "-1":
            total_ms += int(values[timer])
    return total_ms / 1000.0


def _tokens(text: str) -> Iterator[str | Variable]:
    """Split a format. The flags of `%o` apply to all later variables. Raises: DsimError."""
    pieces, defaults = VARIABLE.split(text), dict[str, bool]()
    yield pieces[0]
    for options, name, literal in zip(pieces[1::3], pieces[2::3], pieces[3::3], strict=True):
        flags = defaults | {flag[1:]: flag[:1] == "+" for flag in (options or "").split(",") if flag}
        if flags.keys() - {"Q", "E", "X"} or (flags.get("X") and name in ("Ts", "ms")):
            raise DsimError(f"--log-format: cannot read %{name} with its flags; must be decimal text, with +Q or +E")
        if name == "o":
            defaults = flags
        elif name == "%":
            yield name
        else:
            yield from _variable(
                _ALIASES.get(re.sub(r",json(\(\w*\))?", "", name), name), is_quoted=flags.get("Q", False)
            )
        yield literal.lstrip() if name == "o" and not pieces[0] else literal


def _variable(name: str, *, is_quoted: bool) -> list[str | Variable]:
    if name in _HEADERS:  # absent if nothing is captured
        return [Variable(name, r'"?\{[^}]*+\}"?|' if name in ("hr", "hs") else "", True)]
    variable = Variable(
        name, _PATTERNS.get(name, ""), name == "r" or name.startswith("["), PATH_START if name in _PATHS else ""
    )
    if not is_quoted or name in _PATTERNS:
        return [variable]
    return ['"', variable, '"'] if name in _WANTED else [Variable(name, r'"(?:[^"\\]++|\\.)*+"|[\w.:-]*+')]
