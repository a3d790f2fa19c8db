"""Shrink a failing system to the few lines that reproduce the problem.

Usage: `python -m tests.validation.ordinary.shrink SEED`
"""

import copy
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from sim.core.errors import DsimError
from tests.validation.ordinary.systems import Tree, system, text_of
from tests.validation.ordinary.truths import troubles

SECONDS = 60.0
KEPT = "scenario", "run", "services", "traffic"


def kind_of(tree: Tree) -> str:
    """What is wrong with a system, in few words: the first trouble, or the class of what is raised; empty: nothing."""
    try:
        found = troubles(tree)
    except DsimError:
        return ""
    except Exception as error:
        return type(error).__name__
    return found[0].partition(":")[0].partition(" ")[0] if found else ""


def shrink(tree: Tree, kind: Callable[[Tree], str] = kind_of, seconds: float = SECONDS) -> Tree:
    """Leave out parts for as long as the same is wrong."""
    wrong, end_s = kind(tree), time.perf_counter() + seconds
    is_smaller = bool(wrong)
    while is_smaller:
        is_smaller = False
        for path in sorted(_paths(tree), key=len):
            smaller = _without(tree, path)
            if time.perf_counter() > end_s:
                return tree
            if smaller is not None and kind(smaller) == wrong:
                tree, is_smaller = smaller, True
                break
    return tree


def _paths(tree: Any, above: tuple[Any, ...] = ()) -> Iterator[tuple[Any, ...]]:
    """Of everything that may be left out."""
    for key in list(tree) if isinstance(tree, dict) else range(len(tree)) if isinstance(tree, list) else ():
        if above or key not in KEPT:
            yield (*above, key)
        yield from _paths(tree[key], (*above, key))


def _without(tree: Tree, path: tuple[Any, ...]) -> Tree | None:
    """A copy without one part."""
    found = copy.deepcopy(tree)
    holder: Any = found
    for key in path[:-1]:
        holder = holder[key]
    if len(holder) == 1 and len(path) > 2:
        return None
    del holder[path[-1]]
    return found


if __name__ == "__main__":
    print(text_of(shrink(system(int(sys.argv[1])), seconds=600.0)))
