"""Name the keys that are lost when a dotted key replaces a mapping."""

from collections.abc import Iterator, Mapping

from sim.core.words import listed, truncate_names
from sim.scenario.findings import path_without_variant_prefix
from sim.scenario.notes import Caveat
from sim.scenario.yaml.tree import SourceMark, path_text

DroppedKeys = dict[SourceMark, tuple[str, ...]]
"""For each change that replaces a mapping, the keys that merging would have kept."""


def missing_keys(merged: object, replaced: object) -> Iterator[str]:
    """Yield the dotted keys that only the first of two values has."""
    if isinstance(merged, Mapping) and isinstance(replaced, Mapping):
        for key, value in merged.items():
            if key in replaced:
                yield from (f"{key}.{below}" for below in missing_keys(value, replaced[key]))
            else:
                yield key


def dropped_key_notes(by_variant: Mapping[str, DroppedKeys], file: str) -> Iterator[Caveat]:
    """Yield one warning for each change and set of keys that it drops."""
    affected: dict[tuple[SourceMark, tuple[str, ...]], list[str]] = {}
    for variant, dropped in by_variant.items():
        for change in dropped.items():
            affected.setdefault(change, []).append(variant)
    for (mark, keys), variants in affected.items():
        key = path_text(path_without_variant_prefix(mark))
        text = f"{key} replaces the whole mapping, which drops {listed(truncate_names(keys))}"
        advice = "To keep the rest, give each value its own dotted key"
        is_everywhere = bool(mark.origin) and len(variants) == len(by_variant)
        yield Caveat(text, "", advice, mark.message_prefix(file), () if is_everywhere else tuple(variants))
