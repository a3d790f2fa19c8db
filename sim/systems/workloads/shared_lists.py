"""Store many long, similar lists in little memory, as trees whose equal nodes exist once (hash consing)."""

from collections.abc import Callable, Hashable, Sequence
from functools import partial
from itertools import chain
from typing import Any

FAN_OUT = 32


class SharedLists:
    """A list that differs from an earlier one in one place adds about one node for each level of its tree."""

    def __init__(self) -> None:
        self._nodes: list[tuple[Any, ...]] = []
        self._numbers: dict[tuple[Any, ...], int] = {}

    def add(self, values: Sequence[Hashable]) -> Callable[[], list[Any]]:
        """Store a list, and return a function that rebuilds it."""
        level, height = tuple(values), 0
        while len(level) > FAN_OUT:
            level = tuple([self._number(level[at : at + FAN_OUT]) for at in range(0, len(level), FAN_OUT)])
            height += 1
        return partial(self._rebuild, level, height)

    def _number(self, node: tuple[Any, ...]) -> int:
        number = self._numbers.setdefault(node, len(self._nodes))
        if number == len(self._nodes):
            self._nodes.append(node)
        return number

    def _rebuild(self, root: tuple[Any, ...], height: int) -> list[Any]:
        level = list(root)
        for _ in range(height):  # `int`, because an inner node may be shared with a leaf of equal floats
            level = list(chain.from_iterable(self._nodes[int(number)] for number in level))
        return level
