"""Support scenario keys that had another name in older versions.

Old names are read like the current ones, with a note; `dsim upgrade` rewrites the file. Entries are never removed,
since files live long.
"""

__lazy_modules__ = ["sim.scenario.yaml.layout"]

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice

from sim.core.errors import DsimError
from sim.core.shell import quote_argument
from sim.scenario.notes import RenamedKeyNote
from sim.scenario.yaml.layout import with_replacements
from sim.scenario.yaml.reader import read_tree
from sim.scenario.yaml.tree import YamlList, YamlMapping

_LINE_ENDS = re.compile(r"(\r\n|\r|\n)")
ANY = "*"
RENAMES: dict[tuple[str, ...], str] = {
    ("checks",): "invariants",
}
"""The current name of each key, by the path of the old one.

ANY matches a user-chosen name or a list index. All but the last key of a path are current names. Paths also apply
inside variants.
"""


def apply_renames(tree: YamlMapping, file: str) -> Iterator[RenamedKeyNote]:
    """Rename a file's old keys in place, yielding one note per name. If both names are present, the old one stays
    invalid."""
    reported: set[str] = set()
    for mapping, old, new in old_keys(tree):
        if old not in reported:
            reported.add(old)
            text = mapping.marks[old].message_prefix(file)
            yield RenamedKeyNote(old, f"is called {new} now", f"dsim upgrade {quote_argument(file)} writes it", text)
        mapping.rename(old, new)


def old_keys(tree: YamlMapping) -> list[tuple[YamlMapping, str, str]]:
    """Return each key with an old name as (its mapping, the old name, the current name)."""
    found = [(mapping, old, new) for (*pattern, old), new in RENAMES.items() for mapping in _mappings_at(tree, pattern)]
    return [(mapping, old, new) for mapping, old, new in found if old in mapping and new not in mapping]


def rename_path(path: Sequence[str]) -> list[str]:
    """Return the parts of a `--set` key with old names replaced by the current ones."""
    new: list[str] = []
    for part in path:
        names = (name for (*pattern, old), name in RENAMES.items() if old == part and _path_matches(pattern, new))
        new.append(next(names, part))
    return new


def _path_matches(pattern: Sequence[str], path: Sequence[str]) -> bool:
    return len(pattern) == len(path) and all(
        expected in (ANY, here) for expected, here in zip(pattern, path, strict=True)
    )


def _mappings_at(tree: YamlMapping, pattern: Sequence[str]) -> list[YamlMapping]:
    """Return the mappings that match a path pattern, in the file and in its variants."""
    variants = tree.get("variants")
    patches = variants.values() if isinstance(variants, YamlMapping) else ()
    found: list[YamlMapping | YamlList] = [tree, *(patch for patch in patches if isinstance(patch, YamlMapping))]
    for part in pattern:
        below = (value for here in found for key, value in here.entries() if part in (ANY, key))
        found = [value for value in below if isinstance(value, YamlMapping | YamlList)]
    return [mapping for mapping in found if isinstance(mapping, YamlMapping)]


def upgrade_key_names(text: str, file: str) -> tuple[str, list[str]]:
    """Return the text with current key names, and a message for each changed line. Comments and layout are kept.

    Raises: DsimError if it is not a scenario, or if a line has other uses of an old name.
    """
    tree, _ = read_tree(text, file)
    found = Counter((mapping.marks[old].line, old, new) for mapping, old, new in old_keys(tree))
    if not found:
        return text, []
    starts = [0, *(match.end() for match in _LINE_ENDS.finditer(text)), len(text)]
    replacements = []
    for (line, old, new), count in found.items():
        key = re.compile(rf"""(?<![\w.-]){re.escape(old)}(?=["'”’]?\s*:)""")  # pasted text may not be valid YAML
        matches = islice(key.finditer(text, starts[line - 1], starts[line]), count)
        replacements += [(*match.span(), new) for match in matches]
    messages = [f"{file}:{line}: {old} is called {new} now" for line, old, new in sorted(found)]
    list(apply_renames(tree, file))
    changed = with_replacements(text, replacements)
    if read_tree(changed, file)[0] != tree:
        advice = "write it by hand, since the name has other uses on that line"
        raise DsimError("\n".join(f"{sentence}; {advice}" for sentence in messages))
    return changed, messages
