"""`Family`: the resources of one kind at all instances of a service, and their measures in one run."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from sim.core.recent import RecentValues
from sim.engine.observed.subjects import Resource
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.division import Divider
from sim.experiment.selection.saturation import saturated_windows
from sim.experiment.selection.windowed import Measures, Windowed, summed

MembersReader = Callable[[Sequence[str], Activity], Measures]

CACHE_BYTES = 32 << 20
OVERHEAD_BYTES = 400
"""The memory that the Python objects of one measure take, apart from its numbers."""


def _size_bytes(measures: Measures) -> int:
    return sum(one.amount.nbytes + one.base.nbytes + OVERHEAD_BYTES for one in measures.values())


_RECENT = RecentValues[Measures](CACHE_BYTES, _size_bytes)
"""An answer reads each resource about six times: to rank it, to find causes, and for its tables."""


@dataclass(frozen=True, eq=False)
class Family:
    """The resources of one kind at all instances of a service or all nodes of a pool, or else a single resource."""

    key: Resource
    kind: str
    """A key of `STATION_KINDS`, or the kind of a plugin or a process."""
    members: Mapping[str, Resource]
    """The resource of each instance or node. A single resource is its own member, under the name of its owner."""
    read: MembersReader
    """Measures some members: with a row for each if it can, and otherwise together."""
    services: tuple[str, ...] = ()
    """The services whose requests use it, where the outline says so."""
    divide: Divider | None = None
    """Divides its use among flows; by default by their time in `services`."""
    channel_pool: str = ""
    """The name of the pool, if it has the workers of a channel."""
    lock_name: str = ""
    """The name of a lock without its place: `config`, `rows of seats`."""
    is_computed: bool = False
    can_saturate: bool = True
    """False if full use delays nobody, as on a disk whose flushes each commit all waiting writes."""
    exhausted_at: float = 0.0
    """See `saturated_windows`."""
    cache_key: Hashable = None
    """Identifies `read` among the readers of a run, if its measures are to be cached. They must then not depend on
    the weights of the activity."""

    @property
    def is_of_nodes(self) -> bool:
        return self.kind in ("node", "disk")

    def measure(self, members: Sequence[str], activity: Activity) -> Measures:
        """Return the measures of some members together. They are `saturated` while at least one of them is."""
        return self._cached(self._measure, members, activity)

    def _measure(self, members: Sequence[str], activity: Activity) -> Measures:
        found = self._cached(self._read, members, activity)
        if "utilization" not in found:
            return summed(found)
        is_saturated = self.saturated(self._with_rows(found, members, activity), activity).any(axis=0)
        lengths_s = activity.lengths_s
        saturated = Windowed("saturated for", "time", "less", is_saturated * lengths_s, lengths_s, "sum")
        return summed(found) | {"saturated": saturated}

    def by_member(self, members: Sequence[str], activity: Activity) -> Measures:
        """Return measures whose amounts have shape (members, windows)."""
        return self._with_rows(self._cached(self._read, members, activity), members, activity)

    def saturated(self, by_member: Measures, activity: Activity) -> np.ndarray:
        """Return the windows in which each member was saturated, given the result of `by_member`."""
        if self.can_saturate and "utilization" in by_member:
            return saturated_windows(by_member, activity, self.exhausted_at)
        return np.zeros(next(iter(by_member.values())).amount.shape, bool)

    def _read(self, members: Sequence[str], activity: Activity) -> Measures:
        return self.read(members, activity)

    def _cached(self, method: MembersReader, members: Sequence[str], activity: Activity) -> Measures:
        if self.cache_key is None:
            return method(members, activity)
        key = self.cache_key, method.__name__, tuple(members)
        return _RECENT.get(activity.run, key, lambda: method(members, activity))

    def _with_rows(self, together: Measures, members: Sequence[str], activity: Activity) -> Measures:
        if next(iter(together.values())).amount.ndim > 1:
            return together
        each = [self.read([name], activity) for name in members] if len(members) > 1 else [together]
        return {
            name: one._replace(
                amount=np.array([own[name].amount for own in each]), base=np.array([own[name].base for own in each])
            )
            for name, one in together.items()
        }
