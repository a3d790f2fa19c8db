"""PostgreSQL's WAL writer: decide when a flush starts and how much of the log it covers.

`sim.systems.stores.postgres.wal` describes the whole model and its sources.
"""

import numpy as np

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.replication.epochs import copy_position
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE
from sim.systems.stores.postgres.wal_commits import COMMIT_OFF

WRITER_DELAY_S = 0.2
"""Seconds between rounds of the WAL writer (`wal_writer_delay`)."""
IDLE_ROUNDS = 50.0
"""Number of idle rounds after which the WAL writer sleeps until woken (`LOOPS_UNTIL_HIBERNATE`)."""
PAGE_BYTES, FLUSH_AFTER_PAGES, RING_BYTES = 8192.0, 128.0, 4194304.0
"""WAL page size (`XLOG_BLCKSZ`), `wal_writer_flush_after`, and `wal_buffers` for the default 128 MB of
`shared_buffers`."""


@kernel(b1, STATE, i8)
def may_flush(S, r):
    """Return whether a server flushes now; otherwise schedule the WAL writer.

    With asynchronous commit, a primary itself flushes only the first entry of its timeline
    (`CreateEndOfRecoveryRecord`).
    """
    replica = S.replica[r]
    if replica.leading == 0 or S.group[replica.group].commit != COMMIT_OFF:
        return True
    if replica.stable.index <= S.epoch[replica.last.epoch].origin.index:
        return True
    late = S.now - replica.round_at
    due = max(replica.round_at + np.ceil(max(late, 0.0) / WRITER_DELAY_S) * WRITER_DELAY_S, S.now)
    full_pages = np.floor(replica.last.offset / PAGE_BYTES) - np.floor(replica.stable.offset / PAGE_BYTES)
    if full_pages >= FLUSH_AFTER_PAGES or late > IDLE_ROUNDS * WRITER_DELAY_S:
        due = S.now
    if replica.ticking == 0 or due < replica.round_at:
        replica.ticking = 1
        replica.round_at = due
        schedule(S, due, DATA, codes.TICK, r, replica.generation)
    return False


@kernel(void, STATE, i8)
def choose_flush_position(S, r):
    """Set the position up to which the WAL writer flushes in this round. A partly flushed entry is not durable."""
    replica = S.replica[r]
    base, last, end = S.epoch[replica.last.epoch].origin, replica.last, replica.last.offset
    full = np.floor(end / PAGE_BYTES) * PAGE_BYTES
    copy_position(replica.writing, last)
    if full <= replica.stable.offset:
        return
    end = min(full, (np.floor(replica.stable.offset / RING_BYTES) + 1.0) * RING_BYTES)
    written = (end - base.offset) / (last.offset - base.offset)  # all entries but a timeline's first have one size
    replica.writing.index = base.index + 1 + np.int64(written * (last.index - base.index - 1) + 1e-6)
    replica.writing.offset = end
