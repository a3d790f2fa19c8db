"""A proxy's log includes the wait for a worker, which must not be fitted as service time."""

import heapq

import numpy as np
import pytest

import sim
from tests.importers.forecasts.files import counter, log, write

SERVICE_S, LENGTH_S = 0.2, 600


def queued(arrivals_s, services_s, workers: int) -> list[float]:
    free_at_s, latencies_s = [0.0] * workers, []
    for at_s, service_s in zip(arrivals_s, services_s, strict=True):
        end_s = max(at_s, free_at_s[0]) + service_s
        heapq.heapreplace(free_at_s, end_s)
        latencies_s.append(end_s - at_s)
    return latencies_s


def fit_log(folder, arrivals_s, latencies_s, workers: int, *, has_counter: bool = True):
    web = f"web: {{image: shop, command: gunicorn -w {workers} app, cpus: 4}}"
    order = np.argsort(arrivals_s + latencies_s)
    files = {
        "compose.yaml": f"services: {{nginx: {{image: nginx, ports: [80], depends_on: [web]}}, {web}}}",
        "access.log": log(arrivals_s[order], np.take(latencies_s, order)),
    }
    if has_counter:
        files["cpu.json"] = counter([0.01 * len(arrivals_s) / LENGTH_S] * (LENGTH_S // 10))
    return sim.fit(write(folder, files))


def fitted(folder, workers: int, utilization: float, cv: float, *, is_poisson: bool = True, seed: int = 1, **options):
    random, per_s = np.random.default_rng(seed), utilization * workers / SERVICE_S
    arrivals_s = np.arange(0, LENGTH_S, 1 / per_s)
    if is_poisson:
        arrivals_s = np.sort(random.uniform(0, LENGTH_S, len(arrivals_s)))
    services_s = random.gamma(cv**-2, SERVICE_S * cv**2, len(arrivals_s))
    return fit_log(folder, arrivals_s, queued(arrivals_s, services_s, workers), workers, **options)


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
    assert 1.1 * fit.saturation.low < fit.saturation.value < fit.saturation.high / 1.1
    assert not any("waiting for a worker" in note for note in fit.notes)


def test_paced_arrivals_wait_less_than_random_ones(tmp_path) -> None:
    fit = fitted(tmp_path, 4, 0.9, 0.3, is_poisson=False)
    assert fit.saturation.value == pytest.approx(4 / SERVICE_S, rel=0.06)


def test_the_subtracted_wait_has_a_range_without_a_cpu_counter(tmp_path) -> None:
    span = fitted(tmp_path, 2, 0.6, 0.7, has_counter=False).saturation
    assert 1.1 * span.low < 2 / SERVICE_S < span.high / 1.1


@pytest.mark.parametrize("workers", [1, 4])
def test_as_many_users_as_workers_never_wait(tmp_path, workers: int) -> None:
    services_s = np.random.default_rng(1).exponential(SERVICE_S, (workers, 3000))
    arrivals_s = np.cumsum(services_s + 0.001, axis=1) - services_s
    fit = fit_log(tmp_path, arrivals_s.ravel(), services_s.ravel(), workers)
    assert fit.saturation.value == pytest.approx(workers / SERVICE_S, rel=0.06)


def test_too_few_configured_workers_are_not_explained_as_waiting(tmp_path) -> None:
    random = np.random.default_rng(1)
    fit = fit_log(tmp_path, np.sort(random.uniform(0, LENGTH_S, 6000)), random.exponential(SERVICE_S, 6000), 1)
    assert not any("waiting for a worker" in note for note in fit.notes)
    assert fit.agreements[0].difference


def test_one_stall_does_not_shorten_the_service_time(tmp_path) -> None:
    random = np.random.default_rng(1)
    arrivals_s, services_s = np.sort(random.uniform(0, LENGTH_S, 3000)), random.gamma(10, 0.005, 3000)
    services_s[1000] = 20.0
    fit = fit_log(tmp_path, arrivals_s, queued(arrivals_s, services_s, 1), 1)
    assert fit.saturation.value == pytest.approx(20, rel=0.15)
