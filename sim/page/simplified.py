"""What of a scenario is simplified: the rows of docs/modelled.md whose words stand in it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from sim.forms.spellings import is_none

NOTHING = "–"
_WORD = re.compile("[a-z_]+")
_PATTERN = re.compile("`([a-z_]+(?:: [a-z_]+)*)`")
NAMED = {"nodes", "services", "stores", "traffic", "failures", "rollouts", "endpoints", "queues", "topics", "consume"}
"""Keys of mappings whose own keys are names that people chose."""
REFERENCES = {"to", "call", "publish", "in", "nodes", "node", "instance", "service", "zone", "zones", "labels"}
TEXTS = {"scenario", "title", "description", "question", "predict", "look_at"}
"""The values of `REFERENCES` and `TEXTS` are names and prose, which say nothing about the features in use."""
Keys = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Simplification:
    feature: str
    patterns: tuple[Keys, ...]
    """The keys and kinds that it is about. `("autoscale", "kubernetes")` is `kubernetes` anywhere below `autoscale`."""
    text: str

    @property
    def words(self) -> frozenset[str]:
        """Return all keys and kinds that the patterns mention."""
        return frozenset(word for pattern in self.patterns for word in pattern)


@cache
def all_simplifications() -> tuple[Simplification, ...]:
    """An installed package has the document beside this file, a checkout in its folder of documents."""
    shipped = Path(__file__).with_name("modelled.md")
    text = (shipped if shipped.exists() else shipped.parents[2] / "docs" / shipped.name).read_text("utf-8")
    rows = (line.strip("| ").split(" | ") for line in text.splitlines() if line.startswith("| "))
    return tuple(
        Simplification(
            feature, tuple(tuple(text.split(": ")) for text in _PATTERN.findall(words)), _plain(simplification)
        )
        for feature, words, _, simplification, *_ in (row for row in rows if len(row) == 5)
        if simplification != NOTHING
    )


def simplified(documents: Iterable[Any]) -> list[Simplification]:
    """Return the simplifications of the features that these scenarios use; each is given as a plain mapping."""
    used: dict[str, set[Keys]] = {}
    for path in (path for document in documents for path in _paths(document, ())):
        used.setdefault(path[-1], set()).add(path)

    def is_used(pattern: Keys) -> bool:
        return any(set(pattern) <= set(path) for path in used.get(pattern[-1], ()))

    return [entry for entry in all_simplifications() if any(map(is_used, entry.patterns))]


def _paths(value: Any, path: Keys, *, has_names: bool = False) -> Iterator[Keys]:
    """Yield the path of each key and kind in use, such as `exponential(8ms)`, without the names that people chose."""
    if isinstance(value, Mapping):
        for key, item in value.items():
            word = str(key).partition("@")[0]
            if has_names:
                yield from _paths(item, path)
            elif word not in TEXTS and item is not None and not is_none(item):
                yield (*path, word)
                if (*path, word) == ("nodes",):
                    yield from _paths(item, (word,), has_names=True)
                elif word not in REFERENCES and not word.endswith("_nodes"):
                    names_follow = word in NAMED or (word == "calls" and "services" in path)
                    yield from _paths(item, (*path, word), has_names=names_follow)
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _paths(item, path)
    elif isinstance(value, str) and path[:1] != ("failures",) and (kind := _WORD.match(value)):
        yield (*path, kind[0])


def _plain(text: str) -> str:
    """Without the links of Markdown."""
    return re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", text).replace("`", "")
