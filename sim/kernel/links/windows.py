"""The congestion windows of the transport `ideal`, which has no connections: one for each sender and receiver.
Each user of a closed loop is a sender of their own.

As a TCP connection does (RFC 5681, section 4.1), such a path keeps its window until it has been idle for a
retransmission timeout. An idle path is then the same as an unknown one, so its row of the hash table is simply reused.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.kernel.rpc.latency import network_site
from sim.kernel.state.codes import NONE, TCP
from sim.kernel.state.link_tables import PATH_WINDOW
from sim.kernel.state.tables import CAPACITY, NODES, STATE, annex

ROW_MASK = CAPACITY["path_window"] - 1
PROBES = 16
"""The rows in which a path is looked for. If all of them belong to other busy paths, it starts slowly."""


@kernel(u8, STATE, i8, i8, inline=True)
def end_key(S, location, instance):
    """Return the hash of one end of a path. Open arrivals at a site count as one caller, so that their windows do
    not depend on how they are divided into traffic classes and client groups."""
    place = location if location < NODES else NODES + 1 + network_site(S, location)
    return derive(derive(S.lookup_key, np.uint64(place)), np.uint64(instance + 1))


@kernel(u8, STATE, i8, inline=True)
def path_key(S, p):
    """Return the hash of a packet's path. A body that is moved apart from its TCP connection has the hash of that
    connection, so that it starts slowly on a new one."""
    packet, envelope = S.packet[p], annex(S).envelope[p]
    key = end_key(S, packet.sender, envelope.sender_instance)
    if packet.task != NONE:
        task = S.task[packet.task]
        if S.transport[packet.transport].kind == TCP and task.connection >= 0:
            key = derive(key, annex(S).connection[task.connection].key)
        elif task.call != NONE and S.call[task.call].user != NONE:
            key = derive(key, np.uint64(S.call[task.call].user + 1))
    return derive(derive(key, np.uint64(0)), end_key(S, packet.receiver, envelope.receiver_instance))


@kernel(b1, PATH_WINDOW, f8, inline=True)
def is_busy(path, now):
    return path.transfers > 0 or now < path.last_sent + path.timeout_s


@kernel(i8, STATE, u8)
def find_busy_path(S, key):
    """Return the row of a path that still has its window, or -1."""
    for probe in range(PROBES):
        row = (np.int64(key) + probe) & ROW_MASK
        path = annex(S).path_window[row]
        if path.key == 0:  # never used, so no path has been put behind it
            break
        if path.key == key and is_busy(path, S.now):
            return row
    return NONE


@kernel(void, STATE, i8)
def keep_path_busy(S, p):
    """Record that a packet is sent, so that a small message also keeps the window of its path."""
    row = find_busy_path(S, path_key(S, p))
    if row != NONE:
        annex(S).path_window[row].last_sent = S.now


@kernel(i8, STATE, i8)
def join_path(S, p):
    """Count a new transfer on a packet's path, and return the path's row, or -1 if there is no room for it."""
    key = path_key(S, p)
    row, probe = find_busy_path(S, key), 0
    while row == NONE and probe < PROBES:
        candidate = (np.int64(key) + probe) & ROW_MASK
        path = annex(S).path_window[candidate]
        if not is_busy(path, S.now):
            row, path.key, path.window = candidate, key, 0.0
        probe += 1
    if row != NONE:
        annex(S).path_window[row].transfers += 1
    return row


@kernel(void, STATE, i8, f8, f8)
def leave_path(S, row, window_bytes, timeout_s):
    """Record the end of a transfer, and the window that it leaves to later messages."""
    path = annex(S).path_window[row]
    path.transfers -= 1
    path.window, path.last_sent, path.timeout_s = window_bytes, S.now, timeout_s
