"""Count the answers that lack the reply of an optional step."""

from __future__ import annotations

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex

OPTIONAL_REPLY = 2
"""The field `optional` of a step whose failure makes the answer incomplete. With 1, the failure is just ignored."""
ANSWERS, INCOMPLETE, COLUMNS = range(3)


@kernel(void, STATE, i8)
def count_answer(S, row):
    """Count the successful response of a task, which its caller has just accepted."""
    task = S.task[row]
    first = annex(S).edge_answers[task.edge]
    if first != NONE and task.source != NONE:
        offset = first + COLUMNS * task.source
        annex(S).answer_counts[offset + ANSWERS] += 1
        annex(S).answer_counts[offset + INCOMPLETE] += task.lacks_reply
