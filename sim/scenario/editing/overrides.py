"""Rewrite overrides for the command line, which merges mappings, and for editors, which only assign values."""

from collections.abc import Iterable, Iterator

from sim.core.overrides import MERGE, from_option, split_override, to_option
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.loader import Overrides, Scenario
from sim.scenario.sections.document import EVIDENCE, FILE_ONLY
from sim.scenario.variants.patch import (
    apply_override,
    apply_variant,
    override_texts,
    read_overrides,
    read_variants,
    value_at_dotted_key,
)
from sim.scenario.variants.unknowns import key_path
from sim.scenario.yaml.tree import YamlMapping, copy_tree, without_keys


def option_values(scenario: Scenario, changes: Overrides, *, after: Iterable[str] = ()) -> tuple[str, ...]:
    """Return values for `--set` or `--change` that have the same effect as `changes`.

    They apply to the scenario's file with the overrides `after`. A change gets the operator `:=` only if merging it
    would give another result in some variant. The values also keep their meaning in Python.
    """
    texts = override_texts(changes)
    if scenario.file is None or all(text == to_option(text) for text in texts):
        return tuple(map(to_option, texts))
    trees, values = list(_variant_trees(scenario.file.document.tree).values()), []
    for text in after:
        trees = [_changed(tree, text) for tree in trees]
    for text in texts:
        merged = [_changed(tree, from_option(text)) for tree in trees]
        trees = [_changed(tree, text) for tree in trees]
        is_same = repr(merged) == repr(trees)  # unlike ==, this also compares the order of keys
        values.append(text if is_same else to_option(text))
    return tuple(values)


def set_options(scenario: Scenario, changes: Overrides, *, after: Iterable[str] = ()) -> list[str]:
    """Return the words of a command that make these changes; see `option_values`."""
    return [word for value in option_values(scenario, changes, after=after) for word in ("--set", value)]


def as_assignments(document: YamlMapping, variant: str, changes: Overrides) -> dict[str, str]:
    """Return the value that changes give each dotted key of a variant, so that nothing is left to merge.

    An unknown variant stands for the baseline. Raises: ScenarioErrors.
    """
    overrides = list(map(split_override, override_texts(changes)))
    if all(override.operator != MERGE for override in overrides):
        return {override.key.strip(): override.value for override in overrides}
    trees = _variant_trees(document)
    tree = trees.get(variant) or next(iter(trees.values()))
    assignments: dict[str, str] = {}
    for override in overrides:
        key, tree = ".".join(key_path(override.key.strip())), _changed(before := tree, str(override))
        entries = [(key, override.value)]
        if override.operator == MERGE:
            ((_, patch, _),) = read_overrides([str(override)])
            entries = list(
                _merged_entries(key, patch, value_at_dotted_key(before, key), value_at_dotted_key(tree, key))
            )
        for name, value in entries:
            assignments.pop(name, None)  # it must follow the assignments that it overrides
            assignments[name] = value
    return assignments


def _merged_entries(key: str, patch: object, old: object, new: object) -> Iterator[tuple[str, str]]:
    """Yield the narrowest assignments with the effect of a patch, which has turned `old` into `new`."""
    if isinstance(patch, dict) and isinstance(old, dict) and isinstance(new, dict):
        keeps_all_keys = new.keys() == old.keys() | patch.keys()
        if keeps_all_keys and not any("." in name for name in patch):
            for name, value in patch.items():
                yield from _merged_entries(f"{key}.{name}", value, old.get(name), new[name])
            return
    yield key, to_inline_yaml(new)


def _variant_trees(document: YamlMapping) -> dict[str, YamlMapping]:
    base = without_keys(document, *(key for key in FILE_ONLY if key not in EVIDENCE))
    return {name: apply_variant(base, patch)[0] for name, patch in read_variants(document)[0].items()}


def _changed(tree: YamlMapping, override: str) -> YamlMapping:
    result: YamlMapping = copy_tree(tree)
    apply_override(result, *read_overrides([override])[0])
    return result
