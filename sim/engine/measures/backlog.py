"""The backlog in seconds: the longest time that an item of a flow has waited until its work began."""

import math
from collections.abc import Collection

from sim.engine.measures.measure import FlowKind, Measure, MeasureInput, register
from sim.engine.observed.flow_scopes import flows_of_run
from sim.engine.observed.run import Run


@register
class Backlog(Measure):
    """The backlog of one flow, or else the longest of all. Items that still wait at the end count with their age."""

    name, claim, label = "backlog_s", "backlog", "longest wait"
    unit, better, place, table = "time", "less", 43, "claims"
    whole_run_only = only_if_claimed = limits_load = True
    _flow_kinds: Collection[FlowKind] = frozenset({"job"})
    shared = "it is measured for each flow"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        scopes = [seen.scope(run)] if seen.flow else flows_of_run(run).values()
        return max((scope.work["backlog_s"] for scope in scopes if scope.work), default=math.nan)
