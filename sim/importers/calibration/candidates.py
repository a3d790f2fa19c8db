"""Choose the parameters of a scenario that calibration varies."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from sim.importers.calibration import parameters
from sim.importers.calibration.evaluation import CalibrationEvaluator
from sim.importers.calibration.parameters import CalibrationParameter
from sim.model.forms.scalar import to_inline_yaml
from sim.model.steps.cpu import Cpu
from sim.model.steps.io import Io, IoRemainder
from sim.model.steps.step import walk_steps
from sim.scenario import Scenario
from sim.scenario.analysis.latency import usable_cores
from sim.scenario.editing.changes import ComparedVariant
from sim.scenario.variants.patch import value_at_dotted_key
from sim.scenario.variants.unknowns import Unknown, key_path

MAX_SERVICES = 6
"""Maximum number of services whose `cpu_scale` and `io_scale` calibration varies, in addition to the bottleneck
services."""
NEGLIGIBLE_TIME_SHARE = 0.03
"""Share of the total time of all services below which a service's CPU or I/O time is not calibrated, unless it is the
bottleneck."""


class SelfTime(NamedTuple):
    """A service's mean CPU and I/O time per user request. Branches count as if all were taken."""

    cpu_s: float
    io_s: float


class CandidateParameters:
    """Builds the parameters that calibration may vary in a scenario's baseline."""

    def __init__(self, scenario: Scenario, evaluator: CalibrationEvaluator) -> None:
        self.evaluator, self.form = evaluator, scenario.forms[scenario.baseline]
        self.tree = ComparedVariant(scenario, scenario.baseline).tree
        self.unknowns = {key_path(unknown.key): unknown for unknown in scenario.unknowns_in(scenario.baseline)}
        self.work: dict[str, SelfTime] = {}
        for service in evaluator.model.services:
            cpu_s = io_s = 0.0
            is_split = service.name in self.form.services and self.form.services[service.name].cpu_share is not None
            for endpoint in service.endpoints:
                visits = evaluator.visits.get(f"{service.name}.{endpoint.name}", 0.0)
                cpu_s += visits * sum(step.work.mean() for step in walk_steps(endpoint.steps) if isinstance(step, Cpu))
                io_s += visits * sum(
                    step.wait.mean()
                    for step in walk_steps(endpoint.steps)
                    if isinstance(step, Io) and (is_split or not isinstance(step, IoRemainder))  # not `cpu_wait`
                )
            if service.name in self.form.services and cpu_s + io_s > 0.0:
                self.work[service.name] = SelfTime(cpu_s, io_s)
        self.measured = {name for name in self.work if self._has_measured_cpu(scenario, name)}
        """The services whose CPU time was measured."""

    def _has_measured_cpu(self, scenario: Scenario, name: str) -> bool:
        origins = (scenario.origins.lookup(f"services.{name}.{key}") for key in ("cpu", "steps", "endpoints"))
        is_split_known = self.work[name].cpu_s > 0.0 and ("services", name, "cpu_share") not in self.unknowns
        return is_split_known and any(origin and origin.basis == "measured" for origin in origins)

    def is_measured(self, parameter: CalibrationParameter) -> bool:
        """Return whether a parameter changes a CPU time that was measured."""
        path = key_path(parameter.key)
        return path[0] == "services" and path[-1] in ("cpu_scale", "cpu_share") and path[1] in self.measured

    def _value_in_file(self, key: str) -> str | None:
        section, _, rest = ".".join(key_path(key)).partition(".")
        value = (
            value_at_dotted_key(self.tree[section], rest) if rest and section in self.tree else self.tree.get(section)
        )
        return None if value is None else to_inline_yaml(value)

    def _default_value(self, unknown: Unknown) -> float | None:
        """Return the number that applies to a key of a service where the file does not set it."""
        path = key_path(unknown.key)
        service = next((s for s in self.evaluator.model.services if ("services", s.name) == path[:-1]), None)
        if service is None:
            return None
        if path[-1] == "cpu_share" and (work := self.work.get(service.name)):
            return work.cpu_s / sum(work)
        if path[-1] == "cores" and service.instances:
            return usable_cores(service, service.instances[0].cores)
        return 1.0 if path[-1] in ("cpu_scale", "io_scale", "instances") else None

    def declared_parameters(self) -> list[CalibrationParameter]:
        """Return a calibration parameter for each uncertain value that the scenario declares under `unknowns:`, those
        of the busiest services first."""

        def time_s(unknown: Unknown) -> float:
            path = key_path(unknown.key)
            return sum(self.work.get(path[1], ())) if path[0] == "services" and len(path) > 1 else float("inf")

        # A test of the present cores says nothing about more cores, and its short stages little about slow periods.
        testable = [
            entry for path, entry in self.unknowns.items() if path[-1] not in ("core_contention", "speed_variation")
        ]
        ranked = sorted(testable, key=time_s, reverse=True)
        found = [
            parameters.parameter_from_unknown(entry, self._value_in_file(entry.key), self._default_value(entry))
            for entry in ranked
        ]
        return [parameter for parameter in found if parameter.last_position > 0]

    def scale_parameters(self, bottleneck: Sequence[str]) -> list[CalibrationParameter]:
        """Return `cpu_scale` and `io_scale` of the bottleneck and of the services that take most time."""
        total_s = sum(map(sum, self.work.values()))
        busiest = sorted(self.work, key=lambda name: -sum(self.work[name]))[:MAX_SERVICES]
        found = []
        for name in dict.fromkeys([*(name for name in bottleneck[:MAX_SERVICES] if name in self.work), *busiest]):
            form, work = self.form.services[name], self.work[name]
            # With a cpu_share the resolved steps do not show which kind the file wrote, so both scales are tried.
            times_s = (sum(work), sum(work)) if form.cpu_share is not None else work
            for kind, factor, time_s in zip(("cpu", "io"), (form.cpu_scale, form.io_scale), times_s, strict=True):
                if factor > 0.0 and time_s > (0.0 if name in bottleneck else NEGLIGIBLE_TIME_SHARE * total_s):
                    unknown = self.unknowns.get(("services", name, f"{kind}_scale"))
                    key = unknown.key if unknown else f"services.{name}.{kind}_scale"
                    found.append(parameters.time_scale_parameter(key, self._value_in_file(key), factor, unknown))
        return found

    def cpu_share_parameters(self, bottleneck: Sequence[str]) -> list[CalibrationParameter]:
        """Return a `cpu_share` calibration parameter for the main service if it has only `cpu` or only `io` steps.
        Scaling such steps cannot change the split between CPU and I/O time."""
        name = next((name for name in bottleneck if name in self.work), None)
        name = name or max(self.work, key=lambda name: sum(self.work[name]), default=None)
        if name is None or ("services", name, "cpu_share") in self.unknowns:
            return []
        key, work = f"services.{name}.cpu_share", self.work[name]
        if all(work) and self.form.services[name].cpu_share is None:
            return []
        return [parameters.cpu_share_parameter(key, self._value_in_file(key), work.cpu_s / sum(work))]


def merge_parameter_groups(*groups: Iterable[CalibrationParameter]) -> list[CalibrationParameter]:
    """Return the parameters of all groups. For a key in several groups, the last one counts."""
    return list({parameter.key: parameter for group in groups for parameter in group}.values())
