"""Derived figures agree with direct simulation, on systems with several traffic classes."""

import math

import numpy as np
import pytest

import sim
from sim.engine.fault_free import FaultFreeRun
from sim.experiment.state_runs import simulate_requests
from sim.experiment.store import load_results
from sim.ui.page.content.time_series import traffic_series
from sim.ui.report.charts.time_series import group_series
from sim.ui.report.drawing.groups import plot_groups

QUOTES_AND_PAYMENTS = """
run: {duration: 20s, warmup: 0s, replications: 1, record: all}
services:
  api: {endpoints: {quote: [{io: exponential(10ms)}], pay: [{io: exponential(300ms)}]}}
traffic:
  quotes: {to: api.quote, arrivals: poisson(150/s)}
  payers: {to: api.pay, arrivals: poisson(15/s)}
"""
UNRELATED_FAULT = """
run: {duration: 150s, warmup: 10s, replications: 2}
judge_by: recovery
services:
  location: {concurrency: {threads: {workers: 2}}, cpu: 5ms}
  other: {concurrency: {threads: {workers: 1}}, cpu: 10ms}
traffic:
  drivers: {to: location, arrivals: {closed: {users: 500, think: 4s}}, timeout: 2s}
  riders: {to: other, arrivals: constant(20/s)}
failures:
  unrelated: {at: 60s, crash: other-1, for: 5s}
"""
BACKGROUNDS = (
    "{closed: {users: 500, think: 4s}}",
    "{closed: {users: 500, think: 4s, convoy: true}}",
    "{ramp: {from: 20/s, to: 390/s, at: 50s, over: 15s}}",
    "{steps: [{at: 0s, rate: 50/s}, {at: 60s, rate: 450/s}]}",
    "{every: {period: 66s, requests: 2000, within: 3s}}",
    "{diurnal: {mean: 200/s, amplitude: 90%, period: 160s, phase: 70%}}",
)
NODE_FAILURES = """
run: {duration: 60s, warmup: 10s, replications: 3}
nodes: {app: {count: 3, cores: 4}}
registry: kubernetes
services: {api: {nodes: app, instances: 3, cpu: 2ms}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 1s}}
failures:
  nodes: {crash: [app-1, app-2, app-3], mtbf: exponential(60d), mttr: 10min}
"""


def run(text, *overrides, **options):
    return sim.run(sim.load_text(text, "test", overrides), workers=1, **options)


def recovery_s(results):
    return results._measured("baseline")["recovery_s"].value


def test_the_page_draws_the_quantiles_of_all_recorded_requests():
    """Histogram bins and the rounding to three digits are each within 0.5 %."""
    rng, compared = np.random.default_rng(1), 0
    changes = [
        (
            f"traffic.payers.arrivals=poisson({rng.integers(2, 200)}/s)",
            f"traffic.payers.timeout={rng.integers(300, 2000)}ms",
        )
        for _ in range(3)
    ]
    for overrides in ((), *changes):
        results = run(QUOTES_AND_PAYMENTS, *overrides)
        drawn, requests = traffic_series(results.runs[0].windows, 1.0), results.requests()
        window = np.floor(requests["intended_s"] + requests["latency_s"])
        ranked_s = np.where(requests["outcome"] == "ok", requests["latency_s"], np.inf)
        for name, share in (("p50_s", 0.5), ("p99_s", 0.99)):
            for number, value_s in enumerate(drawn[name]):
                true_s = np.quantile(ranked_s[window == number], share, method="inverted_cdf")
                assert (math.inf if value_s < 0 else value_s) == pytest.approx(true_s, rel=0.01)
                compared += 1
    assert compared == 160


def test_a_plot_omits_a_p99_that_only_the_fast_runs_have():
    results = run(QUOTES_AND_PAYMENTS, "run.record=none", replications=3)
    for older in results.runs:
        older._flow_periods = None  # as in 0.6.0, which kept only the percentiles of each window
    for slow in results.runs[1:]:
        columns = dict(slow.windows.columns_of_kind("source"))["quotes"]
        columns["p50_s"][5], columns["p99_s"][5] = 1.0, np.nan
    p99_s, p50_s = group_series(plot_groups(results, "quotes")[0], "quotes", results).latency_s
    assert np.isnan(p99_s[5]) and (p50_s <= p99_s).sum() == 19


@pytest.mark.parametrize("arrivals", BACKGROUNDS)
def test_traffic_that_a_fault_cannot_reach_has_no_recovery(arrivals):
    results = run(UNRELATED_FAULT, f"traffic.drivers.arrivals={arrivals}")
    assert recovery_s(results) == 0.0


