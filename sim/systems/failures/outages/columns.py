"""Find the columns of a file of outages: those that the scenario names, and the others by names and cells."""

from enum import IntEnum
from typing import NamedTuple

from sim.core.errors import DsimError
from sim.core.traffic.column_content import Content
from sim.core.traffic.time_columns import name_words, named_unit_s
from sim.core.words import listed
from sim.systems.failures.outages.events import means_end
from sim.systems.failures.outages.form import NO_COLUMN, OutagesForm
from sim.systems.failures.outages.table import OutageTable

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
EDIT_WORDS = frozenset(("updated", "modified", "edited", "exported"))
"""Words for dates that belong to the row, and not to the outage."""
_SPAN_WORDS = frozenset(("span", "timespan", "elapsed", "lasted", "outage", "down", "resolve", "recover", "ttr"))
"""Words that suggest a column of durations only if its cells have units. A time to acknowledge has such cells too."""


class _Fit(IntEnum):
    """How well the cells of a column suit a key."""

    IMPOSSIBLE = 0
    UNLIKELY = 1
    POSSIBLE = 2
    LIKELY = 3


_TIME_FITS = {
    Content.DATES: _Fit.LIKELY,
    Content.UNIX_TIMES: _Fit.LIKELY,
    Content.DURATIONS: _Fit.POSSIBLE,
    Content.NUMBERS: _Fit.POSSIBLE,
    Content.FLAGS: _Fit.UNLIKELY,
    Content.EMPTY: _Fit.UNLIKELY,
    Content.TEXT: _Fit.IMPOSSIBLE,
}
_DURATION_FITS = _TIME_FITS | {Content.DATES: _Fit.IMPOSSIBLE, Content.UNIX_TIMES: _Fit.POSSIBLE}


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
    if form.names_events or (not form.names_spans and _looks_like_events(table)):
        time = _required(table, "time", form.time)
        return EventColumns(time, _required(table, "event", form.event, time))
    start = _required(table, "start", form.start)
    if form.duration or (not form.end and _prefers_durations(table, start)):
        return SpanColumns(start, _required(table, "duration", form.duration, start), has_durations=True)
    return SpanColumns(start, _required(table, "end", form.end, start), has_durations=False)


def target_column(table: OutageTable, form: OutagesForm) -> str | None:
    """Return the column of targets, or None if every outage affects all targets. Raises: DsimError."""
    if form.target == NO_COLUMN or not (form.target or _candidates(table, "target")):
        return None
    return _required(table, "target", form.target)


def status_columns(table: OutageTable) -> list[str]:
    """Return the columns that may say whether an incident is open."""
    return _named(table, "event")


def has_duration_column(table: OutageTable) -> bool:
    return _best_fit(table, "duration", _named(table, "duration")) >= _Fit.POSSIBLE


def _required(table: OutageTable, key: str, named: str | None, taken: str = "") -> str:
    """Return the column for a key: the named one, or the only one that suits it best, other than `taken`."""
    candidates = [named] if named else _candidates(table, key, taken)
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


def _looks_like_events(table: OutageTable) -> bool:
    events = _candidates(table, "event")
    if not events or not _named(table, "time") or _best_fit(table, "start", _named(table, "start")) >= _Fit.UNLIKELY:
        return False
    has_starts = any(means_end(text) is False for column in events for text in set(table.texts(column)))
    has_end_dates = _best_fit(table, "end", _named(table, "end")) is _Fit.LIKELY
    return has_starts or not (has_end_dates or has_duration_column(table))


def _prefers_durations(table: OutageTable, start: str) -> bool:
    """Return whether a file has durations, and no ends that are of the same kind as its starts."""
    ends, durations = _candidates(table, "end", start), _candidates(table, "duration", start)
    if not (ends and durations):
        return bool(durations)
    end_fit = _best_fit(table, "end", ends)
    return end_fit < _fit(table, "start", start) and end_fit <= _best_fit(table, "duration", durations)


def _candidates(table: OutageTable, key: str, taken: str = "") -> list[str]:
    """Return the columns that suit a key best: by their names, and among those by their cells."""
    columns = _named(table, key, taken)
    for fallback in _fallbacks(table, key, taken):
        fit = _best_fit(table, key, columns)
        if not columns or (fit < _Fit.POSSIBLE and fit < _best_fit(table, key, fallback)):
            columns = fallback
    best = _best_fit(table, key, columns)
    return [column for column in columns if _fit(table, key, column) is best]


def _fallbacks(table: OutageTable, key: str, taken: str) -> list[list[str]]:
    """Return the groups of columns to try in turn, if none has both the name and the cells for a key."""
    if key == "duration":
        spans = [name for name in table.columns if not _SPAN_WORDS.isdisjoint(name_words(name)) and name != taken]
        return [[name for name in spans if table.content(name) is Content.DURATIONS]]
    if key != "start":
        return []
    created = [column for column in table.columns if "created" in name_words(column)]  # often after `started_at`
    unix_times = [name for name in _named(table, "time") if table.content(name) is Content.UNIX_TIMES]
    dates = [name for name in table.columns if table.content(name) is Content.DATES]
    others = [name for name in (*dates, *unix_times) if EDIT_WORDS.isdisjoint(name_words(name))]
    return [created, [name for name in others if not suggests(name, "end")]]


def _named(table: OutageTable, key: str, taken: str = "") -> list[str]:
    return [column for column in table.columns if column != taken and suggests(column, key)]


def _best_fit(table: OutageTable, key: str, columns: list[str]) -> _Fit:
    return max((_fit(table, key, column) for column in columns), default=_Fit.IMPOSSIBLE)


def _fit(table: OutageTable, key: str, column: str) -> _Fit:
    if key == "target":
        return _Fit.POSSIBLE
    if key == "event":
        has_edges = any(means_end(text) is not None for text in set(table.texts(column)))
        return _Fit.LIKELY if has_edges else _Fit.POSSIBLE
    content = table.content(column)
    if content is Content.FLAGS and named_unit_s(column):
        content = Content.NUMBERS
    return (_DURATION_FITS if key == "duration" else _TIME_FITS)[content]


def suggests(column: str, key: str) -> bool:
    """Return whether a column's name is typical of a key, such as `start`."""
    words, typical = set(name_words(column)), set(_WORDS[key].split())
    if key in _QUALIFIERS and not words <= typical | set(_QUALIFIERS[key].split()):
        return False
    if key == "end" and "time" in words and "to" in words:  # `time_to_resolve` is a duration
        return False
    return not words.isdisjoint(typical)
