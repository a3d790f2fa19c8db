"""Row types of the kernel's tables that find stale reads. See `sim.kernel.rpc.versions`."""

from sim.core.compiled.row_types import row

WRITE = row(
    ("tag", "i8"),  # hash of the store, the table and the key; in `own_write` also of the request
    ("number", "i8"),  # position among the acknowledged writes of all stores, from 1; 0: there is no write
    ("acknowledged_ns", "i8"),
    ("stale_stored_s", "f8"),  # when a cache last stored an outdated value of the key
    ("log_index", "i8"),  # position in the store's replicated log, if it has one
    ("log_epoch", "i4"),
    ("next", "i4"),  # next row of the same hash bucket; 0: none
)
"""The last acknowledged write of one key, or of one request. Row 0 of a table stays empty."""

WRITE_INDEX = row(
    ("inserted", "i8"),  # rows inserted so far; once the table is full, each replaces the oldest
    ("mask", "i8"),  # number of hash buckets in use, minus 1
)
"""The state of a hash table of WRITE rows."""

TASK_VERSIONS = row(
    ("response", "i8"),  # version of the data that the task has read, which its response carries
    ("received", "i8"),  # version that the response to its last call carried
)

VERSION_ORIGIN = row(("store", "i8"), ("table", "u8"))

STALE_HIT = row(("store", "i8"), ("written_s", "f8"), ("stored_s", "f8"), ("hit_s", "f8"))
"""The latest stale cache hit, as an example for the event log. `stored_s` counts only if it is not before the write."""

READS, STALE, MISSED_OWN_WRITE, HITS, STALE_HITS, UNCHECKED_HITS, WRITES, COLUMNS = range(8)
"""The counters of one client group at one store. READS and STALE include the cache hits HITS and STALE_HITS. Hits on
entries without a version are UNCHECKED_HITS of the first store."""
