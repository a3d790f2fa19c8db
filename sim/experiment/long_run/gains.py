"""Predict by how much further samples, or a longer timeline, would narrow the intervals of a study."""

from collections.abc import Callable

import numpy as np

from sim.experiment.long_run.estimator import Harm, Totals
from sim.experiment.long_run.strata import Stratum

UNSIMULATED_WEIGHT = 2.0
"""Time that was not simulated counts more than an error of its size, because it also biases the estimate."""


class Gains:
    """Gains are shares of each subject's target half-width. They are 0 for a subject that has reached its target."""

    def __init__(self, totals: Totals, harm: Harm, targets: np.ndarray, pending: Callable[[Stratum], int]) -> None:
        """`pending` returns the number of a stratum's excerpts in flight."""
        self._totals, self._pending = totals, pending
        self._samples = np.array([len(stratum.samples) for stratum in totals.strata.all])[:, None]
        self._error = np.maximum(harm.above, harm.below)[:, 0].clip(min=np.finfo(float).tiny)
        half_widths = np.maximum(harm.above + UNSIMULATED_WEIGHT * harm.unsimulated, harm.below)[:, 0]
        self.is_wide = half_widths > targets
        self._targets = np.where(self.is_wide, targets, np.inf)
        self._excess = half_widths / self._targets - 1.0

    @property
    def stays_wide(self) -> np.ndarray:
        """Whether each subject is expected to miss its target even with the excerpts in flight."""
        pending = self._pending_samples()
        promised = sum((self._of_sample(later) * (later < pending)).sum(axis=0) for later in range(pending.max()))
        return np.asarray(self._excess > promised)

    def of_next_samples(self) -> np.ndarray:
        """Return the gain of each stratum's next sample after those in flight; shape (strata, subjects)."""
        return self._of_sample(self._pending_samples())

    def of_longer_timeline(self) -> float:
        """Return the largest gain of a timeline of twice the length."""
        totals = self._totals
        error = np.hypot(totals.timeline_error(np.ones(totals.unsimulated.shape))[:, 0], totals.never_drawn)
        return float((error**2 / self._error / 4.0 / self._targets).max())

    def _pending_samples(self) -> np.ndarray:
        return np.array(list(map(self._pending, self._totals.strata.all)))[:, None]

    def _of_sample(self, later: np.ndarray | int) -> np.ndarray:
        """Return the gain of the sample that follows `later` further ones."""
        samples, (spread, more, fewer) = self._samples + later, self._totals.errors[..., 0]
        # A variance falls as 1 / n, so the error to which it adds falls by about 1 / (2 n) of its part with a sample.
        variance = (spread**2 + np.maximum(more, fewer) ** 2) * self._samples / np.maximum(samples, 1)
        gains = variance / self._error / (2.0 * samples + 1.0)
        gains += UNSIMULATED_WEIGHT * self._totals.unsimulated / (samples + 1)
        return np.asarray(gains / self._targets)
