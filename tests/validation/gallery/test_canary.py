"""A bad version gets 5 % of the traffic for three Flagger intervals, but all of it after a rolling update."""

import pytest

from sim.answer.findings.releases import ReleaseSummary, summarize_releases
from tests.validation.gallery.gallery import results


def release(variant: str) -> ReleaseSummary:
    [found] = summarize_releases(results("questions/canary", 2), variant)
    return found


def test_canaries_get_a_share_until_two_checks_have_failed() -> None:
    """From 80 s to 140 s 20 requests a second; every tenth fails."""
    found = release("canary")
    assert (found.end, found.runs, found.after_s) == ("rolled back", 2, 80.0)
    assert found.requests == pytest.approx(1200, rel=0.1) and found.failed == pytest.approx(120, rel=0.3)


def test_a_rolling_update_notices_nothing() -> None:
    """From about 63 s to 180 s all 400 requests a second."""
    found = release("rolling")
    assert found.end == "complete"
    assert found.requests == pytest.approx(46_800, rel=0.03) and found.failed == pytest.approx(4680, rel=0.06)
