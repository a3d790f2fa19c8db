"""Calibration recovers a capacity that is known, from queueing theory or from a real system, and keeps a range."""

import math
from pathlib import Path

import pytest

from sim.engine import simulate
from sim.importers.calibration import evaluation
from sim.importers.calibration.calibrate import calibrate
from sim.importers.calibration.parameters import parameter_from_unknown
from sim.importers.loadtests.reading import read_load_tests
from sim.importers.loadtests.stage import Stage
from sim.scenario.variants.unknowns import Unknown

DATA = Path(__file__).parents[2] / "importers/loadtests/data"
SERVER = """\
services:
  api: {cores: 1, scheduler: none, cpu: exponential(%s)}
traffic:
  users: {to: api, arrivals: poisson(5/s)}
"""
UNDECIDED = """\
services:
  api: {cores: 2, scheduler: none, cpu_share: 50%, io: exponential(20ms)}
traffic:
  users: {to: api, arrivals: poisson(5/s)}
recorded: {rate: 5/s}
unknowns:
  services.api.cpu_share: {pessimistic: 100%, optimistic: 0%, narrow: its CPU metric or one load test}
  services.api.cores: {pessimistic: 1, optimistic: 8}
"""
DJANGO = """\
services:
  web:
    cores: 1
    concurrency: {threads: {workers: 3}}
    steps: [{cpu: {lognormal: {mean: 10ms, cv: 0.5}}}, {call: db}]
  db: {cpu: exponential(3ms), io: exponential(2ms)}
traffic:
  users: {to: web, arrivals: poisson(10/s)}
"""


@pytest.fixture(autouse=True)
def _short_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(evaluation, "MAX_REQUESTS", 4000)


def open_stage(rate_per_s: float) -> Stage:
    """Return a stage of an M/M/1 queue that serves 50 requests a second."""
    return Stage(source="open", rate_per_s=rate_per_s, duration_s=120.0, mean_s=1.0 / (50.0 - rate_per_s))


SATURATED = Stage(source="closed", users=10, throughput_per_s=50.0, mean_s=0.2)
OVERLOADED = Stage(source="overloaded", rate_per_s=70.0, duration_s=30.0, throughput_per_s=50.0, mean_s=6.0)


@pytest.mark.slow
@pytest.mark.parametrize("guess, highest", [("2ms", SATURATED), ("90ms", OVERLOADED)])
def test_a_wrong_cpu_time_is_corrected(guess: str, highest: Stage) -> None:
    result = calibrate(SERVER % guess, "mine.yaml", [open_stage(10), open_stage(30), highest])
    assert [change.key for change in result.changed] == ["services.api.cpu_scale"]
    saturation = result.saturation
    assert saturation.value == pytest.approx(50.0, rel=0.05)
    assert 0.9 < saturation.low / saturation.value < 0.95 and 1.05 < saturation.high / saturation.value < 1.1
    assert result.scenario.origins["services.api.cpu_scale"].basis == "inferred"
    assert not result.warnings


def test_a_right_scenario_keeps_its_values_and_its_faults_are_left_out() -> None:
    text = SERVER % "20ms" + "failures:\n  down: {at: 1s, crash: api, for: 50s}\n"
    result = calibrate(text, "mine.yaml", [open_stage(10), SATURATED])
    assert (result.changed, result.warnings) == ((), ())
    assert result.text.startswith(text)


@pytest.mark.slow
def test_unknowns_are_fitted_and_narrowed() -> None:
    result = calibrate(UNDECIDED, "fitted.yaml", [open_stage(10), open_stage(30), SATURATED])
    assert math.isinf(result.saturation_before.high)
    assert {change.key: change.new for change in result.changed}["services.api.cores"] == "1"
    assert 44.0 < result.saturation.low < 49.0 and 51.0 < result.saturation.high < 58.0
    assert result.scenario.recorded is not None and result.scenario.recorded.peak == 50.0
    assert "one load test" not in result.text


@pytest.mark.slow
def test_low_loads_raise_the_lower_end_and_keep_the_upper_one() -> None:
    stages = [Stage(source="flat", rate_per_s=rate, mean_s=0.02) for rate in (10.0, 70.0)]
    result = calibrate(UNDECIDED, "fitted.yaml", stages)
    assert result.saturation_before.low == pytest.approx(50.0)
    assert result.saturation.low > 70.0 and math.isinf(result.saturation.high)
    assert not result.is_near_saturation


