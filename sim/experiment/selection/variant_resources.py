"""The resources that one variant used, and which of them is the busiest. Every view chooses its rows from these."""

import math
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.engine.observed.backlog_growth import growing_backlogs
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.activity import activities_in, measured_windows
from sim.experiment.selection.distinct import distinct_usages, used_usages
from sim.experiment.selection.members import Members
from sim.experiment.selection.saturation import SATURATED
from sim.experiment.selection.series import Grid, Phase
from sim.experiment.selection.usage import Usage, Windows

COMPARED_DECIMALS = 9
"""Equal utilizations that are summed in different ways differ in later decimals, and by the CPU that sums them."""


class BusiestResource(NamedTuple):
    """The resource with the highest utilization, among those that can saturate if any of them was used."""

    name: str
    kind: str
    utilization: float
    is_surpassed: bool
    """Whether a resource that cannot saturate, such as a disk that only flushes a log, has a higher utilization."""

    @property
    def label(self) -> str:
        return "busiest that can saturate" if self.is_surpassed else "busiest"


class VariantResources:
    """The resources of a variant in a part of its runs; by default in their measured time."""

    def __init__(self, results: Replications, name: str, whole: Phase | None = None) -> None:
        self.results, self.name, self.outline = results, name, results.models[name]
        self.runs = [run for run in results.of(name) if len(run.windows) and run.measured_s > 0.0]
        grid = Grid(self.runs, [np.append(run.windows.start_s, run.end_s) for run in self.runs])
        masks = grid.masks(whole) if whole else list(map(measured_windows, self.runs))
        activities = activities_in(self.runs, self.outline, masks)
        self.windows = Windows(self.outline, grid, activities, whole or Phase.between("", 0.0, math.inf))
        self._usages: dict[tuple[Phase, ...], list[Usage]] = {}

    @cached_property
    def growing(self) -> list[str]:
        """The services, queues and outboxes whose backlog grows throughout the runs."""
        return list(growing_backlogs(self.runs, self.outline))

    @cached_property
    def _used(self) -> list[Usage]:
        return used_usages(self.results, self.name, self.windows) if self.runs else []

    @cached_property
    def whole_usages(self) -> list[Usage]:
        """The resources that were used and repeat no other, with one entry for all members of a family."""
        return distinct_usages(self._used, self.results, self.name)

    @cached_property
    def _families(self) -> list[Members]:
        return list(map(Members, self.whole_usages))

    def usages(self, phases: Sequence[Phase]) -> list[Usage]:
        """Return the resources that were used, with separate entries for members that differ in any of the phases."""
        if (key := tuple(phases)) not in self._usages:
            self._usages[key] = [usage for family in self._families for usage in family.usages(phases)]
        return self._usages[key]

    @cached_property
    def ranked(self) -> list[Usage]:
        """Each of `whole_usages`, and its busiest member if that stands out; the busiest resource first."""
        members: Iterator[Usage] = filter(None, (family.busiest() for family in self._families))
        return sorted([*members, *self.whole_usages], key=_rank)

    @property
    def all_used(self) -> list[Usage]:
        """`ranked`, followed by the resources that only repeat one of these."""
        return [*self.ranked, *sorted((usage for usage in self._used if usage not in self.ranked), key=_rank)]

    @property
    def busiest(self) -> BusiestResource | None:
        """The first of `ranked`; None if nothing with a limited capacity was used."""
        if not self.ranked or not (first := self.ranked[0]).mean_utilization:
            return None
        others = (usage.mean_utilization for usage in self.ranked if not usage.family.can_saturate)
        is_surpassed = max(others, default=0.0) > first.mean_utilization
        return BusiestResource(first.name, first.family.kind, first.mean_utilization, is_surpassed)


def _rank(usage: Usage) -> tuple[bool, float, bool, float]:
    """Among fully or equally used resources, slots come last, since their holders may only be waiting for a lock or a
    core."""
    utilization = round(usage.mean_utilization, COMPARED_DECIMALS)
    can_limit = usage.family.can_saturate and usage.mean_utilization > 0.0
    return not can_limit, -min(utilization, SATURATED), usage.is_slots, -utilization
