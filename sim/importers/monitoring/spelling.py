"""Detect near-duplicate names. A misspelt label, or one spelt in two ways, would silently create another service."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache

from sim.core.words import service_name_stem
from sim.importers.monitoring import families
from sim.importers.monitoring.counting import SeriesIncrease

MIN_LENGTH = 5
"""Minimum name length for typo detection. Shorter names that differ in one character are different: `cart`, `card`."""
MAX_KEY_LENGTH = 100
_ENDS = (*families.ENDS, "destination_app")


def are_alike(one: str, other: str) -> bool:
    """Return whether two names differ only in case, punctuation, `service`, or one typo.

    Numbered names such as `web-1` and `web-2`, or `shard-a` and `shard-b`, are not alike.
    """
    if service_name_stem(one) == service_name_stem(other):
        return True
    is_numbered = any(re.search(r"[-_].$", name) for name in (one, other))
    return not is_numbered and (
        _within_one_typo(service_name_stem(one), service_name_stem(other))
        or _within_one_typo(_normalize_name(one), _normalize_name(other))
    )


class SimilarNames:
    """A collection of names in which those that are alike to another are found without comparing all pairs."""

    def __init__(self, names: Iterable[str]) -> None:
        self._by_key: dict[str, list[tuple[int, str]]] = defaultdict(list)
        self._count = 0
        for name in names:
            self.add(name)

    def add(self, name: str) -> None:
        self._count += 1
        for key in _typo_keys(name):
            self._by_key[key].append((self._count, name))

    def alike(self, name: str) -> Iterator[str]:
        """Yield the names that are alike to `name`, in the order in which they were added."""
        candidates = {entry for key in _typo_keys(name) for entry in self._by_key.get(key, ())}
        return (other for _, other in sorted(candidates) if are_alike(name, other))


def _typo_keys(name: str) -> set[str]:
    """Return a name's normal forms, whole and without each character. Names within one typo share one of them."""
    forms = service_name_stem(name)[:MAX_KEY_LENGTH], _normalize_name(name)[:MAX_KEY_LENGTH]
    return {form[:at] + form[at + 1 :] for form in forms for at in range(len(form) + 1)}


def _within_one_typo(one: str, other: str) -> bool:
    """Return whether two names differ by at most one missing, wrong or transposed character."""
    short, long = sorted((one, other), key=len)
    if short == long or len(long) - len(short) > 1:
        return short == long
    at = next((at for at, pair in enumerate(zip(short, long, strict=False)) if pair[0] != pair[1]), len(short))
    if any(map(str.isdigit, short[at : at + 1] + long[at])):
        return False
    if len(short) < len(long):
        return len(long) >= MIN_LENGTH and short[at:] == long[at + 1 :]
    is_swapped = short[at : at + 2] == long[at : at + 2][::-1] and short[at + 2 :] == long[at + 2 :]
    return is_swapped or (len(long) >= MIN_LENGTH and at < len(long) - 1 and short[at + 1 :] == long[at + 1 :])


@lru_cache(maxsize=1 << 12)
def intended_label(name: str) -> str:
    """Return the known service label that an unknown label resembles, or ""."""
    if name in families.READ:
        return ""
    return next(
        (
            label
            for label in (*families.SERVICE, *_ENDS)
            if _within_one_typo(_normalize_name(name), _normalize_name(label))
        ),
        "",
    )


def _normalize_name(name: str) -> str:
    return re.sub(r"[\W_]", "", name.lower())


def merge_services(
    rows: Sequence[SeriesIncrease], same: Mapping[str, str]
) -> tuple[Sequence[SeriesIncrease], set[str]]:
    """Rename the services that `same` maps to one name, so that their requests are summed.

    Return the new rows, and the names that were merged away.
    """
    if not same:
        return rows, set()
    names = [_service_labels(row) for row in rows]
    every = {name for labels in names for name in labels.values()}
    gone = {name for name in every & same.keys() if any(same.get(to, to) == same[name] for to in every - {name})}
    changes = ({key: same[name] for key, name in labels.items() if name in gone} for labels in names)
    return [replace(row, labels=row.labels | new) if new else row for row, new in zip(rows, changes, strict=True)], gone


def _service_labels(row: SeriesIncrease) -> dict[str, str]:
    """Return the service names in a row, keyed by the label that would rename each."""
    if row.metric.kind in ("istio", "tempo"):
        return {key: row.labels[key] for key in _ENDS if key in row.labels}
    key = families.CLUSTER if families.CLUSTER in row.labels else "service_name"
    return {key: families.service_of(row.labels)}
