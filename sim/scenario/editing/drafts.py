"""Edit a variant as it appears after merging, and write each change where it belongs in the text."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from sim.core.errors import DsimError
from sim.scenario.editing.references import with_renamed_part
from sim.scenario.editing.rewriting import UNWRITABLE, plain_copy, plain_document, rewrite
from sim.scenario.editing.transfer import PART_SECTIONS, MissingPartError, transferred
from sim.scenario.sections.document import EVIDENCE, FILE_ONLY
from sim.scenario.variants.entries import is_replaced, merged_entry_path
from sim.scenario.variants.kinds import SchemaNode, scenario_node
from sim.scenario.variants.patch import (
    FIXED,
    apply_override,
    apply_variant,
    canonicalize_keys,
    read_overrides,
    read_variants,
    with_nested_entries,
)
from sim.scenario.yaml.pasted import clean_pasted_text, with_quoted_texts
from sim.scenario.yaml.syntax import NOT_YAML
from sim.scenario.yaml.tree import YamlMapping, copy_tree, without_keys

MERGE_ROUNDS = 4
"""Removing a key from a patch may uncover an inherited one, which the next round then deletes."""
KeyPath = tuple[Any, ...]
Design = dict[str, Any]
"""A variant's document after merging."""
Edit = tuple[KeyPath, Any]
"""A path of keys and list indexes, and its new value; None removes the entry."""


@dataclass(frozen=True)
class Draft:
    """A scenario's text, which need not be a valid scenario. `read` parses a text and merges its includes."""

    text: str
    read: Callable[[str], YamlMapping]

    @cached_property
    def tree(self) -> YamlMapping:
        return self.read(self.text)

    @cached_property
    def patches(self) -> dict[str, YamlMapping]:
        return read_variants(self.tree)[0]

    def merged(self, variant: str | None) -> YamlMapping:
        """Return a variant's document with canonical keys; for None, the part that all variants share."""
        base = without_keys(self.tree, *FILE_ONLY)
        if variant is not None and variant not in self.patches:
            raise DsimError(f"The scenario has no variant {variant}.")
        tree: YamlMapping = copy_tree(base) if variant is None else apply_variant(base, self.patches[variant])[0]
        _canonicalize(tree, scenario_node())
        return tree

    def written(self) -> dict[str, Any]:
        """Return a new copy of the text's own data."""
        return dict(plain_document(self._strict_text))

    @cached_property
    def _strict_text(self) -> str:
        """The text, with the repairs that the reader makes if it is not valid YAML."""
        _ = self.tree  # enforces the size limits
        cleaned = clean_pasted_text(self.text, "")
        try:
            return self.text if plain_document(self.text) == plain_document(cleaned) else cleaned
        except NOT_YAML:
            return with_quoted_texts(cleaned)

    def _holding(self, document: dict[str, Any]) -> Draft:
        try:
            return replace(self, text=rewrite(self._strict_text, document))
        except NOT_YAML:
            raise DsimError(UNWRITABLE) from None

    def renamed(self, section: str, old: str, new: str) -> Draft:
        """Return the draft with a part, fault or variant renamed. Raises: DsimError."""
        if any(_value_at(tree, (section, new)) is not None for tree in (self.tree, *self.patches.values())):
            raise DsimError(f"The name {new} is taken; choose another.")
        draft = self._holding(with_renamed_part(self.written(), section, old, new))
        if _value_at(draft.tree, (section, old)) is not None:
            raise DsimError(f"{old} is defined in an included file; rename it there.")
        return draft

    def design(self, variant: str, edits: Sequence[Edit] = (), overrides: Sequence[str] = ()) -> Design:
        """Return a variant's document with edits and `key=value` overrides applied. Raises: DsimError."""
        target = self.merged(variant)
        for override in read_overrides(overrides):
            if problems := apply_override(target, *override):
                raise DsimError(problems[0][1])
        wanted: Design = plain_copy(target)
        for path, value in edits:
            _put(wanted, path, value)
        return wanted

    def edited(self, variant: str, edits: Sequence[Edit], overrides: Sequence[str] = (), *, shared: bool) -> Draft:
        """Return the draft with one variant changed. With `shared`, a change is written into the file's shared part,
        unless this variant has its own value there. Raises: DsimError."""
        wanted = {variant: self.design(variant, edits, overrides)}
        return self._matching(wanted, shared=shared or "variants" not in self.tree)

    def designs_like(self, variant: str, wanted: Design) -> dict[str, Design]:
        """Return the documents of the variants after the change that makes `variant` into `wanted`. A variant is left
        out if it lacks the changed part."""
        designs, old = {variant: wanted}, self.design(variant)
        for other in self.patches:
            with suppress(MissingPartError):
                if other != variant and isinstance(found := transferred(old, wanted, self.design(other)), dict):
                    designs[other] = found
        return designs

    def with_designs(self, designs: Mapping[str, Design]) -> Draft:
        """Return the draft in which these variants have these documents, and the others stay. What all of them
        get is written into the file's shared part. Raises: DsimError."""
        draft = self
        if len(designs) == len(self.patches):
            for variant, wanted in designs.items():  # the first that inherits a value changes it for the others
                draft = draft._matching({variant: wanted}, shared=True)
        return draft._matching(designs, shared=False)

    def with_file_edits(self, of_file: Sequence[Edit]) -> Draft:
        """Return the draft with edits of the sections that belong to no variant."""
        if not of_file:
            return self
        document = self.written()
        for path, value in of_file:
            _put(document, path, value)
            _prune(document, path[:1])
        return self._holding(document)

    def _matching(self, designs: Mapping[str, Design], *, shared: bool) -> Draft:
        draft = self
        for _ in range(MERGE_ROUNDS):
            changes = [(name, *one) for name in designs for one in _differences(draft.merged(name), designs[name])]
            if not changes:
                return draft
            document, base = draft.written(), draft.merged(None)
            for variant, path, value in changes:
                is_fixed = path[:1] in FIXED or path[:2] in FIXED
                if is_fixed or (shared and not _is_own(draft.patches[variant], base, path)):
                    _write(document, path, value)
                    if value is None:
                        _drop_annotations(document, path)
                        _drop_from_variants(document, base, path)
                else:
                    _write_to_variant(document.setdefault("variants", {}).setdefault(variant, {}), base, path, value)
            draft = draft._holding(document)
        raise DsimError(UNWRITABLE)


