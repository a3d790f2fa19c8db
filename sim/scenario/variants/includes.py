"""Resolve `include:`, which merges other scenario files under the including one.

A file's own sections are a JSON merge patch (RFC 7396) on those of the files that it includes, in the order of the
list. Every value keeps the file and the line that it was written in. An included file may include others; file names
are relative to the file that contains them.
"""

import os
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from sim.core.errors import ScenarioErrors
from sim.core.paths import is_device_name
from sim.model.forms import show
from sim.model.forms.parameters import as_identifier
from sim.scenario.notes import RenamedKeyNote
from sim.scenario.variants.kinds import SchemaNode, scenario_node
from sim.scenario.variants.patch import (
    PatchProblems,
    apply_merge_patch,
    canonicalize_keys,
    split_variant,
    value_at_dotted_key,
    with_nested_entries,
)
from sim.scenario.variants.renames import apply_renames
from sim.scenario.yaml.files import MAX_FILE_BYTES, read_scenario
from sim.scenario.yaml.reader import MAX_VALUES, read_tree
from sim.scenario.yaml.tree import SourceMark, YamlList, YamlMapping, copy_tree, count_values, without_keys

KEY = "include"
MAX_FILES = 50
MAX_INCLUDE_DEPTH = 8


@dataclass(frozen=True)
class Document:
    """A scenario file merged with the files that it includes: the YAML tree, the errors found, each file's text by
    relative path, and the keys written under an old name."""

    tree: YamlMapping
    problems: PatchProblems
    files: dict[str, str]
    renamed: tuple[RenamedKeyNote, ...]


@dataclass(frozen=True)
class _IncludedFile:
    """A file that is being read: its path for messages, its path relative to the scenario file, and its real path."""

    shown: str
    relative: Path
    real: str


@dataclass
class _IncludeResolver:
    folder: Path
    scenario: str
    is_foreign: bool = False
    readable: frozenset[str] = frozenset()
    problems: PatchProblems = field(default_factory=PatchProblems)
    messages: list[str] = field(default_factory=list)
    files: dict[str, str] = field(default_factory=dict)
    renamed: list[RenamedKeyNote] = field(default_factory=list)
    reads: int = 0
    characters: int = 0
    values: int = 0

    def merged_tree(self, text: str, chain: tuple[_IncludedFile, ...]) -> YamlMapping:
        """Return one file's tree merged over its includes. The file is the last entry of `chain`."""
        here = chain[-1]
        own, problems = read_tree(text, here.shown, self._folder_of(here) if len(chain) > 1 else None)
        self.problems += problems
        canonicalize_keys(own, scenario_node())
        self.renamed += apply_renames(own, here.shown)
        self.files[Path(os.path.normpath(here.relative)).as_posix()] = text
        self._check_total_size(own, text, here)
        if KEY not in own:
            return own
        seen: set[str] = set()
        parts = [
            self._read_included_file(name, mark, chain, seen) for name, mark in self._included_file_names(own, here)
        ]
        first, *others = [part for part in parts if part is not None] or [YamlMapping(own.mark)]
        for part in (*others, copy_tree(without_keys(own, KEY))):
            merge_document(first, part, self.problems)
        first.mark = own.mark
        return first

    def _folder_of(self, file: _IncludedFile) -> Path:
        return self.folder / file.relative.parent

    def _included_file_names(self, own: YamlMapping, here: _IncludedFile) -> Iterator[tuple[str, SourceMark]]:
        given = own[KEY]
        if isinstance(given, YamlList) and given:
            items: list[tuple[Any, SourceMark]] = list(zip(given, given.marks, strict=True))
        else:
            items = [(given, own.marks[KEY])]
        for name, mark in items:
            if not isinstance(name, str) or not name.strip() or not name.isprintable():
                text = f"got {show(name)}; must be the path of a scenario file, or a list of them"
                self._add_error(mark, f"{text}; write e.g. include: parts/network.yaml")
            elif self.is_foreign and not (
                self.readable and os.path.realpath(self._folder_of(here) / name) in self.readable
            ):
                self._add_error(mark, f"got {show(name)}; a scenario from an untrusted source must not include files")
            elif os.path.isabs(name):
                self._add_error(mark, f"got {show(name)}; must be a path relative to this file")
            else:
                yield str(name), mark

    def _read_included_file(
        self, name: str, mark: SourceMark, chain: tuple[_IncludedFile, ...], seen: set[str]
    ) -> YamlMapping | None:
        relative = chain[-1].relative.parent / name
        file = _IncludedFile(str(self.folder / relative), relative, os.path.realpath(self.folder / relative))
        cycle = [above.shown for above in chain if above.real == file.real]
        if cycle:
            cycle_text = " → ".join([*(above.shown for above in chain), *cycle])
            self._add_error(
                mark, f"{cycle_text} is a cycle; includes must not be recursive; remove one of these includes"
            )
        elif file.real in seen:
            self._add_error(mark, f"got {show(name)} a second time; remove one of the two")
        elif len(chain) > MAX_INCLUDE_DEPTH:
            self._add_error(mark, f"files included more than {MAX_INCLUDE_DEPTH} deep; must be flatter")
        elif self.reads >= MAX_FILES:
            self._add_error(mark, f"got more than {MAX_FILES} included files; must be fewer")
        else:
            self.reads += 1
            seen.add(file.real)
            return self._read(file, mark, chain)
        return None

    def _read(self, file: _IncludedFile, mark: SourceMark, chain: tuple[_IncludedFile, ...]) -> YamlMapping | None:
        try:
            text = read_scenario(file.shown)
        except ScenarioErrors as error:
            for message in error.messages:
                self._add_error(mark, message)
            return None
        try:
            return self.merged_tree(text, (*chain, file))
        except ScenarioErrors as error:
            self.messages += error.messages
            return None

    def _add_error(self, mark: SourceMark, text: str) -> None:
        self.messages.append(mark.message_prefix(self.scenario) + text)

    def _check_total_size(self, tree: YamlMapping, text: str, here: _IncludedFile) -> None:
        """Enforce the size limits of one file on all included files together."""
        self.characters += len(text)
        self.values += count_values(tree)
        if self.characters > MAX_FILE_BYTES or self.values > MAX_VALUES:
            limit = f"{MAX_FILE_BYTES:,} characters and {MAX_VALUES:,} values, aliases expanded"
            raise ScenarioErrors([f"{here.shown}: with this file there are more than {limit}; must be fewer"])


