"""A proxy's log includes the wait for a worker, which must not be fitted as service time."""

import heapq

import numpy as np
import pytest

import sim
from tests.importers.forecasts.files import counter, log, write

SERVICE_S, LENGTH_S = 0.2, 600


def fitted(folder, workers: int, utilization: float, cv: float, *, is_poisson: bool = True, seed: int = 1):
    random, per_s = np.random.default_rng(seed), utilization * workers / SERVICE_S
    arrivals_s = np.arange(0, LENGTH_S, 1 / per_s)
    if is_poisson:
        arrivals_s = np.sort(random.uniform(0, LENGTH_S, len(arrivals_s)))
    free_at_s, latencies_s = [0.0] * workers, []
    for at_s in arrivals_s:
        end_s = max(at_s, free_at_s[0]) + random.gamma(cv**-2, SERVICE_S * cv**2)
        heapq.heapreplace(free_at_s, end_s)
        latencies_s.append(end_s - at_s)
    web = f"web: {{image: shop, command: gunicorn -w {workers} app, cpus: 4}}"
    files = {
        "compose.yaml": f"services: {{nginx: {{image: nginx, ports: [80], depends_on: [web]}}, {web}}}",
        "access.log": log(arrivals_s, latencies_s),
        "cpu.json": counter([0.01 * per_s] * (LENGTH_S // 10)),
    }
    return sim.fit(write(folder, files))


@pytest.mark.parametrize("workers, utilization, cv", [(1, 0.5, 0.3), (2, 0.7, 1.0), (5, 0.85, 0.5)])
def test_the_capacity_of_busy_workers_is_recovered(tmp_path, workers, utilization, cv) -> None:
    fit = fitted(tmp_path, workers, utilization, cv)
    assert fit.saturation.value == pytest.approx(workers / SERVICE_S, rel=0.08)
    assert fit.saturation.low < workers / SERVICE_S < fit.saturation.high
    assert any("waiting for a worker of web" in note for note in fit.notes)


@pytest.mark.parametrize("utilization, is_poisson", [(0.2, True), (0.8, False)])
def test_nothing_is_subtracted_if_requests_hardly_waited(tmp_path, utilization, is_poisson) -> None:
    fit = fitted(tmp_path, 4, utilization, 0.05, is_poisson=is_poisson)
    assert fit.saturation.value == pytest.approx(4 / SERVICE_S, rel=0.02)
    assert not any("waiting for a worker" in note for note in fit.notes)


def test_paced_arrivals_wait_less_than_random_ones(tmp_path) -> None:
    fit = fitted(tmp_path, 4, 0.9, 0.3, is_poisson=False)
    assert fit.saturation.value == pytest.approx(4 / SERVICE_S, rel=0.06)
