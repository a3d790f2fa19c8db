"""`warmup: auto`: the detected warm-up time, its use in runs, and the cases without a steady state."""

import math
from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from typing import Any
from unittest.mock import patch

import numpy as np
import pandas as pd
import pytest

import sim
from sim.core.statistics import Estimate
from sim.engine import Run
from sim.engine.observed.series import Series, series_from_frame
from sim.experiment import Progress
from sim.experiment.metrics.estimates import scope_estimates
from sim.experiment.running import execution
from sim.experiment.running.warmup import NO_STEADY_STATE, WINDOWS, Warmup, find_warmup
from sim.scenario import Scenario
from sim.scenario.loader import load_text
from tests.experiment import fakes
from tests.raw_tables import gauge_table, scope_table, window_table

TEXT = """
scenario: filling
run: {{duration: {duration:g}s, warmup: {warmup}, replications: {replications}, seed: 4, max_in_flight: {limit}}}
services:
  counter: {{concurrency: {{threads: {{workers: 1}}}}, cpu: exponential(1s)}}
traffic:
  users: {{to: counter, arrivals: poisson({rate:g}/s)}}
variants:
  plain: {{}}
  quick: {{services: {{counter: {{cpu: exponential(0.5s)}}}}}}
"""


def scenario(
    warmup: str = "auto", duration: float = 2000.0, rate: float = 0.9, replications: int = 4, limit: int = 100_000
) -> Scenario:
    text = TEXT.format(warmup=warmup, duration=duration, rate=rate, replications=replications, limit=limit)
    return load_text(text, "filling.yaml")


def windows(in_system: Iterable[float], latency_s: Iterable[float], ok: float = 10.0) -> Series:
    """500 windows of one instance and one source, over 1000 s."""
    starts = 2.0 * np.arange(WINDOWS)
    places = pd.DataFrame({"window_start_s": starts, "kind": "instance", "name": "api-1", "in_system": in_system})
    flows = pd.DataFrame(
        {"window_start_s": starts, "kind": "source", "name": "users", "ok": ok, "latency_mean_s": latency_s}
    )
    return series_from_frame(pd.concat([places, flows], ignore_index=True))


def run(in_system: Iterable[float], latency_s: Iterable[float], **changes: Any) -> Run:
    values = {"duration_s": 1000.0, "warmup_s": 0.0, "stopped_at_s": 1003.0, "windows": windows(in_system, latency_s)}
    return replace(fakes.run(), **(values | changes))


def settling(at: int, seed: int = 1) -> np.ndarray:
    """A level with noise, reached in a straight line within so many windows."""
    return np.minimum(np.arange(WINDOWS) / max(at, 1), 1.0) * 20.0 + np.random.default_rng(seed).normal(0, 1, WINDOWS)


def test_the_later_series_of_the_latest_variant_decides() -> None:
    early, late = settling(50), settling(150)
    found = find_warmup({"one": [run(early, early)], "two": [run(early, late)]})
    assert found.found and 200.0 <= found.cut_s <= 320.0
    assert found.sentence.startswith("warm-up by MSER-5: ")
    assert found.sentence.endswith(", when the mean latency of two has settled")
    assert find_warmup({"one": [run(late, early)]}).sentence.endswith("the number of tasks in the system has settled")
    assert find_warmup({"one": [run(early, early)]}).cut_s < 120.0


def test_cuts_are_whole_batches_of_five_windows() -> None:
    for seed in range(5):
        cut_s = find_warmup({"one": [run(settling(60, seed), settling(60, seed + 9))]}).cut_s
        assert cut_s % 10.0 == 0.0


def test_replications_are_averaged_first() -> None:
    """One replication in three is late; what shows in the average of all decides, once."""
    late, early = settling(200), settling(10)
    alone = find_warmup({"one": [run(late, late)]}).cut_s
    together = find_warmup({"one": [run(early, early), run(late, late), run(early, early)]}).cut_s
    assert 300.0 <= together <= alone + 10.0


