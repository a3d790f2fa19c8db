"""The occurrences of faults and of rare jobs over a long time. No request is simulated."""

import math
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby

import numpy as np

from sim.core.spans import merged_spans
from sim.engine.lifecycle.episodes import episodes_until
from sim.experiment.long_run.planned_work import is_normal_state, schedule_cycle_s, schedule_start_s
from sim.model import Fault, Model, Node, Once, Recorded, Recurring, Renewal, Service
from sim.model.services import ReplicatedLog
from sim.systems.failures.common_cause import split_common_cause

Spans = np.ndarray
"""Time ranges [start, end) in seconds, in order and without overlaps; shape (occurrences, 2)."""
MOST_DISTINCT_MEMBERS = 9
"""Members without a common leader own different shards or partitions. If there are more, they are taken to be
interchangeable."""
MOST_REPEATED_EPISODES = 200_000
"""Records and schedules are not repeated to fill a common cycle if the timeline would then have more occurrences."""
MOST_PERIODS = 1000
SAMPLED_OUTAGES = 1000


@dataclass(frozen=True, eq=False)
class Track:
    """A fault, or the rounds of a rare job. Tracks of the same `kind` are taken to do the same harm."""

    kind: str
    fault: Fault | None = None
    pattern_s: Spans | None = None
    """The occurrences in the first cycle, for a job or a scheduled fault."""
    cycle_s: float = math.inf
    is_unfinished: bool = False
    """Whether it is an operation that was too costly to simulate until it ends."""
    is_completed: bool = False
    """Whether it is an operation that has ended without rolling itself back."""

    @property
    def is_whole(self) -> bool:
        """Whether it is a job or an operation. It takes its own course, so an excerpt cannot shorten it."""
        return self.fault is None or self.fault._ends_by_itself

    @property
    def longest_s(self) -> float:
        """The length of its longest occurrence, or of a long one if that is random."""
        spans_s = self.draw(0, 0, SAMPLED_OUTAGES / self.rate_per_s) if self.rate_per_s else np.zeros((1, 2))
        return float(np.diff(spans_s if self.pattern_s is None else self.pattern_s).max(initial=0.0))

    @property
    def is_random(self) -> bool:
        when = self.fault and self.fault.when
        return isinstance(when, Renewal) or (isinstance(when, Recorded) and when.is_resampled)

    @property
    def rate_per_s(self) -> float:
        if self.pattern_s is not None:
            return len(self.pattern_s) / self.cycle_s
        assert self.fault is not None and not isinstance(self.fault.when, Once)
        return self.fault.when.per_s

    def draw(self, seed: int, replication: int, until_s: float) -> Spans:
        """Return the occurrences that start before a time. Random ones are those of a run with that seed."""
        if self.pattern_s is not None:
            return self.repeated(0.0, until_s)
        assert self.fault is not None
        return episodes_until(self.fault, seed, replication, until_s)

    def repeated(self, start_s: float, end_s: float) -> Spans:
        """Return the occurrences of the pattern that overlap a time range."""
        assert self.pattern_s is not None
        first = math.floor((start_s - self.pattern_s[-1, 1]) / self.cycle_s)
        cycles = np.arange(first, math.ceil((end_s - self.pattern_s[0, 0]) / self.cycle_s))
        return overlapping((cycles[:, None, None] * self.cycle_s + self.pattern_s).reshape(-1, 2), start_s, end_s)


def overlapping(spans_s: Spans, start_s: float, end_s: float) -> Spans:
    """Return the occurrences that touch a time range. One without any duration counts too."""
    return spans_s[bisect_left(spans_s[:, 1], start_s) : bisect_left(spans_s[:, 0], end_s)]


def union_of_spans(spans: Sequence[Spans]) -> Spans:
    if len(spans) < 2:
        return spans[0] if spans else np.empty((0, 2))
    return merged_spans(*np.concatenate(spans).T)


