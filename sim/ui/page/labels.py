"""Keys and values of a scenario in plain words: `Timeout of calls` and `200 ms`, not `defaults.calls.timeout`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from sim.core.errors import ScenarioErrors
from sim.core.units import DURATIONS, PREFIXES, format_duration, parse_duration
from sim.model.forms import CallPolicyForm
from sim.scenario.reader import parse

NOUNS = {
    "arrivals": "Requests",
    "attempts": "Tries",
    "autoscale": "Autoscaling",
    "balance": "Balancing",
    "base": "Requests",
    "boot": "Time to boot",
    "breaker": "Circuit breaker",
    "budget": "Retry budget",
    "count": "Machines",
    "cpu": "CPU time",
    "eject": "Ejection",
    "fail": "Share that fails",
    "fsync": "Time to write to disk",
    "hedge": "Hedging",
    "io": "Waiting time",
    "on_timeout": "After a timeout",
    "queue": "Queue limit",
    "retry": "Tries",
    "synchronous": "Sync commits",
    "to": "Target",
    "workers": "Threads",
}
"""What a key is called, where its own name does not say it."""
GROUPS = ("autoscale", "backoff", "slo")
"""Mappings whose name their keys need: `Backoff factor`."""
TRIES = ("retry", "attempts")
WORDS = {
    "power_of_two": "best of two",
    "least_outstanding": "fewest requests",
    "true": "yes",
    "false": "no",
    "abandon": "goes on for nobody",
    "cancel": "cancels the work",
}
BETWEEN = {"same_node": "within a machine", "same_zone": "within a zone", "across_zones": "between zones"}
BETWEEN |= {"same_rack": "within a rack", "across_racks": "between racks", "across_regions": "between regions"}
AS_IT_IS = ""
"""Instead of a value: as in the file, which says nothing there that could be written."""
NOTHING = {
    "concurrency": "goroutines",
    "on_timeout": "goes on for nobody",
    "queue": "no limit",
    "reserve": "no",
    "synchronous": "off",
}
"""What it means that a file has nothing at a key, by its last part; else `none`."""
_QUANTITY = re.compile(r"([+-]?[0-9][0-9_.]*)\s*([a-zA-Zµ%/][\w/%]*|)")


_LAW = re.compile(r"(exponential|constant|poisson)\(([^(),]*)\)")
"""Distributions and arrivals whose mean says enough."""


def label_of(key: str) -> str:
    """A dotted key in words."""
    section, *rest = key.split(".")
    parts = [part for part in rest if not part.isdecimal()]
    if section == "run" or not parts:
        return _noun([section, *parts])
    if section in ("registry", "chaos"):
        return f"{_sentence(section)}: {_noun(parts).lower()}"
    if section == "defaults":
        return _noun(parts) if parts[-1] == "balance" else _of_calls(_noun(parts), "")
    if section == "failures":
        what = {"at": "begins", "for": "lasts"}.get(parts[-1], _noun(parts).lower())
        return f"{parts[0]}: {what}"
    if section == "network":
        return f"{_noun(parts)} {BETWEEN.get(parts[0], '')}".strip()
    if "calls" in parts[1:-1]:
        return _of_calls(_noun(parts), parts[parts.index("calls", 1) + 1])
    if section == "traffic" and parts[-1] in TRIES:
        return "Tries per request"
    if parts[-1] == "reserve":
        return f"{parts[0]} in reserve"
    if parts[-3:-2] == ["workers"]:
        return f"{_sentence(parts[-2])} of {parts[0]}"
    owner = parts[-2] if parts[-3:-2] in (["channels"], ["endpoints"], ["queues"]) else parts[0]
    return f"{_noun(parts)} of {owner}" if len(parts) > 1 else _sentence(parts[0])


def short_labels(keys: Sequence[str]) -> list[str]:
    """The same for keys that stand side by side: whose calls a policy is for is said only where two are alike."""
    parts = [_policy(key) for key in keys]
    nouns = [noun for noun, _ in parts]
    return [
        label_of(key) if not noun else noun if nouns.count(noun) == 1 else f"{noun} ({owner})"
        for key, (noun, owner) in zip(keys, parts, strict=True)
    ]


def _policy(key: str) -> tuple[str, str]:
    """What a key of a call policy is called, and whose calls it is for; both empty for other keys."""
    section, *rest = key.split(".")
    if section == "defaults":
        return _noun(rest), "calls"
    if section == "services" and rest[1:2] == ["calls"]:
        return _noun(rest), rest[2]
    if section == "traffic" and rest[1] in CallPolicyForm.model_fields:
        return _noun(rest), rest[0]
    return "", ""


def value_label(key: str, value: str) -> str:
    """A value as `--set` takes it, in words."""
    text, last = value.strip(), key.rpartition(".")[2]
    if last in TRIES:
        return _tries(text)
    if text in (AS_IT_IS, "null"):
        return NOTHING.get(last, "default" if key.startswith("registry.") else "none")
    if match := _LAW.fullmatch(text):
        return value_label(key, match[2]) + (" on average" if match[1] == "exponential" else "")
    if match := _QUANTITY.fullmatch(text):
        return _quantity(match[1], match[2])
    if text.startswith(("{", "[")):
        return _short(plain_value(text)) or text
    return WORDS.get(text, text.replace("_", " ") if re.fullmatch(r"[a-z_]+", text) else text)


def value_labels(key: str, values: Sequence[str]) -> list[str]:
    """The same of several values, with what tells those apart that are of one kind."""
    labels, given = [value_label(key, value) for value in values], list(map(plain_value, values))
    found = []
    for label, value in zip(labels, given, strict=True):
        others = [of for of in given if isinstance(of, dict) and of != value]
        tells_more = isinstance(value, dict) and (len(value) > 1 or labels.count(label) > 1)
        found.append(_long(_own(value, others)) if tells_more else label)
    return found


def _own(value: Any, others: Sequence[Any]) -> Any:
    """A mapping without what all others have too."""
    if not all(isinstance(of, dict) for of in (value, *others)):
        return value
    theirs = {key: [of.get(key) for of in others] for key in value}
    return {key: _own(value[key], of) for key, of in theirs.items() if any(item != value[key] for item in of)} or value


def _quantity(number: str, unit: str) -> str:
    """`200 ms`, `50 %`, `1,200/s`."""
    if unit in DURATIONS:
        match = _QUANTITY.fullmatch(format_duration(parse_duration(number + unit), 6))
        number, unit = (match[1], match[2]) if match else (number, unit)
    factor, unit = (int(PREFIXES[unit]), "") if unit in PREFIXES else (1, unit)
    amount = f"{factor * float(number.replace('_', '')):,.10g}"
    return f"{amount}{unit}" if unit.startswith("/") or not unit else f"{amount} {unit}"


def _noun(parts: list[str]) -> str:
    group = next((part for part in parts[:-1] if part in GROUPS), "")
    if group:
        return f"{_sentence(group)} {parts[-1].replace('_', ' ')}"
    return NOUNS.get(parts[-1]) or _sentence(parts[-1])


def _of_calls(noun: str, callee: str) -> str:
    if noun == NOUNS["retry"]:
        return f"{noun} per call" + (f" to {callee}" if callee else "")
    return f"{noun} of calls" + (f" to {callee}" if callee else "")


def _sentence(name: str) -> str:
    return name[:1].upper() + name[1:].replace("_", " ")


def _tries(text: str) -> str:
    """How often a call is tried."""
    given = plain_value(text)
    if isinstance(given, dict) and "attempts" in given:
        return str(given["attempts"])
    return "1" if given in (None, "none") else text


def plain_value(text: str) -> Any:
    """A value as `--set` takes it, as data."""
    try:
        return parse(text, "value")[0]
    except ScenarioErrors:
        return text


def _short(value: Any) -> str:
    """`resilience4j` of `{resilience4j: {open_for: 5s}}`, `a, b` of a list."""
    if isinstance(value, dict) and len(value) == 1:
        return str(next(iter(value))).replace("_", " ")
    return _long(value)


def _long(value: Any) -> str:
    """`after 30 ms, attempts 2`."""
    if isinstance(value, dict):
        return ", ".join(f"{key.replace('_', ' ')} {_long(item)}" for key, item in value.items())
    return ", ".join(map(_long, value)) if isinstance(value, list) else value_label("", str(value))
