"""What failovers of a real Redis cost its client; see the README beside this."""

from pathlib import Path

import pandas as pd
import pytest

import sim
from sim.engine import simulate
from sim.engine.measures.lost_writes import lost_writes

MEASURED = pd.read_csv(Path(__file__).parent / "data/failovers.csv").groupby("case").mean()
SYSTEM = """
run: {duration: 45s, warmup: 0s}
network: {same_zone: {latency: 50us}}
stores: {hot: {redis@8.8: {memory: 20MB, replicas: 1, %s}}}
traffic: {users: {to: hot.set, arrivals: constant(100/s)}}
failures: {%s}
"""
KILL = "killed: {at: 12s, crash: {instance: hot-1}}"
CASES = {
    "kill": ("down_after: 2s, subscribe: false", KILL),
    "by_hand": ("down_after: 2s, failover_at: 12s", ""),
    "by_hand_unheard": ("down_after: 2s, failover_at: 12s, subscribe: false", ""),
    "cluster_kill": ("shards: 3, node_timeout: 2s", KILL),
}


def simulated(case: str) -> tuple[float, float]:
    model = sim.load_text(SYSTEM % CASES[case], "hot.yaml").resolve("baseline")
    runs = [simulate(model, number) for number in range(8)]
    return sum(run.scope("source", "users").unsuccessful_count for run in runs) / 8, sum(map(lost_writes, runs)) / 8


@pytest.mark.parametrize("case", CASES)
def test_failed_and_lost_writes_match_the_measurement(case: str) -> None:
    """Within 15 %; where hardly any do, within three writes."""
    assert simulated(case) == pytest.approx(tuple(MEASURED.loc[case]), rel=0.15, abs=3)