@pytest.mark.slow
def test_the_recovery_ends_with_the_last_request_that_the_fault_delays():
    """The measure has a resolution of one window, and ignores a single abnormal one."""
    rng, compared = np.random.default_rng(2), 0
    for arrivals in 2 * BACKGROUNDS:
        for_s, rate = rng.integers(8, 20), rng.integers(30, 70)
        traffic = f"traffic.drivers.arrivals={arrivals}", f"traffic.riders.arrivals=constant({rate}/s)"
        paused, calm = (
            run(UNRELATED_FAULT.replace("crash", "pause"), *traffic, "run.record=all", fault, replications=1)
            for fault in (f"failures.unrelated.for={for_s}s", "failures=null")
        )
        pairs = paused.requests().merge(calm.requests(), on=["source", "index"], suffixes=("", "_calm"))
        delayed = pairs[pairs["latency_s"] > 1.5 * pairs["latency_s_calm"]]
        true_s = (delayed["intended_s"] + delayed["latency_s"]).max() - 60 - for_s
        assert recovery_s(paused) == pytest.approx(true_s, abs=1.0)
        compared += true_s > 2.0
    assert compared == 12


def test_users_whom_an_outage_has_synchronized_recover_but_those_who_hang_do_not():
    assert (
        recovery_s(run(UNRELATED_FAULT.replace("crash: other-1", "pause: location"), "services.location.cpu=0.1ms"))
        <= 2.0
    )
    dead_host = "nodes.host={count: 1}", "services.location.nodes=host", "traffic.drivers.timeout=null"
    assert recovery_s(run(UNRELATED_FAULT.replace("other-1", "host-1"), *dead_host)) < 10.0
    # Without resends, users without a timeout wait for ever.
    without_resends = *dead_host, "network.transport=udp"
    assert recovery_s(run(UNRELATED_FAULT.replace("other-1", "host-1"), *without_resends)) == math.inf


def retried_calls(arrivals, attempts, for_s):
    """While `other` is down, riders call `location` once per attempt."""
    return run(
        UNRELATED_FAULT,
        "services.location.cpu=0.1ms",
        "services.other.cpu=1ms",
        "services.api={steps: [{call: location}, {call: other}]}",
        f"traffic.riders={{to: api, arrivals: constant(300/s), retry: {{attempts: {attempts}}}}}",
        f"traffic.drivers.arrivals={arrivals}",
        "traffic.drivers.to=api",
        f"failures.unrelated.for={for_s}s",
    )


def test_clear_cases_need_no_fault_free_run(monkeypatch):
    monkeypatch.setattr(FaultFreeRun, "windows", property(lambda _: pytest.fail("simulated again")))
    assert recovery_s(run(UNRELATED_FAULT)) == 0.0


def test_saved_results_keep_the_fault_free_run(tmp_path):
    run(UNRELATED_FAULT, f"traffic.drivers.arrivals={BACKGROUNDS[3]}", directory=tmp_path / "saved")
    loaded = load_results(tmp_path / "saved")
    assert recovery_s(loaded) == 0.0


@pytest.mark.slow
def test_a_state_is_as_available_as_a_direct_run_of_it():
    """The failover takes 50 s, give or take a lease period of 10 s, which is a third of 10 / 600 of the requests."""
    states = sim.states(sim.load_text(NODE_FAILURES, "test"), years=20, replications=3)
    one_down = NODE_FAILURES.partition("failures:")[0] + "failures: {node: {at: 60s, crash: app-1, for: 10min}}"
    direct = run(one_down, "run.duration=11min", "run.warmup=60s")._measured("baseline")["availability"]
    assert simulate_requests(states).runs[1].availability["users"].value == pytest.approx(
        direct.value, abs=10 / 600 / 3
    )


@pytest.mark.slow
def test_weighted_states_lose_as_many_requests_as_a_direct_run():
    """Failovers, boots, outages of random length, and a service that runs on only one of the nodes."""
    rng, compared = np.random.default_rng(4), 0
    for registry in ("kubernetes", "null", "etcd"):
        mttr_s = rng.integers(40, 300)
        overrides = (
            f"registry={registry}",
            f"failures.nodes.mtbf=exponential({20 * mttr_s}s)",
            f"failures.nodes.mttr=exponential({mttr_s}s)",
            f"services.admin={{nodes: app, cpu: 1ms, start: {{boot: {rng.integers(10, 60)}s}}}}",
            "traffic.users.arrivals=poisson(8/s)",
            "traffic.staff={to: admin, arrivals: poisson(2/s), timeout: 1s}",
            "traffic.devices={to: api, arrivals: {closed: {users: 10, think: 2s}}, timeout: 2s}",
        )
        weighted = simulate_requests(sim.states(sim.load_text(NODE_FAILURES, "test", overrides), years=0.1))
        direct = run(NODE_FAILURES, *overrides, f"run.duration={100 * mttr_s}s", "run.sampling=none", replications=20)
        for source, derived in weighted.availability.items():
            true = direct._measured("baseline", source)["availability"]
            spread = true.high - true.value  # the lower end also allows for unseen outages
            assert abs(derived.value - true.value) <= 1.5 * spread  # about three standard errors
            compared += spread < 0.4 * (1.0 - true.value)
    assert compared == 9
