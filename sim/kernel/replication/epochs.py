"""Compare replicated logs by their last entries, to find which entries they share.

An *epoch* is one leader's tenure, and its base is that leader's log at election. A log that ends with entry i of epoch
e consists of the base of e and the entries of e up to i (log matching, Ongaro & Ousterhout, section 5.3), so this pair
identifies it.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.log_tables import POSITION
from sim.kernel.state.tables import STATE


@kernel(void, POSITION, POSITION)
def copy_position(to, source):
    to.epoch = source.epoch
    to.index = source.index
    to.offset = source.offset


@kernel(b1, POSITION, POSITION)
def is_same_position(a, b):
    return a.epoch == b.epoch and a.index == b.index


@kernel(b1, STATE, POSITION, i8, i8)
def contains_entry(S, end, epoch, index):
    """Return whether the log that ends at `end` contains entry `index` of `epoch`. Every log contains index 0."""
    if index == 0:
        return True
    e, upper = end.epoch, end.index
    while e != NONE:
        base = S.epoch[e].origin
        if e == epoch:
            return base.index < index <= upper
        e, upper = base.epoch, base.index
    return False


@kernel(void, STATE, POSITION, POSITION, POSITION)
def find_common_prefix(S, to, a, b):
    """Set `to` to the last entry shared by the logs that end at `a` and `b`. `to` may alias either of them."""
    epoch, index, offset = a.epoch, a.index, a.offset
    while epoch != NONE:
        other, other_index, other_offset = b.epoch, b.index, b.offset
        while other != NONE and other != epoch:
            base = S.epoch[other].origin
            other, other_index, other_offset = base.epoch, base.index, base.offset
        if other == epoch:
            if other_index < index:
                index, offset = other_index, other_offset
            break
        base = S.epoch[epoch].origin
        epoch, index, offset = base.epoch, base.index, base.offset
    to.epoch = epoch
    to.index = index
    to.offset = offset
