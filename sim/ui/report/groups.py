"""Which runs a picture draws together."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sim.core.errors import DsimError
from sim.engine.observed.run import Run
from sim.experiment import Results


@dataclass(frozen=True, slots=True)
class Group:
    """All runs of a variant, or those of one fate."""

    label: str
    variant: str
    runs: Sequence[Run]

    def alone(self, results: Results) -> Results:
        """These runs as results."""
        return replace(results, models={self.variant: results.models[self.variant]}, runs=self.runs)


def groups_of(results: Results, source: str) -> list[Group]:
    """Of one class of traffic, in order of the variants. Where some runs recovered and some did not, they are two
    groups, since no run was like their average."""
    fates = {of.variant: of for of in results.fates() if of.source == source}
    found = []
    for variant in results.variants_with(source):
        runs = results.of(variant)
        if variant not in fates:
            found.append(Group(variant, variant, runs))
            continue
        for fate in fates[variant].groups:
            chosen = [run for run in runs if run.replication in fate.replications]
            found.append(Group(f"{variant}, {fate.count} of {len(runs)} runs", variant, chosen))
    return found


def chosen_sources(results: Results, source: str | None) -> list[str]:
    """All sources, or the one that is asked for. Raises: DsimError for a name that is none."""
    if source is None or source in results.sources:
        return results.sources if source is None else [source]
    raise DsimError(f"source {source!r}: there is no such traffic; there are {', '.join(results.sources)}")
