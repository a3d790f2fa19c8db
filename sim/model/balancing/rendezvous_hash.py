"""Rendezvous hashing: maps each key to a server, which stays the same when other servers join or leave."""

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register


@register
class RendezvousHash(Policy):
    """Rendezvous (highest random weight) hashing, which maps each key to a server.

    Each (key, server) pair has a weight that is the same for all clients. The request goes to the known server with the
    highest weight. When a server leaves, only its own keys move, and they spread evenly over the other servers.

    Source: Thaler & Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", IEEE/ACM ToN 6(1), 1998.
    """

    name = "rendezvous_hash"

    def pick(view, key):
        chosen, most = view[0], -1.0
        for endpoint in view:
            weight = uniform(key, endpoint)
            if weight > most:
                chosen, most = endpoint, weight
        return chosen
