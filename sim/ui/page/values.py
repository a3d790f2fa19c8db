"""The values that a file has, one by one: which of them an edit changed, and a slider for any number among them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from sim.model.forms.scalar import written
from sim.scenario import Scenario
from sim.scenario.document import TEXTS
from sim.scenario.ranges import Range, read_range
from sim.ui.page.controls import Knob, knob_of
from sim.ui.page.labels import label_of, value_label

UNSIMULATED = (*TEXTS, "scenario")
FEW = 15
"""A whole number up to this gets a slider that goes one by one."""
_NUMBER = re.compile(r"(?<![\w.@/-])(\d[\d_]*(?:\.\d+)?(?:e-?\d+)?)( ?[a-zA-Zµ%/][a-zA-Z/]*|)(?![\w.])")


@dataclass(frozen=True, slots=True)
class Number:
    """A number in the value at a key. `lognormal(mean=5ms, cv=2)` has two, at the places 0 and 1."""

    key: str
    place: int
    found: re.Match[str]

    @property
    def label(self) -> str:
        name = re.search(r"(\w+)\s*[=:]\s*$", self.found.string[: self.found.start()])
        return label_of(self.key) + (f": {name[1]}" if name else "")

    def with_amount(self, amount: str) -> str:
        """The whole value with another number, as `--set` takes it."""
        text, (start, end) = self.found.string, self.found.span(1)
        other = text[:start] + amount + text[end:]
        return other if self.found[0] == text else written(other)

    def to_dict(self) -> dict[str, Any]:
        return {"key": self.key, "place": self.place, "label": self.label, "value": value_label("", self.found[0])}


def numbers(scenario: Scenario, variant: str) -> list[Number]:
    """All that a variant has, in the order of the file. Raises: DsimError for a variant that is none."""
    scenario.resolve(variant)
    return [
        Number(key, place, found)
        for key, value in _leaves(scenario.forms[variant].given, ())
        for place, found in enumerate(_NUMBER.finditer(str(value)))
    ]


def slider(scenario: Scenario, variant: str, key: str, place: int) -> Knob | None:
    """Around the file's own number; None where the variant lacks it, or where other values change nothing."""
    number = next((of for of in numbers(scenario, variant) if (of.key, of.place) == (key, place)), None)
    if number is None:
        return None
    own, unit = number.found.groups()
    try:
        around = read_range(key, _around(Decimal(own), unit.strip()), fine=True)
    except (ArithmeticError, ValueError):  # a number such as 1e999
        return None
    amounts = dict(sorted(({of: f"{of:.12g}" for of in around.numbers} | {float(own): own}).items()))
    values = {number.with_amount(text): value_label("", text + unit) for text in amounts.values()}
    knob = knob_of(scenario, variant, Range(key, tuple(values), tuple(amounts)), "added", number.label)
    if knob is None:
        return None
    return {**knob, "positions": [{**of, "label": values.get(of["value"], of["label"])} for of in knob["positions"]]}


def _around(own: Decimal, unit: str) -> str:
    """A range without the unit: from a tenth to ten times, but for shares and small counts."""
    is_whole = not unit and own.as_tuple().exponent == 0
    if unit == "%" and (own == 0 or 10 <= own <= 100):
        return "0..100"
    if own == 0:
        return "0..100" if unit else "0..10" if is_whole else "0.0..1.0"
    if is_whole:
        return f"1..{max(4 * own, 8)}" if own <= FEW else f"{{log: {own // 10}..{own * 10}}}"
    return f"{{log: {own / 10:f}..{own * Decimal('10.0'):f}}}"  # with a point, so not only whole numbers


def edits(before: Any, now: Any, path: tuple[str, ...] = ()) -> Iterator[str]:
    """How two trees of a variant differ: `CPU time of api: 5 ms → 8 ms`."""
    if before == now or (path and path[0] in UNSIMULATED):
        return
    old, new = _entries(before), _entries(now)
    is_section = len(path) == 1 and None in (before, now) and bool(old or new)
    if is_section or (old and new and type(before) is type(now) and (isinstance(now, dict) or len(old) == len(new))):
        for part in {**old, **new}:
            yield from edits(old.get(part), new.get(part), (*path, part))
        return
    key = ".".join(path)
    if (old or new) and None in (before, now):
        yield f"{key} is {'new' if before is None else 'gone'}"
    elif old or new:
        yield f"{key} is different"
    else:
        texts = [
            "null" if value is None else value if isinstance(value, str) else written(value) for value in (before, now)
        ]
        labels = ["not set" if text == "null" else value_label(key, text) for text in texts]
        yield f"{label_of(key)}: {' → '.join(texts if labels[0] == labels[1] else labels)}"


def _entries(value: Any) -> dict[str, Any]:
    items = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    return {str(part): item for part, item in items}


def _leaves(value: Any, path: tuple[str, ...]) -> Iterator[tuple[str, Any]]:
    if not isinstance(value, dict | list):
        yield ".".join(path), value
    for part, item in _entries(value).items():
        if path or part not in UNSIMULATED:
            yield from _leaves(item, (*path, part))
