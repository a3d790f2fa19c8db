"""Round robin: the known instances in turn, for each client separately."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register


@register
class RoundRobin(Policy):
    """Source: grpc-go's `roundrobin`, which begins at a random server. If all clients began at the first one and got
    requests in turn, they would all send to the same server, then all to the next. Here the first instance of a service
    begins at the first server, as clients of traffic do; the other instances begin at random ones.
    """

    name = "round_robin"
    also = ("rr", "static-rr")  # HAProxy has the second
    client_state = {"cursor": "i8"}
    compares = 1

    def pick(client, view, client_number, seed):
        if client.cursor == 0 and client_number > 0:
            client.cursor = int(uniform(seed, 0) * len(view))
        endpoint = view[client.cursor % len(view)]
        client.cursor += 1
        return endpoint
