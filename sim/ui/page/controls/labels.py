"""Readable labels for scenario keys and values: `Timeout of calls` and `200 ms` for `defaults.calls.timeout`."""

import re
from collections.abc import Sequence
from typing import Any

from sim.core.errors import ScenarioErrors
from sim.core.units import DURATIONS, PREFIXES, format_duration, parse_duration
from sim.model.forms import CallPolicyForm
from sim.scenario.yaml.reader import parse_yaml_value

NOUNS = {
    "arrivals": "Requests",
    "attempts": "Tries",
    "autoscale": "Autoscaling",
    "balance": "Balancing",
    "base": "Requests",
    "boot": "Time to boot",
    "breaker": "Circuit breaker",
    "budget": "Retry budget",
    "by": "Method",
    "consume": "Input queue",
    "count": "Machines",
    "cpu": "CPU time",
    "eject": "Ejection",
    "fail": "Share that fails",
    "from": "Location",
    "fsync": "Time to write to disk",
    "hedge": "Hedging",
    "io": "Waiting time",
    "key": "Popularity of keys",
    "on_timeout": "After a timeout",
    "queue": "Queue limit",
    "retry": "Tries",
    "synchronous": "Sync commits",
    "to": "Target",
    "workers": "Threads",
}
"""Labels for keys whose own names are not self-explanatory."""
GROUPS = ("autoscale", "backoff", "slo")
"""Mappings whose name is part of their keys' labels: `Backoff factor`."""
TRIES = ("retry", "attempts")
WORDS = {
    "true": "yes",
    "false": "no",
    "abandon": "keeps working",
    "cancel": "cancels the work",
}
BETWEEN = {"same_node": "within a machine", "same_zone": "within a zone", "across_zones": "between zones"}
BETWEEN |= {"same_rack": "within a rack", "across_racks": "between racks", "across_regions": "between regions"}
AS_IT_IS = ""
"""A placeholder value meaning "as in the file", for keys whose value cannot be written."""
_QUANTITY = re.compile(r"([+-]?[0-9][0-9_.]*)\s*([a-zA-Zµ%/][\w/%]*|)")


_SIMPLE_DISTRIBUTION = re.compile(r"(exponential|constant|poisson)\(([^(),]*)\)")
"""Matches distributions and arrival processes that are fully described by their mean."""


def key_display_label(key: str) -> str:
    """Return the label of a dotted key."""
    section, *rest = key.split(".")
    parts = [part for part in rest if not part.isdecimal()]
    if section == "run" or not parts:
        return _key_label([section, *parts])
    if section in ("registry", "chaos"):
        return f"{_capitalized(section)}: {_key_label(parts).lower()}"
    if section == "defaults":
        return _key_label(parts) if parts[-1] == "balance" else _call_label(_key_label(parts), "")
    if section == "failures":
        label = {"at": "begins", "for": "lasts"}.get(parts[-1], _key_label(parts).lower())
        return f"{parts[0]}: {label}"
    if section == "network":
        noun = "Network" if parts[-1] in BETWEEN else _key_label(parts)
        return f"{noun} {BETWEEN.get(parts[0], '')}".strip()
    if "calls" in parts[1:-1]:
        callee = parts[parts.index("calls", 1) + 1]
        return f"{_key_label(parts)} of {parts[0]}" if callee == "default" else _call_label(_key_label(parts), callee)
    if parts[-2:] == ["shards", "count"]:
        return f"Shards of {parts[0]}"
    if section == "traffic" and parts[-1] in TRIES:
        return "Tries per request"
    if parts[-1] == "reserve":
        return f"{parts[0]} in reserve"
    if parts[-3:-2] == ["workers"]:
        return f"{_capitalized(parts[-2])} of {parts[0]}"
    owner = parts[-2] if parts[-3:-2] in (["channels"], ["endpoints"], ["queues"]) else parts[0]
    return f"{_key_label(parts)} of {owner}" if len(parts) > 1 else _capitalized(parts[0])


def short_labels(keys: Sequence[str]) -> list[str]:
    """Return labels for keys shown together. A policy's caller or callee is named only if two labels would be equal."""
    parts = [_policy_label(key) for key in keys]
    nouns = [noun for noun, _ in parts]
    return [
        key_display_label(key) if not noun else noun if nouns.count(noun) == 1 else f"{noun} ({owner})"
        for key, (noun, owner) in zip(keys, parts, strict=True)
    ]


