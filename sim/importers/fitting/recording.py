"""What was recorded, in the words of a simulation: visits of endpoints, and the attempts that they make."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field, fields
from typing import Literal, NamedTuple, Self

import numpy as np

from sim.importers.telemetry.processes import Process

Role = Literal["serves", "job", "consumes", "untraced", "pool"]
"""A handler of requests; work that begins by itself; a handler of messages; a service that writes no spans; what holds
a place in a pool."""
SHIFT = 40


class Endpoint(NamedTuple):
    service: str
    name: str
    shown: str
    """As the traces call it: `GET /rooms/*`; of a consumer, its queue."""
    role: Role

    def __str__(self) -> str:
        return f"{self.service}.{self.name}"


@dataclass
class Columns:
    """Arrays of one length. Times are in seconds, on the clock of the host that wrote the span."""

    start_s: np.ndarray
    end_s: np.ndarray
    failed: np.ndarray

    def __len__(self) -> int:
        return len(self.start_s)

    @property
    def length_s(self) -> np.ndarray:
        return np.asarray(self.end_s - self.start_s)

    def joined(self, more: Self) -> Self:
        return type(self)(*(np.concatenate([getattr(of, f.name) for of in (self, more)]) for f in fields(self)))


@dataclass
class Visits(Columns):
    """Requests at work. Where the server wrote no span, the client's stands for it."""

    endpoint: np.ndarray
    instance: np.ndarray
    """A number; -1: not known."""
    is_whole: np.ndarray
    """No span of its trace is known to be missing."""
    waited_s: np.ndarray
    """Before its start, for a limit that was found."""

    def key(self, visit: np.ndarray, time_s: np.ndarray) -> np.ndarray:
        """Orders by visit, and within it by time: the visit, and below `SHIFT` the microseconds since its start."""
        since_us = np.round((time_s - self.start_s[visit]) * 1e6)
        return np.asarray((visit << SHIFT) + np.clip(since_us, 0, (1 << SHIFT - 1) - 1).astype(np.int64))


@dataclass
class Attempts(Columns):
    """Calls as their clients saw them, and messages."""

    visit: np.ndarray
    """That makes it; -1: a client outside."""
    callee: np.ndarray
    """An endpoint."""
    served: np.ndarray
    """The visit that answers it; -1."""
    waited_s: np.ndarray
    """Before its start, for a place in a pool."""


@dataclass
class Recording:
    endpoints: list[Endpoint]
    visits: Visits
    attempts: Attempts
    entries: np.ndarray
    """The visits that begin requests."""
    trace: np.ndarray
    """Of each of these: the last 64 bits of its trace's id."""
    kept: np.ndarray
    """Likewise: the probability with which it was sampled; 0: not said."""
    headless: int
    """Traces whose beginning is missing."""
    notes: list[str] = field(default_factory=list)
    processes: list[Process] = field(default_factory=list)
    """Indexed by `Visits.instance`, for the visits of services that write spans."""
    addresses: list[str] = field(default_factory=list)
    """Indexed by `Visits.instance`, for the visits of `untraced` endpoints: the called `host:port/database`."""
    epoch_s: float = 0.0
    """The Unix time of time 0."""
    trace_upper: np.ndarray | None = None
    """For each entry, the first 64 bits of its trace's id; 0 where they are not known."""
    stores: dict[str, str] = field(default_factory=dict)
    """The kind of each database or cache that writes no spans, such as `postgresql`, by service."""
    nameless: set[str] = field(default_factory=set)
    """Services whose spans do not say which instance wrote them."""

    def services(self) -> tuple[list[str], np.ndarray]:
        """Their names, and the number of each endpoint's."""
        names, numbers = np.unique([endpoint.service for endpoint in self.endpoints], return_inverse=True)
        return names.tolist(), numbers


def groups(*keys: np.ndarray, among: np.ndarray | None = None) -> Iterator[tuple[tuple[int, ...], np.ndarray]]:
    """Rows with equal keys, ascending; `among` is a mask. NumPy sorts keys of 16 bits in linear time."""
    rows = np.arange(len(keys[0])) if among is None else np.flatnonzero(among)
    columns = [key[rows] for key in reversed(keys)]
    is_small = [len(rows) > 500 and c.dtype.kind == "i" and -(2**15) <= c.min() <= c.max() < 2**15 for c in columns]
    rows = rows[np.lexsort([c.astype(np.int16) if small else c for c, small in zip(columns, is_small, strict=True)])]
    changes = np.flatnonzero(np.any([np.diff(key[rows]) != 0 for key in keys], axis=0)) + 1
    for part in np.split(rows, changes) if len(rows) else ():
        yield tuple(int(key[part[0]]) for key in keys), part


def parts_of(*keys: np.ndarray) -> list[np.ndarray]:
    """The rows of each group."""
    return [rows for _, rows in groups(*keys)]


def numbered(*keys: np.ndarray) -> np.ndarray:
    """Of each row a number from 0 on, the same for rows with equal keys."""
    found = np.zeros(len(keys[0]), np.int64)
    for number, rows in enumerate(parts_of(*keys)):
        found[rows] = number
    return found
