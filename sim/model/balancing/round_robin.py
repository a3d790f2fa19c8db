"""Round robin: the known instances in turn, for each client separately."""

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register


@register
class RoundRobin(Policy):
    """Sends each client's requests to the servers in rotation.

    The first instance of a calling service and the clients of traffic sources start at the first server; other
    instances start at a random server. If all clients started at the first server and received requests in turn, they
    would all send to the same server, then all to the next.

    Source: grpc-go's `roundrobin`, which starts at a random server.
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
