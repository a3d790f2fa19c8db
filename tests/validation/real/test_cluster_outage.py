"""A Redis Cluster recovers from the outage of a whole shard as the real one does, within 25 % or 2 s."""

from itertools import product
from pathlib import Path
from statistics import fmean

import pandas as pd
import pytest

from tests.validation.real.measure_cluster_outage import FAULTS, LENGTHS_S, TRIALS, simulated_s


def stored_s(name, *case):
    table = pd.read_csv(Path(__file__).with_name("data") / f"{name}.csv")
    return table.groupby(["fault", "length_s"])["recovery_s"].mean()[case]


@pytest.mark.parametrize("case", list(product(FAULTS, LENGTHS_S)), ids=str)
def test_the_forecast_and_the_simulation_match_the_measurement(case):
    measured_s = pytest.approx(stored_s("cluster-outage", *case), rel=0.25, abs=2.0)
    assert stored_s("cluster-outage-forecast", *case) == measured_s
    assert fmean(simulated_s(*case, replication) for replication in range(TRIALS)) == measured_s
