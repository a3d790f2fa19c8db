"""Run the checks on sparse systems, and count those that fail.

python -m tests.validation.sparse.survey 0 40                  # all relations, on the systems 0 to 39
python -m tests.validation.sparse.survey 7 more_loss           # shrinks system 7 while this check fails
"""

import sys
from collections.abc import Iterable
from copy import deepcopy
from typing import NamedTuple
from zlib import crc32

import numpy as np

import sim
from tests.validation.ordinary.shrink import shrink
from tests.validation.ordinary.systems import Tree, text_of
from tests.validation.sparse.relations import RELATIONS, Check, Violations
from tests.validation.sparse.systems import loads, sparse_system

REFUSED = "refused"


class Tally(NamedTuple):
    """The number of checks that ran, and a message for each that failed."""

    ran: int
    failures: list[str]


def violations(check: Check, tree: Tree, seed: int) -> Violations:
    """Return what a check finds. Each of its changes is valid, so a refusal is a violation too."""
    try:
        return check(deepcopy(tree), np.random.default_rng([seed, crc32(check.__name__.encode())]))
    except sim.DsimError as error:
        return [f"{REFUSED}: {error}"]


def tally(relation: str, seeds: Iterable[int]) -> Tally:
    found = {
        f"{seed} {check.__name__}": violations(check, sparse_system(seed), seed)
        for seed in seeds
        for check in RELATIONS[relation]
    }
    failures = [f"{name}: {'; '.join(texts)}" for name, texts in found.items() if texts]
    return Tally(sum(texts is not None for texts in found.values()), failures)


def smallest_system(seed: int, name: str) -> Tree:
    (check,) = (check for checks in RELATIONS.values() for check in checks if check.__name__ == name)

    def kind(tree: Tree) -> str:
        is_complete = tree["run"] == sparse_system(seed)["run"] and loads(tree)
        found = violations(check, tree, seed) if is_complete else None
        return "" if not found else REFUSED if found[0].startswith(REFUSED) else "violated"

    return shrink(sparse_system(seed), kind)


def main(first: str, second: str) -> None:
    if not second.isdigit():
        smallest = smallest_system(int(first), second)
        print(text_of(smallest))
        return
    for relation in RELATIONS:
        ran, failures = tally(relation, range(int(first), int(second)))
        print(f"{relation}: {len(failures)} of {ran} checks fail", *failures, sep="\n    ", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
