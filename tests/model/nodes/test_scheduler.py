"""CPU limits, requests and time slices, checked against worked examples and a stepwise model of Linux's rule."""

import os
import subprocess
import sys
from dataclasses import replace

import numpy as np
import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine import Simulation
from sim.experiment.store import save_results
from sim.model import Model, Service
from sim.model.machines import Cgroup, Scheduler, Threads
from tests.answer.printed import lines_of
from tests.model.nodes.told import ends, run_of
from tests.validation.reference.build import cpu, crash, node, pause, service, source, story


def having(made: Service, cgroup: Cgroup | None = None, scheduler: Scheduler | None = None) -> Service:
    cores = cgroup and cgroup.limit
    return replace(
        made,
        instances=tuple(replace(i, cores=cores or i.cores, cgroup=cgroup, scheduler=scheduler) for i in made.instances),
    )


def limited(work_s: float, arrivals: list[float], *faults: object) -> Model:
    """Half a core of four."""
    x = having(service("x", cpu(work_s)), Cgroup(0.5))
    return story(node(cores=4), x, source("u", "x.e", arrivals), *faults)


def first_period_end_s() -> float:
    model = limited(1.0, [0.0])
    simulation = Simulation(replace(model, run=replace(model.run, record="none")))
    return float(simulation.tables.state["scheduler"][0]["period_end"])


def after_a_period_began(work_s: float, arrivals: list[float], faults: object = lambda at_s: ()) -> list[object]:
    """The ends of requests, or how they failed; all times count from the start of a period."""
    zero_s = first_period_end_s()
    found = ends(limited(work_s, [zero_s + at_s for at_s in arrivals], *faults(zero_s)))
    return [round(end_s - zero_s, 6) if outcome == "ok" else outcome for outcome, end_s in found]


def test_work_within_the_quota_runs_at_full_speed_and_more_waits_for_the_next_period() -> None:
    assert after_a_period_began(0.03, [0.01, 0.05]) == [0.04, 0.11]
    assert after_a_period_began(0.05, [0.01]) == [0.06]
    assert after_a_period_began(0.18, [0.0001]) == [0.33]


def test_concurrent_bursts_use_the_quota_up_sooner() -> None:
    """Four cores take 50 ms in 12.5 ms; 7.5 ms of each burst are left for the next period."""
    assert after_a_period_began(0.02, [0.01] * 4) == [0.1075] * 4


def test_quota_that_was_not_used_is_lost() -> None:
    assert after_a_period_began(0.06, [0.81]) == [0.91]


def test_a_pause_uses_no_quota_and_a_crash_gives_none_back() -> None:
    assert after_a_period_began(0.05, [0.01], lambda at_s: [pause("x-0", at_s + 0.02, 0.03)]) == [0.09]
    assert after_a_period_began(0.06, [0.01], lambda at_s: [pause("x-0", at_s + 0.07, 0.05)]) == [0.13]
    assert after_a_period_began(0.06, [0.01, 0.3], lambda at_s: [crash("x-0", at_s + 0.07, 0.01)]) == ["reset", 0.41]


def test_the_time_at_the_limit_is_measured() -> None:
    """From 50 to 100 ms of three periods, in a run of 100 s."""
    run, _ = run_of(limited(0.18, [first_period_end_s() + 1e-9]))
    assert run.gauge_of["instance", "x-0"].throttled_share == pytest.approx(0.15 / 100)


@pytest.mark.slow
def test_each_request_ends_as_by_the_rule_step_by_step() -> None:
    step_s, work_s = 1e-5, 0.0317
    arrivals = np.cumsum(np.random.default_rng(3).integers(1, 14_000, 40))
    left, found, quota = {}, {}, 0.0
    for tick in range(int(arrivals[-1]) + 100_000):
        quota = 0.05 if tick % 10_000 == 0 else quota
        if len(left) + len(found) < len(arrivals) and arrivals[len(left) + len(found)] == tick:
            left[len(left) + len(found)] = work_s
        each = min(min(4, len(left)) * step_s, quota) / max(len(left), 1)
        quota -= sum(min(each, rest) for rest in left.values())
        for number in list(left):
            left[number] -= each
            if left[number] < 1e-10:
                found[number] = (tick + 1) * step_s
                del left[number]
    simulated = after_a_period_began(work_s, list(arrivals * step_s))
    assert simulated == pytest.approx([found[number] for number in range(len(arrivals))], abs=3 * step_s)
    assert max(np.array(simulated) - arrivals * step_s) > 0.1, "some were throttled"


def test_requests_divide_a_full_node() -> None:
    """3 : 1 until the first has done its second of work; the other then has 2/3 s left, and the whole core."""
    x, y = (having(service(name, cpu(1.0)), Cgroup(request=request)) for name, request in (("x", 0.3), ("y", 0.1)))
    model = story(node(cores=1), x, y, source("u", "x.e", [0.0]), source("v", "y.e", [0.0]))
    assert [end_s for _, end_s in ends(model)] == pytest.approx([4 / 3, 2.0])


@pytest.mark.parametrize("concurrency", [None, Threads(8)])
def test_bursts_take_turns(concurrency: Threads | None) -> None:
    """Three of 25 ms with slices of 10 ms: a b c a b c, and then 5 ms each. Two at once: a b, c a, b c, and a b, c."""
    for at_once, expected in ((1, [0.065, 0.07, 0.075]), (2, [0.035, 0.035, 0.04])):
        x = having(service("x", cpu(0.025), concurrency=concurrency), scheduler=Scheduler(0.01, at_once))
        assert [end_s for _, end_s in ends(story(x, source("u", "x.e", [0.0] * 3)))] == pytest.approx(expected)


