"""The form of a challenge: one field for each key that a solution may change."""

from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from math import log10
from typing import Any

from sim.core.errors import DsimError
from sim.core.units import plain_number
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.choices import AllowedChange, KeyPath, without_variant
from sim.scenario.editing.drafts import Draft
from sim.scenario.editing.editing import set_value_in_text
from sim.scenario.variants.includes import read_document
from sim.scenario.variants.ranges import amount_in_unit, read_range
from sim.search.challenges.definition import ChallengeDefinition
from sim.search.challenges.submissions import load_submission
from sim.ui.page.controls.labels import key_display_label, value_label
from sim.ui.page.editing.canvas import typed_value
from sim.ui.page.serving.session import Line

LABELS = {
    "baseline": "Architecture",
    "registry.*.ttl": "Time to live of a record",
    "registry.*.keep": "Clients keep an address",
    "registry.*.members": "Servers of the registry",
    "*.health.*.interval": "Time between health checks",
    "*.health.*.fall": "Failed checks until removal",
    "*.calls.health": "Health checks",
    "*.on_timeout": "After a timeout, the server",
    "*.cache.*.entries": "Entries in the cache",
    "*.idempotent.store": "Idempotency keys are kept",
    "*.idempotent.concurrent": "A duplicate that overlaps the original",
    "*.saga.log": "The saga's progress is kept",
    "*.saga.attempts": "Attempts of a compensation",
    "*.relay.every": "Polling interval of the relay",
    "*.long_lived.backoff": "Wait before reconnecting",
    "*.subset": "Instances that a request may use",
}
SUGGESTIONS = {
    "*.balance": {
        name: name.replace("_", " ") for name in ("round_robin", "random", "power_of_two", "least_outstanding")
    },
    "*.timeout": dict.fromkeys(("none", "20ms", "50ms", "100ms", "150ms", "250ms", "500ms", "1s", "2s", "5s"), ""),
    "*.retry": {
        "none": "1: no retry",
        **{f"{{attempts: {count}}}": str(count) for count in (2, 3, 5)},
        **{f"{{attempts: {count}, server: another}}": f"{count}, on different servers" for count in (2, 3)},
        "{attempts: 3, on: [error]}": "3, but not after a timeout",
        "{attempts: 3, budget: envoy}": "3, with Envoy's retry budget",
    },
    "*.on_timeout": {"abandon": "", "cancel": ""},
    "*.health": {"none": "", "haproxy": "as in HAProxy"},
    "services.*.limit": {"none": "", "lifo": "newest request first (LIFO)", "codel": "drop after a long wait (CoDel)"},
    "registry.*.keep": {"forever": "", "30s": "for 30 s", "ttl": "for its time to live"},
    "*.synchronous": {"off": "", "on": ""},
    "*.idempotent.concurrent": {"run": "runs too", "wait": "waits for the original", "reject": "is rejected"},
    "*.subset": {
        "none": "all",
        **{f"{{shards: {{size: {size}}}}}": f"a fixed shard of {size}" for size in (1, 2, 4)},
        **{f"{{shuffle: {{size: {size}}}}}": f"a shuffle shard of {size}" for size in (2, 4)},
    },
    "*.long_lived.backoff": {
        f"{{initial: {first}s, max: {last}s}}": f"{first} s, growing to {last} s"
        for first, last in ((1, 5), (1, 60), (10, 60), (30, 120))
    },
}
"""Common values, with their labels, of keys that a challenge allows without a range. Others can be typed."""
STORE_KEYS = ("*.idempotent.store", "*.saga.log")
WIDE_RANGE = 100
"""The ratio of its ends from which a slider is logarithmic."""


def solution_draft(text: str) -> tuple[Draft, str]:
    draft = Draft(text, lambda text: read_document(text, "solution", None, is_foreign=True).tree)
    return draft, draft.tree.get("baseline") or next(iter(draft.patches))


def choices(challenge: ChallengeDefinition, text: str) -> list[Line]:
    """Return the fields of a solution, as `Choice` of `protocol.ts`."""
    (draft, variant), (start, first) = solution_draft(text), solution_draft(challenge.scenario_text)
    now = {**draft.merged(variant), "baseline": variant}
    before = {**start.merged(variant if variant in start.patches else first), "baseline": first}
    fields = {}
    for change in challenge.may_change:
        if change.pattern[0] == "variants" and not change.matches_start_of(("variants", variant)):
            continue
        pattern = without_variant(change).pattern or ("*",)
        initial = dict(_matches(before, pattern))
        for path, value in _matches(now, pattern):
            key = ".".join(path)
            own = [one or _implied_value(path, now) for one in (initial.get(path, ""), value)]
            known = dict.fromkeys(draft.patches, "") if key == "baseline" else _suggestions(key, now)
            fields[key] = _field(key, change, own, known)
            if path[-1] == "optional" and (callee := next(_matches(now, (*path[:-1], "call")))[1]):
                fields[key]["label"] = f"The call to {callee} is optional"
    return list(fields.values())


