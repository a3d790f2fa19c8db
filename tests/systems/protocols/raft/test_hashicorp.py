"""When a hashicorp/raft member starts an election, and which vote requests it rejects."""

import numpy as np

from sim.systems.protocols.raft import HardState, HashicorpRaft, Message, RaftConfig
from sim.systems.protocols.raft.messages import Heartbeat, HeartbeatReply, VoteReply, VoteRequest
from tests.validation.papers.raft_group import wait

TIMEOUT = 20


class Empty:
    """Logs without entries."""

    def last_entry(self, member: str) -> tuple[int, int]:
        return 0, 0

    def match_index(self, leader: str, follower: str) -> int:
        return 0


def follower(seed: int = 1) -> HashicorpRaft:
    random = np.random.default_rng(seed)
    config = RaftConfig("a", "abc", election_ticks=TIMEOUT, heartbeat_ticks=3)
    one = HashicorpRaft(config, HardState(), lambda n: int(random.integers(n)), Empty())
    one.step(Heartbeat("b", "a", 1))
    return one


def answers(one: HashicorpRaft, message: Message) -> list[Message]:
    one.step(message)
    sent: list[Message] = []
    while (ready := one.ready()) is not None:
        sent += ready.messages_after_persist
        one.advance()
    return [reply for reply in sent if isinstance(reply, VoteReply)]


def silence(seed: int) -> int:
    """Ticks from the leader's last word until it stands."""
    one = follower(seed)
    for _ in range(10 + seed % 13):
        wait(one, 3)
        one.step(Heartbeat("b", "a", 1))
    last = one.now
    while one.role == "follower":
        one.tick(one.due_tick)
    return one.now - last


def test_a_follower_campaigns_one_to_three_timeouts_after_the_last_contact() -> None:
    """Its looks, one to two timeouts apart, do not begin with that word."""
    waits = [silence(seed) for seed in range(400)]
    assert TIMEOUT <= min(waits) < 1.15 * TIMEOUT
    assert 2.5 * TIMEOUT < max(waits) < 3 * TIMEOUT


def test_a_follower_does_not_campaign_while_heartbeats_arrive() -> None:
    one = follower()
    for _ in range(100):
        wait(one, 3)
        one.step(Heartbeat("b", "a", 1))
    assert one.role == "follower"


def test_a_follower_refuses_votes_until_it_campaigns_itself() -> None:
    """However long ago the leader was heard: it does not look yet."""
    one = follower()
    one.tick(one.due_tick - 1)
    assert answers(one, VoteRequest("c", "a", 2, 0, 0)) == []
    while one.role == "follower":
        one.tick(one.due_tick)
    (reply,) = answers(one, VoteRequest("c", "a", one.term + 1, 0, 0))
    assert reply.granted


def test_a_follower_votes_for_its_known_leader() -> None:
    one = follower()
    (reply,) = answers(one, VoteRequest("b", "a", 2, 0, 0))
    assert reply.granted


def test_granting_a_vote_counts_as_contact() -> None:
    """And like every other one it does not move the next look."""
    waits = []
    for seed in range(100):
        one = follower(seed)
        one.leader = None
        wait(one, TIMEOUT - 1)
        assert answers(one, VoteRequest("c", "a", 2, 0, 0))[0].granted
        voted = one.now
        while one.role == "follower":
            one.tick(one.due_tick)
        waits.append(one.now - voted)
    assert min(waits) >= TIMEOUT
    assert 2.2 * TIMEOUT < max(waits) < 3 * TIMEOUT


def test_a_leader_steps_down_when_its_lease_expires() -> None:
    """Within a heartbeat of the lease's end, counted from the last answer of a quorum."""
    random = np.random.default_rng(1)
    config = RaftConfig("a", "abc", election_ticks=TIMEOUT, heartbeat_ticks=3, quorum_ticks=10, check_quorum=True)
    one = HashicorpRaft(config, HardState(), lambda n: int(random.integers(n)), Empty())
    while not one.is_leader:
        one.tick(one.due_tick)
        answers(one, VoteReply("b", "a", one.term, granted=True))
    for _ in range(20):
        wait(one, 3)
        answers(one, HeartbeatReply("b", "a", one.term, sent_tick=one.now))
    last = one.now
    while one.is_leader:
        wait(one)
    assert 10 < one.now - last <= 13
