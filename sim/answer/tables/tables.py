"""The tables of incidents, of the time axis and of resources, for one variant or for several."""

__lazy_modules__ = ["sim.answer.tables.over_time"]

from collections.abc import Iterator, Sequence
from functools import cached_property

from sim.answer.tables.figures import Figures
from sim.answer.tables.flows import Flows
from sim.answer.tables.incident_cases import incident_cases
from sim.answer.tables.incident_rows import IncidentRows
from sim.answer.tables.incident_table import costliest, incident_json, incident_table
from sim.answer.tables.over_time import OverTime
from sim.answer.tables.resources import ResourceRow, instance_notes, resource_rows, resources_grid
from sim.answer.tables.saturated import SaturatedResource, saturated_in
from sim.answer.tables.time_axis import time_axis
from sim.core.grid import TextTable
from sim.experiment import Results
from sim.experiment.selection.periods import SLACK_S, Timing
from sim.experiment.selection.series import Phase
from sim.experiment.selection.variant_resources import BusiestResource, VariantResources


class Tables:
    """The tables of some variants. With `period`, that of resources covers only the selected time."""

    def __init__(
        self,
        results: Results,
        variants: Sequence[str],
        period: Timing | None = None,
        *,
        has_all_resources: bool = False,
    ) -> None:
        self._results, self._names, self._has_all_resources = results, variants, has_all_resources
        self.figures = Figures(results, period)
        self.flows = Flows(self.figures, variants)
        self._is_whole, phase = period is None, self.figures.whole if period else None
        self._resources = {name: VariantResources(results, name, phase) for name in variants}
        measured = {run.variant for run in results.runs if (run.windows.start_s >= run.warmup_s - SLACK_S).any()}
        self._variants = [one for one in self._resources.values() if one.name in measured and one.runs]

    @property
    def has_windows(self) -> bool:
        """Whether any run has a time window after its warm-up."""
        return bool(self._variants)

    @cached_property
    def phases(self) -> list[Phase]:
        """The parts of the time axis."""
        runs = [run for variant in self._variants for run in variant.runs]
        return time_axis(runs, self._results.models) if runs else []

    @cached_property
    def incidents(self) -> list[IncidentRows]:
        cases = incident_cases(self._results, self._names) if self._is_whole else ()
        return [IncidentRows(self.figures, self.flows, self._names, case) for case in cases]

    @cached_property
    def _may_change(self) -> bool:
        """Whether anything but chance can make the parts of the time differ."""
        outlines = [variant.outline for variant in self._variants]
        return (
            any(source.varies or source.is_scheduled for outline in outlines for source in outline.sources)
            or any(service.is_elastic for outline in outlines for service in outline.services)
            or any(run.faults for variant in self._variants for run in variant.runs)
            or any(variant.growing or self.saturated[variant.name] for variant in self._variants)
            or any(self.flows.is_harmed(name, flow) for name in self._names for flow in self.flows.classes)
        )

    @cached_property
    def saturated(self) -> dict[str, list[SaturatedResource]]:
        measured = {variant.name: saturated_in(variant) for variant in self._variants}
        return {name: measured.get(name, []) for name in self._names}

    def busiest(self, name: str) -> BusiestResource | None:
        return self._resources[name].busiest

    def odd_instances(self) -> Iterator[tuple[str, str]]:
        """Yield each variant with each of its sentences about an instance that differs from its peers."""
        for variant in self._variants:
            yield from ((variant.name, note) for note in instance_notes(variant, self._incident_phases, ()))

    def rows_over_time(self, *, has_details: bool) -> OverTime | None:
        """Return the rows over time. Without details, there are some only if something changes without an incident."""
        if len(self.phases) < 2 or not self._may_change or (self.incidents and not has_details):
            return None
        found = OverTime(self.figures, self.flows, self.phases, self.saturated, has_details)
        return found if has_details or found.has_change else None

    @cached_property
    def _detailed(self) -> OverTime | None:
        return self.rows_over_time(has_details=True)

    @property
    def over_time(self) -> TextTable | None:
        return self._detailed.grid if self._detailed else None

    @cached_property
    def _resource_phases(self) -> list[Phase]:
        runs = [run for variant in self._variants for run in variant.runs]
        return time_axis(runs, self._results.models, 1) if runs and self._is_whole and self._may_change else []

    @cached_property
    def _incident_phases(self) -> list[Phase]:
        """The parts of the time in which a written incident is active. An instance may differ only then."""
        cases = (one.case for one in self.incidents if not one.case.is_random)
        written = {incident for case in cases for own in case.incidents.values() for incident in own}
        return [
            phase
            for phase in self._resource_phases
            if phase.span and any(one.from_s <= sum(phase.span) / 2.0 < one.to_s for one in written)
        ]

    @cached_property
    def resource_rows(self) -> list[ResourceRow]:
        count = len(self._names)
        return [
            row
            for one in self._resources.values()
            for row in resource_rows(one, self._resource_phases, count, has_all_rows=self._has_all_resources)
        ]

    @cached_property
    def _instance_notes(self) -> list[str]:
        return [
            f"In {variant.name}, {note}" if len(self._names) > 1 else note
            for variant in self._variants
            for note in instance_notes(variant, self._incident_phases, self.resource_rows)
        ]

    @cached_property
    def resources(self) -> TextTable | None:
        return resources_grid(self.resource_rows, self._instance_notes, has_variants=len(self._names) > 1)

    def to_json_data(self) -> dict[str, object]:
        """Return the figures of the tables for a single variant, in seconds and in shares from 0 to 1."""
        resources = [row.to_json_data() for row in self.resource_rows]
        over_time = self._detailed.to_json_data() if self._detailed else None
        incidents = list(map(incident_json, self.incidents))
        return {
            "incidents": incidents,
            "over_time": over_time,
            "resources": resources,
            "differing_instances": self._instance_notes,
        }

    @property
    def grids(self) -> list[TextTable]:
        """The tables that have something to show."""
        incidents = (incident_table(one) for one in costliest(self.incidents) if one.rows)
        return [grid for grid in (*incidents, self.over_time, self.resources) if grid]
