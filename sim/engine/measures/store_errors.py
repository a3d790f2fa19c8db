"""The measure of requests that a Cassandra store failed, by cause. Their callers only see an `error`."""

import json
from collections import Counter
from collections.abc import Sequence

from sim.core.numbers import format_quantity
from sim.core.statistics import Estimate, Samples, Shares
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.run import Run

COORDINATED = "coordinated"
"""The event, logged when a run ends, whose detail counts the measured requests of a store by result, as JSON."""
OK, UNAVAILABLE, TIMEOUT, THROTTLED = "ok", "unavailable", "timeout", "throttled"
CAUSES = {
    UNAVAILABLE: "found too few live replicas",
    TIMEOUT: "timed out waiting for replicas",
    THROTTLED: "were throttled by their partition",
}
REASONS = {UNAVAILABLE: "too_few_replicas", TIMEOUT: "replica_timeout", THROTTLED: "partition_throttled"}
"""The reason that each cause gives the failed request (`sim.model.reasons`)."""


@register
class StoreErrors(Measure):
    name = claim = "store_error_share"
    label, heading, _yields_claim = "store errors", "Store errors", True
    unit, better, place = "share", "less", 57
    shared, whole_run_only = "a store's errors are not counted by traffic source", True

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        results = count_results([run])
        return 1.0 - results[OK] / results.total() if results.total() else float("nan")

    def samples(self, seen: MeasureInput) -> Shares:
        results = [count_results([run]) for run in seen.runs]
        return Shares(
            [one.total() - one[OK] for one in results], [one.total() for one in results], counts_successes=False
        )

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return any(count_results(seen.runs)[cause] for cause in CAUSES)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        results = count_results(seen.runs)
        shares = {text: results[cause] / results.total() for cause, text in CAUSES.items() if results[cause]}
        causes = ", ".join(f"{format_quantity(share, 'share', 2)} {text}" for text, share in shares.items())
        return f"of the requests to the store, {causes}" if causes else "none"

    def verdict(self, base: Samples, own: Samples) -> str:
        """Return no verdict, because that on availability covers the errors that reach users."""
        return ""


def count_results(runs: Sequence[Run]) -> Counter[str]:
    """Return the number of coordinated requests by result, over all runs and stores."""
    return sum((Counter(json.loads(line.detail)) for run in runs for line in run.logged(COORDINATED)), Counter())
