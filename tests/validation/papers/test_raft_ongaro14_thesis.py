"""Ongaro, "Consensus: Bridging Theory and Practice", Stanford 2014: leadership transfer (3.10) and disruptive servers
(4.2.3), rule by rule. Beside this file: the other chapters."""

import pytest

from sim.systems.protocols.raft.messages import TimeoutNow, VoteRequest
from tests.validation.papers.raft_group import Group, say, shielded, wait

# --- 3.10 leadership transfer ----------------------------------------------------------------------------------------


def test_3_10_the_target_campaigns_at_once_and_wins() -> None:
    group = Group(pre_vote=True, check_quorum=True)
    group.elect("a")
    assert group["a"].transfer_leadership("b")
    group.deliver()
    assert (group.leaders(), group["b"].term) == (["b"], 2)


def test_3_10_first_the_target_is_brought_up_to_date() -> None:
    group = Group()
    group.elect("a")
    group.cut = {"b"}
    group.propose("a", "x")
    group.cut = set()
    group["a"].transfer_leadership("b")
    told = []
    group.deliver(
        lambda message: told.append(group["b"].log.last_index) or True if isinstance(message, TimeoutNow) else True
    )
    assert told == [2]
    assert group.leaders() == ["b"]


def test_3_10_meanwhile_no_proposals_are_taken() -> None:
    group = Group()
    group.elect("a")
    group["a"].transfer_leadership("b")
    assert not group["a"].propose("x")


def test_3_10_a_transfer_that_fails_is_given_up_after_an_election_timeout() -> None:
    group = Group()
    group.elect("a")
    group.cut = {"b"}
    group["a"].transfer_leadership("b")
    group.deliver()
    assert not group["a"].propose("x")
    wait(group["a"], group["a"].config.election_ticks)
    group.deliver()
    assert group["a"].is_leader
    assert group["a"].propose("x")


@pytest.mark.parametrize("to", ["a", "unknown"])
def test_3_10_only_another_voter_can_be_the_target(to: str) -> None:
    group = Group()
    group.elect("a")
    assert not group["a"].transfer_leadership(to)
    assert not group["b"].transfer_leadership("c")


# --- 4.2.3 disruptive servers ----------------------------------------------------------------------------------------


def test_4_2_3_no_vote_within_the_least_election_timeout_of_hearing_a_leader() -> None:
    """Neither term nor vote change."""
    one = shielded(check_quorum=True)
    assert say(one, VoteRequest("c", "a", 9, 5, 5)) == []
    assert (one.term, one.vote) == (1, None)
    if one.due_tick - one.now > 1:
        wait(one)
        assert say(one, VoteRequest("c", "a", 9, 5, 5))[0].granted


def test_4_2_3_a_leadership_transfer_bypasses_the_disruption_guard() -> None:
    one = shielded(check_quorum=True)
    assert say(one, VoteRequest("c", "a", 2, 5, 5, transfer=True))[0].granted
