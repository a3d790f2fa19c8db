"""Find the simplifications that apply to a scenario: the entries of `modelled.toml` whose keys it uses."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from sim.model.forms.spellings import means_disabled
from sim.systems import stores

_WORD = re.compile("[a-z_]+")
NAMED = {"nodes", "services", "stores", "traffic", "failures", "rollouts", "endpoints", "queues", "topics", "consume"}
"""Keys of mappings whose own keys are user-chosen names."""
REFERENCES = {"to", "call", "publish", "in", "nodes", "node", "instance", "service", "zone", "zones", "labels"}
REFERENCES |= {"scatter", "broadcast"}
TEXTS = {"scenario", "title", "description", "question", "predict", "look_at"}
"""The keys in `REFERENCES` and `TEXTS` hold names and prose, so their values are ignored when detecting which features
a scenario uses."""
Keys = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Feature:
    """An entry of `modelled.toml`, whose header describes the fields."""

    name: str
    keys: Sequence[str]
    state: str
    simplification: str = ""
    evidence: str = ""


@dataclass(frozen=True, slots=True)
class Simplification:
    feature: str
    patterns: tuple[Keys, ...]
    """The scenario keys and component kinds to which this simplification applies. For example, `("autoscale",
    "kubernetes")` matches `kubernetes` anywhere below `autoscale`."""
    text: str

    @property
    def words(self) -> frozenset[str]:
        """Return all keys and kinds that the patterns mention."""
        return frozenset(word for pattern in self.patterns for word in pattern)


@cache
def features_by_subject() -> dict[str, tuple[Feature, ...]]:
    """Return all entries of `modelled.toml` in the order of the file, followed by those of the stores' own files."""
    own_files = sorted(file for folder in stores.__path__ for file in Path(folder).glob("*/modelled.toml"))
    features: dict[str, tuple[Feature, ...]] = {}
    for file in (Path(__file__).with_name("modelled.toml"), *own_files):
        for subject, entries in tomllib.loads(file.read_text("utf-8")).items():
            features[subject] = (*features.get(subject, ()), *(Feature(**entry) for entry in entries))
    return features


@cache
def all_simplifications() -> tuple[Simplification, ...]:
    """Return the simplification of each feature that has one, as plain text."""
    return tuple(
        Simplification(
            entry.name, tuple(tuple(key.split(": ")) for key in entry.keys), _strip_markdown(entry.simplification)
        )
        for entries in features_by_subject().values()
        for entry in entries
        if entry.simplification
    )


def simplifications_used(documents: Iterable[Any]) -> list[Simplification]:
    """Return the simplifications of the features that these scenarios use; each is given as a plain mapping."""
    used: dict[str, set[Keys]] = {}
    for path in (path for document in documents for path in _used_key_paths(document, ())):
        used.setdefault(path[-1], set()).add(path)

    def is_used(pattern: Keys) -> bool:
        return any(set(pattern) <= set(path) for path in used.get(pattern[-1], ()))

    return [entry for entry in all_simplifications() if any(map(is_used, entry.patterns))]


def _used_key_paths(value: Any, path: Keys, *, has_names: bool = False) -> Iterator[Keys]:
    """Yield the path of each key and each component kind, such as `exponential(8ms)`, that a scenario uses. User-chosen
    names are left out of the paths."""
    if isinstance(value, Mapping):
        for key, item in value.items():
            word = str(key).partition("@")[0]
            if has_names:
                yield from _used_key_paths(item, path)
            elif word not in TEXTS and item is not None and not means_disabled(item):
                yield (*path, word)
                if (*path, word) == ("nodes",):
                    yield from _used_key_paths(item, (word,), has_names=True)
                elif word not in REFERENCES and not word.endswith("_nodes"):
                    names_follow = word in NAMED or (word == "calls" and "services" in path)
                    yield from _used_key_paths(item, (*path, word), has_names=names_follow)
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _used_key_paths(item, path)
    elif isinstance(value, str) and path[:1] != ("failures",) and (kind := _WORD.match(value)):
        yield (*path, kind[0])


def _strip_markdown(text: str) -> str:
    """Remove Markdown links and code marks."""
    return re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", text).replace("`", "")
