"""The incidents of a run: its faults, rollouts and load spikes. Those that overlap are one."""

import math
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from sim.core.names import fault_of_episode
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run

OUT_OF_MEMORY = " out of memory"
"""The suffix of the name under which a run records an instance's out-of-memory kill among its faults."""

ROUNDING_S = 1e-6


class Disturbance(NamedTuple):
    """An entry of `failures` or `rollouts` from its first start to its last end, a spike, or one random episode.

    An entry that recurs is one disturbance each time.
    """

    from_s: float
    to_s: float
    """inf if it lasts until the end of the run."""
    name: str
    """The entry, or the traffic class of a spike."""
    is_random: bool = False
    is_spike: bool = False


class Incident(NamedTuple):
    """Disturbances that overlap, in the order of their starts."""

    parts: tuple[Disturbance, ...]

    @property
    def from_s(self) -> float:
        return self.parts[0].from_s

    @property
    def to_s(self) -> float:
        return max(part.to_s for part in self.parts)

    @property
    def last_change_s(self) -> float:
        """The last repair, or the start of a later disturbance that is never repaired."""
        return max(part.to_s if math.isfinite(part.to_s) else part.from_s for part in self.parts)

    @property
    def ends_with_repair(self) -> bool:
        return any(part.to_s == self.last_change_s for part in self.parts)

    @property
    def is_random(self) -> bool:
        return all(part.is_random for part in self.parts)


def incidents_of(run: Run, outline: Outline) -> list[Incident]:
    """Return the incidents of a run in time order.

    A fault that covers all the measured time, or ends before it, is part of the normal state. Running out of memory is
    an effect, and no incident.
    """

    def is_measured(one: Disturbance) -> bool:
        is_permanent_state = math.isinf(one.to_s) and (one.from_s < run.warmup_s or one.from_s == 0.0)
        return one.from_s < run.end_s and one.to_s > run.warmup_s and not is_permanent_state

    found = (one._replace(to_s=math.inf) if one.to_s >= run.duration_s else one for one in _disturbances(run, outline))
    return merge_overlapping(filter(is_measured, found))


def merge_overlapping(disturbances: Iterable[Disturbance]) -> list[Incident]:
    groups: list[list[Disturbance]] = []
    busy_until_s = -math.inf
    for disturbance in sorted(disturbances):
        if disturbance.from_s > busy_until_s:
            groups.append([])
        groups[-1].append(disturbance)
        busy_until_s = max(busy_until_s, disturbance.to_s)
    return [Incident(tuple(parts)) for parts in groups]


def _disturbances(run: Run, outline: Outline) -> Iterator[Disturbance]:
    faults = {fault.name: fault for fault in outline.faults}
    written: dict[str, list[Disturbance]] = {}
    for episode, from_s, to_s in run.faults:
        fault = faults.get(episode)
        if fault and fault.at_random:
            yield Disturbance(from_s, to_s, fault.cause, is_random=True)
        elif not episode.endswith(OUT_OF_MEMORY):
            name = fault.cause if fault else fault_of_episode(episode)
            rounds, repeat_s = written.setdefault(name, []), fault.repeat_s if fault else math.inf
            if rounds and from_s - rounds[-1].from_s < repeat_s - ROUNDING_S:
                earlier = rounds.pop()
                from_s, to_s = min(earlier.from_s, from_s), max(earlier.to_s, to_s)
            rounds.append(Disturbance(from_s, to_s, name))
    yield from (one for rounds in written.values() for one in rounds)
    for source in outline.sources:
        yield from (Disturbance(*span_s, source.name, is_spike=True) for span_s in source.spikes)
