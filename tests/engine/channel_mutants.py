"""Mutants of the channels between workers, each with the test that must catch it.

`NUMBA_DISABLE_JIT=1 python -m tests.engine.channel_mutants` applies each to the interpreted kernel and prints which
test failed; exit status 1 if one survives.
"""

import sys
from collections.abc import Callable

from tests.engine import test_channels as stories
from tests.engine.mutation import plant_all
from tests.validation.reference.kernel_mutants import Mutant

PIPES = "sim.kernel.messaging.go_channels"
MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "a buffer has room for one more": (
        Mutant(PIPES, "can_send", "< S.go_channel[p].buffer", "<= S.go_channel[p].buffer"),
        stories.test_an_unbuffered_send_waits_for_a_free_worker,
    ),
    "the last in the channel is taken first": (
        Mutant(PIPES, "start_next_work_item", "row, moved = channel.head,", "row, moved = channel.tail,"),
        stories.test_senders_that_wait_are_first_come_first_served,
    ),
    "a sender waits until its work is taken, though there is room": (
        Mutant(
            PIPES, "start_next_work_item", "row, moved = channel.head, channel.parked", "row = moved = channel.head"
        ),
        stories.test_a_buffer_lets_senders_go_on,
    ),
    "what was offered and not taken is done all the same": (
        Mutant(PIPES, "withdraw_blocked_send", "if row != taken:", "if row != taken and not work.holds_worker:"),
        stories.test_an_item_that_times_out_unsent_is_never_processed,
    ),
    "workers do not wait for room": (
        Mutant(PIPES, "can_send", "return workers", "return True or workers"),
        stories.test_a_worker_that_cannot_forward_an_item_is_blocked,
    ),
    "a reply comes before what was sent on is done": (
        Mutant(PIPES, "resume_sender", "S.task[S.task[row].carries].join_open += 1", "pass"),
        lambda: stories.test_a_reply_waits_for_all_forwarded_items("0%", "ok"),
    ),
    "failed work is a good reply": (
        Mutant(PIPES, "finish_work_item", "waiting.join_needed += 1 - succeeded", "pass"),
        lambda: stories.test_a_reply_waits_for_all_forwarded_items("100%", "error"),
    ),
    "workers that died are never free again": (
        Mutant(PIPES, "clear_channels", "workers.busy_workers = 0", "pass"),
        stories.test_a_crash_empties_channels_and_frees_workers,
    ),
    "a cancelled sender sends": (
        Mutant(
            "sim.kernel.rpc.servers",
            "cancel_current_step",
            "call_compiled_unit(S, S.go_channels, codes.WITHDRAW, row, 0)",
            "pass",
        ),
        stories.test_a_sender_that_is_cancelled_sends_nothing,
    ),
    "select takes the first that is ready": (
        Mutant(PIPES, "run_send_step", "task.visit), 0) * ready)", "task.visit), 0) * 0.0)"),
        lambda: stories.test_select_takes_either_of_two_ready_channels_equally_often(["a", "b"]),
    ),
    "workers take from their first channel first": (
        Mutant(PIPES, "receive_next_work", "uniform(key, 0) * ready", "uniform(key, 0) * 0.0"),
        stories.test_workers_take_from_either_of_two_channels_equally_often,
    ),
}


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
