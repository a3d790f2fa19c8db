"""Group the segments of a timeline into strata, and choose those to simulate."""

from dataclasses import dataclass, field
from typing import Literal, NamedTuple

import numpy as np

from sim.experiment.long_run.budget import Cause
from sim.experiment.long_run.excerpts import GOLDEN_RATIO
from sim.experiment.long_run.latencies import Histograms
from sim.experiment.long_run.plan import EPISODE_WORK, Plan
from sim.experiment.long_run.segments import CHANGE, PARTS, Segments

BATCHES = 64
"""Each stretch of the timeline has this many batches, whose spread is the error of the timeline."""
MOST_MEMBERS, ENOUGH_MEMBERS = 1024, 256
"""The segments that a stratum keeps as candidates for simulation."""
ROUTINE_WORK, ROUTINE_COUNT, FREQUENT_COUNT = 30e6, 5, 100
"""A stratum is routine, and sampled in windows, if a plain simulation of this much work meets the first number of its
segments. One that does harm stays so only with the second number; excerpts of its own measure the harm sooner."""
WINDOW_TIMERS = 10.0
"""A window meets a timer at all ages if it is this many times as long. It has no earlier moves of instances."""
FIRST_POSITION = 0.995
"""The first segment to be simulated is among the most severe, so that a harmless one says much about the others."""
STRAINED_SAMPLES, STRAINED_RANGE = 6, 0.2
"""A strained stratum needs this many samples. After the first, they are taken from this most severe share."""
Kind = Literal["calm", "routine", "short", "long"]


class Sample(NamedTuple):
    """What one simulation has measured for a stratum."""

    position: float
    """Where its segment or window lies among all, from the least severe at 0 to the most severe at 1."""
    weights: np.ndarray
    """The real length of each part, relative to its simulated length and to the chance of choosing the segment."""
    counts: np.ndarray
    """Shape (parts, subjects, `subjects.COLUMNS`)."""
    load: np.ndarray
    """The items that would be expected without faults; shape (parts, subjects)."""
    latencies: Histograms
    cause: Cause
    kinds: tuple[str, ...] = ()
    """The `Track.kind` of each fault behind `cause`."""
    drift: np.ndarray | float = 0.0
    """For each subject, by how much the share of bad items still changed within the steady part."""
    waiting: np.ndarray | float = 0.0
    """For each subject, 1 if the items of the steady part wait for the repair, which the excerpt brings much too early.
    Added to that is the time in which their backlog drains, per second of the outage."""
    lasting: np.ndarray | float = 0.0
    """For each subject, the share of items that went on failing, however long after the repair."""
    phase: float = 0.0
    """Where its outage began among the ages of the timers, from 0 to 1."""
    age_weight: float = 1.0
    """The `Onset.weight` of that age, which `weights` include."""


class Choice(NamedTuple):
    position: float
    segment: Segments
    size: float
    """The segment was chosen with a probability in proportion to this."""
    load_at_s: float


def position_of(number: int) -> float:
    """Return the position of a stratum's sample. However many there are, they spread evenly."""
    return (FIRST_POSITION + number * GOLDEN_RATIO) % 1.0


