"""What an eviction policy is, and where they are registered."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, ClassVar

from sim.kernel.rpc.hooked import Hook, Hooked, register_hooked

EVICTIONS: dict[str, type[Eviction]] = {}
"""By the name that a scenario gives."""


class Eviction(Hooked):
    """A policy of caches. New entries enter the list of a cache as the newest.

    `entries[entry]` has the fields `newer`, `older` (0: none) and `visited`, `cache` has `newest`, `oldest` and `hand`,
    which is the policy's own and moves on to the newer entry when its entry is evicted (0: to the oldest).

    - `on_hit(cache, entries, entry)`: an entry has answered a call.
    - `evict(cache, entries) -> int`: the cache is full; which entry goes?
    """

    noun = "eviction policy"
    hooks = {
        "on_hit": Hook(None, ("cache", "entries", "entry")),
        "evict": Hook(int, ("cache", "entries")),
    }
    found = {"cache": "S.cache[row]", "entries": "entries_of(S)", "entry": "place"}

    on_hit: ClassVar[Callable[..., Any] | None] = None
    evict: ClassVar[Callable[..., Any] | None] = None


def register(kind: type[Eviction]) -> type[Eviction]:
    """Make a policy known by its name."""
    return register_hooked(kind, EVICTIONS)
