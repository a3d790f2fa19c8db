"""Mutants of the servers' load reports, each with the test that must catch it.

`NUMBA_DISABLE_JIT=1 python -m tests.engine.report_mutants` applies each to the interpreted kernel and prints which test
failed; exit status 1 if one survives.
"""

import sys
from collections.abc import Callable

from tests.engine.mutation import plant_all
from tests.model.balancing import test_reports as stories
from tests.validation.reference.kernel_mutants import Mutant

REPORTS = "sim.kernel.transport.load_reports"
answer = stories.test_a_response_reports_the_server_load_at_the_time_it_was_sent


def silence(fault: str, answers: int, reports: int) -> Callable[[], None]:
    """The story of one fault."""

    def test_silence() -> None:
        stories.test_a_dead_or_partitioned_server_sends_no_reports(fault, answers, reports)

    return test_silence


MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "the service time includes the wait": (
        Mutant(REPORTS, "record_completion", "report.begun", "S.task[row].arrived"),
        answer,
    ),
    "busy servers say that they are idle": (
        Mutant(REPORTS, "handle_departure", "in_system == 0", "in_system >= 0"),
        answer,
    ),
    "answers to probes take no time": (
        Mutant(
            REPORTS,
            "send_load_message",
            "derive(task.fresh, NETWORK_BACK), 0)",
            "derive(task.fresh, NETWORK_BACK), 0) * 0.0",
        ),
        answer,
    ),
    "failures are not reported": (
        Mutant(REPORTS, "start_load_report_window", "stats.failed / elapsed", "0.0"),
        stories.test_a_server_measures_itself_by_the_second,
    ),
    "a dead process answers probes": (
        Mutant(REPORTS, "receive_probe", "not is_instance_up(S, task.instance)", "False"),
        silence("crash: api-1", 0, 0),
    ),
    "a paused process answers probes at once": (
        Mutant(REPORTS, "receive_probe", "pauses.is_paused(S, task.instance)", "False"),
        silence("pause: api-1", 2, 2),
    ),
    "lost probes arrive": (
        Mutant(REPORTS, "send_load_message", "if time < 0.0:", "if False:"),
        silence("loss: 100%, from: {zone: a}, to: {zone: b}", 2, 0),
    ),
}


if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
