"""The tests of limits catch mutants of their rules."""

from collections.abc import Callable

import pytest

from sim.kernel.state.codes import CANCELLED, OK
from tests.engine.mutation import what_tells
from tests.model.limits import test_buckets as buckets
from tests.model.limits import test_envoy as envoy
from tests.model.limits import test_fixed_window as fixed_window
from tests.model.limits import test_netflix as netflix
from tests.validation.reference.kernel_mutants import Mutant

BUCKET, ADAPTIVE, ADMISSION = (
    "sim.model.limits.leaky_bucket",
    "sim.model.limits.envoy_adaptive",
    "sim.model.limits.envoy_admission",
)


def rests() -> None:
    netflix.test_gradient2_settles_at_4_over_one_minus_the_gradient(0.9, 40.0)


def looks_back() -> None:
    with pytest.MonkeyPatch.context() as patch:
        envoy.test_admission_looks_back_for_30_s(patch)


def refuses_half() -> None:
    with pytest.MonkeyPatch.context() as patch:
        envoy.test_admission(50, 50, {}, 0.469, patch)


MUTANTS: dict[str, tuple[Mutant, Callable[[], None]]] = {
    "an empty bucket takes one more": (
        Mutant("sim.model.limits.token_bucket", "TokenBucket.on_arrival", "client.used + 1.0 >", "client.used >"),
        buckets.test_a_token_bucket_is_full_at_first_and_fills_steadily,
    ),
    "Retry-After is rounded down": (
        Mutant("sim.model.limits.fixed_window", "FixedWindow.retry_after", "np.ceil", "np.floor"),
        fixed_window.test_the_quota_is_renewed_when_a_window_starts,
    ),
    "refused requests count": (
        Mutant(
            BUCKET,
            "LeakyBucket.on_arrival",
            "if excess >",
            "client.excess = excess\n    if excess >",
        ),
        buckets.test_a_leaky_bucket_lets_requests_through_at_an_even_rate,
    ),
    "keys of one set share a bucket": (
        Mutant("sim.model.limits.limit_req", "LimitReq.on_arrival", " and client.owner[slot] == owner", ""),
        buckets.test_each_key_or_client_has_a_bucket_of_its_own,
    ),
    "the bucket has a clock of its own": (
        Mutant(BUCKET, "LeakyBucket.on_arrival", "int(now * 1000.0 + 1e-6)", "now * 1000.0"),
        buckets.test_without_a_burst_at_most_one_request_a_millisecond_passes,
    ),
    "a limit grows although nobody needs it": (
        Mutant("sim.model.limits.aimd", "AIMD.on_done", "2 * client.in_flight >= client.limit", "True"),
        lambda: netflix.test_aimd(20, 0.1, 9, OK, 20),
    ),
    "drops do not count": (
        Mutant("sim.model.limits.samples", "add_latency_sample", "outcome == CANCELLED", "0"),
        lambda: netflix.test_aimd(30, 0.1, 1, CANCELLED, 27),
    ),
    "windows are too short": (
        Mutant("sim.model.limits.samples", "add_latency_sample", "now + client.window", "now + 0.5 * client.window"),
        netflix.test_a_window_gives_one_value_a_second_of_ten_samples_or_more,
    ),
    "a queue of 6 is too long": (
        Mutant("sim.model.limits.vegas", "Vegas.on_done", "queue > 6 * step", "queue >= 6 * step"),
        lambda: netflix.test_vegas_keeps_the_queue_between_bounds(20, 0.71, 0),
    ),
    "the shortest time is kept for ever": (
        Mutant("sim.model.limits.vegas", "Vegas.on_done", "if forgets or ", "if "),
        netflix.test_vegas_forgets_the_shortest_time_now_and_then,
    ),
    "nothing may queue": (
        Mutant("sim.model.limits.gradient2", "Gradient2.on_done", " + client.queue", ""),
        rests,
    ),
    "the limit has no headroom": (
        Mutant(ADAPTIVE, "run_due_timers", " + math.sqrt(limit)", ""),
        envoy.test_the_limit_grows_by_a_quarter_and_its_root_while_times_stay,
    ),
    "requests from before the measurement count": (
        Mutant(ADAPTIVE, "EnvoyAdaptive.on_done", "now - sojourn_s < client.epoch", "False"),
        envoy.test_the_minimum_rtt_is_remeasured_at_a_limit_of_3,
    ),
    "it stays at the smallest limit": (
        Mutant(ADAPTIVE, "run_due_timers", "client.at_min >= 5", "False"),
        envoy.test_after_five_intervals_at_the_smallest_limit_it_measures_anew,
    ),
    "failures are never forgotten": (
        Mutant(ADMISSION, "advance_window", "client.first < client.end and", "False and"),
        looks_back,
    ),
    "it wants all to go well": (
        Mutant(ADMISSION, "EnvoyAdmission.on_arrival", "/ client.success", ""),
        refuses_half,
    ),
}


@pytest.mark.parametrize("name", MUTANTS)
def test_a_mutant_is_caught(name: str) -> None:
    mutant, story = MUTANTS[name]
    story()
    assert what_tells(mutant, story)
