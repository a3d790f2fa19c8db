"""Merge the instances or nodes of a resource that are alike, and separate those that differ."""

from collections.abc import Sequence
from functools import cached_property

import numpy as np

from sim.core.names import NumberedName
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.family import Family
from sim.experiment.selection.saturation import SATURATED
from sim.experiment.selection.series import Phase, ratio
from sim.experiment.selection.usage import BUSY, Usage, Windows
from sim.experiment.selection.waits import requests_at

GAP = 0.15
"""The gap in utilization from which members differ."""
LOW_GAP, FACTOR = 0.05, 2.0
"""A smaller gap is enough if it is also this factor."""
STANDARD_ERRORS = 4.0
MOST_GROUPS = 3
PRESENT = 0.9
"""The share of a phase for which a member must run to be compared. One that boots is idle, but does not differ."""


def whole_usage(family: Family, windows: Windows) -> Usage:
    names = list(family.members)
    key = family.members[names[0]] if family.is_of_nodes and len(names) <= 1 else family.key
    return Usage(str(key), family, [names] * len(windows.activities), windows)


class Members:
    """Divides a family into rows. Members are given by their positions in it."""

    def __init__(self, whole: Usage) -> None:
        self.whole, self._family, self._windows = whole, whole.family, whole.windows
        self._names = list(whole.family.members)
        self._usages: dict[tuple[int, ...], Usage] = {}
        self._means_by_phase: dict[Phase, tuple[np.ndarray, float]] = {}

    @cached_property
    def _levels(self) -> list[tuple[np.ndarray, np.ndarray]]:
        return [_member_levels(self._family, activity) for activity in self._windows.activities]

    def usages(self, phases: Sequence[Phase]) -> list[Usage]:
        """Return one row if the members are alike in all phases, and otherwise one for each group."""
        if len(self._names) < 2 or not self.whole.mean("utilization") > 0.0:
            return [self.whole]
        means = [self._means(phase) for phase in (self._windows.whole, *self._windows.lasting(phases))]
        groups = [list(range(len(self._names)))]
        while len(groups) < MOST_GROUPS and (upper := _busier_members(means, groups[0])):
            groups[:1] = [upper, sorted(set(groups[0]) - set(upper))]
        groups = [part for group in groups for part in self._by_saturation(group)]
        if len(groups) == 1 and (leaders := self._changing_leaders(means[0][0])):
            return [leaders, self._others(leaders) if self.whole.saturated_s else self.whole]
        return list(map(self._usage, groups)) if len(groups) > 1 else [self.whole]

    def busiest(self) -> Usage | None:
        """Return the busiest member, or that of each run, if the members differ in the whole time."""
        first = max(self.usages(()), key=lambda usage: usage.mean_utilization)
        if first is self.whole:
            return None
        if any(names != first.members[0] for names in first.members):
            return first
        utilizations = first.use.member_values("utilization")
        return self._usage([self._names.index(max(utilizations, key=utilizations.__getitem__))])

    def _by_saturation(self, group: list[int]) -> list[list[int]]:
        """Divide a group in two if only a few of its members were ever saturated."""
        saturated = {name for own in self.whole.use.saturated_s for name in own}
        few = [position for position in group if self._names[position] in saturated]
        is_divided = 0 < 2 * len(few) <= len(group) and all(
            len(own) in (0, len(saturated)) for own in self.whole.use.saturated_s
        )
        return [few, sorted(set(group) - set(few))] if is_divided else [group]

    def _means(self, phase: Phase) -> tuple[np.ndarray, float]:
        """Return the utilizations in a phase with shape (runs, members), and the standard error of a member's mean."""
        if phase not in self._means_by_phase:
            self._means_by_phase[phase] = self._measure_means(phase)
        return self._means_by_phase[phase]

    def _measure_means(self, phase: Phase) -> tuple[np.ndarray, float]:
        rows, variances, windows = [], [], 0
        for (busy, running), mask in zip(self._levels, self._windows.grid.masks(phase), strict=True):
            present = running @ mask
            rows.append(ratio(busy @ mask, np.where(present >= PRESENT * mask.sum(), present, 0.0)))
            if mask.any():
                in_phase = busy[:, mask]
                variances.append((in_phase - in_phase.mean(axis=0)).var(axis=1).mean())
                windows += int(mask.sum())
        return np.array(rows), float(np.sqrt(np.mean(variances) / windows)) if windows else 0.0

    def _changing_leaders(self, means: np.ndarray) -> Usage | None:
        """Return the busiest member of each run if it stands out, as when the seed decides who gets a hot key."""
        saturated_s = self.whole.use.saturated_s
        leaders = [
            [max(own, key=own.__getitem__) if own else self._names[position]]
            for own, position in zip(saturated_s, np.nan_to_num(means).argmax(axis=1), strict=True)
        ]
        ranked = np.sort(np.nan_to_num(means), axis=1).mean(axis=0)
        is_busier = not np.isnan(means).any() and ranked[-1] - ranked[:-1].mean() >= GAP
        are_few_saturated = 0 < 2 * max(map(len, saturated_s)) <= len(self._names)
        if all(one == leaders[0] for one in leaders) or not (is_busier or are_few_saturated):
            return None
        return self._named(f"{self._family.key} (busiest in each run)", leaders, differs=True)

    def _others(self, leaders: Usage) -> Usage:
        """Return the members besides the leaders. A row of all members would repeat their saturation."""
        others = [[name for name in self._names if name not in own] for own in leaders.members]
        return self._named(f"{self._family.key} (the others)", others, differs=False)

    def _usage(self, group: Sequence[int]) -> Usage:
        if tuple(group) not in self._usages:
            names, differs = [self._names[position] for position in group], 2 * len(group) <= len(self._names)
            by_run = [names] * len(self._windows.activities)
            self._usages[tuple(group)] = self._named(self._label(names), by_run, differs=differs)
        return self._usages[tuple(group)]

    def _named(self, name: str, members: Sequence[Sequence[str]], *, differs: bool) -> Usage:
        usage = Usage(name, self._family, members, self._windows, differs, shares_nodes=self.whole.shares_nodes)
        if not self._family.is_of_nodes and (total := self._calls_at(self.whole.members)):
            usage.call_share = self._calls_at(members) / total
        return usage

    def _calls_at(self, instances: Sequence[Sequence[str]]) -> float:
        """Return the calls that some instances of each run got, in all runs together."""
        service, runs = self._windows.outline.service(self._family.services[0]), self._windows.activities
        calls = (
            requests_at(run, service, names) @ (run.weights > 0.0) for run, names in zip(runs, instances, strict=True)
        )
        return float(sum(own.sum() for own in calls))

    def _label(self, names: Sequence[str]) -> str:
        family, outline = self._family, self._windows.outline
        if len(names) <= 1:
            return str(family.members[names[0]])
        places = () if family.is_of_nodes else outline.service(family.services[0]).all_placed_instances
        nodes = {place.name: place.node for place in places}
        sites = {name: outline.sites.get(nodes.get(name, name)) for name in self._names}
        if {name for name, site in sites.items() if site == sites[names[0]]} == set(names):
            return f"{family.key} in {sites[names[0]]}"
        return str(family.members[names[0]]).removesuffix(names[0]) + _abbreviated(names)


