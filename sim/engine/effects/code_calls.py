"""Number the calls that Python code makes, for the items of a request (`sim.model.steps.effects.items`)."""

from collections import Counter, defaultdict
from collections.abc import Hashable

AMBIGUOUS_CALL = (
    "after a failed call, a process has called the same endpoint with other arguments, which counts as separate work",
    "If that is a retry, give it the same arguments, so that its duplicate effects are counted",
)
"""A warning and its advice."""


class CallNumbers:
    """The item numbers of one handler's calls.

    Code does not say whether a call is a retry. We assume so if an earlier call along the same edge had the same
    arguments. A call without arguments repeats the first one that has failed. Any other call is a new item.
    """

    def __init__(self) -> None:
        self._highest: Counter[int] = Counter()
        self._failed: defaultdict[int, set[int]] = defaultdict(set)
        self._by_arguments: dict[tuple[int, Hashable], int] = {}
        self.is_ambiguous = False
        """Whether a call with new arguments has followed a failed one, and so might have been its retry."""

    def begin(self, edge: int, arguments: Hashable = None) -> int:
        """Return the number of a call that starts now. `arguments` is None if it has none."""
        unused = self._highest[edge] + 1
        if arguments is None:
            number = min(self._failed[edge], default=unused)
        else:
            number = self._by_arguments.setdefault((edge, arguments), unused)
            self.is_ambiguous |= number == unused and bool(self._failed[edge])
        self._failed[edge].discard(number)
        self._highest[edge] = max(self._highest[edge], number)
        return number

    def end(self, edge: int, number: int, *, has_failed: bool) -> None:
        if has_failed:
            self._failed[edge].add(number)
