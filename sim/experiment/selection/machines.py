"""Find the resources of `select` by the kinds and names that the released tables of gauges give them."""

from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property

import numpy as np

from sim.core.station_kinds import PROCESS_RESOURCE
from sim.engine.observed.more_windows import Columns
from sim.experiment.selection.activity import Activity, ratio
from sim.experiment.selection.family import Family
from sim.experiment.selection.resources import families_by_key
from sim.experiment.selection.use import Use

THREADS = "threads"
"""The kind of the workers of an instance, which have no gauge of their own."""
GAUGE_KINDS = ("instance", "node", "disk", "link", "queue", "workers", PROCESS_RESOURCE)


class Machines:
    """The cores of instances and nodes, and the other gauged resources, in the period that some activities weight."""

    def __init__(self, activities: Sequence[Activity]) -> None:
        self.activities = activities
        self._levels: dict[tuple[Family, Activity], dict[str, dict[str, np.ndarray]]] = {}

    @cached_property
    def _members(self) -> dict[tuple[str, str], tuple[Family, str]]:
        """The family of each (kind, name), and its name as a member of that."""
        return {
            (kind, f"{member} {suffix}".rstrip()): (family, member)
            for family in families_by_key(self.activities).values()
            for kind, suffix in _gauge_kind(family)
            for member in family.members
        }

    def names(self, kind: str) -> list[str]:
        return [name for own_kind, name in self._members if own_kind == kind]

    def value(self, kind: str, name: str, measure: str = "utilization") -> float:
        """Return a measure of one resource as `select` does; 0 if there is no such resource, or it never ran."""
        return self.values(kind, [name], measure).get(name, 0.0)

    def values(self, kind: str, names: Iterable[str], measure: str = "utilization") -> dict[str, float]:
        """Return a measure of each of some resources that exists and ran."""
        by_family: dict[Family, dict[str, str]] = {}
        for name in (name for name in names if (kind, name) in self._members):
            family, member = self._members[kind, name]
            by_family.setdefault(family, {})[member] = name
        return {
            name_of[member]: value
            for family, name_of in by_family.items()
            for member, value in Use.of(family, self.activities, name_of).member_values(measure).items()
        }

    def series(self, activity: Activity, kind: str, name: str, measure: str = "utilization") -> np.ndarray | None:
        """Return `utilization` or `held` in each window of one run: 0 while it was down, and None if it has none."""
        if (kind, name) not in self._members:
            return None
        family, member = self._members[kind, name]
        if (family, activity) not in self._levels:
            rows = family.by_member(list(family.members), activity)
            self._levels[family, activity] = {
                own: dict(zip(family.members, ratio(rows[own].amount, rows[own].base), strict=True))
                for own in ("utilization", "held")
                if own in rows
            }
        return self._levels[family, activity].get(measure, {}).get(member)

    def columns(self, activity: Activity, kind: str, names: Iterable[str]) -> Iterator[Columns]:
        """Yield the released time series of some objects of any kind, with the `utilization` of `select`."""
        for name, columns in activity.run.windows.columns_of_scopes(kind, names):
            utilization = self.series(activity, kind, name) if kind in GAUGE_KINDS else None
            yield columns if utilization is None else columns | {"utilization": utilization}


def _gauge_kind(family: Family) -> Iterator[tuple[str, str]]:
    """Yield the kind of a family's gauges, if it has any, and what follows a member's name in theirs."""
    if family.kind == "cpu":
        yield "instance", ""
    elif family.kind == "workers":
        yield "workers" if family.channel_pool else THREADS, family.channel_pool
    elif family.kind == PROCESS_RESOURCE:
        yield family.kind, family.key.kind
    elif family.kind in GAUGE_KINDS and not family.is_computed:
        yield family.kind, ""
