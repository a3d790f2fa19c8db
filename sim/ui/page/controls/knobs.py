"""The page's controls (knobs): scenario keys that the user can change, each with a list of positions.

They are offered in this order: those declared under `play:`, the load, the keys in which variants differ, those that
`suggested` picks, and those that a sensitivity probe found to matter.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal

from sim.core.errors import ScenarioErrors
from sim.core.parameters import Settings
from sim.core.traffic import Closed, Diurnal, Spike
from sim.core.traffic.simple import SteadyArrivals
from sim.model import Model
from sim.model.forms.parameters import default_as_yaml
from sim.model.forms.policy import DEFAULT_BALANCE
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario import Scenario
from sim.scenario.calls.written_policies import WrittenPolicies
from sim.scenario.sections.document import TEXTS, ScenarioForm
from sim.scenario.variants.patch import value_at_dotted_key
from sim.scenario.variants.ranges import KeyRange, amount_in_unit, read_range
from sim.scenario.yaml.tree import YamlList, YamlMapping, value_at
from sim.ui.page.controls.labels import (
    AS_IT_IS,
    key_display_label,
    plain_value,
    short_labels,
    value_label,
    value_labels,
)

MAX_KNOBS = 6
MIN_SLIDER_POSITIONS = 6
"""Minimum number of positions of a slider. A control with fewer positions is shown as a list of choices."""
MOST_CHOICES = 8
LOAD = "run.load"
LOADS = "10%..300%"
Why = Literal["declared", "load", "variants", "suggested", "matters", "added"]
Knob = dict[str, Any]
"""A control of the interactive page, as JSON: `key`, `label`, `kind` (slider or choice), `why` it is offered, its
`positions`, and `at`, the index of the scenario file's own value."""
DEFAULTS = {"run.load": "100%", "services.instances": "1", "nodes.count": "1", "nodes.cores": "1"}
"""The usual default values, by section and last part of the key."""
POLICY = {"balance": DEFAULT_BALANCE, "retry": "none", "timeout": "none"}
"""Default values of call policies, by last part of the key."""
IGNORED_SECTIONS = (*TEXTS, "scenario", "run", "failures", "rollouts", "chaos", "invariants", "prices")
"""Scenario sections that get no controls on the page, even if variants differ in them."""
NAMED = ("services", "nodes", "traffic", "stores")
"""Scenario sections whose named entries may exist in only some variants. A control for a single key cannot switch such
an entry on or off."""
CONTAINERS = ("calls", "defaults", "network", "run")
"""Scenario keys whose mappings only group other keys, so that an absent mapping means the same as an empty one."""
_cache: list[tuple[Scenario, str, list[Knob]]] = []


def variant_controls(scenario: Scenario, variant: str, found: Sequence[Knob] = ()) -> list[Knob]:
    """Return the page's controls for a variant of the loaded file, plus the controls `found` by the sensitivity probe.
    Recent results are cached."""
    known = next((cached for kept, name, cached in _cache if kept is scenario and name == variant), None)
    if known is None:
        known = list(_static_controls(scenario, variant))
        _cache.append((scenario, variant, known))
        del _cache[:-20]
    keys = [knob["key"] for knob in known]
    together = [*known, *(knob for knob in found if not overlaps_any(knob["key"], keys))][:MAX_KNOBS]
    labels = short_labels([knob["key"] for knob in together])
    return [
        {**knob, "label": label} if knob["label"] == key_display_label(knob["key"]) else knob
        for knob, label in zip(together, labels, strict=True)
    ]


def overlaps_any(key: str, keys: Iterable[str]) -> bool:
    """Return whether a key equals, contains or lies inside one of `keys`, so that both could not be set together."""
    return any(
        f"{one}.".startswith(f"{other}.") for existing in keys for one, other in ((key, existing), (existing, key))
    )


def _static_controls(scenario: Scenario, variant: str) -> Iterator[Knob]:
    wanted: list[tuple[KeyRange, str, Why]] = [(knob.range, knob.label, "declared") for knob in scenario.play]
    wanted.append((read_range(LOAD, LOADS, fine=True), "", "load"))
    wanted += [(range_, "", "variants") for range_ in _differing_key_ranges(scenario, variant)]
    seen: set[str] = set()
    for range_, label, why in wanted:
        knob = None if overlaps_any(range_.key, seen) else control_for_range(scenario, variant, range_, why, label)
        if knob is not None and len(seen) < MAX_KNOBS:
            seen.add(range_.key)
            yield knob


