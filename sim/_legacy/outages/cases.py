"""Group periods of time by the faults that are active in them. Losing a primary is not the same as losing a replica."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from sim.model import Fault

MOST_PERIODS = 500
"""The most periods that are read from one replication for one failure state."""

Period = tuple[tuple[Fault, ...], float, float]
"""The active faults, the latest last, and the age of that one in seconds at the period's start and end."""


@dataclass(frozen=True, eq=False)
class OutageCase:
    """The periods in which the same faults are active. The last of `faults` began latest."""

    faults: tuple[Fault, ...]
    ages_s: np.ndarray
    """The age of the latest fault at the start and the end of each period; shape (periods, 2)."""

    @property
    def total_s(self) -> float:
        return float(np.diff(self.ages_s).sum())

    @property
    def mean_s(self) -> float:
        """The mean age of the latest fault at the end of a period."""
        return float(self.ages_s[:, 1].mean())

    @property
    def onsets_per_s(self) -> float:
        """How often the latest fault begins, per second spent in this case."""
        return int((self.ages_s[:, 0] == 0.0).sum()) / self.total_s

    def share_before(self, age_s: float) -> float:
        """Return the share of this case's time in which the latest fault is younger than `age_s`."""
        return float(np.diff(np.minimum(self.ages_s, age_s)).sum()) / self.total_s


def describe_periods(spans_of: Mapping[Fault, np.ndarray], periods_s: np.ndarray) -> Iterator[Period]:
    """Yield the active faults of the first periods. Periods and the faults' episodes are rows of [start, end)."""
    periods_s, faults = periods_s[:MOST_PERIODS], list(spans_of)
    onsets_s = np.full((len(periods_s), len(faults)), -np.inf)
    for column, spans in enumerate(spans_of.values()):
        padded = np.vstack([[-np.inf, -np.inf], spans])
        episode = padded[np.searchsorted(spans[:, 0], periods_s[:, 0], side="right")]
        onsets_s[:, column] = np.where(periods_s[:, 0] < episode[:, 1], episode[:, 0], -np.inf)
    for (start_s, end_s), onset_s in zip(periods_s, onsets_s, strict=True):
        if np.isfinite(onset_s[latest := int(onset_s.argmax())]):
            earlier = (faults[number] for number in np.flatnonzero(np.isfinite(onset_s)) if number != latest)
            yield (*earlier, faults[latest]), start_s - onset_s[latest], end_s - onset_s[latest]


def group_periods(periods: Sequence[Period]) -> list[OutageCase]:
    """Return the cases that the periods belong to, ordered by the names of their faults."""
    ages_s: dict[tuple[Fault, ...], list[list[float]]] = {}
    for faults, *ends_s in periods:
        ages_s.setdefault(faults, []).append(ends_s)
    cases = (OutageCase(faults, np.array(rows)) for faults, rows in ages_s.items())
    return sorted(cases, key=lambda case: [fault.name for fault in reversed(case.faults)])


def choose_cases(cases: Sequence[OutageCase], most: int) -> dict[OutageCase, float]:
    """Return the cases with their shares of the time; of more than `most`, a systematic sample in proportion to it."""
    shares = np.array([case.total_s for case in cases]) / sum(case.total_s for case in cases)
    if len(cases) <= most:
        return dict(zip(cases, shares.tolist(), strict=True))
    drawn = Counter(np.searchsorted(np.cumsum(shares), (np.arange(most) + 0.5) / most).tolist())
    return {cases[number]: count / most for number, count in drawn.items()}
