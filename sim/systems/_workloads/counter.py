"""The counter workload."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, ClassVar

from sim.core.errors import DsimError
from sim.systems._workloads.base import SHARE, Workload
from sim.systems._workloads.history import NO_FINAL_READ, Operation, Violation, disagreements, final_results, successful


class Counter(Workload):
    """Calls `add(amount)`, and `read()`, which returns the sum. Only the final reads are checked."""

    reads: float = 0.5
    """The share of reads."""
    min_amount: int = 1
    """The smallest amount, which may be negative."""
    max_amount: int = 1
    """The largest amount."""
    _builtin_name = "counter"
    _bounds: ClassVar = {"reads": SHARE}

    def mix(self) -> Mapping[str, float]:
        if self.min_amount > self.max_amount:
            raise DsimError(f"got min_amount: {self.min_amount}; must be at most max_amount, {self.max_amount}")
        return {"add": 1.0 - self.reads, "read": self.reads}

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        return (self.random.randint(self.min_amount, self.max_amount),) if endpoint == "add" else ()

    def on_response(self, operation: Operation) -> None:
        if successful([operation], "read") and not isinstance(operation.result, int):
            raise DsimError(f"read returned {operation.result!r:.40}; must return an integer")

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        return [("read",)]

    def check_convergent(self, history: Sequence[Operation]) -> Iterator[Violation]:
        return disagreements(final_results(history))

    def check_no_lost_writes(self, history: Sequence[Operation]) -> Iterator[Violation]:
        """Yield a violation for each of the fewest additions whose loss explains a final read."""
        adds, (low, high) = successful(history, "add"), _sum_range(history)
        if not (finals := final_results(history)):
            yield NO_FINAL_READ
            return
        for sign, limit, pick in (1, low, min), (-1, high, max):
            read = pick(finals, key=lambda read: read.result)
            missing = sign * (limit - read.result)
            text = f"in the end {read}, but the additions sum to at {'least' if sign > 0 else 'most'} {limit}"
            for amount in sorted((sign * add.args[0] for add in adds), reverse=True):
                if missing > 0 and amount > 0:
                    missing -= amount
                    yield Violation(text, (read,))

    def check_no_phantom_values(self, history: Sequence[Operation]) -> Iterator[Violation]:
        amounts = [one.args[0] for one in history if one.endpoint == "add" and one.status != "failed"]
        low, high = sum(min(amount, 0) for amount in amounts), sum(max(amount, 0) for amount in amounts)
        if not (finals := final_results(history)):
            yield NO_FINAL_READ
        for read in finals:
            if not low <= read.result <= high:
                yield Violation(f"in the end {read}, but the additions allow only {low} to {high}", (read,))


def _sum_range(history: Sequence[Operation]) -> tuple[int, int]:
    """Return the smallest and the largest sum that includes all additions acknowledged before the final reads."""
    final = min((one.start for one in history if one.is_final), default=0)
    adds = [(one.args[0], one.end < final) for one in history if one.endpoint == "add" and one.status != "failed"]
    return (
        sum(amount for amount, is_certain in adds if is_certain or amount < 0),
        sum(amount for amount, is_certain in adds if is_certain or amount > 0),
    )