def control_for_range(scenario: Scenario, variant: str, range_: KeyRange, why: Why, label: str = "") -> Knob | None:
    """Return a page control whose positions are the valid values of a range, or None if the control would change
    nothing."""
    key, own = range_.key, variant_value(scenario, variant, range_.key)
    runs = _ValueChecker(scenario, variant, key)
    if key != LOAD and _written_value(scenario, variant, key) is None and runs.changes_model(own):
        own = AS_IT_IS  # the usual default does not apply here
    values, at = _insert_own_value(range_, own)
    is_slider = bool(range_.numbers) and len(values) >= MIN_SLIDER_POSITIONS and why != "variants"
    if key == LOAD:  # any load runs
        # A position replaces the file's own load, so its label starts from the traffic without that.
        unscaled = (scenario if own == DEFAULTS[LOAD] else scenario.changed({LOAD: DEFAULTS[LOAD]})).resolve(variant)
        values, at = _without_duplicates(unscaled, values, at)
    elif is_slider:
        first, last = _last_valid_index(runs, values[at::-1]), _last_valid_index(runs, values[at:])
        values, at = values[at - first : at + last + 1], first
    else:
        values = [value for value in values[:MOST_CHOICES] if value == own or runs(value)]
        at = values.index(own) if own in values else -1
    if (
        len(values) < 2
        or at < 0
        or not (key == LOAD or runs.changes_model(values[0]) or runs.changes_model(values[-1]))
    ):
        return None
    labels = _load_labels(unscaled, values) if key == LOAD else value_labels(key, values)
    return {
        "key": key,
        "label": label or (_load_label(scenario.resolve(variant)) if key == LOAD else key_display_label(key)),
        "kind": "slider" if is_slider else "choice",
        "why": why,
        "at": at,
        "positions": [{"value": value, "label": text} for value, text in zip(values, labels, strict=True)],
    }


def variant_value(scenario: Scenario, variant: str, key: str) -> str:
    """Return a variant's value at a key in `--set` syntax, or `AS_IT_IS` if it cannot be expressed."""
    if (found := _written_value(scenario, variant, key)) is not None:
        return to_inline_yaml(found)
    form, section, last = scenario.forms[variant], key.partition(".")[0], key.rpartition(".")[2]
    if (inherited := _inherited_value(form, key)) is not None:
        return inherited
    return _parameter_value(form, key) or POLICY.get(last) or DEFAULTS.get(f"{section}.{last}", AS_IT_IS)


def _written_value(scenario: Scenario, variant: str, key: str) -> Any:
    tree = scenario.forms[variant].given
    assert isinstance(tree, YamlMapping)
    return value_at_dotted_key(tree, key)


def _inherited_value(form: ScenarioForm, key: str) -> str | None:
    """Return the value that a key of a call policy has from wider blocks, or `AS_IT_IS` if its calls differ in it.
    Return None for any other key."""
    parts, policies = key.split("."), WrittenPolicies(form)
    for position in range(2, len(parts)):
        name, inner = parts[position], parts[position + 1 :]
        if values := policies.inherited(".".join(parts[:position]), name):
            default = _parameter_value(form, key) if inner else POLICY.get(name, AS_IT_IS)
            found = (value_at(value, tuple(inner)) for value in values)
            texts = {default if value is None else to_inline_yaml(value) for value in found}
            return texts.pop() if len(texts) == 1 else AS_IT_IS
    return None


def _parameter_value(form: ScenarioForm, key: str) -> str:
    """Return a parameter of a store, registry or policy as it was parsed, so with the default of its version. Return
    `AS_IT_IS` for any other key, and for a value that is not a number or a word."""
    *parents, last = key.split(".")
    block: object = form
    for part in parents:
        if not isinstance(block, Settings):
            block = block.get(part) if isinstance(block, Mapping) else getattr(block, part, None)
        elif part in block.parameters:  # any other part is the name of the product
            block = getattr(block, block.parameters[part].attribute or part, None)
    if not (isinstance(block, Settings) and (rule := block.parameters.get(last))):
        return AS_IT_IS
    value = getattr(block, rule.attribute or last, None)
    return default_as_yaml(replace(rule, default=value)) if isinstance(value, str | int | float) else AS_IT_IS


class _ValueChecker:
    """Checks values of one key in a variant, and caches the resolved models."""

    def __init__(self, scenario: Scenario, variant: str, key: str) -> None:
        self.scenario, self.variant, self.key = scenario, variant, key
        self.found: dict[str, Model | None] = {AS_IT_IS: scenario.resolve(variant)}

    def __call__(self, value: str) -> bool:
        """Return whether the value is valid and the setting has an effect."""
        if value not in self.found:
            try:
                changed = self.scenario.changed({self.key: value}, [self.variant])
            except ScenarioErrors:
                self.found[value] = None
            else:
                is_idle = any(note.is_given_now for note in changed.notes)
                self.found[value] = None if is_idle else changed.resolve(self.variant)
        return self.found[value] is not None

    def changes_model(self, value: str) -> bool:
        """Return whether the value changes the simulated model."""
        found, own = self.found[value] if self(value) else None, self.found[AS_IT_IS]
        return found is not None and own is not None and _without_spans(found) != _without_spans(own)


