"""Rendezvous hashing: maps each key to a server, which stays the same when other servers join or leave."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register


@register
class RendezvousHash(Policy):
    """Source: Thaler & Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", IEEE/ACM ToN 6(1), 1998.

    Each pair of a key and a server has a weight, the same for all clients; the heaviest server that a client knows gets
    the request. When a server leaves, only its own keys move, and evenly so.
    """

    name = "rendezvous_hash"

    def pick(view, key):
        chosen, most = view[0], -1.0
        for endpoint in view:
            weight = uniform(key, endpoint)
            if weight > most:
                chosen, most = endpoint, weight
        return chosen