def _abbreviated(names: Sequence[str]) -> str:
    """Return some names as a range (`app-1…4`), as a short list, or as the first and the number of the others."""
    parsed = [NumberedName.parse(name) for name in names]
    numbers = sorted(name.number for name in parsed if name.number is not None)
    is_one_group = len({name.group for name in parsed}) == 1 and len(numbers) == len(names)
    if len(names) > 2 and is_one_group and numbers[-1] - numbers[0] == len(numbers) - 1:
        return f"{parsed[0].group}-{numbers[0]}…{numbers[-1]}"
    return ", ".join(names) if len(names) < 4 else f"{names[0]} and {len(names) - 1} more"


def _member_levels(family: Family, activity: Activity) -> tuple[np.ndarray, np.ndarray]:
    """Return each member's utilization and the share of the time that it ran, both with shape (members, windows)."""
    used = family.by_member(list(family.members), activity)["utilization"]
    capacity = np.broadcast_to(used.base / activity.lengths_s, used.amount.shape)
    running = np.nan_to_num(ratio(capacity, capacity.max(axis=1, keepdims=True)))
    return np.nan_to_num(ratio(used.amount, used.base)) * running, running


def _busier_members(means: Sequence[tuple[np.ndarray, float]], group: Sequence[int]) -> list[int]:
    """Return the members of a group that are clearly busier than the others, in the phase in which they are busiest.

    The first phase is the whole time. In a shorter one, a difference counts only between busy members and the rest.
    """
    best: tuple[float, list[int]] = 0.0, []
    for number, (by_run, error) in enumerate(means):
        measured = by_run[~np.isnan(by_run).all(axis=1)]
        pooled = measured.sum(axis=0) / (len(measured) or np.nan)
        ranked = sorted((one for one in group if not np.isnan(pooled[one])), key=lambda one: -pooled[one])
        if not (size := _upper_size(pooled[ranked], error)):
            continue
        upper, lower = ranked[:size], ranked[size:]
        is_in_every_run = (measured[:, upper].min(axis=1) > measured[:, lower].mean(axis=1) + LOW_GAP / 2.0).all()
        if is_in_every_run and (not number or pooled[upper[0]] >= BUSY):
            best = max(best, (float(pooled[upper].mean()), sorted(upper)))
    return best[1]


def _upper_size(ranked: np.ndarray, error: float) -> int:
    """Return how many of some falling utilizations stand out: the saturated ones, or those above the largest gap."""
    if len(ranked) < 2:
        return 0
    noise, saturated = STANDARD_ERRORS * error, int((ranked >= SATURATED).sum())
    if ranked[0] >= SATURATED > ranked.mean() and ranked[0] - ranked[saturated:].mean() > max(noise, LOW_GAP):
        return saturated
    size = int(np.diff(ranked).argmin()) + 1
    above, below = ranked[size - 1], ranked[size]
    return size if above - below >= max(noise, LOW_GAP if above >= FACTOR * below else GAP) else 0
