"""Random: each known instance with equal probability, or by weight."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import WEIGHTS, draw_by_weight


@register
class Random(Policy):
    """Picks a server at random for each request.

    Source: the splitting property of Poisson processes, by which n randomly picked servers are n independent M/G/1
    queues.
    """

    name = "random"
    parameters = {"weights": WEIGHTS}
    client_state = {"heaviest": "f8"}  # 0: all weights are equal
    server_state = {"weights": "f8"}
    compares = 1

    @classmethod
    def image(cls, params: Mapping[str, Any], server_count: int) -> np.ndarray:
        weights = np.unique(params.get("weights", 1.0))
        return super().image(
            {"weights": 1.0, **params, "heaviest": weights[-1] if len(weights) > 1 else 0.0}, server_count
        )

    def pick(client, view, servers, seed):
        if client.heaviest == 0.0:
            return view[int(uniform(seed, 0) * len(view))]
        return draw_by_weight(client, view, servers, seed, 0)