def _canonicalize(tree: Any, node: SchemaNode) -> None:
    if isinstance(tree, YamlMapping):
        canonicalize_keys(tree, node)
        for key, value in tree.items():
            if isinstance(value, YamlMapping):
                _canonicalize(value, node.child_node(key))


def _differences(old: Any, new: Any, path: KeyPath = ()) -> Iterator[Edit]:
    """Yield the edits that turn one document into another. A list changes as a whole, as in a merge patch."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in {**old, **new}:
            yield from _differences(old.get(key), new.get(key), (*path, key))
    elif old != new:
        yield path, new


def _value_at(data: Any, path: KeyPath) -> Any:
    for key in path:
        data = data.get(key) if isinstance(data, dict) else None
    return data


def _put(data: Any, path: KeyPath, value: Any) -> None:
    """Set or remove a value in place, adding the mappings that lead to it."""
    key, rest = path[0], path[1:]
    if isinstance(data, list) and key not in range(len(data) + 1):
        raise DsimError(UNWRITABLE)
    exists = key < len(data) if isinstance(data, list) else key in data
    if rest and exists and isinstance(data[key], list if isinstance(rest[0], int) else dict):
        _put(data[key], rest, value)
    elif value is not None:
        for part in reversed(rest):
            value = [value] if isinstance(part, int) else {part: value}
        if isinstance(data, list):
            data[key : key + 1] = [plain_copy(value)]
        else:
            data[key] = plain_copy(value)
    elif exists and not rest:
        del data[key]


def _prune(data: dict[str, Any], path: KeyPath) -> None:
    """Remove the empty mappings at the end of a path."""
    while path and _value_at(data, path) == {}:
        _put(data, path, None)
        path = path[:-1]


def _as_written(data: Any, path: KeyPath) -> KeyPath:
    """Return a canonical path as a document spells it, such as `replicas` for `instances`."""
    node, written = scenario_node(), []
    for key in path:
        others = data if isinstance(data, dict) and key not in data else ()
        written.append(next((other for other in others if node.canonical_key(other) == key), key))
        node, data = node.child_node(key), _value_at(data, (written[-1],))
    return tuple(written)


def _dotted_keys(patch: dict[str, Any], path: KeyPath) -> list[str]:
    """Return a variant's keys such as `services.api.instances` that lie above, at or below a path."""
    dotted = ".".join(path) + "."
    return [key for key in patch if "." in key and (dotted.startswith(f"{key}.") or key.startswith(dotted))]


