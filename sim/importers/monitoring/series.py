"""Parse Prometheus series from the text exposition format or from the JSON result of a query.

Sources: Prometheus 3, "Exposition formats" and "HTTP API"; OpenMetrics 1.0.
"""

import json
import math
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, cached_property, lru_cache
from itertools import starmap
from typing import Any

from sim.core.errors import DsimError
from sim.core.words import listed, truncate_names
from sim.importers.input_limits import MAX_JSON_DEPTH
from sim.importers.telemetry.redaction import without_credentials

_TEXT = r'"(?:[^"\\]++|\\.)*+"'
_NUMBER = r"[+-]?(?:[0-9]++\.?[0-9]*+(?:[eE][+-]?[0-9]+)?|\.[0-9]+|Inf(?:inity)?|inf|NaN|nan)"
SAMPLE = re.compile(
    rf'\s*+([a-zA-Z_:][\w:.]*+)?\s*+(?:\{{((?:[^"{{}}]++|{_TEXT})*+)\}}\s*|(?<=\s))({_NUMBER})(?:\s+({_NUMBER}))?\s*(?:#.*)?'
)
_LABEL = re.compile(rf"(?:([\w.]+|{_TEXT})\s*=\s*)?({_TEXT})")
_NOT_IN_NAMES = re.compile(r"[^\w:]")
MAX_MALFORMED_SHARE = 0.25
"""Maximum ratio of malformed to valid samples. Above it, a file is taken to be in another format."""
MILLISECONDS_FROM = 1e11
"""Timestamps above this are in milliseconds (text format); those below are in seconds (OpenMetrics)."""


@dataclass
class MetricSeries:
    """A time series. `points` maps Unix times to values; a sample without a timestamp is at time 0."""

    name: str
    labels: dict[str, str]
    points: dict[float, float] = field(default_factory=dict)

    @cached_property
    def key(self) -> tuple[str, frozenset[tuple[str, str]]]:
        return self.name, frozenset(self.labels.items())

    @property
    def last(self) -> float:
        return self.points[max(self.points)]


@dataclass
class ScrapeDamage:
    """What is missing from a scrape in the text format."""

    malformed_lines: list[int] = field(default_factory=list)
    """The numbers of the lines of wanted metrics that were skipped."""
    is_cut: bool = False
    """Whether the last line has no line break. It is skipped, since its value may lack digits."""

    def warnings(self, where: str) -> Iterator[str]:
        if self.is_cut:
            yield (
                f"{where} is cut off, so its last line was left out, and series may be missing. If the file is "
                "complete, end it with a line break."
            )
        if numbers := self.malformed_lines:
            lines = listed(truncate_names(list(map(str, numbers)), 3))
            yield f"{where}: malformed samples were left out, in line {lines}."


def parse_exposition(
    text: str, where: str, is_wanted: Callable[[str], bool], damage: ScrapeDamage | None = None
) -> list[MetricSeries]:
    """Parse the text format. Unwanted series keep only their names.

    Unreadable lines are skipped and recorded in `damage`. Raises: DsimError if those of wanted metrics are not rare.
    """
    found: dict[tuple[str, str], MetricSeries] = {}
    damage, is_wanted, samples, example = damage or ScrapeDamage(), cache(is_wanted), 0, ""
    *lines, last = text.split("\n")
    damage.is_cut = bool(last.strip(" \t\x1a`")) and not last.lstrip().startswith("# EOF")
    for number, line in enumerate(lines, 1):
        if not (sample := SAMPLE.fullmatch(line)):
            first = re.split(r"[{\s]", line.strip(), maxsplit=1)[0]
            if not first.startswith("#") and is_wanted(first):
                damage.malformed_lines.append(number)
                example = example or first
            continue
        name, labels, value, time = sample.groups("")
        is_kept = not name or is_wanted(name)
        key, samples = (name, labels if is_kept else ""), samples + is_kept
        if key not in found:
            found[key] = _build_series(name, starmap(_parse_label, _LABEL.findall(key[1])))
        at = float(time or 0.0)
        if math.isfinite(float(value)) and math.isfinite(at):
            found[key].points[at / 1000.0 if at > MILLISECONDS_FROM else at] = float(value)
    if len(damage.malformed_lines) > MAX_MALFORMED_SHARE * samples:
        line_number = damage.malformed_lines[0]
        raise DsimError(
            f'{where}:{line_number}: is not a valid sample of {example}; must be as in name{{label="text"}} 1.5'
        )
    return [series for series in found.values() if series.points and series.name]


