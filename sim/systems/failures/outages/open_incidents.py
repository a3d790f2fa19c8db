"""Tell an incident that is still open from a row whose end was forgotten."""

import math
from collections import defaultdict
from collections.abc import Sequence

from sim.core.traffic.time_columns import name_words
from sim.systems.failures.outages.columns import status_columns
from sim.systems.failures.outages.events import RowOutage, means_end
from sim.systems.failures.outages.table import OutageTable

_OPEN_WORDS = (
    "open ongoing active unresolved progress investigating identified monitoring firing triggered acknowledged"
)
"""The words with which status pages and pagers mark an open incident."""


def check_open_incidents(table: OutageTable, column: str, outages: Sequence[RowOutage], targets: Sequence[str]) -> None:
    """Raise DsimError for an outage without an end that is probably over. It would fill the rest of the record.

    `column` has the ends or durations, and `targets` has the target of each row.
    """
    last_ended_s: defaultdict[str, float] = defaultdict(lambda: -math.inf)
    for outage in outages:
        if math.isfinite(outage.end_s):
            last_ended_s[targets[outage.row]] = max(last_ended_s[targets[outage.row]], outage.start_s)
    states = [table.texts(name) for name in (column, *status_columns(table))]
    for outage in (outage for outage in outages if math.isinf(outage.end_s)):
        own_states = [texts[outage.row] for texts in states]
        if any(word in _OPEN_WORDS.split() for state in own_states for word in name_words(state)):
            continue
        if ended := next(filter(means_end, own_states), None):
            raise table.cell_error(column, outage.row, f"must have a value, since its status is {ended}; add it")
        if len(outages) > 1 and not last_ended_s:
            advice = "add it, or name another column as end: or duration:"
            raise table.cell_error(column, outage.row, f"must have a value, since no row has one; {advice}")
        if outage.start_s < last_ended_s.get(targets[outage.row], -math.inf):
            advice = "add it, remove the row, or write ongoing if the outage is still open"
            raise table.cell_error(column, outage.row, f"must have a value, since a later outage has ended; {advice}")
