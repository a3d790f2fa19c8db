"""Requests with all that they caused, messages in queues too: how many get done, and how long after their arrival."""

from __future__ import annotations

from sim.engine.measures.availability import Share
from sim.engine.measures.latency import QUANTILES, Quantile
from sim.engine.measures.measure import register
from sim.engine.observed.run import Scope


@register
class DoneShare(Share):
    name, label = "done_share", "requests with all their work done"
    table, place, primary = "done", 40, True
    of_all_work = whole_run_only = True


@register
class DoneWell(Share):
    """Without queues a request is done when it is answered, and then a late one does not count."""

    name = claim = label = "done"
    table, place, limits_load = "claims", 40, True
    of_all_work = whole_run_only = True

    def good(self, scope: Scope) -> int:
        return scope.cohort.good


class DoneQuantile(Quantile):
    table, place = "done", 41
    of_all_work = whole_run_only = True

    def __init__(self, p: str) -> None:
        super().__init__(p)
        self.name, self.claim, self.label = f"done_{p}_s", f"done_{p}", f"time until all work is done, {self.label}"
        self.phrase = self.phrase and f"{self.phrase} until all work is done"


for _p in QUANTILES:
    register(DoneQuantile, _p)
