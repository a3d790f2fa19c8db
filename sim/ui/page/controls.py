"""What can be changed on the page: keys of the scenario, with a list of positions each.

First those that the file declares (`play:`), then the load, then the keys in which the variants differ, then those that
a probe found to matter.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Literal

from sim.core.errors import ScenarioErrors
from sim.core.traffic import Closed, Diurnal, Spike
from sim.core.traffic.simple import Steady
from sim.model import Model
from sim.model.forms.policy import DEFAULT_BALANCE
from sim.model.forms.scalar import written
from sim.scenario import Scenario
from sim.scenario.document import TEXTS
from sim.scenario.patch import value_of
from sim.scenario.ranges import Range, amount, read_range
from sim.scenario.tree import Map, Seq
from sim.ui.page.labels import AS_IT_IS, label_of, plain_value, short_labels, value_label, value_labels

MOST = 6
LEAST_OF_A_SLIDER = 6
"""Fewer positions are better shown as a choice."""
MOST_CHOICES = 8
LOAD = "run.load"
LOADS = "10%..300%"
Why = Literal["declared", "load", "variants", "matters", "added"]
Knob = dict[str, Any]
"""`key`, `label`, `kind` (slider or choice), `why`, `at` (the number of the file's own position) and `positions`."""
DEFAULTS = {"run.load": "100%", "services.instances": "1", "nodes.count": "1", "nodes.cores": "1"}
"""What holds where a file says nothing, by section and last part of the key."""
POLICY = {"balance": DEFAULT_BALANCE, "retry": "none", "timeout": "none"}
"""The same of calls."""
UNSAID = (*TEXTS, "scenario", "run", "failures", "rollouts", "chaos", "invariants")
"""Sections whose differences between variants make no knob."""
NAMED = ("services", "nodes", "traffic", "stores")
"""Sections of which a variant may have other entries, which one key does not change."""
HOLDERS = ("calls", "defaults", "network", "run")
"""Mappings that mean nothing when they are empty: to lack one is to lack what is in it."""
_kept: list[tuple[Scenario, str, list[Knob]]] = []


def knobs(scenario: Scenario, variant: str, found: Sequence[Knob] = ()) -> list[Knob]:
    """The knobs of a variant of the file as it was loaded; `found` are those of a probe. The latest are remembered."""
    known = next((of for kept, name, of in _kept if kept is scenario and name == variant), None)
    if known is None:
        known = list(_all(scenario, variant))
        _kept.append((scenario, variant, known))
        del _kept[:-20]
    keys = [knob["key"] for knob in known]
    together = [*known, *(knob for knob in found if not is_near(knob["key"], keys))][:MOST]
    labels = short_labels([knob["key"] for knob in together])
    return [
        {**knob, "label": label} if knob["label"] == label_of(knob["key"]) else knob
        for knob, label in zip(together, labels, strict=True)
    ]


def is_near(key: str, keys: Iterable[str]) -> bool:
    """Is a key one of these, or above or below one? Both together could not be set."""
    return any(f"{one}.".startswith(f"{other}.") for of in keys for one, other in ((key, of), (of, key)))


def _all(scenario: Scenario, variant: str) -> Iterator[Knob]:
    wanted: list[tuple[Range, str, Why]] = [(knob.range, knob.label, "declared") for knob in scenario.play]
    wanted.append((read_range(LOAD, LOADS, fine=True), "", "load"))
    wanted += [(range_, "", "variants") for range_ in _differences(scenario, variant)]
    seen: set[str] = set()
    for range_, label, why in wanted:
        knob = None if is_near(range_.key, seen) else knob_of(scenario, variant, range_, why, label)
        if knob is not None and len(seen) < MOST:
            seen.add(range_.key)
            yield knob


def knob_of(scenario: Scenario, variant: str, range_: Range, why: Why, label: str = "") -> Knob | None:
    """A knob with those positions that can run; None where it would change nothing."""
    key, own = range_.key, own_value(scenario, variant, range_.key)
    values, at = _with_own(range_, own)
    runs = _Trial(scenario, variant, key)
    is_slider = bool(range_.numbers) and len(values) >= LEAST_OF_A_SLIDER and why != "variants"
    if key == LOAD:  # any load runs
        values, at = _without_twins(scenario.resolve(variant), values, at)
    elif is_slider:
        first, last = _edge(runs, values[at::-1]), _edge(runs, values[at:])
        values, at = values[at - first : at + last + 1], first
    else:
        values = [value for value in values[:MOST_CHOICES] if value == own or runs(value)]
        at = values.index(own) if own in values else -1
    if len(values) < 2 or at < 0 or not (key == LOAD or runs.matters(values[0]) or runs.matters(values[-1])):
        return None
    labels = _loads(scenario.resolve(variant), values) if key == LOAD else value_labels(key, values)
    return {
        "key": key,
        "label": label or (_load_label(scenario.resolve(variant)) if key == LOAD else label_of(key)),
        "kind": "slider" if is_slider else "choice",
        "why": why,
        "at": at,
        "positions": [{"value": value, "label": text} for value, text in zip(values, labels, strict=True)],
    }


def own_value(scenario: Scenario, variant: str, key: str) -> str:
    """What a variant has at a key, as `--set` would take it; `AS_IT_IS` where that cannot be said."""
    tree = scenario.forms[variant].given
    assert isinstance(tree, Map)
    found = value_of(tree, key)
    if found is None and key.startswith("services.") and ".calls." in key:
        found = value_of(tree, f"defaults.calls.{key.rpartition('.')[2]}")
    return _default(key) or AS_IT_IS if found is None else written(found)


def _default(key: str) -> str | None:
    """What holds where a file says nothing, if it has a word."""
    last = key.rpartition(".")[2]
    return POLICY.get(last) or DEFAULTS.get(f"{key.partition('.')[0]}.{last}")


class _Trial:
    """Tries values of a key in a variant."""

    def __init__(self, scenario: Scenario, variant: str, key: str) -> None:
        self.scenario, self.variant, self.key = scenario, variant, key
        self.found: dict[str, Model | None] = {AS_IT_IS: scenario.resolve(variant)}

    def __call__(self, value: str) -> bool:
        """Can it run, and does the key mean anything?"""
        if value not in self.found:
            try:
                changed = self.scenario.changed({self.key: value}, [self.variant])
            except ScenarioErrors:
                self.found[value] = None
            else:
                is_idle = any(note.is_given_now for note in changed.notes)
                self.found[value] = None if is_idle else changed.resolve(self.variant)
        return self.found[value] is not None

    def matters(self, value: str) -> bool:
        """Does it change anything?"""
        found, own = self.found[value] if self(value) else None, self.found[AS_IT_IS]
        return found is not None and own is not None and _simulated(found) != _simulated(own)


def _simulated(model: Model) -> Model:
    """Without what only claims ask for."""
    return replace(model, run=replace(model.run, spans=()))


def _edge(runs: _Trial, values: Sequence[str]) -> int:
    """How far one can go from the first value, which runs, before none does."""
    good, bad = 0, len(values)
    at = bad - 1
    while bad - good > 1:
        if runs(values[at]):
            good = at
        else:
            bad = at
        at = (good + bad) // 2
    return good


def _with_own(range_: Range, own: str) -> tuple[list[str], int]:
    """The values with the file's own among them, as the file has it, and its place."""
    values, at_own = list(range_.values), amount(own, range_.unit)
    for place, value in enumerate(values):
        number = amount(value, range_.unit)
        is_close = None not in (number, at_own) and math.isclose(number or 0.0, at_own or 0.0, rel_tol=1e-9)
        if is_close or plain_value(value) == plain_value(own):
            values[place] = own
            return values, place
    if range_.numbers and at_own is not None:
        place = sum(number < at_own for number in range_.numbers)
    else:
        place = len(values) if own == "none" else 0  # no timeout is the longest
    return [*values[:place], own, *values[place:]], place


# Differences between variants ---------------------------------------------------------------------------------------


def _differences(scenario: Scenario, variant: str) -> Iterator[Range]:
    """The keys in which variants differ, with the value of each."""
    names = list(scenario.forms)
    for path, found in _apart([scenario.forms[name].given for name in names], ()):
        key = ".".join(path)
        missing = _default(key) or (AS_IT_IS if found[names.index(variant)] is None else "null")
        values = list(dict.fromkeys(missing if value is None else written(value) for value in found))
        if all(amount(value, "") is not None for value in values):
            values.sort(key=float)
        if len(values) > 1:
            yield Range(key, tuple(values))


def _apart(values: Sequence[Any], path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Sequence[Any]]]:
    """The places in which several trees differ, and what they have there: None where one has nothing."""
    there = [value for value in values if value is not None]
    if all(value == values[0] for value in values) or _is_unsaid(path):
        return
    if len(path) == 2 and path[0] in NAMED and len(there) < len(values):
        return
    if all(isinstance(value, Map) for value in there) and _is_one_mapping(there, len(there) == len(values), path):
        for key in dict.fromkeys(key for value in there for key in value):
            yield from _apart([None if value is None else value.get(key) for value in values], (*path, key))
    elif not any(isinstance(value, Seq) for value in there):
        yield path, values


