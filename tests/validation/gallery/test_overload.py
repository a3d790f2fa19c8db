"""An overloaded service keeps its goodput at capacity only if it rejects excess requests immediately."""

import pytest

from tests.validation.gallery.gallery import results

pytestmark = pytest.mark.slow

CAPACITY_PER_S = 800.0
MEASURING = ("aimd", "vegas", "gradient2", "envoy_adaptive")
LIMITS = ("fixed", "token_bucket", "leaky_bucket", *MEASURING, "quick_codel", "folly_codel", "adaptive_lifo")


@pytest.mark.parametrize("load", [1.6, 3.0])
def test_goodput_stays_at_capacity_with_a_limit_and_collapses_without(load: float) -> None:
    """The buckets let 95 % of the capacity through; vegas and envoy_adaptive sometimes leave a worker without work."""
    ran = results("overload", 1, f"run.load={load:.0%}")

    def goodput_per_s(variant: str) -> float:
        return sum(run.scope("source", "callers").cohort.outcomes["ok"] for run in ran.of(variant)) / 30.0

    for variant in LIMITS:
        assert 0.92 * CAPACITY_PER_S < goodput_per_s(variant) < 1.03 * CAPACITY_PER_S, variant
    assert goodput_per_s("no_limit") < 0.01 * CAPACITY_PER_S
    assert goodput_per_s("envoy_admission") < 0.01 * CAPACITY_PER_S
