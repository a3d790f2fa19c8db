"""The leader check that precedes the steps of a service with leader election.

Only the instance that believes it is the leader continues; the others respond with `error`, as a standby would. The
leader holds a lock in a store, and its calls carry that lock's fencing token (`guard`). A request that has started
continues even if leadership is lost.
"""

from collections.abc import Generator
from dataclasses import dataclass
from typing import Any

from sim.model.reasons import Reason
from sim.model.steps import behaviour
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step


@dataclass(frozen=True, slots=True)
class Leads(Step):
    """A leader check. `key` is the lock's key (the service's name), and `election` is the component that campaigns for
    it."""

    store: str
    key: str
    lease_s: float
    election: str
    region: str = ""
    """The region whose instances take part, if each region elects its own leader."""

    can_fail = True

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat("only the leader runs these steps, but their load is counted as if all instances shared it")

    def handle(self, request: Any) -> Generator[Any, Any]:
        """Continue if this process believes that it is the leader, and otherwise fail the request."""
        yield from ()
        holding = request.cluster.component(self.election)[request.instance].holding
        if holding is None:
            request._fail(Reason("standby"))
        request.hold(holding)


def lower(step: Leads, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a leader check into a kernel instruction whose operand `a` is the index of the Python generator that
    implements it."""
    program.emit(behaviour.CODE, path, a=program.names.behaviour(step, []))