def _is_unsaid(path: tuple[str, ...]) -> bool:
    return path[:1] in [(section,) for section in UNSAID] or (path[:1] == ("traffic",) and path[2:3] == ("arrivals",))


def _is_one_mapping(there: Sequence[Map], everywhere: bool, path: tuple[str, ...]) -> bool:
    """Do these mappings differ in their entries, rather than being several kinds of things?"""
    if not path or path[-1] in HOLDERS or path[-2:-1] == ("calls",):
        return True
    return everywhere and any(all(key in value for value in there) for key in there[0])


# The load -----------------------------------------------------------------------------------------------------------


def _load_label(model: Model) -> str:
    """Whose requests the load is."""
    is_one = len(model.sources) == 1 and _amount_at(model, 1.0)
    return model.sources[0].name.capitalize().replace("_", " ") if is_one else "Load"


def _loads(model: Model, values: Iterable[str]) -> list[str]:
    """Positions of the load as requests a second or as users, where one number says it."""
    shares = [(amount(value, "%") or 0.0) / 100.0 for value in values]
    return [_amount_at(model, share) or value_label(LOAD, f"{100.0 * share:g}%") for share in shares]


def _without_twins(model: Model, values: Sequence[str], at: int) -> tuple[list[str], int]:
    """Without those that make as many users as another."""
    by_label = dict(zip(_loads(model, values), values, strict=True)) | {_loads(model, [values[at]])[0]: values[at]}
    kept = list(by_label.values())
    return kept, kept.index(values[at])


def _amount_at(model: Model, load: float) -> str:
    if len(model.sources) > 1:
        return ""
    match model.sources[0].arrivals:
        case Steady(rate_per_s=rate) | Spike(base_per_s=rate) | Diurnal(mean_per_s=rate):
            return value_label("", f"{float(f'{load * rate:.4g}'):.10g}/s")
        case Closed(users=users):
            return value_label("", f"{max(round(load * users), 1)}")
    return ""