def test_more_bursts_than_cores_share_the_cores() -> None:
    x = having(service("x", cpu(0.01)), scheduler=Scheduler(0.01, 2))
    found = ends(story(node(cores=1), x, source("u", "x.e", [0.0] * 3)))
    assert [end_s for _, end_s in found] == pytest.approx([0.02, 0.02, 0.03])


def scenario(api: str, rate: str = "5/s", duration: str = "60s") -> sim.scenario.Scenario:
    text = f"""
run: {{duration: {duration}, replications: 2}}
nodes: {{big: {{count: 4, cores: 32}}}}
services: {{api: {{nodes: big, {api}}}}}
traffic: {{users: {{to: api, arrivals: poisson({rate})}}}}
"""
    return sim.load_text(text, "s.yaml")


@pytest.mark.parametrize(
    "written, expected",
    [
        ("scheduler: go, cores: {limit: 4}", Scheduler(0.01, 4)),
        ("scheduler: go, cores: 500m", Scheduler(0.01, 2)),
        ("scheduler: go@1.24, cores: {limit: 4}", Scheduler(0.01, 32)),
        ("scheduler: go@1.24, cores: 4", Scheduler(0.01, 4)),
        ("scheduler: {go: {GOMAXPROCS: 8}}", Scheduler(0.01, 8)),
        ("scheduler: {CPython: {slice: 1ms}}", Scheduler(0.001, 1)),
        ("scheduler: {slice: 2ms}", Scheduler(0.002, 32)),
    ],
)
def test_how_many_run_at_once(written: str, expected: Scheduler) -> None:
    assert scenario(f"cpu: 1ms, {written}").resolve("baseline").services[0].instances[0].scheduler == expected


@pytest.mark.parametrize(
    "written, expected",
    [
        ("cpu: 2.74ms", Scheduler(0.003, 32)),
        ("cpu: 2.74ms, cores: 2, concurrency: {threads: {workers: 8}}", Scheduler(0.003, 2)),
        ("cpu: exponential(500us), cores: 500m", Scheduler(0.003, 32)),
        ("cpu: 1ms, scheduler: none", None),
        ("cpu: 3ms", Scheduler(0.003, 32, 0.004)),
        ("cpu: 3ms, concurrency: {threads: {workers: 8}}", None),
        ("cpu: 20ms", None),
        ("cpu: exponential(2ms)", None),
        ("steps: [{cpu: 1ms}, {repeat: {times: 2, steps: [{cpu: 90ms}]}}]", None),
        ("steps: [{cpu: 1ms}, {repeat: {times: 2, steps: [{cpu: 9ms}]}}]", Scheduler(0.003, 32, 0.004)),
        ("cpu: 1ms, concurrency: event_loop", None),
        ("io: 1ms", None),
    ],
)
def test_short_and_regular_bursts_take_turns_by_default(written: str, expected: Scheduler | None) -> None:
    assert scenario(written).resolve("baseline").services[0].instances[0].scheduler == expected


def test_short_bursts_wait_as_in_one_queue() -> None:
    """Pollaczek and Khinchine: 2 ms at a load of 60 % take 3.5 ms. Sharing the core evenly, they take 5 ms."""
    for written, mean_s in (("", 0.0035), (", scheduler: none", 0.005)):
        model = scenario(f"cpu: 2ms, cores: 1{written}", "300/s", "5min").resolve("baseline")
        assert Simulation(model).run().scope("source", "users").latency.mean_s == pytest.approx(mean_s, rel=0.03)


@pytest.mark.parametrize(
    "written, told",
    [
        ("scheduler: golang", "go | linux | cpython"),
        ("scheduler: {pyhton: {slice: 1ms}}", "go | linux | cpython"),
        ("cores: {request: 2, limit: 1}", "must be at most the limit of 1"),
        ("cores: {limits: 1}", "did you mean limit"),
    ],
)
def test_invalid_settings_are_rejected(written: str, told: str) -> None:
    with pytest.raises(ScenarioErrors) as caught:
        scenario(f"cpu: 1ms, {written}")
    assert told in str(caught.value)


def test_the_answer_explain_and_stored_results_report_throttling(tmp_path) -> None:
    half = scenario("cpu: 30ms, cores: {request: 100m, limit: 500m}")
    results = sim.run(half, workers=1)
    save_results(results, tmp_path)
    told = lines_of(results, "baseline")["Throttled"]
    assert told.startswith("api was throttled by its CPU limit for ")
    assert lines_of(sim.load_results(tmp_path), "baseline")["Throttled"] == told
    explained = sim.explain(half)
    assert explained.sources[0].latency_s == pytest.approx(0.03)
    assert explained.sources[0].saturation_per_s == pytest.approx(0.5 / 0.03)
    assert any("after 50 ms of CPU time in a period of 100 ms" in text for text in explained.limits)


def test_an_autoscaler_measures_against_the_request() -> None:
    """0.2 cores of work: at 50 % of 0.1 cores that takes four instances, or five; of 2 cores one."""
    scaled = "cpu: 2ms, autoscale: {kubernetes: {min: 1, max: 8, cpu: 50%}}, cores: "
    small, large = (
        sim.run(scenario(scaled + cores, "100/s", "10min"), workers=1)
        .select(service="api")
        .table("instances")
        .value.item()
        for cores in ("{request: 100m, limit: 2}", "{limit: 2}")
    )
    assert 3.5 < small < 5.0 and large == 1.0


@pytest.mark.slow
def test_every_mutant_is_caught() -> None:
    command = [sys.executable, "-m", "tests.model.nodes.scheduler_mutants"]
    done = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"NUMBA_DISABLE_JIT": "1"})
    assert done.returncode == 0 and done.stdout.count(": test_") == 5, done.stdout + done.stderr