def read_document(
    text: str, name: str, folder: Path | None, *, is_foreign: bool = False, readable: frozenset[str] = frozenset()
) -> Document:
    """Parse a scenario's text with the files that it includes, relative to `folder`. Raises: ScenarioErrors.

    An untrusted text (`is_foreign`) may include only the files whose real paths are in `readable`.
    """
    base = folder or Path()
    relative = Path(Path(name).name)
    is_path = "\0" not in name and not is_device_name(relative)
    file = _IncludedFile(name, relative, os.path.realpath(base / relative) if is_path else name)
    includer = _IncludeResolver(base, name, is_foreign, readable)
    tree = includer.merged_tree(text, (file,))
    if includer.messages:
        raise ScenarioErrors(includer.messages)
    _set_scenario_name(tree, relative.stem)
    return Document(tree, includer.problems, includer.files, tuple(includer.renamed))


def _set_scenario_name(tree: YamlMapping, file_stem: str) -> None:
    """Default a scenario's name to that of its file. A name with spaces becomes an identifier, and also the title."""
    given, mark = tree.get("scenario", file_stem), tree.marks.get("scenario", replace(tree.mark, path=("scenario",)))
    given = given.replace("\xa0", " ") if isinstance(given, str) else ""
    name = as_identifier(given)
    if "scenario" not in tree:
        tree.put("scenario", name or "scenario", mark)
    elif name and name != given and " " in given and given.isprintable():
        tree.put("scenario", name, mark)
        if "title" not in tree:
            tree.put("title", given, mark)


def merge_document(target: YamlMapping, document: YamlMapping, problems: PatchProblems) -> None:
    """Merge a scenario file over its included files, in place. A null inside a variant is kept, since it deletes a key
    only when that variant is applied."""
    apply_merge_patch(target, copy_tree(without_keys(document, "variants")), scenario_node(), problems, rename=True)
    if "variants" not in document:
        return
    given, below = document["variants"], target.get("variants")
    if not isinstance(given, YamlMapping) or not isinstance(below, YamlMapping):
        target.put("variants", given, document.marks["variants"])
        return
    for name, patch in given.items():
        known = below.get(name)
        if isinstance(patch, YamlMapping) and isinstance(known, YamlMapping):
            below.put(name, _merged_variant(target, known, patch, problems), given.marks[name])
        elif patch is None and name in below:
            below.drop(name)
        else:
            below.put(name, patch, given.marks[name])


def _merged_variant(
    document: YamlMapping, included: YamlMapping, own: YamlMapping, problems: PatchProblems
) -> YamlMapping:
    """Return a file's variant merged over the included one of that name, however each of them spells its keys."""
    merged, others = split_variant(with_nested_entries(document, included))
    own_sections, own_others = split_variant(own)
    nested = with_nested_entries(document, own)
    for key in [key for key in others if key not in nested]:
        value = value_at_dotted_key(nested, key)
        if value is not None and not isinstance(value, YamlMapping):
            others.drop(key)  # a dotted key is applied last, and would hide the file's own value
    apply_merge_patch(merged, own_sections, scenario_node(), problems, rename=True, keep_null=True)
    apply_merge_patch(others, own_others, SchemaNode(), problems, rename=True, keep_null=True)
    for key, value in others.items():
        merged.put(key, value, others.marks[key])
    return merged
