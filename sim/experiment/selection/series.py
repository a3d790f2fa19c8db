"""One measure in all runs of a variant, and its value in a phase."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from sim.engine.observed.run import Run
from sim.experiment.selection.periods import SLACK_S, Span, fault_periods
from sim.experiment.selection.windowed import Windowed


@dataclass(frozen=True, eq=False)
class Phase:
    """A part of the measured time. `choose` returns the mask of a run's periods in it, given their edges."""

    label: str
    choose: Callable[[Run, np.ndarray], np.ndarray]
    span: Span | None = None
    """Its start and end, if they are the same in all runs."""
    _masks: dict[tuple[int, bytes], np.ndarray] = field(default_factory=dict, init=False)

    @classmethod
    def between(cls, label: str, from_s: float, to_s: float) -> Phase:
        """Return a range of time. A window that lies mostly outside it does not stand for it."""

        def choose(run: Run, edges_s: np.ndarray) -> np.ndarray:
            return fault_periods(np.array([(from_s, to_s)]), edges_s)

        return cls(label, choose, (from_s, to_s))

    def mask(self, run: Run, edges_s: np.ndarray) -> np.ndarray:
        """Return the chosen periods, without those of the warm-up."""
        key = id(run), edges_s.tobytes()  # the run outlives the phase; each subject has its own array of equal edges
        if key not in self._masks:
            self._masks[key] = self.choose(run, edges_s) & (edges_s[:-1] >= run.warmup_s - SLACK_S)
        return self._masks[key]


def ratio(amount: np.ndarray, base: np.ndarray) -> np.ndarray:
    """Divide two arrays, with nan where the base is 0."""
    return np.asarray(amount / np.where(base > 0.0, base, np.nan))


class Grid(NamedTuple):
    """Some runs, with the edges of the windows or periods of each."""

    runs: Sequence[Run]
    edges_s: Sequence[np.ndarray]

    def masks(self, phase: Phase) -> list[np.ndarray]:
        return list(map(phase.mask, self.runs, self.edges_s, strict=True))


@dataclass(frozen=True, eq=False)
class Series:
    """A measure that is the sum of `amounts` over the sum of `bases`. Both have an array for each run."""

    grid: Grid
    amounts: Sequence[np.ndarray]
    bases: Sequence[np.ndarray]

    @classmethod
    def of(cls, grid: Grid, by_run: Sequence[Windowed]) -> Series:
        return cls(grid, [one.amount for one in by_run], [one.base for one in by_run])

    def totals(self, phase: Phase) -> tuple[float, float]:
        """Return the sums of the amounts and of the bases."""
        masks = self.grid.masks(phase)
        amount = sum(map(np.dot, self.amounts, masks, strict=True))
        base = sum(map(np.dot, self.bases, masks, strict=True))
        return float(amount), float(base)

    def value(self, phase: Phase) -> float:
        """Return the measure in a phase; nan if nothing was measured."""
        amount, base = self.totals(phase)
        return amount / base if base else math.nan

    def extremes(self, phases: Sequence[Phase]) -> tuple[float, float]:
        """Return the lowest and the highest value in any of the phases; zeros if nothing was measured."""
        values = [value for value in map(self.value, phases) if not math.isnan(value)] or [0.0]
        return min(values), max(values)
