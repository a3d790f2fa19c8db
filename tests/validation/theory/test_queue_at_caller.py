"""Standard queueing results where the queue is at the caller: bulkheads, and HAProxy's `maxconn`."""

import pytest

from tests.validation.theory import closed_forms as law
from tests.validation.theory.estimate import Comparison, Replications
from tests.validation.theory.simulate import EFFORTS, Effort, hold, model_of


@pytest.mark.parametrize("effort", EFFORTS)
def test_callers_that_limit_themselves(effort: Effort) -> None:
    """Erlang's loss formula, M/M/c/K, and M/M/c: one queue for four servers, though the balancer picks at random."""

    def claims(runs: Replications, table: Comparison) -> None:
        for name, c, load in (("five", 5, 4.0), ("ten_at_10", 10, 10.0)):
            table.hold(f"{name} shed", runs.share(name, "shed"), law.erlang_b(c, load))
        for name, c, k, rate in (("one_of_10", 1, 10, 1.2), ("four_of_10", 4, 10, 3.2), ("two_of_4", 2, 4, 2.0)):
            loss, throughput, _, time_s = law.mmck(c, k, rate)
            table.hold(f"{name} shed", runs.share(name, "shed"), loss)
            table.hold(f"{name} X", runs.throughput(name), throughput)
            table.hold(f"{name} T", runs.mean(name), time_s)
        table.hold("behind_proxy T", runs.mean("behind_proxy"), 1.0 + law.mmc_wait(4, 0.8))

    hold(model_of("queue_at_caller"), effort, claims).close()