def test_a_steady_start_needs_no_warm_up() -> None:
    found = find_warmup({"one": [run(np.full(WINDOWS, 3.0), np.full(WINDOWS, 0.1))]})
    assert found == Warmup(0.0, True, "warm-up by MSER-5: none, the runs are steady from their start")
    assert found.caveat == ""


def test_a_growing_series_has_no_steady_state() -> None:
    found = find_warmup({"one": [run(settling(10), settling(10))], "two": [run(np.arange(WINDOWS), settling(10))]})
    assert (found.found, found.cut_s, found.caveat) == (False, 500.0, NO_STEADY_STATE)
    assert found.sentence == (
        "no steady state shown: the number of tasks in the system of two still changes in the second half of the run; "
        "measured from 500s on; make run.duration longer or the load lower"
    )


def test_a_run_that_stopped_has_no_steady_state() -> None:
    stopped = run(settling(10), settling(10), stopped="full", stopped_at_s=400.0)
    stopped.series = stopped.series[stopped.series["window_start_s"] < 400.0]
    found = find_warmup({"one": [run(settling(10), settling(10)), stopped]})
    assert (found.found, found.cut_s) == (False, 200.0)
    assert "1 of 2 replications of one stopped at a limit" in found.sentence


def test_windows_in_which_nothing_ended_do_not_matter() -> None:
    latency_s = settling(50)
    latency_s[:20] = math.nan
    measured = run(settling(50), latency_s)
    measured.series.loc[measured.series["latency_mean_s"].isna(), "ok"] = 0
    assert 0.0 < find_warmup({"one": [measured]}).cut_s < 120.0
    nothing = run(settling(50), np.full(WINDOWS, math.nan))
    nothing.series["ok"] = 0
    assert find_warmup({"one": [nothing]}).found


def test_shorter_variants_must_settle_too() -> None:
    """A cut that lies in the second half of the shortest run is none."""
    short = run(settling(1)[:WINDOWS], settling(1), duration_s=300.0, stopped_at_s=300.0)
    short.series["window_start_s"] *= 0.3
    found = find_warmup({"long": [run(settling(150), settling(150))], "short": [short]})
    assert not found.found and found.cut_s == 150.0


def test_results_are_those_of_a_file_that_states_the_warm_up() -> None:
    """To the last bit, in every table; and one cut for all variants."""
    found = sim.run(scenario(rate=0.6, replications=2, duration=500.0))
    assert found.warmup is not None and found.warmup.cut_s > 0.0
    stated = sim.run(scenario(f"{found.warmup.cut_s!r}s", rate=0.6, replications=2, duration=500.0))
    assert {run.warmup_s for run in found.runs} == {found.warmup.cut_s}
    pd.testing.assert_frame_equal(scope_table(found), scope_table(stated))
    pd.testing.assert_frame_equal(gauge_table(found), gauge_table(stated))
    pd.testing.assert_frame_equal(window_table(found), window_table(stated))
    assert found.models == stated.models
    assert stated.warmup is None


def test_overload_says_that_no_steady_state_was_shown() -> None:
    results = sim.run(scenario(rate=1.2, replications=2, duration=600.0))
    assert results.warmup is not None and not results.warmup.found
    assert results.warmup.sentence.startswith("no steady state shown: ")
    assert " of plain still changes" in results.warmup.sentence
    for estimate in results._estimates("plain", "users").values():
        assert NO_STEADY_STATE in estimate.reason
    assert results._estimates("plain", "users")["latency_mean_s"].value > 0.0


def test_overload_that_stops_keeps_its_results() -> None:
    results = sim.run(scenario(rate=1.5, replications=2, limit=500))
    assert results.warmup is not None and not results.warmup.found
    assert "stopped at a limit" in results.warmup.sentence
    assert set(results.unstable()) == {"plain"}
    assert results._estimates("quick", "users")["throughput_per_s"].value == pytest.approx(1.5, rel=0.1)
    throughput = results._estimates("plain", "users")["throughput_per_s"]
    assert throughput.value == pytest.approx(1.0, rel=0.1)
    assert throughput.reason.startswith("no steady state shown; all 2 replications stopped at a limit")


