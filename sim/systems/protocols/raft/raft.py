"""Raft's leader election and heartbeats, in the order of the paper.

Numbers are sections and figures of Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", USENIX
ATC 2014; with a T, sections of Ongaro's thesis, "Consensus: Bridging Theory and Practice", Stanford 2014. The shape is
that of etcd-io/raft: messages in, messages out, no clock and no sockets. The log is elsewhere
(`sim.kernel.replication.log`); what an election needs to know of it comes from `Entries`.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any, Literal, Protocol

from sim.systems.protocols.raft.config import RaftConfig
from sim.systems.protocols.raft.messages import (
    HardState,
    Heartbeat,
    HeartbeatReply,
    LeaderMessage,
    Message,
    Outbox,
    PersistedMessage,
    Ready,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)


class Entries(Protocol):
    """Read access to the logs of a Raft group."""

    def last_entry(self, member: str) -> tuple[int, int]:
        """Return (term, index) of the last entry in a member's log."""

    def match_index(self, leader: str, follower: str) -> int:
        """Return the follower's match index: the last entry that the leader knows it to hold."""


@dataclass(slots=True)
class FollowerProgress:
    """A leader's record of a follower: when its last message arrived, and when its last acknowledged heartbeat was
    sent."""

    heard_tick: int
    acknowledged_tick: int = -1


