"""Handle caches that never missed during the recording, so that the traces do not show the cost of a miss."""

import math
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from sim.importers.fitting.assumptions import Assumption
from sim.importers.fitting.cpu.cpu_range import format_percentage
from sim.importers.fitting.spans.recording import Recording
from sim.importers.known import SystemFacts, SystemPart
from sim.systems.stores.store import is_cache

READS = ("get", "mget", "hget", "hmget", "hgetall", "getex", "gets", "get_multi")
MAX_WIDENING = 0.02
"""Maximum relative widening of a service's CPU demand range to allow for cache misses that the traces did not show.
Beyond that, the user is asked about misses."""
MISS_COST = 10.0
"""The pessimistic CPU time of a request that misses, as a multiple of that of one that hits."""


def warm_cache_questions(recording: Recording, described: SystemFacts) -> Iterator[Assumption]:
    """Yield a question for each cache that was only read, and widen the CPU range of its callers by rare misses."""
    for cache in (name for name, kind in recording.stores.items() if is_cache(kind) and name in described.parts):
        numbers = [number for number, endpoint in enumerate(recording.endpoints) if endpoint.service == cache]
        if any(recording.endpoints[number].shown.partition(" ")[0] not in READS for number in numbers):
            continue
        reads = np.isin(recording.attempts.callee, numbers)
        callers = [part for part in described.parts.values() if cache in part.calls]
        for part in callers:
            _widen_range_for_cache_misses(part, cache, len(np.unique(recording.attempts.visit[reads])))
        if callers:
            assumed = (
                f"None of {int(reads.sum()):,} reads was followed by a cache write, "
                f"so the scenario holds for a warm cache "
                "only. Record with a cold cache, or scale the work."
            )
            path = "services", callers[0].name
            yield Assumption(math.inf, f"What does a miss of {cache} cost?", assumed, "cpu_scale: 250%", path)


def _widen_range_for_cache_misses(part: SystemPart, cache: str, requests: int) -> None:
    """Raise the pessimistic CPU demand of a cache's caller to allow for unseen misses: if none of n requests missed, up
    to 3 / n may miss (95 % confidence)."""
    key = next((key for key in ("cpu_scale", "io_scale") if key in part.unknowns), None)
    if key and (unknown := part.unknowns[key]).pessimistic:
        scale = (
            float(unknown.pessimistic.removesuffix("%"))
            / 100.0
            * (1.0 + min(3.0 / requests * (MISS_COST - 1.0), MAX_WIDENING))
        )
        about = f"{unknown.about} (with rare misses of {cache})"
        part.unknowns[key] = replace(unknown, pessimistic=format_percentage(scale), about=about)
