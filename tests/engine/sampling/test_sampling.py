"""Long runs sample their steady periods: counts, times and slow state must match a full simulation."""

import functools
from pathlib import Path

import numpy as np
import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.core.statistics import Shares
from sim.engine import Run, simulate
from sim.engine.measures.instance_hours import instance_hours
from sim.engine.sampling.eligibility import is_sampled
from sim.experiment.running.serialization import pack_run, unpack_run
from tests.answer.printed import lines_of

HOURS = """
scenario: hours
run: {duration: 2h, warmup: 10min, window: 5min, replications: 2, sampling: always}
services:
  api: {instances: 2, cpu: exponential(10ms)}
traffic:
  users:
    to: api
    arrivals: {ramp: {from: 40/s, to: 60/s, over: 2h}}
    slo: {latency: 200ms, availability: 99%}
"""
CRASH = {"failures.crash": "{at: 1h, crash: api-1, for: 1min}"}


def run_with(**settings: str) -> Run:
    changes = {key.replace("__", "."): value for key, value in settings.items()}
    return simulate(sim.load_text(HOURS, "hours.yaml", changes).resolve("baseline"))


def sampled_s(run: Run, from_s: float = 0.0, to_s: float = np.inf) -> float:
    return sum(max(min(end_s, to_s) - max(start_s, from_s), 0.0) for start_s, end_s, _ in run.sampled)


def source_series(run: Run) -> dict[str, np.ndarray]:
    return next(run.windows.columns_of_kind("source"))[1]


@functools.cache
def crashed() -> sim.Results:
    claim = "expect: [{that: errors > 40%, after: 1h, before: 61min}]"
    return sim.run(sim.load_text(HOURS + claim, "hours.yaml", CRASH), workers=1)


def test_weighted_counts_follow_the_arrival_rate_and_add_up() -> None:
    run = crashed().runs[0]
    assert sampled_s(run) > 0.7 * run.duration_s and run.highest_weight == 20
    expected = 300 * (40 + 20 * (run.windows.start_s + 150) / 7200)
    assert run.windows.start_s.tolist() == [300 * number for number in range(24)]
    assert (np.abs(source_series(run)["offered"] - expected) < 4 * np.sqrt(20 * expected)).all()
    users = run.scope("source", "users")
    assert users.cohort.offered == pytest.approx(expected[2:].sum(), abs=4 * np.sqrt(20 * expected.sum()))
    for scope in (scope for scope in run.scopes if scope.kind != "span"):
        assert scope.total.unfinished == scope.cohort.unfinished == scope.attempts.get("unfinished", 0) == 0
        assert scope.latency.bin_counts.sum() == scope.latency.count == scope.cohort.outcomes["ok"]
    busy_cores = sum(gauge.busy_cores_mean for gauge in run.gauges if gauge.kind == "instance")
    assert busy_cores == pytest.approx(0.01 * users.throughput_per_s, rel=0.03)
    assert instance_hours(run, crashed().models["baseline"].services) == pytest.approx(2 * 110 / 60)


def test_a_fault_is_simulated_in_full_at_its_own_time() -> None:
    run = crashed().runs[0]
    assert run.faults == [("crash", 3600.0, 3660.0)]
    assert sampled_s(run, 3540, 3960) == 0
    assert np.flatnonzero(source_series(run)["failed"]).tolist() == [12]
    span = next(scope for scope in run.scopes if scope.kind == "span")
    assert span.attempts["sent"] == pytest.approx(3000, abs=4 * np.sqrt(3000))
    assert all(3600 <= blame.first_s <= blame.last_s <= 3660 for blame in run.blame if blame.how == "dead")


def test_the_answer_names_the_worst_period_and_the_sampling() -> None:
    found = remarks_on(crashed(), "baseline")
    assert found.worst_period.startswith("Holds: users has 99.5") and "its objective is 99 %" in found.worst_period
    assert "Worst 5 min: 1:00 to 1:05" in found.worst_period and "run.sampling=none" in lines_of(crashed())["Sampled"]


def test_the_sampled_periods_are_stored(tmp_path: Path) -> None:
    run = crashed().runs[0]
    assert unpack_run(pack_run(run)).sampled == run.sampled
    sim.run(crashed().scenario, workers=1, directory=tmp_path / "out")
    assert sim.load_results(tmp_path / "out").runs[0].sampled == run.sampled


def test_a_backlog_is_simulated_until_it_has_drained() -> None:
    """A minute at 260/s leaves 3,600 messages, which a capacity of 200/s drains at 150/s."""
    run = run_with(
        services__api__concurrency="{threads: {workers: 1}}",
        traffic__users__arrivals="{spike: {base: 50/s, peak: 260/s, at: 1h, for: 1min}}",
    )
    assert sampled_s(run, 3540, 3780) == 0 < sampled_s(run, 4200)
    assert run.scope("source", "users").latency.max_s == pytest.approx(18, rel=0.2)


def test_an_overload_that_does_not_recover_is_never_skipped() -> None:
    run = run_with(
        run__duration="40min",
        services__api="{instances: 1, cpu: 10ms, concurrency: {threads: {workers: 1, queue: 200}}}",
        traffic__users__arrivals="{spike: {base: 50/s, peak: 300/s, at: 25min, for: 10s}}",
        traffic__users__timeout="1s",
        traffic__users__retry="{attempts: 3}",
    )
    assert sampled_s(run, 1440) == 0 < sampled_s(run)
    assert source_series(run)["ok"][-1] == 0


def test_an_autoscaler_waits_for_its_window_in_the_scenarios_time() -> None:
    run = run_with(
        services__api="{instances: 3, cpu: exponential(10ms), autoscale: {kubernetes: {min: 1, max: 3, cpu: 50%}}}",
        traffic__users__arrivals="{steps: [{at: 0s, rate: 125/s}, {at: 1h, rate: 35/s}]}",
    )
    assert 3900 <= max(entry.time_s for entry in run.logged("off")) <= 4020 and sampled_s(run, 4200) > 0


def test_a_filling_cache_is_not_skipped() -> None:
    cache = "{local: {entries: 1000000}}"
    run = run_with(run__duration="20min", traffic__users__cache=cache, traffic__users__key="uniform(1000000)")
    assert not run.sampled


def test_traffic_that_begins_late_begins_on_time() -> None:
    run = run_with(traffic__late="{to: api, arrivals: {steps: [{at: 1h, rate: 40/s}]}}")
    offered = dict(run.windows.columns_of_kind("source"))["late"]["offered"]
    assert sampled_s(run, 0, 3600) > 0 and not offered[:12].any()
    assert offered[12] == pytest.approx(12_000, abs=4 * np.sqrt(20 * 12_000))


@pytest.mark.parametrize(
    "settings, expected",
    [
        ({"run.sampling": "auto"}, False),
        ({"run.sampling": "auto", "run.duration": "6h"}, True),
        ({"run.sampling": "auto", "run.duration": "6h", "run.load": "50%"}, False),
        ({"run.sampling": "none", "run.duration": "6h"}, False),
        ({"run.record": "sample"}, False),
        ({"traffic.batch": "{to: api, arrivals: {every: {period: 1h, requests: 1000}}}"}, False),
    ],
)
def test_which_runs_are_sampled(settings: dict[str, str], expected: bool) -> None:
    assert is_sampled(sim.load_text(HOURS, "hours.yaml", settings).resolve("baseline")) == expected


def test_a_bound_without_failures_counts_only_simulated_requests() -> None:
    assert Shares([20_000] * 2, [20_000] * 2, weight=20).estimate() == Shares([1000] * 2, [1000] * 2).estimate()
