"""Traces in the terms of the simulator: the requests that endpoints served (visits), and the call attempts that those
made."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, fields
from typing import Literal, NamedTuple, Self

import numpy as np

from sim.importers.telemetry.processes import TracedProcess

Role = Literal["serves", "job", "consumes", "untraced", "pool"]
"""The kind of an endpoint: request handler, background job, message consumer, untraced service, or connection pool."""
SHIFT = 40


class RecordedEndpoint(NamedTuple):
    service: str
    name: str
    shown: str
    """The endpoint's name in the traces, such as `GET /rooms/*`; for a consumer, its queue."""
    role: Role

    def __str__(self) -> str:
        return f"{self.service}.{self.name}"


@dataclass
class SpanColumns:
    """Trace spans as parallel arrays of equal length. Times are in seconds, on the clock of the host that wrote the
    span."""

    start_s: np.ndarray
    end_s: np.ndarray
    failed: np.ndarray

    def __len__(self) -> int:
        return len(self.start_s)

    @property
    def duration_s(self) -> np.ndarray:
        return np.asarray(self.end_s - self.start_s)

    def concatenated_with(self, more: Self) -> Self:
        return type(self)(*(np.concatenate([getattr(table, f.name) for table in (self, more)]) for f in fields(self)))


@dataclass
class Visits(SpanColumns):
    """The requests that endpoints served. If the server wrote no span, the client span is used instead."""

    endpoint: np.ndarray
    instance: np.ndarray
    """Index of the serving instance, or -1 if unknown."""
    is_whole: np.ndarray
    """Whether the trace of each served request has no spans known to be missing."""
    waited_s: np.ndarray
    """Seconds that each request waited for a detected concurrency limit before its span started."""

    def sort_key(self, visit: np.ndarray, time_s: np.ndarray) -> np.ndarray:
        """Return a key that sorts events by served request (visit) and then by time: the request's index, with the
        microseconds since its start in the low bits."""
        since_us = np.round((time_s - self.start_s[visit]) * 1e6)
        return np.asarray((visit << SHIFT) + np.clip(since_us, 0, (1 << SHIFT - 1) - 1).astype(np.int64))


@dataclass
class Attempts(SpanColumns):
    """The spans of calls, as recorded by the clients, and the spans of messages."""

    visit: np.ndarray
    """For each attempt, the index in `Visits` of the request whose handler made it, or -1 for an external client."""
    callee: np.ndarray
    """Index of the called endpoint."""
    served: np.ndarray
    """For each attempt, the index in `Visits` of the request that it became at the server, or -1 if there is none."""
    waited_s: np.ndarray
    """Time spent waiting for a pool slot before the attempt started."""
    has_error_response: np.ndarray = field(default_factory=lambda: np.zeros(0, bool))
    """Whether each attempt got an error status that does not suggest a timeout."""

    def __post_init__(self) -> None:
        if not len(self.has_error_response):
            self.has_error_response = np.zeros(len(self), bool)


class RecordedFunction(NamedTuple):
    """A serverless function whose instances serve one request at a time."""

    invocations: int
    cold_starts: int
    boot_s: float | None
    """The median time that a cold start added before the function's span, if traced callers show it."""


@dataclass
class Recording:
    endpoints: list[RecordedEndpoint]
    visits: Visits
    attempts: Attempts
    entries: np.ndarray
    """Indices in `Visits` of the requests that enter the system from outside."""
    trace: np.ndarray
    """For each request that enters the system, the last 64 bits of its trace id."""
    kept: np.ndarray
    """For each request that enters the system, its sampling probability, or 0 if that was not recorded."""
    headless: int
    """Number of traces whose root span is missing."""
    notes: list[str] = field(default_factory=list)
    processes: list[TracedProcess] = field(default_factory=list)
    """The processes of the services that write spans, indexed by `Visits.instance`."""
    addresses: list[str] = field(default_factory=list)
    """The called `host:port/database` of the services that write no spans, indexed by `Visits.instance`."""
    epoch_s: float = 0.0
    """The Unix time of time 0."""
    trace_upper: np.ndarray | None = None
    """For each request that enters the system, the first 64 bits of its trace id, or 0 if unknown."""
    stores: dict[str, str] = field(default_factory=dict)
    """The kind of each database or cache that writes no spans, such as `postgresql`, by service."""
    nameless: set[str] = field(default_factory=set)
    """Services whose spans do not say which instance wrote them."""
    brokers: set[str] = field(default_factory=set)
    """The kinds of broker that spans name in `messaging.system`."""
    consistency_levels: dict[tuple[str, str], Counter[str]] = field(default_factory=dict)
    """The number of queries with each consistency level, by database service and operation."""
    functions: dict[str, RecordedFunction] = field(default_factory=dict)
    """The services that are serverless functions. All requests of a function count as those of one instance."""
    warnings: list[str] = field(default_factory=list)
    guessed_stores: set[str] = field(default_factory=set)
    """The stores that only internal spans or span names suggest."""
    split_from: dict[str, str] = field(default_factory=dict)
    """The traced service of each consumer or set of jobs that became a separate service."""
    merged_from: dict[int, str] = field(default_factory=dict)
    """The former service of each consumer or job that shares a service with other work, by endpoint."""

    def queue_name(self, endpoint: int) -> str:
        """Return the scenario's name for the queue that an endpoint consumes."""
        return self.merged_from.get(endpoint, self.endpoints[endpoint].service)

    def service_names_and_indices(self) -> tuple[list[str], np.ndarray]:
        """Return the service names, and the service index of each endpoint."""
        names, numbers = np.unique([endpoint.service for endpoint in self.endpoints], return_inverse=True)
        return names.tolist(), numbers


def group_rows(*keys: np.ndarray, among: np.ndarray | None = None) -> Iterator[tuple[tuple[int, ...], np.ndarray]]:
    """Yield each distinct key combination in ascending order, with its rows. `among` is a mask of the rows to use.

    Keys are narrowed to 16 bits where possible, because NumPy sorts those in linear time.
    """
    rows = np.arange(len(keys[0])) if among is None else np.flatnonzero(among)
    columns = [key[rows] for key in reversed(keys)]
    is_small = [len(rows) > 500 and c.dtype.kind == "i" and -(2**15) <= c.min() <= c.max() < 2**15 for c in columns]
    rows = rows[np.lexsort([c.astype(np.int16) if small else c for c, small in zip(columns, is_small, strict=True)])]
    changes = np.flatnonzero(np.any([np.diff(key[rows]) != 0 for key in keys], axis=0)) + 1
    for part in np.split(rows, changes) if len(rows) else ():
        yield tuple(int(key[part[0]]) for key in keys), part


def rows_by_group(*keys: np.ndarray) -> list[np.ndarray]:
    """Return the row indices of each group of equal keys."""
    return [rows for _, rows in group_rows(*keys)]


def group_numbers(*keys: np.ndarray) -> np.ndarray:
    """Return a group number from 0 for each row, equal for rows with equal keys."""
    found = np.zeros(len(keys[0]), np.int64)
    for number, rows in enumerate(rows_by_group(*keys)):
        found[rows] = number
    return found
