"""The workloads of the labs `etcd-discovery` and `flash-sale`."""

__lazy_modules__ = ["sim.systems.workloads.history"]

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.systems.workloads.applications import Stock
from sim.systems.workloads.base import Workload
from sim.systems.workloads.history import Operation, Violation, successful


class Membership(Workload):
    """Calls `servers()`, which returns the names of the running instances of its own service."""

    _builtin_name, _yields_name = "membership", True

    def mix(self) -> Mapping[str, float]:
        return {"servers": 1.0}

    def on_response(self, operation: Operation) -> None:
        if operation.status == "ok" and not isinstance(operation.result, list | tuple | set | frozenset):
            raise DsimError(f"servers returned {operation.result!r:.40}; must return a list of names")

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[str]]:
        return [("servers",)]

    def check_accurate_members(self, history: Sequence[Operation]) -> Iterator[Violation]:
        final = [one for one in history if one.is_final]
        running = sorted({one.session.partition("@")[2] for one in final})  # only those get a final read
        answers = list(successful(final, "servers"))
        for answer in answers:
            if sorted(map(str, answer.result)) != running:
                yield Violation(f"{answer}, but the running servers are {listed(running)}", (answer,))
        if not answers:
            yield Violation("no instance answered a final read", is_undecided=True)


class SellOut(Stock):
    """Like `Stock`, but `buy(key)` may return False only if the product can be sold out."""

    _builtin_name, _yields_name = "sell_out", True

    def check_no_underselling(self, history: Sequence[Operation]) -> Iterator[Violation]:
        possible_sales_s = defaultdict(list)
        for one in history:
            if one.status != "ok" or one.result:
                possible_sales_s[one.args[0]].append(one.called_s)
        for refusal in (one for one in successful(history, "buy") if not one.result):
            sold = sum(time_s <= refusal.returned_s for time_s in possible_sales_s[refusal.args[0]][: self.units])
            if sold < self.units:
                yield Violation(f"{refusal}, but at most {sold} of {self.units} units were sold", (refusal,))
