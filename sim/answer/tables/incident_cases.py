"""Match the incidents of all runs of some variants. A written one has the same times in all, and a random one none."""

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from sim.answer.tables.time_axis import clock_text
from sim.core.words import listed, quoted, truncate_names
from sim.engine.observed.incidents import Disturbance, Incident, incidents_of, merge_overlapping
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment import Results

MOST_NAMED = 3
RunKey = tuple[str, int]
"""A variant and a replication."""


@dataclass(frozen=True)
class IncidentCase:
    """A written incident, or all episodes of some random faults that occurred together."""

    results: Results
    incidents: Mapping[RunKey, Sequence[Incident]]
    """The runs that had it, each with its own incidents that belong to it."""

    @cached_property
    def _parts(self) -> list[Disturbance]:
        return sorted(part for own in self.incidents.values() for incident in own for part in incident.parts)

    @property
    def is_random(self) -> bool:
        return all(part.is_random for part in self._parts)

    @property
    def from_s(self) -> float:
        return self._parts[0].from_s

    @cached_property
    def end_s(self) -> float:
        """The end of the longest run."""
        return max(run.end_s for run in self.results.runs)

    @property
    def title(self) -> str:
        return f"Each episode of {self._random_text}" if self.is_random else f"Incident  {self._written_text}"

    @property
    def _written_text(self) -> str:
        """Return `30–330 s consul loses its quorum; from 90 s an app crashes`."""
        alike: dict[tuple[str, bool, float], list[Disturbance]] = {}
        for part in self._parts:
            if not part.is_random:
                alike.setdefault((part.name, part.is_spike, part.from_s), []).append(part)
        texts = truncate_names(list(map(self._part_text, alike.values())), MOST_NAMED, least_hidden=2)
        random = [quoted(name) for name in dict.fromkeys(part.name for part in self._parts if part.is_random)]
        return "; ".join([*texts, *([f"with the episodes of {listed(random)} that overlap it"] if random else [])])

    def _part_text(self, alike: Sequence[Disturbance]) -> str:
        """Name one disturbance, with the variants that have it if others had the incident without it."""
        first, ends_s, own = alike[0], {part.to_s for part in alike}, set(alike)
        name = f"spike of {first.name}" if first.is_spike else first.name
        struck = dict.fromkeys(variant for variant, _ in self.incidents)
        having = {
            key[0] for key, incidents in self.incidents.items() if any(own.intersection(one.parts) for one in incidents)
        }
        name += (
            f" (in {listed(truncate_names([one for one in struck if one in having], MOST_NAMED))})"
            if len(having) < len(struck)
            else ""
        )
        start = clock_text([first.from_s], self.end_s)
        if math.inf in ends_s:
            return f"from {start} {name}"
        if len(ends_s) > 1:  # as those of a drain or a rollout
            return f"from {start} until {clock_text([min(ends_s), max(ends_s)], self.end_s)} {name}"
        return f"{clock_text(first[:2], self.end_s) if first.to_s > first.from_s else f'at {start}'} {name}"

    @property
    def _random_text(self) -> str:
        names = list(dict.fromkeys(part.name for part in self._parts))
        if len(names) > 1:
            return f"{listed([quoted(name) for name in truncate_names(sorted(names), MOST_NAMED)])} that overlap"
        return quoted(names[0]) + (self.shared_targets_text and f" ({self.shared_targets_text})")

    def targets_text(self, variant: str) -> str:
        """Return whether the targets of a single random fault failed together in a variant, or ""."""
        if len({part.name for part in self._parts}) > 1:
            return ""
        return _targets_text(self._parts[0].name, self.results.of(variant), self.results.models[variant])

    @cached_property
    def shared_targets_text(self) -> str:
        texts = set(map(self.targets_text, {variant for variant, _ in self.incidents}))
        return texts.pop() if len(texts) == 1 else ""


def _targets_text(entry: str, runs: Sequence[Run], outline: Outline) -> str:
    """Return whether the targets of a random fault failed together in these runs; "" if it has only one."""
    faults = [fault for fault in outline.faults if fault.cause == entry]
    if len(faults) == 1:
        is_of_several = faults[0].target[0] == "service" and len(outline.instances.get(faults[0].target[1], ())) > 1
        return f"all instances of {faults[0].target[1]} together" if is_of_several else ""
    names = {fault.name for fault in faults}
    at_once = Counter((run.replication, start_s) for run in runs for name, start_s, _ in run.faults if name in names)
    if max(at_once.values()) == 1:
        return "its targets fail independently"
    return "its targets fail together" if min(at_once.values()) == len(faults) else "some of its targets fail together"


def incident_cases(results: Results, variants: Sequence[str]) -> Iterator[IncidentCase]:
    """Yield the written incidents in time order, and then the random ones."""
    runs = (run for variant in variants for run in results.of(variant))
    by_run = {(run.variant, run.replication): incidents_of(run, results.models[run.variant]) for run in runs}
    written = (one for own in by_run.values() for one in own if not one.is_random)
    # A random episode may join two written incidents in one run, so that they must be one in all.
    spans = {Disturbance(*_written_span_s(incident), "") for incident in written}
    groups: dict[Incident | tuple[str, ...], dict[RunKey, list[Incident]]] = {
        one: {} for one in merge_overlapping(spans)
    }
    shared = [group for group in groups if isinstance(group, Incident)]
    for key, incidents in by_run.items():
        for incident in incidents:
            if incident.is_random:
                group: Incident | tuple[str, ...] = tuple(sorted({part.name for part in incident.parts}))
            else:
                group = next(one for one in shared if one.from_s <= _written_span_s(incident)[0] <= one.to_s)
            groups.setdefault(group, {}).setdefault(key, []).append(incident)
    return (IncidentCase(results, incidents) for incidents in groups.values())


def _written_span_s(incident: Incident) -> tuple[float, float]:
    written = [part for part in incident.parts if not part.is_random]
    return written[0].from_s, max(part.to_s for part in written)
