"""Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", USENIX ATC 2014: each rule of figure 2 and
sections 5.1–5.3, and figure 16. Beside this file: sections 5.4 to 8, and the thesis."""

import numpy as np
import pytest

from sim.systems.protocols.raft import HardState, Message
from sim.systems.protocols.raft.messages import VoteReply, VoteRequest
from tests.validation.papers.raft_election_times import downtimes_ms
from tests.validation.papers.raft_group import FIVE, Group, member, say, settle, stored, terms_of, time_out, wait
from tests.validation.reference.raft import Append, AppendReply, Entry, Heartbeat, HeartbeatReply, Propose

VOTE = VoteRequest("b", "a", 2, last_index=0, last_term=0)

# --- 5.1, and "rules for all servers" of figure 2 --------------------------------------------------------------------

NEWER = [
    VoteRequest("b", "a", 9, 0, 0),
    VoteReply("b", "a", 9, granted=False),
    Append("b", "a", 9, 0, 0, (), 0),
    AppendReply("b", "a", 9, 0, rejected=True),
    Heartbeat("b", "a", 9, 0),
    HeartbeatReply("b", "a", 9),
]


def follower() -> object:
    return member(stored(term=2))


def candidate() -> object:
    one = member(stored(term=2))
    time_out(one)
    assert one.role == "candidate"
    return one


def leader() -> object:
    one = candidate()
    say(one, VoteReply("b", "a", one.term, granted=True))
    assert one.role == "leader"
    return one


@pytest.mark.parametrize("role", [follower, candidate, leader])
@pytest.mark.parametrize("message", NEWER, ids=lambda message: type(message).__name__)
def test_5_1_a_newer_term_makes_anyone_a_follower_in_it(role, message) -> None:
    one = role()
    say(one, message)
    assert (one.role, one.term) == ("follower", 9)


@pytest.mark.parametrize("role", [follower, candidate, leader])
@pytest.mark.parametrize(
    "message",
    [Append("b", "a", 1, 0, 0, (Entry(1, 1),), 0), Heartbeat("b", "a", 1, 0), VoteRequest("b", "a", 1, 99, 1)],
    ids=lambda message: type(message).__name__,
)
def test_5_1_a_request_of_an_old_term_is_refused_with_the_term(role, message) -> None:
    """Also figure 2, AppendEntries 1 and RequestVote 1: reply false if term < currentTerm."""
    one = role()
    before = (one.role, one.term, terms_of(one))
    (answer,) = say(one, message)
    assert answer.receiver == "b"
    assert answer.term == one.term
    assert not getattr(answer, "granted", False)
    assert (one.role, one.term, terms_of(one)) == before


def test_5_1_a_member_starts_as_a_follower() -> None:
    one = member(stored([1, 1], term=4, vote="c"))
    assert (one.role, one.term, one.vote, one.leader) == ("follower", 4, "c", None)


def test_5_1_followers_are_passive() -> None:
    one = follower()
    one.tick(one.due_tick - 1)
    assert settle(one) == []


def test_5_1_a_follower_hands_a_client_over_to_the_leader() -> None:
    one = follower()
    assert not one.propose("x")
    say(one, Heartbeat("b", "a", 2, 0))
    assert one.propose("x")
    assert settle(one) == [Propose("a", "b", 0, "x")]


# --- 5.2 leader election ---------------------------------------------------------------------------------------------


def test_5_2_heartbeats_keep_a_follower() -> None:
    one = follower()
    for _ in range(20):
        wait(one, one.config.election_ticks - 1)
        say(one, Heartbeat("b", "a", 2, 0))
    assert one.role == "follower"


def test_5_2_a_follower_that_hears_nothing_starts_an_election() -> None:
    """It takes the next term, votes for itself and asks all others at once."""
    one = member(stored([1, 1, 2], term=3), members=FIVE)
    sent = time_out(one)
    assert (one.role, one.term, one.vote) == ("candidate", 4, "a")
    assert sent == [VoteRequest("a", other, 4, last_index=3, last_term=2) for other in "bcde"]


def test_figure_2_followers_an_old_leader_does_not_delay_the_election() -> None:
    """Only the *current* leader's word, or a vote given, begins the timeout anew."""
    one = follower()
    one.tick(one.due_tick - 1)
    say(one, Heartbeat("b", "a", 1, 0), VoteRequest("c", "a", 1, 0, 0))
    assert one.due_tick - one.now == 1


