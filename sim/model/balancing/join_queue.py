"""`join_shortest_queue`: picks the server with the fewest requests, with perfect knowledge. `join_idle_queue`: picks an
idle server, with perfect knowledge."""

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import make_minimum_picker

fewest_present = make_minimum_picker("in_system")


@register
class JoinShortestQueue(Policy):
    """Picks the server with the shortest queue, and breaks ties at random. It assumes perfect knowledge of all queues,
    which no real client has, so it is a bound for other policies.

    Source: Winston, "Optimality of the Shortest Line Discipline", Journal of Applied Probability 14(1), 1977.
    """

    name = "join_shortest_queue"
    by_connection = "fewest_connections"
    also = ("jsq", "shortest queue")
    perfect_knowledge = True
    compares = 0

    def pick(view, world, seed):
        return fewest_present(view, world, seed)


@register
class JoinIdleQueue(Policy):
    """Picks a random idle server, or any server if none is idle. It assumes perfect knowledge of which servers are
    idle.

    Source: Lu et al., "Join-Idle-Queue", Performance Evaluation 68(11), 2011.
    """

    name = "join_idle_queue"
    _needs_idle_servers = True
    perfect_knowledge = True
    compares = 0

    def pick(view, world, seed):
        endpoint = fewest_present(view, world, seed)
        return endpoint if world[endpoint].in_system == 0 else view[int(uniform(seed, 1) * len(view))]
