"""`rate_table`: Poisson arrivals whose rate follows a file of counts or rates over time."""

import hashlib
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar

import numpy as np

from sim.core.errors import DsimError
from sim.core.parameters import Parameter, Parameters, Signature
from sim.core.traffic.rate_tables.rows import FileWarning
from sim.core.traffic.varying import PiecewiseLinearRate, Segment
from sim.core.units import format_duration

_COMMON = ("column", "unit", "skip")


@dataclass(frozen=True)
class RateTable(PiecewiseLinearRate):
    """The rate follows a table of counts or rates over time, as CloudWatch, Grafana and Prometheus export it.

    The run starts at the earliest row, and there is no traffic after the last period. Compared by the contents' hash.
    """

    name = "rate_table"
    parameters: ClassVar[Parameters] = {
        "file": Parameter("file", "CSV, JSON, JSON Lines or Parquet file with one period a row"),
        "counts": Parameter("text", "column with the requests in each period; a name with `*` adds up columns"),
        "rates": Parameter("text", "column with the requests per second"),
        "counter": Parameter("text", "column with a running total of requests"),
        "column": Parameter("text", "column with the times; by default the one with such a name, or the first"),
        "unit": Parameter("unit", "unit of the times; by default the column's own unit, or seconds", above=0.0),
        "period": Parameter("duration", "the time that a row covers; by default the usual gap of the rows", above=0.0),
        "per": Parameter("duration", "the time to which rates without a unit refer, if not a second", above=0.0),
        "skip": Parameter("duration", "the time at the start of the table that is left out", at_least=0.0),
    }
    forms = (
        Signature(("file",), (*_COMMON, "period")),
        Signature(("file", "counts"), (*_COMMON, "period")),
        Signature(("file", "rates"), (*_COMMON, "period", "per")),
        Signature(("file", "counter"), _COMMON),
    )
    single = "file"

    starts_s: np.ndarray = field(repr=False, compare=False)
    """The times at which the rate changes; float64, ascending from 0. The last is the end of the table."""
    rates_per_s: np.ndarray = field(repr=False, compare=False)
    """The rate from each of these times on; float64. The last is 0."""
    origin: str = field(default="rates", compare=False)
    warnings: tuple[FileWarning, ...] = field(default=(), repr=False, compare=False)
    digest: str = field(init=False, repr=False)

    @classmethod
    def from_parameters(cls, **values: Any) -> RateTable:
        from sim.core.traffic.rate_tables.columns import MEANINGS
        from sim.core.traffic.rate_tables.reader import TableReader  # few scenarios name such a file

        reader = TableReader(values["file"], values["column"], values["unit"])
        given = next(((meaning, values[meaning]) for meaning in MEANINGS if meaning in values), None)
        meaning, pattern = given or reader.stated_load()
        starts_s, rates_per_s = reader.read_load(meaning, pattern, values.get("period"), values.get("per"))
        skip_s = values["skip"] or 0.0
        if skip_s >= starts_s[-1]:
            length = format_duration(float(starts_s[-1]))
            raise DsimError(f"rate_table.skip: got {format_duration(skip_s)}; must be below the table's {length}")
        first = int(np.searchsorted(starts_s, skip_s, side="right")) - 1
        starts_s = np.maximum(starts_s[first:] - skip_s, 0.0)
        return cls(starts_s, rates_per_s[first:], str(values["file"]), tuple(reader.warnings))

    def __post_init__(self) -> None:
        digest = hashlib.blake2b(self.starts_s.tobytes() + self.rates_per_s.tobytes(), digest_size=16)
        object.__setattr__(self, "digest", digest.hexdigest())

    def scaled(self, load: float) -> RateTable:
        return replace(self, rates_per_s=load * self.rates_per_s)

    def mean_rate(self, until_s: float) -> float:
        lengths_s = np.diff(np.minimum(self.starts_s, until_s), append=until_s)
        return float((lengths_s * self.rates_per_s).sum()) / until_s

    def segments(self) -> list[Segment]:
        steps = zip(self.starts_s.tolist(), self.rates_per_s.tolist(), strict=True)
        return [(start_s, rate, 0.0) for start_s, rate in steps]
