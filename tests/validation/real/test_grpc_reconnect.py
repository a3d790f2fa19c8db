"""The time until grpc-go's clients succeed again after an outage: recorded, forecast beforehand, and simulated now."""

import json
from pathlib import Path

import numpy as np
import pytest
from scipy.stats import ks_2samp

from tests.validation.real.measure_grpc_reconnect import CALLS_PER_S, CASES, Case, simulated_delays_s

DATA = Path(__file__).with_name("data")
RISK = 0.001 / len(CASES)


def stored_delays_s(name: str, case: Case) -> np.ndarray:
    return np.array(json.loads((DATA / f"{name}.json").read_text("utf-8"))["delays_s"][str(case)])


def check_against_recording(delays_s: np.ndarray, case: Case) -> None:
    """Compare the means within 25 % or 2 s, and the distributions up to a shift by one gap between calls."""
    measured_s, gap_s = stored_delays_s("grpc-reconnect", case), 1 / CALLS_PER_S
    assert delays_s.mean() == pytest.approx(measured_s.mean(), rel=0.25, abs=2.0)
    assert ks_2samp(delays_s + gap_s, measured_s, alternative="greater").pvalue > RISK
    assert ks_2samp(delays_s - gap_s, measured_s, alternative="less").pvalue > RISK


@pytest.mark.parametrize("case", CASES, ids=str)
def test_the_forecast_held(case: Case) -> None:
    check_against_recording(stored_delays_s("grpc-reconnect-forecast", case), case)


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES, ids=str)
def test_simulated_clients_recover_as_the_real_ones(case: Case) -> None:
    check_against_recording(np.array(simulated_delays_s(case)), case)
