"""Count the bytes that each owner, such as a call edge, sends through each resource in the measured time."""

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state.tables import CAPACITY, STATE, annex

BUCKET_MASK, LAST_USAGE = CAPACITY["usage_bucket"] - 1, CAPACITY["usage"] - 1
OWNER_STRIDE = 40503
"""An odd number that spreads the owners of a resource over the hash buckets."""


@kernel(i8, STATE, i8, i8)
def find_usage(S, r, owner):
    """Return the row that counts an owner's use of a resource. If the table is full, that is row 0, which nobody
    reads."""
    bucket = (r + owner * OWNER_STRIDE) & BUCKET_MASK
    row = annex(S).usage_bucket[bucket]
    while row != 0 and (annex(S).usage[row].resource != r or annex(S).usage[row].owner != owner):
        row = annex(S).usage[row].next
    if row == 0 and S.network.usages < LAST_USAGE:
        S.network.usages += 1
        row = S.network.usages
        usage = annex(S).usage[row]
        usage.resource, usage.owner, usage.next = r, owner, annex(S).usage_bucket[bucket]
        annex(S).usage_bucket[bucket] = row
    return row


@kernel(void, STATE, i8, f8, inline=True)
def charge(S, row, size_bytes):
    usage = annex(S).usage[row]
    if usage.bytes == 0.0:
        usage.first_s = S.now
    usage.bytes += size_bytes
    usage.last_s = S.now


@kernel(void, STATE, i8, f8, f8)
def charge_message(S, owner, size_bytes, first_window_bytes):
    """Count a message on the traced path. On shared resources its transfer charges all but its first window."""
    if not S.cohort_start <= S.now <= S.cohort_end:
        return
    for position in range(S.path.length):
        r = annex(S).path_resource[position]
        row = find_usage(S, r, owner)
        annex(S).usage[row].messages += 1
        charge(S, row, size_bytes if annex(S).resource[r].is_first_come else first_window_bytes)


@kernel(void, STATE, i8, f8, i8, inline=True)
def charge_packets(S, owner, size_bytes, count):
    """Count several packets with this total size on a traced path that has no `first_come` link."""
    if not S.cohort_start <= S.now <= S.cohort_end:
        return
    for position in range(S.path.length):
        row = find_usage(S, annex(S).path_resource[position], owner)
        annex(S).usage[row].messages += count
        charge(S, row, size_bytes)
