"""Today's forecasts against the recordings of `measure_duplicates` and `measure_etcd_reads`."""

import json
from statistics import median

import pytest

from tests.validation.real import measure_duplicates, measure_etcd_reads


@pytest.mark.parametrize("variant", measure_duplicates.IS_NEW)
def test_duplicates_are_within_15_percent(variant: str) -> None:
    measured = json.loads(measure_duplicates.DATA.read_text("utf-8"))["measured"][variant]
    assert measure_duplicates.forecast(variant) == pytest.approx(measured, rel=0.15)


@pytest.mark.parametrize("clients", ["12", "48", "192"])
def test_the_ratio_of_read_capacities_is_within_25_percent(clients: str) -> None:
    rounds = json.loads(measure_etcd_reads.DATA.read_text("utf-8"))["capacity"][clients]
    rates = measure_etcd_reads.forecast()[clients]
    assert rates["get_stale"] / rates["get"] == pytest.approx(
        median(r["get_stale"] / r["get"] for r in rounds), rel=0.25
    )
