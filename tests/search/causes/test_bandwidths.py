"""`Why` and `Fix` change the key that limits a transfer or a disk."""

import pytest

import sim
from sim.answer.causes.cause import RootCause

SYSTEM = """
run: {duration: 15s, warmup: 2s, drain: 3s, replications: 2}
nodes: {near: {zones: a, cores: 4}, far: {zones: b, cores: 4}}
network: {across_zones: {latency: 10ms, bandwidth: 10Gbps}}
services:
  web: {nodes: near, steps: [{call: api}]}
  api: {nodes: far, io: 1ms, response: 100kB}
traffic: {users: {to: web, arrivals: poisson(50/s), timeout: 2s, slo: {latency: 300ms}}}
"""
BULK = [
    "services.api.response=1kB",
    "services.blob={nodes: far, io: 1ms, response: 50MB}",
    "traffic.backup={to: blob, from: {zone: a}, arrivals: {once: 3s}}",
    "network.across_zones.bandwidth=50Mbps",
]
CASES = {
    "nodes.far.bandwidth": ["nodes.far.bandwidth=35Mbps"],
    "services.api.bandwidth": ["services.api.bandwidth=35Mbps"],
    "network.across_zones.bandwidth": [
        "network.across_zones.bandwidth=35Mbps",
        "nodes.far.racks=1",
        "nodes.far.bandwidth=1Gbps",
    ],
    "network.across_zones.buffer": [*BULK, "network.across_zones.buffer=5MB"],
    "network.across_zones.sharing": [*BULK, "network.across_zones.sharing=first_come"],
    "services.web.steps.0.bandwidth": ["services.web.steps.0.bandwidth=2Mbps"],
    "services.web.calls.api.transport": ["network.transport={ideal: {receive_window: 4kB}}"],
    "nodes.far.disk.iops": ["nodes.far.disk={iops: 45}", "services.api={nodes: far, steps: [{disk: 4kB}]}"],
    "services.api.buffering": [
        "traffic.users.to=api",
        "traffic.users.bandwidth=8Mbps",
        "services.api.buffering=false",
        "services.api.concurrency={threads: {workers: 4}}",
    ],
}


def cause_of(*changes: str) -> RootCause:
    return sim.why(sim.run(sim.load_text(SYSTEM, "f.yaml", changes), workers=1))["baseline"]


@pytest.mark.parametrize("key", CASES)
def test_the_fix_changes_the_limiting_key(key: str) -> None:
    cause = cause_of(*CASES[key])
    assert cause.fix and [change.partition("=")[0] for change in cause.fix.changes] == [key], cause


def test_the_bandwidth_of_clients_is_a_cause_but_no_fix() -> None:
    cause = cause_of("traffic.users.to=api", "traffic.users.bandwidth=2Mbps")
    assert cause.is_confirmed and cause.factors[0].mechanism == "call bandwidth" and not cause.fix, cause