def test_figure_2_followers_a_vote_denied_does_not_delay_the_election() -> None:
    one = member(stored([1, 2]))
    one.tick(one.due_tick - 1)
    say(one, VoteRequest("b", "a", 7, last_index=1, last_term=1))
    assert (one.term, one.due_tick - one.now) == (7, 1)


def test_figure_2_followers_granting_a_vote_resets_the_timeout() -> None:
    one = member(stored(term=2))
    one.tick(one.due_tick - 1)
    say(one, VoteRequest("b", "a", 7, 0, 0))
    assert one.due_tick - one.now >= one.config.election_ticks


def test_figure_2_followers_a_vote_given_draws_a_new_timeout() -> None:
    one = member(stored(term=1))
    waits = set()
    for term in range(2, 60):
        say(one, VoteRequest("b", "a", term, 0, 0))
        waits.add(one.due_tick - one.now)
    assert waits == set(range(10, 20))


@pytest.mark.parametrize(
    "size, grants, denials, role",
    [
        (1, 0, 0, "leader"),
        (3, 1, 0, "leader"),
        (3, 1, 1, "leader"),
        (3, 0, 1, "candidate"),
        (5, 2, 0, "leader"),
        (5, 2, 2, "leader"),
        (5, 1, 0, "candidate"),
        (5, 1, 2, "candidate"),
        (5, 0, 0, "candidate"),
        (5, 1, 3, "candidate"),
    ],
)
def test_5_2_a_majority_of_all_makes_a_leader(size: int, grants: int, denials: int, role: str) -> None:
    one = member(members=FIVE[:size])
    time_out(one)
    replies = [VoteReply(other, "a", 1, granted=at < grants) for at, other in enumerate(FIVE[1 : 1 + grants + denials])]
    say(one, *replies[::-1])
    assert one.role == role


def test_5_2_a_vote_counts_once() -> None:
    one = member(members=FIVE)
    time_out(one)
    say(one, *[VoteReply("b", "a", 1, granted=True)] * 3)
    assert one.role == "candidate"


def test_5_2_votes_of_another_term_do_not_count() -> None:
    one = candidate()
    time_out(one)
    say(one, VoteReply("b", "a", one.term - 1, granted=True))
    assert one.role == "candidate"


def test_5_2_one_vote_a_term_first_come_first_served() -> None:
    one = follower()
    first, second, again = (say(one, VoteRequest(who, "a", 3, 0, 0))[0] for who in "bcb")
    assert (first.granted, second.granted, again.granted) == (True, False, True)
    assert say(one, VoteRequest("c", "a", 4, 0, 0))[0].granted


def test_5_2_a_candidate_has_given_its_vote_to_itself() -> None:
    one = candidate()
    assert not say(one, VoteRequest("b", "a", one.term, 9, 9))[0].granted


def test_figure_2_the_vote_survives_a_restart() -> None:
    disk = stored(term=2)
    one = member(disk)
    one.step(VoteRequest("b", "a", 3, 0, 0))
    settle(one, disk)
    again = member(disk)
    assert again.term == 3
    assert not say(again, VoteRequest("c", "a", 3, 0, 0))[0].granted


def test_5_2_a_new_leader_sends_heartbeats_to_all_at_once() -> None:
    one = candidate()
    sent = say(one, VoteReply("b", "a", one.term, granted=True))
    assert [(type(message), message.receiver) for message in sent] == [(Append, "b"), (Append, "c")]


def test_figure_2_leaders_heartbeats_when_idle() -> None:
    one = leader()
    for _ in range(3):
        wait(one, one.config.heartbeat_ticks)
        assert [(type(m), m.receiver) for m in settle(one)] == [(Heartbeat, "b"), (Heartbeat, "c")]


@pytest.mark.parametrize("message", [Append("b", "a", 3, 0, 0, (), 0), Heartbeat("b", "a", 3, 0)])
def test_5_2_a_candidate_recognizes_the_leader_of_its_term(message: Message) -> None:
    one = candidate()
    say(one, message)
    assert (one.role, one.term, one.leader) == ("follower", 3, "b")


def test_5_2_a_candidate_ignores_the_leader_of_an_old_term() -> None:
    one = candidate()
    say(one, Heartbeat("b", "a", 2, 0))
    assert (one.role, one.term) == ("candidate", 3)


