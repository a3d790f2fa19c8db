"""Throughput, backlog and cut networks of a real Redis; see the README beside this."""

import json
from pathlib import Path
from statistics import fmean

import pytest

import sim
from sim.engine import simulate
from sim.engine.measures.lost_writes import lost_writes

MEASURED = json.loads((Path(__file__).parent / "data/redis_load.json").read_text("utf-8"))
SYSTEM = """
run: {{duration: {duration}, warmup: 0s, window: {window}}}
nodes: {{near: {{zones: [a]}}, far: {{zones: [b]}}, others: {{count: 3, zones: [b]}}}}
network: {{same_zone: {{latency: 50us}}, across_zones: {{latency: {apart}}}}}
stores: {{hot: {{redis@8.8: {{memory: 20MB, {keys}}}}}}}
traffic: {{users: {{to: hot.set, from: {{zone: a}}, arrivals: {arrivals}}}}}
failures: {{{faults}}}
"""
SLOW = f"{MEASURED['slow_us']}us"
"""What the slow command took, by the server's own statistics."""
APART = f"{MEASURED['round_trip_ms'] / 2}ms"
LOADS = {
    "far": "nodes: far",
    "slow": f"nodes: far, command: {SLOW}",
    "wait": "nodes: [near, far], replicas: 1, sentinels: 0, wait: {replicas: 1}",
}
CUTS = {
    "heard": "subscribe: true",
    "unheard": "subscribe: false",
    "min_replicas": "subscribe: false, min_replicas_to_write: 1, min_replicas_max_lag: 3s",
}


def run_of(keys, arrivals, duration="4s", apart=APART, faults="", window="1s", number=0):
    text = SYSTEM.format(keys=keys, arrivals=arrivals, duration=duration, apart=apart, faults=faults, window=window)
    return simulate(sim.load_text(text, "hot.yaml").resolve("baseline"), number)


def per_s(keys: str, clients: int | str) -> float:
    return run_of(keys, f"{{closed: {{users: {clients}, think: 0s}}}}").scope("source", "users").throughput_per_s


def burst(command: str) -> dict[str, float]:
    steps = "[{at: 0s, rate: 250/s}, {at: 1s, rate: 750/s}, {at: 3s, rate: 250/s}]"
    runs = [
        run_of(f"nodes: near, command: {command}", f"{{steps: {steps}}}", "10s", window="50ms", number=n)
        for n in range(8)
    ]
    slow = [run.windows.start_s[dict(run.windows.columns_of_kind("source"))["users"]["p50_s"] > 0.1] for run in runs]
    return {
        "mean_s": fmean(run.scope("source", "users").latency.mean_s for run in runs),
        "gone_at_s": fmean(max(times, default=0.0) for times in slow),
    }


def lost_by_cut(case: str) -> list[float]:
    keys = f"replicas: 1, nodes: [near, far], sentinel_nodes: others, down_after: 2s, {CUTS[case]}"
    fault = "cut: {at: 12s, for: 10s, partition: [{zone: a}, {zone: b}]}"
    return [lost_writes(run_of(keys, "constant(100/s)", "46s", "50us", fault, number=number)) for number in range(6)]


def really_lost(case: str) -> list[int]:
    return [trial["lost"] for trial in MEASURED[f"cut_{case}"]]


@pytest.mark.parametrize("case, clients", [(case, clients) for case in LOADS for clients in MEASURED[case]])
def test_throughput(case: str, clients: str) -> None:
    assert per_s(LOADS[case], clients) == pytest.approx(MEASURED[case][clients], rel=0.15)


def test_throughput_differs_without_waiting_for_the_replica() -> None:
    assert per_s(LOADS["wait"].partition(", wait")[0], 1) > 10 * MEASURED["wait"]["1"]


def test_the_backlog_after_a_burst() -> None:
    """Redis answers all that it has read in one turn of its loop together, so up to twice as late."""
    found, real = burst(SLOW), MEASURED["burst"]
    assert found["gone_at_s"] == pytest.approx(real["gone_at_s"], rel=0.15)
    assert burst("1.7ms")["gone_at_s"] != pytest.approx(real["gone_at_s"], rel=0.15)
    assert 0.4 * real["mean_s"] < found["mean_s"] < real["mean_s"]


def test_a_partition_has_a_bimodal_outcome() -> None:
    """The news of the failover is sent again just before the cut ends, and then 6.4 s later; or just after."""
    found, real = lost_by_cut("heard"), really_lost("heard")
    assert (min(found), max(found)) == pytest.approx((min(real), max(real)), rel=0.05)


@pytest.mark.slow
def test_min_replicas_to_write_ends_the_loss() -> None:
    assert fmean(lost_by_cut("min_replicas")) == pytest.approx(fmean(really_lost("min_replicas")), rel=0.15)


@pytest.mark.slow
def test_a_silent_partition_loses_writes_for_ten_more_seconds() -> None:
    """Here a sentinel's new connection is tried again as data is, not as a SYN: one gap of 6.4 s later at most."""
    assert 0 < fmean(lost_by_cut("unheard")) - fmean(really_lost("unheard")) < 640
