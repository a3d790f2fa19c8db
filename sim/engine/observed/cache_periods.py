"""The lookups and hits of a cache in each part of the measured interval, as the journal holds them."""

import json
from typing import NamedTuple

from sim.core.stored_names import StoredRecord, stored_names

COMPONENT, HITS_BY_PERIOD = "caches", "hits_by_period"
"""Names in the event log. The event is logged at the end of a run, and its subject describes the cache."""
PERIODS = 10


class CachePeriods(NamedTuple):
    """The counts of measured calls in `PERIODS` equal periods."""

    ttl_s: float | None
    """The longest time to live of the cache's entries, or None if some never expire."""
    lookups: list[int]
    hits: list[int]

    def to_json(self) -> str:
        return json.dumps(_CACHE_PERIODS.write(self))

    @staticmethod
    def from_json(text: str) -> CachePeriods:
        return _CACHE_PERIODS.from_json(text)


_CACHE_PERIODS = StoredRecord(CachePeriods, stored_names("ttl_s lookups hits"))
