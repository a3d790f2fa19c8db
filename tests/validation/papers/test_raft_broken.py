"""Raft mutants, and the claims of the paper and the thesis that catch them."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from sim.systems.protocols.raft import Message, RaftConfig
from sim.systems.protocols.raft.messages import VoteRequest
from tests.validation.papers import raft_group
from tests.validation.papers import test_raft_ongaro14 as rules
from tests.validation.papers import test_raft_ongaro14_leaders as leaders
from tests.validation.papers import test_raft_ongaro14_safety as safety
from tests.validation.papers import test_raft_ongaro14_thesis as thesis
from tests.validation.reference.raft import Append, Raft, ReadReply, ReadRequest, Stored


class VotesTwice(Raft):
    def vote_is_free_for(self, request: VoteRequest) -> bool:
        return True


class IgnoresLogsInVotes(Raft):
    def candidate_is_current(self, request: VoteRequest) -> bool:
        return True


class CommitsAlone(Raft):
    def quorum_index(self) -> int:
        return self.own_index


class CommitsOldTermsByCounting(Raft):
    def may_commit(self, index: int) -> bool:
        return True


class ForgetsItsVote(Raft):
    def __init__(self, config: RaftConfig, storage: Stored, random: Callable[[int], int]) -> None:
        super().__init__(config, storage, random)
        self.vote = None


class AnswersBeforeTheDisk(Raft):
    def send(self, message: Message) -> None:
        self.outbox.put(message, at_once=True)


class AnswersReadsAlone(Raft):
    def received_read_request(self, read: ReadRequest) -> bool:
        self.read_states.append(ReadReply(self.id, read.sender, self.term, self.commit_index, read.context))
        return True


class SkipsTheConsistencyCheck(Raft):
    def received_append(self, append: Append) -> None:
        here = self.log.term_at(append.previous_index)
        super().received_append(append if here is None else replace(append, previous_term=here))


class ShieldsNobody(Raft):
    def ignores_vote_request(self, request: VoteRequest) -> bool:
        return False


BROKEN: list[tuple[type[Raft], Callable[[], None]]] = [
    (VotesTwice, rules.test_5_2_one_vote_a_term_first_come_first_served),
    (VotesTwice, rules.test_5_2_a_candidate_has_given_its_vote_to_itself),
    (IgnoresLogsInVotes, safety.test_5_4_1_a_log_without_a_committed_entry_cannot_win),
    (CommitsAlone, rules.test_5_3_an_acknowledgement_counts_once),
    (CommitsOldTermsByCounting, safety.test_5_4_2_figure_8_entries_of_older_terms_are_not_committed_by_counting),
    (ForgetsItsVote, rules.test_figure_2_the_vote_survives_a_restart),
    (AnswersBeforeTheDisk, rules.test_figure_2_a_vote_is_on_the_disk_before_it_is_given),
    (AnswersBeforeTheDisk, rules.test_figure_2_followers_acknowledge_what_is_on_their_disk),
    (AnswersReadsAlone, safety.test_8_a_deposed_leader_answers_no_read),
    (SkipsTheConsistencyCheck, lambda: rules.test_figure_2_append_2_the_entry_before_must_match(5, 1, False)),
    (ShieldsNobody, thesis.test_4_2_3_no_vote_within_the_least_election_timeout_of_hearing_a_leader),
    (ShieldsNobody, leaders.test_9_6_no_pre_vote_while_a_leader_is_heard),
]


@pytest.mark.parametrize("broken, claim", BROKEN)
def test_raft_mutants_are_caught(broken, claim, monkeypatch) -> None:
    claim()
    monkeypatch.setattr(raft_group, "machine", broken)
    with pytest.raises(AssertionError):
        claim()
