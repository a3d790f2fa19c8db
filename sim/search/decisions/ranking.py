"""The result of `sim.rank`, and the sentences that state it."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.core.numbers import format_quantity, format_range
from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.engine.measures import Measure
from sim.experiment.display import NotebookDisplay
from sim.experiment.storage.tables import make_data_frame
from sim.scenario.variants.unknowns import Unknown

if TYPE_CHECKING:
    import pandas as pd

STEP = 0.1
"""The relative change of a number for which its effect is given."""


@dataclass(frozen=True, slots=True)
class NumberEffect:
    """The effect of one key on the metric, measured between the values `low` and `high`."""

    key: str
    value: str
    low: str
    high: str
    change: Estimate
    """The change of the metric per 10 % more; for an unknown, from its optimistic to its pessimistic value."""
    unknown: Unknown | None = None

    @property
    def size(self) -> float:
        """Return the absolute change, or 0 if there is none to measure."""
        return 0.0 if math.isnan(self.change.value) else abs(self.change.value)

    @property
    def is_significant(self) -> bool:
        """Return whether the 95 % interval of the change excludes 0."""
        return math.isinf(self.size) or self.change.low > 0.0 or self.change.high < 0.0

    @property
    def size_interval(self) -> tuple[float, float]:
        """Return the 95 % interval of the absolute change."""
        ends = sorted(map(abs, (self.change.low, self.change.high))) if self.change.has_interval else [self.size] * 2
        return ends[0] if self.is_significant else 0.0, ends[1]


@dataclass(frozen=True, repr=False)
class Ranking(NotebookDisplay):
    """The result of `sim.rank`: the `effects` of a scenario's numbers on a metric, the largest first."""

    scenario: str
    metric: str
    measure: Measure
    value: Estimate
    """The metric with the file's own numbers."""
    numbers: int
    """How many numbers of the file were varied."""
    budget: int
    effects: tuple[NumberEffect, ...] = ()
    """The numbers that were measured one at a time."""
    screening: Mapping[str, float] | None = None
    """Morris's μ* of every number per 10 %, by key; None if all numbers were measured one at a time."""
    unknowns: tuple[NumberEffect, ...] = ()
    runs: int = 0
    is_interrupted: bool = False
    has_rare_faults: bool = False
    """Whether the runs see too few faults, so that the value and the effects are not those of the long run."""

    def __repr__(self) -> str:
        return f"<Ranking for {self.scenario}: {self.sentences[0]}>"

    @property
    def sentences(self) -> list[str]:
        """Return the answer, followed by the unknown that is worth measuring and by the method."""
        answer = self._answer()
        if self.has_rare_faults:
            answer += (
                f". This is only about runs that see too few of the faults; dsim run gives the long-run {self.metric} "
                "and its causes"
            )
        return [answer, *self._unknown_sentences(), self._method_sentence()]

    def change_text(self, change: Estimate) -> str:
        """Format a change of the metric with its sign and its 95 % interval."""
        unit = self.measure.unit
        if math.isinf(change.value):
            return f"{self.metric} is infinite at the {'higher' if change.value > 0 else 'lower'} value"
        if not change.has_interval or change.low == change.high:
            return format_quantity(change.value, unit)
        amount = format_quantity(abs(change.value), unit).replace("%", "points")
        return (
            f"{'+' if change.value > 0 else '−'}{amount} ({format_range(change.low, change.high, unit, signed=True)})"
        )

    def _answer(self) -> str:
        first = next((effect for effect in self.effects if effect.is_significant), None)
        if first is None:
            if self.effects and not self.is_interrupted and not any(effect.size for effect in self.effects):
                return f"No number changes {self.metric} when it moves by 10 %"
            cause = "Interrupted" if self.is_interrupted else "Cannot tell within this budget"
            screened = sorted(self.screening or {}, key=lambda key: -(self.screening or {})[key])[:3]
            screened = [key for key in screened if not self.is_interrupted or (self.screening or {})[key]]
            advice = "the same command resumes it" if self.is_interrupted else f"try --budget {self._enough_runs()}runs"
            return f"{cause}; screening suggests {listed(screened)}" if screened else f"{cause}; {advice}"
        rivals = [e.key for e in self.effects if e is not first and e.size_interval[1] >= first.size_interval[0]]
        certainty = (
            f"; {listed(rivals[:3])}{' and others' if len(rivals) > 3 else ''} may matter as much" if rivals else ""
        )
        scope = f"Interrupted; of the {len(self.effects)} measured so far, " if self.is_interrupted else ""
        return (
            f"{scope}{first.key} ({first.value}) matters most for {self.metric}, "
            f"which is {self.measure.text(self.value)}: "
            f"{self.change_text(first.change)}{'' if math.isinf(first.size) else ' per 10 % more'}{certainty}"
        )

    def _enough_runs(self) -> int:
        return max(3 * self.budget, 3 * self.numbers + 50)

    def _unknown_sentences(self) -> list[str]:
        first = next((effect for effect in self.unknowns if effect.is_significant), None)
        if first is None or first.unknown is None:
            return [f"No unknown has a clear effect on {self.metric}"] if self.unknowns else []
        change = f"{self.metric} is infinite at one end" if math.isinf(first.size) else self.change_text(first.change)
        remedy = f"; {first.unknown.narrow} would settle it" if first.unknown.narrow else ""
        return [f"Worth measuring: {first.unknown.subject}. From {first.low} to {first.high}: {change}{remedy}"]

    def _method_sentence(self) -> str:
        screened = f"Screened {len(self.screening)} numbers and measured" if self.screening else "Measured"
        count = len(self.effects)
        measured = str(count) if self.screening else f"{count} {'number' if count == 1 else 'numbers'}"
        return (
            f"{screened} {measured} one at a time, in {self.runs:,} runs. Intervals are 95 % each; effects "
            "hold near the file's values, and keys that the file leaves at their defaults are not varied"
        )

    def effect_rows(self) -> list[dict[str, Any]]:
        """Return the rows of `to_frame` as plain data."""
        screening = self.screening or {}
        rows = [
            {"key": e.key, "kind": "unknown" if e.unknown else "number", "low_value": e.low, "high_value": e.high}
            | {"effect": e.change.value, "effect_low": e.change.low, "effect_high": e.change.high}
            | {"screening": math.nan if e.unknown else screening.get(e.key, math.nan)}
            for e in (*self.effects, *self.unknowns)
        ]
        rest = sorted(
            screening.keys() - {effect.key for effect in self.effects}, key=lambda key: (-screening[key], key)
        )
        return [*rows, *({"key": key, "kind": "screened", "screening": screening[key]} for key in rest)]

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per number and unknown, with its `effect` and 95 % interval in the metric's unit.

        A number that was only screened has no `effect`; `screening` is the mean absolute change that it caused.
        """
        return make_data_frame(self.effect_rows())

    def plot(self, *, ax: Any = None) -> Any:
        """Plot the effects with their intervals, the largest at the top."""
        return self._figure(ax)
