"""The counts of stale reads, as the event log of a run holds them."""

import json
from typing import NamedTuple

from sim.core.stored_names import StoredRecord, stored_names

STALE_READS = "stale_reads"
"""The event, logged when a run ends, whose detail is a `ReadCounts` as JSON. Its component is the store, and its
subject the traffic class."""


class ReadCounts(NamedTuple):
    """The successful reads of one traffic class at one store, in the interval [from_s, to_s) of one run. They include
    the cache hits on the store's data."""

    from_s: float
    to_s: float
    reads: int
    stale: int
    """Reads that returned an older version than the last acknowledged write of their key."""
    missed_own_write: int
    """Stale reads that did not even see a write that their own request had made."""
    cache_hits: int = 0
    stale_cache_hits: int = 0
    unchecked_hits: int = 0
    """Cache hits on data from no checked store. They are not among `reads`, and are logged with the first store."""
    unmatched_reads: int = 0
    """Reads that cannot be matched with the writes, because either have no keys. They are not among `reads`."""

    def to_json(self) -> str:
        """Return the counts as JSON, without the optional ones that are 0."""
        optional = {name for name, attribute in _READ_COUNTS.attributes.items() if attribute in self._field_defaults}
        stored = _READ_COUNTS.write(self)
        return json.dumps({name: value for name, value in stored.items() if value or name not in optional})

    @classmethod
    def from_json(cls, text: str) -> ReadCounts:
        return _READ_COUNTS.from_json(text)


_READ_COUNTS = StoredRecord(
    ReadCounts,
    stored_names("from_s to_s reads stale missed_own_write cache_hits stale_cache_hits unchecked_hits unmatched_reads"),
)
