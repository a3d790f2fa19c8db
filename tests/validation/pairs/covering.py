"""A covering array of strength 2: few systems, among which every allowed pair of features occurs.

The rows are recorded in `rows.txt`, so that a new feature adds rows and changes none. Pairs that no recorded row covers
get further rows by themselves. `python -m tests.validation.pairs.refusals` records those too.
"""

from collections.abc import Collection, Iterable, Iterator
from functools import cache
from itertools import combinations

import numpy as np

from tests.validation.pairs.features import FEATURES, FOLDER, Row, completed, dimension_of, format_row, parse_row

FILE = FOLDER / "rows.txt"


@cache
def recorded_rows() -> list[Row]:
    """Return the recorded rows, except those with a feature that no longer exists, or that now needs another."""
    rows, known = map(parse_row, FILE.read_text("utf-8").splitlines()), set(FEATURES)
    return [row for row in rows if row <= known and completed(row) == row]


def record_rows(rows: Iterable[Row]) -> None:
    FILE.write_text("".join(f"{format_row(row)}\n" for row in rows), "utf-8")


def all_pairs() -> Iterator[Row]:
    return (Row(pair) for pair in combinations(FEATURES, 2) if dimension_of(pair[0]) != dimension_of(pair[1]))


def is_allowed(features: Collection[str], refused: Collection[Row]) -> bool:
    return not any(map(completed(features).issuperset, refused))


def covering_rows(refused: Collection[Row]) -> Iterator[Row]:
    """Yield the recorded rows that are allowed, and then further ones greedily.

    Each of those starts with an uncovered pair, and takes more features while they cover new pairs.
    """
    index = {feature: number for number, feature in enumerate(FEATURES)}
    dimensions = np.array([dimension_of(feature) for feature in FEATURES])
    apart = dimensions[:, None] != dimensions
    uncovered, random = apart.copy(), np.random.default_rng(1)
    for row in recorded_rows():
        if is_allowed(row, refused):
            yield row
        if is_allowed(row, refused):  # the caller may just have found that it is refused
            chosen = [index[feature] for feature in row]
            uncovered[np.ix_(chosen, chosen)] = False
    while uncovered.any():
        first = int(uncovered.sum(axis=0).argmax())
        chosen = [first, int(random.choice(np.flatnonzero(uncovered[first])))]
        if is_allowed([FEATURES[number] for number in chosen], refused):
            untried, tie_break = np.ones(len(FEATURES), bool), random.random(len(FEATURES))
            while (gains := uncovered[chosen].sum(axis=0) * (untried & apart[chosen].all(axis=0))).any():
                best = int((gains + tie_break).argmax())
                untried[best] = False
                if is_allowed([FEATURES[number] for number in (*chosen, best)], refused):
                    chosen.append(best)
            row = completed(FEATURES[number] for number in chosen)
            chosen = [index[feature] for feature in row]
            yield row
            if not is_allowed(row, refused):  # the caller has just found that it is refused
                continue
        uncovered[np.ix_(chosen, chosen)] = False
