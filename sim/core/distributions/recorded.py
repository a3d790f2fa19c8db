"""Distributions of recorded values, sampled at random or replayed in order."""

__lazy_modules__ = ["sim.core.tables.files"]

import hashlib
from dataclasses import dataclass, field
from typing import Any, ClassVar, Self

import numpy as np

from sim.core.distributions.base import EMPIRICAL, REPLAY, CompiledDistribution, Distribution
from sim.core.errors import DsimError
from sim.core.parameters import Parameter, Parameters, Signature
from sim.core.tables.files import load_column


@dataclass(frozen=True)
class RecordedDistribution(Distribution):
    """Base class of recorded distributions: values (float64, base units) and their origin. Compared by the values'
    hash."""

    parameters: ClassVar[Parameters] = {
        "file": Parameter("file", "CSV, JSON Lines or Parquet file with one value per row"),
        "column": Parameter("text", "the column's name; not needed where the file has one column"),
        "unit": Parameter(
            "unit", "unit of the file's numbers; by default the column's own unit, or seconds", above=0.0
        ),
        "values": Parameter("list[quantity]", "the values themselves, instead of a file", at_least=0.0),
    }
    forms = (Signature(("file",), ("column", "unit")), Signature(("values",)))

    values: np.ndarray = field(repr=False, compare=False)
    origin: str = field(default="values", compare=False)
    digest: str = field(init=False, repr=False)

    @classmethod
    def from_parameters(cls, **values: Any) -> Self:
        if "values" in values:
            return cls(values["values"])
        path, column, unit = values["file"], values["column"], values["unit"]
        return cls(load_column(path, column, unit), str(path) if column is None else f"{path}:{column}")

    def __post_init__(self) -> None:
        array = np.array(self.values, dtype=np.float64)
        if array.ndim != 1 or array.size == 0 or not np.isfinite(array).all() or (array < 0.0).any():
            raise DsimError(f"{self.name}.values: must be a list of at least one number, each finite and at least 0")
        array.flags.writeable = False
        object.__setattr__(self, "values", array)
        object.__setattr__(self, "digest", hashlib.blake2b(array.tobytes(), digest_size=16).hexdigest())

    def mean(self) -> float:
        return float(self.values.mean())

    def variance(self) -> float:
        """Return the population variance, because the values are the whole distribution rather than a sample."""
        return float(self.values.var())

    def minimum(self) -> float:
        return float(self.values.min())


@dataclass(frozen=True)
class Empirical(RecordedDistribution):
    """Recorded values, drawn at random.

    The values are sorted, so that a larger uniform random number never gives a smaller draw.
    """

    name = "empirical"
    single = "file"

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution(EMPIRICAL, data=np.sort(self.values))


@dataclass(frozen=True)
class Replay(RecordedDistribution):
    """Recorded values in order: request number i takes value i, and the sequence repeats after the last value."""

    name = "replay"
    single = "file"

    def lower(self) -> CompiledDistribution:
        return CompiledDistribution(REPLAY, data=self.values)