@dataclass(eq=False)
class Stratum:
    """Segments that are taken to do the same harm, apart from chance, their length and the load."""

    kind: Kind
    members: Segments | None = None
    is_pool: bool = False
    """Whether it has all the kinds of segment that are too many to get strata of their own."""
    is_frequent: bool = False
    count: int = 0
    total_s: float = 0.0
    samples: list[Sample] = field(default_factory=list)
    pending: int = 0
    """The number of its own excerpts that are in flight."""
    growth: float | None = None
    """The harm after a segment of the mean length, relative to that after a shortened one; None if it is unknown."""
    is_strained: bool = False
    """Whether its first sample had failures or retries on a busy system. A similar outage may then overload it."""
    can_collapse: bool | None = None
    """Whether its faults have left the system in lasting overload (`overload_tests`); None if that is not tested."""
    work_per_s: float = 0.0
    """The highest work of a simulated second in its samples. Retries can make it far higher than planned."""
    exposure: float | None = None
    """The share of its time that follows the expiry of a timer which its excerpts do not cover (`timer_tests`)."""
    is_tested: bool = False
    timer_change: np.ndarray | None = None
    """By how much these timers change the harms, with shape (subjects, harms); None if no test has shown it."""

    def add(self, segments: Segments) -> None:
        self.count += len(segments)
        self.total_s += float(segments.length_s.sum())
        kept = segments[:: len(segments) // MOST_MEMBERS + 1]
        if self.members is None:
            self.members = kept
        elif len(self.members) < ENOUGH_MEMBERS and not self.next_number:
            self.members = Segments.joined([self.members, kept])

    @property
    def next_number(self) -> int:
        """The number of its next sample, counted from 0."""
        return len(self.samples) + self.pending

    @property
    def is_in_windows(self) -> bool:
        return self.kind in ("calm", "routine")

    @property
    def state(self) -> int:
        """The `Segments.state` of its first segment; 0 for the time without faults."""
        return int(self.members.state[0]) if self.members else 0

    @property
    def has_several_targets(self) -> bool:
        return self.members is not None and bool(np.ptp(self.members.identity))

    def choose(self, plan: Plan) -> Choice:
        """Return the next segment to simulate. Long ones are more likely, because more requests depend on them."""
        members = self.members
        assert members is not None
        load_at_s, level = members.level(plan.loads, plan.lengths, np.arange(1, len(members) + 1) * GOLDEN_RATIO % 1.0)
        # The first target counts as the most severe, since it is most often a primary.
        order = np.lexsort([members.length_s, -members.identity.astype(np.int64), level, members.active])
        sizes = (members.length_s + members.length_s.mean())[order]
        # The most severe segment of a pool says little about the others, and would bias the estimate.
        position = position_of(self.next_number + self.is_pool)
        if self.is_strained and self.next_number < STRAINED_SAMPLES:
            position = 1.0 - STRAINED_RANGE * position
        rank = int(sizes.cumsum().searchsorted(position * sizes.sum()))
        return Choice(position, members[order[rank : rank + 1]], float(sizes[rank]), float(load_at_s[order[rank]]))


class Strata:
    """All strata of a timeline, with their load in each batch. The first is the time without faults."""

    def __init__(self, plan: Plan, most: int) -> None:
        """At most `most` kinds of segment get a stratum of their own."""
        self._plan, self._most = plan, most
        self.all = [Stratum("calm")]
        self._numbers: dict[int, int] = {}
        self._pools: dict[Kind, int] = {}
        self.length_s = 0.0
        self.batch_load_s = np.zeros((0, 1, len(PARTS), 1 + len(plan.loads.curves)))
        """The load in each batch, stratum and part, as `Loads.between` gives it."""
        self.total_load_s = np.zeros(1 + len(plan.loads.curves))

    def numbers_of(self, segments: Segments) -> np.ndarray:
        """Return the position of each segment's stratum in `all`, or -1 for a kind that the timeline has not had."""
        keys, which = np.unique(segments.key, return_inverse=True)
        return np.array([self._numbers.get(key, -1) for key in keys.tolist()], int)[which]

    def add(self, segments: Segments, start_s: float, end_s: float) -> None:
        """Add the segments of the next stretch of the timeline. All stretches must have the same length."""
        loads = self._plan.loads
        self._add_strata(segments, end_s - start_s)
        numbers = self.numbers_of(segments)
        order = np.argsort(numbers, kind="stable")
        for rows in np.split(order, np.flatnonzero(np.diff(numbers[order])) + 1) if len(order) else ():
            self.all[numbers[rows[0]]].add(segments[rows])

        batches = np.minimum(((segments.start_s - start_s) / (end_s - start_s) * BATCHES).astype(int), BATCHES - 1)
        cells = batches * len(self.all) + numbers
        load_s: np.ndarray = np.zeros((BATCHES * len(self.all), *self.batch_load_s.shape[2:]))
        for part, starts_s, ends_s in segments.pieces(self._plan.lengths):
            for column, own_s in enumerate(loads.between(starts_s, ends_s).T):
                load_s[:, part, column] += np.bincount(cells, own_s, len(load_s))
        load_s = load_s.reshape(BATCHES, len(self.all), *load_s.shape[1:])

        total_s = loads.between(np.array([start_s]), np.array([end_s]))[0]
        new_strata = len(self.all) - self.batch_load_s.shape[1]
        self.batch_load_s = np.concatenate(
            [np.pad(self.batch_load_s, [(0, 0), (0, new_strata), (0, 0), (0, 0)]), load_s]
        )
        self.total_load_s += total_s
        self.length_s += end_s - start_s

    def _add_strata(self, segments: Segments, length_s: float) -> None:
        """Give each new kind of segment a stratum, those that cover the most time first."""
        keys, first, which, counts = np.unique(segments.key, True, True, True)
        covered_s = np.bincount(which, segments.recovered_s - segments.lead_s, len(keys))
        affordable_s = ROUTINE_WORK / (self._plan.work_per_s + EPISODE_WORK * self._plan.episodes_per_s)
        if self._plan.excerpts.moves or WINDOW_TIMERS * self._plan.ages.aimed_s > self._plan.window_s():
            affordable_s = 0.0
        is_long = segments[first].skipped_s(self._plan.lengths) > 0.0
        for index in np.argsort(-covered_s, kind="stable"):
            if (key := int(keys[index])) in self._numbers:
                continue
            kind: Kind = "long" if is_long[index] else "short"
            if len(self.all) <= self._most:
                met = counts[index] * affordable_s / length_s if kind == "short" and not self.length_s else 0.0
                self._numbers[key] = len(self.all)
                self.all.append(Stratum("routine" if met >= ROUTINE_COUNT else kind, is_frequent=met >= FREQUENT_COUNT))
                continue
            if kind not in self._pools:
                self._pools[kind] = len(self.all)
                self.all.append(Stratum(kind, is_pool=True))
            self._numbers[key] = self._pools[kind]

    def shares(self) -> np.ndarray:
        """Return the share of each subject's items in each stratum and part; shape (strata, parts, subjects)."""
        rates_per_s = self._plan.subjects.rates_per_s
        shares = self.batch_load_s.sum(axis=0) @ rates_per_s / self.items
        shares[0, CHANGE] = 1.0 - shares.sum(axis=(0, 1))
        return np.asarray(shares)

    @property
    def items(self) -> np.ndarray:
        """The items of each subject that the whole timeline would have without faults."""
        return np.asarray(np.maximum(self.total_load_s @ self._plan.subjects.rates_per_s, np.finfo(float).tiny))
