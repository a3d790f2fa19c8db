"""`speed_variation`: the speed of a machine changes over seconds, as on a shared host.

The logarithm of the speed is a first-order autoregressive process, which is held constant for half of its correlation
time. The mean speed is the node's own, so the long-run capacity stays the same, but queues grow in the slow periods.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain, count
from typing import TYPE_CHECKING

import numpy as np

from sim.core.compiled.draws import draw, stream_key
from sim.core.distributions import draw_many
from sim.core.distributions.plain import Uniform
from sim.model import Component, Undo
from sim.model.machines import SpeedVariation

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

STEPS_PER_CORRELATION_TIME = 2
DRAWN_AT_ONCE = 256


@dataclass(frozen=True, slots=True)
class VaryingSpeed(Component):
    """Changes the speed of one node throughout the run."""

    name: str
    node: str
    variation: SpeedVariation

    def start(self, cluster: Cluster) -> None:
        tables = cluster.env.tables
        key = stream_key(tables.model.run.seed, tables.replication, f"speed:{self.node}")
        factors = speed_factors(self.variation.cv, key)
        step_s = self.variation.over_s / STEPS_PER_CORRELATION_TIME
        phase = draw(stream_key(tables.model.run.seed, tables.replication, f"speed phase:{self.node}"), 0)

        def change(undo: Undo, lasts_s: float = step_s) -> None:
            undo()
            cluster.env.call_later(lasts_s, change, cluster.slow_node(self.node, next(factors)))

        cluster.env.call_later(0.0, change, lambda: None, phase * step_s)


def speed_factors(cv: float, key: np.uint64) -> Iterator[float]:
    """Yield the factors on a node's speed in consecutive steps: lognormal, with mean 1."""
    from statistics import NormalDist

    sigma, correlation = math.sqrt(math.log1p(cv**2)), math.exp(-1.0 / STEPS_PER_CORRELATION_TIME)
    batches = (draw_many(Uniform(1e-12, 1.0 - 1e-12), key, DRAWN_AT_ONCE, first) for first in count(step=DRAWN_AT_ONCE))
    shocks = map(NormalDist().inv_cdf, chain.from_iterable(batches))
    score = next(shocks)
    for shock in shocks:
        yield math.exp(sigma * score - sigma**2 / 2.0)
        score = correlation * score + math.sqrt(1.0 - correlation**2) * shock
