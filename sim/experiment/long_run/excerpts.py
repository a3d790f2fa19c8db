"""Build the models that simulate parts of the timeline with requests."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.engine.fault_free import without_disturbances
from sim.experiment.long_run.ages import Ages
from sim.experiment.long_run.load import Loads, can_be_thinned, steady_arrivals
from sim.experiment.long_run.moves import Moves
from sim.experiment.long_run.planned_work import Change, is_normal_state, is_permanent
from sim.experiment.long_run.reaction import RUN_UP_S, Reaction
from sim.experiment.long_run.segments import Lengths, Segments
from sim.experiment.long_run.timeline import Roles, Spans, Timeline, Track
from sim.model import Fault, Model, Once

GOLDEN_RATIO = (math.sqrt(5.0) - 1.0) / 2.0
"""Its multiples, modulo 1, cover the unit interval evenly however many of them are taken."""
SEED_STEP, SEEDS = 7919, 2**31
WINDOWS = 32


@dataclass(frozen=True, eq=False)
class Excerpt:
    """A model whose time 0 is `origin_s` on the timeline."""

    model: Model
    origin_s: float
    clock_s: float
    """The time of the load curves at the start of the run. Rare jobs start according to `origin_s`."""
    onset_s: float = 0.0
    """The time in the run at which its segment begins."""
    skipped_s: float = 0.0
    """The time that is left out of a long segment."""
    weight: float = 1.0
    """The `Onset.weight` of its segment."""

    def with_edges(self, times_s: np.ndarray) -> Excerpt:
        """Return the excerpt whose run counts the requests before and after each of these times separately."""
        run = self.model.run
        edges_s = np.unique(times_s[(run.warmup_s < times_s) & (times_s < run.duration_s)]).tolist()
        spans = tuple(zip(edges_s[::2], [*edges_s[1::2], run.duration_s], strict=False))
        return replace(self, model=replace(self.model, run=replace(run, spans=spans)))


class Excerpts:
    """Builds the excerpts of one model. The faults of `background` are not on the timeline, and occur in every one."""

    def __init__(
        self, model: Model, loads: Loads, background: Sequence[Track], reaction: Reaction, moves: Moves | None
    ) -> None:
        """With `moves`, instances begin where the earlier faults of the timeline have left them."""
        self.model, self.loads, self.background, self.moves = model, loads, background, moves
        self.warmup_s, self._reaction = reaction.warmup_s, reaction
        normal = self._kept(fault for fault in model.faults if is_normal_state(fault, model))
        self._healthy = replace(without_disturbances(model), faults=tuple(normal), chaos=None)
        self.preferred_leaders = Roles(model).preferred_leaders

    @property
    def standing_causes(self) -> set[str]:
        """The entries of `failures` that act in every excerpt: the permanent ones, and those of `background`."""
        frequent = (track.fault for track in self.background if track.fault)
        permanent = (one for one in self._healthy.faults if isinstance(one.when, Once) and one.when.for_s is None)
        return {fault.cause for fault in (*frequent, *permanent)}

    def _kept(self, normal: Iterable[Fault]) -> Iterator[Fault]:
        """Yield the faults that belong to the normal state, fitted into the warm-up of an excerpt."""
        for fault in normal:
            when = fault.when
            assert isinstance(when, Once)
            if is_permanent(when, self.model):
                yield replace(fault, when=Once(min(when.at_s, self._reaction.normal_from_s)))
            elif when.at_s + (when.for_s or 0.0) <= self._reaction.normal_from_s:
                yield fault

    def window(self, timeline: Timeline, start_s: float, length_s: float, drain_s: float, number: int) -> Excerpt:
        """Return the excerpt that measures a time range of the timeline as it is."""
        origin_s, duration_s = start_s - self.warmup_s, self.warmup_s + length_s
        part = timeline.part(origin_s, start_s + length_s)
        spans_s = [(own - origin_s).clip(0.0, duration_s) for own in part.spans_s]
        model = self._model(Timeline(timeline.tracks, spans_s), origin_s, origin_s, duration_s, drain_s, number)
        return Excerpt(model, origin_s, origin_s)

    def of_segment(
        self, timeline: Timeline, segment: Segments, load_at_s: float, lengths: Lengths, ages: Ages, number: int
    ) -> Excerpt:
        """Return the excerpt with one segment, the faults shortly before it, and the changes that follow it.

        The segment begins with the load of the time `load_at_s`. Earlier faults get the time to settle, and no more.

        The leaders are not drawn here. A stratum may get a single excerpt, whose fault could then miss the leader by
        chance, and seem harmless. With fixed leaders, the faults of the leader and of each follower are all simulated.
        """
        start_s, end_s, last_s = (
            float(times_s[0]) for times_s in (segment.start_s, segment.end_s, segment.recovered_s)
        )
        skipped_s, last_s = float(segment.skipped_s(lengths)[0]), last_s + lengths.patience_s
        spans_s, near = [], timeline.part(start_s - lengths.recovery_s, last_s)
        for track, own in zip(near.tracks, near.spans_s, strict=True):
            own = np.minimum(own, last_s) - start_s
            if isinstance(track.fault, Change):
                own = own[own[:, 0] < end_s - start_s][-1:]
            history_s = max(lengths.settle_s, lengths.job_s * (track.is_whole or segment.has_job[0]))
            own[:, 0] = np.maximum(own[:, 0], np.minimum(own[:, 1], 0.0) - history_s)
            spans_s.append(own - skipped_s * (own >= end_s - start_s))
        first_s = min(-lengths.patience_s, *(own[0, 0] for own in spans_s if len(own)))
        moves, moving_s = self.moves.before(timeline, start_s - lengths.recovery_s) if self.moves else ([], 0.0)
        onset_s, weight = ages.onset(number, max(self.warmup_s, moving_s) - first_s, end_s - start_s - skipped_s)
        shifted = Timeline(timeline.tracks, [own + onset_s for own in spans_s])
        origin_s, clock_s, duration_s = start_s - onset_s, load_at_s - onset_s, onset_s + (last_s - start_s) - skipped_s
        model = self._model(shifted, origin_s, clock_s, duration_s, lengths.drain_s, number)
        model = replace(model, faults=(*model.faults, *moves), preferred_leaders=self.preferred_leaders)
        return Excerpt(model, origin_s, clock_s, onset_s, skipped_s, weight)

    def of_outage(self, timeline: Timeline, drain_s: float) -> Excerpt:
        """Return the excerpt of a timeline that has one outage, and whose time 0 is the end of the warm-up."""
        start_s, end_s = timeline.spans_s[0][0].tolist()
        excerpt = self.window(timeline, 0.0, end_s, drain_s, 0)
        model = replace(excerpt.model, preferred_leaders=self.preferred_leaders)
        return replace(excerpt, model=model, onset_s=self.warmup_s + start_s)

    def with_steady_load(self, excerpt: Excerpt, at_s: float, thinned_s: tuple[float, float], share: float) -> Excerpt:
        """Return an excerpt that keeps the load of one time without its rare jobs, but for a share of it in between."""
        sources, (start_s, end_s) = [], thinned_s
        for source, stated in zip(excerpt.model.sources, self.model.sources, strict=True):
            curve = self.loads.curves.get(source.name)
            is_varying = curve is not None and (curve.rounds_s is None or curve.has_rare_rounds)
            if can_be_thinned(stated) and (is_varying or share < 1.0):
                rate_per_s = curve.steady_per_s(at_s) if curve else stated.arrivals.mean_rate(self.model.run.duration_s)
                ramps_s = self._reaction.run_up_s, RUN_UP_S * self._reaction.adapts
                arrivals = steady_arrivals(rate_per_s, ramps_s[0], (start_s, end_s), share, ramps_s[1])
                source = replace(source, arrivals=arrivals)
            sources.append(source)
        return replace(excerpt, model=replace(excerpt.model, sources=tuple(sources)))

    def _seed(self, number: int) -> int:
        return (self.model.run.seed + SEED_STEP * (number + 1)) % SEEDS

    def _model(
        self, timeline: Timeline, origin_s: float, clock_s: float, duration_s: float, drain_s: float, number: int
    ) -> Model:
        """Return the model with the occurrences of a timeline that is already in the time of the run.

        No fault lasts into the drain, so that only the work that is really lost stays unfinished.
        """
        faults = list(self._healthy.faults)
        for track, spans_s in zip(timeline.tracks, timeline.spans_s, strict=True):
            faults += _occurrences(track.fault, spans_s) if track.fault else ()
        for track in self.background:
            assert track.fault is not None
            if track.pattern_s is None:
                faults.append(track.fault)
            else:
                spans_s = (track.repeated(clock_s, clock_s + duration_s) - clock_s).clip(0.0, duration_s)
                faults += _occurrences(track.fault, spans_s)
        sources = []
        for source in self.model.sources:
            if curve := self.loads.curves.get(source.name):
                arrivals = curve.starting_at(
                    origin_s if curve.has_rare_rounds else clock_s, duration_s, self._reaction.run_up_s
                )
                source = replace(source, arrivals=arrivals)
            sources.append(source)
        run = replace(
            self._healthy.run,
            duration_s=duration_s,
            warmup_s=self.warmup_s,
            warmup_auto=False,
            drain_s=max(drain_s, self.model.run.drain_s),
            window_s=duration_s / WINDOWS,
            seed=self._seed(number),
            replications=1,
            spans=(),
            sampling="none",
        )
        return replace(self._healthy, run=run, sources=tuple(sources), faults=tuple(faults))

    def load_between(self, excerpt: Excerpt, starts_s: np.ndarray, ends_s: np.ndarray) -> np.ndarray:
        """Return `Loads.between` for time ranges of an excerpt's run."""
        load_s = self.loads.between(starts_s + excerpt.clock_s, ends_s + excerpt.clock_s)
        load_s[:, 0] = ends_s - starts_s
        for name, curve in self.loads.curves.items():
            if curve.has_rare_rounds:
                load_s[:, self.loads.columns[name]] = curve.between(
                    starts_s + excerpt.origin_s, ends_s + excerpt.origin_s
                )
        return load_s


def _occurrences(fault: Fault, spans_s: Spans) -> Iterator[Fault]:
    """Yield the fault once for each time range. A scheduled one keeps its exact length, on which it may rely."""
    planned_s = fault.when.for_s if isinstance(fault.when, Once) else None
    for start_s, end_s in spans_s.tolist():
        is_whole = planned_s is not None and math.isclose(end_s - start_s, planned_s, abs_tol=1e-3)
        if is_whole or end_s > start_s or planned_s is None:
            yield replace(fault, when=Once(start_s, planned_s if is_whole else end_s - start_s))
