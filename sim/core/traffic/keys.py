"""Distributions of the data keys that requests access (uniform, hot keys, Zipf, sequential), and the bit masks of
request labels."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from sim.core.errors import DsimError
from sim.core.parameters import Parameterized, required_setting, setting

SINGLE, STEP = 1000, 0.002
"""Number of top Zipf ranks that are each sampled individually, and the relative width of the ranges into which later
ranks are grouped."""
MOST_LABELS = 62
"""Maximum number of labels in a scenario; each takes one bit of an int64."""


KEYS: dict[str, type[Keys]] = {}
"""Key distribution classes by their name in scenarios."""


@dataclass(frozen=True)
class Keys(Parameterized, ABC):
    """Base class of distributions of the data keys that requests access. Keys are integers from 0, shared by all
    traffic classes."""

    registry = KEYS

    keys: int = required_setting("integer", "how many keys there are", at_least=1, at_most=2**52, example="100000")

    @abstractmethod
    def ranges(self) -> np.ndarray:
        """Return rows of (probability, first key, number of keys). Keys within one range are equally likely."""

    def moves(self) -> tuple[int, int, int]:
        """Return how keys shift over time: (requests between shifts or 0 for never, size of a shift, modulus)."""
        return 0, 0, 0

    def initial_ranges(self) -> np.ndarray:
        """Return the ranges from which a key is drawn before `moves` shifts it."""
        return self.ranges()


@dataclass(frozen=True)
class UniformKeys(Keys):
    """All keys are equally likely."""

    name = "uniform"
    single = "keys"

    def ranges(self) -> np.ndarray:
        return np.array([[1.0, 0.0, self.keys]])


@dataclass(frozen=True)
class HotKeys(Keys):
    """A few keys get a large share of the requests; the others share the rest evenly."""

    name = "hot"

    few: int = required_setting("integer", "the number of hot keys, counted from key 0", at_least=1, example="100")
    share: float = required_setting(
        "ratio", "the share of requests that use a hot key", at_least=0, at_most=1, example="90%"
    )
    moves_after: int = setting("integer", "number of requests after which the hot keys change; 0: never", 0, at_least=0)

    def validate(self) -> None:
        if self.few >= self.keys:
            raise DsimError(f"hot.few: got {self.few}; must be below the number of keys, {self.keys}")

    def ranges(self) -> np.ndarray:
        return np.array([[self.share, 0.0, self.few], [1.0 - self.share, self.few, self.keys - self.few]])

    def moves(self) -> tuple[int, int, int]:
        return self.moves_after, self.few, self.keys


@dataclass(frozen=True)
class ZipfKeys(Keys):
    """The k-th most popular key is drawn in proportion to 1/k^exponent, as pages and objects on the web are (Breslau et
    al., Web Caching and Zipf-like Distributions, INFOCOM 1999: exponents of 0.64 to 0.83).

    Key 0 is the most popular. Beyond the first thousand, neighbours whose ranks differ by less than 0.2 % are equally
    likely.
    """

    name = "zipf"
    single = "keys"

    exponent: float = setting("number", "the skew; 0 is uniform", 1.0, at_least=0, at_most=10)

    def ranges(self) -> np.ndarray:
        return _zipf_ranges(self.keys, self.exponent).copy()


@lru_cache(maxsize=16, typed=True)
def _zipf_ranges(keys: int, exponent: float) -> np.ndarray:
    """Return `ZipfKeys.ranges`. Building the thousands of ranges takes milliseconds, and each run needs them twice."""
    single = min(keys, SINGLE)
    starts = [*range(1, single + 1)]
    while starts[-1] + 1 <= keys:
        width = 1 if starts[-1] < single else max(1, int(starts[-1] * STEP))
        starts.append(starts[-1] + width)
    first = np.array([start for start in starts if start <= keys], dtype=np.float64)
    after = np.append(first[1:], keys + 1.0)
    weight = first**-exponent
    wide = after - first > 1.0
    low, high, power = first[wide] - 0.5, after[wide] - 0.5, 1.0 - exponent
    weight[wide] = np.log(high / low) if power == 0.0 else (high**power - low**power) / power
    return np.column_stack([weight / weight.sum(), first - 1.0, after - first])


@dataclass(frozen=True)
class _SequentialKeys(Keys):
    """Each request has the next new key after the `keys` that exist, as with timestamps or auto-increment IDs."""

    name = "sequential"
    single = "keys"

    def ranges(self) -> np.ndarray:
        return np.array([[1.0, self.keys, 2.0**40]])

    def initial_ranges(self) -> np.ndarray:
        return np.array([[1.0, self.keys, 1.0]])

    def moves(self) -> tuple[int, int, int]:
        return 1, 1, 2**53


def mixed_ranges(keyed: Sequence[tuple[Keys, float]]) -> np.ndarray:
    """Return the `Keys.ranges` of several distributions together, each given with its request rate."""
    parts = [(keys.ranges().T, rate) for keys, rate in keyed]
    edges = np.unique(np.concatenate([[0.0], *(first + count for (_, first, count), _ in parts)]))
    cumulative = sum(
        rate * np.interp(edges, np.append(0.0, first + count), np.append(0.0, share.cumsum()))
        for (share, first, count), rate in parts
    )
    return np.column_stack([np.diff(cumulative) / sum(rate for _, rate in keyed), edges[:-1], np.diff(edges)])


def assign_label_bits(labels: Iterable[str]) -> dict[str, int]:
    """Assign one bit to each distinct label."""
    return {label: 1 << index for index, label in enumerate(sorted(set(labels)))}
