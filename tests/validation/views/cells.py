"""A cell is one measure of one subject in one variant and period. `select` gives its value and its interval."""

import math
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

import sim
from sim.core.statistics import Estimate
from sim.experiment.selection.selection import Selection
from sim.experiment.verdicts.comparison import Comparison
from sim.scenario import Scenario

ROUNDING = 1e-9


class Check(NamedTuple):
    """One number of a view, with the number that it must be."""

    cell: str
    shown: float
    expected: float
    relative: float = ROUNDING
    absolute: float = ROUNDING

    @property
    def holds(self) -> bool:
        if math.isnan(self.shown) or math.isnan(self.expected):
            return math.isnan(self.shown) and math.isnan(self.expected)
        return math.isclose(self.shown, self.expected, rel_tol=self.relative, abs_tol=self.absolute)

    def __str__(self) -> str:
        return f"{self.cell}: {self.shown:.9g} instead of {self.expected:.9g}"


def same_estimate(cell: str, shown: Estimate, expected: Estimate) -> Iterator[Check]:
    """Yield the checks of a value and its interval. A view may withhold a percentile that has too few items."""
    if math.isnan(shown.value) and "too few for an interval" in expected.reason:
        return
    for part in ("value", "low", "high"):
        yield Check(f"{cell}, {part}", getattr(shown, part), getattr(expected, part))


@dataclass
class Case:
    name: str
    scenario: Scenario
    results: sim.Results
    _selections: dict[object, Selection] = field(default_factory=dict)

    def cell(self, variant: str, measure: str, **keywords: object) -> Estimate:
        """Return what `select` gives for one subject."""
        key = variant, *keywords.items()
        if key not in self._selections:
            self._selections[key] = self.results.select(variant=variant, **keywords)
        (row,) = self._selections[key]._rows(measure, None)
        return row.estimate

    @property
    def classes(self) -> list[tuple[str, str]]:
        """Each variant with each of its traffic classes."""
        return [(variant, source.name) for variant, model in self.results.models.items() for source in model.sources]

    @property
    def is_generated(self) -> bool:
        return self.name.startswith("system-")

    @cached_property
    def comparison(self) -> Comparison | None:
        return self.results.compare(corners=False) if len(self.results.variants) > 1 else None
