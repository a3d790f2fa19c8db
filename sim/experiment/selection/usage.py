"""The use of some members of a family of resources, as a row of a table."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.engine.observed.outline import Outline
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.family import Family
from sim.experiment.selection.series import Grid, Phase, Series
from sim.experiment.selection.use import Use

BUSY = 0.7
FEWEST_WINDOWS = 5


class Windows(NamedTuple):
    """The runs of a variant that have time series, and the time that the tables cover."""

    outline: Outline
    grid: Grid
    activities: Sequence[Activity]
    """The runs, weighted by `whole`."""
    whole: Phase

    def lasting(self, phases: Sequence[Phase]) -> list[Phase]:
        """Return the phases with so many windows, in all runs together, that their mean is more than a moment."""
        return [phase for phase in phases if sum(mask.sum() for mask in self.grid.masks(phase)) >= FEWEST_WINDOWS]


@dataclass(eq=False)
class Usage:
    """A row of the table of resources. `members` has its instances or nodes in each run."""

    name: str
    family: Family
    members: Sequence[Sequence[str]]
    windows: Windows
    differs: bool = False
    """Whether these are the few members whose use differs from that of the others."""
    call_share: float = math.nan
    """Their share of the calls of the service, if they are only some of its instances."""
    shares_nodes: bool = False
    """Whether it is the CPU of a service whose nodes have a row of their own."""

    @cached_property
    def use(self) -> Use:
        return Use(self.family, self.windows.activities, self.members)

    def series(self, measure: str) -> Series | None:
        if not all(measure in measures for measures in self.use.measures):
            return None
        return Series.of(self.windows.grid, [measures[measure] for measures in self.use.measures])

    def mean(self, measure: str) -> float:
        """Return a measure in the whole time, as `select` does, or nan if the resource lacks it."""
        return self.use.value(measure)

    @cached_property
    def mean_utilization(self) -> float:
        """The utilization in the whole time, which is 0 if the capacity is unlimited."""
        return self.use.value_or("utilization", 0.0)

    @cached_property
    def utilization(self) -> Series:
        """The utilization, which has no values if the capacity is unlimited."""
        zeros = [np.zeros_like(activity.lengths_s) for activity in self.windows.activities]
        return self.series("utilization") or Series(self.windows.grid, zeros, zeros)

    @property
    def is_busiest_lock(self) -> bool:
        """Whether it has a lock for each key, so that its utilization is that of each window's busiest one."""
        return bool(self.family.lock_name) and not self.series("capacity")

    @property
    def is_slots(self) -> bool:
        """Whether it is a pool of workers or connections."""
        return self.family.kind in ("workers", "pool")

    @property
    def only_flushes(self) -> bool:
        """Whether it is a disk that only logs use. It is busy long before it limits anything."""
        return self.family.kind == "disk" and not self.family.can_saturate

    @cached_property
    def saturated_windows(self) -> list[np.ndarray]:
        """The windows of each run in which at least one of its members was saturated."""
        return [np.asarray(mask.any(axis=0)) for mask in self.use.saturated]

    @cached_property
    def saturated_s(self) -> float:
        """The mean time per run for which at least one of its members was saturated."""
        return time_s if (time_s := self.mean("saturated")) > 0.0 else 0.0
