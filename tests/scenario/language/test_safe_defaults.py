"""Defaults do not invent bursts or failures: closed-loop users, outside providers, and the drain of a run."""

import math

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine import simulate
from sim.scenario.diagnostics import scenario_notes

DRIVERS = """
run: {duration: 12s, warmup: 0s}
services: {location: {io: 1ms}}
traffic: {drivers: {to: location, arrivals: {closed: {users: 400, think: 4s}}}}
"""
PROVIDER = """
run: {duration: 4min, warmup: 10s}
nodes: {app: {count: 2, cores: 4}}
registry: kubernetes
services:
  api: {nodes: app, instances: 2, endpoints: {pay: [{call: payments}], health: [{cpu: 1ms}]}}
  payments: {io: {p50: 200ms, p99: 1500ms}}
traffic: {payers: {to: api.pay, arrivals: poisson(15/s)}}
failures:
  slow: {at: 40s, for: 2min, slow: payments, factor: 0.1}
"""
MACHINE_SHOP = """
run: {duration: 28d}
services: {repair: {concurrency: {threads: {workers: 1}}, io: 30min}}
traffic: {machines: {to: repair, arrivals: {closed: {users: 10, think: exponential(300min)}}}}
"""
CLOSED = "traffic.drivers.arrivals.closed"


def model(text, *overrides):
    return sim.load_text(text, "test", overrides).resolve("baseline")


def notes(text, *overrides):
    return " ".join(map(str, scenario_notes(sim.load_text(text, "test", overrides))))


def arrivals_per_second(*overrides):
    return dict(simulate(model(DRIVERS, *overrides)).windows.columns_of_kind("source"))["drivers"]["offered"]


@pytest.mark.parametrize("think", ["4s", "uniform(3.8s, 4.2s)"])
def test_regular_users_start_spread_over_their_think_time(think):
    """The users of one second are binomial with n = 400 and p = 1/4."""
    assert arrivals_per_second(f"{CLOSED}.think={think}") == pytest.approx(100, abs=4 * math.sqrt(75))


def test_a_convoy_starts_together_and_needs_a_regular_think_time():
    assert set(arrivals_per_second(f"{CLOSED}.convoy=true")) == {0, 400}
    assert "No effect" in notes(DRIVERS, f"{CLOSED}.convoy=true", f"{CLOSED}.think=exponential(4s)")


def test_kubernetes_does_not_take_a_slow_provider_out_of_service():
    cohort = simulate(model(PROVIDER)).scope("source", "payers").cohort
    assert cohort.good == cohort.offered > 0
    assert not notes(PROVIDER)


@pytest.mark.parametrize(
    "change, warns",
    [
        ("services.payments.nodes=app", False),
        ("services.payments.readiness_probe={period: 5s}", False),
        ("services.payments.concurrency={threads: {workers: 50}}", True),
        ("registry=consul", False),  # a default probe does not wait for the slow steps
        ("registry=consul;services.payments.concurrency={threads: {workers: 50}}", True),
    ],
)
def test_a_probed_backend_gets_a_warning_if_it_may_be_a_provider(change, warns):
    assert "payments" in {probe.service for probe in model(PROVIDER, *change.split(";")).probes}
    assert ("probes payments" in notes(PROVIDER, *change.split(";"))) == warns


@pytest.mark.parametrize(
    "overrides",
    [
        (),
        ("traffic.machines.arrivals=poisson(1.6/h)",),
        ("run.duration=10min", "services.repair.io=500ms", "traffic.machines.arrivals.closed={users: 99, think: 1s}"),
    ],
)
def test_slow_work_is_not_cut_off_by_the_default_drain(overrides):
    def unfinished(*drain):
        shop = model(MACHINE_SHOP, *overrides, *drain)
        return sum(simulate(shop, number).scope("source", "machines").cohort.unfinished for number in range(3))

    assert unfinished() == 0 < unfinished("run.drain=30s")


def test_ordinary_latencies_keep_the_usual_drain():
    assert model(PROVIDER).run.drain_s == 30.0


def test_the_drain_is_not_estimated_for_a_file_with_unreadable_parts() -> None:
    text = """
nodes: four
services: {api: {cpu: 40ms, nodes: meta}}
traffic: {users: {to: api, arrivals: {closed: {think: 4s, users: 2000}}}}
"""
    with pytest.raises(DsimError, match="nodes"):
        sim.load_text(text, "bad.yaml")
