"""A plan of faults and operations. It is only a set of overrides of the scenario, so a command line can replay it."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

from sim.core.errors import ScenarioErrors
from sim.core.traffic import Closed
from sim.model import Model
from sim.model.steps.process import RunProcess
from sim.model.steps.step import walk_steps
from sim.search.counterexamples.faults import PlannedFault, duration_text
from sim.search.system import LintedSystem
from sim.systems.workloads.base import WORKLOADS, Workload
from sim.systems.workloads.checking import plain_traffic_reaches_code
from sim.systems.workloads.clients import ServiceWorkload, with_workload_parameters
from sim.systems.workloads.script import ScriptedOperation, write_script

SEEDS_OF_RANDOM_SYSTEMS, LOW_LOAD = 8, 0.01


class PlannedOperation(NamedTuple):
    source: str
    line: ScriptedOperation


class Plan(NamedTuple):
    seed: int
    duration_s: float
    load: float = 1.0
    """A factor on the scenario's load."""
    faults: tuple[PlannedFault, ...] = ()
    operations: tuple[PlannedOperation, ...] | None = None
    """None leaves them to the workload."""
    settle_s: float | None = None
    """None keeps the workload's own."""
    live_within_s: float = 0.0
    rollouts_at_s: float | None = None
    """When the first of the scenario's rollouts starts. None leaves them out."""


def workloads_of(model: Model) -> list[ServiceWorkload]:
    return [component for component in model.components if isinstance(component, ServiceWorkload)]


def processes_of(model: Model) -> list[RunProcess]:
    steps = (step for service in model.services for one in service.versions for step in walk_steps(one.steps))
    return [step for step in steps if isinstance(step, RunProcess)]


def _workload_changes(plan: Plan, source: str) -> dict[str, Any]:
    changes: dict[str, Any] = {"live_within": plan.live_within_s}
    if plan.settle_s is not None:
        changes["settle"] = plan.settle_s
    if plan.operations is not None:
        changes["script"] = write_script(one.line for one in plan.operations if one.source == source)
    return changes


def apply_plan(base: Model, plan: Plan) -> Model:
    """Return the model that a plan's overrides would resolve to, given `Planner.base_model`."""
    run = replace(base.run, seed=plan.seed, duration_s=plan.duration_s, window_s=plan.duration_s, spans=())
    faults = tuple(fault.scheduled(f"f{number}") for number, fault in enumerate(plan.faults, 1))
    return with_workload_parameters(replace(base, run=run, faults=faults), lambda name: _workload_changes(plan, name))


class Planner:
    """Turns plans into scenarios and models. It resolves the scenario only once for each load."""

    def __init__(self, system: LintedSystem) -> None:
        self.system, self._bases = system, dict[Plan, Model]()
        self.choices = {name: one for workload in workloads_of(system.model) for name, one in workload.sources.items()}
        first, second = (self.resolve(Plan(seed, system.model.run.duration_s)) for seed in (1, 2))
        self.is_random = (first.nodes, first.network) != (second.nodes, second.network) or any(
            one.instances != other.instances for one, other in zip(first.services, second.services, strict=True)
        )
        """Whether the seed decides on clocks, links or placement. The search then uses only a few seeds."""

    @property
    def workload_classes(self) -> list[type[Workload]]:
        return [WORKLOADS[choice.name].definition for choice in self.choices.values()]

    @cached_property
    def script_load(self) -> float:
        """The load for runs whose operations are scripted. Arrivals that reach no process would only cost time."""
        return 1.0 if plain_traffic_reaches_code(self.system.model) else self.quiet_load

    @cached_property
    def quiet_load(self) -> float:
        """A load at which almost only scripted operations arrive, or 1 if the scenario does not allow that."""
        if not any(isinstance(one.arrivals, Closed) for one in self.system.model.sources):
            with suppress(ScenarioErrors):
                self.base_model(Plan(1, 1.0, LOW_LOAD))
                return LOW_LOAD
        return 1.0

    def overrides(self, plan: Plan) -> dict[str, Any]:
        system = self.system
        changes: dict[str, Any] = {"run.seed": plan.seed, "run.replications": 1, "run.warmup": "0s"}
        changes["run.duration"] = duration_text(plan.duration_s)
        if plan.load != 1.0:
            changes["run.load"] = f"{100 * plan.load * system.form.run.load:g}%"
        changes |= system.without_faults(keep_rollouts=plan.rollouts_at_s is not None)
        changes |= {key: "null" for key in ("run.window", "run.record") if system.value_in_file(key)}
        if plan.rollouts_at_s is not None:
            earlier_s = min(one.at for one in system.form.rollouts.values()) - plan.rollouts_at_s
            changes |= {
                f"rollouts.{name}.at": duration_text(one.at - earlier_s) for name, one in system.form.rollouts.items()
            }
        for number, fault in enumerate(plan.faults, 1):
            times = {"at": duration_text(fault.at_s), "for": duration_text(fault.for_s)}
            changes[f"failures.f{number}"] = {**fault.entry, **times}
        for source, choice in self.choices.items():
            written = system.value_in_file(key := f"traffic.{source}.workload")
            parameters = dict(next(iter(written.values())) or {}) if isinstance(written, Mapping) else {}
            for name, value in _workload_changes(plan, source).items():
                if value != choice.params[name] or (name == "live_within" and value):
                    parameters[name] = value if isinstance(value, str) else duration_text(value)
            changes[key] = {choice.name: parameters}
        return changes

    def resolve(self, plan: Plan) -> Model:
        """Raises: ScenarioErrors."""
        return self.system.scenario.resolve(self.system.variant, self.overrides(plan))

    def base_model(self, plan: Plan) -> Model:
        seed, duration_s = plan.seed if self.is_random else 1, self.system.model.run.duration_s
        base = Plan(seed, duration_s + (plan.rollouts_at_s or 0.0), plan.load, rollouts_at_s=plan.rollouts_at_s)
        if base not in self._bases:
            self._bases[base] = self.resolve(base)
        return self._bases[base]
