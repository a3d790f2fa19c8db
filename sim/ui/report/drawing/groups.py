"""Group the runs that a plot draws together."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sim.core.errors import DsimError
from sim.engine.observed.run import Run
from sim.experiment import Results


@dataclass(frozen=True, slots=True)
class PlotGroup:
    """All runs of a variant, or one group of a bimodal outcome."""

    label: str
    variant: str
    runs: Sequence[Run]

    def own_results(self, results: Results) -> Results:
        """Return results that contain only these runs."""
        return replace(results, models={self.variant: results.models[self.variant]}, runs=self.runs)


def plot_groups(results: Results, source: str) -> list[PlotGroup]:
    """Return the groups for one traffic class, in variant order. A bimodal variant has two, as no run is like its
    mean."""
    bimodal = {outcome.variant: outcome for outcome in results.fates() if outcome.source == source}
    found = []
    for variant in results.variants_with(source):
        runs = results.of(variant)
        if variant not in bimodal:
            found.append(PlotGroup(variant, variant, runs))
            continue
        for group in bimodal[variant].groups:
            chosen = [run for run in runs if run.replication in group.replications]
            found.append(PlotGroup(f"{variant}, {group.count} of {len(runs)} runs", variant, chosen))
    return found


def chosen_sources(results: Results, source: str | None) -> list[str]:
    """Return all traffic classes, or only the given one. Raises: DsimError for an unknown name."""
    if not results.sources:
        raise DsimError("this plot shows traffic, and the scenario has none; use summary() or plot.system()")
    if source is None or source in results.sources:
        return results.sources if source is None else [source]
    raise DsimError(f"source {source!r}: there is no such traffic; there are {', '.join(results.sources)}")
