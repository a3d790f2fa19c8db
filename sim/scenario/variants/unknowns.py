"""The section `unknowns:`: keys whose true value is not known, each with a pessimistic and an optimistic value.

The file's own value of such a key is the most plausible one. Loading checks only the shape of the section, because a
fitted file may have hundreds of entries; the values are checked when a corner is resolved
(`sim.scenario.resolution.corners`).
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from sim.core.overrides import MERGE
from sim.model.forms import MistakeError, show, unknown
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.sections.services import EVERY_CALLEE
from sim.scenario.variants.entries import replaced_names
from sim.scenario.variants.kinds import scenario_node
from sim.scenario.variants.patch import NAMED_SECTIONS, UNREACHABLE, with_nested_entries
from sim.scenario.variants.renames import rename_path
from sim.scenario.yaml.reader import Problem
from sim.scenario.yaml.tree import SourceMark, YamlMapping, section_entry_names

KEY = "unknowns"
Corner = Literal["pessimistic", "optimistic"]
CORNERS: tuple[Corner, ...] = ("pessimistic", "optimistic")
PHRASES = ("about", "narrow")
ENTRY_EXAMPLE = "{pessimistic: 1, optimistic: 8}"
NOT_VARIED = frozenset({*UNREACHABLE, KEY, "design", "origins", "recorded", "run", "scenario"})
"""Top-level scenario sections whose keys cannot be listed under `unknowns:`, because they do not describe the simulated
system."""
KeyPath = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Unknown:
    """A key whose true value is not known."""

    key: str
    """The dotted key, as `--set` takes it."""
    pessimistic: str | None = None
    """The pessimistic value in `--set` syntax; None means the file's own value."""
    optimistic: str | None = None
    about: str = ""
    """A noun phrase for what is not known: "whether web is CPU-bound"."""
    narrow: str = ""
    """A noun phrase for the data that would decide it: "its CPU metric or one load test"."""
    entry: YamlMapping | None = field(default=None, repr=False, compare=False)
    """This uncertain value's YAML entry under `unknowns:`, with the line numbers of its values."""

    @property
    def subject(self) -> str:
        """Return the phrase that names this uncertain value in the output."""
        return self.about or self.key

    def value(self, corner: Corner) -> str | None:
        """Return the pessimistic or optimistic value of this key, as selected by `corner`, or None if the file's own
        value applies in that case."""
        return self.pessimistic if corner == "pessimistic" else self.optimistic


def read_unknowns(tree: YamlMapping, documents: Sequence[YamlMapping]) -> tuple[tuple[Unknown, ...], list[Problem]]:
    """Return the uncertain values declared under `unknowns:`, and their errors. Each key must refer to an entry that
    exists in one of the variants' `documents`."""
    section = tree.get(KEY)
    if section is None:
        return (), []
    if not isinstance(section, YamlMapping):
        example = f"write e.g. {KEY}: {{services.db.cores: {ENTRY_EXAMPLE}}}"
        return (), [(tree.marks[KEY], f"got {show(section)}; must be a mapping of keys to their values; {example}")]
    names = {
        name: {e for document in documents for e in section_entry_names(document, name) or ()}
        for name in NAMED_SECTIONS
    }
    unknowns, problems = [], []
    for key, entry in section.items():
        try:
            _check_key(key, names)
            unknowns.append(read_entry(key, entry))
        except MistakeError as error:
            problems.append((section.marks[key], error.text))
    return tuple(unknowns), problems


def _check_key(key: str, names: Mapping[str, set[str]]) -> None:
    section, _, rest = key.partition(".")
    if not all(key.split(".")) or "=" in key or section in NOT_VARIED:
        raise MistakeError(f"got {show(key)}; must be a key of the system as --set takes it, such as services.db.cores")
    if rest and section in names:
        parts = rest.split(".")
        if not any(".".join(parts[:length]) in names[section] for length in range(1, len(parts) + 1)):
            raise MistakeError(unknown(f"entry of {section}", parts[0], sorted(names[section])))


def read_entry(key: str, entry: Any) -> Unknown:
    if isinstance(entry, YamlMapping):
        for name, value in entry.items():
            if name not in (*CORNERS, *PHRASES):
                raise MistakeError(unknown("key", name, (*CORNERS, *PHRASES)))
            if name in PHRASES and not (isinstance(value, str) and value.isprintable()):
                raise MistakeError(f"got {show(value)} for {name}; must be a phrase on one line")
    if not isinstance(entry, YamlMapping) or not any(corner in entry for corner in CORNERS):
        raise MistakeError(f"got {show(entry)}; must have pessimistic, optimistic or both; write e.g. {ENTRY_EXAMPLE}")
    pessimistic, optimistic = (to_inline_yaml(entry[corner]) if corner in entry else None for corner in CORNERS)
    return Unknown(key, pessimistic, optimistic, str(entry.get("about", "")), str(entry.get("narrow", "")), entry)


def unknowns_still_varying(
    unknowns: Sequence[Unknown], patch: YamlMapping, overridden: Iterable[str], document: YamlMapping
) -> tuple[Unknown, ...]:
    """Return the unknowns that still vary in a variant.

    An unknown is pinned if the variant's `patch` or an override sets its key, or a key above or below it. It is ignored
    if it is about something that the variant's `document` does not have.
    """
    if not unknowns:
        return ()
    keys = [*_leaf_keys(with_nested_entries(document, patch)), *overridden, *map(str, replaced_names(patch))]
    pinned = {key_path(key) for key in keys}
    above = {path[:length] for path in pinned for length in range(1, len(path))}

    def varies(path: KeyPath) -> bool:
        is_set = path in above or any(path[:length] in pinned for length in range(1, len(path) + 1))
        return not is_set and _document_has_subject(path, document)

    return tuple(entry for entry in unknowns if varies(key_path(entry.key)))


def overridden_keys(changes: Iterable[tuple[str, object, SourceMark]]) -> Iterator[str]:
    """Yield the dotted keys that parsed overrides set. A merged mapping sets only the keys that it has."""
    for key, value, mark in changes:
        if mark.operator == MERGE and isinstance(value, YamlMapping):
            yield from _leaf_keys(value, f"{key}.")
        else:
            yield key


def key_path(key: str) -> KeyPath:
    """Split a dotted key, with aliases such as `replicas` replaced by the canonical names."""
    node, parts = scenario_node(), []
    for part in rename_path(key.split(".")):
        parts.append(node.canonical_key(str(part)))
        node = node.child_node(parts[-1])
    return tuple(parts)


def _leaf_keys(patch: YamlMapping, prefix: str = "") -> Iterator[str]:
    """Yield the dotted keys that a merge patch sets or deletes."""
    for key, value in patch.items():
        if isinstance(value, YamlMapping) and (prefix or "." not in key):  # a dotted key replaces its whole value
            yield from _leaf_keys(value, f"{prefix}{key}.")
        else:
            yield prefix + key


def _document_has_subject(path: KeyPath, document: YamlMapping) -> bool:
    """Return whether the document has the service, node group or traffic class, and the callee, that a key names."""

    def has(section: str, name: str) -> bool:
        return isinstance(document.get(section), YamlMapping) and name in document[section]

    if len(path) > 2 and path[0] in ("services", "nodes", "traffic") and not has(path[0], path[1]):
        return False
    if len(path) > 3 and (path[0], path[2]) == ("services", "calls") and path[3] != EVERY_CALLEE:
        return has("services", path[3]) or has("stores", path[3])
    return True
