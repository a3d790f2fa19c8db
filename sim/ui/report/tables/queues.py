"""The table of message queues."""

import math
from collections.abc import Sequence

from sim.answer.findings.queues import QueueSummary
from sim.core.grid import TextTable
from sim.core.numbers import format_quantity
from sim.engine.observed.flow_backlogs import NOTABLE_WAIT_S


def queues_grid(queues: Sequence[QueueSummary]) -> list[TextTable]:
    """Return a table of the queues, if there are any."""
    labels = list(dict.fromkeys(label for queue in queues for label in queue.counts))
    rows = [
        [
            queue.name,
            f"{math.ceil(queue.longest):,}",
            "prefetched" if queue.prefetched > queue.longest / 2.0 else format_quantity(queue.oldest_s, "time"),
            _drained_text(queue),
            *(f"{max(round(queue.counts[label]), 1):,}" if label in queue.counts else "0" for label in labels),
        ]
        for queue in queues
    ]
    return [TextTable("", ["queue", "largest backlog", "oldest", "drained after", *labels], rows)] if rows else []


def _drained_text(queue: QueueSummary) -> str:
    if not (queue.has_backlog or (queue.is_read and queue.oldest_s > NOTABLE_WAIT_S)):
        return "no backlog" if queue.is_read else "no consumer"
    return "not by the end" if math.isinf(queue.empty_after_s) else format_quantity(queue.empty_after_s, "time", 2)