def _without_spans(model: Model) -> Model:
    """Return the model without the measurement time ranges that only `expect` claims need."""
    return replace(model, run=replace(model.run, spans=()))


def _last_valid_index(runs: _ValueChecker, values: Sequence[str]) -> int:
    """Return the index of the last valid value, by bisection. The first value must be valid."""
    good, bad = 0, len(values)
    at = bad - 1
    while bad - good > 1:
        if runs(values[at]):
            good = at
        else:
            bad = at
        at = (good + bad) // 2
    return good


def _insert_own_value(range_: KeyRange, own: str) -> tuple[list[str], int]:
    """Return a slider's values with the scenario file's own value included, spelled as in the file, and the index of
    that value."""
    values, at_own = list(range_.values), amount_in_unit(own, range_.unit)
    for index, value in enumerate(values):
        number = amount_in_unit(value, range_.unit)
        is_close = None not in (number, at_own) and math.isclose(number or 0.0, at_own or 0.0, rel_tol=1e-9)
        if is_close or plain_value(value) == plain_value(own):
            values[index] = own
            return values, index
    if range_.numbers and at_own is not None:
        index = sum(number < at_own for number in range_.numbers)
    else:
        index = len(values) if own == "none" else 0  # no timeout is the longest
    return [*values[:index], own, *values[index:]], index


# Differences between variants ---------------------------------------------------------------------------------------


def _differing_key_ranges(scenario: Scenario, variant: str) -> Iterator[KeyRange]:
    """Yield a slider range for each scenario key whose value differs between the variants."""
    names = list(scenario.forms)
    for path, found in _differing_paths([scenario.forms[name].given for name in names], ()):
        key = ".".join(path)
        unknown = AS_IT_IS if found[names.index(variant)] is None else "null"
        texts = (variant_value(scenario, name, key) for name in names)
        values = list(dict.fromkeys(unknown if text == AS_IT_IS else text for text in texts))
        if all(amount_in_unit(value, "") is not None for value in values):
            values.sort(key=float)
        if len(values) > 1:
            yield KeyRange(key, tuple(values))


def _differing_paths(values: Sequence[Any], path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Sequence[Any]]]:
    """Yield each path at which the trees differ, with their values there (None where absent)."""
    there = [value for value in values if value is not None]
    if all(value == values[0] for value in values) or _is_ignored(path):
        return
    if len(path) == 2 and path[0] in NAMED and len(there) < len(values):
        return
    if all(isinstance(value, YamlMapping) for value in there) and _is_one_mapping(
        there, len(there) == len(values), path
    ):
        for key in dict.fromkeys(key for value in there for key in value):
            yield from _differing_paths([None if value is None else value.get(key) for value in values], (*path, key))
    elif not any(isinstance(value, YamlList) for value in there):
        yield path, values


def _is_ignored(path: tuple[str, ...]) -> bool:
    return path[:1] in [(section,) for section in IGNORED_SECTIONS] or (
        path[:1] == ("traffic",) and path[2:3] == ("arrivals",)
    )


def _is_one_mapping(there: Sequence[YamlMapping], everywhere: bool, path: tuple[str, ...]) -> bool:
    """Return whether the variants' mappings at one key select the same kind of component and differ only in their
    entries."""
    if not path or path[-1] in CONTAINERS or path[-2:-1] == ("calls",):
        return True
    return everywhere and any(all(key in value for value in there) for key in there[0])


# The load -----------------------------------------------------------------------------------------------------------


def _load_label(model: Model) -> str:
    """Return the label of the page's load slider: the traffic class's name if there is only one class."""
    is_one = len(model.sources) == 1 and _load_text(model, 1.0)
    return model.sources[0].name.capitalize().replace("_", " ") if is_one else "Load"


def _load_labels(model: Model, values: Iterable[str]) -> list[str]:
    """Return labels for the positions of the load slider: requests per second or users if a single number describes the
    load, otherwise a percentage."""
    shares = [(amount_in_unit(value, "%") or 0.0) / 100.0 for value in values]
    return [_load_text(model, share) or value_label(LOAD, f"{100.0 * share:g}%") for share in shares]


def _without_duplicates(model: Model, values: Sequence[str], at: int) -> tuple[list[str], int]:
    """Remove the load positions that round to the same number of users as another."""
    by_label = dict(zip(_load_labels(model, values), values, strict=True)) | {
        _load_labels(model, [values[at]])[0]: values[at]
    }
    kept = list(by_label.values())
    return kept, kept.index(values[at])


def _load_text(model: Model, load: float) -> str:
    if len(model.sources) > 1:
        return ""
    match model.sources[0].arrivals:
        case SteadyArrivals(rate_per_s=rate) | Spike(base_per_s=rate) | Diurnal(mean_per_s=rate):
            return value_label("", f"{float(f'{load * rate:.4g}'):.10g}/s")
        case Closed(users=users):
            return value_label("", f"{max(round(load * users), 1)}")
    return ""
