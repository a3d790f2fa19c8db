"""Roots, shortest paths and linear programs by textbook methods, for small problems."""

from collections.abc import Callable, Mapping, Sequence

import numpy as np

from sim.core.errors import DsimError

Constraint = tuple[Mapping[int, float], float]
"""The coefficients by column, and the right-hand side."""
EPSILON = 1e-9
MAX_CELLS = 20_000_000
TOO_LARGE = "The load-aware balancing of this system is too large to analyze in a browser. Use the installed dsim."


def bisect(function: Callable[[float], float], low: float, high: float, xtol: float = 0.0, rtol: float = 0.0) -> float:
    """Return a root of a function whose sign differs between `low` and `high`."""
    is_rising = function(low) < function(high)
    while low < (middle := 0.5 * (low + high)) < high and high - low > xtol + rtol * abs(middle):
        low, high = (middle, high) if (function(middle) < 0.0) == is_rising else (low, middle)
    return middle


def shortest_distances(ends: np.ndarray, weight: np.ndarray, count: int) -> np.ndarray:
    """Return the distances between all `count` vertices, given directed edges of shape (edges, 2) (Floyd-Warshall)."""
    distance = np.full((count, count), np.inf)
    distance[ends[:, 0], ends[:, 1]] = weight
    np.fill_diagonal(distance, 0.0)
    for via in range(count):
        np.minimum(distance, distance[:, via, None] + distance[via], out=distance)
    return distance


def minimize_linear(
    costs: Mapping[int, float],
    at_most: Sequence[Constraint],
    equal: Sequence[Constraint],
    bounds: Sequence[tuple[float | None, float | None]],
) -> np.ndarray:
    """Solve a feasible, bounded linear program by the two-phase simplex method. Raises: DsimError if too large."""
    rows = [*at_most, *equal, *(({column: -value for column, value in row.items()}, -side) for row, side in equal)]
    rows += [({column: 1.0}, high) for column, (_, high) in enumerate(bounds) if high is not None]
    if len(rows) * len(bounds) > MAX_CELLS:
        raise DsimError(TOO_LARGE)
    matrix = np.zeros((len(rows) + 1, len(bounds)))
    for number, (row, _) in enumerate([*rows, (costs, 0.0)]):
        matrix[number, list(row)] = list(row.values())
    lowest = np.array([low or 0.0 for low, _ in bounds])
    sides = np.array([side for _, side in rows]) - matrix[:-1] @ lowest
    free = [column for column, (low, _) in enumerate(bounds) if low is None]
    matrix = np.hstack([matrix, -matrix[:, free]])  # a free variable is the difference of two non-negative ones
    scale = np.abs(matrix[:-1]).max(axis=1)
    scale[scale == 0.0] = 1.0
    values = _Tableau(matrix[:-1] / scale[:, None], sides / scale, matrix[-1]).solve()
    values[free] -= values[len(bounds) :]
    return np.asarray(values[: len(bounds)] + lowest)


class _Tableau:
    """Minimizes `costs @ x` subject to `matrix @ x <= sides` and `x >= 0`.

    The last two columns are an artificial variable that relaxes every row, and the sides. The last two rows are the
    objectives of the second and the first phase.
    """

    def __init__(self, matrix: np.ndarray, sides: np.ndarray, costs: np.ndarray) -> None:
        rows, columns = matrix.shape
        self.cells = np.zeros((rows + 2, columns + 2))
        self.cells[:-2] = np.column_stack([matrix, -np.ones(rows), sides])
        self.cells[-2, :-2], self.cells[-1, -2] = costs, 1.0
        self.basic, self.nonbasic = columns + np.arange(rows), np.array([*range(columns), -1])

    def solve(self) -> np.ndarray:
        sides, columns = self.cells[:-2, -1], len(self.nonbasic) - 1
        if sides.min() < 0.0:
            self._pivot(int(sides.argmin()), columns)
            self._optimize(-1)
            for row in np.flatnonzero(self.basic == -1):
                self._pivot(int(row), int(np.abs(self.cells[row, :-1]).argmax()))
        self._optimize(-2)
        values = np.zeros(columns + len(sides))
        values[self.basic] = np.maximum(sides, 0.0)
        return values[:columns]

    def _optimize(self, objective: int) -> None:
        """Pivot along the steepest edge, and on the largest element among tied rows."""
        cells = self.cells
        for _ in range(20 * len(cells)):
            columns = np.flatnonzero((cells[objective, :-1] < -EPSILON) & (self.nonbasic != -1))
            if not len(columns):
                return
            column = int(columns[(cells[objective, columns] / np.linalg.norm(cells[:, columns], axis=0)).argmin()])
            rows = np.flatnonzero(cells[:-2, column] > EPSILON)
            sides, elements = np.maximum(cells[rows, -1], 0.0), cells[rows, column]
            is_tied = sides / elements <= ((sides + 1e-12) / elements).min()
            self._pivot(int(rows[is_tied][elements[is_tied].argmax()]), column)
        raise DsimError(TOO_LARGE)

    def _pivot(self, row: int, column: int) -> None:
        cells, element = self.cells, self.cells[row, column]
        factors, scaled = cells[:, column].copy(), cells[row] / element
        changed = np.flatnonzero(np.abs(factors) > 1e-14)
        cells[changed] -= np.outer(factors[changed], scaled)
        cells[row], cells[:, column] = scaled, -factors / element
        cells[row, column] = 1.0 / element
        self.basic[row], self.nonbasic[column] = self.nonbasic[column], self.basic[row]
