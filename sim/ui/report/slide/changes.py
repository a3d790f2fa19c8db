"""Describe what a variant changes, in the keys of the scenario: `network.across_zones.buffer: 250kB → 1.5MB`."""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from sim.answer.why.simulated import simulated_scenario
from sim.experiment import Results
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.sections.document import TEXTS

UNSIMULATED = (*TEXTS, "scenario", "expect", "play")
NAMED_SECTIONS = ("services", "stores", "traffic", "failures", "nodes")
"""The sections whose entries have names. A change names the entry instead of its section."""
LONGEST_VALUE = 48


class Difference(NamedTuple):
    """One value that differs. None stands for a key that is not written."""

    path: tuple[str, ...]
    before: Any
    after: Any

    @property
    def is_whole_entry(self) -> bool:
        return len(self.path) == 2 and self.path[0] in NAMED_SECTIONS and None in (self.before, self.after)


def changes_by_variant(results: Results, baseline: str) -> dict[str, str]:
    """Return how each variant differs from the baseline; nothing if the results cannot rebuild their scenario."""
    scenario = simulated_scenario(results, baseline) if len(results.variants) > 1 else None
    if scenario is None:
        return {}
    trees = {
        variant: {key: value for key, value in scenario.forms[variant].given.items() if key not in UNSIMULATED}
        for variant in results.variants
        if variant in scenario.forms
    }
    return {variant: describe_changes(trees[baseline], tree) for variant, tree in trees.items()}


def describe_changes(before: Mapping[str, Any], after: Mapping[str, Any]) -> str:
    """Return the added and the removed entries, and then each other value that differs."""
    differences = list(_differences(before, after, ()))
    clauses = []
    for verb, is_added in (("adds", True), ("removes", False)):
        own = [one for one in differences if one.is_whole_entry and (one.before is None) == is_added]
        clauses += [f"{verb} {', '.join(map(_entry_name, own))}"] if own else []
    return "; ".join([*clauses, *(_clause(one) for one in differences if not one.is_whole_entry)])


def _differences(before: Any, after: Any, path: tuple[str, ...]) -> Iterator[Difference]:
    if before == after:
        return
    if len(path) == 1 and path[0] in NAMED_SECTIONS:
        before, after = before or {}, after or {}
    if isinstance(before, list) and isinstance(after, list) and len(before) == len(after) and _has_mappings(before):
        before, after = dict(enumerate(before)), dict(enumerate(after))
    if isinstance(before, Mapping) and isinstance(after, Mapping) and not _is_other_kind(before, after, path):
        for key in {**before, **after}:
            yield from _differences(before.get(key), after.get(key), (*path, str(key)))
    else:
        yield Difference(path, before, after)


def _has_mappings(items: list[Any]) -> bool:
    return any(isinstance(item, Mapping | list) for item in items)


def _is_other_kind(before: Mapping[Any, Any], after: Mapping[Any, Any], path: tuple[str, ...]) -> bool:
    """Return whether one choice replaces another, as `{etcd: …}` does `{consul: …}`."""
    is_section = not path or (len(path) <= 2 and path[0] in NAMED_SECTIONS)
    return not is_section and len(before) == len(after) == 1 and before.keys() != after.keys()


def _entry_name(difference: Difference) -> str:
    section, name = difference.path
    return f"the fault “{name}”" if section == "failures" else name


def _clause(difference: Difference) -> str:
    path, before, after = difference
    key = ".".join(path[1:] if path[0] in NAMED_SECTIONS and len(path) > 2 else path)
    if after is None:
        return f"without {key}"
    old, new = _value_text(before), _value_text(after)
    if before is None or len(old) > LONGEST_VALUE or len(new) > LONGEST_VALUE:
        return f"{key}: {new}"
    return f"{key}: {old} → {new}"


def _value_text(value: Any) -> str:
    return value if isinstance(value, str) else to_inline_yaml(value)
