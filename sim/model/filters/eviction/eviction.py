"""The base class of cache eviction policies, and their registry."""

from collections.abc import Callable
from typing import Any, ClassVar

from sim.kernel.rpc.hooked import Hook, HookPlugin, register_hook_plugin

EVICTIONS: dict[str, type[Eviction]] = {}
"""Eviction policy classes by their name in scenarios."""


class Eviction(HookPlugin):
    """Base class of eviction policies. New entries are added at the newest end of a cache's list.

    `entries[entry]` has the fields `newer`, `older` (0: none) and `visited`, `cache` has `newest`, `oldest` and `hand`,
    which is the policy's own and moves on to the newer entry when its entry is evicted (0: to the oldest).

    - `on_hit(cache, entries, entry)`: called on a cache hit.
    - `evict(cache, entries) -> int`: return the entry to evict from a full cache.
    """

    noun = "eviction policy"
    hooks = {
        "on_hit": Hook(None, ("cache", "entries", "entry")),
        "evict": Hook(int, ("cache", "entries")),
    }
    found = {"cache": "S.cache[row]", "entries": "cache_entries(S)", "entry": "place"}

    on_hit: ClassVar[Callable[..., Any] | None] = None
    evict: ClassVar[Callable[..., Any] | None] = None


def register(kind: type[Eviction]) -> type[Eviction]:
    """Register an eviction policy under its name."""
    return register_hook_plugin(kind, EVICTIONS)