def _is_own(patch: YamlMapping, base: YamlMapping, path: KeyPath) -> bool:
    """Return whether a variant would hide a shared value at this path, or has the part to itself."""
    patch = with_nested_entries(base, patch)
    if is_replaced(base, patch, path) or _dotted_keys(patch, path):
        return True
    written = _as_written(patch, path)
    parent = _value_at(patch, written[:-1])
    if not isinstance(parent, dict):
        return any(_value_at(patch, written[:n]) is not None and _value_at(base, path[:n]) is None for n in (2, 3))
    return written[-1] in parent or not isinstance(_value_at(base, path[:-1]), dict)


def _write(layer: dict[str, Any], path: KeyPath, value: Any) -> None:
    """Write a change into a file or a variant. An inherited key is deleted with an explicit null."""
    path = _as_written(layer, path)
    if value is None and _value_at(layer, path) is None:
        _put(layer, path, {})
        _value_at(layer, path[:-1])[path[-1]] = None
    else:
        _put(layer, path, value)


def _write_to_variant(patch: dict[str, Any], base: YamlMapping, path: KeyPath, value: Any) -> None:
    inherits = not is_replaced(base, patch, path)
    for key in reversed(_dotted_keys(patch, path)):
        depth = next((n for n in range(len(path) + 1) if ".".join(path[:n]) == key), None)
        if depth is None:
            del patch[key]
        elif depth < len(path) and merged_entry_path(base, key, patch[key]):
            nested: dict[str, Any] = {}
            _put(nested, path[:depth], patch[key])
            _write_to_nested(nested, base, path, value, inherits=inherits)
            return _put(patch, (key,), _value_at(nested, path[:depth]))
        else:
            return _put(patch, (key, *path[depth:]), value)
    return _write_to_nested(patch, base, path, value, inherits=inherits)


def _write_to_nested(patch: dict[str, Any], base: YamlMapping, path: KeyPath, value: Any, *, inherits: bool) -> None:
    """Write a change into nested mappings. If the variant `inherits` that very value, remove its own instead."""
    written = _as_written(patch, path)
    is_inherited = inherits and isinstance(_value_at(base, path[:-1]), dict)
    if is_inherited and _value_at(base, path) == value and _value_at(patch, written) is not None:
        _put(patch, written, None)
        return _prune(patch, written[:-1])
    return _write(patch, path, value)


def _drop_from_variants(document: dict[str, Any], base: YamlMapping, path: KeyPath) -> None:
    """Remove what the variants say about a key that all of them lose."""
    for patch in (document.get("variants") or {}).values():
        if isinstance(patch, dict) and not is_replaced(base, patch, path):
            for key in [key for key in patch if f"{key}.".startswith(".".join(path) + ".") and "." in key]:
                del patch[key]
            written = _as_written(patch, path)
            _put(patch, written, None)
            _prune(patch, written[:-1])


def _drop_annotations(document: dict[str, Any], path: KeyPath) -> None:
    """Remove the uncertainties and origins of a deleted key, and the sliders of a deleted part."""
    is_part = len(path) <= 2 and path[0] in PART_SECTIONS
    for section in (*EVIDENCE, "play") if is_part else EVIDENCE:
        if isinstance(entries := document.get(section), dict):
            for key in [key for key in entries if f"{key}.".startswith(".".join(path) + ".")]:
                del entries[key]
                _prune(document, (section,))