def _policy_label(key: str) -> tuple[str, str]:
    """Return the label of a call-policy key and the calls that it applies to; both are "" for other keys."""
    section, *rest = key.split(".")
    if section == "defaults":
        return _key_label(rest), "calls"
    if section == "services" and rest[1:2] == ["calls"]:
        return _key_label(rest), rest[2]
    if section == "traffic" and rest[1] in CallPolicyForm.model_fields:
        return _key_label(rest), rest[0]
    return "", ""


def value_label(key: str, value: str) -> str:
    """Return the label of a value given in `--set` syntax."""
    text, last = value.strip(), key.rpartition(".")[2]
    if text in (AS_IT_IS, "null"):
        return "not set"
    if last in TRIES:
        return _attempts_label(text)
    if match := _SIMPLE_DISTRIBUTION.fullmatch(text):
        if match[1] == "constant" and key.endswith(".mtbf"):  # a plain mtbf is a mean
            return f"exactly {value_label(key, match[2])}"
        return value_label(key, match[2]) + (" on average" if match[1] == "exponential" else "")
    if match := _QUANTITY.fullmatch(text):
        return _format_quantity(match[1], match[2])
    if text.startswith(("{", "[")):
        return _short_label(plain_value(text)) or text
    return WORDS.get(text, text.replace("_", " ") if re.fullmatch(r"[a-z_]+", text) else text)


def value_labels(key: str, values: Sequence[str]) -> list[str]:
    """Return the labels of several values, with enough detail to distinguish those of the same kind."""
    labels, given = [value_label(key, value) for value in values], list(map(plain_value, values))
    found = []
    for label, value in zip(labels, given, strict=True):
        others = [other for other in given if isinstance(other, dict) and other != value]
        tells_more = isinstance(value, dict) and (len(value) > 1 or labels.count(label) > 1)
        detail = _long_label(_distinguishing_part(value, others)) if tells_more else label
        found.append(label if detail == f"attempts {label}" else detail)
    return found


def _distinguishing_part(value: Any, others: Sequence[Any]) -> Any:
    """Return a mapping without the entries that all `others` share."""
    if not all(isinstance(other, dict) for other in (value, *others)):
        return value
    theirs = {key: [other.get(key) for other in others] for key in value}
    return {
        key: _distinguishing_part(value[key], other)
        for key, other in theirs.items()
        if any(item != value[key] for item in other)
    } or value


def _format_quantity(number: str, unit: str) -> str:
    """Format a number with its unit: `200 ms`, `50 %`, `1,200/s`."""
    if unit in DURATIONS:
        match = _QUANTITY.fullmatch(format_duration(parse_duration(number + unit), 6))
        number, unit = (match[1], match[2]) if match else (number, unit)
    factor, unit = (int(PREFIXES[unit]), "") if unit in PREFIXES else (1, unit)
    amount = f"{factor * float(number.replace('_', '')):,.10g}"
    return f"{amount}{unit}" if unit.startswith("/") or not unit else f"{amount} {unit}"


def _key_label(parts: list[str]) -> str:
    group = next((part for part in parts[:-1] if part in GROUPS), "")
    if group:
        return f"{_capitalized(group)} {parts[-1].replace('_', ' ')}"
    return NOUNS.get(parts[-1]) or _capitalized(parts[-1])


def _call_label(noun: str, callee: str) -> str:
    if noun == NOUNS["retry"]:
        return f"{noun} per call" + (f" to {callee}" if callee else "")
    return f"{noun} of calls" + (f" to {callee}" if callee else "")


def _capitalized(name: str) -> str:
    return name[:1].upper() + name[1:].replace("_", " ")


def _attempts_label(text: str) -> str:
    """Return the number of attempts in a retry setting."""
    given = plain_value(text)
    if isinstance(given, dict) and "attempts" in given:
        return str(given["attempts"])
    return "1" if given == "none" else text


def plain_value(text: str) -> Any:
    """Parse a value in `--set` syntax, or return the text if it is not valid."""
    try:
        return parse_yaml_value(text, "value")[0]
    except ScenarioErrors:
        return text


def _short_label(value: Any) -> str:
    """Return a short label: `resilience4j` for `{resilience4j: {open_for: 5s}}`, `limit 4` for `{limit: 4}`."""
    if isinstance(value, dict) and len(value) == 1 and isinstance(next(iter(value.values())), dict | list):
        return str(next(iter(value))).replace("_", " ")
    return _long_label(value)


def _long_label(value: Any) -> str:
    """Return a label with all entries: `after 30 ms, attempts 2`."""
    if isinstance(value, dict):
        return ", ".join(f"{key.replace('_', ' ')} {_long_label(item)}" for key, item in value.items())
    return ", ".join(map(_long_label, value)) if isinstance(value, list) else value_label("", str(value))
