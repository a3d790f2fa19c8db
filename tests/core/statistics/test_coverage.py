"""Do intervals hold the truth as often as they say, and verdicts err as seldom? By simulation of M/M/1 at 0.7.

The slow versions are the claims of docs/reference/statistics.md: 400 seeds, ten replications each. The fast ones see a
method that is broken, not one that is a little off.
"""

from dataclasses import dataclass

import pytest

from sim.core.statistics import Estimate
from sim.experiment.verdicts.comparison import Comparison, compare
from sim.experiment.verdicts.differences import Difference
from tests.core.statistics import mm1


@dataclass(frozen=True)
class Effort:
    """How many experiments of ten replications, and how long each one."""

    seeds: int
    duration_s: float
    least: float
    most: float
    """Between which shares the intervals cover."""
    false_alarms: float


FAST = Effort(16, 3000.0, 0.75, 1.0, 0.2)
SLOW = Effort(400, 20_000.0, 0.92, 0.98, 0.07)
EFFORTS = [pytest.param(FAST, id="fast"), pytest.param(SLOW, id="slow", marks=pytest.mark.verification)]


@pytest.mark.slow
@pytest.mark.parametrize("effort", EFFORTS)
def test_intervals_cover_the_truth(effort: Effort) -> None:
    truth = {"latency_mean_s": mm1.MEAN_S, "throughput_per_s": mm1.RATE_PER_S}
    truth |= {f"latency_{label}_s": mm1.quantile_s(q) for label, q in (("p50", 0.5), ("p95", 0.95), ("p99", 0.99))}
    covered = dict.fromkeys(truth, 0)
    for seed in range(1, effort.seeds + 1):
        estimates = _alone(seed, effort.duration_s)
        for metric, value in truth.items():
            covered[metric] += estimates[metric].low <= value <= estimates[metric].high
    shares = {metric: count / effort.seeds for metric, count in covered.items()}
    print(shares)
    for metric in ("latency_mean_s", "latency_p99_s"):
        assert effort.least <= shares[metric] <= effort.most, f"{metric}: {shares[metric]:.1%}"
    assert min(shares.values()) >= effort.least


@pytest.mark.slow
@pytest.mark.parametrize("effort", EFFORTS)
def test_identical_variants_hardly_ever_differ(effort: Effort) -> None:
    """Of the same model with independent draws: one of the primary verdicts is `differs` in at most 7 % (5 % are
    meant). On common random numbers the difference would be 0, and test nothing."""
    alarms = sum(
        any(d.verdict == "differs" for d in _against(seed, seed % effort.seeds + 1, effort).differences if d.primary)
        for seed in range(1, effort.seeds + 1)
    )
    print(alarms / effort.seeds)
    assert alarms / effort.seeds <= effort.false_alarms


@pytest.mark.parametrize(
    "experiments, at_least",
    [pytest.param(3, 0.6, id="fast"), pytest.param(150, 0.8, id="slow", marks=pytest.mark.verification)],
)
def test_a_difference_of_5_percent_is_found_with_the_replications_that_are_advised(
    experiments: int, at_least: float
) -> None:
    """Two replications of 2500 s leave most experiments undecided at p99. With as many more as the verdict says, at
    least 80 % of those find the difference."""
    undecided = found = 0
    for seed in range(1, experiments + 1):
        first = _slower(seed, 2)
        if first.verdict != "undecided" or first.more_replications is None:
            continue
        undecided += 1
        second = _slower(seed, 2 + first.more_replications)
        found += second.verdict == "differs" and second.difference.value > 0.0
    print(undecided, found)
    assert undecided >= experiments / 3
    assert found / undecided >= at_least


def test_identical_variants_on_common_random_numbers_are_the_same_to_the_last_bit() -> None:
    models = [mm1.model(variant, 5000.0, 1) for variant in ("plain", "same")]
    comparison = compare(mm1.results(models, [run for m in models for run in mm1.replicate(m, range(3))]))
    values = {difference.metric: difference.difference.value for difference in comparison.differences}
    withheld = {"latency_p999_s", "latency_p999_ok_s", "window_availability"}
    assert {metric for metric, value in values.items() if value == 0.0} == set(values) - withheld
    assert all(difference.verdict != "differs" for difference in comparison.differences)
    assert comparison.of("same", "users", "latency_mean_s").verdict == "equal"


def _alone(seed: int, duration_s: float) -> dict[str, Estimate]:
    system = mm1.model("plain", duration_s, seed)
    return mm1.results([system], mm1.runs(seed, duration_s))._estimates("plain", "users")


def _against(seed: int, other_seed: int, effort: Effort) -> Comparison:
    models = [mm1.model(variant, effort.duration_s, seed) for variant in ("plain", "same")]
    other = mm1.renamed(mm1.runs(other_seed, effort.duration_s), "same")
    return compare(mm1.results(models, [*mm1.runs(seed, effort.duration_s), *other]))


def _slower(seed: int, replications: int) -> Difference:
    models = [mm1.model(variant, 2500.0, seed) for variant in ("plain", "slower")]
    runs = [run for model in models for run in mm1.replicate(model, range(replications))]
    # A difference is decided only if it exceeds the margin, and the default margin is the true difference here.
    return compare(mm1.results(models, runs), margin=0.01).of("slower", "users", "latency_p99_s")
