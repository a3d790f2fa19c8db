"""Apply variants and overrides as JSON merge patches (RFC 7396), and report patches that would do nothing."""

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from sim.core.errors import ScenarioErrors
from sim.core.overrides import MERGE, PLAIN, REPLACE, split_override
from sim.core.words import listed
from sim.model.forms import MistakeError, MistakesError, show, suggestion, unknown
from sim.model.forms.fields import read_identifier
from sim.scenario.variants.dropped_keys import DroppedKeys, missing_keys
from sim.scenario.variants.entries import (
    KeyPath,
    first_key_part,
    merged_entry_path,
    nested_patch,
    path_in,
    replaced_names,
)
from sim.scenario.variants.kinds import SchemaNode, scenario_node
from sim.scenario.variants.renames import rename_path
from sim.scenario.variants.shards import SECTIONS, add_copy_entry, add_shard_entry
from sim.scenario.yaml.python_values import value_text
from sim.scenario.yaml.reader import MAX_DEPTH, Problem, parse_yaml_value
from sim.scenario.yaml.tree import (
    Path,
    SourceMark,
    YamlList,
    YamlMapping,
    copy_tree,
    existing_prefix,
    locate_mark,
    value_at,
    without_keys,
)

ONLY_VARIANT = "baseline"
"""The name of the one variant of a scenario without `variants:`."""
MAX_VARIANTS = 100
OPTION = "--set"
NAMED_SECTIONS = ("nodes", "services", "traffic", "failures", "rollouts")
FIXED: dict[Path, str] = {
    ("scenario",): "the scenario has one name",
    ("variants",): "variants are not nested",
    ("baseline",): "there is one baseline",
    ("expect",): "a claim names its variant",
    ("play",): "the interactive page has the same controls for every variant",
    ("unknowns",): "a variant pins an unknown by setting its key",
    ("origins",): "it is about the file's own values",
    ("design",): "all variants have the same choices",
    ("recorded",): "there is one recording",
    ("include",): "files are included before variants are made",
    **dict.fromkeys(
        (("description",), ("question",), ("predict",), ("look_at",), ("judge_by",)), "it is about the whole scenario"
    ),
    ("run", "seed"): "variants are compared on the same random numbers",
    ("run", "replications"): "variants are compared replication by replication",
}
"""The keys that a variant may not change, each with the reason."""


UNREACHABLE = {
    **dict.fromkeys(
        ("variants", "baseline"), "an override applies to every variant; must name a key outside variants:"
    ),
    **dict.fromkeys(("expect", "play"), "cannot be overridden; change the file"),
    "include": "files are included before anything is changed; change the file",
}
"""The sections that an override may not change, each with the reason."""


class PatchProblems(list[Problem]):
    """The errors found while patching. `idle` has the entries that have no effect, each with the reason."""

    def __init__(self) -> None:
        super().__init__()
        self.idle: dict[SourceMark, str] = {}
        self.dropped: DroppedKeys = {}

    def add(self, others: PatchProblems) -> None:
        self += others
        self.idle |= others.idle
        self.dropped |= others.dropped


def read_variants(tree: YamlMapping) -> tuple[dict[str, YamlMapping], list[Problem]]:
    """Return the patches by variant name, the baseline's first, and any errors. Without `variants:` there is one empty
    patch."""
    problems: list[Problem] = []
    variants = tree.get("variants", YamlMapping(tree.mark))
    patches: dict[str, YamlMapping] = {}
    if not isinstance(variants, YamlMapping) or (not variants and "variants" in tree):
        text = f"got {show(variants)}; must be a mapping of names to changes; write e.g. variants: {{plain: {{}}}}"
        problems.append((tree.marks["variants"], text))
        variants = YamlMapping(tree.mark)
    for name, patch in variants.items():
        try:
            read_identifier(name)
            if not isinstance(patch, YamlMapping):
                raise MistakeError(f"got {show(patch)}; must be a mapping; write {name}: {{}} for no change")
            patches[name] = patch
        except MistakeError as error:
            problems.append((variants.marks[name], error.text))
    if len(patches) > MAX_VARIANTS:
        problems.append((tree.marks["variants"], f"got {len(patches)} variants; must be at most {MAX_VARIANTS}"))
        patches = dict(list(patches.items())[:1])
    if "baseline" in tree:
        baseline = tree["baseline"]
        if isinstance(baseline, str) and baseline in patches:
            patches = {baseline: patches[baseline], **patches}
        elif not isinstance(baseline, str) or baseline not in variants:
            have = _invalid_baseline_message(baseline, variants)
            problems.append((tree.marks["baseline"], have))
    return patches or {ONLY_VARIANT: YamlMapping(tree.mark)}, problems


