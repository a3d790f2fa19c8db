"""The figures of resources in a period, for the views of `select`: its measures, merged as it merges them."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from sim.experiment.selection.activity import Activity
from sim.experiment.selection.family import Family
from sim.experiment.selection.windowed import Measures, Windowed


@dataclass(eq=False)
class Use:
    """Some members of a resource, in the period that the activities weight."""

    family: Family
    activities: Sequence[Activity]
    members: Sequence[Sequence[str]]
    """The chosen members in each run."""

    @classmethod
    def of(cls, family: Family, activities: Sequence[Activity], members: Iterable[str] | None = None) -> Use:
        """Return the same members in all runs; by default all."""
        return cls(family, activities, [list(family.members if members is None else members)] * len(activities))

    @cached_property
    def measures(self) -> list[Measures]:
        return list(map(self.family.measure, self.members, self.activities, strict=True))

    def has(self, measure: str) -> bool:
        return any(measure in own for own in self.measures)

    def value(self, measure: str) -> float:
        """Return a measure as `select` does; nan if the resource lacks it, or nothing was measured."""
        return float(merged([own.get(measure) for own in self.measures], self.activities))

    def value_or(self, measure: str, default: float) -> float:
        return default if math.isnan(value := self.value(measure)) else value

    def member_values(self, measure: str) -> dict[str, float]:
        """Return a measure of each member that ran, as `select` does. All runs must have the same members."""
        if not self.activities:
            return {}
        by_run = [self.family.by_member(self.members[0], activity).get(measure) for activity in self.activities]
        values = np.broadcast_to(merged(by_run, self.activities), len(self.members[0])).tolist()
        return {name: value for name, value in zip(self.members[0], values, strict=True) if not math.isnan(value)}

    def by_member(self, measure: str) -> dict[str, list[float]]:
        """Return a measure of each member in each run; nan where it did not run."""
        found: dict[str, list[float]] = {}
        for number, (members, activity) in enumerate(zip(self.members, self.activities, strict=True)):
            if rows := self.family.by_member(members, activity).get(measure):
                for name, value in zip(members, merged([rows], [activity]).tolist(), strict=True):
                    found.setdefault(name, [math.nan] * len(self.activities))[number] = value
        return found

    @cached_property
    def saturated(self) -> list[np.ndarray]:
        """The windows of the period in which each member was saturated; shape (members, windows) for each run."""
        found = []
        for members, activity, measures in zip(self.members, self.activities, self.measures, strict=True):
            mask = np.zeros((len(members), len(activity.weights)), bool)
            if "saturated" in measures and measures["saturated"].amount.any():
                mask = self.family.saturated(self.family.by_member(members, activity), activity)
            found.append(mask & (activity.weights > 0.0))
        return found

    @cached_property
    def saturated_s(self) -> list[dict[str, float]]:
        """For each run, the seconds of the members that were saturated."""
        return [
            {name: time_s for name, time_s in zip(members, (mask @ activity.lengths_s).tolist(), strict=True) if time_s}
            for members, activity, mask in zip(self.members, self.activities, self.saturated, strict=True)
        ]


def merged(by_run: Sequence[Windowed | None], activities: Sequence[Activity]) -> np.ndarray:
    """Return a measure in the period of some runs, for each member if it has rows; nan if nothing was measured.

    A ratio pools the runs, and a sum is a mean per run.
    """
    amount, base = np.zeros(()), np.zeros(())
    for measure, activity in zip(by_run, activities, strict=True):
        if measure and measure.how == "sum":
            amount, base = amount + measure.amount @ (activity.weights > 0.0), base + activity.weights.any()
        elif measure:
            weights = activity.weights / activity.lengths_s
            amount, base = amount + measure.amount @ weights, base + measure.base @ weights
    return np.asarray(amount / np.where(base > 0.0, base, np.nan))