class Roles:
    """Says which instances of a model are interchangeable, and which of them a fault affects."""

    def __init__(self, model: Model) -> None:
        nodes = {node.name: node for node in model.nodes}
        client_zones = {source.zone for source in model.sources}
        members = {name for directory in model.directories for name in directory.members}
        self._on_node: dict[str, list[str]] = {}
        self.of_instance = {one.name: service.name for service in model.services for one in service.instances}
        """Each instance's role and place. It is only the service until the leaders are known."""
        for instance in (one for service in model.services for one in service.instances):
            self._on_node.setdefault(instance.node, []).append(instance.name)
        self.preferred_leaders = self._most_exposed_first(model)
        """All instances, in the order in which they win the elections at the start of a fault's excerpt."""
        for service in model.services:
            roles = self._roles_in(service, members, nodes)
            for instance, role in zip(service.instances, roles, strict=True):
                node = nodes[instance.node]
                place = node.region, node.zone in client_zones, node.cores, node.speed, instance.cores
                self.of_instance[instance.name] = f"{role} {place}"

    def _most_exposed_first(self, model: Model) -> tuple[str, ...]:
        """Return all instances, ordered by how often faults name them or their nodes. Ties keep the model's order."""
        rates_per_s = defaultdict[str, float](float)
        for track in fault_tracks(model, self):
            assert track.fault is not None
            for name in self.hit_by(track.fault):
                rates_per_s[name] += track.rate_per_s
        return tuple(sorted(self.of_instance, key=lambda name: -rates_per_s[name]))

    def _roles_in(self, service: Service, members: set[str], nodes: Mapping[str, Node]) -> list[str]:
        """Return the role of each instance of a service. `members` are those of all registries and stores."""
        names = [instance.name for instance in service.instances]
        if (leader := self._leader_of(service)) is not None:
            zones = [nodes[instance.node].zone for instance in service.instances]
            leaders_zone = zones[names.index(leader)]
            return [
                name if name == leader else f"{service.name} follower, in its leader's zone: {zone == leaders_zone}"
                for name, zone in zip(names, zones, strict=True)
            ]
        is_small = len(names) <= MOST_DISTINCT_MEMBERS
        has_shares = service.replicas or service.log
        return [name if is_small and (name in members or has_shares) else service.name for name in names]

    def _leader_of(self, service: Service) -> str | None:
        """Return the first leader of a service whose other instances all follow that one, and differ only by name."""
        if isinstance(service.log, ReplicatedLog):
            return min(service.initial_leaders, key=self.preferred_leaders.index)
        has_one_primary = service.replicas > 0 and service.replicas == len(service.instances) - 1
        return service.instances[0].name if has_one_primary or (service.log and service.log.has_primary) else None

    def taken_down_by(self, fault: Fault) -> frozenset[str]:
        """Return the instances that cannot serve requests while the fault is active."""
        nodes, instances = ([name for kind, name in fault.takes_down if kind == one] for one in ("node", "instance"))
        return frozenset(self._instances(nodes, instances))

    def hit_by(self, fault: Fault) -> list[str]:
        """Return the instances that a fault names, and those on the nodes that it names."""
        return self._instances(fault.nodes, fault.instances)

    def kind_of(self, fault: Fault) -> str:
        """Return a text that the faults of one entry share if their targets are interchangeable."""
        if not (fault.nodes or fault.instances):
            return fault.name
        roles = Counter(self.of_instance[name] for name in self.hit_by(fault))
        return f"{fault.cause} {type(fault).__name__} {fault.target_kind} {sorted(roles.items())}"

    def _instances(self, nodes: Iterable[str], instances: Iterable[str]) -> list[str]:
        hosted = (name for node in nodes for name in self._on_node.get(node, ()))
        return [*hosted, *(name for name in instances if name in self.of_instance)]


def fault_tracks(model: Model, roles: Roles) -> list[Track]:
    """Return the tracks of a model's faults, except those that are part of its normal state."""
    faults = (fault for fault in model.faults if not is_normal_state(fault, model))
    start_s, cycle_s = schedule_start_s(model), schedule_cycle_s(model)
    return [track_of(fault, roles, start_s, cycle_s) for fault in faults]


def track_of(fault: Fault, roles: Roles, start_s: float, cycle_s: float) -> Track:
    """Return a fault's track. Scheduled work without `repeat` occurs once in the cycle that begins at `start_s`, and
    without a length it lasts until that ends. An operation has no length until it has been simulated."""
    if not isinstance(when := fault.when, Once):
        return Track(roles.kind_of(fault), fault)
    at_s, cycle_s = (when.at_s, when.repeat_s) if isinstance(when, Recurring) else (max(when.at_s, start_s), cycle_s)
    if when.for_s is not None:
        end_s = min(when.at_s + when.for_s, at_s + cycle_s)
    else:
        end_s = at_s if fault._ends_by_itself else at_s + cycle_s - (at_s - start_s) % cycle_s
    return Track(roles.kind_of(fault), fault, np.array([[at_s, max(at_s, end_s)]]), cycle_s)


