"""Versions that travel with responses and cache entries, by which stale cache hits are found.

The acknowledged writes of all stores are numbered. A *version* says from which tables the data of a response come (a
bit for each), and up to which write number they are current; 0 means that the origin is unknown. A response carries the
oldest version that its handler has read, and a cache keeps it in the entry. A hit is stale if one of these tables has
since acknowledged a write of the request's key.

Two hash tables hold the last write of each key and of each request. They grow with their contents, so that a small run
touches little memory, and forget their oldest rows when they are full.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import KERNEL, i8, kernel, u8, void
from sim.kernel.metrics.flows import count_read, count_read_of
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import state_at
from sim.kernel.state.requests import _key_in_table, table_of
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.version_tables import (
    COLUMNS,
    HITS,
    MISSED_OWN_WRITE,
    READS,
    STALE,
    STALE_HITS,
    UNCHECKED_HITS,
    WRITES,
)

STORE_BITS = 30
"""The low bits of a version name its tables. Data from any further tables have no version."""
STORE_MASK = (1 << STORE_BITS) - 1


# The last writes ----------------------------------------------------------------------------------------------------


@kernel(i8, u8, i8)
def write_tag(identity, store):
    return np.int64(derive(identity, np.uint64(store)) >> np.uint64(1))


@kernel(i8, STATE, i8, i8)
def _data_tag(S, store, row):
    """Return the tag of what a task reads or writes in a store: its key in its table."""
    return write_tag(_key_in_table(S.task[row].key, table_of(S, row)), store)


@kernel(i8, STATE, i8, i8, i8)
def own_tag(S, data_tag, source, index):
    return write_tag(derive(S.source[source].key, np.uint64(index)), data_tag)


@kernel()
def find_write(state, writes, buckets, tag):
    """Return the row of a hash table that has a tag, or 0."""
    row = buckets[tag & state.mask]
    while row != 0 and writes[row].tag != tag:
        row = writes[row].next
    return row


@kernel()
def link_write(state, writes, buckets, row):
    writes[row].next = buckets[writes[row].tag & state.mask]
    buckets[writes[row].tag & state.mask] = row


@kernel()
def unlink_write(state, writes, buckets, row):
    bucket = writes[row].tag & state.mask
    before = buckets[bucket]
    if before == row:
        buckets[bucket] = writes[row].next
    else:
        while writes[before].next != row:
            before = writes[before].next
        writes[before].next = writes[row].next


@kernel()
def insert_tag(state, rows, buckets, tag):
    """Return a row for a tag that a hash table lacks. Its rows need only the fields `tag` and `next`."""
    row = 1 + state.inserted % (len(rows) - 1)
    if state.inserted >= row:
        unlink_write(state, rows, buckets, row)
    elif row > state.mask:
        state.mask = 2 * state.mask + 1
        for bucket in range(state.mask + 1):
            buckets[bucket] = 0
        for other in range(1, row):
            link_write(state, rows, buckets, other)
    state.inserted += 1
    rows[row].tag = tag
    link_write(state, rows, buckets, row)
    return row


@kernel()
def insert_write(state, writes, buckets, tag):
    """Return an empty row for a tag that a hash table lacks. `buckets` has as many items as `writes`."""
    row = insert_tag(state, writes, buckets, tag)
    writes[row].log_index = 0
    return row


@kernel()
def remember_write(S, state, writes, buckets, tag, log_epoch, log_index):
    row = find_write(state, writes, buckets, tag)
    if row == 0:
        row = insert_write(state, writes, buckets, tag)
    write = writes[row]
    if write.log_epoch != log_epoch or write.log_index <= log_index:  # otherwise the acknowledgements were reordered
        write.number, write.log_epoch, write.log_index = S.acknowledged_writes, log_epoch, log_index
        write.acknowledged_ns = np.int64(S.now * 1e9) + 1


@kernel(i8, STATE, i8, i8)
def last_write(S, store, row):
    """Return the row in `key_write` of the last write of a task's key, or 0."""
    return find_write(S.key_writes, annex(S).key_write, S.key_bucket, _data_tag(S, store, row))


@kernel(i8, STATE, i8, i8)
def last_own_write(S, store, row):
    """Return the row in `own_write` of the last write of a task's key by its own request, or 0."""
    tag = own_tag(S, _data_tag(S, store, row), S.task[row].source, S.task[row].index)
    return find_write(S.own_writes, S.own_write, S.own_bucket, tag)


@kernel(i8, STATE, i8, i8, inline=True)
def first_counter(S, store, source):
    """Return the offset in `read_counts` of the counters of a client group at a store."""
    return (store * S.client_groups + source) * COLUMNS


@kernel(void, STATE, i8, i8, i8, i8)
def acknowledge_write(S, row, store, log_epoch, log_index):
    """Note that a store acknowledges the write of the task in `row`."""
    source, index = S.task[row].source, S.task[row].index
    S.acknowledged_writes += 1
    S.read_counts[first_counter(S, store, source) + WRITES] += 1
    of_key = _data_tag(S, store, row)
    of_request = own_tag(S, of_key, source, index)
    remember_write(S, S.key_writes, annex(S).key_write, S.key_bucket, of_key, log_epoch, log_index)
    remember_write(S, S.own_writes, S.own_write, S.own_bucket, of_request, log_epoch, log_index)


