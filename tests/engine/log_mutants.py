"""Mutants of the kernel's replicated log, each with the test that must catch it.

`NUMBA_DISABLE_JIT=1 python -m tests.engine.log_mutants` applies each to the interpreted kernel and prints which test
failed; exit status 1 if one survives.
"""

import sys
from collections.abc import Callable

from tests.engine import test_log as stories
from tests.engine import test_wal as databases
from tests.engine.control import test_commands as commands
from tests.engine.mutation import plant_all
from tests.engine.test_log_against_raft import CRASHES, by_kernel, by_raft, drawn
from tests.validation.reference.kernel_mutants import Mutant


def against_raft() -> None:
    history = drawn(3, 3, CRASHES["the leader, and followers in turn"], rate=20.0)
    expected, acts, _ = by_raft(history)
    found, _ = by_kernel(history, acts)
    assert found.keys() == expected.keys()
    assert max(abs(found[request] - expected[request]) for request in expected) < 1e-9


def lost_writes() -> None:
    databases.test_writes_that_the_new_primary_lacks_are_lost("local", 0, 2)


LOG, REPLICAS, WAL = "sim.kernel.replication.log", "sim.kernel.replication.replicas", "sim.systems.stores.postgres.wal"
APPEND_ENTRIES, PROPOSALS = "sim.kernel.replication.append_entries", "sim.kernel.replication.proposals"
WAL_COMMITS = "sim.systems.stores.postgres.wal_commits"
ONE_ENTRY = """S.replica[r].writing.index = S.replica[r].stable.index + 1
    return"""
MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "followers acknowledge before their flush": (
        Mutant(LOG, "run_member_loop", "if replica.leading:", "if True:"),
        stories.test_a_write_takes_the_faster_of_two_followers,
    ),
    "a leader does not count itself": (
        Mutant(LOG, "end_flush", "copy_position(S.peer[messages.peer_row(S, r, r)].match, replica.stable)", "pass"),
        stories.test_commit_latency_is_that_of_the_median_member,
    ),
    "half of the members are a quorum": (
        Mutant(APPEND_ENTRIES, "has_quorum", "2 * having > group.count", "2 * having + 1 >= group.count"),
        stories.test_one_of_three_may_be_dead_and_not_two,
    ),
    "a new leader takes what it knows to be committed for all that is": (
        Mutant(REPLICAS, "start_read_index", "if replica.commit.index < replica.first_index:", "if False:"),
        stories.test_a_new_leader_commits_only_with_an_entry_of_its_own_term,
    ),
    "entries of an old leader are taken": (
        Mutant(LOG, "receive_peer_message", "if message.term == replica.term:", "if True:"),
        stories.test_unreplicated_entries_of_an_old_leader_are_discarded,
    ),
    "each write has a flush of its own": (
        Mutant(REPLICAS, "begin_flush", "return", ONE_ENTRY),
        stories.test_writes_that_arrive_during_a_flush_are_flushed_together,
    ),
    "a leader flushes first, and sends then": (
        Mutant(LOG, "run_member_loop", "if replica.leading:", "if False:"),
        stories.test_a_write_takes_the_faster_of_two_followers,
    ),
    "what was not flushed survives": (
        Mutant(
            REPLICAS,
            "reset_after_crash",
            "copy_position(replica.last, replica.stable)",
            "copy_position(replica.stable, replica.last)",
        ),
        stories.test_unflushed_entries_are_lost_in_a_crash,
    ),
    "reads trust a leader that nobody confirms": (
        Mutant(REPLICAS, "confirm_read_indexes", "if 2 * answered <= group.count:", "if False:"),
        stories.test_reads_ask_a_quorum_and_touch_no_disk,
    ),
    "followers read without asking": (
        Mutant(LOG, "start_read_batch", "replica.reading = codes.ASKED", "replica.reading = codes.CONFIRMED"),
        stories.test_reads_ask_a_quorum_and_touch_no_disk,
    ),
    "a leader forgets what it sent to one that died": (
        Mutant(APPEND_ENTRIES, "handle_append_response", "copy_position(peer.next, peer.match)", "pass"),
        stories.test_unflushed_entries_are_lost_in_a_crash,
    ),
    "a read under way survives a change of leader": (
        Mutant(REPLICAS, "set_leader", "if replica.reading == codes.ASKED:", "if False:"),
        stories.test_reads_in_a_round_fail_when_another_leads,
    ),
    "a member that is behind is left behind": (
        Mutant(LOG, "receive_from_follower", "proposals.request_append(S, r, row)", "pass"),
        stories.test_a_member_that_is_back_catches_up,
    ),
    "entries are taken whatever stands before them": (
        Mutant(
            APPEND_ENTRIES,
            "handle_append",
            "if not contains_entry(S, replica.last, message.previous.epoch",
            "if False and (S.now",
        ),
        stories.test_unflushed_entries_are_lost_in_a_crash,
    ),
    "followers hear of a command with the next one": (
        Mutant(LOG, "add_log_entries_to_message", "or peer.told_commit <", "or -1 >"),
        commands.test_a_command_is_applied_by_all_in_one_order,
    ),
    "what nobody waits for any more is proposed": (
        Mutant(REPLICAS, "drop_expired_writes", "replica.outgoing_head != NONE and", "replica.outgoing_head == -2 and"),
        commands.test_a_command_that_cannot_commit_times_out,
    ),
    "a leader that hands over takes writes": (
        Mutant(PROPOSALS, "propose_write", "if replica.handing:", "if False:"),
        commands.test_a_leader_that_hands_over_takes_no_writes,
    ),
    "a disk may hang for ever": (
        Mutant(LOG, "schedule_stall_check", "replica.flushing == codes.RUNS_FLUSH", "replica.flushing == 99"),
        commands.test_a_stalled_flush_hangs_its_member,
    ),
    "a member keeps newer terms to itself": (
        Mutant(LOG, "receive_peer_message", "if message.term > replica.term:", "if False:"),
        commands.test_a_member_learns_the_terms_that_its_log_has_seen,
    ),
    "a commit does not wait for its flush": (
        Mutant(WAL_COMMITS, "acknowledge_commits", "index > replica.stable.index or ", ""),
        databases.test_writes_that_arrive_during_a_flush_are_flushed_together,
    ),
    "a standby confirms what it has not flushed": (
        Mutant(WAL, "send_ack", "reached = replica.stable", "reached = replica.last"),
        databases.test_writes_that_arrive_during_a_flush_are_flushed_together,
    ),
    "one standby is enough": (
        Mutant(WAL_COMMITS, "is_confirmed", "having >= replica.needed", "having >= min(replica.needed, 1)"),
        databases.test_a_commit_waits_for_any_k_standbys,
    ),
    "what a failover loses is not counted": (Mutant(WAL, "promote", "group.lost += ", "_ = "), lost_writes),
    "an old primary's writes count as kept": (
        Mutant(
            WAL_COMMITS, "acknowledge_commit", "if contains_entry(S, S.replica[group.primary].last, ", "if True or (S, "
        ),
        databases.test_a_stale_primary_loses_all_writes_that_it_accepts,
    ),
    "paused members answer": (
        Mutant(
            "sim.kernel.resources.pauses",
            "targets_paused_process",
            "if kind >= PEER_MESSAGE:",
            "if kind >= PEER_MESSAGE:\n        return False\n    if kind == 99:",
        ),
        stories.test_a_paused_follower_responds_on_resume,
    ),
}


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