def _invalid_baseline_message(given: Any, variants: YamlMapping) -> str:
    if not variants:
        return "there are no variants; remove it"
    if isinstance(given, str):
        return unknown("variant", given, variants)
    return f"got {show(given)}; must name a variant: {listed(variants, 'or')}"


def apply_variant(base: YamlMapping, patch: YamlMapping) -> tuple[YamlMapping, PatchProblems]:
    """Return the document of one variant, and the problems of its patch. `base` is not changed."""
    problems = PatchProblems()
    result = _without_replaced(base, patch, problems)
    changes = copy_tree(patch)
    if "replace" in changes:
        changes.drop("replace")
    dotted = [key for key in changes if "." in key]
    for path, why in FIXED.items():
        if existing_prefix(changes, path) == path:
            problems.append((locate_mark(changes, path), f"cannot be changed by a variant: {why}; remove it"))
    apply_merge_patch(result, without_keys(changes, *dotted), scenario_node(), problems)
    for key in dotted:
        _apply_dotted_key(result, key, changes[key], changes.marks[key], problems)
    return result, problems


def _apply_dotted_key(tree: YamlMapping, key: str, value: Any, mark: SourceMark, problems: PatchProblems) -> None:
    """Apply a variant's entry such as `services.api.instances: 3`.

    A mapping is merged if the key names a whole entry, such as `nodes.app`. Otherwise it replaces the old one.
    """
    parts = tuple(rename_path(key.split(".")))
    section = scenario_node().canonical_key(parts[0])
    canonical = section, scenario_node().child_node(section).canonical_key(parts[1])
    if not all(parts):
        problems.append((mark, "has an empty part; write e.g. services.api.instances: 3"))
    elif len(parts) > MAX_DEPTH:
        problems.append((mark, f"nested more than {MAX_DEPTH} deep; must be flatter"))
    elif why := FIXED.get(canonical[:1]) or FIXED.get(canonical):
        problems.append((mark, f"cannot be changed by a variant: {why}; remove it"))
    elif (path := merged_entry_path(tree, key, value)) and _find_owner(tree, path):
        apply_merge_patch(tree, nested_patch(path, value, mark), scenario_node(), problems)
    else:
        mark = replace(mark, path=(*mark.path[:-1], *parts))
        problems.add(apply_override(tree, ".".join(parts), copy_tree(value, mark.path), mark))


def _find_owner(tree: YamlMapping, path: KeyPath) -> bool:
    """Return whether the service or the like exists that a path leads into. A shard or a copy gets its own entry."""
    section, name, *below = path
    if not below:
        return True
    if section in SECTIONS and isinstance(tree.get(section), YamlMapping):
        add_shard_entry(tree[section], name)
        if section == "stores":
            add_copy_entry(tree, name)
    return section not in NAMED_SECTIONS or value_at(tree, (section, name)) is not None


