"""Varying speed and contention between cores: their simulation, and the estimate of the first."""

from itertools import islice

import numpy as np
import pytest

import sim
from sim.engine import simulate
from sim.importers.calibration.candidates import CandidateParameters
from sim.importers.calibration.evaluation import CalibrationEvaluator
from sim.importers.calibration.evidence import LoadTestEvidence
from sim.importers.fitting.cpu.machine_speed import estimate_speed_variation
from sim.importers.known import RequestTimes
from sim.importers.loadtests.stage import Stage
from sim.systems.speed_variation import speed_factors


def users(service: str, arrivals: str, duration: str):
    text = f"{{scenario: s, run: {{duration: {duration}}}, services: {{a: {service}}}, "
    text += f"traffic: {{u: {{to: a, arrivals: {arrivals}}}}}}}"
    return simulate(sim.load_text(text, "s").resolve("baseline"), 0).scope("source", "u")


@pytest.mark.parametrize("cores, above, per_s", [(1, 1, 100), (4, 1, 400 / 1.3), (4, 2, 440 / 1.3), (2, 4, 200)])
def test_contention_follows_amdahls_law(cores, above, per_s) -> None:
    service = f"{{cores: {cores}, cpu: 10ms, core_contention: {{each: 0.1, above: {above}}}}}"
    assert users(service, "{closed: {users: 16, think: 1ms}}", "20s").throughput_per_s == pytest.approx(per_s, rel=0.01)


@pytest.mark.parametrize(
    "keys, latency_ms", [("cores: 1", 8), ("cores: 2, concurrency: {threads: {workers: 1}}", 8), ("cores: 2", 10)]
)
def test_single_core_applies_if_only_one_core_is_usable(keys, latency_ms) -> None:
    service = f"{{cpu: 10ms, core_contention: {{above: 2, single_core: 0.8}}, {keys}}}"
    assert users(service, "constant(2/s)", "20s").latency.mean_s == pytest.approx(latency_ms / 1e3, rel=0.005)


def test_an_idle_machine_has_lognormal_service_times() -> None:
    latency = users("{cpu: 10ms, speed_variation: {cv: 0.3, over: 1s}}", "constant(2/s)", "1h").latency
    assert latency.mean_s == pytest.approx(0.01 * (1 + 0.3**2), rel=0.03)
    assert latency.quantile_s(0.841) / latency.quantile_s(0.5) == pytest.approx(np.exp(np.sqrt(np.log(1.09))), rel=0.04)


def queue(seed: int, cv: float, utilization: float) -> RequestTimes:
    """Return 10 minutes of an M/G/1 queue whose speed has a correlation time of 4 s."""
    random = np.random.default_rng(seed)
    start_s = np.sort(random.uniform(0, 600, 6000))
    speeds = np.array(list(islice(speed_factors(cv, np.uint64(seed)), 300)))[(start_s // 2).astype(int)]
    work_s = utilization / 10 * random.lognormal(-0.045, 0.3, 6000) / speeds
    end_s = np.cumsum(work_s) + np.maximum.accumulate(start_s - (np.cumsum(work_s) - work_s))
    return RequestTimes(start_s, end_s - start_s, np.zeros(6000))


def test_the_variation_is_recovered() -> None:
    found = [estimate_speed_variation(queue(seed, 0.2, 0.15), 1 / 0.85).value for seed in range(10)]
    assert np.median([value["cv"] for value in found]) == pytest.approx(0.2, rel=0.25)
    assert 2 <= np.median([int(value["over"][:-1]) for value in found]) <= 8


@pytest.mark.parametrize("utilization", [0.3, 0.7])
def test_queueing_is_not_mistaken_for_a_varying_speed(utilization) -> None:
    assert (
        sum(
            estimate_speed_variation(queue(seed, 0.0, utilization), 1 / (1 - utilization)) is not None
            for seed in range(20)
        )
        <= 1
    )


@pytest.mark.parametrize(
    "keys, latency_ms",
    [
        ("cores: 2", 14),
        ("cores: 2, concurrency: {threads: {workers: 8}}", 13),
        ("cores: 2, cpu_share: 50%, cpu_scale: 200%", 24),
        ("cores: 2, concurrency: {threads: {workers: 2}}", 10),
        ("cores: 2, scheduler: {at_once: 1}", 10),
        ("cores: 1", 10),
    ],
)
def test_cpu_wait_needs_several_cores_and_more_workers(keys, latency_ms) -> None:
    latency = users(f"{{cpu: 10ms, cpu_wait: 40%, {keys}}}", "constant(2/s)", "20s").latency
    assert latency.mean_s == pytest.approx(latency_ms / 1e3, rel=0.005)


@pytest.mark.parametrize("keys, scales", [("cpu_wait: 40%", ["cpu"]), ("cpu_share: 50%", ["cpu", "io"])])
def test_calibration_does_not_take_cpu_wait_for_io(keys, scales) -> None:
    services = f"services: {{app: {{cpu: 10ms, cores: 2, {keys}}}}}"
    scenario = sim.load_text(
        f"scenario: s\n{services}\ntraffic: {{users: {{to: app, arrivals: poisson(9/s)}}}}", "s.yaml"
    )
    evidence = LoadTestEvidence([Stage(source="", rate_per_s=9.0, mean_s=0.02)])
    candidates = CandidateParameters(scenario, CalibrationEvaluator(scenario, evidence, lambda *_: None))
    assert [one.key for one in candidates.scale_parameters(["app"])] == [
        f"services.app.{kind}_scale" for kind in scales
    ]
