"""Parse Prometheus series from the text exposition format or from the JSON result of a query.

Sources: Prometheus 3, "Exposition formats" and "HTTP API"; OpenMetrics 1.0.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from sim.core.errors import DsimError

_TEXT = r'"(?:[^"\\]|\\.)*"'
_NUMBER = r"[+-]?(?:[0-9]+\.?[0-9]*(?:[eE][+-]?[0-9]+)?|\.[0-9]+|Inf(?:inity)?|inf|NaN|nan)"
SAMPLE = re.compile(
    rf'\s*([a-zA-Z_:][\w:.]*)?\s*(?:\{{((?:[^"{{}}]|{_TEXT})*)\}}\s*|(?<=\s))({_NUMBER})(?:\s+({_NUMBER}))?\s*(?:#.*)?'
)
_LABEL = re.compile(rf"(?:([\w.]+|{_TEXT})\s*=\s*)?({_TEXT})")
_NOT_IN_NAMES = re.compile(r"[^\w:]")
MILLISECONDS_FROM = 1e11
"""Timestamps above this are in milliseconds (text format); those below are in seconds (OpenMetrics)."""


@dataclass
class MetricSeries:
    """A time series. `points` maps Unix times to values; a sample without a timestamp is at time 0."""

    name: str
    labels: dict[str, str]
    points: dict[float, float] = field(default_factory=dict)

    @property
    def key(self) -> tuple[str, frozenset[tuple[str, str]]]:
        return self.name, frozenset(self.labels.items())

    @property
    def last(self) -> float:
        return self.points[max(self.points)]


def parse_exposition(text: str, where: str, is_wanted: Callable[[str], bool]) -> list[MetricSeries]:
    """Parse the text format. Unwanted series keep only their names. Raises: DsimError for a malformed wanted line."""
    found: dict[tuple[str, str], MetricSeries] = {}
    lines = text.split("\n")
    for number, line in enumerate(lines, 1):
        if not (sample := SAMPLE.fullmatch(line)):
            first = re.split(r"[{\s]", line.strip(), maxsplit=1)[0]
            if number < len(lines) and not first.startswith("#") and is_wanted(first):
                raise DsimError(
                    f'{where}:{number}: is not a valid sample of {first}; must be as in name{{label="text"}} 1.5'
                )
            continue
        name, labels, value, time = sample.groups("")
        key = name, labels if not name or is_wanted(name) else ""
        if key not in found:
            found[key] = _build_series(name, {_unquote(one): _unquote(other) for one, other in _LABEL.findall(key[1])})
        at = float(time or 0.0)
        if math.isfinite(float(value)) and math.isfinite(at):
            found[key].points[at / 1000.0 if at > MILLISECONDS_FROM else at] = float(value)
    return [series for series in found.values() if series.points and series.name]


def _unquote(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text[1:-1]) if text.startswith('"') else text


def _build_series(name: str, labels: dict[str, str]) -> MetricSeries:
    """Create a series, replacing the dots in OpenTelemetry's names with underscores."""
    name = labels.pop("__name__", "") or labels.pop("", "") or name
    return MetricSeries(
        _NOT_IN_NAMES.sub("_", name), {key.replace(".", "_"): value for key, value in labels.items() if value}
    )


def parse_query_result(text: str, where: str) -> list[MetricSeries]:
    """Parse one or several concatenated JSON responses of the query API. Raises: DsimError."""
    found, at, text = list[MetricSeries](), 0, text.strip()
    try:
        while at < len(text):
            answer, at = json.JSONDecoder().raw_decode(text, at)
            at = re.compile(r"\s*").match(text, at).end()  # type: ignore[union-attr]
            found += _parse_results(answer, where)
    except json.JSONDecodeError as error:
        raise DsimError(f"{where}: is not valid JSON, or is truncated ({error.msg}); save the whole response") from None
    except DsimError:
        raise
    except (TypeError, ValueError, AttributeError, KeyError, RecursionError):
        raise DsimError(f"{where}: is not a query result; must have series with metric, and values") from None
    return [series for series in found if series.points]


def _parse_results(answer: Any, where: str) -> Iterator[MetricSeries]:
    if isinstance(answer, list):
        for item in answer:
            yield from _parse_results(item, where)
    elif answer.get("status") == "error":
        reason = "".join(filter(str.isprintable, str(answer.get("error"))))[:200]
        raise DsimError(f"{where}: the query failed ({reason})")
    elif answer.get("resultType") in ("scalar", "string"):
        raise DsimError(f"{where}: is a single number; must be series, such as http_request_duration_seconds_bucket")
    elif "metric" not in answer:
        yield from _parse_results(answer["data"] if "data" in answer else answer["result"], where)
    elif "values" in answer or "value" in answer:
        found = _build_series("", {key: str(value) for key, value in answer["metric"].items()})
        points = ((float(at), float(value)) for at, value in answer.get("values", [answer.get("value")]))
        found.points = {at: value for at, value in points if math.isfinite(value) and math.isfinite(at)}
        yield found
    else:
        raise DsimError(f"{where}: has native histograms, which dsim does not read; must have series named …_bucket")