def apply_merge_patch(
    target: YamlMapping,
    patch: YamlMapping,
    node: SchemaNode,
    problems: PatchProblems,
    *,
    rename: bool = False,
    keep_null: bool = False,
) -> None:
    """Apply a patch to a tree in place, removing the keys that conflict with it according to `node`.

    Args:
        rename: report mappings that both have at the patch's location from now on.
        keep_null: treat a null in the patch as a value and not a deletion, for merging two patches.
    """
    canonicalize_keys(target, node)
    canonicalize_keys(patch, node)
    for key in _displaced_keys(node, target, patch):
        target.drop(key)
    for key, value in patch.items():
        mark = patch.marks[key]
        if value is None and not keep_null:
            _delete_key(target, key, mark, problems)
        elif _is_merged(node.child_node(key), target.get(key), value):
            apply_merge_patch(target[key], value, node.child_node(key), problems, rename=rename, keep_null=keep_null)
            if rename:
                target.marks[key] = mark
        else:
            if isinstance(value, YamlMapping) and not keep_null:
                _refuse_deletions(value, problems)
            target.put(key, value, mark)


def split_variant(patch: YamlMapping) -> tuple[YamlMapping, YamlMapping]:
    """Return a copy of a variant in two parts: its sections, and its `replace` and dotted keys."""
    others = [key for key in patch if key == "replace" or "." in key]
    sections = [key for key in patch if key not in others]
    return copy_tree(without_keys(patch, *others)), copy_tree(without_keys(patch, *sections))


def with_nested_entries(document: YamlMapping, patch: YamlMapping) -> YamlMapping:
    """Return a copy of a variant in which the dotted keys that merge into entries of `document` are nested.

    An entry that the variant first deletes stays a dotted key, since nested it would be merged with the file's.
    """
    result, others = split_variant(patch)
    kept = []
    for key, value in others.items():
        path = merged_entry_path(document, key, value)
        written = existing_prefix(result, path or ())
        if path is None or value_at(result, written) is None:
            kept.append(key)
        else:
            entry = nested_patch(path, value, others.marks[key])
            apply_merge_patch(result, entry, scenario_node(), PatchProblems(), keep_null=True)
    for key in kept:
        result.put(key, others[key], others.marks[key])
    return result


def canonicalize_keys(here: YamlMapping, node: SchemaNode) -> None:
    """Rename keys to their canonical names in place. Keys that would collide are left for validation to report."""
    with suppress(MistakesError):
        node.rename_keys(here)


def _displaced_keys(node: SchemaNode, there: YamlMapping, patch: YamlMapping) -> set[str]:
    return node.displaced_keys(there, {key: value for key, value in patch.items() if value is not None}) - patch.keys()


def _is_merged(node: SchemaNode, there: Any, value: Any) -> bool:
    """Return whether a patch value is merged into the existing mapping. If the patch selects an entirely different
    kind, such as another limit, it replaces the mapping instead."""
    if not isinstance(there, YamlMapping) or not isinstance(value, YamlMapping):
        return False
    return not there or len(_displaced_keys(node, there, value)) < len(there)


def apply_override(tree: YamlMapping, key: str, value: Any, mark: SourceMark) -> PatchProblems:
    """Set the value at a dotted key of `tree`, in place; null deletes the key. The key may contain list indexes, and
    names that themselves contain dots. A mapping replaces the old one, unless the operator of `mark` merges it."""
    problems = PatchProblems()
    rest = key
    path: Path = ()
    # Only merging follows the schema into lists: a dotted key inside an item displaces no other key.
    node = merge_node = scenario_node()
    here: YamlMapping | YamlList = tree
    while True:
        if isinstance(here, YamlMapping):
            canonicalize_keys(here, node)
        part, rest = _split_first_key_part(here, rest)
        if rest and len(path) == 1 and path[0] in SECTIONS and isinstance(here, YamlMapping):
            add_shard_entry(here, str(part))
        if rest and path == ("stores",) and isinstance(here, YamlMapping):
            add_copy_entry(tree, str(part))
        if isinstance(part, str) and part not in here:
            part = node.canonical_key(part)
        if isinstance(here, YamlMapping) and (rest or value is not None):
            for other in node.displaced_keys(here, {str(part): {rest: value} if rest else value}):
                here.drop(other)
        merge_node = merge_node.item_node() if isinstance(part, int) else merge_node.child_node(part)
        if not rest:
            if isinstance(value, YamlMapping):
                value = _new_mapping(value_at(here, (part,)), value, merge_node, mark, problems)
            _set_child_value(here, part, copy_tree(value), mark, problems)
            return problems
        below = _step_into(here, part, path, mark, problems)
        if below is None:
            return problems
        path, node, here = (*path, part), node.child_node(str(part)), below


