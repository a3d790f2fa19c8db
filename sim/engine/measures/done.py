"""End-to-end completion: the share of requests whose work, including queued messages, is done, and how long it
takes."""

from sim.engine.measures.availability import SuccessShare
from sim.engine.measures.latency import QUANTILES, LatencyQuantile
from sim.engine.measures.measure import FlowKind, register
from sim.engine.observed.run import Scope

_CLASSES: tuple[FlowKind, ...] = ("class", "class in a region")


@register
class CompletedShare(SuccessShare):
    name = claim = "done_share"
    label, _yields_claim = "requests with all their work done", True
    table, place, primary = "done", 40, True
    of_all_work = whole_run_only = True
    _flow_kinds = _CLASSES


@register
class CompletedInTimeShare(SuccessShare):
    """The share of requests whose work is done. Without queues this is the availability, so late responses do not
    count."""

    name = claim = label = "done"
    table, place, limits_load = "claims", 40, True
    of_all_work = whole_run_only = True
    _flow_kinds = _CLASSES

    def successful_count(self, scope: Scope) -> int:
        return scope.cohort.good


class CompletionTimeQuantile(LatencyQuantile):
    table, place = "done", 41
    of_all_work = whole_run_only = True
    _flow_kinds = _CLASSES

    def __init__(self, p: str) -> None:
        super().__init__(p)
        self.name, self.claim, self.label = f"done_{p}_s", f"done_{p}", f"time until all work is done, {self.label}"
        self.phrase = self.phrase and f"{self.phrase} until all work is done"
        self.infinite += " or were still queued at the end"


for _p in QUANTILES:
    register(CompletionTimeQuantile, _p)
