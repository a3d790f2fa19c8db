"""Pair the rows that start outages with the rows that end them."""

import math
from collections import defaultdict, deque
from collections.abc import Sequence
from typing import NamedTuple

from sim.core.traffic.rate_tables.rows import count_text
from sim.core.traffic.time_columns import name_words
from sim.systems.failures.outages.form import OutagesForm
from sim.systems.failures.outages.table import OutageTable, comparable

_EDGE_WORDS = ("start starts started begin began open opened", "end ends ended close closed resolved cleared")
_STATE_WORDS = (
    "down fail failed failure crash crashed offline unavailable unhealthy firing triggered alarm",
    "up ok recover recovered recovery restored repair repaired online available healthy",
)
"""Words for starts, and words for ends. Edge words take precedence, so `failure_end` is an end."""
_NEGATIONS = frozenset(("not", "no"))


class RowOutage(NamedTuple):
    """An outage with the row that states it. An infinite time lies outside the record."""

    row: int
    start_s: float
    end_s: float


class Event(NamedTuple):
    """A start or an end. At equal times, starts sort first, so that the order of the rows does not matter."""

    time_s: float
    is_end: bool
    row: int


def read_events(
    table: OutageTable, column: str, form: OutagesForm, rows: Sequence[int], times_s: Sequence[float]
) -> list[Event]:
    """Return the events of the given rows in order of time. Raises: DsimError for an unknown kind of event."""
    texts = table.texts(column)
    named = {comparable(value): False for value in form.start_event or ()}
    named |= {comparable(value): True for value in form.end_event or ()}
    is_end_by_text = {text: named.get(comparable(text), means_end(text)) for text in set(texts)}
    events = []
    for row in rows:
        if (is_end := is_end_by_text[texts[row]]) is None:
            advice = "add it to start_event or end_event, or leave such rows out with where"
            raise table.cell_error(column, row, f"must be the start or the end of an outage; {advice}")
        events.append(Event(times_s[row], is_end, row))
    return sorted(events)


def means_end(text: str) -> bool | None:
    """Return whether the words of an event's name mean an end or a start, or None if they do not say."""
    words = set(name_words(text))
    for vocabulary in (_EDGE_WORDS, _STATE_WORDS) if words.isdisjoint(_NEGATIONS) else ():
        is_start, is_end = (not words.isdisjoint(typical.split()) for typical in vocabulary)
        if is_start != is_end:
            return is_end
    return None


def pair_events(table: OutageTable, column: str, events: Sequence[Event], targets: Sequence[str]) -> list[RowOutage]:
    """Return the outages. `targets` has the target of each row, which is down while it has more starts than ends.

    The edges of the record may cut off a target's first start or its last end. Raises: DsimError for any other event
    without a partner.
    """
    by_target: defaultdict[str, list[Event]] = defaultdict(list)
    for event in events:
        by_target[targets[event.row]].append(event)
    outages = [outage for own in by_target.values() for outage in _outages_of_target(table, column, own)]
    if unstarted := [outage.row for outage in outages if math.isinf(outage.start_s)]:
        text = f"has {count_text(len(unstarted), 'outage')} without a start"
        table.warn(text, "Such an outage counts from the start of the record", unstarted)
    return outages


def _outages_of_target(table: OutageTable, column: str, events: Sequence[Event]) -> list[RowOutage]:
    outages: list[RowOutage] = []
    open_starts: deque[Event] = deque()
    last_end = Event(-math.inf, True, 0)
    for event in events:
        if not event.is_end:
            open_starts.append(event)
            continue
        if not open_starts and event is not events[0]:
            raise table.cell_error(
                column, event.row, "must follow a start of the same target; add it, or remove the row"
            )
        start = open_starts.popleft() if open_starts else Event(-math.inf, False, event.row)
        outages.append(RowOutage(start.row, start.time_s, event.time_s))
        last_end = event
    # After a repeated start, as in `down, down, up`, the target would otherwise stay down for the rest of the record.
    if open_starts and open_starts[0].time_s < last_end.time_s:
        text = "must have an end of its own, since the outages of a target may overlap; add it, or remove the row"
        raise table.cell_error(column, open_starts[0].row, text)
    return outages + [RowOutage(start.row, start.time_s, math.inf) for start in open_starts]
