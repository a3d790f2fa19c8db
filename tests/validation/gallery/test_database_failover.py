"""A synchronous replica costs a round trip, and prevents the loss of writes on a partitioned primary."""

import pytest

from sim.engine.measures.lost_writes import lost_writes
from tests.validation.gallery.gallery import latency_s, results

RATE_PER_S, CUT_S = 100.0, 240.0
WAYS_S, WORK_S, FLUSH_S, ROUND_TRIP_S = 2 * 0.25e-3, 0.1e-3, 1e-3, 80e-3


def test_a_partitioned_primary_loses_the_writes_it_accepts_until_it_steps_down() -> None:
    found = results("database-failover", 3)
    for run in found.of("asynchronous"):
        steps_down_s = min(line[0] for line in run.journal if line[2] == "unwritable") - CUT_S
        assert 10.0 < steps_down_s < 20.2
        assert lost_writes(run) == pytest.approx(RATE_PER_S * steps_down_s, rel=0.1)
    for variant in ("synchronous", "machine_dies"):
        assert [lost_writes(run) for run in found.of(variant)] == [0, 0, 0]


def test_a_synchronous_write_takes_a_round_trip_and_a_flush_more() -> None:
    """Half of all writes are answered before the cut."""
    expected_s = {"asynchronous": WAYS_S + WORK_S + FLUSH_S}
    expected_s["synchronous"] = expected_s["asynchronous"] + ROUND_TRIP_S + FLUSH_S
    for variant, least_s in expected_s.items():
        run = results("database-failover", 3).of(variant)[0]
        assert least_s == pytest.approx(latency_s(run, "shoppers", 0.5), rel=0.01)
