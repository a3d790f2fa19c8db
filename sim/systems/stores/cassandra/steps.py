"""The steps by which a server coordinates a read or a write, and by which a replica responds."""

from dataclasses import dataclass
from typing import Any

from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.engine.measures.store_errors import REASONS
from sim.model.reasons import Reason, Reasons
from sim.model.reporting import waits
from sim.model.steps import hooked, replicate
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.model.steps.step import DemandCollector, LatencyModel, Step

OPERATIONS = ("read", "write")


@dataclass(frozen=True, slots=True)
class Coordinate(Step):
    """A step that sends a `read` or a `write` to the replicas of the request's key, and waits for enough of them."""

    store: str
    operation: str
    replica_work: tuple[Step, ...]
    replicas_asked: int
    """How many servers of the coordinator's own service do `replica_work`, in a store with one region."""

    can_fail = has_unmeasured_limit = True

    def _own_reasons(self) -> Reasons:
        return tuple(map(Reason, REASONS.values()))

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat(
            f"the CPU load of {self.store} ignores hot keys, repairs, dedicated data servers and other regions"
        )
        to.add_steps(self.replica_work, reached * self.replicas_asked)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.sequence_time(self.replica_work)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        program.emit(replicate.CODE, path, b=self.operation == "read")

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.COMMIT)


MODEL_FIELDS[Coordinate] = stored_names("store")


@dataclass(frozen=True, slots=True)
class Respond(Step):
    """The last step of a replica's `read` or `write`, which responds to the coordinator. It takes no time."""

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        from sim.systems.stores.cassandra.compiled.entry import RULES, handle_cassandra_operation

        hook = RULES.address(handle_cassandra_operation)
        program.emit(hooked.CODE, path, hook=hook)


KINDS |= {Coordinate: Coordinate, Respond: Respond}
