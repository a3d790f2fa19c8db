"""Names that may be one name: a label that is misspelt, or spelt in two ways, would silently make another service."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import lru_cache

from sim.core.words import bare
from sim.importers.monitoring import families
from sim.importers.monitoring.counting import SeriesIncrease

SHORTEST = 5
"""Letters. Shorter names that differ in one are different words: `cart` and `card`."""
_ENDS = (*families.ENDS, "destination_app")


def are_alike(one: str, other: str) -> bool:
    """But for case, punctuation and `service`, or for one slip of the finger. `web-1` and `web-2` are not, nor are
    `shard-a` and `shard-b`."""
    if bare(one) == bare(other):
        return True
    is_numbered = any(re.search(r"[-_].$", of) for of in (one, other))
    return not is_numbered and (_one_slip(bare(one), bare(other)) or _one_slip(_letters(one), _letters(other)))


def _one_slip(one: str, other: str) -> bool:
    """At most: a letter is missing or wrong, or two have changed places."""
    short, long = sorted((one, other), key=len)
    if short == long or len(long) - len(short) > 1:
        return short == long
    at = next((at for at, pair in enumerate(zip(short, long, strict=False)) if pair[0] != pair[1]), len(short))
    if any(map(str.isdigit, short[at : at + 1] + long[at])):
        return False
    if len(short) < len(long):
        return len(long) >= SHORTEST and short[at:] == long[at + 1 :]
    is_swapped = short[at : at + 2] == long[at : at + 2][::-1] and short[at + 2 :] == long[at + 2 :]
    return is_swapped or (len(long) >= SHORTEST and at < len(long) - 1 and short[at + 1 :] == long[at + 1 :])


@lru_cache(maxsize=1 << 12)
def meant_label(name: str) -> str:
    """The label of a service that a label which dsim does not know is like; else empty."""
    if name in families.READ:
        return ""
    return next((of for of in (*families.SERVICE, *_ENDS) if _one_slip(_letters(name), _letters(of))), "")


def _letters(name: str) -> str:
    return re.sub(r"[\W_]", "", name.lower())


def as_one(rows: Sequence[SeriesIncrease], same: Mapping[str, str]) -> tuple[Sequence[SeriesIncrease], set[str]]:
    """Where `same` gives several services of these metrics one name, they get it here, so that their requests are added
    up. With the names that are gone."""
    if not same:
        return rows, set()
    names = [_names(of) for of in rows]
    every = {name for of in names for name in of.values()}
    gone = {of for of in every & same.keys() if any(same.get(to, to) == same[of] for to in every - {of})}
    changes = ({key: same[name] for key, name in of.items() if name in gone} for of in names)
    return [replace(of, labels=of.labels | new) if new else of for of, new in zip(rows, changes, strict=True)], gone


def _names(row: SeriesIncrease) -> dict[str, str]:
    """Of services, by the labels that would change them."""
    if row.metric.kind in ("istio", "tempo"):
        return {key: row.labels[key] for key in _ENDS if key in row.labels}
    key = families.CLUSTER if families.CLUSTER in row.labels else "service_name"
    return {key: families.service_of(row.labels)}
