"""Divide a timeline into segments, in each of which the same faults are active, and classify them.

The requests of a segment count in up to three parts. `CHANGE` has those just after its start and just before its end,
`STEADY` the rest of a long segment, and `AROUND` those in the time without faults before and after it. A request counts
where it was sent.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, fields, replace
from functools import cache

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.experiment.long_run.load import Loads
from sim.experiment.long_run.timeline import Roles, Spans, Timeline, Track, union_of_spans

CHANGE, STEADY, AROUND = PARTS = range(3)
SHORTEST_S = 1e-3
"""An occurrence without any duration, such as a restart, gets a segment of this length."""
Piece = tuple[int, np.ndarray, np.ndarray]
"""A part, and the start and end of one of its time ranges in each segment."""


@dataclass(frozen=True)
class Lengths:
    """The lengths of the phases of an excerpt, in seconds."""

    settle_s: float
    """The time that the system gets to react to a change."""
    steady_s: float
    """The time after that, whose failure rate stands for the rest of a long segment."""
    patience_s: float
    """Requests that were sent this long before a change may still be affected by it."""
    recovery_s: float
    """The time after the last repair in which requests may still fail."""
    job_s: float = 0.0
    """The longest round of a rare job, or the longest operation. Neither is ever shortened."""
    wait_s: float = 0.0
    """The longest time that a client waits, or that a deadline allows."""

    @property
    def hold_s(self) -> float:
        """The longest time for which a segment without a job is simulated."""
        return self.settle_s + self.steady_s + self.patience_s

    @property
    def drain_s(self) -> float:
        """The time that the work of an excerpt gets to end."""
        return 2.0 * max(self.hold_s, self.job_s, self.wait_s)

    def settle_after_s(self, is_repair: np.ndarray) -> np.ndarray:
        """Return the time to settle in each segment. After a repair, the faults that remain have had theirs."""
        return np.where(is_repair, min(self.recovery_s, self.settle_s), self.settle_s)


@dataclass(frozen=True, eq=False)
class Segments:
    """The segments with an active fault or job, as arrays of shape (segments,)."""

    lead_s: np.ndarray
    """The start of the time without faults that counts before the segment."""
    start_s: np.ndarray
    end_s: np.ndarray
    recovered_s: np.ndarray
    """The end of the time without faults that counts after it."""
    state: np.ndarray
    """A hash of the kinds of the active tracks, and of the roles of the instances that are down."""
    key: np.ndarray
    """A hash of the state, the state before it, and whether the segment is long."""
    active: np.ndarray
    """The number of active tracks."""
    identity: np.ndarray
    """The sum of their positions, counted from 1. It tells segments of the same state apart."""
    is_repair: np.ndarray
    """Whether the segment begins with the end of a fault, and has no job."""
    has_job: np.ndarray
    """Whether a rare job or an operation is active."""
    age_s: np.ndarray
    """The time for which any other faults have been active without a break when it begins."""

    def __len__(self) -> int:
        return len(self.start_s)

    def __getitem__(self, chosen: np.ndarray | slice) -> Segments:
        return Segments(*(getattr(self, column.name)[chosen] for column in fields(self)))

    @classmethod
    def joined(cls, parts: Sequence[Segments]) -> Segments:
        return cls(*(np.concatenate([getattr(part, column.name) for part in parts]) for column in fields(cls)))

    @property
    def length_s(self) -> np.ndarray:
        return np.asarray(self.end_s - self.start_s)

    def since(self, origin_s: float) -> Segments:
        """Return the segments with their times counted from an origin."""
        times = ("lead_s", "start_s", "end_s", "recovered_s")
        return replace(self, **{name: getattr(self, name) - origin_s for name in times})

    def skipped_s(self, lengths: Lengths) -> np.ndarray:
        """Return the part of each segment that an excerpt leaves out. A segment that has any is *long*."""
        simulated_s = lengths.settle_after_s(self.is_repair) + lengths.steady_s + lengths.patience_s
        return np.where(self.has_job, 0.0, np.maximum(self.length_s - simulated_s, 0.0))

    def level(self, loads: Loads, lengths: Lengths, shares: np.ndarray | float) -> tuple[np.ndarray, np.ndarray]:
        """Return the time whose load each segment's excerpt begins with, and the `Loads.level` that decides its harm.

        A long segment has several loads, of which `shares` choose one by its position in the segment.
        """
        skipped_s = self.skipped_s(lengths)
        starts_s, is_long = self.start_s + skipped_s * shares, skipped_s > 0.0
        settled_s = starts_s + lengths.settle_after_s(self.is_repair) * is_long
        return starts_s, loads.level(settled_s, np.where(is_long, lengths.steady_s, np.maximum(self.length_s, 1.0)))

    def pieces(self, lengths: Lengths) -> Iterator[Piece]:
        """Yield the time ranges of the parts. Those that a segment lacks are empty."""
        is_long = self.skipped_s(lengths) > 0.0
        settled_s = np.where(is_long, self.start_s + lengths.settle_after_s(self.is_repair), self.end_s)
        ending_s = np.where(is_long, self.end_s - lengths.patience_s, self.end_s)
        yield AROUND, self.lead_s, self.start_s
        yield CHANGE, self.start_s, settled_s
        yield STEADY, settled_s, ending_s
        yield CHANGE, ending_s, self.end_s
        yield AROUND, self.end_s, self.recovered_s


@cache
def _hash(text: str) -> np.uint64:
    return np.uint64(stream_key(0, 0, text))


class Segmenter:
    """Divides the timelines of some tracks."""

    def __init__(self, tracks: Sequence[Track], roles: Roles) -> None:
        tracks_of: dict[str, list[int]] = {}
        for number, track in enumerate(tracks):
            for instance in roles.taken_down_by(track.fault) if track.fault else ():
                tracks_of.setdefault(instance, []).append(number)
        self._shared: dict[tuple[int, ...], list[np.uint64]] = {}
        """The instances that several tracks take down, such as a host and its zone. The active kinds do not tell how
        many of them are down, so the state counts them."""
        for instance, numbers in tracks_of.items():
            if len(numbers) > 1:
                self._shared.setdefault(tuple(numbers), []).append(_hash(roles.of_instance[instance]))

    def divide(self, timeline: Timeline, start_s: float, end_s: float, lengths: Lengths) -> Segments:
        """Return the segments between two times, which cut those that cross them."""
        spans_s = [_clipped(own, start_s, end_s) for own in timeline.part(start_s, end_s).spans_s]
        steps = [
            (own, _hash(track.kind), 1, number, int(track.is_whole))
            for number, (track, own) in enumerate(zip(timeline.tracks, spans_s, strict=True), 1)
        ]
        for numbers, hashes in self._shared.items():
            joint_hash = np.sum(np.array(hashes), dtype=np.uint64)
            steps.append((union_of_spans([spans_s[number] for number in numbers]), joint_hash, 0, 0, 0))
        edges_s, (state, active, identity, jobs) = _running_sums(steps, start_s, end_s)

        before, after = np.append(np.uint64(0), state[:-1]), np.append(state[1:], np.uint64(0))
        length_s, is_calm = np.diff(edges_s), active == 0
        # A fault that begins while a job runs harms a request that was sent earlier, so such segments are kept apart.
        key = state * _hash("state") + before * _hash("before") + np.where(jobs > 0, after, 0) * _hash("after")
        is_repair = (active < np.append(active[0], active[:-1])) & (jobs == 0)

        lead_s = np.where(is_calm, np.minimum(length_s / 2.0, lengths.patience_s), 0.0)
        lead_s[-1] = 0.0
        recovery_s = np.where(is_calm, np.minimum(length_s - lead_s, lengths.recovery_s), 0.0)
        leads_s, recovered_s = edges_s[:-1] - np.append(0.0, lead_s[:-1]), edges_s[1:] + np.append(recovery_s[1:], 0.0)
        times_s = leads_s, edges_s[:-1], edges_s[1:], recovered_s
        onsets_s = np.maximum.accumulate(np.where(np.append(True, (active == jobs)[:-1]), edges_s[:-1], start_s))
        age_s = np.where(active == jobs, 0.0, edges_s[:-1] - onsets_s)
        found = Segments(*times_s, state, key, active, identity, is_repair, jobs > 0, age_s)
        return replace(found, key=key + (found.skipped_s(lengths) > 0.0))[~is_calm]


def _clipped(spans_s: Spans, start_s: float, end_s: float) -> Spans:
    least_ends_s = np.maximum(spans_s[:, 0] + SHORTEST_S, np.nextafter(spans_s[:, 0], np.inf))
    return np.column_stack([spans_s[:, 0], np.maximum(spans_s[:, 1], least_ends_s)]).clip(start_s, end_s)


def _running_sums(
    steps: Sequence[tuple[Spans, np.uint64, int, int, int]], start_s: float, end_s: float
) -> tuple[np.ndarray, np.ndarray]:
    """Return the times of all changes, with both ends, and the sums of the active spans' numbers between them.

    The sums have shape (numbers, changes - 1). They are unsigned, so that hashes may overflow.
    """
    times_s = np.concatenate([[start_s, end_s], *(spans_s.ravel() for spans_s, *_ in steps)])
    numbers = np.array([[0, 0, 0, 0], *([int(step[1]), *step[2:]] for step in steps)], np.uint64)
    changes = np.repeat(numbers.T, [2, *(spans_s.size for spans_s, *_ in steps)], axis=1)
    changes[:, 1::2] = -changes[:, 1::2]
    order = np.argsort(times_s, kind="stable")
    times_s = times_s[order]
    is_last = np.append(times_s[1:] > times_s[:-1], True)
    return times_s[is_last], changes[:, order].cumsum(axis=1)[:, is_last][:, :-1]
