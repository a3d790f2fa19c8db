"""The numbers by which trials are judged. `dsim run` shows each of them."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from sim.core.numbers import Kind, declared_time, write
from sim.engine.measures.amplification import amplification
from sim.engine.measures.availability import good_share
from sim.engine.observed.run import Run, taken_together

CURED_PART = 1.0 / 3.0
"""A cure takes away at least so much of the harm. The rest may have other causes, such as the fault itself."""
FAILING = ((1.0, "no"), (0.999, "very few"), (0.95, "some"), (0.5, "many"), (-math.inf, "most"))
"""How many requests fail, by the lowest availability that gets each word."""


@dataclass(frozen=True)
class Figure:
    """Harm is the loss of a share, or the growth of anything else."""

    name: str
    kind: Kind
    of: Callable[[Sequence[Run]], float]
    least: float
    """The smallest harm that is worth a word: a difference of shares, or else a factor."""

    def text(self, value: float) -> str:
        return write(value, self.kind)

    def phrase(self, value: float, *, is_rough: bool = False) -> str:
        """Return "availability 77.8 %"; if rough, only the order of magnitude, such as "many requests fail"."""
        if not is_rough or not math.isfinite(value):
            return f"{self.name} {self.text(value)}"
        if self.kind == "share":
            return f"{next(amount for lowest, amount in FAILING if value >= lowest)} requests fail"
        rounded = float(f"{value:.1g}")
        return f"{self.name} roughly {declared_time(rounded) if self.kind == 'time' else f'{rounded:g}'}"

    def harm(self, worse: float, better: float) -> float:
        """From 0 to 1; negative where `worse` is the better one, nan where one is unknown."""
        if self.kind == "share":
            return better - worse
        return 1.0 - better / worse if worse > 0.0 else 0.0

    def is_worse(self, one: Sequence[Run], other: Sequence[Run]) -> bool:
        """By enough, and in every pair of runs with the same requests."""
        least = self.least if self.kind == "share" else 1.0 - 1.0 / self.least
        pairs = (self.harm(self.of([a]), self.of([b])) for a, b in zip(one, other, strict=False))
        return self.harm(self.of(one), self.of(other)) >= least and all(harm > 0.0 for harm in pairs)


def _mean(values: Iterable[float]) -> float:
    known = [value for value in values if not math.isnan(value)]
    return sum(known) / len(known) if known else math.nan


def _availability(runs: Sequence[Run]) -> float:
    return _mean(good_share([run]) for run in runs)


def _amplification(runs: Sequence[Run]) -> float:
    return _mean(map(amplification, runs))


def _p99_s(runs: Sequence[Run]) -> float:
    """Of what was answered in all runs together."""
    latency = taken_together([scope for run in runs for scope in run.scopes if scope.kind == "source"]).latency
    return latency.quantile_s(0.99) if latency.count else math.nan


AVAILABILITY = Figure("availability", "share", _availability, 0.001)
RARE_FAILURES = Figure("availability", "share", _availability, 0.00003)
"""Where nothing should fail at all."""
P99 = Figure("p99", "time", _p99_s, 1.5)
AMPLIFICATION = Figure("amplification", "count", _amplification, 1.5)
