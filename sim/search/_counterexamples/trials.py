"""Run plans of faults and operations. A plan is only a set of overrides, so a command line can replay it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from sim.core.errors import PluginError, ScenarioErrors
from sim.engine import Simulation
from sim.engine._control.control_messages import MessageRecord
from sim.engine.observed._workloads import CheckOutcome, check_outcomes
from sim.model import Model
from sim.search.system import LintedSystem
from sim.systems._workloads.base import WORKLOADS
from sim.systems._workloads.clients import ServiceWorkload
from sim.systems._workloads.history import Operation
from sim.systems._workloads.script import ScriptedOperation, write_script

EXCEPTION = "an exception: "
"""With its type, this stands for the guarantee if the user's code has raised one."""
NEED_NO_SETTLING = frozenset({"linearizable", "read_your_writes", "monotonic_reads", "unique"})
SHORT_SETTLE_S = 1.0


class PlannedFault(NamedTuple):
    at_s: float
    for_s: float
    entry: Mapping[str, Any]
    """Its entry under `failures`, without the times."""
    text: str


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


@dataclass(frozen=True)
class Trial:
    plan: Plan
    model: Model
    outcomes: Sequence[CheckOutcome]
    sent: Sequence[tuple[PlannedOperation, Operation]]
    messages: Sequence[MessageRecord]

    def violation(self, guarantee: str | None = None) -> CheckOutcome | None:
        found = (one for one in self.outcomes if one.violations and guarantee in (None, one.guarantee))
        return min(found, key=lambda one: one.time_s, default=None)


def workloads_of(model: Model) -> list[ServiceWorkload]:
    return [component for component in model.components if isinstance(component, ServiceWorkload)]


def duration_text(time_s: float) -> str:
    return f"{time_s:.6f}".rstrip("0").rstrip(".") + "s"


class Trials:
    def __init__(self, system: LintedSystem, guarantees: Sequence[str], progress: Callable[[str], None]) -> None:
        self.system, self.guarantees, self._progress = system, guarantees, progress
        self.runs, self.activity = 0, "searching"
        self._choices = {name: one for workload in workloads_of(system.model) for name, one in workload.sources.items()}
        checks = {name for one in self._choices.values() for name in WORKLOADS[one.name].definition._methods("check_")}
        self._needs_settling = bool(checks.intersection(guarantees) - NEED_NO_SETTLING)

    def overrides(self, plan: Plan) -> dict[str, Any]:
        system = self.system
        changes: dict[str, Any] = {"run.seed": plan.seed, "run.replications": 1, "run.warmup": "0s"}
        changes["run.duration"] = duration_text(plan.duration_s)
        if plan.load != 1.0:
            changes["run.load"] = float(f"{plan.load * system.form.run.load:.3g}")
        removed = "failures", "chaos", "rollouts", "run.window", "run.record"
        changes |= {key: "null" for key in removed if system.value_in_file(key)}
        for number, fault in enumerate(plan.faults, 1):
            times = {"at": duration_text(fault.at_s), "for": duration_text(fault.for_s)}
            changes[f"failures.f{number}"] = {**fault.entry, **times}
        for source, choice in self._choices.items():
            written = system.value_in_file(key := f"traffic.{source}.workload")
            parameters = dict(next(iter(written.values())) or {}) if isinstance(written, Mapping) else {}
            if not self._needs_settling and choice.params["settle"] > SHORT_SETTLE_S:
                parameters["settle"] = duration_text(SHORT_SETTLE_S)
            if plan.operations is not None:
                parameters["script"] = write_script(one.line for one in plan.operations if one.source == source)
            changes[key] = {choice.name: parameters}
        return changes

    def attempt(self, plan: Plan, *, traces: bool = False) -> Trial | None:
        """Run a plan, or return None if the scenario does not allow it."""
        try:
            return self.run(plan, traces=traces)
        except ScenarioErrors:
            return None

    def run(self, plan: Plan, *, traces: bool = False) -> Trial:
        self._progress(f"{self.activity}: run {self.runs + 1:,}")
        model = self.system.scenario.resolve(self.system.variant, self.overrides(plan))
        simulation = Simulation(model, trace_messages=traces)
        self.runs += 1
        try:
            run = simulation.run(is_brief=True)
            outcomes = [one for one in check_outcomes(run) if one.guarantee in self.guarantees]
            outcomes += [CheckOutcome("", 0, run.stopped)] if run.stopped else []
        except PluginError as error:
            outcomes = [CheckOutcome(EXCEPTION + type(error.__cause__).__name__, 1, str(error), simulation.env.now)]
        finally:
            simulation.tables.release_memory()
        sent = [
            (PlannedOperation(clients.name, line), operation)
            for workload in workloads_of(model)
            for clients in simulation.cluster.components[workload.name].clients
            for line, operation in clients.sent
        ]
        sent.sort(key=lambda pair: pair[1].called_s)
        return Trial(plan, model, outcomes, sent, simulation.cluster.messages.trace or ())
