"""The counter workload."""

__lazy_modules__ = ["sim.systems.workloads.history"]

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from math import gcd
from typing import Any, ClassVar

from sim.core.errors import DsimError
from sim.systems.workloads.base import SHARE, Workload
from sim.systems.workloads.history import NO_FINAL_READ, Operation, Violation, disagreements, final_results, successful

MAX_SPAN, MAX_ENUMERATED = 1 << 20, 16
"""Subset sums are exact up to this sum of the amounts' sizes, or this number of amounts."""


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
        certain, optional = _amounts(history)
        low, high = (sum(certain) + end for end in _sum_range(optional))
        if not (finals := final_results(history)):
            yield NO_FINAL_READ
            return
        for sign, limit, pick in (1, low, min), (-1, high, max):
            read = pick(finals, key=lambda read: read.result)
            missing = sign * (limit - read.result)
            text = f"in the end {read}, but the additions sum to at {'least' if sign > 0 else 'most'} {limit}"
            for amount in sorted((sign * amount for amount in certain), reverse=True):
                if missing > 0 and amount > 0:
                    missing -= amount
                    yield Violation(text, (read,))
        for read in finals:
            is_in_gap = low < read.result < high and not _may_sum_to(optional, read.result - sum(certain))
            if is_in_gap and _may_sum_to(certain + optional, read.result):
                yield Violation(f"in the end {read}, which no sum with all acknowledged additions gives", (read,))
                return

    def check_no_phantom_values(self, history: Sequence[Operation]) -> Iterator[Violation]:
        certain, optional = _amounts(history)
        low, high = _sum_range(certain + optional)
        if not (finals := final_results(history)):
            yield NO_FINAL_READ
        for read in finals:
            if not low <= read.result <= high:
                yield Violation(f"in the end {read}, but the additions allow only {low} to {high}", (read,))
            elif read.result != sum(certain) and not _may_sum_to(certain + optional, read.result):
                yield Violation(f"in the end {read}, which is not a sum of any of the additions", (read,))


def _amounts(history: Sequence[Operation]) -> tuple[list[int], list[int]]:
    """Return the amounts that were acknowledged before the final reads, and the others that may have been added."""
    final = min((one.start for one in history if one.is_final), default=0)
    adds = [one for one in history if one.endpoint == "add" and one.status != "failed"]
    return [one.args[0] for one in adds if one.end < final], [one.args[0] for one in adds if one.end >= final]


def _sum_range(amounts: Sequence[int]) -> tuple[int, int]:
    return sum(min(amount, 0) for amount in amounts), sum(max(amount, 0) for amount in amounts)


def _may_sum_to(amounts: Sequence[int], total: int) -> bool:
    """Return whether some of the amounts sum to a total within their range; True if that is too costly to refute."""
    if not all(isinstance(amount, int) for amount in amounts):  # a subclass may add fractions
        return True
    unit = gcd(*amounts) or 1
    target, remainder = divmod(total - _sum_range(amounts)[0], unit)  # omitting a negative amount adds its size
    if remainder:
        return False
    sizes = sorted(abs(amount) // unit for amount in amounts)
    if sum(sizes) <= MAX_SPAN:
        return bool(_subset_sum_bits(sizes) >> target & 1)
    if len(sizes) > MAX_ENUMERATED:
        return True
    sums = {0}
    for size in sizes:
        sums |= {known + size for known in sums}
    return target in sums


def _subset_sum_bits(sizes: Sequence[int]) -> int:
    """Return the set of all subset sums as a bit mask. The sizes are sorted, and equal ones are added by halves."""
    bits = 1
    for size, equal in groupby(sizes):
        count = len(list(equal))
        while count:
            bits |= bits << size * (count - count // 2)
            count //= 2
    return bits
