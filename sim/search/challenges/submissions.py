"""Load a solution to a challenge as untrusted text, after checking that it changes only what the challenge allows."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.errors import ScenarioErrors
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.choices import AllowedChange, KeyPath
from sim.scenario.loader import load_untrusted_text
from sim.scenario.sections.document import TEXTS
from sim.scenario.variants.includes import read_document
from sim.scenario.variants.ranges import amount_in_unit
from sim.scenario.variants.unknowns import key_path
from sim.search.system import LintedSystem

MAX_CHARACTERS = 50_000
MAX_COUNT, MAX_INSTANCES = 200, 1000
"""The most of anything under one of `COUNT_KEYS`, and the most instances of a whole solution."""
_MAX_NUMBER = 100_000
"""The largest plain number under a key without a range, such as the size of a table."""
COUNT_KEYS = frozenset({"instances", "count", "min", "max", "spare", "replicas", "members", "shards", "partitions"})
FREE_SECTIONS = frozenset({"scenario", *TEXTS, "failures", "expect", "play", "design"})
"""The sections that a solution may use for its own experiments. The grading ignores them."""


def load_submission(text: str, name: str, start: LintedSystem, allowed: Sequence[AllowedChange]) -> LintedSystem:
    """Return the baseline variant of a solution, without its own faults.

    The text can name no file and load no plugin. Its keys are checked before anything is built from them.
    Raises: ScenarioErrors if it is invalid or too large, or changes what it may not.
    """
    if len(text) > MAX_CHARACTERS:
        raise ScenarioErrors([f"{name}: has {len(text):,} characters; a solution has at most {MAX_CHARACTERS:,}"])
    assert start.scenario.file is not None
    before = dict(_leaf_values(start.scenario.file.document.tree, allowed))
    after = dict(_leaf_values(read_document(text, name, None, is_foreign=True).tree, allowed))
    allowed = [*allowed, *_changes_within_variants(allowed, before)]
    changed = [path for path in {**after, **before} if before.get(path) != after.get(path)]
    problems = dict.fromkeys(filter(None, (_change_problem(path, before, after, allowed) for path in changed)))
    if problems:
        raise ScenarioErrors([f"{name}: {problem}" for problem in problems])
    scenario = load_untrusted_text(text, name, ["failures={}", "failures=null"])
    count = sum(len(service.all_instances) for service in scenario.resolve(scenario.baseline).services)
    if count > MAX_INSTANCES:
        raise ScenarioErrors([f"{name}: has {count:,} instances; a solution has at most {MAX_INSTANCES:,}"])
    return LintedSystem(scenario, scenario.baseline, name)


def _changes_within_variants(
    allowed: Sequence[AllowedChange], before: Mapping[KeyPath, str]
) -> Iterator[AllowedChange]:
    """Allow each change also in the variants that inherit its key, because the canvas writes it there."""
    for variant in dict.fromkeys(path[:2] for path in before if path[0] == "variants" and len(path) > 1):
        for change in allowed:
            moved = replace(change, pattern=(*variant, *change.pattern))
            if not any(moved.matches_start_of(path) for path, value in before.items() if value != "{}"):
                yield moved


def _leaf_values(node: Any, allowed: Sequence[AllowedChange], path: KeyPath = ()) -> Iterator[tuple[KeyPath, str]]:
    """Yield the canonical path and the text of each value that has no keys of its own, outside `FREE_SECTIONS`.
    A list is one value, unless an allowed change names one of its items."""
    if isinstance(node, list) and any(len(c.pattern) > len(path) and c.matches_start_of(path) for c in allowed):
        node = {str(index): item for index, item in enumerate(node)}
    if not isinstance(node, Mapping) or (path and not node):
        yield path, to_inline_yaml(node)
        return
    for key, value in node.items():
        if path or key not in FREE_SECTIONS:
            canonical = key_path(".".join((*path, key)))
            yield from _leaf_values(value, allowed, canonical if len(canonical) == len(path) + 1 else (*path, key))


def _change_problem(
    path: KeyPath, before: Mapping[KeyPath, str], after: Mapping[KeyPath, str], allowed: Sequence[AllowedChange]
) -> str:
    """Return why a changed value is not allowed, or ""."""
    related = [change for change in allowed if change.matches_start_of(path)]
    if (
        related
        and {before.get(path), after.get(path)} == {None, "{}"}
        and all(len(c.pattern) > len(path) for c in related)
    ):
        return ""  # an empty mapping above an allowed key
    covering = [change for change in related if len(change.pattern) <= len(path)]
    if not covering:
        restore = f"set it back to {before[path]}" if path in before else "remove it"
        return f"{'.'.join(path)}: may not be changed in this challenge; {restore}"
    if path[-1] in COUNT_KEYS and (amount_in_unit(after.get(path, ""), "") or 0.0) > MAX_COUNT:
        return f"{'.'.join(path)}: got {after[path]}; must be at most {MAX_COUNT}"
    if not any(change.values for change in covering) and (amount_in_unit(after.get(path, ""), "") or 0.0) > _MAX_NUMBER:
        return f"{'.'.join(path)}: got {after[path]}; must be at most {_MAX_NUMBER:,}"
    if any(change.permits_value(after.get(path[: len(change.pattern)], "")) for change in covering):
        return ""
    key = path[: len(covering[0].pattern)]
    given = after.get(key, "no plain value")
    return f"{'.'.join(key)}: got {given}; must be in {covering[0].text.partition('=')[2].strip()}"