# Versions in transit ------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8, inline=True)
def add_to_response(S, row, version):
    """Note that the response of a task contains data of this version."""
    if version != 0:
        versions = S.task_versions[row]
        oldest = version if versions.response == 0 else min(version, versions.response)
        versions.response = oldest | (version | versions.response) & STORE_MASK


@kernel(i8, STATE, i8, u8)
def _origin_bit(S, store, table):
    """Return the bit that stands for a table of a store in versions, or -1 if all bits are taken."""
    origins, count = annex(S).version_origin, S.version_origins
    for bit in range(count):
        if origins[bit].store == store and origins[bit].table == table:
            return bit
    if count == STORE_BITS:
        return NONE
    origins[count].store, origins[count].table = store, table
    S.version_origins += 1
    return count


@kernel(void, STATE, i8, i8, i8)
def add_store_read(S, row, store, missed_write):
    """Give a store's response its version. `missed_write` is the row in `key_write` of a write that it lacks, or 0."""
    bit = _origin_bit(S, store, table_of(S, row)) if S.carries_versions else NONE
    if bit != NONE:
        current_up_to = annex(S).key_write[missed_write].number - 1 if missed_write else S.acknowledged_writes
        add_to_response(S, row, current_up_to << STORE_BITS | 1 << bit)


@kernel(void, STATE, i8, i8, inline=True)
def receive_version(S, call_row, version):
    """Pass the version of a call's response to the calling task. That of a shared cache counts only if it is a hit."""
    call = S.call[call_row]
    S.task_versions[call.task].received = version
    if version != 0 and S.edge[call.edge].about == NONE:
        add_to_response(S, call.task, version)


@kernel(void, STATE, u8, i8)
def note_stored(S, key, version):
    """Note the time if a cache stores a value that is outdated already."""
    for bit in range(S.version_origins):
        if version >> bit & 1:
            origin = annex(S).version_origin[bit]
            tag = write_tag(_key_in_table(key, origin.table), origin.store)
            last = annex(S).key_write[find_write(S.key_writes, annex(S).key_write, S.key_bucket, tag)]
            if last.number > version >> STORE_BITS:
                last.stale_stored_s = S.now


@kernel()
def count_hit(S, reader, payload, key, version):
    """Count a response of this version that a cache returns to a call or a task."""
    source, index = reader.source, reader.index
    if source == NONE:
        return
    if version == 0:
        S.read_counts[first_counter(S, 0, source) + UNCHECKED_HITS] += 1
        return
    counted_at, is_stale, misses_own, current_up_to = NONE, False, False, version >> STORE_BITS
    for bit in range(S.version_origins):
        if version >> bit & 1:
            origin = annex(S).version_origin[bit]
            tag = write_tag(_key_in_table(key, origin.table), origin.store)
            last = find_write(S.key_writes, annex(S).key_write, S.key_bucket, tag)
            if annex(S).key_write[last].number > current_up_to:
                counted_at, is_stale = max(counted_at, origin.store) if is_stale else origin.store, True
                example, write = annex(S).stale_hit[0], annex(S).key_write[last]
                example.store, example.written_s = origin.store, (write.acknowledged_ns - 1) * 1e-9
                example.stored_s, example.hit_s = write.stale_stored_s, S.now
                own = find_write(S.own_writes, S.own_write, S.own_bucket, own_tag(S, tag, source, index))
                misses_own |= S.own_write[own].number > current_up_to
            elif not is_stale and (counted_at == NONE or origin.store < counted_at):
                counted_at = origin.store
    first = first_counter(S, counted_at, source)
    S.read_counts[first + READS] += 1
    S.read_counts[first + HITS] += 1
    S.read_counts[first + STALE] += is_stale
    S.read_counts[first + STALE_HITS] += is_stale
    S.read_counts[first + MISSED_OWN_WRITE] += misses_own
    count_read_of(S, payload, reader.measured, is_stale)


@kernel(void, STATE, i8, i8)
def use_shared_entry(S, row, version):
    """Note that a task uses an entry of a shared cache in place of a response."""
    count_hit(S, S.task[row], annex(S).task_payload[row], S.task[row].key, version)
    add_to_response(S, row, version)


# Entry points for the steps that run in Python ----------------------------------------------------------------------


@KERNEL.entry(void, u8, i8, i8)
def report_write(address, row, store):
    acknowledge_write(state_at(address), row, store, 0, 0)


@KERNEL.entry(void, u8, i8, i8, i8)
def report_read(address, row, store, is_outdated):
    S = state_at(address)
    missed_write = last_write(S, store, row) if is_outdated else 0
    add_store_read(S, row, store, missed_write)


@KERNEL.entry(void, u8, i8, i8)
def report_shared_entry(address, row, version):
    use_shared_entry(state_at(address), row, version)


@KERNEL.entry(void, u8, i8, i8)
def _report_flow_read(address, row, is_stale):
    count_read(state_at(address), row, is_stale != 0)