def _new_mapping(
    old: object, given: YamlMapping, node: SchemaNode, mark: SourceMark, problems: PatchProblems
) -> YamlMapping:
    """Return the value of a key that an override gives a mapping, and record the keys that a plain `=` drops."""
    patch: YamlMapping = copy_tree(given)
    if not _is_merged(node, old, given):
        if mark.operator == MERGE:
            _refuse_deletions(patch, problems)
        return patch
    merged: YamlMapping = copy_tree(old)
    if mark.operator == MERGE:
        apply_merge_patch(merged, patch, node, problems)
        return merged
    if mark.operator == PLAIN:
        apply_merge_patch(merged, patch, node, PatchProblems())  # this also gives both their canonical keys
        if dropped := tuple(missing_keys(merged, patch)):
            problems.dropped[mark] = dropped
    return given


def value_at_dotted_key(tree: YamlMapping, key: str) -> Any:
    """Return the value at a dotted key, or None if there is none."""
    here: Any = tree
    while key and isinstance(here, YamlMapping | YamlList):
        part, key = _split_first_key_part(here, key)
        is_there = part in here if isinstance(here, YamlMapping) else part in range(len(here))
        here = here[part] if is_there else None  # type: ignore[index]
    return None if key else here


def override_texts(changes: Iterable[str] | Mapping[str, Any]) -> tuple[str, ...]:
    """Return overrides as `key=value` strings."""
    if not isinstance(changes, Mapping):
        return (changes,) if changes and isinstance(changes, str) else tuple(changes)
    return tuple(f"{key}={value_text(value, key)}" for key, value in changes.items())


def read_overrides(changes: Iterable[str]) -> list[tuple[str, Any, SourceMark]]:
    """Parse `key=value` overrides into (key, value, source position for errors). Raises: ScenarioErrors."""
    result, messages = [], []
    for key, operator, text in map(split_override, changes):
        path: Path = tuple(rename_path(key.strip().split(".")))
        name = ".".join(map(str, path))
        if not all(path) or not text.strip():
            messages.append(f"{OPTION} {key}: must be KEY=VALUE; write e.g. {OPTION} services.api.instances=3")
            continue
        if more := re.fullmatch(r"([^,{\[(]*),\s*([\w-]+(?:\.[\w-]+)+=.*)", text):
            example = f"{OPTION} {name}={more[1]} {OPTION} {more[2]}"
            messages.append(f"{OPTION} {name}: got several changes; must be one change per option; write {example}")
            continue
        if path[0] in UNREACHABLE:
            messages.append(f"{OPTION} {name}: {UNREACHABLE[str(path[0])]}")
            continue
        try:
            value, problems = parse_yaml_value(text, f"{OPTION} {name}", OPTION, path)
        except ScenarioErrors as error:
            messages += error.messages
            continue
        messages += [mark.message_prefix("") + problem for mark, problem in problems]
        result.append((name, value, SourceMark(path, 1, OPTION, operator=operator)))
    if messages:
        raise ScenarioErrors(messages)
    return result


def _delete_key(target: YamlMapping, key: str, mark: SourceMark, problems: PatchProblems) -> None:
    if key in target:
        target.drop(key)
    elif hint := suggestion(key, target):
        problems.append((mark, f"there is nothing to delete{hint}"))
    else:
        problems.idle[mark] = "there is nothing to delete"


