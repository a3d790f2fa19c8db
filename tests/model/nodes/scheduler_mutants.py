"""Mutants of CPU quotas, weights and time slices, each with the test that must catch it. Run with
NUMBA_DISABLE_JIT=1."""

import sys

from tests.engine.mutation import plant_all
from tests.model.nodes import test_scheduler as stories
from tests.validation.reference.kernel_mutants import Mutant

PROCESSORS = "sim.kernel.resources.processors"
MUTANTS = {
    "the quota counts time, not cores": (
        Mutant(
            PROCESSORS,
            "apply_cpu_quota",
            "max(scheduler.quota - scheduler.used, 0.0) / share",
            "scheduler.quota - scheduler.used",
        ),
        stories.test_concurrent_bursts_use_the_quota_up_sooner,
    ),
    "a period begins with the first request": (
        Mutant(
            PROCESSORS,
            "apply_cpu_quota",
            "np.floor((S.now - scheduler.period_end) / scheduler.period)",
            "(S.now - scheduler.period_end) / scheduler.period",
        ),
        stories.test_quota_that_was_not_used_is_lost,
    ),
    "earlier bursts are not counted": (
        Mutant(PROCESSORS, "apply_cpu_quota", "scheduler.used += ", "scheduler.used = 0 * "),
        stories.test_each_request_ends_as_by_the_rule_step_by_step,
    ),
    "requests weigh nothing": (
        Mutant(PROCESSORS, "redistribute_cores", "level * S.instance[row].weight", "0.5"),
        stories.test_requests_divide_a_full_node,
    ),
    "nobody waits for a turn": (
        Mutant(PROCESSORS, "start_burst", "instance.running >= instance.burst_slots", "False"),
        stories.test_more_bursts_than_cores_share_the_cores,
    ),
}

if __name__ == "__main__":
    sys.exit(plant_all(MUTANTS))
