"""`purge`: removes the request's key from the local caches of a service, as at the edges of a CDN.

A response that is already on its way is still cached, so a purge can lose the race against a fetch.
"""

from dataclasses import dataclass

from sim.kernel.rpc.caches import drop_entry, find_entry
from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.kernel.state.codes import NONE
from sim.model.forms import StepForm, StepScope
from sim.model.forms.fields import Identifier, require
from sim.model.steps import hooked
from sim.model.steps.keys import by_field
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step

SELF = "self"


@dataclass(frozen=True, slots=True)
class Purge(Step):
    service: str
    """The service whose instances are all purged, or SELF for the instance that runs the step."""

    shares_draw = True

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat("cache misses after purges are not counted")


class PurgeForm(StepForm):
    kind = "purge"

    purge: Identifier = require("the service whose local caches drop the key; `self`: only this instance", "edge")
    by: Identifier | None = by_field()

    def resolve(self, scope: StepScope) -> Purge:
        return Purge(self.purge)


class PurgeHook(hooked.HookedStep):
    """The compiled part. Operand `b` is the service's row, or -1 for the task's own instance."""

    name = "purge"
    hooks = {"enter": Hook(float, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        task, is_own = S.task[row], S.step[S.task[row].pc].b == NONE
        service = S.service[S.instance[task.instance].service if is_own else S.step[task.pc].b]
        start = task.instance - service.first_instance if is_own else 0
        key, end = task.key, start + 1 if is_own else service.instance_count
        for edge in range(S.edges):
            first = S.edge[edge].cache
            if first != NONE and S.cache[first].client == service.first_instance:
                for cache in range(first + start, first + end):
                    entry = find_entry(S, cache, key)
                    if entry != 0:
                        drop_entry(S, cache, entry)
        return 0.0


register_hook_plugin(PurgeHook, hooked.STEPS)  # type: ignore[misc]


def lower(step: Purge, program: StepProgramBuilder, path: str, level: int) -> None:
    service = NONE if step.service == SELF else program.names.service_row[step.service]
    program.emit(hooked.CODE, path, b=service, hook=compiled_hook_addresses(PurgeHook)["enter"])
