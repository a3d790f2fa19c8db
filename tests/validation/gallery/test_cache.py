"""A cache takes three quarters of the load off the database; an empty cache causes a lasting overload."""

import pytest

from tests.validation.gallery.gallery import results

pytestmark = pytest.mark.slow

NAME = "questions/cache"


def test_a_warm_cache_leaves_the_database_a_quarter() -> None:
    """Che's formula: 10,000 of 100,000 Zipf keys give 73.7 % hits."""
    for run in results(NAME, 2).of("cache"):
        calls = run.scope("call", "shop.main → db.main")
        assert calls.cached["hits"] / calls.cohort.offered == pytest.approx(0.737, abs=0.005)


def test_redis_has_the_same_hit_ratio_as_an_in_process_cache() -> None:
    for run in results(NAME, 2).of("redis"):
        calls = run.scope("call", "shop.main → hot.get (db.main)")
        assert calls.cached["hits"] / calls.cohort.offered == pytest.approx(0.737, abs=0.01)
