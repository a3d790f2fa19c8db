"""Where hashicorp/raft differs from etcd: when a member stands, whom it refuses, when a leader gives up.

Source: hashicorp/raft 1.3 to 1.7, raft.go (`runFollower`, `requestVote`, `checkLeaderLease`), util.go
(`randomTimeout`). Not taken over: heartbeats of a random period for each follower; a leader here looks at its lease
with each of its heartbeats, there when it may have run out.
"""

from __future__ import annotations

from sim.systems.protocols.raft.messages import VoteRequest
from sim.systems.protocols.raft.raft import Raft


class HashicorpRaft(Raft):
    """A follower looks at random intervals of one to two timeouts whether its last contact is a timeout old. So it
    stands one to three timeouts after its leader's last word, where etcd's stands after one to two."""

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

    def shields_leader_from(self, request: VoteRequest) -> bool:
        """Until it stands itself (`requestVote`: "rejecting vote request since we have a leader")."""
        return not request.transfer and self.leader not in (None, request.sender)

    def send_heartbeats(self) -> None:
        """Each member of a quorum must have answered within the leader lease, `quorum_ticks`."""
        if self.hears_quorum():
            super().send_heartbeats()
        else:
            self.become_follower(self.term, None)