def _matches(node: Any, pattern: KeyPath, path: KeyPath = ()) -> Iterator[tuple[KeyPath, str]]:
    """Yield each path that a pattern names, with its value as YAML, or "" if it is not set."""
    if not pattern:
        yield path, "" if node is None else to_inline_yaml(node)
        return
    items = enumerate(node) if isinstance(node, list) else node.items() if isinstance(node, Mapping) else ()
    children = {str(key): child for key, child in items}
    is_wildcard = any(sign in pattern[0] for sign in "*?[")
    for key in [key for key in children if fnmatchcase(key, pattern[0])] if is_wildcard else pattern[:1]:
        yield from _matches(children.get(key), pattern[1:], (*path, key))


def _implied_value(path: KeyPath, design: Mapping[str, Any]) -> str:
    """Return the value of a key that is not set, or "" if that is not known here."""
    if path[0] == "services" and path[2:] == ("instances",):
        return "" if "autoscale" in design["services"].get(path[1], ()) else "1"
    caller = design[path[0]].get(path[1], {}) if path[0] in ("services", "traffic") and len(path) > 1 else {}
    has_wider_block = "defaults" in design or "default" in caller.get("calls", ())
    if "profile" in caller or (path[2:3] == ("calls",) and has_wider_block):
        return ""  # the call may inherit the key
    return "none" if path[-1] in ("retry", "subset") else ""


def _suggestions(key: str, design: Mapping[str, Any]) -> dict[str, str]:
    if any(fnmatchcase(key, pattern) for pattern in STORE_KEYS):
        return {"": "in the instance's memory"} | {name: f"in the store {name}" for name in design.get("stores", ())}
    return next((values for pattern, values in SUGGESTIONS.items() if fnmatchcase(key, pattern)), {})


def _field(key: str, change: AllowedChange, own: list[str], known: dict[str, str]) -> Line:
    """`own` holds the key's value in the starting scenario, and in the solution."""
    if change.values and change.is_interval:
        kind, values = "slider", _slider_values(change, own)
    else:
        kind = "menu" if change.values or key == "baseline" else "open"
        offered = change.values.values if change.values else known
        values = list(dict.fromkeys([*(value for value in own if value not in offered), *offered]))
    labels = {value: known.get(value) or value_label(key, value) for value in values}
    if labels.get("") == "none" and "none" not in known:
        labels[""] = "default"
    return {
        "key": key,
        "label": next((label for pattern, label in LABELS.items() if fnmatchcase(key, pattern)), "")
        or key_display_label(key),
        "kind": kind,
        "value": own[1],
        "initial": own[0],
        "options": [one for one in labels.items() if one[0] in own or one[1] != labels.get("")],
    }


def _slider_values(change: AllowedChange, own: list[str]) -> list[str]:
    assert change.values
    span = read_range("", change.text.partition("=")[2], fine=True)
    points, low, high = dict(zip(span.numbers, span.values, strict=True)), span.numbers[0], span.numbers[-1]
    if low >= 0 and high >= WIDE_RANGE * (low or 1):
        powers = range(int(log10(low or 1)) - 1, int(log10(high)) + 1)
        rounded = (step * 10.0**power for power in powers for step in (1, 2, 3, 5))
        points = {n: plain_number(n, 9) + span.unit for n in rounded if (low or 1) <= n < high}
        points |= {low: span.values[0], high: span.values[-1]}
    amounts = {value: amount_in_unit(value, span.unit) for value in own}
    points |= {amount: value for value, amount in amounts.items() if amount is not None}
    return [points[amount] for amount in sorted(points)] + [value for value in amounts if amounts[value] is None]


def with_choice(challenge: ChallengeDefinition, text: str, key: str, value: str) -> str:
    """Return a solution with one field changed; "" unsets it. Raises: DsimError if the grading would reject it."""
    draft, variant = solution_draft(text)
    if key == "baseline":
        text = set_value_in_text(text, [key], value)
    else:
        path = tuple(int(part) if part.isdecimal() else part for part in key.split("."))
        is_shared = any(change.matches_start_of(tuple(key.split("."))) for change in challenge.may_change)
        text = draft.edited(variant, [(path, typed_value(value) if value else None)], shared=is_shared).text
    try:
        load_submission(text, "solution", challenge.start, challenge.may_change)
    except DsimError as error:
        raise DsimError(str(error).splitlines()[0].partition(": ")[2]) from None
    return text
