"""The end-to-end latency of a consumer, from the start of a request until its message is handled, and the share of
the messages that are handled. Claims name the consuming service: `indexer.delivery_p99 < 60s`."""

import math

from sim.core.numbers import MISSING
from sim.core.statistics import Estimate
from sim.engine.measures.availability import SuccessShare
from sim.engine.measures.latency import QUANTILES, LatencyQuantile, MeanLatency
from sim.engine.measures.measure import Measure, MeasureInput, Table, register
from sim.engine.observed.run import Run, Scope, pool_latencies, sum_counts


def _consumers(seen: MeasureInput) -> list[str]:
    return [scope.name for scope in seen.runs[0].scopes if scope.kind == "delivery"]


class _Deliveries(MeasureInput):
    def scope(self, run: Run) -> Scope:
        """Return the consumers' measurements, which are empty in a variant without queues."""
        if self.names:
            return super().scope(run)
        return Scope("delivery", "", sum_counts([]), sum_counts([]), pool_latencies([]), 0.0, 0.0)


class DeliveryMeasure(Measure):
    """A measure of one consumer, or else of all."""

    place = 42
    _of_consumers = whole_run_only = only_if_claimed = limits_load = True
    shared = "all traffic shares the consumers"

    def looks_at(self, seen: MeasureInput) -> MeasureInput:
        consumers = _consumers(seen)
        is_one = len(seen.names) == 1 and seen.names[0] in consumers
        return _Deliveries(seen.runs, seen.names if is_one else consumers, "delivery")

    def missing_value_sentence(self, of: Estimate) -> str:
        return f"not measured: {of.reason or 'no service has consumed a message'}"


@register
class DeliveredShare(DeliveryMeasure, SuccessShare):
    name, claim, label = "delivered_share", "delivered", "delivered messages"
    table: Table = "claims"


@register
class MeanDeliveryTime(DeliveryMeasure, MeanLatency):
    name, claim, label = "delivery_mean_s", "delivery_mean", "mean delivery time"
    table: Table = "claims"


class DeliveryTimeQuantile(DeliveryMeasure, LatencyQuantile):
    table = "extra"

    def __init__(self, p: str) -> None:
        super().__init__(p)
        self.name, self.claim, self.label = f"delivery_{p}_s", f"delivery_{p}", f"delivery {self.label}"
        self.heading, self.primary, self.phrase = f"Delivery {p}", False, ""
        self.infinite = self.infinite.replace("requests failed", "messages were not handled")

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or (self.q == QUANTILES["p99"] and len(_consumers(seen)) > 1)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        each = {name: self.samples(MeasureInput(seen.runs, [name], "delivery")) for name in _consumers(seen)}
        estimates = {name: samples.estimate() for name, samples in each.items()}
        times = ", ".join(f"{name} {self.text(one)}" for name, one in estimates.items())
        reasons = dict.fromkeys(one.reason for one in estimates.values() if math.isnan(one.value))
        return f"{times}, from the start of the request" + "".join(f"; {MISSING}: {reason}" for reason in reasons)


for _p in QUANTILES:
    register(DeliveryTimeQuantile, _p)
