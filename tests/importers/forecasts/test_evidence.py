"""Several measurements of one quantity are compared, and a load test moves only what was not measured."""

from pathlib import Path

import numpy as np
import pytest

import sim
from sim.importers.calibration.evidence import LoadTestEvidence
from sim.importers.loadtests.stage import Stage
from tests.importers.forecasts.files import counter, log, write

HERE = Path(__file__).parent
COMPOSE = "services: {web: {image: example/web, ports: ['80:80'], cpus: 2}}\n"
STEADY = np.arange(0, 120, 0.1)


def recording(folder, arrivals_s=STEADY, **counters):
    return write(folder, {"compose.yaml": COMPOSE, "access.log": log(arrivals_s, 0.08), **counters})


@pytest.mark.parametrize("name", ["a.prom", "z.prom"])
def test_a_process_counter_does_not_replace_that_of_its_container(tmp_path, name) -> None:
    process = "".join(f"process_cpu_seconds_total {0.2 * at} {1_750_000_000_000 + 1000 * at}\n" for at in (0, 60, 120))
    found = sim.fit(recording(tmp_path, **{"cpu.json": counter([0.5] * 12), name: process}))
    assert found.saturation.value == pytest.approx(40, rel=0.02)
    assert found.saturation.high == pytest.approx(100, rel=0.02)
    assert sum("disagree: 0.5 cores (cpu.json" in warning for warning in found.warnings) == 1


def test_cpu_time_outside_the_logged_period_does_not_count(tmp_path) -> None:
    found = sim.fit(recording(tmp_path, **{"cpu.json": counter([0.5] * 12 + [0.01] * 24)}))
    assert found.saturation.value == pytest.approx(40, rel=0.02)


def test_two_loads_in_a_log_separate_background_cpu(tmp_path) -> None:
    arrivals_s = np.r_[np.arange(0, 60, 0.25), np.arange(60, 120, 0.05)]
    found = sim.fit(recording(tmp_path, arrivals_s, **{"cpu.json": counter([0.3 + 0.08] * 6 + [0.3 + 0.4] * 6)}))
    assert found.saturation.value == pytest.approx((2 - 0.3) / 0.02, rel=0.03)


def test_at_one_low_load_the_range_covers_background_cpu(tmp_path) -> None:
    span = sim.fit(recording(tmp_path, **{"cpu.json": counter([0.04 + 0.04] * 12)})).saturation
    assert span.high > (2 - 0.04) / 0.004 and "without requests" in span.sentence


def test_a_counter_that_belongs_to_no_service_is_named(tmp_path) -> None:
    found = sim.fit(recording(tmp_path, **{"cpu.json": counter([0.5] * 12, "other")}))
    assert any("other belongs to no known service" in warning for warning in found.warnings)


@pytest.mark.parametrize("rate", [None, "100/s"])
def test_latency_in_a_load_test_does_not_override_measured_cpu(rate) -> None:
    found = sim.fit(HERE / "load-test-overrides-measured-cpu", rate=rate)
    assert found.saturation.value == pytest.approx(400, rel=0.01)
    assert found.scenario.recorded.rate == 100 and not found.warnings


def test_calibration_moves_waiting_and_not_a_measured_cpu_time() -> None:
    text = """{scenario: s, services: {web: {cores: 2, cpu: 5ms, io: 2ms}}, origins: {services.web.cpu: measured},
      traffic: {users: {to: web, arrivals: poisson(10/s)}}}"""
    found = sim.calibrate(sim.load_text(text, "s"), Stage(source="test", rate_per_s=100, quantiles_s={0.5: 0.04}))
    assert [change.key for change in found.changed] == ["services.web.io_scale"]


@pytest.mark.slow
def test_fast_errors_become_a_fail_step() -> None:
    found = sim.fit(HERE / "fast-errors-mean-saturation.csv")
    assert found.saturation.high == np.inf and found.saturation.low > 200 and "fail: 20%" in found.text


@pytest.mark.parametrize(
    "rows, capacity",
    [
        ([(200, 0.2, 0.012)], None),
        ([(100, 0.4, 0.012), (200, 0.4, 0.013)], None),
        ([(200, 0.2, 3.0)], 160),
        ([(200, 0.2, 0.012), (400, 0.6, 0.012)], 160),
    ],
    ids=["fast", "fast at every load", "slow", "a limit rejects the excess"],
)
def test_which_errors_show_saturation(rows, capacity) -> None:
    stages = [Stage(source="", rate_per_s=rate, error_share=share, quantiles_s={0.99: s}) for rate, share, s in rows]
    assert LoadTestEvidence(stages).capacity_per_s == capacity


def test_capacity_is_the_peak_where_more_users_lower_the_throughput() -> None:
    rates = {4: 900, 10: 1000, 25: 700, 50: 500, 100: 300}
    stages = [Stage(source="", users=n, throughput_per_s=rate, mean_s=n / rate) for n, rate in rates.items()]
    assert LoadTestEvidence(stages).capacity_per_s == 1000
