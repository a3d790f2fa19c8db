"""The individual values of a scenario file: describe which ones an edit changed, and make a slider for any number."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from sim.model.forms.scalar import to_inline_yaml
from sim.scenario import Scenario
from sim.scenario.sections.document import TEXTS
from sim.scenario.variants.ranges import KeyRange, read_range
from sim.ui.page.controls.knobs import Knob, control_for_range
from sim.ui.page.controls.labels import key_display_label, value_label

UNSIMULATED = (*TEXTS, "scenario")
FEW = 15
"""Largest integer value of a setting that gets a slider with a step of 1."""
_NUMBER = re.compile(r"(?<![\w.@/-])(\d[\d_]*(?:\.\d+)?(?:e-?\d+)?)( ?[a-zA-Zµ%/][a-zA-Z/]*|)(?![\w.])")


@dataclass(frozen=True, slots=True)
class EditableNumber:
    """One number inside a scenario value, for which the page can offer a slider. `lognormal(mean=5ms, cv=2)` contains
    two, with `place` 0 and 1."""

    key: str
    place: int
    found: re.Match[str]

    @property
    def label(self) -> str:
        name = re.search(r"(\w+)\s*[=:]\s*$", self.found.string[: self.found.start()])
        return key_display_label(self.key) + (f": {name[1]}" if name else "")

    def with_amount(self, amount: str) -> str:
        """Return the whole value with this number replaced, in `--set` syntax."""
        text, (start, end) = self.found.string, self.found.span(1)
        other = text[:start] + amount + text[end:]
        return other if self.found[0] == text else to_inline_yaml(other)

    def to_dict(self) -> dict[str, Any]:
        return {"key": self.key, "place": self.place, "label": self.label, "value": value_label("", self.found[0])}


def editable_numbers(scenario: Scenario, variant: str) -> list[EditableNumber]:
    """Return all numbers of a variant, in file order. Raises: DsimError for an unknown variant."""
    scenario.resolve(variant)
    return [
        EditableNumber(key, place, found)
        for key, value in _leaf_values(scenario.forms[variant].given, ())
        for place, found in enumerate(_NUMBER.finditer(str(value)))
    ]


def slider_for_number(scenario: Scenario, variant: str, key: str, place: int) -> Knob | None:
    """Return a slider around a number of the file, or None if the variant lacks it or other values change nothing."""
    number = next(
        (entry for entry in editable_numbers(scenario, variant) if (entry.key, entry.place) == (key, place)), None
    )
    if number is None:
        return None
    own, unit = number.found.groups()
    try:
        around = read_range(key, _range_around(Decimal(own), unit.strip()), fine=True)
    except ArithmeticError, ValueError:  # a number such as 1e999
        return None
    amounts = dict(sorted(({value: f"{value:.12g}" for value in around.numbers} | {float(own): own}).items()))
    values = {number.with_amount(text): value_label("", text + unit) for text in amounts.values()}
    knob = control_for_range(scenario, variant, KeyRange(key, tuple(values), tuple(amounts)), "added", number.label)
    if knob is None:
        return None
    return {
        **knob,
        "positions": [
            {**position, "label": values.get(position["value"], position["label"])} for position in knob["positions"]
        ],
    }


def _range_around(own: Decimal, unit: str) -> str:
    """Return a unitless range from a tenth to ten times the number, with special cases for shares and small counts."""
    is_whole = not unit and own.as_tuple().exponent == 0
    if unit == "%" and (own == 0 or 10 <= own <= 100):
        return "0..100"
    if own == 0:
        return "0..100" if unit else "0..10" if is_whole else "0.0..1.0"
    if is_whole:
        return f"1..{max(4 * own, 8)}" if own <= FEW else f"{{log: {own // 10}..{own * 10}}}"
    return f"{{log: {own / 10:f}..{own * Decimal('10.0'):f}}}"  # with a point, so not only whole numbers


def describe_edits(before: Any, now: Any, path: tuple[str, ...] = ()) -> Iterator[str]:
    """Yield the differences between two trees of a variant: `CPU time of api: 5 ms → 8 ms`."""
    if before == now or (path and path[0] in UNSIMULATED):
        return
    old, new = _child_entries(before), _child_entries(now)
    if path == ("network",) and old.get("between") != new.get("between"):
        yield from _describe_link_edits(old.pop("between", None), new.pop("between", None))
        for part in {**old, **new}:
            yield from describe_edits(old.get(part), new.get(part), (*path, part))
        return
    if len(path) == 2 and path[0] == "services" and old and new:
        if ("steps" in old) != ("steps" in new):
            old, new = _with_steps(old), _with_steps(new)
        callees = [_callees(service) for service in (old, new)]
        if set(callees[0]) != set(callees[1]):
            yield from (f"{path[1]} now calls {name}" for name in callees[1] if name not in callees[0])
            yield from (f"{path[1]} no longer calls {name}" for name in callees[0] if name not in callees[1])
            old, new = ({key: value for key, value in one.items() if key not in _HANDLER_KEYS} for one in (old, new))
            if not (old and new):
                return
    if path[-2:-1] == ("choose",) and old.get("steps") == new.get("steps") and (called := _callees(new)):
        shares = (value_label("", str(option.get("weight"))) for option in (old, new))
        yield f"Share of {', '.join(called)}: {' → '.join(shares)}"
        return
    is_section = len(path) == 1 and None in (before, now) and bool(old or new)
    if is_section or (old and new and type(before) is type(now) and (isinstance(now, dict) or len(old) == len(new))):
        for part in {**old, **new}:
            yield from describe_edits(old.get(part), new.get(part), (*path, part))
        return
    key = ".".join(path)
    name = path[1] if len(path) == 2 and path[0] in _NAMED_SECTIONS else key_display_label(key)
    if (old or new) and None in (before, now):
        yield f"{name} {'added' if before is None else 'removed'}"
    elif old or new:
        yield f"{name} changed"
    else:
        texts = [
            "null" if value is None else value if isinstance(value, str) else to_inline_yaml(value)
            for value in (before, now)
        ]
        labels = ["default" if text == "null" else value_label(key, text) for text in texts]
        yield f"{key_display_label(key)}: {' → '.join(texts if labels[0] == labels[1] else labels)}"


_HANDLER_KEYS, _NAMED_SECTIONS = ("steps", "endpoints", "calls"), ("services", "stores", "traffic", "failures", "nodes")


def _describe_link_edits(before: Any, now: Any) -> Iterator[str]:
    """Yield the differences between two values of `network.between`, with each link named by its zones."""
    old, new = _links_by_name(before), _links_by_name(now)
    for name in {**old, **new}:
        if name in old and name in new:
            yield from describe_edits(old[name], new[name], ("links", f"link {name}"))
        else:
            yield f"Link {name} {'added' if name in new else 'removed'}"


def _links_by_name(links: Any) -> dict[str, Any]:
    named = {}
    for number, link in enumerate(_child_entries(links).values(), 1):
        zones = _child_entries(_child_entries(link).get("zones")).values()
        name = " ↔ ".join(map(str, zones))
        named[name if name and name not in named else str(number)] = link
    return named


def _with_steps(service: dict[str, Any]) -> dict[str, Any]:
    """Expand the short form of a service, which means the same as a list of steps."""
    short = [key for key in ("cpu", "io", "fail") if key in service]
    rest = {key: value for key, value in service.items() if key not in short}
    return {"steps": [{key: service[key]} for key in short]} | rest


def _callees(service: dict[str, Any]) -> dict[str, None]:
    leaves = _leaf_values(service, ("service",))
    return {str(value): None for key, value in leaves if key.endswith((".call", ".publish", ".shared.in"))}


def _child_entries(value: Any) -> dict[str, Any]:
    items = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    return {str(part): item for part, item in items}


def _leaf_values(value: Any, path: tuple[str, ...]) -> Iterator[tuple[str, Any]]:
    if not isinstance(value, dict | list):
        yield ".".join(path), value
    for part, item in _child_entries(value).items():
        if path or part not in UNSIMULATED:
            yield from _leaf_values(item, (*path, part))
