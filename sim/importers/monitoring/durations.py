"""Find the duration of a request in a structured log line that states its unit."""

import math
import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any

from sim.core.errors import DsimError
from sim.importers.loadtests.durations import parse_seconds

_UNITS_S = {
    **dict.fromkeys(("s", "sec", "secs", "seconds"), 1.0),
    **dict.fromkeys(("ms", "msec", "millis", "milliseconds"), 1e-3),
    **dict.fromkeys(("us", "usec", "micros", "microsec", "microseconds"), 1e-6),
    **dict.fromkeys(("ns", "nanos", "nanoseconds"), 1e-9),
}
_SCOPE = "(?:request|req|response|resp|total)"
_KEY = re.compile(
    rf"(?:{_SCOPE}?(?:duration|latency)|{_SCOPE}time|elapsed(?:time)?|(?:time)?taken|took|rt)"
    rf"(?:human|(?:in)?({'|'.join(_UNITS_S)}))?"
)


def stated_duration_s(fields: Mapping[str, Any]) -> float | None:
    """Return a duration such as `"duration_ms": 12` or `"latency": "12ms"`; NaN if it is blank, None if absent."""
    for key, unit_s in duration_keys(tuple(fields)):
        value = fields[key]
        try:
            if isinstance(value, str) and value.endswith("s"):
                return _text_duration_s(value)
            if unit_s:
                return float(value) * unit_s
        except DsimError, TypeError, ValueError:
            return math.nan
    return None


@lru_cache(maxsize=4096)
def _text_duration_s(text: str) -> float:
    return parse_seconds(text.replace(" ", ""))


@lru_cache(maxsize=256)
def duration_keys(names: tuple[str, ...]) -> list[tuple[str, float | None]]:
    """Return the keys that name the duration of a whole request, each with its unit if it has one."""
    # Beside the duration, Envoy's request and response durations are parts of it.
    names = tuple(name for name in names if name.startswith("duration")) or names
    matches = ((name, _KEY.fullmatch(re.sub(r"[-_.]", "", name.lower()))) for name in names)
    return [(name, _UNITS_S.get(match[1])) for name, match in matches if match]
