"""Series of Prometheus, from its text format or from the JSON of a query.

Source: Prometheus 3, "Exposition formats" and "HTTP API"; OpenMetrics 1.0.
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
"""The text format counts milliseconds since 1970, OpenMetrics seconds."""


@dataclass
class Series:
    """`points` are values by their times; a sample that says no time stands at 0."""

    name: str
    labels: dict[str, str]
    points: dict[float, float] = field(default_factory=dict)

    @property
    def key(self) -> tuple[str, frozenset[tuple[str, str]]]:
        return self.name, frozenset(self.labels.items())

    @property
    def last(self) -> float:
        return self.points[max(self.points)]


def of_text(text: str, where: str, is_wanted: Callable[[str], bool]) -> list[Series]:
    """Series that are not wanted have only their names. Raises: DsimError for a wanted line that is no sample."""
    found: dict[tuple[str, str], Series] = {}
    lines = text.split("\n")
    for number, line in enumerate(lines, 1):
        if not (sample := SAMPLE.fullmatch(line)):
            first = re.split(r"[{\s]", line.strip(), maxsplit=1)[0]
            if number < len(lines) and not first.startswith("#") and is_wanted(first):
                raise DsimError(f'{where}:{number}: is no sample of {first}; must be as in name{{label="text"}} 1.5')
            continue
        name, labels, value, time = sample.groups("")
        key = name, labels if not name or is_wanted(name) else ""
        if key not in found:
            found[key] = _series(name, {_unquoted(one): _unquoted(other) for one, other in _LABEL.findall(key[1])})
        at = float(time or 0.0)
        if math.isfinite(float(value)) and math.isfinite(at):
            found[key].points[at / 1000.0 if at > MILLISECONDS_FROM else at] = float(value)
    return [of for of in found.values() if of.points and of.name]


def _unquoted(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text[1:-1]) if text.startswith('"') else text


def _series(name: str, labels: dict[str, str]) -> Series:
    """Names with dots, as OpenTelemetry has them, get the underscores that they have elsewhere."""
    name = labels.pop("__name__", "") or labels.pop("", "") or name
    return Series(_NOT_IN_NAMES.sub("_", name), {key.replace(".", "_"): of for key, of in labels.items() if of})


def of_json(text: str, where: str) -> list[Series]:
    """Of one answer or several. Raises: DsimError."""
    found, at, text = list[Series](), 0, text.strip()
    try:
        while at < len(text):
            answer, at = json.JSONDecoder().raw_decode(text, at)
            at = re.compile(r"\s*").match(text, at).end()  # type: ignore[union-attr]
            found += _results(answer, where)
    except json.JSONDecodeError as error:
        raise DsimError(f"{where}: is no JSON, or is cut short ({error.msg}); save the whole answer") from None
    except DsimError:
        raise
    except (TypeError, ValueError, AttributeError, KeyError, RecursionError):
        raise DsimError(f"{where}: is no result of a query; must have series with metric, and values") from None
    return [of for of in found if of.points]


def _results(answer: Any, where: str) -> Iterator[Series]:
    if isinstance(answer, list):
        for item in answer:
            yield from _results(item, where)
    elif answer.get("status") == "error":
        said = "".join(filter(str.isprintable, str(answer.get("error"))))[:200]
        raise DsimError(f"{where}: the query failed ({said})")
    elif answer.get("resultType") in ("scalar", "string"):
        raise DsimError(f"{where}: is a single number; must be series, such as http_request_duration_seconds_bucket")
    elif "metric" not in answer:
        yield from _results(answer["data"] if "data" in answer else answer["result"], where)
    elif "values" in answer or "value" in answer:
        found = _series("", {key: str(value) for key, value in answer["metric"].items()})
        points = ((float(at), float(value)) for at, value in answer.get("values", [answer.get("value")]))
        found.points = {at: value for at, value in points if math.isfinite(value) and math.isfinite(at)}
        yield found
    else:
        raise DsimError(f"{where}: has native histograms, which dsim does not read; must have series named …_bucket")
