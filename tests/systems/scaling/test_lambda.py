"""The function platform: one instance per concurrent request, cold starts, throttling and idle instances."""

import re
from pathlib import Path

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine import Run, simulate
from sim.scenario import load_text
from sim.scenario.analysis.connections import connection_hazards
from sim.ui.cli import app
from tests.answer.busiest import busiest
from tests.ui.cli.command import CachingRunner

BURST = """
run: {duration: 10min, warmup: 0s, drain: 2min}
services:
  fn: {io: 1s, start: {boot: 2s}, autoscale: {lambda: {max: 100, idle: 10min}}}
traffic:
  users: {to: fn, arrivals: {every: {period: 1h, at: 5min, requests: 50, within: 100ms}}}
"""
LAMBDA, ARRIVALS = "services.fn.autoscale.lambda", "traffic.users.arrivals"


def run_with(changes: dict[str, str]) -> Run:
    return simulate(load_text(BURST, "burst.yaml", changes).resolve("baseline"))


def cold_starts(run: Run) -> int:
    return sum(event == "starting" for _, _, event, *_ in run.journal)


def test_each_request_of_a_burst_starts_its_own_instance() -> None:
    run = run_with({})
    users = run.scope("source", "users")
    assert users.total.outcomes["ok"] == cold_starts(run) == 50
    assert (users.latency.mean_s, users.latency.max_s) == pytest.approx((3.0, 3.0), rel=1e-3)


def test_provisioned_instances_are_warm_and_requests_beyond_the_limit_are_throttled() -> None:
    run = run_with({f"{LAMBDA}.min": "10", f"{LAMBDA}.max": "20", f"{LAMBDA}.idle": "5s"})
    users = run.scope("source", "users")
    assert (users.total.outcomes["ok"], users.total.outcomes["shed"], cold_starts(run)) == (20, 30, 10)
    assert users.latency.mean_s == pytest.approx(2.0, rel=1e-3)


@pytest.mark.parametrize("idle, starts", [("60s", 5), ("50s", 50)])
def test_instances_are_reused_until_they_have_been_idle_for_too_long(idle: str, starts: int) -> None:
    run = run_with({f"{LAMBDA}.idle": idle, ARRIVALS: "{every: {period: 1min, at: 1s, requests: 5}}"})
    assert cold_starts(run) == starts and run.scope("source", "users").total.outcomes["ok"] == 50


def test_an_abandoned_request_keeps_its_instance() -> None:
    changes = {"services.fn.io": "30s", "traffic.users.timeout": "5s", "traffic.users.retry": "{attempts: 2}"}
    assert cold_starts(run_with(changes)) == 100


def test_a_retry_finds_the_instance_whose_boot_outlasted_the_first_attempt() -> None:
    retry = "{attempts: 2, backoff: 1s}"
    run = run_with(
        {"traffic.users.timeout": "1.5s", "traffic.users.retry": retry, "traffic.users.balance": "finagle_peak_ewma"}
    )
    assert cold_starts(run) == 50 and run.scope("source", "users").latency.max_s == pytest.approx(3.5, rel=1e-3)


def test_a_crashed_instance_is_not_used() -> None:
    run = run_with({f"{LAMBDA}.min": "2", "failures": "{a: {at: 1s, crash: fn-1}, b: {at: 1s, crash: fn-3}}"})
    assert run.scope("source", "users").total.outcomes["ok"] == 50 and cold_starts(run) == 49


def test_the_share_of_throttled_requests_follows_erlang_b() -> None:
    """An offered load of 2 Erlang at 3 servers loses 4/19. The standard error for 30,000 requests is about 0.004."""
    changes = {f"{LAMBDA}.max": "3", "services.fn.io": "exponential(400ms)", "services.fn.start.boot": "10ms"}
    total = run_with(changes | {ARRIVALS: "poisson(5/s)", "run.duration": "100min"}).scope("source", "users").total
    assert total.outcomes["shed"] / total.offered == pytest.approx(4 / 19, abs=0.012)


def test_a_function_cannot_start_with_more_instances_than_its_min() -> None:
    with pytest.raises(DsimError, match="a function starts with its min"):
        load_text(BURST, "burst.yaml", {"services.fn.instances": "3"})


@pytest.mark.slow
def test_the_answer_names_the_concurrency_limit(tmp_path: Path) -> None:
    (file := tmp_path / "burst.yaml").write_text(BURST.replace("max: 100", "max: 20"))
    output = CachingRunner().invoke(app, ["run", str(file), "--workers", "1", "--replications", "2"]).stdout
    text = " ".join(output.split())
    assert re.search("concurrency limit of fn saturated .* held by users", text.partition("Resources")[2])
    assert re.search(r"\(share of all\) [\w: ]*throttled[\w ]* fn \S+ % Resources", text)
    assert "300 s all instances of fn begin to boot" in text
    arguments = ["run", str(file), "--workers", "1", "--replications", "2", "--why"]
    reruns = " ".join(CachingRunner().invoke(app, arguments).stdout.split())
    assert "60 % → 0 % services.fn.autoscale.lambda.max: 20 → 80" in reruns


def test_the_concurrency_limit_is_the_bottleneck_with_and_without_simulation() -> None:
    """100 instances, each of which a request holds for 1 s, saturate at 100 requests a second."""
    scenario = load_text(BURST, "burst.yaml", {ARRIVALS: "constant(40/s)", "run.duration": "40s", "run.warmup": "10s"})
    assert sim.explain(scenario).sources[0].saturation_per_s == pytest.approx(100.0)
    found = busiest(sim.run(scenario, workers=1, replications=1))
    assert found.name == "concurrency limit of fn" and found.utilization == pytest.approx(0.4, rel=0.02)


def test_few_connections_are_no_hazard_for_a_function() -> None:
    pinned = {"traffic.users.balance_by": "connection", "traffic.users.transport": "grpc-go"}
    hazards = connection_hazards(load_text(BURST, "burst.yaml", pinned).resolve("baseline"))
    assert not {hazard.kind for hazard in hazards} & {"few", "uneven"}


@pytest.mark.parametrize(
    "changes, per_s",
    [
        ({}, 100),
        ({f"{LAMBDA}.min": "10"}, 100),
        ({ARRIVALS: "constant(90/s)"}, 90),
        ({"services.fn.limit": "{token_bucket: {rate: 1000/s, burst: 9}}"}, 100),
        ({"services.fn.limit": "{token_bucket: {rate: 20/s, burst: 2}}", ARRIVALS: "constant(90/s)"}, 20),
    ],
)
def test_a_function_admits_ten_requests_a_second_per_unit_of_concurrency(changes: dict[str, str], per_s: int) -> None:
    fast = {"services.fn.io": "5ms", f"{LAMBDA}.max": "10", ARRIVALS: "poisson(400/s)"}
    run = run_with(fast | {"run": "{duration: 25s, warmup: 5s}"} | changes)
    assert run.scope("source", "users").throughput_per_s == pytest.approx(per_s, abs=0.15)
