"""The analysis of bandwidths and disks agrees with the simulation: idle times, utilizations and the default drain."""

import math

import pytest

from sim.model import Model
from sim.scenario import load_text
from sim.scenario.analysis import explain
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.notes import raise_notes_as_errors
from tests.scenario.analysis.simulate import run_for

ZONES = """
nodes: {near: {zones: a, cores: 4}, far: {zones: b, cores: 4}}
network: {across_zones: {latency: 20ms, bandwidth: 100Mbps}}
services:
  web: {nodes: near, steps: [{call: api}]}
  api: {nodes: far, io: 1ms, response: 1MB}
traffic: {users: {to: web, arrivals: constant(0.02/s)}}
"""
LINK, CALL = "network.across_zones", "services.web.steps.0"
UNLIMITED = f"{LINK}.bandwidth=null"
CHAIN = (
    "network={topology: {graph: {latency: 2ms, links: [{between: [a, x], bandwidth: 1Gbps}, "
    "{between: [x, y], bandwidth: 20Mbps}, {between: [y, b], bandwidth: 50Mbps SHARING}]}}}"
)
ON_VERTICES = ["nodes={near: {at: a}, far: {at: b}}"]


def model_of(*changes: str, text: str = ZONES) -> Model:
    return load_text(text, "f.yaml", changes).resolve("baseline")


def disk(settings: str, operation: str) -> list[str]:
    return [f"nodes.far.disk={settings}", f"services.api={{nodes: far, steps: [{{disk: {operation}}}]}}"]


IDLE = {
    **{f"response of {size}": [f"services.api.response={size}"] for size in ("1kB", "14kB", "20kB", "200kB", "30MB")},
    "first_come": [f"{LINK}.sharing=first_come"],
    "short round trip": [f"{LINK}.latency=50us"],
    "no receive window": [f"{LINK}.bandwidth=10Gbps", "services.api.response=200MB"],
    "small window": ["network.transport={ideal: {receive_window: 64KiB}}"],
    "window below the first": ["network.transport={ideal: {receive_window: 4kB}}"],
    "window without a bandwidth": [UNLIMITED, "network.transport={ideal: {receive_window: 64KiB}}"],
    "udp": ["network.transport=udp"],
    "call bandwidth": [f"{CALL}.bandwidth=5Mbps"],
    "call bandwidth within a node": [f"{CALL}.bandwidth=5Mbps", "services.api.nodes=near"],
    "within a node": ["network.same_zone={latency: 1ms, bandwidth: 1Mbps}", "services.api.nodes=near"],
    "interfaces": ["nodes.near.bandwidth=30Mbps", "services.api.bandwidth=10Mbps"],
    "interfaces alone": [UNLIMITED, "nodes.near.bandwidth=30Mbps", "nodes.far.bandwidth=1Gbps"],
    "client without a location": ["traffic.users.to=api", "nodes.far.bandwidth=10Mbps"],
    "slow client": ["traffic.users.to=api", "traffic.users.from={zone: a}", "traffic.users.bandwidth=2Mbps"],
    "three links": [*ON_VERTICES, CHAIN.replace(" SHARING", "")],
    "fair and first_come": [*ON_VERTICES, CHAIN.replace(" SHARING", ", sharing: first_come")],
    "access above 1 / iops": disk("{access: 5ms, iops: 1000}", "4kB"),
    "access below 1 / iops": disk("{access: 1ms, iops: 100, fsync: 2ms}", "{bytes: 4kB, sync: true}"),
    "blocks": disk("{access: 1ms, iops: 100, throughput: 500MB/s}", "20MB"),
}


@pytest.mark.parametrize("name", IDLE)
def test_the_latency_of_a_lone_request_on_a_path_in_steady_use_is_exact(name: str) -> None:
    """One user keeps the path's window open. Only the first requests, which are slower, find it idle."""
    steady = model_of(*IDLE[name], "traffic.users.arrivals={closed: {users: 1, think: 20ms}}")
    measured_s = run_for(steady, 20.0, drain_s=50.0).scope("source", "users").latency.min_s
    assert explain(model_of(*IDLE[name])).source("users").latency_s == pytest.approx(measured_s, rel=1e-3)


def test_a_lossy_path_is_limited_by_the_mathis_formula() -> None:
    """The few retransmissions of the last packets are not calculated, nor is the growth of the window until the
    first loss. Each takes a few tenths of a second, of more than 300 s."""
    model = model_of(f"{LINK}.loss=0.5%", "services.api.response=200MB")
    measured_s = run_for(model, 1000.0, drain_s=500.0).scope("source", "users").latency.mean_s
    assert explain(model).source("users").latency_s == pytest.approx(measured_s, rel=0.002)


