"""Mutants of request preemption, which a worked example must catch.

`NUMBA_DISABLE_JIT=1 python -m tests.model.limits.interrupt_mutants` applies each to the interpreted kernel.
"""

import sys

from tests.model.limits.test_orders import test_important_requests_interrupt_others
from tests.validation.reference.kernel_mutants import Mutant, planted

MUTANTS = {
    "important requests are interrupted too": (
        "preempt_lower_ranked_request",
        "request_rank(S, row) >= -S.task[first].finish",
        "False",
    ),
    "the others go first": ("preempt_lower_ranked_request", "-np.float64(left).view(np.int64)", "S.sequence"),
    "work that is done is done again": ("preempt_lower_ranked_request", " - S.instance[host].clock", ""),
    "the most important one is interrupted": ("lowest_ranked_running", "rank < lowest", "rank > lowest"),
}


def is_noticed(function: str, right: str, wrong: str) -> bool:
    with planted(Mutant("sim.kernel.rpc.admission", function, right, wrong)):
        try:
            test_important_requests_interrupt_others()
        except AssertionError, IndexError:
            return True
    return False


def main() -> int:
    test_important_requests_interrupt_others()
    unnoticed = [name for name, mutant in MUTANTS.items() if not is_noticed(*mutant)]
    print(*unnoticed, sep="\n")
    return 1 if unnoticed else 0


if __name__ == "__main__":
    sys.exit(main())
