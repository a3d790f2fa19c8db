"""What the stations of a variant are measured from."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from sim.core.station_kinds import ComputedLimit
from sim.engine.observed._subjects import Resource
from sim.engine.observed.outline import Outline
from sim.engine.observed.periods import _measured_windows_s
from sim.engine.observed.run import Run
from sim.engine.observed.user_load import UserLoad
from sim.experiment._selection.activity import Activity, activities, activities_in, measured_windows
from sim.experiment._selection.family import Family
from sim.experiment._selection.periods import touched_periods
from sim.experiment._selection.resources import families_by_key
from sim.experiment._selection.use import Use

if TYPE_CHECKING:
    from sim.scenario.analysis.outlook import Outlook


@dataclass
class StationInputs:
    """The runs of a variant, restricted to the time that counts, and its model."""

    runs: Sequence[Run]
    outline: Outline
    whole_runs: Sequence[Run]
    """The same runs, with the time of faults."""
    outlook: Callable[..., Outlook | None] = lambda only_if_shown=False: None
    """Returns the static analysis, which is slow to load, as `Results.outlook` does."""

    @cached_property
    def load(self) -> UserLoad:
        return UserLoad(self.runs, lambda: outlook.attempts if (outlook := self.outlook()) else ())

    @cached_property
    def _activities(self) -> list[Activity]:
        """The whole runs, weighted by the time that counts."""
        whole = {run.replication: run for run in self.whole_runs}
        runs = [whole[run.replication] for run in self.runs]
        return activities_in(runs, self.outline, list(map(_counted_windows, runs, self.runs, strict=True)))

    @cached_property
    def _whole_activities(self) -> list[Activity]:
        return activities(self.whole_runs, self.outline)

    @cached_property
    def _families(self) -> dict[Resource, Family]:
        return families_by_key(self._whole_activities)

    def _use(self, family: Family, members: Sequence[str] | None = None) -> Use:
        return Use.of(family, self._activities, members)

    def _utilization(self, key: Resource, members: Sequence[str] | None = None) -> float:
        """Return the utilization of a resource of `select` in the time that counts; nan if there is none."""
        return self._use(self._families[key], members).value("utilization") if key in self._families else math.nan

    def computed_limits(self, *, only_if_shown: bool) -> Sequence[ComputedLimit]:
        return outlook.limits if (outlook := self.outlook(only_if_shown=only_if_shown)) else ()

    def carried_per_s(self, services: Sequence[str]) -> float:
        """Return the user requests a second whose calls some services completed."""
        return self.load.completed_per_s(self.load.endpoints_of(services))


def _counted_windows(whole: Run, part: Run) -> np.ndarray:
    """Return the windows of a run that a part of it covers."""
    edges_s, is_covered = np.append(whole.windows.start_s, whole.end_s), np.zeros(len(whole.windows), bool)
    for _, from_s, to_s in _measured_windows_s([part]):
        is_covered |= touched_periods((from_s, to_s), edges_s)
    return np.asarray(is_covered & measured_windows(whole))
