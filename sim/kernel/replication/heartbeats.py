"""What a Raft leader's periodic heartbeat does for its log: the reply makes it resend what was lost.

The members' daemons send that heartbeat, and skip it while it would change no result. The log tells them when it would:
a follower is *overdue* if it has not confirmed what the leader had one heartbeat interval ago. In a group without
daemons, the log sends the heartbeat itself.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.replication import append_entries, messages, proposals, replicas
from sim.kernel.state import codes
from sim.kernel.state.rows import signal_control_plane
from sim.kernel.state.tables import STATE


@kernel(b1, STATE, i8)
def has_waiting_reads(S, r):
    replica, reads = S.replica[r], 0
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        reads += S.peer[row].asked
    return reads != 0


@kernel(b1, STATE, i8)
def owes_reply(S, row):
    peer = S.peer[row]
    return peer.match.index < peer.due_index or peer.seen < peer.due_number or peer.heard < peer.due_context


@kernel(void, STATE, i8, i8)
def check_follower(S, r, row):
    """Find out whether a follower is overdue, and set what it has to confirm by the next tick."""
    replica, peer = S.replica[r], S.peer[row]
    is_overdue = owes_reply(S, row)
    if is_overdue and not peer.is_overdue:
        signal_control_plane(S, codes.SIGNAL_OVERDUE, r, 0, 0, 0)
    peer.is_overdue = 1 if is_overdue else 0
    peer.due_index, peer.due_number = replica.last.index, peer.sent
    peer.due_context = replica.context if has_waiting_reads(S, r) else 0
    if is_overdue or owes_reply(S, row):
        replicas.schedule_heartbeat(S, r)


@kernel(void, STATE, i8, i8)
def resend_to_follower(S, r, follower):
    """Handle an overdue follower's reply to a heartbeat: resend entries, the commit index and a read's heartbeat."""
    replica, row = S.replica[r], messages.peer_row(S, r, follower)
    peer = S.peer[row]
    if not replica.leading:
        return
    append_entries.free_inflight_slot(S, row)
    if peer.match.index < replica.last.index or peer.seen < peer.sent:
        proposals.request_append(S, r, row)
    if peer.heard < replica.context and has_waiting_reads(S, r):
        peer.heartbeat = 1
    proposals.schedule_member_loop(S, r)