def test_5_2_a_split_vote_ends_in_a_new_term() -> None:
    one = member(members=FIVE)
    time_out(one)
    say(one, VoteReply("b", "a", 1, granted=False))
    sent = time_out(one)
    assert (one.role, one.term) == ("candidate", 2)
    assert {message.receiver for message in sent} == set("bcde")


def test_5_2_timeouts_are_random_in_a_fixed_interval() -> None:
    """Drawn anew for each election; here [10, 20) ticks, as etcd."""
    one = member(members=FIVE)
    waits = []
    for _ in range(400):
        waits.append(one.due_tick - one.now)
        time_out(one)
    assert set(waits) == set(range(10, 20))


def test_5_2_random_timeouts_make_split_votes_rare() -> None:
    """With a spread of ten ticks and three members: two that time out first in the same tick, about 15 %."""
    together = 0
    for seed in range(300):
        group = Group(seed=seed)
        waits = sorted(one.due_tick - one.now for one in group.members.values())
        together += waits[0] == waits[1]
    assert together < 0.25 * 300


# --- 5.3 log replication ---------------------------------------------------------------------------------------------


def test_5_3_the_leader_appends_and_replicates_in_parallel() -> None:
    one = leader()
    say(one, AppendReply("b", "a", 3, 1), AppendReply("c", "a", 3, 1))
    assert one.propose("x")
    ready = one.ready()
    assert ready.entries == (Entry(3, 2, "x"),)
    assert [m.receiver for m in ready.messages if m.entries == (Entry(3, 2, "x"),)] == ["b", "c"]


@pytest.mark.parametrize("size, needed", [(1, 0), (3, 1), (5, 2), (7, 3)])
def test_5_3_committed_once_a_majority_has_replicated_it(size: int, needed: int) -> None:
    names = "abcdefg"[:size]
    one = member(members=names)
    time_out(one)
    say(one, *(VoteReply(other, "a", 1, granted=True) for other in names[1:]))
    if needed:
        assert one.commit_index == 0
    say(one, *(AppendReply(other, "a", 1, 1) for other in names[1 : 1 + needed][:-1]))
    if needed:
        assert one.commit_index == 0
        say(one, AppendReply(names[needed], "a", 1, 1))
    assert one.commit_index == 1


def test_5_3_an_acknowledgement_counts_once() -> None:
    group = Group(FIVE)
    one = group.elect("a")
    group.cut = {"b", "c", "d", "e"}
    group.propose("a", "x")
    say(one, *[AppendReply("b", "a", one.term, 2)] * 5)
    assert one.commit_index == 1


def test_5_3_followers_learn_the_commit_index_from_the_next_message() -> None:
    group = Group()
    group.elect("a")
    group.propose("a", "x")
    assert [one.commit_index for one in group.members.values()] == [2, 2, 2]


def test_figure_2_a_command_is_applied_once_committed_in_log_order() -> None:
    group = Group(FIVE)
    group.elect("a")
    group.cut = {"c", "d", "e"}
    group.propose("a", "x", "y")
    assert group.applied["a"] == []
    group.cut = set()
    group.beat("a")
    group.beat("a")
    assert set(map(tuple, group.applied.values())) == {("x", "y")}


FOLLOWER = [1, 1, 2, 2, 2]


@pytest.mark.parametrize(
    "previous, previous_term, accepted",
    [(0, 0, True), (2, 1, True), (5, 2, True), (6, 2, False), (9, 2, False), (2, 2, False), (5, 1, False)],
)
def test_figure_2_append_2_the_entry_before_must_match(previous: int, previous_term: int, accepted: bool) -> None:
    """Reply false if the log holds no entry at prevLogIndex whose term is prevLogTerm."""
    one = member(stored(FOLLOWER))
    (answer,) = say(one, Append("b", "a", 3, previous, previous_term, (), 0))
    assert answer.rejected is not accepted
    assert terms_of(one) == FOLLOWER


@pytest.mark.parametrize(
    "previous, previous_term, new, result",
    [
        (5, 2, [3], [1, 1, 2, 2, 2, 3]),
        (3, 2, [3], [1, 1, 2, 3]),
        (2, 1, [3, 3], [1, 1, 3, 3]),
        (0, 0, [1, 3], [1, 3]),
        (2, 1, [2], FOLLOWER),
        (2, 1, [2, 2, 2, 3], [1, 1, 2, 2, 2, 3]),
        (1, 1, [1, 2, 3], [1, 1, 2, 3]),
        (3, 2, [], FOLLOWER),
    ],
)
def test_figure_2_append_3_and_4_conflicts_go_and_only_they(previous, previous_term, new, result) -> None:
    """An entry that conflicts goes with all that follow it; what is there already stays; the rest is appended."""
    one = member(stored(FOLLOWER))
    entries = tuple(Entry(term, previous + at, f"{previous + at}@{term}") for at, term in enumerate(new, start=1))
    (answer,) = say(one, Append("b", "a", 3, previous, previous_term, entries, 0))
    assert (answer.rejected, answer.index) == (False, previous + len(new))
    assert terms_of(one) == result
    assert all(entry.index == at for at, entry in enumerate(one.log.entries, start=1))