def test_times_in_series_cannot_be_told_apart() -> None:
    text = """\
services:
  api: {steps: [{io: 10ms}, {call: db}]}
  db: {io: 10ms}
traffic:
  users: {to: api, arrivals: poisson(5/s)}
"""
    result = calibrate(text, "mine.yaml", [Stage(source="slow", rate_per_s=5.0, mean_s=0.06)])
    assert [set(group) for group in result.undetermined] == [{"services.api.io_scale", "services.db.io_scale"}]
    assert result.stages[0].after.mean_s == pytest.approx(0.06, rel=0.1)


@pytest.mark.slow
def test_contradicting_stages_give_a_warning() -> None:
    slow = Stage(source="disturbed", rate_per_s=12.0, mean_s=0.9)
    result = calibrate(SERVER % "20ms", "mine.yaml", [open_stage(10), slow, open_stage(30), SATURATED])
    assert result.saturation.value == pytest.approx(50.0, rel=0.07)
    assert "still misses the stage at 12/s (disturbed)" in result.warnings[0]


def test_users_who_are_rejected_at_once_do_not_spin() -> None:
    text = (SERVER % "20ms").replace("cores: 1,", "cores: 1, concurrency: {threads: {workers: 1, queue: 8}},")
    (stage,) = calibrate(text, "mine.yaml", [SATURATED]).stages
    assert stage.before.error_share is not None and 0.0 < stage.before.error_share < 0.99


def test_errors_at_every_load_are_not_taken_for_saturation() -> None:
    result = calibrate(SERVER % "5ms", "mine.yaml", read_load_tests([DATA / "locust_stats_history.csv"]))
    assert result.saturation.value == pytest.approx(49.0, rel=0.05)
    assert "At low load 10 % of the requests failed" in result.warnings[-1]


@pytest.mark.slow
def test_the_capacity_of_a_real_django_site() -> None:
    result = calibrate(DJANGO, "mine.yaml", read_load_tests([DATA / "django-k6.json.zst", DATA / "django-wrk.txt"]))
    assert result.saturation.value == pytest.approx(35.5, rel=0.1)  # measured separately, with 6 users
    assert result.saturation.low < 35.5 < result.saturation.high


@pytest.mark.slow
@pytest.mark.parametrize("start", ["cores: 1, cpu_share: 100%", "cores: 2, cpu_share: 50%"])
def test_mildly_rising_latency_is_extrapolated_mildly(start: str) -> None:
    """The medians are those of DeathStarBench's hotel application, which has 31.4 ms at 100/s."""
    times_ms = [4.3, 5.4, 3.2, 2.1, 2.1, 1.6, 1.1, 1.1, 0.7, 0.5]
    lines = ["traffic: {users: {to: s0, arrivals: poisson(100/s)}}", "services:"]
    for n, time_ms in enumerate(times_ms):
        calls = "".join(f", {{call: s{callee}}}" for callee in range(1, 10) if n == 0)
        lines.append(f"  s{n}: {{{start}, steps: [{{io: {{lognormal: {{mean: {time_ms}ms, cv: 0.6}}}}}}{calls}]}}")
    lines.append("unknowns:")
    for n in range(10):
        lines.append(f"  services.s{n}.cpu_share: {{pessimistic: 100%, optimistic: 0%}}")
        lines.append(f"  services.s{n}.cores: {{pessimistic: 1, optimistic: 8}}")
    stages = [
        Stage(source="traces", rate_per_s=rate, quantiles_s={0.5: p50_s}, endpoints=("s0.main",))
        for rate, p50_s in ((24.0, 0.0209), (47.0, 0.0251), (68.0, 0.0291))
    ]
    scenario = calibrate("\n".join(lines), "hotel.yaml", stages).scenario
    run = simulate(scenario.resolve(scenario.baseline))
    assert run.scope("source", "users").latency.quantile_s(0.5) == pytest.approx(0.0314, rel=0.15)


@pytest.mark.parametrize(
    "pessimistic, own, optimistic, among",
    [
        ("1", "2", "4", ["1", None, "3", "4"]),
        ("{threads: {workers: 4}}", None, None, ["{threads: {workers: 4}}", "{threads: {workers: 16}}", None]),
        ("exponential(1s)", "exponential(500ms)", None, ["exponential(1s)", None]),
        ("event_loop", "goroutines", None, ["event_loop", None]),
    ],
)
def test_candidates_run_from_pessimistic_to_optimistic(
    pessimistic: str, own: str | None, optimistic: str | None, among: list[str | None]
) -> None:
    parameter = parameter_from_unknown(Unknown("services.api.key", pessimistic, optimistic), own)
    assert [value for value in parameter.values if value in among] == among
    assert (parameter.values[0], parameter.values[-1]) == (among[0], among[-1])
    assert parameter.deviations[parameter.start] == 0.0 and list(parameter.deviations) == sorted(parameter.deviations)
