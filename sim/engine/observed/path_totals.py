"""Where the followed requests and jobs of a run spent their time, and where they failed."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from sim.engine.observed.period_table import SeriesKey
from sim.engine.observed.subjects import Call, Instance, Service
from sim.kernel.state.codes import OUTCOMES
from sim.model.reporting.waits import Wait

ENDINGS = (*OUTCOMES, "unfinished")
Watched = Call | Service | Instance


@dataclass(frozen=True)
class PathFocus:
    """What a replay follows, in place of the sample of an ordinary run."""

    time_ranges: Sequence[tuple[float, float]] = ()
    """Count the items that began in these sorted ranges, in seconds; all if there are none."""
    watched: Sequence[Watched] = ()
    """Besides requests and jobs, count these calls, and the requests that these servers handle."""
    only_index: int | None = None
    """Follow only the request with this number in each traffic class, and keep its paths."""


class Segment(NamedTuple):
    from_s: float
    to_s: float
    wait: Wait


class CriticalPath(NamedTuple):
    """One request or job. Its segments cover the time from its request's start to its end, without gaps."""

    key: SeriesKey
    ending: str
    started_s: float
    ended_s: float
    segments: Sequence[Segment]


@dataclass
class FollowedItems:
    """Some of the followed requests and jobs, one by one, so that the same ones can be compared between variants."""

    group: np.ndarray
    """The group of each item in `PathTotals`."""
    index: np.ndarray
    """The number of each item's request in its traffic class."""
    started_s: np.ndarray
    latency_s: np.ndarray
    weight: np.ndarray
    """The number of items for which each one stands."""
    entries: np.ndarray
    """The number of entries of each item. They follow those of the item before."""
    entry_label: np.ndarray
    entry_s: np.ndarray
    entry_calls: np.ndarray


@dataclass
class PathTotals:
    """A *group* has the items with one key, one ending and one latency class. An *entry* is one row of a group."""

    keys: list[SeriesKey | None]
    """None stands for a call or a server that a replay has watched."""
    labels: list[Wait]
    """The label of a failure has its reason in place of the activity."""
    key: np.ndarray
    """Of each group: its position in `keys`."""
    ending: np.ndarray
    """Of each group: its position in ENDINGS."""
    latency_class: np.ndarray
    items: np.ndarray
    """Of each group: the number of items for which its samples stand."""
    samples: np.ndarray
    entry_group: np.ndarray
    entry_label: np.ndarray
    is_failure: np.ndarray
    amount: np.ndarray
    """The seconds that all items of a group spent on each entry, or the number of their failures there."""

    # These two are None in a folder that did not record them.
    calls: np.ndarray | None = None
    """The number of calls whose time each entry sums, over all items of its group."""
    followed: FollowedItems | None = None

    # Only a replay has the rest.
    watched: list[frozenset[Watched]] = field(default_factory=list)
    """For each key, the watched subjects to which it belongs."""
    slowest: list[tuple[float, str, int]] = field(default_factory=list)
    """Of each group: the longest latency in seconds, with the traffic class and the number of its request."""
    paths: list[CriticalPath] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.labels = [Wait(*label) for label in self.labels]  # JSON turns the named tuples into lists