def test_figure_2_append_4_an_old_append_does_not_shorten_the_log() -> None:
    one = member(stored([1]))
    long = Append("b", "a", 1, 1, 1, (Entry(1, 2), Entry(1, 3)), 0)
    short = Append("b", "a", 1, 1, 1, (Entry(1, 2),), 0)
    say(one, long, short)
    assert terms_of(one) == [1, 1, 1]


@pytest.mark.parametrize("leader_commit, expected", [(0, 0), (3, 3), (4, 4), (9, 4)])
def test_figure_2_append_5_the_commit_index(leader_commit: int, expected: int) -> None:
    """min(leaderCommit, index of last new entry): what follows in our log may not be the leader's."""
    one = member(stored(FOLLOWER))
    say(one, Append("b", "a", 3, 3, 2, (Entry(2, 4, "4@2"),), leader_commit))
    assert one.commit_index == expected


def test_figure_2_the_commit_index_never_falls() -> None:
    one = member(stored(FOLLOWER))
    say(one, Append("b", "a", 3, 5, 2, (), 4), Append("b", "a", 3, 5, 2, (), 2), Heartbeat("b", "a", 3, commit_index=1))
    assert one.commit_index == 4


def test_figure_2_followers_acknowledge_what_is_on_their_disk() -> None:
    """Persistent state is updated on stable storage before responding."""
    one = member(stored([1]))
    one.step(Append("b", "a", 2, 1, 1, (Entry(2, 2),), 0))
    ready = one.ready()
    assert ready.hard_state == HardState(2, None)
    assert ready.entries == (Entry(2, 2),)
    assert ready.messages == ()
    assert ready.messages_after_persist == (AppendReply("a", "b", 2, 2),)
    one.step(Append("b", "a", 2, 1, 1, (Entry(2, 2),), 0))
    assert one.ready() is None, "the second acknowledgement waits for the first one's write"


def test_figure_2_a_vote_is_on_the_disk_before_it_is_given() -> None:
    one = member(stored(term=1))
    one.step(VOTE)
    ready = one.ready()
    assert (ready.messages, ready.hard_state) == ((), HardState(2, "b"))
    assert ready.messages_after_persist == (VoteReply("a", "b", 2, granted=True),)


