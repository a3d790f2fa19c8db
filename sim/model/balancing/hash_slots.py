"""Hash slots: each key belongs to one of 16,384 slots, and each server has a range of them."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register

SLOTS = 16384


@register
class HashSlots(Policy):
    """Source: the Redis cluster specification (7.4), "Key distribution model", with the even ranges that `redis-cli
    --cluster create` gives. A server's range follows from its place among those that a client knows. Departure: another
    hash than CRC16."""

    name = "hash_slots"

    def pick(view, key):
        return view[int(uniform(key, 0) * SLOTS) * len(view) // SLOTS]
