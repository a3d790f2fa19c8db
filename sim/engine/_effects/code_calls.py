"""Number the calls that Python code makes, for the items of a request (`sim.model.steps._effects.items`)."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable


class CallNumbers:
    """The item numbers of one handler's calls.

    Code does not say whether a call is a retry. We assume so if an earlier call along the same edge had the same
    arguments, or if one has failed that nothing has repeated yet. Any other call is a new item.
    """

    def __init__(self) -> None:
        self._highest: Counter[int] = Counter()
        self._failed: defaultdict[int, set[int]] = defaultdict(set)
        self._by_arguments: dict[tuple[int, Hashable], int] = {}

    def begin(self, edge: int, arguments: Hashable = None) -> int:
        """Return the number of a call that starts now. `arguments` is None if it has none."""
        number = self._by_arguments.get((edge, arguments))
        if number is None:
            number = min(self._failed[edge], default=self._highest[edge] + 1)
        self._failed[edge].discard(number)
        self._highest[edge] = max(self._highest[edge], number)
        if arguments is not None:
            self._by_arguments[edge, arguments] = number
        return number

    def end(self, edge: int, number: int, *, has_failed: bool) -> None:
        if has_failed:
            self._failed[edge].add(number)
