"""Workloads for applications: a bank, limited stock, mutual exclusion, and delivery through a queue."""

__lazy_modules__ = ["sim.systems.workloads.history"]

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from numbers import Real
from typing import Any, ClassVar

from sim.core.errors import DsimError
from sim.systems.workloads.base import SHARE, Workload
from sim.systems.workloads.history import NO_FINAL_READ, Operation, Violation, final_results, successful


def _are_numbers(result: Any, count: int) -> bool:
    return isinstance(result, list | tuple) and len(result) == count and all(isinstance(one, Real) for one in result)


class Bank(Workload):
    """Calls `transfer(source, target, amount)`, and `balances()`, which returns a list. The first account is 0."""

    accounts: int = 5
    """The number of accounts."""
    balance: int = 100
    """What the application must start with in each account."""
    max_amount: int = 50
    """The largest transfer."""
    reads: float = 0.5
    """The share of reads."""
    _builtin_name, _yields_name = "bank", True
    _bounds: ClassVar = {"accounts": {"at_least": 2}, "max_amount": {"at_least": 1}, "reads": SHARE}

    def mix(self) -> Mapping[str, float]:
        return {"transfer": 1.0 - self.reads, "balances": self.reads}

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        if endpoint != "transfer":
            return ()
        return *self.random.sample(range(self.accounts), 2), self.random.randint(1, self.max_amount)

    def on_response(self, operation: Operation) -> None:
        if successful([operation], "balances") and not _are_numbers(operation.result, self.accounts):
            raise DsimError(
                f"balances returned {operation.result!r:.40}; must return a list of {self.accounts} numbers"
            )

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        return [("balances",)]

    def check_conserves_money(self, history: Sequence[Operation]) -> Iterator[Violation]:
        if not (reads := successful(history, "balances")):
            yield NO_FINAL_READ
        for read in reads:
            if sum(read.result) != (total := self.accounts * self.balance):
                yield Violation(f"{read} sums to {sum(read.result)}, not {total}", (read,))

    def check_no_overdraft(self, history: Sequence[Operation]) -> Iterator[Violation]:
        if not (reads := successful(history, "balances")):
            yield NO_FINAL_READ
        yield from (Violation(f"{read} has a negative balance", (read,)) for read in reads if min(read.result) < 0)


class Stock(Workload):
    """Calls `buy(key)`, which returns whether it has sold one unit of a product. Products are numbered from 0."""

    products: int = 1
    """The number of products, which are equally likely."""
    units: int = 100
    """What the application must start with of each product."""
    _builtin_name, _yields_name, _starts_with_key = "stock", True, True
    _bounds: ClassVar = {"products": {"at_least": 1}, "units": {"at_least": 0}}

    def mix(self) -> Mapping[str, float]:
        return {"buy": 1.0}

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        return (self.random.randrange(self.products),)

    def on_response(self, operation: Operation) -> None:
        if operation.status == "ok" and not isinstance(operation.result, bool):
            raise DsimError(f"{operation.endpoint} returned {operation.result!r:.40}; must return True or False")

    def check_no_overselling(self, history: Sequence[Operation]) -> Iterator[Violation]:
        sold = Counter[Any]()
        for sale in sorted((one for one in history if one.status == "ok" and one.result), key=lambda one: one.end):
            sold[sale.args[0]] += 1
            if sold[sale.args[0]] > self.units:
                yield Violation(f"{sale} sold unit {sold[sale.args[0]]} of {self.units}", (sale,))
        if max(Counter(one.args[0] for one in history).values(), default=0) <= self.units:
            yield Violation("no product had more buyers than units; lower units", is_undecided=True)


class Mutex(Workload):
    """Calls `exclusive(key)`, which returns `self.now` at the start and at the end of its critical section, or None
    if it did not get the lock."""

    keys: int = 1
    """The number of locks, which are equally likely."""
    _builtin_name, _yields_name, _starts_with_key = "mutex", True, True
    _bounds: ClassVar = {"keys": {"at_least": 1}}

    def mix(self) -> Mapping[str, float]:
        return {"exclusive": 1.0}

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        return (self.random.randrange(self.keys),)

    def on_response(self, operation: Operation) -> None:
        if (times := operation.result) is not None and not (_are_numbers(times, 2) and times[0] <= times[1]):
            raise DsimError(f"exclusive returned {times!r:.40}; must return a start and an end in seconds, or None")

    def _made_progress(self, operation: Operation) -> bool:
        return operation.result is not None

    def check_mutual_exclusion(self, history: Sequence[Operation]) -> Iterator[Violation]:
        results = ((one, one.result or one._unseen_result) for one in history if one.endpoint == "exclusive")
        sections = {one: tuple(times) for one, times in results if _are_numbers(times, 2)}
        holders: dict[Any, Operation] = {}
        for one, (start_s, end_s) in sorted(sections.items(), key=lambda pair: pair[1]):
            until_s = sections[other := holders.setdefault(one.args[0], one)][1]
            if other is not one and start_s < until_s:
                text = f"{one.instance} entered at {start_s:.3f} s, but {other.instance} stayed until {until_s:.3f} s"
                yield Violation(text, (other, one))
            if end_s > until_s:
                holders[one.args[0]] = one
        if not holders:
            yield Violation("no operation got the lock", is_undecided=True)


class Delivery(Workload):
    """Calls `publish(value)` with unique integers, and in the end `delivered()`, which returns a list with each value
    as often as it took effect."""

    _builtin_name, _yields_name = "delivery", True

    def mix(self) -> Mapping[str, float]:
        return {"publish": 1.0, "delivered": 0.0}

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        return (self.unique(),)

    def on_response(self, operation: Operation) -> None:
        values = operation.result
        if successful([operation], "delivered") and not (
            isinstance(values, list) and _are_numbers(values, len(values))
        ):
            raise DsimError(f"delivered returned {values!r:.40}; must return a list of integers")

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        return [("delivered",)]

    def check_no_lost_messages(self, history: Sequence[Operation]) -> Iterator[Violation]:
        if not (finals := final_results(history)):
            yield NO_FINAL_READ
            return
        delivered = {value for read in finals for value in read.result}
        for one in successful(history, "publish"):
            if one.end < finals[0].start and one.args[0] not in delivered:
                yield Violation(f"{one} was confirmed, but not delivered", (one, finals[-1]))

    def check_no_duplicate_messages(self, history: Sequence[Operation]) -> Iterator[Violation]:
        if not (finals := final_results(history)):
            yield NO_FINAL_READ
            return
        counts = {read: Counter(read.result) for read in finals}
        for one in (one for one in history if one.endpoint == "publish"):
            times, read = max(((counts[read][one.args[0]], read) for read in finals), key=lambda pair: pair[0])
            if times > 1:
                yield Violation(f"{one} took effect {times} times", (one, read))