@pytest.mark.parametrize("workers", [1, None])
def test_the_first_pass_counts_as_progress(workers: int | None) -> None:
    seen: list[Progress] = []
    sim.run(scenario(replications=2, duration=200.0), workers=workers, progress=seen.append)
    assert {p.jobs for p in seen} == {8}
    assert seen[-1].completed_share == 1.0 and seen[-1].done == 8
    assert [p.completed_share for p in seen] == sorted(p.completed_share for p in seen)
    assert [p.done for p in seen] == sorted(p.done for p in seen)


@pytest.mark.slow
def test_the_bias_of_a_start_from_empty_is_removed() -> None:
    """The truth is 10 s. Measured from empty, the interval lies below it; behind MSER-5's cut it holds it."""
    cut, uncut, warmup = filling(seed=1)
    assert warmup.found and 200.0 <= warmup.cut_s <= 1500.0
    assert uncut.high < 10.0
    assert cut.low <= 10.0 <= cut.high
    from_empty = sim.run(load_text(HUNDRED_SERVERS.format(warmup="0s"), "filling.yaml"), seed=1)
    assert uncut == from_empty._estimates("baseline", "users")["latency_mean_s"]


@pytest.mark.slow
def test_the_bias_of_a_start_from_empty_is_removed_again_and_again() -> None:
    """Of 20 experiments those that find a cut cover the truth, at least 85 % of them; at most a fifth say that no
    steady state was shown, since 3000 s are few for a queue that takes 400 s to forget.

    Measured from empty, the mean over 3000 s is about 0.33 s low (what the queue lacks adds up to ρ/(1-ρ)³ seconds)
    and the intervals reach about as far: every second one lies below the truth."""
    found = [filling(seed) for seed in range(1, 21)]
    steady = [(cut, uncut) for cut, uncut, warmup in found if warmup.found]
    covered = sum(cut.low <= 10.0 <= cut.high for cut, _ in steady)
    uncovered = sum(uncut.high < 10.0 for _, uncut in steady)
    print(len(steady), covered, uncovered, np.mean([cut.value for cut, _ in steady]))
    assert len(steady) >= 16
    assert covered >= 0.85 * len(steady)
    assert uncovered >= len(steady) / 3
    assert np.mean([cut.value for cut, _ in steady]) == pytest.approx(10.0, rel=0.01)
    assert np.mean([uncut.value for _, uncut in steady]) < 9.8


HUNDRED_SERVERS = """
scenario: filling
run: {{duration: 3000s, window: 3000s, warmup: {warmup}, replications: 8, drain: 10000s}}
services:
  counter: {{instances: 100, concurrency: {{threads: {{workers: 1}}}}, cpu: exponential(1s)}}
traffic:
  users: {{to: counter, arrivals: poisson(90/s), balance: random}}
"""


@cache
def filling(seed: int) -> tuple[Estimate, Estimate, Warmup]:
    """A hundred single servers at 90 %, each M/M/1, from empty: mean latency with the cut and without, and the cut.

    The pilot pass measures the same runs from time 0, so it gives the latency without the cut.
    """
    with patch.object(execution, "find_warmup", wraps=find_warmup) as spy:
        results = sim.run(load_text(HUNDRED_SERVERS.format(warmup="auto"), "filling.yaml"), seed=seed)
    pilot_runs = spy.call_args.args[0]["baseline"]
    spy.reset_mock()  # a mock is cyclic garbage, which would keep the runs in memory
    uncut = scope_estimates(pilot_runs, "source", "users")["latency_mean_s"]
    assert results.warmup is not None
    return results._measured("baseline", "users")["latency_mean_s"], uncut, results.warmup
