"""Skipping the steady periods of sentinels and of HAProxy's checks saves their messages, and changes no timing."""

from collections import Counter

import pytest
from scipy import stats

from sim.engine import Simulation
from sim.engine.daemons import Daemon
from sim.scenario import load_text
from sim.systems.registries.redis.steady import SentinelGroup
from sim.systems.registries.redis.steady_groups import SteadyGroup

SYSTEM = """
scenario: steady
run: {{duration: {duration}, warmup: 0s, drain: 0s}}
nodes: {{app: {{count: 2}}, data: {{count: 3}}}}
network: {{same_zone: {{latency: 0.2ms}}}}
stores:
  cache: {{redis: {{nodes: data, replicas: 1, down_after: 2s}}}}
  db: {{postgres: {{nodes: data, replicas: 1}}}}
services:
  web: {{nodes: app, instances: 2, steps: [{{call: cache.get}}, {{call: db.read}}]}}
traffic: {{users: {{to: web, arrivals: poisson(0.01/s)}}}}
"""
PAUSED_PRIMARY = """
scenario: steady
run: {duration: 12s, warmup: 0s, drain: 0s}
nodes: {data: {count: 3}}
network: {same_zone: {latency: 0.2ms}}
stores: {cache: {redis: {nodes: data, replicas: 1, down_after: 2s}}}
traffic: {users: {to: cache.get, arrivals: poisson(0.01/s)}}
failures: {stop: {pause: cache-1, at: 8s, for: 1min}}
"""


def test_an_idle_hour_needs_few_pings_and_health_checks(monkeypatch: pytest.MonkeyPatch) -> None:
    sent, ask = Counter[str](), Daemon.ask

    def counting_ask(daemon, to, message, *arguments, **keywords):
        sent[str(message)] += 1
        ask(daemon, to, message, *arguments, **keywords)

    monkeypatch.setattr(Daemon, "ask", counting_ask)
    Simulation(load_text(SYSTEM.format(duration="1h"), "steady.yaml").resolve("baseline")).run()
    # Without skipping, 3 sentinels ping 4 peers every second, and 2 proxies check 2 servers every 3 seconds.
    assert 0 < sent["ping"] <= 3 * 4 * 3
    assert 0 < sent["status"] <= 2 * 2 * 2


def detection_times_s(runs: range) -> list[float]:
    """Return when each sentinel suspects a primary that is paused at 8 s."""
    model = load_text(PAUSED_PRIMARY, "steady.yaml").resolve("baseline")
    journals = (Simulation(model, replication).run().journal for replication in runs)
    return [line.time_s for journal in journals for line in journal if line.event == "subjectively_down"]


@pytest.mark.slow
def test_a_failure_is_detected_at_the_same_times_as_with_every_ping(monkeypatch: pytest.MonkeyPatch) -> None:
    skipped = detection_times_s(range(400))
    monkeypatch.setattr(SentinelGroup, "begin_steady_period_if_possible", lambda self: None)
    simulated = detection_times_s(range(400, 800))
    assert min(len(skipped), len(simulated)) >= 2 * 400  # a quorum; the third may hear of the failover first
    assert stats.ks_2samp(skipped, simulated).pvalue > 0.001


SECOND_FAULT = """
scenario: steady
run: {{duration: 70s, warmup: 0s, drain: 0s}}
nodes: {{data: {{count: 9}}}}
network: {{same_zone: {{latency: 0.2ms}}}}
stores: {{cache: {{redis: {{nodes: data, {settings}}}}}}}
traffic: {{users: {{to: cache.get, arrivals: poisson(0.01/s)}}}}
failures: {{replica: {{crash: {replica}, at: 1s, for: 1h}}, primary: {{pause: cache-1, at: 55s, for: 1min}}}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings, replica",
    [("replicas: 2, down_after: 2s", "cache-3"), ("shards: 3, replicas: 1, node_timeout: 5s", "cache-5")],
)
def test_a_failover_in_a_settled_outage_takes_as_long_as_with_every_ping(
    settings: str, replica: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = load_text(SECOND_FAULT.format(settings=settings, replica=replica), "steady.yaml").resolve("baseline")

    def promotion_times_s(runs: range) -> list[float]:
        journals = (Simulation(model, replication).run().journal for replication in runs)
        return [line.time_s for journal in journals for line in journal if line.event == "promoted"]

    skipped = promotion_times_s(range(150))
    monkeypatch.setattr(SteadyGroup, "begin_steady_period_if_possible", lambda self: None)
    simulated = promotion_times_s(range(150, 300))
    assert min(len(skipped), len(simulated)) >= 135  # a split vote delays a failover beyond the run
    assert stats.ks_2samp(skipped, simulated).pvalue > 0.001
