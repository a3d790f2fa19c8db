"""How hashicorp/raft differs from etcd: election timeouts, vote rejection and the leader lease.

Source: hashicorp/raft 1.3 to 1.7, raft.go (`runFollower`, `requestVote`, `checkLeaderLease`), util.go
(`randomTimeout`). Not modelled: a random heartbeat period per follower. A leader here checks its lease at each
heartbeat; the original checks when the lease may have expired.
"""

from sim.systems.protocols.raft.messages import VoteRequest
from sim.systems.protocols.raft.raft import Raft


class HashicorpRaft(Raft):
    """Raft as in hashicorp/raft: at random intervals of one to two timeouts, a follower checks its last contact.

    It starts an election if that is at least a timeout old, so one to three timeouts after the leader's last message
    (etcd: one to two).
    """

    contact_tick = 0

    def note_contact(self, tick: int) -> None:
        self.contact_tick = tick

    def note_vote(self) -> None:
        self.note_contact(self.now)

    def stand_for_election(self) -> None:
        if self.role == "follower" and self.now - self.contact_tick < self.config.election_ticks:
            self.restart_timeout()
        else:
            super().stand_for_election()

    def ignores_vote_request(self, request: VoteRequest) -> bool:
        """Reject candidates while a leader is known (`requestVote`: "rejecting vote request since we have a
        leader")."""
        return not request.transfer and self.leader not in (None, request.sender)

    def send_heartbeats(self) -> None:
        """Send heartbeats, or step down if no quorum has replied within the leader lease, `quorum_ticks`."""
        if self.has_quorum_contact():
            super().send_heartbeats()
        else:
            self.become_follower(self.term, None)
