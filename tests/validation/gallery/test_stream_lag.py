"""A click is late if its delay is longer than the rest of its window, and the grace."""

import math

import pytest

from sim.systems.stores.kafka.windows import WATERMARK_S
from tests.validation.gallery.gallery import results

WINDOW_S, DELAY_S, CLICKS_PER_S = 10.0, 2.0, 200.0
BEHIND_S = math.sqrt(math.pi * DELAY_S / (2.0 * CLICKS_PER_S))
"""By how much the newest click that has arrived is older than now, on average (the mean of a Rayleigh law)."""


@pytest.mark.parametrize("variant, grace_s", [("no-grace", 0.0), ("grace-4s", 4.0)])
def test_how_many_are_late_and_how_old_results_are(variant: str, grace_s: float) -> None:
    waited_s = grace_s + BEHIND_S + WATERMARK_S / 2.0
    late = DELAY_S / WINDOW_S * math.exp(-waited_s / DELAY_S) * -math.expm1(-WINDOW_S / DELAY_S)
    for run in results("stream-lag", 2, variants=(variant,)).of(variant):
        clicks, views = run.scope("done", "clicks").cohort, run.scope("done", "views")
        assert clicks.outcomes["error"] / clicks.offered == pytest.approx(
            late, abs=4.0 * math.sqrt(late / clicks.offered)
        )
        assert views.cohort.outcomes["error"] == 0
        assert views.latency.mean_s == pytest.approx(WINDOW_S / 2.0 + waited_s, abs=WATERMARK_S)


@pytest.mark.slow
def test_a_backlog_of_one_stream_holds_up_both() -> None:
    """In 30 s, 60,000 clicks come, and a consumer does 1,000 a second. So the last one waits for 30 s."""
    for run in results("stream-lag", 2, variants=("burst",)).of("burst"):
        assert 30.0 - DELAY_S < run.scope("done", "views").latency.max_s < 30.0 + WINDOW_S + DELAY_S
        assert run.scope("queue", "stream.views/join").attempts["late"] == 0
