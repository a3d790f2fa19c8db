"""The measures of workloads: violations of guarantees, messages per operation, and the stable latency of broadcasts."""

import math
from collections.abc import Sequence
from typing import Literal

from sim.core.errors import PluginError
from sim.core.parameters import Parameter
from sim.core.statistics import Estimate
from sim.engine.measures.measure import CLAIMED, MEASURES, Measure, MeasureInput, register
from sim.engine.observed.run import Run
from sim.engine.observed.workloads import check_outcomes, first_violation, workload_statistics

STABLE_QUANTILES = {"p50": 0.5, "p95": 0.95, "max": 1.0}
LABELS = {
    "accurate_members": "wrong member lists",
    "conserves_money": "wrong totals",
    "no_duplicate_messages": "duplicate messages",
    "no_lost_messages": "lost messages",
    "no_overdraft": "overdrafts",
    "no_overselling": "oversold units",
    "no_underselling": "wrongly refused buyers",
}


class WorkloadMeasure(Measure):
    better, whole_run_only = "less", True
    shared = "the clients of a service share one history"

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return any(not math.isnan(self.of_run(run, seen)) for run in seen.runs)


class GuaranteeViolations(WorkloadMeasure):
    """The violations in a run, warm-up included; nan if the check is undecided."""

    unit, place = "count", 56

    def __init__(self, guarantee: str, name: str, heading: str) -> None:
        self.guarantee, self.heading = guarantee, heading
        self.name, self.claim, self.label = name, name, LABELS.get(guarantee, name.replace("_", " "))

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        outcomes = check_outcomes(run, self.guarantee)
        is_decided = outcomes and not any(outcome.text for outcome in outcomes)
        return float(sum(outcome.violations for outcome in outcomes)) or (0.0 if is_decided else math.nan)

    def excess(self, run: Run, seen: MeasureInput, limit: float) -> tuple[float, float]:
        return self.of_run(run, seen), max(limit, 1e-3)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return any(check_outcomes(run, self.guarantee) for run in seen.runs)

    def judge(self, runs: Sequence[Run]) -> tuple[Literal["holds", "fails", "undecided"], str]:
        """Return whether the guarantee held in all runs, and why not. One counterexample refutes it."""
        if found := first_violation(runs, self.guarantee):
            return "fails", f"at {found[1].time_s:.3f} s of run {found[0].replication + 1}, {found[1].text}"
        texts = [outcome.text for run in runs for outcome in check_outcomes(run, self.guarantee)]
        reason = max(texts, default="no traffic has a workload that checks it")
        return "undecided" if reason else "holds", reason

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        status, reason = self.judge(seen.runs)
        if status == "fails":
            count = self.text(of)
            return f"{count} {'violation' if count == '1' else 'violations'} per run; {reason}"
        return f"undecided: {reason}" if reason else "no violation"

    def missing_value_sentence(self, of: Estimate) -> str:
        return "undecided, or not checked, in at least one run"


def guarantees() -> dict[str, GuaranteeViolations]:
    """Return the measure of each claim that is a single word, such as `linearizable`."""
    return {measure.guarantee: measure for measure in MEASURES.values() if isinstance(measure, GuaranteeViolations)}


def register_guarantee(guarantee: str, name: str = "", heading: str = "") -> None:
    if guarantee not in guarantees():
        name = name or f"{guarantee}_violations"
        if name in MEASURES or name in CLAIMED:
            raise PluginError(f"the check {guarantee} needs the metric {name}, which exists; rename the check")
        register(GuaranteeViolations, guarantee, name, heading or guarantee.replace("_", " ").capitalize())


register_guarantee("linearizable", "linearizability_violations")
register_guarantee("read_your_writes", heading="Own writes")
register_guarantee("monotonic_reads", heading="Monotonic")
register_guarantee("convergent", "divergent_values")
register_guarantee("no_lost_writes", "lost_updates", "Lost updates")
register_guarantee("no_phantom_values", "phantom_values", "Phantoms")
register_guarantee("unique", "duplicate_ids")
register_guarantee("live")


@register
class MessagesPerOperation(WorkloadMeasure):
    name = claim = "messages_per_operation"
    label, heading, unit, place = "messages per operation", "Messages", "count", 57

    @property
    def limit(self) -> Parameter:
        return Parameter("number", at_least=0.0)

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        operations = sum(workload_statistics(run, "operations"))
        is_defined = operations and not workload_statistics(run, "plain_traffic")  # its messages would count too
        return workload_statistics(run, "messages")[0] / operations if is_defined else math.nan

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return any(any(workload_statistics(run, "operations")) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of)} per operation, between servers"


class StableLatency(WorkloadMeasure):
    unit, place = "time", 58

    def __init__(self, quantile: str) -> None:
        self.name, self.claim = f"stable_{quantile}_s", f"stable_{quantile}"
        self.label, self.heading = f"stable latency, {quantile}", f"Stable {quantile}"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return max(workload_statistics(run, self.name), default=math.nan)


for _quantile in STABLE_QUANTILES:
    register(StableLatency, _quantile)
