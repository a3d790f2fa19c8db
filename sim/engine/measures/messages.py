"""The messages that consumers gave up on."""

from sim.core.numbers import format_quantity
from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.run import Run


def dropped_by_queue(run: Run) -> dict[str, int]:
    """Return the messages of each queue that were skipped, expired or dead-lettered, in the whole run."""
    return {scope.name: scope.total.outcomes["error"] for scope in run.scopes if scope.kind == "queue"}


@register
class DroppedMessages(Measure):
    """The messages that left a queue without being processed."""

    name, claim, label, heading = "dropped_messages", "dropped", "dropped messages", "Dropped"
    unit, better, place, whole_run_only = "count", "less", 60, True
    shared = "all traffic shares the queues"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return float(sum(dropped_by_queue(run).values()))

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(self.of_run(run, seen) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        if not of.value:
            return "none"
        queues = dict.fromkeys(name for run in seen.runs for name, count in dropped_by_queue(run).items() if count)
        return f"{format_quantity(of.value)} messages per run leave {listed(queues)} without being processed"
