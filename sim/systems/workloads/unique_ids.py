"""The workload of an id generator."""

__lazy_modules__ = ["sim.systems.workloads.history"]

from collections.abc import Iterator, Mapping, Sequence

from sim.systems.workloads.base import Workload
from sim.systems.workloads.history import Operation, Violation, successful


class UniqueIds(Workload):
    """Calls `generate()`, which must never return the same value twice. Values are compared by their `repr`."""

    _builtin_name = "unique_ids"

    def mix(self) -> Mapping[str, float]:
        return {"generate": 1.0}

    def check_unique(self, history: Sequence[Operation]) -> Iterator[Violation]:
        owners: dict[str, Operation] = {}
        for operation in successful(history, "generate"):
            if (first := owners.setdefault(repr(operation.result), operation)) is not operation:
                yield Violation(f"{operation} repeats {first}", (first, operation))
