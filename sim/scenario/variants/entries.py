"""Recognize the dotted keys that name a whole entry, such as `nodes.app`, and give them their nested spelling.

In a variant, such a key merges a mapping into the entry. Any other dotted key names a fault or a single setting, and
replaces it.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace

from sim.scenario.variants.kinds import scenario_node
from sim.scenario.variants.renames import ANY, rename_path
from sim.scenario.yaml.tree import SourceMark, YamlMapping, copy_tree

KeyPath = tuple[str, ...]
ENTRIES: tuple[KeyPath, ...] = (
    ("nodes", ANY),
    ("services", ANY),
    ("traffic", ANY),
    ("registry", ANY),
    ("stores", ANY),
    ("stores", ANY, ANY),
    ("services", ANY, "calls", ANY),
    ("profiles", ANY, "service", "calls", ANY),
    ("rollouts", ANY, "change", "calls", ANY),
)


def first_key_part(names: Collection[str], key: str) -> tuple[str, str]:
    """Split the first part off a dotted key: the longest of the `names`, or else everything up to the next dot."""
    matching = [name for name in names if key == name or key.startswith(name + ".")]
    part = max(matching, key=len) if matching else key.partition(".")[0]
    return part, key[len(part) + 1 :]


def path_in(document: Mapping[str, object], key: str) -> KeyPath:
    """Return the canonical path of a dotted key. A name of the document that contains dots is one part of it."""
    node, rest, path = scenario_node(), ".".join(rename_path(key.split("."))), list[str]()
    here = document
    while rest:
        written, rest = first_key_part(here, rest)
        path.append(node.canonical_key(written))
        spellings = (name for name in (written, *here) if name in here and node.canonical_key(name) == path[-1])
        below = here.get(next(spellings, written))
        node, here = node.child_node(path[-1]), below if isinstance(below, Mapping) else {}
    return tuple(path)


def merged_entry_path(document: Mapping[str, object], key: str, value: object) -> KeyPath | None:
    """Return the path of the entry into which a variant's dotted key merges its value, or None if it replaces."""
    if not isinstance(value, Mapping) or "." not in key or not all(key.split(".")):
        return None
    path = path_in(document, key)
    patterns = (pattern for pattern in ENTRIES if len(pattern) == len(path))
    is_entry = any(all(one in (ANY, part) for one, part in zip(pattern, path, strict=True)) for pattern in patterns)
    return path if is_entry else None


def nested_patch(path: KeyPath, value: object, mark: SourceMark) -> YamlMapping:
    """Return the patch that has a copy of `value` at `path`. `mark` is the position of the dotted key."""
    patch = YamlMapping(replace(mark, path=mark.path[:-1]))
    own = replace(mark, path=(*patch.mark.path, path[0]))
    below = nested_patch(path[1:], value, replace(own, path=(*own.path, path[1]))) if len(path) > 1 else value
    patch.put(path[0], copy_tree(below, own.path), own)
    return patch


def replaced_names(patch: Mapping[str, object]) -> list[object]:
    """Return what a variant lists under `replace`."""
    given = patch.get("replace", [])
    return list(given) if isinstance(given, list) else [given]


def is_replaced(document: Mapping[str, object], patch: Mapping[str, object], path: KeyPath) -> bool:
    """Return whether a variant's `replace` names a mapping above `path`, so that the file's value there is ignored."""
    replaced = (path_in(document, name) for name in replaced_names(patch) if isinstance(name, str))
    return any(above and path[: len(above)] == above for above in replaced)
