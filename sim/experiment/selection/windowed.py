"""The form in which a component's measure is kept, so that any windows and runs can be merged."""

from typing import Literal, NamedTuple

import numpy as np

from sim.core.numbers import Kind

Better = Literal["more", "less", "neither"]


class Windowed(NamedTuple):
    """One measure of one run. Both arrays have a finite float for each of `run.windows`, on their last axis."""

    label: str
    unit: Kind
    better: Better
    amount: np.ndarray
    base: np.ndarray
    how: Literal["ratio", "share", "sum", "max"]
    """How windows are merged. A `ratio` is the sum of `amount` divided by the sum of `base`, and so is a `share`, in
    which both count requests. `sum` and `max` apply to `amount`; `base` then has the lengths of the windows."""


Measures = dict[str, Windowed]
"""By the measure's name in claims; the most telling ones come first."""


def time_average(label: str, better: Better, means: np.ndarray, lengths_s: np.ndarray) -> Windowed:
    """Return the measure of a level, such as the length of a queue, given its mean in each window."""
    return Windowed(label, "count", better, means * lengths_s, lengths_s, "ratio")


def summed(by_member: Measures) -> Measures:
    """Add up the members of measures whose arrays have a row for each. A base without rows is common to all."""
    return {
        name: one._replace(amount=_sum_of_rows(one.amount), base=_sum_of_rows(one.base))
        for name, one in by_member.items()
    }


def _sum_of_rows(values: np.ndarray) -> np.ndarray:
    return np.asarray(values.sum(axis=0)) if values.ndim > 1 else values
