"""Count the answers that lack the reply of an optional step."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex

OPTIONAL_REPLY = 2
"""The field `optional` of a step whose failure makes the answer incomplete. With 1, the failure is just ignored."""
ANSWERS, INCOMPLETE, COLUMNS = range(3)


@kernel(void, STATE, i8)
def count_answer(S, row):
    """Count the successful response of a task, which its caller has just accepted, unless it works for a job."""
    task = S.task[row]
    if S.has_payloads:
        flow = annex(S).task_payload[row].flow
        is_for_request = flow != NONE and S.edge[flow].other_bins != NONE  # only the edges of requests have that row
        if not is_for_request:
            return
    first = annex(S).edge_answers[task.edge]
    if first != NONE and task.source != NONE:
        offset = first + COLUMNS * task.source
        annex(S).answer_counts[offset + ANSWERS] += 1
        annex(S).answer_counts[offset + INCOMPLETE] += task.lacks_reply