FABRIC = """
nodes: {near: {count: 2, at: [host-1, host-3]}, far: {count: 3, at: [host-2, host-4, host-16]}}
network: {topology: {fat_tree: {k: 4, latency: 10us, bandwidth: 100Mbps}}}
services:
  web: {nodes: near, instances: 2, steps: [{call: api, balance: random}]}
  api: {nodes: far, instances: 3, io: 1ms, request: 5kB, response: 40kB}
traffic: {users: {to: web, arrivals: poisson(200/s)}}
"""
SPREAD = [
    "services.web.instances=4",
    "services.api.instances=4",
    "services.api.response=40kB",
    f"{CALL}.balance=random",
]
LOAD = "traffic.users.arrivals=poisson(200/s)"
LOADED = {
    "equal routes": model_of(text=FABRIC),
    "racks": model_of(
        LOAD, *SPREAD, "nodes={near: {zones: a, count: 4, racks: 2}, far: {zones: b, count: 4, racks: 4}}"
    ),
    "interfaces": model_of(
        LOAD, *SPREAD, "nodes.near.count=2", "nodes.near.bandwidth=100Mbps", "services.api.bandwidth=50Mbps"
    ),
    "shared nodes": model_of(
        LOAD,
        *SPREAD,
        "services.api.nodes=near",
        "nodes={near: {count: 2, bandwidth: 100Mbps}}",
        "network={same_zone: {latency: 1ms, bandwidth: 100Mbps}}",
    ),
    "iops": model_of(LOAD, *disk("{access: 20ms, iops: 500, fsync: 1ms}", "{bytes: 4kB, sync: true}")),
}


@pytest.mark.parametrize("name", LOADED)
def test_every_gauge_has_its_calculated_utilization(name: str) -> None:
    """Each link carries at least 1 in 24 of 12,000 requests, so its count is Poisson with a mean of at least 500."""
    stations = explain(LOADED[name]).stations
    calculated = {(one.kind, one.name): one.utilization for one in stations if one.kind in ("link", "disk")}
    gauges = run_for(LOADED[name], 61.0, warmup_s=1.0).gauges
    measured = {(one.kind, one.name): one.utilization for one in gauges if one.kind in ("link", "disk")}
    assert calculated == pytest.approx({key: use for key, use in measured.items() if use}, rel=4.0 / math.sqrt(500))


def test_slow_clients_hold_the_workers_of_a_service_without_buffering() -> None:
    model = model_of(
        "traffic.users={to: api, arrivals: constant(2/s), bandwidth: 8Mbps}",
        "services.api={io: 100ms, request: 500kB, response: 1MB, buffering: false}",
        "services.api.concurrency={threads: {workers: 8}}",
    )
    gauge = next(
        one for one in run_for(model, 110.0, warmup_s=10.0).gauges if one.name == "api-1" and one.kind == "instance"
    )
    calculated = explain(model).station("api-1", "workers").utilization
    assert 8 * calculated == pytest.approx(gauge.in_system_mean - gauge.queue_mean, rel=0.03)


@pytest.mark.parametrize("arrivals", ["{once: 50s}", "constant(0.02/s)"])
def test_the_default_drain_lets_a_transfer_finish(arrivals: str) -> None:
    changes = "run.duration=60s", "traffic.users.to=api", "traffic.users.from={zone: a}", "services.api.response=500MB"
    assert model_of(*changes, f"traffic.users.arrivals={arrivals}").run.drain_s >= 40.0


def test_explain_shows_the_settings() -> None:
    changes = "nodes.far.bandwidth=2Gbps", "services.api.bandwidth=3Gbps", f"{CALL}.bandwidth=4Gbps"
    text = str(
        explain(
            model_of(
                *changes,
                f"{LINK}.buffer=250kB",
                "network.same_zone={latency: 1ms, bandwidth: 5Gbps, sharing: first_come}",
            )
        )
    )
    assert all(
        part in text for part in ("2Gbps", "api-1 (3Gbps)", "4Gbps", "250kB", "first_come", "node far-1 → network")
    )


def test_a_bandwidth_within_a_zone_has_a_note_that_is_no_error() -> None:
    shared = "network.same_zone={latency: 1ms, bandwidth: 1Gbps}"
    (note,) = scenario_notes(load_text(ZONES, "f.yaml", [shared]))
    assert str(note).startswith("Note: network.same_zone.bandwidth is one link") and "entry of nodes" in str(note)
    raise_notes_as_errors([note])
    assert not scenario_notes(load_text(ZONES, "f.yaml", [shared, "nodes.far.bandwidth=1Gbps"]))
