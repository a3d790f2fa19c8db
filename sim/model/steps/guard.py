"""`guard`: a write to a resource protected by a lock; with fencing, late writes by former holders are rejected.

With `fencing`, the resource keeps the highest token that it has seen and rejects older ones (Kleppmann 2016, "How to do
distributed locking"; Burrows 2006, "The Chubby lock service", section 2.4: sequencers). Without it, or if the store
issues no tokens, it accepts every write. A former holder's write after a newer holder's is `stale`, and may have
overwritten newer data. The highest token is on disk: it survives crashes and is shared by all instances of a service.
"""

__lazy_modules__ = ["sim.model.checks.events"]

from collections.abc import Generator
from dataclasses import dataclass
from typing import Any

from pydantic import Field

from sim.model.checks.events import GuardedWrite
from sim.model.forms import Form, StepForm, StepScope
from sim.model.forms.fields import Flag, Identifier
from sim.model.reasons import Reason
from sim.model.steps import behaviour
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import Step


@dataclass(frozen=True, slots=True)
class Guard(Step):
    resource: str
    fencing: bool

    can_fail = True

    def handle(self, request: Any) -> Generator[Any, Any]:
        """Accept or reject the request's write. A request that holds no lock is always rejected."""
        yield from ()
        cluster, holding = request.cluster, request.held
        if holding is None:
            cluster.record(self.resource, "unlocked", request.instance)
            request._fail(Reason("unlocked", self.resource))
        resource = self.resource + "".join(holding.key.partition(":")[1:])  # a lock for one key protects that key
        newest = cluster.components.setdefault(f"resource {resource}", HighestToken())
        is_stale = holding.order < newest.order
        newest.order = max(newest.order, holding.order)
        is_taken = not (is_stale and self.fencing and holding.token is not None)
        event = "accepted" if not is_stale else "stale" if is_taken else "fenced"
        cluster.record(self.resource, event, holding.holder, f"{holding.key} {holding.order}")
        cluster.observe(GuardedWrite(cluster.env.now, resource, holding.holder, holding.order, is_taken))
        if not is_taken:
            request._fail(Reason("fenced", self.resource))


@dataclass(slots=True)
class HighestToken:
    """The highest fencing token that a protected resource has received."""

    order: int = 0


class ResourceForm(Form):
    shape = "a mapping such as {resource: ledger, fencing: true}"

    resource: Identifier = Field(examples=["ledger"])
    fencing: Flag = Field(examples=["true"])


class GuardForm(StepForm):
    kind = "guard"

    guard: ResourceForm = Field(examples=["{resource: ledger, fencing: true}"])

    def resolve(self, scope: StepScope) -> Guard:
        return Guard(self.guard.resource, self.guard.fencing)


def lower(step: Guard, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile a `guard` step into a kernel instruction whose operand `a` is the index of the Python generator that
    implements it."""
    program.emit(behaviour.CODE, path, a=program.names.behaviour(step, []))
