"""Keys that had another name in older versions. Old names are read like today's, and a note tells today's; `dsim
upgrade` writes them into the file. A rename stays here for ever, since files live long."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from sim.core.errors import DsimError
from sim.scenario.notes import Renamed
from sim.scenario.reader import read_tree
from sim.scenario.tree import Map, Seq

_LINE_ENDS = re.compile(r"(\r\n|\r|\n)")
ANY = "*"
RENAMES: dict[tuple[str, ...], str] = {
    ("checks",): "invariants",
}
"""Today's name by the path of the old one. ANY stands for a name that people choose, or a place in a list; the keys
above the last one have today's names. Variants have the keys of the file."""


def with_new_names(tree: Map, file: str) -> Iterator[Renamed]:
    """Rename the keys of a file in place, with one note for a name. Where both names are, the old one stays: it is
    refused as unknown."""
    told: set[str] = set()
    for place, old, new in old_keys(tree):
        if old not in told:
            told.add(old)
            text = place.marks[old].text(file)
            yield Renamed(old, f"is called {new} now", f"dsim upgrade {file} writes it", text)
        place.rename(old, new)


def old_keys(tree: Map) -> list[tuple[Map, str, str]]:
    """Each key that has another name by now: the mapping that has it, its name, and today's."""
    found = [(place, old, new) for (*way, old), new in RENAMES.items() for place in _places(tree, way)]
    return [(place, old, new) for place, old, new in found if old in place and new not in place]


def in_new_names(path: Sequence[str]) -> list[str]:
    """A dotted key of `--set`, part by part."""
    new: list[str] = []
    for part in path:
        names = (name for (*way, old), name in RENAMES.items() if old == part and _leads_to(way, new))
        new.append(next(names, part))
    return new


def _leads_to(way: Sequence[str], path: Sequence[str]) -> bool:
    return len(way) == len(path) and all(of in (ANY, here) for of, here in zip(way, path, strict=True))


def _places(tree: Map, way: Sequence[str]) -> list[Map]:
    """The mappings at a path, in the file and in its variants."""
    variants = tree.get("variants")
    patches = variants.values() if isinstance(variants, Map) else ()
    found: list[Map | Seq] = [tree, *(patch for patch in patches if isinstance(patch, Map))]
    for part in way:
        below = (of for here in found for key, of in here.entries() if part in (ANY, key))
        found = [of for of in below if isinstance(of, Map | Seq)]
    return [place for place in found if isinstance(place, Map)]


def upgraded(text: str, file: str) -> tuple[str, list[str]]:
    """The text with today's names, and a sentence for each line. Comments and layout stay.

    Raises: DsimError where it is no scenario, or where a line has other things of that name.
    """
    tree, _ = read_tree(text, file)
    found = Counter((place.marks[old].line, old, new) for place, old, new in old_keys(tree))
    if not found:
        return text, []
    parts = _LINE_ENDS.split(text)  # each line, and then its end
    for (line, old, new), count in found.items():
        key = rf"""(?<![\w.-]){re.escape(old)}(?=["'”’]?\s*:)"""
        parts[2 * line - 2] = re.sub(key, new, parts[2 * line - 2], count=count)
    told = [f"{file}:{line}: {old} is called {new} now" for line, old, new in sorted(found)]
    list(with_new_names(tree, file))
    changed = "".join(parts)
    if read_tree(changed, file)[0] != tree:
        advice = "write it by hand, since its line has other things of that name"
        raise DsimError("\n".join(f"{sentence}; {advice}" for sentence in told))
    return changed, told
