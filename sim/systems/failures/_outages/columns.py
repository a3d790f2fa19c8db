"""Find the columns of a file of outages: those that the scenario names, and the others by their names."""

from __future__ import annotations

from typing import NamedTuple

from sim.core.errors import DsimError
from sim.core.traffic._time_columns import name_words
from sim.core.words import listed
from sim.systems.failures._outages.form import NO_COLUMN, OutagesForm
from sim.systems.failures._outages.table import OutageTable

_WORDS = {
    "start": "start starts started starttime begin began from since opened",
    "end": "end ends ended endtime stop stopped finish finished to until resolved recovered restored closed",
    "duration": "duration length downtime",
    "time": "time timestamp datetime date ts",
    "event": "event state status",
    "target": "target node host hostname server instance machine",
}
"""For each key, the words that suggest its column."""
_QUALIFIERS = {"event": "type kind name", "target": "id name"}
"""The only other words that the name of such a column may have: `node_id` names a target, but `node_count` does not."""


class SpanColumns(NamedTuple):
    """The columns of a file with one row for each outage. `end` holds durations if `has_durations`."""

    start: str
    end: str
    has_durations: bool

    @property
    def numeric(self) -> tuple[str, ...]:
        """The columns of times and durations."""
        return self.start, self.end


class EventColumns(NamedTuple):
    """The columns of a file with separate rows for starts and ends."""

    time: str
    event: str

    @property
    def numeric(self) -> tuple[str, ...]:
        """The columns of times."""
        return (self.time,)


def time_columns(table: OutageTable, form: OutagesForm) -> SpanColumns | EventColumns:
    """Return the columns that say when the outages are. Raises: DsimError."""
    looks_like_events = not _candidates(table, "start") and _candidates(table, "event") and _candidates(table, "time")
    if form.names_events or (looks_like_events and not form.names_spans):
        time = _required(table, "time", form.time)
        return EventColumns(time, _required(table, "event", form.event, time))
    start = _required(table, "start", form.start)
    has_end = form.end or _candidates(table, "end", start) or not _candidates(table, "duration", start)
    if form.duration or not has_end:
        return SpanColumns(start, _required(table, "duration", form.duration, start), has_durations=True)
    return SpanColumns(start, _required(table, "end", form.end, start), has_durations=False)


def target_column(table: OutageTable, form: OutagesForm) -> str | None:
    """Return the column of targets, or None if every outage affects all targets. Raises: DsimError."""
    if form.target == NO_COLUMN or not (form.target or _candidates(table, "target")):
        return None
    return _required(table, "target", form.target)


def _required(table: OutageTable, key: str, named: str | None, taken: str = "") -> str:
    """Return the column for a key: the named one, or the only one that its name suggests, other than `taken`."""
    candidates = [named] if named else _candidates(table, key, taken)
    if key == "start" and not candidates:  # only a fallback, because a ticket is often created after its `started_at`
        candidates = [column for column in table.columns if "created" in name_words(column)]
    if len(candidates) > 1:
        text = f"the column for {key} may be {listed(candidates, 'or')}; write e.g. {key}: {candidates[0]}"
        raise DsimError(f"{table.path}: {text}")
    if not candidates:
        other = {"start": ", or time: and event: if ends have their own rows", "end": ", or duration:"}.get(key, "")
        text = f"has no obvious column for {key}; it has {', '.join(table.columns)}; write its name as {key}:{other}"
        raise DsimError(f"{table.path}: {text}")
    column = table.find_column(candidates[0])
    if column == taken:
        raise DsimError(f"{table.path}: got the column {column!r} twice; write another column as {key}:")
    return column


def _candidates(table: OutageTable, key: str, taken: str = "") -> list[str]:
    return [column for column in table.columns if column != taken and _suggests(column, key)]


def _suggests(column: str, key: str) -> bool:
    words, typical = set(name_words(column)), set(_WORDS[key].split())
    if key in _QUALIFIERS and not words <= typical | set(_QUALIFIERS[key].split()):
        return False
    if key == "end" and "time" in words and "to" in words:  # `time_to_resolve` is a duration
        return False
    return not words.isdisjoint(typical)
