"""The demand that `dsim explain` calculates for a row of the table of resources. Only the JSON has it."""

from collections.abc import Iterable
from statistics import fmean
from typing import TYPE_CHECKING

from sim.engine.observed.outline import Outline
from sim.experiment.selection.distinct import analysed_names
from sim.experiment.selection.usage import Usage

if TYPE_CHECKING:
    from sim.scenario.analysis.demands import Demand


class CalculatedDemands:
    """The calculated demands of one variant."""

    def __init__(self, demands: Iterable[Demand], outline: Outline) -> None:
        self._by_station = {(demand.kind, demand.name): demand for demand in demands}
        self._nodes = {place.name: place.node for one in outline.services for place in one.all_placed_instances}

    def of(self, usage: Usage) -> Demand | None:
        """Return the mean demand for a row's members, or None if the analysis has no such station."""
        own = [demand for name in usage.members[0] if (demand := self._of_member(usage, name))]
        if not own:
            return self._first_of((usage.family.kind, name) for name in analysed_names(usage.family))
        return own[0]._replace(mean=fmean(one.mean for one in own), peak=fmean(one.peak for one in own))

    def _of_member(self, usage: Usage, name: str) -> Demand | None:
        if usage.family.kind != "cpu":
            return self._first_of([(usage.family.kind, f"{name} {usage.family.channel_pool}".rstrip())])
        node = [] if usage.shares_nodes else [("node", self._nodes[name])]
        return self._first_of([("instance", name), ("event loop", name), *node])

    def _first_of(self, stations: Iterable[tuple[str, str]]) -> Demand | None:
        return next(filter(None, map(self._by_station.get, stations)), None)