def whole_cycle_s(model: Model, tracks: Sequence[Track], load_cycles_s: Iterable[float] = ()) -> tuple[float, float]:
    """Return the start and the end of a timeline that has each schedule and each record at least once.

    If it can, it ends when all schedules and load curves begin anew, so that each has its true weight.
    """
    schedules = [track.fault.when for track in tracks if track.fault]
    records_s = [when.length_s for when in schedules if isinstance(when, Recorded)]
    episodes_per_s = sum(track.rate_per_s for track in tracks)
    if records_s and not any(isinstance(when, Once) for when in schedules):
        return 0.0, _whole_records_s(model, max(records_s), episodes_per_s)
    repeats_s = [when.repeat_s for when in schedules if isinstance(when, Recurring)]
    start_s, length_s = schedule_start_s(model), max([schedule_cycle_s(model), *records_s, *repeats_s])
    if not repeats_s:
        return start_s, start_s + length_s
    most = max(min(MOST_PERIODS, int(MOST_REPEATED_EPISODES / (length_s * episodes_per_s))), 1)
    rounds = np.arange(1, most + 1)[:, None] * length_s / [*repeats_s, *records_s, *load_cycles_s]
    is_common = np.isclose(rounds, rounds.round(), rtol=0.0, atol=1e-6).all(axis=1)
    return start_s, start_s + length_s * (int(is_common.argmax()) + 1 if is_common.any() else most)


def _whole_records_s(model: Model, record_s: float, episodes_per_s: float) -> float:
    """Return the length of the fewest repetitions of a record that fill the period of every availability objective."""
    measured_s = model.run.duration_s - model.run.warmup_s
    periods_s = [one.slo_period_s or measured_s for one in model.sources if one.slo_availability is not None]
    length_s = record_s * math.ceil(max([record_s, *periods_s]) / record_s)
    return length_s if length_s * episodes_per_s <= MOST_REPEATED_EPISODES else record_s


def with_independent_faults(model: Model) -> Model | None:
    """Return the model with outages at independent times in place of recorded ones, or None if it has none.

    The targets of an entry still fail together if its file names no targets. Otherwise each fails on its own.
    """
    if not any(isinstance(fault.when, Recorded) for fault in model.faults):
        return None
    faults: list[Fault] = []
    for cause, entry in groupby(model.faults, key=lambda fault: fault.cause):
        recorded = list(entry)
        own = [replace(one, when=one.when.independent) if isinstance(one.when, Recorded) else one for one in recorded]
        is_shared = len(own) > 1 and isinstance(when := recorded[0].when, Recorded) and when.hits_all_targets
        faults += split_common_cause(own, cause, 1.0) if is_shared else own
    return replace(model, faults=tuple(faults))


@dataclass(frozen=True, eq=False)
class Timeline:
    """The occurrences of some tracks."""

    tracks: Sequence[Track]
    spans_s: Sequence[Spans]

    @classmethod
    def draw(cls, tracks: Sequence[Track], seed: int, until_s: float, replication: int = 0) -> Timeline:
        """Draw the occurrences that start before a time. A longer timeline begins with the same ones."""
        return cls(tracks, [track.draw(seed, replication, until_s) for track in tracks])

    def part(self, start_s: float, end_s: float) -> Timeline:
        return Timeline(self.tracks, [overlapping(spans_s, start_s, end_s) for spans_s in self.spans_s])

    def only(self, kinds: Iterable[str]) -> Timeline:
        """Return the timeline on which only the jobs and the faults of these kinds occur."""
        kept = set(kinds)
        is_kept = (track.fault is None or track.kind in kept for track in self.tracks)
        return Timeline(
            self.tracks, [one if keep else one[:0] for one, keep in zip(self.spans_s, is_kept, strict=True)]
        )

    def active_at(self, time_s: float) -> list[Track]:
        """Return the tracks that are active at a time, or begin and end at it."""
        active = []
        for track, spans_s in zip(self.tracks, self.spans_s, strict=True):
            if begun := bisect_right(spans_s[:, 0], time_s):  # `searchsorted` would copy the column
                start_s, end_s = spans_s[begun - 1]
                active += [track] if time_s < end_s or time_s == start_s else []
        return active

    def faults_at(self, time_s: float) -> tuple[Fault, ...]:
        return tuple(track.fault for track in self.active_at(time_s) if track.fault)


NO_TIMELINE = Timeline((), ())
