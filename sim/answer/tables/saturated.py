"""The resources that were saturated, each named once."""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from sim.answer.tables.holders import Holder, main_holder
from sim.experiment.selection.usage import Usage
from sim.experiment.selection.use import Use
from sim.experiment.selection.variant_resources import VariantResources

MOST_AT_ONCE = 0.7
"""The mean share of some members that must be saturated at the same time for a sentence about all of them."""
SOME_AT_ONCE = 0.5
"""Likewise for one of them to stand for the others."""


class SaturatedResource(NamedTuple):
    """The members of one family of resources that were saturated, such as the CPU of some instances of a service."""

    name: str
    """Such as `workers of shipments`, `CPU of shipments (3 instances)` or `CPU of product-4`."""
    group: str
    """The whole family, such as `CPU of shipments`: the same in all variants, and a name for `select`."""
    subjects: tuple[str, ...]
    """Names for `select(resource=…)`: the group, or else its saturated members, the longest first."""
    saturated_s: float
    """The `saturated` of the group: the time per run in which at least one of the subjects was saturated."""
    utilization: float
    """The `utilization` of the first subject, in `replications`."""
    holder: Holder | None
    """The main flow at the subjects while each was saturated; None if the runs do not show it."""
    replications: tuple[int, ...] = ()
    """If the members differ from run to run, the runs in which the first subject is one of them. Empty means all."""
    services: tuple[str, ...] = ()
    """The services whose requests use it, where the outline says so."""
    is_intermittent: bool = False
    """Whether its members were saturated at different times, so that none of them stands for the others."""


def saturated_in(series: VariantResources) -> list[SaturatedResource]:
    """Return the resources that were saturated in any run of a variant, the longest first."""
    found = [_of_saturated_members(usage) for usage in series.whole_usages if usage.saturated_s]
    return sorted(found, key=lambda resource: (-resource.saturated_s, -resource.utilization))


def _of_saturated_members(whole: Usage) -> SaturatedResource:
    """Name the members of a family that were saturated: the whole family if most that ran were so at the same time."""
    by_run, holder = whole.use.saturated_s, main_holder(whole.use)
    total_s = sum(map(Counter, by_run), Counter[str]())
    members = sorted(total_s, key=lambda name: -total_s[name])
    if len(members) <= 1 and len(whole.members[0]) > 1:
        return _describe(whole, str(whole.family.members[members[0]]), members, holder)
    counts, running = _counts_while_saturated(whole)
    if counts.sum() >= MOST_AT_ONCE * running.sum():
        return _describe(whole, whole.name, [], holder)
    most = int(counts.max())
    amount = "one" if most == 1 else str(most) if counts.mean() >= MOST_AT_ONCE * most else f"up to {most}"
    is_same_in_all_runs = all(own.keys() == total_s.keys() for own in by_run if own)
    runs = [] if is_same_in_all_runs else [number for number, own in enumerate(by_run) if members[0] in own]
    found = _describe(whole, _counted_name(whole, amount, most), members, holder, runs)
    return found._replace(is_intermittent=bool(counts.mean() < SOME_AT_ONCE * len(members)))


def _counts_while_saturated(whole: Usage) -> tuple[np.ndarray, np.ndarray]:
    """Return the saturated and the running members, in each window of any run in which some member was saturated."""
    counts, running = [], []
    for members, activity, mask in zip(whole.members, whole.use.activities, whole.use.saturated, strict=True):
        windows = mask.any(axis=0)
        capacities = whole.family.by_member(members, activity)["utilization"].base
        counts.append(mask.sum(axis=0)[windows])
        running.append((np.broadcast_to(capacities, mask.shape) > 0.0).sum(axis=0)[windows])
    return np.concatenate(counts), np.concatenate(running)


def _counted_name(whole: Usage, amount: str, count: int) -> str:
    """Return a name such as `CPU of shipments (3 instances)`, or `disk of the data nodes (one node)`."""
    noun = "node" if whole.family.is_of_nodes else "instance"
    return f"{whole.name} ({amount} {noun}{'' if count == 1 else 's'})"


def _describe(
    whole: Usage, name: str, members: Sequence[str], holder: Holder | None, runs: Sequence[int] = ()
) -> SaturatedResource:
    """Return some members of a family, or all of it. `runs` are the positions of the runs for the utilization."""
    activities = [whole.use.activities[number] for number in runs]
    first = Use.of(whole.family, activities or whole.use.activities, members[:1]) if members else whole.use
    subjects = tuple(str(whole.family.members[member]) for member in members) or (whole.name,)
    replications = tuple(one.run.replication for one in activities)
    figures = whole.saturated_s, first.value("utilization")
    return SaturatedResource(name, whole.name, subjects, *figures, holder, replications, whole.family.services)
