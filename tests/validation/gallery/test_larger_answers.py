"""With equally popular keys, the share of hits is the share of answers that fit into memcached's chunks."""

import pytest

from tests.validation.gallery.gallery import results

FIT = {"before": 16 * 885, "larger": 16 * 708, "finer_chunks": 16 * 851, "more_memory": 20 * 708}
"""Pages × chunks of a page."""


@pytest.mark.parametrize("variant", FIT)
def test_the_hits_follow_from_the_chunks(variant: str) -> None:
    """Of 60,000 requests, within three standard deviations."""
    for run in results("questions/larger-answers", 2).of(variant):
        calls = run.scope("call", "shop.main → hot.get (db.main)")
        assert calls.cached["hits"] / calls.cohort.offered == pytest.approx(FIT[variant] / 15_000, abs=0.006)