def _unquote(text: str) -> str:
    if not text.startswith('"'):
        return text
    return re.sub(r"\\(.)", r"\1", text[1:-1]) if "\\" in text else text[1:-1]


@lru_cache(maxsize=1 << 16)
def _parse_label(name: str, quoted_value: str) -> tuple[str, str]:
    return _normalize_label(_unquote(name), _unquote(quoted_value))


@lru_cache(maxsize=1 << 16)
def _normalize_label(name: str, value: str) -> tuple[str, str]:
    """Return a label with underscores for OpenTelemetry's dots, and with one spelling for a bound or a quantile.

    Prometheus 3 stores `le="1.0"` where Prometheus 2 kept `le="1"`.
    """
    if name in ("le", "quantile"):
        with suppress(ValueError):
            value = repr(float(value)) if math.isfinite(float(value)) else value
    return name.replace(".", "_"), value


def _build_series(name: str, pairs: Iterable[tuple[str, str]]) -> MetricSeries:
    """Create a series from normalized labels. An empty label is the same as an absent one."""
    labels = {key: value for key, value in pairs if value}
    name = labels.pop("__name__", "") or labels.pop("", "") or name
    return MetricSeries(sys.intern(_NOT_IN_NAMES.sub("_", name)), labels)


def parse_query_result(
    text: str, where: str, warnings: list[str] | None = None, redact: Callable[[str], str] = str
) -> list[MetricSeries]:
    """Parse one or several concatenated JSON responses of the query API. Raises: DsimError.

    The server's own warnings are added to `warnings`. `redact` removes secrets from the server's messages.
    """
    found, at, text = list[MetricSeries](), 0, text.strip()
    reader = _ResponseReader(where, [] if warnings is None else warnings, redact)
    try:
        while at < len(text):
            answer, at = json.JSONDecoder().raw_decode(text, at)
            at = re.compile(r"\s*").match(text, at).end()  # type: ignore[union-attr]
            found += reader.parse_series(answer)
    except json.JSONDecodeError as error:
        raise DsimError(f"{where}: is not valid JSON, or is truncated ({error.msg}); save the whole response") from None
    except DsimError:
        raise
    except RecursionError:
        raise DsimError(f"{where}: is nested more than {MAX_JSON_DEPTH} levels deep, the limit for JSON") from None
    except TypeError, ValueError, AttributeError, KeyError:
        raise DsimError(f"{where}: is not a query result; must have series with metric, and values") from None
    return [series for series in found if series.points]


@dataclass
class _ResponseReader:
    where: str
    warnings: list[str]
    redact: Callable[[str], str]

    def _quote(self, message: object) -> str:
        return "".join(filter(str.isprintable, without_credentials(self.redact(str(message)))))[:200]

    def _record_warnings(self, answer: Any) -> None:
        """Keep the first warning of a response. `PromQL info` is about the query's style, and not about its data."""
        warning = next((text for text in answer.get("warnings") or () if not str(text).startswith("PromQL info")), "")
        if warning or answer.get("isPartial") is True:
            cause = f" ({self._quote(warning)})" if warning else ""
            text = f"{self.where}: the server warned that its response may be partial{cause}. Rates may be too low."
            self.warnings += [] if any(known.startswith(f"{self.where}: the s") for known in self.warnings) else [text]

    def parse_series(self, answer: Any) -> Iterator[MetricSeries]:
        if isinstance(answer, list):
            for item in answer:
                yield from self.parse_series(item)
        elif answer.get("status") == "error":
            raise DsimError(f"{self.where}: the query failed ({self._quote(answer.get('error'))})")
        elif answer.get("resultType") in ("scalar", "string"):
            raise DsimError(
                f"{self.where}: is a single number; must be series, such as http_request_duration_seconds_bucket"
            )
        elif "metric" not in answer:
            self._record_warnings(answer)
            yield from self.parse_series(answer["data"] if "data" in answer else answer["result"])
        elif "values" in answer or "value" in answer:
            found = _build_series("", (_normalize_label(key, str(value)) for key, value in answer["metric"].items()))
            points = ((float(at), float(value)) for at, value in answer.get("values", [answer.get("value")]))
            found.points = {at: value for at, value in points if math.isfinite(value) and math.isfinite(at)}
            yield found
        else:
            raise DsimError(
                f"{self.where}: has native histograms, which dsim does not read; must have series named …_bucket"
            )
