"""Retries keep a service down after a spike if attempts × rate exceeds its capacity."""

import pytest

from tests.validation.gallery.gallery import available, results

pytestmark = pytest.mark.slow

SHORTER = ("run.duration=110s", "run.warmup=10s", "run.drain=1s")
LATE_S = 95.0
RECOVERED, DOWN = 0.95, 0.2


def late(variant: str, *overrides: str) -> list[float]:
    """Availability of each replication long after the spike."""
    ran = results("retry-storm", 8, *SHORTER, *overrides, variants=(variant,))
    return [available(run, "users", LATE_S) for run in ran.of(variant)]


def test_with_four_tries_recovery_is_a_matter_of_chance() -> None:
    shares = late("four_tries")
    assert all(share > RECOVERED or share < DOWN for share in shares)
    assert 0 < sum(share < DOWN for share in shares) < len(shares)


def test_under_more_load_two_tries_suffice_for_a_storm() -> None:
    more = "traffic.users.arrivals.spike.base=220/s"
    assert min(late("two_tries", more)) < DOWN
    assert min(late("one_try", more)) > RECOVERED
