"""`join_shortest_queue`: picks the server with the fewest requests, with perfect knowledge. `join_idle_queue`: picks an
idle server, with perfect knowledge."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import make_least_picker

fewest_present = make_least_picker("in_system")


@register
class JoinShortestQueue(Policy):
    """Source: Winston, "Optimality of the Shortest Line Discipline", Journal of Applied Probability 14(1), 1977. Ties
    are broken at random. With perfect knowledge: no real client has it, so this is a bound for others."""

    name = "join_shortest_queue"
    by_connection = "fewest_connections"
    also = ("jsq", "shortest queue")
    perfect_knowledge = True
    compares = 0

    def pick(view, world, seed):
        return fewest_present(view, world, seed)


@register
class JoinIdleQueue(Policy):
    """Source: Lu et al., "Join-Idle-Queue", Performance Evaluation 68(11), 2011, with perfect knowledge: a random idle
    server; if none is idle, any."""

    name = "join_idle_queue"
    perfect_knowledge = True
    compares = 0

    def pick(view, world, seed):
        endpoint = fewest_present(view, world, seed)
        return endpoint if world[endpoint].in_system == 0 else view[int(uniform(seed, 1) * len(view))]
