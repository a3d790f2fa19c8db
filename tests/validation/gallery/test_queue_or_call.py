"""A call fails while its server is down; a queue keeps the work, with a delay that can be calculated."""

import numpy as np
import pytest

from sim.experiment import Results
from tests.validation.gallery.gallery import results

AWAY_S, CAME, DONE = 20.0, 50.0, 100.0
"""How long the workers are dead; mails a second that come, and that they can send."""


def both() -> Results:
    return results("questions/queue-or-call", 2, "traffic.users.arrivals=constant(50/s)")


def test_calls_of_the_outage_fail() -> None:
    for run in both().of("call"):
        assert run.scope(run.all_work, "users").unsuccessful_count == pytest.approx(AWAY_S * CAME, abs=2)


def test_a_queue_does_all_the_work_and_catches_up() -> None:
    """A mail that comes t seconds into the outage waits for 20 s - t / 2, and the last of 20 s more for no time."""
    behind_s = AWAY_S * DONE / (DONE - CAME)
    share = behind_s / 120.0
    for run in both().of("queue"):
        done = run.scope("done", "users")
        assert done.cohort.outcomes["ok"] == done.cohort.offered
        assert done.latency.quantile_s(0.99) == pytest.approx(AWAY_S * (1.0 - 0.01 / share), rel=0.01)
        assert done.latency.mean_s == pytest.approx(AWAY_S / 2 * share, rel=0.02)
        waiting = dict(run.windows.columns_of_kind("queue"))["jobs.mail"]["queue"]
        seen = run.windows.start_s[waiting > 1.0]
        assert (seen.min(), seen.max()) == pytest.approx((40.0, 40.0 + behind_s), abs=1.0)
        assert waiting.max() == pytest.approx(AWAY_S * CAME, rel=0.05)
        assert np.all(waiting[run.windows.start_s > 41.0 + behind_s] < 1.0)
