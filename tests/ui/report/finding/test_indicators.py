"""Indicators of the answer picture."""

import pytest

import sim
from sim.ui.report.finding.indicators import event_indicators


def test_the_miss_rate_of_cache_tiers_is_the_share_that_reaches_the_origin() -> None:
    results = sim.run(sim.load("cdn", {"run.replications": "1"}), workers=1)
    misses = next(one for one in event_indicators(results) if one.metric == "misses")
    for variant in ("edges", "shield"):
        origin, edge = (results.of(variant)[0].scope("service", name).cohort.offered for name in ("origin", "edge"))
        assert misses.values[variant].value == pytest.approx(origin / edge, abs=0.005)  # joined calls count as misses
