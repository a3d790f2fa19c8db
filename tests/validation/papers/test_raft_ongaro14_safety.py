"""Ongaro & Ousterhout, USENIX ATC 2014: safety (5.4), timing (5.6) and clients (8)."""

import pytest

from sim.systems.protocols.raft import Message, RaftConfig
from sim.systems.protocols.raft.messages import VoteReply, VoteRequest
from tests.validation.papers.raft_group import FIVE, THREE, Group, member, say, stored, terms_of
from tests.validation.reference.raft import Append, AppendReply, Entry, Heartbeat, HeartbeatReply

# --- 5.4 safety ------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "voter, last_index, last_term, granted",
    [
        ([1], 1, 1, True),
        ([1, 1], 1, 1, False),
        ([1], 2, 1, True),
        ([1, 1, 1], 1, 2, True),
        ([1, 2], 9, 1, False),
        ([], 0, 0, True),
    ],
)
def test_5_4_1_only_a_candidate_as_up_to_date_gets_the_vote(voter, last_index, last_term, granted) -> None:
    """The later last term is more up-to-date; with equal terms, the longer log."""
    one = member(stored(voter, term=2))
    assert say(one, VoteRequest("b", "a", 3, last_index, last_term))[0].granted is granted


def test_5_4_1_a_log_without_a_committed_entry_cannot_win() -> None:
    group = Group()
    group.elect("a")
    group.cut = {"c"}
    group.propose("a", "x")
    group.crash("a")
    group.cut = set()
    for _ in range(5):
        group["c"].tick(group["c"].due_tick)
        group.deliver()
        assert group["c"].role != "leader"
    group.elect("b")
    assert group.applied["b"] == ["x"]


def figure_8() -> Group:
    """(c) of figure 8: S1 leads in term 4 and replicates the entry of term 2 to a majority."""
    disks = {
        "s1": stored([1, 2], term=3),
        "s2": stored([1, 2], term=3),
        "s3": stored([1], term=3),
        "s4": stored([1], term=3),
        "s5": stored([1, 3], term=3),
    }
    group = Group(tuple(disks), disks)
    group.cut = {"s5", "s4"}
    group["s1"].tick(group["s1"].due_tick)

    def without_term_4(message: Message) -> bool:
        return not (isinstance(message, Append) and any(entry.term == 4 for entry in message.entries))

    group.deliver(without_term_4)
    one = group["s1"]
    assert (one.role, one.term) == ("leader", 4)
    for other in ("s2", "s3"):
        group[other].step(Append("s1", other, 4, 1, 1, (one.log.entries[1],), 0))
        group.deliver(without_term_4)
    assert [one.replicas[other].match for other in ("s2", "s3")] == [2, 2]
    return group


def test_5_4_2_figure_8_entries_of_older_terms_are_not_committed_by_counting() -> None:
    group = figure_8()
    assert [terms_of(group[name])[:2] for name in ("s1", "s2", "s3")] == [[1, 2]] * 3
    assert group["s1"].commit_index == 0


def test_5_4_2_figure_8_d_they_may_still_be_overwritten() -> None:
    group = figure_8()
    group.crash("s1")
    group.cut = set()
    group.elect("s5")
    group.beat("s5")
    assert {tuple(terms_of(one)[:2]) for one in group.members.values()} == {(1, 3)}


def test_5_4_2_figure_8_e_an_entry_of_the_own_term_commits_them() -> None:
    group = figure_8()
    group.beat("s1")
    group.beat("s1")
    assert group["s1"].commit_index == 3


# --- 5.6 timing, 8 clients -------------------------------------------------------------------------------------------


def test_5_6_the_election_timeout_must_exceed_the_heartbeat() -> None:
    with pytest.raises(ValueError, match="election_ticks: got 5; must be above heartbeat_ticks, 5"):
        RaftConfig("a", THREE, election_ticks=5, heartbeat_ticks=5)


def test_8_a_new_leader_commits_a_no_op_to_learn_what_is_committed() -> None:
    group = Group()
    group.elect("a")
    group["a"].propose("x")
    group.deliver(lambda message: isinstance(message, (Append, AppendReply)) and message.receiver != "c")
    group.crash("a")
    one = group.elect("b")
    assert one.log.entries[-1] == Entry(one.term, 3)
    assert group.applied["b"] == ["x"]


def test_8_a_read_is_answered_after_a_round_to_a_majority() -> None:
    group = Group(FIVE)
    group.elect("a")
    assert group["a"].read_index("r1")
    assert "r1" not in group.reads["a"]
    group.cut = {"c", "d", "e"}
    group.deliver()
    assert "r1" not in group.reads["a"]
    group.cut = set()
    group.beat("a")
    assert group.reads["a"] == {"r1": 1}


def test_8_a_deposed_leader_answers_no_read() -> None:
    group = Group()
    group.elect("a")
    group.cut = {"a"}
    group.elect("b")
    group.propose("b", "new")
    group.cut = set()
    assert group["a"].is_leader
    group["a"].read_index("stale")
    group.deliver()
    group.beat("b")
    assert "stale" not in group.reads["a"]


def test_8_a_read_waits_for_the_leaders_first_commit() -> None:
    group = Group()
    group["a"].tick(group["a"].due_tick)
    group.deliver(lambda message: isinstance(message, (VoteRequest, VoteReply)))
    assert (group["a"].role, group["a"].commit_index) == ("leader", 0)
    group["a"].read_index("early")
    group.deliver(lambda message: isinstance(message, (Heartbeat, HeartbeatReply)))
    assert group.reads["a"] == {}
    group.beat("a")
    group.beat("a")
    assert group.reads["a"] == {"early": 1}
