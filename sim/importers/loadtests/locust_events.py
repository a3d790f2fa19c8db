"""Tell Locust's requests from the custom events that a test script reports in the same way.

Locust 2.48.0 adds every event to the row Aggregated (`RequestStats.log_request`). Scripts use events as timers around
HTTP requests, which inflates the rate (locustio/locust, issues 2289 and 2955). The clients in `locust/contrib` use them
for real requests, with the protocol as the type. The files do not say which is meant, so a note reports the choice.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.core.words import listed, truncate_names
from sim.importers.loadtests.rows import with_notes
from sim.importers.loadtests.stage import Stage
from sim.importers.loadtests.table import CsvTable
from sim.importers.products import product_pattern
from sim.importers.telemetry.labels import METHODS

HTTP = "HTTP"
MAX_EVENTS_PER_REQUEST = 2.0
"""An event that is more frequent than this is not a timer of the HTTP requests, which may then be only logins."""
TAKEN_AS_TIMERS = "They were taken as timers; if they are requests, report them with an HTTP method as their type."
TAKEN_AS_REQUESTS = "If they only time other requests, the rate and the latency are wrong; test without them."


@dataclass(frozen=True, kw_only=True)
class StageWithoutTimers(Stage):
    """The totals of a test without its timers. `aggregated` has them, as does a history without rows for endpoints."""

    aggregated: Stage


def row_types(table: CsvTable) -> list[str]:
    """Return the type of each row in upper case: `HTTP` for any HTTP method, and "" for the totals."""
    key = "type" if "type" in table else "method"
    cells = table.column_text(key) if key in table else [""] * len(table.rows)
    names = dict.fromkeys(METHODS, HTTP) | {"NONE": ""}
    types = {cell: names.get(cell.upper(), cell.upper()) for cell in set(cells)}
    return [types[cell] for cell in cells]


class EventCounts:
    """The number of events in a test, by type and name."""

    def __init__(self) -> None:
        self._counts = defaultdict[str, Counter[str]](Counter)

    def add(self, types: Sequence[str], names: Sequence[str], counts: np.ndarray) -> None:
        """Add rows with cumulative counts."""
        for kind, name, count in zip(types[::-1], names[::-1], counts[::-1].tolist(), strict=True):  # highest first
            if kind and count > self._counts[kind][name]:
                self._counts[kind][name] = round(count)

    def timers(self) -> list[str]:
        """Return the types that probably only time the HTTP requests."""
        limit = MAX_EVENTS_PER_REQUEST * self._counts[HTTP].total()
        return [
            kind
            for kind, counts in self._counts.items()
            if counts
            and not product_pattern("load_tests", "protocols").fullmatch(kind.lower())
            and max(counts.values()) <= limit
        ]

    def report(self, stages: list[Stage], source: str) -> list[Stage]:
        """Return the stages of the test, marked and annotated if it has custom events."""
        notes = list(self._notes(source))
        return with_notes([replace(stages[0], has_custom_events=bool(notes)), *stages[1:]], *notes)

    def _notes(self, source: str) -> Iterator[str]:
        """Report the timers, and the custom events that count beside requests of another type."""
        if timers := self.timers():
            count, names = sum(self._counts[kind].total() for kind in timers), listed(truncate_names(sorted(timers), 3))
            yield (
                f"Left out: {count:,} custom event{'' if count == 1 else 's'} of {source} ({names}), and the "
                f"percentiles that include them. {TAKEN_AS_TIMERS}"
            )
        if len(kept := {kind for kind, counts in self._counts.items() if counts and kind not in timers}) > 1:
            names = listed(truncate_names(sorted(kept - {HTTP}), 3))
            yield (f"The totals of {source} include events that are not HTTP requests ({names}). {TAKEN_AS_REQUESTS}")


class EndpointHistory:
    """The rows for single endpoints that `--csv-full-history` adds."""

    TOTALS = ("total_request_count", "total_failure_count", "total_average_response_time")

    def __init__(self) -> None:
        self.events, self._columns = EventCounts(), defaultdict[str, list[np.ndarray]](list)
        self._previous: tuple[CsvTable, list[str], list[str]] | None = None

    def add(self, table: CsvTable, names: list[str]) -> None:
        """Add rows with their names. To save time, parsing starts one batch before the first custom event."""
        types = row_types(table)
        if not self._columns and set(types) <= {HTTP, ""}:
            self._previous = table, types, names
            return
        if self._previous and not self._columns:
            self._parse(*self._previous)
        self._parse(table, types, names)

    def _parse(self, table: CsvTable, types: list[str], names: list[str]) -> None:
        if "" in names:  # The reader reports these rows as unreadable.
            if (named := table.filter_rows(list(map(bool, names)))).rows:
                self._parse(named, row_types(named), named.column_text("name"))
            return
        count, failures, mean_ms = np.nan_to_num([table.numeric_column(key) for key in self.TOTALS])
        self.events.add(types, names, count)
        columns = np.array([table.time_column_s("timestamp"), count, failures, count * mean_ms])
        kinds = np.array(types, dtype=object)
        for kind in set(types) - {""}:
            self._columns[kind].append(columns[:, kinds == kind])

    def remove_timers(self, times_s: np.ndarray, aggregated: Sequence[np.ndarray]) -> np.ndarray:
        """Return the columns `TOTALS` of the aggregated rows at these times, without the timers. There must be some."""
        distinct_s, index, repeats = np.unique(times_s, return_inverse=True, return_counts=True)
        sums, timers = np.zeros((len(distinct_s), 3)), self.events.timers()
        for kind in sorted(self._columns.keys() - timers):
            for batch in self._columns[kind]:
                rows = np.searchsorted(distinct_s[:-1], batch[0])
                np.add.at(sums, rows, (batch[1:] * (distinct_s[rows] == batch[0])).T)
        count, failures, total_ms = (sums.T / repeats)[:, index]
        first_s = min(batch[0].min() for kind in timers for batch in self._columns[kind])
        return np.where(times_s < first_s, aggregated, [count, failures, total_ms / np.maximum(count, 1.0)])
