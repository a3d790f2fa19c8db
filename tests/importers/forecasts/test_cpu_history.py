"""What the CPU counter's history adds to a fit: trends, and a limit on the variation of speed."""

import numpy as np
import pytest
import yaml
from scipy import signal

import sim
from sim.importers.fitting.cpu.cpu_history import cpu_history
from sim.importers.fitting.cpu.cpu_model import _latency_elasticity
from tests.importers.forecasts.files import counter, log, write

WINDOWS, PER_S = 60, 5
EDGES_S = 10.0 * np.arange(WINDOWS + 1)


def fitted(folder, cpu_s: np.ndarray, latency_s: np.ndarray):
    """Fit a service on two cores from these times in each window."""
    files = {
        "compose.yaml": "services: {web: {image: shop, ports: ['80:80'], cpus: 2}}\n",
        "access.log": log(np.arange(0, EDGES_S[-1], 1 / PER_S), np.repeat(latency_s, 10 * PER_S)),
        "cpu.json": counter(PER_S * cpu_s),
    }
    return sim.fit(write(folder, files))


@pytest.mark.parametrize("first_ms, last_ms", [(90, 30), (30, 90)], ids=["warm-up", "slow release"])
def test_a_changed_cpu_time_is_reported_and_both_capacities_are_in_the_range(tmp_path, first_ms, last_ms) -> None:
    cpu_s = np.repeat([first_ms, last_ms], WINDOWS // 2) / 1e3
    fit = fitted(tmp_path, cpu_s, cpu_s)
    assert sum("during the recording, at a similar load" in warning for warning in fit.warnings) == 1
    assert fit.saturation.low <= 1.01 * 2e3 / 90 and fit.saturation.high >= 0.99 * 2e3 / 30
    assert 1.2 * fit.saturation.low < 2e3 / last_ms < fit.saturation.high / 1.2


def test_noise_is_no_trend() -> None:
    random, per_s = np.random.default_rng(1), np.full(WINDOWS, 5.0)
    assert sum(bool(cpu_history(EDGES_S, random.lognormal(0, 0.5, WINDOWS), per_s).trend) for _ in range(200)) <= 1


def test_a_change_that_the_load_may_explain_is_no_trend() -> None:
    assert cpu_history(EDGES_S, np.ones(WINDOWS), np.linspace(5, 9, WINDOWS)).trend is None


@pytest.mark.parametrize("busy_cores, per_s", [(0.0, 5.0), (1.0, 0.0), (1.0, 0.5)])
def test_sparse_windows_give_no_history(busy_cores: float, per_s: float) -> None:
    assert cpu_history(EDGES_S, np.full(WINDOWS, busy_cores), np.full(WINDOWS, per_s)) is None


@pytest.mark.parametrize("is_cpu", [True, False], ids=["slow cores", "waiting"])
def test_slow_periods_count_fully_only_if_the_counter_shows_them(tmp_path, is_cpu: bool) -> None:
    latency_s = 0.05 * np.random.default_rng(2).lognormal(0, 0.25, WINDOWS)
    tree = yaml.safe_load(fitted(tmp_path, latency_s if is_cpu else np.full(WINDOWS, 0.04), latency_s).text)
    assert tree["services"]["web"]["speed_variation"]["cv"] == pytest.approx(0.25 if is_cpu else 0.125, rel=0.2)
    upper = tree["unknowns"].get("services.web.speed_variation")
    assert upper is None if is_cpu else upper["pessimistic"]["cv"] == pytest.approx(0.25, rel=0.2)


@pytest.mark.parametrize("cores, expected", [(1, 1 / (1 - 0.6)), (2, (1 + 0.6**2) / (1 - 0.6**2))])
def test_the_elasticity_matches_the_closed_forms(cores: int, expected: float) -> None:
    """The mean latency is S / (1 - ρ) in M/M/1 and S / (1 - ρ²) in M/M/2."""
    assert _latency_elasticity(0.6, cores) == pytest.approx(expected, rel=0.01)


def test_long_scrape_intervals_do_not_hide_the_variation() -> None:
    """The CPU time is an AR(1) process with a correlation time of 5 s, averaged over windows of a minute."""
    windows, correlation = 2000, np.exp(-1 / 5)
    noise = np.random.default_rng(1).normal(0, 0.2 * np.sqrt(1 - correlation**2), 60 * windows)
    busy_cores = 1 + signal.lfilter([1], [1, -correlation], noise).reshape(windows, 60).mean(axis=1)
    history = cpu_history(60.0 * np.arange(windows + 1), busy_cores, np.full(windows, 5.0))
    assert history.max_speed_cv(5.0) == pytest.approx(0.2, rel=3 / np.sqrt(2 * windows))


def test_a_late_spike_is_no_trend() -> None:
    busy_cores = np.random.default_rng(1).normal(0.2, 0.005, WINDOWS)
    busy_cores[-2] *= WINDOWS / 3
    assert cpu_history(EDGES_S, busy_cores, np.full(WINDOWS, 5.0)).trend is None