def _refuse_deletions(value: YamlMapping, problems: PatchProblems) -> None:
    for key, item in list(value.items()):
        if item is None:
            _delete_key(YamlMapping(value.mark), key, value.marks[key], problems)
            value.drop(key)
        elif isinstance(item, YamlMapping):
            _refuse_deletions(item, problems)


def _without_replaced(base: YamlMapping, patch: YamlMapping, problems: PatchProblems) -> YamlMapping:
    """Return a copy of `base` without the mappings that `replace:` names, each of which the variant must provide.

    An entry is emptied instead of removed, so that it keeps its position among the others.
    """
    result: YamlMapping = copy_tree(base)
    given = dict(_given_values(base, without_keys(patch, "replace"))) if "replace" in patch else {}
    for i, name in enumerate(replaced_names(patch)):
        path = path_in(base, name) if isinstance(name, str) else ()
        key = ".".join(path)
        value, mark = given.get(key, (None, patch.mark))
        if value is None or (len(path) == 1 and not isinstance(value, YamlMapping)):
            allowed = listed([key for key in patch if key != "replace"], "or") or "a section that the variant gives"
            problems.append((locate_mark(patch, ("replace", i)), f"got {show(name)}; must be {allowed}"))
        elif len(path) == 1:
            result = without_keys(result, key)
        elif isinstance(value, YamlMapping):
            apply_override(result, key, YamlMapping(mark), replace(mark, operator=REPLACE))
    return result


def _given_values(base: YamlMapping, patch: YamlMapping) -> Iterator[tuple[str, tuple[object, SourceMark]]]:
    """Yield the canonical dotted key of everything that a variant gives, with its value and its position."""

    def walk(here: YamlMapping, prefix: str) -> Iterator[tuple[str, tuple[object, SourceMark]]]:
        for key, value in here.items():
            yield ".".join(path_in(base, prefix + key)), (value, here.marks[key])
            if isinstance(value, YamlMapping):
                yield from walk(value, f"{prefix}{key}.")

    for key, value in patch.items():
        if 0 < len(path := path_in(base, key)) <= MAX_DEPTH:
            yield from walk(nested_patch(path, value, patch.marks[key]), "")


def _split_first_key_part(here: YamlMapping | YamlList, rest: str) -> tuple[str | int, str]:
    """Split the first part off a dotted key: a key of a mapping, or the index of a list."""
    part, after = first_key_part(here if isinstance(here, YamlMapping) else (), rest)
    return (int(part) if isinstance(here, YamlList) and part.isdigit() else part), after


def _step_into(
    here: YamlMapping | YamlList, part: str | int, path: Path, mark: SourceMark, problems: PatchProblems
) -> YamlMapping | YamlList | None:
    if isinstance(here, YamlList):
        if not isinstance(part, int) or part >= len(here):
            problems.append((mark, f"got {show(part)} as a position; must be 0 to {len(here) - 1}"))
            return None
        below = here[part]
    elif part in here:
        below = here[str(part)]
    elif path and path[0] in NAMED_SECTIONS and len(path) == 1:
        hint = suggestion(str(part), here)
        names = listed(here) or "no entries"
        problems.append((mark, f"got {show(part)}, which {path[0]} does not have; it has {names}{hint}"))
        return None
    else:
        below = YamlMapping(mark)
        here.put(str(part), below, mark)
    if not isinstance(below, YamlMapping | YamlList):
        problems.append((mark, f"got a key below {show(part)}, which is {show(below)}; set {show(part)} itself"))
        return None
    return below


def _set_child_value(
    here: YamlMapping | YamlList, part: str | int, value: Any, mark: SourceMark, problems: PatchProblems
) -> None:
    if isinstance(here, YamlMapping):
        if value is None:
            _delete_key(here, str(part), mark, problems)
        else:
            here.put(str(part), value, mark)
    elif isinstance(part, int) and part < len(here) and value is not None:
        here[part], here.marks[part] = value, mark
    else:
        problems.append((mark, f"got {show(part)} as a position; must be 0 to {len(here) - 1}, with a value"))
