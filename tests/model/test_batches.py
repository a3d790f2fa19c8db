"""Batches at a server, and a slowdown that counts only running requests."""

import numpy as np
import pytest

import sim
from sim.engine import Simulation
from sim.engine.observed.run import Run

BATCH = "batch: {size: 4, wait: 50ms, takes: 100ms, each: 10ms}"


def scenario(service: str, traffic: str, duration_s: int = 2, more: str = "") -> sim.Scenario:
    return sim.load_text(
        f"""
scenario: batches
run: {{duration: {duration_s}s, warmup: 0s, drain: 5s, replications: 1}}
services: {{gpu: {{{service}}}}}
traffic: {{users: {{to: gpu, {traffic}}}}}
{more}
""",
        "batches.yaml",
    )


def run_of(service: str, traffic: str, duration_s: int = 2, more: str = "") -> Run:
    return Simulation(scenario(service, traffic, duration_s, more).resolve("baseline")).run()


def burst(requests: int, period: str = "1d") -> str:
    return f"arrivals: {{every: {{period: {period}, at: 10ms, requests: {requests}}}}}"


@pytest.mark.parametrize(
    "requests, latencies_s",
    [(1, [0.16]), (3, [0.18] * 3), (4, [0.14] * 4), (9, [0.14] * 4 + [0.28] * 4 + [0.39])],
)
def test_a_batch_starts_when_it_is_full_or_due_and_the_previous_one_has_ended(
    requests: int, latencies_s: list[float]
) -> None:
    latency = run_of(f"cores: 4, {BATCH}", burst(requests)).scope("source", "users").latency
    assert (latency.mean_s, latency.max_s) == pytest.approx((np.mean(latencies_s), max(latencies_s)))


def test_a_batch_that_fills_does_not_wait_any_longer() -> None:
    run = run_of("batch: {size: 4, wait: 500ms, takes: 10ms}", "arrivals: constant(10/s)", 100)
    assert run.scope("source", "users").latency.mean_s == pytest.approx(0.15 + 0.01, rel=0.01)


def test_the_batch_follows_the_steps_of_the_endpoint() -> None:
    assert run_of(f"io: 30ms, {BATCH}", burst(4)).scope("source", "users").latency.max_s == pytest.approx(0.17)


@pytest.mark.parametrize("timeout, busy_s", [("20ms", 0.0), ("80ms", 0.12)])
def test_cancelled_requests_leave_the_queue_but_do_not_end_a_running_batch(timeout: str, busy_s: float) -> None:
    run = run_of(BATCH, f"{burst(2, '1s')}, timeout: {timeout}, on_timeout: cancel")
    assert max(gauge.busy_cores_mean for gauge in run.gauges) == pytest.approx(busy_s)


def test_an_instance_runs_batches_again_after_a_crash() -> None:
    run = run_of(BATCH, burst(6, "1s"), more="failures: {x: {at: 100ms, crash: gpu-1, for: 100ms}}")
    outcomes = run.scope("source", "users").total.outcomes
    assert (outcomes["reset"], outcomes["ok"]) == (6, 6)


def reference_mean_latency_s(arrivals_s: np.ndarray, size: int, wait_s: float, takes_s: float, each_s: float) -> float:
    """Return the mean latency of a batch server, by a direct recursion over its batches."""
    first, free_s, total_s = 0, 0.0, 0.0
    while first < len(arrivals_s) - size:
        start_s = max(free_s, min(arrivals_s[first] + wait_s, arrivals_s[first + size - 1]))
        end = min(first + size, int(np.searchsorted(arrivals_s, start_s, "right")))
        free_s = start_s + takes_s + each_s * (end - first)
        first, total_s = end, total_s + (free_s - arrivals_s[first:end]).sum()
    return total_s / first


def test_poisson_arrivals_agree_with_a_recursion() -> None:
    """The mean of 60 s has a standard error of about 0.2 %."""
    run = run_of("batch: {size: 32, wait: 10ms, takes: 10ms, each: 0.3ms}", "arrivals: poisson(1000/s)", 60)
    arrivals_s = np.random.default_rng(1).exponential(0.001, 200_000).cumsum()
    expected_s = reference_mean_latency_s(arrivals_s, 32, 0.01, 0.01, 0.0003)
    assert run.scope("source", "users").latency.mean_s == pytest.approx(expected_s, rel=0.01)


def test_explain_counts_full_batches() -> None:
    explained = sim.explain(scenario(BATCH, "arrivals: poisson(10/s)"))
    assert explained.sources[0].saturation_per_s == pytest.approx(4 / 0.14)
    assert "batches are counted as full" in str(explained)


SLOWED = "cores: 2, cpu: 100ms, slowdown: [{requests: 1, times: 1}, {requests: 5, times: 3}]"


@pytest.mark.parametrize("bound", ["concurrency: {threads: 2}", "limit: {fixed: {concurrent: 2, queue: 100}}"])
def test_a_slowdown_of_running_requests_ignores_the_queue(bound: str) -> None:
    run = run_of(f"{SLOWED}, {bound}, slowdown_counts: running", burst(10))
    assert run.scope("source", "users").latency.max_s == pytest.approx(5 * 0.15)


@pytest.mark.parametrize("service, message", [(SLOWED, "no request waits"), ("cpu: 1ms", "there is no slowdown")])
def test_a_useless_slowdown_counts_is_reported(service: str, message: str) -> None:
    assert message in str(scenario(f"{service}, slowdown_counts: running", burst(1)).notes)
