"""The kernel's table of distributions: one row each, plus a shared array of their data."""

import hashlib
from collections.abc import Sequence

import numpy as np

from sim.core.compiled.row_types import row
from sim.core.distributions.base import MIXTURE, CompiledDistribution, Distribution, cumulative_shares

DISTRIBUTION = row(
    ("code", "i8"),  # standard distribution: base.CONSTANT …
    ("start", "i8"),  # offset of its data
    ("length", "i8"),  # length of its data (mixture: number of components)
    ("times", "f8"),  # a draw is plus + times · standard draw
    ("plus", "f8"),
    ("a", "f8"),  # parameters of the standard distribution
    ("b", "f8"),
    ("c", "f8"),
)
"""Row type of a compiled distribution, 64 bytes."""

PART_WIDTH = 9
"""Number of values stored for each component of a mixture distribution: cumulative weight, code, start, length, times,
plus, a, b, c."""


class DistributionTable:
    """Builder of the kernel's distribution table. Equal distributions share a row, and equal data is stored once."""

    def __init__(self) -> None:
        self._rows: list[tuple[float, ...]] = []
        self._number: dict[Distribution, int] = {}
        self._blocks: list[np.ndarray] = []
        self._starts: dict[tuple[int, bytes], int] = {}
        self._length = 0

    def add(self, distribution: Distribution | None) -> int:
        """Add a distribution and return its row number, or -1 for None."""
        if distribution is None:
            return -1
        if distribution not in self._number:
            self._rows.append(self._to_table_row(distribution.lower()))
            self._number[distribution] = len(self._rows) - 1
        return self._number[distribution]

    def append(self, data: np.ndarray) -> int:
        """Add numbers to the shared array and return their offset."""
        block = np.ascontiguousarray(data, dtype=np.float64)
        identity = (block.size, hashlib.blake2b(block.tobytes(), digest_size=16).digest())
        if identity not in self._starts:
            self._starts[identity] = self._length
            self._blocks.append(block)
            self._length += block.size
        return self._starts[identity]

    def rows(self) -> np.ndarray:
        """Return the table's rows: shape (distributions,), dtype DISTRIBUTION."""
        return np.array(self._rows, dtype=DISTRIBUTION)

    def data(self) -> np.ndarray:
        """Return the shared data array, float64."""
        return np.concatenate([np.empty(0), *self._blocks])

    def _to_table_row(self, compiled: CompiledDistribution) -> tuple[float, ...]:
        data, length = compiled.data, 0 if compiled.data is None else compiled.data.size
        if compiled.code == MIXTURE:
            ends = cumulative_shares([weight for weight, _ in compiled.parts])
            data = np.array(
                [(end, *self._to_table_row(part)) for end, (_, part) in zip(ends, compiled.parts, strict=True)]
            ).ravel()
            length = len(compiled.parts)
        start = self.append(data) if data is not None else 0
        return compiled.code, start, length, compiled.times, compiled.plus, compiled.a, compiled.b, compiled.c


def lower_distributions(distributions: Sequence[Distribution]) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Compile distributions, and return their rows (dtype DISTRIBUTION), shared data (float64) and row numbers."""
    table = DistributionTable()
    numbers = np.array([table.add(distribution) for distribution in distributions], dtype=np.int64)
    return table.rows(), table.data(), numbers
