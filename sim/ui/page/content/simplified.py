"""Find the simplifications that apply to a scenario: the entries of `modelled.toml` whose keys it uses."""

import re
import tomllib
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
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
REFERENCES |= {"scatter", "broadcast", "store"}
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
    unless: Sequence[str] = ()
    needs: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class Simplification:
    feature: str
    patterns: tuple[Keys, ...]
    """The scenario keys and component kinds to which this simplification applies. For example, `("autoscale",
    "kubernetes")` matches `kubernetes` anywhere below `autoscale`, and `("consume.window",)` only a `window` directly
    below `consume`."""
    text: str
    exceptions: tuple[Keys, ...] = ()
    """Patterns for the keys that have the same name, but belong to another feature."""
    requirements: tuple[Keys, ...] = ()
    """Patterns of which a scenario must also use one, if there are any."""

    @property
    def words(self) -> frozenset[str]:
        """Return all keys and kinds that the patterns mention."""
        return frozenset(word for pattern in self.patterns for key in pattern for word in key.split("."))

    def applies_to(self, path: Keys) -> bool:
        """Return whether the key or kind at the end of a path selects this feature."""
        return _matches(self.patterns, path) and not _matches(self.exceptions, path)

    def is_used(self, paths: Collection[Keys]) -> bool:
        """Return whether a scenario that has these keys and kinds uses this feature."""
        is_possible = not self.requirements or any(_matches(self.requirements, path) for path in paths)
        return is_possible and any(map(self.applies_to, paths))


def _matches(patterns: tuple[Keys, ...], path: Keys) -> bool:
    return bool(_expression(patterns).search("." + ".".join(path)))


@cache
def _expression(patterns: tuple[Keys, ...]) -> re.Pattern[str]:
    """Return a regular expression for the dotted paths that end in one of the patterns."""
    alternatives = (r"(\..+)?".join(re.escape(f".{part}") for part in pattern) + "$" for pattern in patterns)
    return re.compile("|".join(alternatives) or "(?!)")


def _patterns(keys: Iterable[str]) -> tuple[Keys, ...]:
    return tuple(tuple(key.split(": ")) for key in keys)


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
            entry.name,
            _patterns(entry.keys),
            _strip_markdown(entry.simplification),
            _patterns(entry.unless),
            _patterns(entry.needs),
        )
        for entries in features_by_subject().values()
        for entry in entries
        if entry.simplification
    )


def simplifications_used(documents: Iterable[Any]) -> list[Simplification]:
    """Return the simplifications of the features that these scenarios use; each is given as a plain mapping."""
    paths = {path for document in documents for path in _used_key_paths(document, ())}
    return [entry for entry in all_simplifications() if entry.is_used(paths)]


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
