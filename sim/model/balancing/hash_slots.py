"""Hash slots: each key belongs to one of 16,384 slots, and each server has a range of them."""

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register

SLOTS = 16384


@register
class HashSlots(Policy):
    """Routes each key to the server that owns the key's hash slot, as Redis Cluster does.

    A server's slot range follows from its position in the client's list of servers. Unlike Redis, the hash is not
    CRC16.

    Source: the Redis cluster specification (7.4), "Key distribution model", with the even ranges that `redis-cli
    --cluster create` assigns.
    """

    name = "hash_slots"

    def pick(view, key):
        return view[int(uniform(key, 0) * SLOTS) * len(view) // SLOTS]
