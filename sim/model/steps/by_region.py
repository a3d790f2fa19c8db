"""The step that uses a store with `per: region`: each instance runs the branch of its own region."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.model import Service
from sim.model.steps import hooked
from sim.model.steps.choose import Choose
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.model.steps.step import (
    CertainCalls,
    DemandCollector,
    EndpointName,
    FailureRate,
    FailureRates,
    LatencyModel,
    Step,
    walk_steps,
)


@dataclass(frozen=True)
class ByRegion(Step):
    """A step with a branch for each region in which `service` runs."""

    service: str
    regions: tuple[str, ...]
    branches: tuple[tuple[Step, ...], ...]
    weights: list[float] = field(compare=False)
    """For analyses: each region's share of the executions. It is corrected once the traffic is resolved."""

    @property
    def _choice(self) -> Choose:
        return Choose(tuple(self.weights), self.branches, "request")

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return self.branches

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return self._choice.failure_rate(failures)

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        return self._choice.certain_calls(failing)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        self._choice.add_demand(to, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return at.regional_time(self.regions, [at.sequence_time(branch) for branch in self.branches])

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        regions = program.names.instance_regions(self.service)
        first = program.reserve_branches([0.0] * len(regions))
        row = program.emit(hooked.CONTROL_CODE, a=first, hook=compiled_hook_addresses(RegionHook)["enter"])

        def branches() -> None:
            entries = [program.emit_terminated_sequence(steps, path, level, back_to=row + 1) for steps in self.branches]
            by_region = dict(zip(self.regions, entries, strict=True))
            for branch, region in enumerate(regions, first):
                # Only the instances of a later version can be elsewhere, and they have their own steps.
                program.set_branch(branch, by_region.get(region, entries[0]))

        program.defer(branches)


@dataclass(frozen=True)
class RelayPerRegion(ByRegion):
    """The relays of the outboxes in a database's copies. Each runs by itself, on an instance in its region."""

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        for steps in self.branches:
            program.emit_sequence(steps, path, level)


def callers_region(service: Service, step: Step) -> str:
    """Return the region whose instances of a service run one of its steps, or an empty string if all of them do."""
    choices = (one for one in walk_steps(service.steps) if isinstance(one, ByRegion))
    branches = (pair for one in choices for pair in zip(one.regions, one.branches, strict=True))
    return next((region for region, steps in branches if any(one is step for one in walk_steps(steps))), "")


class RegionHook(hooked.HookedStep):
    """The compiled part. Operand `a` is the branch of the service's first instance; those of the others follow it."""

    name = "by_region"
    hooks = {"enter": Hook(int, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        task = S.task[row]
        ordinal = task.instance - S.service[S.instance[task.instance].service].first_instance
        task.pc = S.branch[S.step[task.pc].a + ordinal].pc
        return 0


register_hook_plugin(RegionHook, hooked.STEPS)  # type: ignore[misc]
KINDS |= {kind: kind for kind in (ByRegion, RelayPerRegion)}