FIGURE_7 = {
    "a": [1, 1, 1, 4, 4, 5, 5, 6, 6],
    "b": [1, 1, 1, 4],
    "c": [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    "d": [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    "e": [1, 1, 1, 4, 4, 4, 4],
    "f": [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
}
FIGURE_7_LEADER = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]


@pytest.mark.parametrize("case", FIGURE_7)
def test_5_3_figure_7_the_leader_makes_every_log_its_own(case: str) -> None:
    """And never changes its own (Leader Append-Only)."""
    names = ("leader", "follower", "third")
    disks = {"leader": stored(FIGURE_7_LEADER, 7), "follower": stored(FIGURE_7[case], 7), "third": stored([1], 7)}
    group = Group(names, disks)
    group.elect("leader")
    group.beat("leader")
    assert terms_of(group["leader"]) == [*FIGURE_7_LEADER, 8]
    assert group["follower"].log.entries == group["leader"].log.entries
    assert group.disks["follower"].entries == group["leader"].log.entries


def test_5_3_one_exchange_skips_a_whole_term() -> None:
    """The refusal tells the term that conflicts, so the search does not go entry by entry."""
    disks = {
        "leader": stored([1] * 5 + [5] * 40, 7),
        "follower": stored([1] * 5 + [3] * 40, 7),
        "third": stored([1], 7),
    }
    group = Group(("leader", "follower", "third"), disks)
    refusals = []
    group["leader"].tick(group["leader"].due_tick)
    group.deliver(
        lambda m: not refusals.append(m) if getattr(m, "rejected", False) and m.sender == "follower" else True
    )
    assert terms_of(group["follower"]) == [1] * 5 + [5] * 40 + [8]
    assert len(refusals) <= 2


def test_figure_2_leaders_a_new_leader_begins_behind_its_last_entry() -> None:
    one = member(stored([1, 2, 2]))
    time_out(one)
    sent = say(one, VoteReply("b", "a", one.term, granted=True))
    assert [(m.previous_index, m.previous_term) for m in sent] == [(3, 2), (3, 2)]
    assert [replica.match for replica in one.replicas.values()] == [0, 0]


def test_figure_2_leaders_a_refused_append_is_tried_from_earlier() -> None:
    one = member(stored([1, 2, 2]))
    time_out(one)
    say(one, VoteReply("b", "a", 3, granted=True))
    (retry,) = say(one, AppendReply("b", "a", 3, 3, rejected=True, hint_index=1, hint_term=1))
    assert (retry.receiver, retry.previous_index, [entry.index for entry in retry.entries]) == ("b", 1, [2, 3, 4])


def test_5_3_a_lost_append_is_sent_again_until_it_is_stored() -> None:
    group = Group()
    group.elect("a")
    for _ in range(5):
        group["a"].propose("x")
        group.deliver(lambda message: message.receiver != "c" or isinstance(message, Heartbeat))
        wait(group["a"])
        group.deliver(lambda message: message.receiver != "c" or isinstance(message, Heartbeat))
    assert len(group.applied["a"]) == 5
    group.beat("a")
    group.beat("a")
    assert group.applied["c"] == group.applied["a"]


def test_5_3_a_slow_follower_does_not_hold_up_the_rest() -> None:
    group = Group(FIVE)
    group.elect("a")
    group.cut = {"d", "e"}
    group.propose("a", "x")
    assert group.applied["a"] == ["x"]


def test_5_3_a_heartbeat_commits_nothing_that_may_differ() -> None:
    """The leader does not know what a new follower holds: its longer log may be another leader's."""
    disks = {"a": stored([1, 2], 3), "b": stored([1, 2], 3), "c": stored([1, 1, 1, 1], 3)}
    group = Group(disks=disks)
    group["a"].tick(group["a"].due_tick)
    group.deliver(lambda message: not (isinstance(message, Append) and message.receiver == "c"))
    assert group["a"].commit_index == 3
    wait(group["a"])
    group.deliver(lambda message: not (isinstance(message, Append) and message.receiver == "c"))
    assert group["c"].commit_index == 0
    group.beat("a")
    group.beat("a")
    assert group["c"].log.entries == group["a"].log.entries


def test_5_5_requests_are_idempotent() -> None:
    one = member(stored([1]))
    append = Append("b", "a", 2, 1, 1, (Entry(2, 2),), 2)
    answers = say(one, append, append, append)
    assert answers == [AppendReply("a", "b", 2, 2)] * 3 or answers[1:] == [AppendReply("a", "b", 2, 2)] * 2
    assert terms_of(one) == [1, 2]


# --- figure 16 -------------------------------------------------------------------------------------------------------


def test_figure_16_without_randomness_no_leader_for_ten_seconds() -> None:
    assert np.all(downtimes_ms((150, 150), trials=20, seed=1) >= 10_000)


@pytest.mark.parametrize("timeout_ms, statistic, paper_ms", [((150, 155), np.median, 287), ((12, 24), np.mean, 35)])
def test_figure_16_the_typical_time_to_replace_a_leader(timeout_ms, statistic, paper_ms) -> None:
    """1000 crashes each; how a broadcast's 15 ms are split is said in `raft_election_times`."""
    assert statistic(downtimes_ms(timeout_ms, trials=1000, seed=1)) == pytest.approx(paper_ms, rel=0.30)


@pytest.mark.slow
@pytest.mark.parametrize("timeout_ms, paper_ms", [((150, 200), 513), ((12, 24), 152)])
def test_figure_16_the_longest_of_a_thousand(timeout_ms, paper_ms) -> None:
    """The paper's is one draw of a maximum; ours is the median of seven."""
    longest_ms = [downtimes_ms(timeout_ms, trials=1000, seed=seed).max() for seed in range(7)]
    assert np.median(longest_ms) == pytest.approx(paper_ms, rel=0.30)


def test_figure_16_the_least_downtime_is_half_the_shortest_timeout() -> None:
    least_ms = downtimes_ms((150, 200), trials=1000, seed=1).min()
    assert 75 < least_ms < 75 + 25
