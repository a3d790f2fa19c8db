"""The base class of arrival processes, their registry, and the row that holds their state in the kernel."""

from abc import ABC, abstractmethod
from dataclasses import dataclass, fields, replace
from typing import ClassVar, Self

import numpy as np

from sim.core.compiled.row_types import row
from sim.core.distributions import Distribution, DistributionTable
from sim.core.parameters import Parameterized

POISSON, CONSTANT, RENEWAL, SEGMENTS, MMPP, DIURNAL, TRACE, CLOSED, EVERY = range(9)
"""Kernel codes of the arrival processes. Steps, ramps and spikes all use SEGMENTS."""

ARRIVAL = row(
    ("code", "i8"),
    ("start", "i8"),  # first number of its data
    ("length", "i8"),  # how many numbers (trace), segments or states
    ("gap", "i8"),  # distribution row of the gaps (renewal) or think times (closed); else 0
    ("a", "f8"),  # parameters of the process
    ("b", "f8"),
    ("c", "f8"),
    ("d", "f8"),
    ("key", "u8"),  # of its source
    ("index", "i8"),  # state: number of the next arrival
    ("time_s", "f8"),  # time of the last arrival; 0 before the first
    ("position", "i8"),  # segment or state that time_s lies in; -1: not begun
    ("episode", "i8"),  # sojourns begun (mmpp)
    ("until_s", "f8"),  # end of the current sojourn (mmpp)
)
"""Row type with the parameters and current state of one arrival process."""


@dataclass(frozen=True, eq=False)
class CompiledArrivals:
    """The compiled form of an arrival process: its code, parameters, data and gap distribution."""

    code: int
    a: float = 0.0
    b: float = 0.0
    c: float = 0.0
    d: float = 0.0
    data: np.ndarray | None = None
    length: int = 0
    gap: Distribution | None = None


ARRIVALS: dict[str, type[Arrivals]] = {}
"""Arrival process classes by their name in scenarios."""


@dataclass(frozen=True)
class Arrivals(Parameterized, ABC):
    """Base class of arrival processes, which decide when a traffic class sends its requests (numbered from 0)."""

    registry = ARRIVALS
    code: ClassVar[int]

    def scaled(self, load: float) -> Self:
        """Return the process with all rates multiplied by `load`, using the same random draws."""
        rates = {field.name: getattr(self, field.name) for field in fields(self) if field.name.endswith("per_s")}
        many = {name: tuple(load * rate for rate in value) for name, value in rates.items() if isinstance(value, tuple)}
        return replace(self, **{name: load * rate for name, rate in rates.items() if name not in many}, **many)

    @abstractmethod
    def mean_rate(self, until_s: float) -> float:
        """Return the expected arrival rate per second over (0, until_s]."""

    @abstractmethod
    def lower(self) -> CompiledArrivals:
        """Return this arrival process as the code and parameters that the compiled kernel runs."""


def lower_arrivals(row: np.record, arrivals: Arrivals, key: np.uint64, table: DistributionTable) -> None:
    """Initialize a row of dtype ARRIVAL, in place, with an arrival process at time 0.

    Its data and gap distribution are added to `table`. `key` is the source's random key: arrival i uses its word i, and
    other draws use keys derived from it.
    """
    process = arrivals.lower()
    row.code, row.key = process.code, key
    row.a, row.b, row.c, row.d = process.a, process.b, process.c, process.d
    row.start = 0 if process.data is None else table.append(process.data)
    row.length = process.length
    row.gap = 0 if process.gap is None else table.add(process.gap)
    row.index, row.time_s, row.position, row.episode, row.until_s = 0, 0.0, -1, 0, 0.0