class Raft:
    """The Raft state machine of one member of a group.

    The host calls `tick` when time has passed, `step` for each incoming message, and `transfer_leadership` before it
    stops. After each call, the host carries out the actions that `ready` returns, and calls `advance`.
    """

    def __init__(self, config: RaftConfig, on_disk: HardState, random: Callable[[int], int], entries: Entries) -> None:
        """Start as a follower with the persisted state. `random(n)` returns a random integer in 0 … n − 1."""
        self.config, self.id, self.random, self.entries = config, config.id, random, entries
        self.now = 0  # current tick of the member's own clock
        self.term, self.vote = on_disk.term, on_disk.vote
        self.outbox = Outbox(self.id, on_disk)
        self.role: Literal["follower", "precandidate", "candidate", "leader"] = "follower"
        self.leader: str | None = None
        self.reset(self.term)
        self.restart_timeout()
        self.receivers: dict[type[Message], Callable[[Any], object]] = {
            VoteRequest: self.received_vote_request,
            VoteReply: self.received_vote_reply,
            Heartbeat: self.received_heartbeat,
            HeartbeatReply: self.received_heartbeat_reply,
            TimeoutNow: self.received_timeout_now,
        }

    @property
    def is_leader(self) -> bool:
        return self.role == "leader"

    # --- 5.1 Terms ---------------------------------------------------------------------------------------------------

    def step(self, message: Message) -> None:
        """Process a message. A newer term makes any member a follower in that term, unless it comes in a pre-vote."""
        if message.term > self.term:
            if isinstance(message, VoteRequest) and self.ignores_vote_request(message):
                return
            if not (isinstance(message, (VoteRequest, VoteReply)) and message.pre):
                self.become_follower(message.term, message.sender if isinstance(message, LeaderMessage) else None)
        if message.term >= self.term:
            self.receivers[type(message)](message)
        elif isinstance(message, VoteRequest):
            self.send(VoteReply(self.id, message.sender, self.term, granted=False))
        elif isinstance(message, LeaderMessage):
            self.send(HeartbeatReply(self.id, message.sender, self.term))

    def become_follower(self, term: int, leader: str | None) -> None:
        """Become a follower. An existing follower keeps its election timer (figure 2; etcd restarts it)."""
        if self.role != "follower":
            self.role = "follower"
            self.restart_timeout()
        self.reset(term)
        self.leader = leader

    def reset(self, term: int) -> None:
        """Enter a term, or a new role in it, and clear the candidate and leader state."""
        assert term >= self.term, f"term {term} after term {self.term}: terms never go back"
        if term != self.term:
            self.term, self.vote = term, None
        self.leader = None
        self.granted: set[str] = set()
        self.progress: dict[str, FollowerProgress] = {}
        self.transfer_target: str | None = None

    # --- 5.2 Leader election ------------------------------------------------------------------------------------------

    def tick(self, now: int) -> None:
        """Advance the member's clock to tick `now`, and fire the timers that are due."""
        while (due := self.due_tick) <= now:
            self.now = due
            if not self.is_leader:
                self.stand_for_election()
                continue
            if (due - self.checks_since_tick) % self.config.quorum_ticks == 0:
                self.end_quorum_period()
            if self.is_leader and self.last_heartbeat_tick(due) == due:
                self.send_heartbeats()
        self.now = now

    @property
    def due_tick(self) -> int:
        """Tick of the next timeout or heartbeat, unless a message arrives first; always later than `now`."""
        if self.is_leader:
            next_heartbeat = self.last_heartbeat_tick(self.now) + self.config.heartbeat_ticks
            to_check = (self.checks_since_tick - self.now) % self.config.quorum_ticks or self.config.quorum_ticks
            return min(next_heartbeat, self.now + to_check)
        return max(self.waits_since_tick + self.timeout_ticks, self.now + 1)

    def restart_timeout(self) -> None:
        """Restart the election timer with a new random timeout, so that split votes are rare."""
        self.timeout_ticks = self.config.election_ticks + self.random(self.config.election_spread_ticks)
        self.waits_since_tick = self.now

    def note_contact(self, tick: int) -> None:
        """Record contact with the current leader (figure 2, followers)."""
        self.waits_since_tick = tick

    def note_vote(self) -> None:
        """Restart the election timer after granting a vote (figure 2, followers)."""
        self.restart_timeout()

    def last_heartbeat_tick(self, now: int) -> int:
        """Return the tick of the leader's latest heartbeat at or before tick `now`."""
        return now - (now - self.leads_since_tick) % self.config.heartbeat_ticks

    def skip_to(self, now: int, absent: Collection[str] = ()) -> None:
        """Fast-forward to tick `now`, assuming that all heartbeats until then were delivered and acknowledged, except
        by the `absent` followers."""
        if not self.is_leader:
            self.note_contact(now)
            self.tick(now)
        self.now = now
        for follower, progress in self.progress.items():
            if follower not in absent:
                progress.heard_tick = progress.acknowledged_tick = now

    def skip_elections(self, until: int) -> list[int]:
        """Fast-forward over the pre-votes up to tick `until`, assuming that all failed. Return their ticks."""
        ticks = []
        while (due := self.due_tick) <= until:
            self.now = due
            self.restart_timeout()
            ticks.append(due)
        return ticks

    def stand_for_election(self) -> None:
        """Start an election after the election timeout. With PreVote, the member first asks whether it would win,
        without incrementing its term (T9.6)."""
        self.ask_for_votes(pre=self.config.pre_vote)

    def ask_for_votes(self, pre: bool = False, transfer: bool = False) -> None:
        """Become a candidate and request votes. A candidate that can no longer win waits for its election timeout,
        whereas etcd makes it a follower."""
        assert not self.is_leader, "a leader does not stand for election"
        term = self.term + 1
        self.role = "precandidate" if pre else "candidate"
        self.reset(self.term if pre else term)
        self.restart_timeout()
        if not pre:
            self.vote = self.id
        for voter in sorted(self.config.members):
            if voter == self.id:
                self.send(VoteReply(self.id, self.id, term, granted=True, pre=pre))
            else:
                self.send(self.vote_request(voter, pre, transfer))

    def vote_request(self, voter: str, pre: bool, transfer: bool = False) -> VoteRequest:
        """Return a candidate's request for a vote in its term, or for a pre-vote in the next."""
        last_term, last_index = self.entries.last_entry(self.id)
        return VoteRequest(self.id, voter, self.term + 1 if pre else self.term, last_index, last_term, pre, transfer)

    def received_vote_reply(self, reply: VoteReply) -> None:
        if not reply.granted or self.role != ("precandidate" if reply.pre else "candidate"):
            return
        self.granted.add(reply.sender)
        if self.config.has_quorum(self.granted):
            if reply.pre:
                self.ask_for_votes()
            else:
                self.become_leader()

    def become_leader(self) -> None:
        assert self.role == "candidate", f"{self.role} cannot become leader: only a candidate is elected"
        self.role = "leader"
        self.reset(self.term)
        self.leader = self.id
        self.leads_since_tick = self.checks_since_tick = self.now
        self.progress = {
            member: FollowerProgress(self.now - 1) for member in sorted(self.config.members) if member != self.id
        }
        self.assert_leadership()

    def assert_leadership(self) -> None:
        """Announce a new leader with immediate heartbeats. The replicated log appends the term's first entry (Raft
        paper, section 8)."""
        self.send_heartbeats()

    def received_vote_request(self, request: VoteRequest) -> None:
        granted = self.vote_is_free_for(request) and self.candidate_is_current(request)
        if granted and not request.pre:
            self.vote = request.sender
            self.note_vote()
        term = request.term if granted else self.term
        self.send(VoteReply(self.id, request.sender, term, granted, granted and request.pre))

    def vote_is_free_for(self, request: VoteRequest) -> bool:
        """Return whether this member may still vote for the candidate. It grants one vote per term, first come, first
        served; a pre-vote for a later term is always possible."""
        return self.vote in (None, request.sender) or (request.pre and request.term > self.term)

    def candidate_is_current(self, request: VoteRequest) -> bool:
        """Return whether the candidate's log is at least as up to date as this member's (5.4.1)."""
        return (request.last_term, request.last_index) >= self.entries.last_entry(self.id)

    def ignores_vote_request(self, request: VoteRequest) -> bool:
        """Return whether to ignore a vote request, including its term, because the leader is alive (T4.2.3, T9.6).

        It counts as alive for the minimum election timeout after its last message. Leadership transfers are never
        ignored.
        """
        if request.transfer or not (self.config.check_quorum or (self.config.pre_vote and request.pre)):
            return False
        heard_lately = self.now - self.waits_since_tick < self.config.election_ticks
        return self.is_leader or (self.leader is not None and heard_lately)

    # --- 5.2 Heartbeats ----------------------------------------------------------------------------------------------

    def send_heartbeats(self) -> None:
        for follower in self.progress:
            self.send(Heartbeat(self.id, follower, self.term, self.now))

    def received_heartbeat(self, heartbeat: Heartbeat) -> None:
        self.accept_leader(heartbeat.sender)
        self.send(HeartbeatReply(self.id, heartbeat.sender, self.term, heartbeat.sent_tick))

    def accept_leader(self, leader: str) -> None:
        """Handle a message from this term's leader: a candidate steps down, a follower restarts its timeout."""
        assert not self.is_leader, f"two leaders in term {self.term}: {self.id} and {leader}"
        if self.role != "follower":
            self.become_follower(self.term, leader)
        if self.leader != leader:
            self.leader = leader
            self.restart_timeout()
        self.note_contact(self.now)

    def received_heartbeat_reply(self, reply: HeartbeatReply) -> None:
        if progress := self.progress.get(reply.sender):
            progress.heard_tick = self.now
            progress.acknowledged_tick = max(progress.acknowledged_tick, reply.sent_tick)
            self.continue_transfer(reply.sender)

    # --- T6.2 and T3.10 How leadership ends --------------------------------------------------------------------------

    def end_quorum_period(self) -> None:
        """Check the quorum and abort a pending leadership transfer; runs every `quorum_ticks`."""
        self.transfer_target = None
        if self.config.check_quorum and not self.has_quorum_contact():
            self.become_follower(self.term, None)

    def has_quorum_contact(self) -> bool:
        """Return whether a quorum has replied within `quorum_ticks`."""
        heard = {follower: progress.heard_tick for follower, progress in self.progress.items()}
        return self.now - self.config.reached_by_quorum(heard | {self.id: self.now}) <= self.config.quorum_ticks

    def transfer_leadership(self, to: str) -> bool:
        """Transfer leadership to `to` once its log has caught up. Proposals are refused for at most a quorum period."""
        if to not in self.progress:
            return False
        self.transfer_target, self.has_sent_timeout_now = to, False
        self.checks_since_tick = self.now
        self.continue_transfer(to)
        return True

    def continue_transfer(self, follower: str) -> None:
        if follower != self.transfer_target or self.has_sent_timeout_now:
            return
        if self.entries.match_index(self.id, follower) == self.entries.last_entry(self.id)[1]:
            self.has_sent_timeout_now = True
            self.send(TimeoutNow(self.id, follower, self.term))

    def received_timeout_now(self, message: TimeoutNow) -> None:
        """Start an election immediately, without PreVote, because the leader is handing over."""
        if self.role == "follower":
            self.ask_for_votes(transfer=True)

    # --- The host's work ---------------------------------------------------------------------------------------------

    def send(self, message: Message) -> None:
        self.outbox.put(message, at_once=not isinstance(message, PersistedMessage))

    def ready(self) -> Ready | None:
        """Return the messages to send and the state to persist, or None if there are none. The next batch is withheld
        until the host calls `advance`, so a slow disk delays heartbeats."""
        return None if self.outbox.is_waiting or not self.has_news() else self.outbox.take(self.hard_state)

    def has_news(self) -> bool:
        return self.outbox.has_news(self.hard_state)

    @property
    def hard_state(self) -> HardState:
        return HardState(self.term, self.vote)

    def advance(self) -> None:
        """Acknowledge that the last `Ready` has been persisted and its messages sent."""
        for message in self.outbox.advance():
            self.step(message)
