"""The counts of a flow's items, and what happens to jobs on their way. Selections and `Results.flows` show them."""

import math
from collections.abc import Callable, Collection
from functools import partial

from sim.core.numbers import Kind
from sim.core.parameters import Parameter
from sim.core.statistics import Shares
from sim.engine.measures.measure import ALL_FLOWS, MEAN_COUNT, Better, FlowKind, Measure, MeasureInput, register
from sim.engine.observed.period_table import CLIENT_OUTCOMES
from sim.engine.observed.run import Run, Scope

REPEATS = ("killed", "redelivered", "retried", "expired", "dead_lettered", "duplicates", "lost_jobs")
"""The counts of work that was cut off, repeated or given up."""
ScopeReader = Callable[[Scope], float]


class ItemCount(Measure):
    """A count per run."""

    table, place, _yields_claim = "selections", 200, True
    unit: Kind = "count"

    def __init__(
        self, name: str, label: str, better: Better, read: ScopeReader, kinds: Collection[FlowKind] = ALL_FLOWS
    ) -> None:
        self.name, self.claim, self.label, self.better = f"flow.{name}", name, label, better
        self._read, self._flow_kinds = read, kinds

    @property
    def limit(self) -> Parameter:
        return MEAN_COUNT if self.unit == "count" else super().limit

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return self._read(seen.scope(run))


class JobMean(ItemCount):
    """The ratio of two entries of `Scope.work`."""

    def __init__(self, name: str, label: str, better: Better, unit: Kind, total: str, count: str) -> None:
        super().__init__(name, label, better, partial(_work, total), ["job"])
        self.unit, self._count = unit, count

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return super().of_run(run, seen) / (self._weight(run, seen) or math.nan)

    def _weight(self, run: Run, seen: MeasureInput) -> float:
        return _work(self._count, seen.scope(run))


class MeanWait(JobMean):
    """A request that found a free worker at once has no `started` entry, but counts with a wait of 0."""

    def _weight(self, run: Run, seen: MeasureInput) -> float:
        scope = seen.scope(run)
        return super()._weight(run, seen) if scope.kind == "flow" else scope.cohort.offered


class ItemShare(ItemCount):
    """A count as a share of all items, including the requests that waiting users never sent."""

    unit: Kind = "share"

    def samples(self, seen: MeasureInput) -> Shares:
        hits, trials = zip(*((round(self._read(one)), one.intended_request_count) for one in seen.scopes), strict=True)
        return Shares(hits, trials, weight=seen.highest_weight, counts_successes=False)

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return super().of_run(run, seen) / (seen.scope(run).intended_request_count or math.nan)


class FailedConnects(ItemShare):
    """The share of the attempts of long-lived clients that fail. Their `errors` is their time without a connection."""

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return super().of_run(run, seen) if seen.long_lived else math.nan

    def samples(self, seen: MeasureInput) -> Shares:
        return super().samples(seen) if seen.long_lived else Shares([0] * len(seen.runs), [0] * len(seen.runs))


def _late(scope: Scope) -> float:
    return _outcome("ok", scope) - scope.cohort.good


def _outcome(name: str, scope: Scope) -> float:
    return scope.cohort.outcomes.get(name, 0)


def _failed(scope: Scope) -> float:
    return scope.cohort.offered - _outcome("ok", scope) - scope.cohort.unfinished


def _work(entry: str, scope: Scope) -> float:
    return scope.work.get(entry, 0.0)


register(ItemCount, "requests", "arrivals", "neither", lambda scope: scope.cohort.offered)
register(ItemCount, "ok", "successes", "more", partial(_outcome, "ok"))
register(ItemCount, "failed", "failed", "less", _failed)
register(ItemCount, "late", "late", "less", _late)
register(ItemShare, "late_share", "late_share", "less", _late, ["class", "class in a region", "endpoint"])
register(FailedConnects, "failed_connects", "failed connects", "less", _failed, ["class", "class in a region"])
register(ItemCount, "unfinished", "unfinished at the end", "less", lambda scope: scope.cohort.unfinished)
register(ItemCount, "unsent", "requests that waiting users never sent", "less", lambda scope: round(scope.unasked))
for _name in (name for name in CLIENT_OUTCOMES if name != "ok"):
    register(ItemCount, f"failed_{_name}", f"failures with the outcome {_name}", "less", partial(_outcome, _name))
register(MeanWait, "wait", "mean wait", "less", "time", "wait_total_s", "started")
register(JobMean, "batch_size", "mean batch size", "neither", "count", "batched", "batches")
for _name in (*REPEATS, "reads", "stale_reads"):
    register(ItemCount, _name, _name.replace("_", " "), "less", partial(_work, _name), ["job"])
