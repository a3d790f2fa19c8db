"""The timers that run from the start have independent phases."""

from typing import Any

import pytest

from sim.engine import Simulation, simulate
from sim.engine.cluster import Cluster
from sim.engine.control.timers import PeriodicTimer
from sim.engine.daemons import Daemon
from sim.model import Model
from sim.scenario import load_text
from sim.systems.registries import REGISTRIES

SYSTEM = """
scenario: s
run: {duration: 1s, warmup: 0s, replications: 1}
services:
  web: {instances: 3, steps: [{call: api, health: haproxy@2.6}]}
  api: {instances: 3, cpu: 1ms, liveness_probe: {period: 10s}}
traffic: {users: {to: web, arrivals: constant(5/s)}}
"""
SHARED = {"_fill_cache"}
"""Eureka's cache refresh on the wall clock."""
ONE_SHOT = {"ask", "_expire"}
"""The opening of go-micro's watch, and the expiry of one key on all its Redis replicas."""


def model(changes: dict[str, str]) -> Model:
    return load_text(SYSTEM, "s.yaml", changes).resolve("baseline")


@pytest.mark.parametrize("kind", sorted(REGISTRIES))
def test_no_two_daemons_share_a_phase(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    phases: list[tuple[str, float]] = []
    create, after = PeriodicTimer.__init__, Daemon.after

    def periodic(timer: Any, env: Any, host: Any, act: Any, period_s: float, offset_s: float, *rest: Any) -> None:
        if env.now == 0.0:
            phases.append((getattr(act, "func", act).__name__, offset_s))
        create(timer, env, host, act, period_s, offset_s, *rest)

    def once(daemon: Daemon, delay_s: float, act: Any, *rest: Any) -> Any:
        if daemon.now == 0.0 and hasattr(act, "__self__"):  # the closures are timeouts of single requests
            phases.append((act.__name__, delay_s))
        return after(daemon, delay_s, act, *rest)

    monkeypatch.setattr(PeriodicTimer, "__init__", periodic)
    monkeypatch.setattr(Daemon, "after", once)
    simulate(model({"registry": kind}))
    assert len(phases) >= 12
    assert {name for name, offset_s in phases if phases.count((name, offset_s)) > 1} <= SHARED | ONE_SHOT


def test_nodes_change_their_speed_at_different_times(monkeypatch: pytest.MonkeyPatch) -> None:
    times_s: list[float] = []
    monkeypatch.setattr(Cluster, "slow_node", lambda cluster, *_: times_s.append(cluster.env.now) or (lambda: None))
    simulate(model({"services.api.speed_variation": "{cv: 0.1, over: 1s}", "run.duration": "2s"}))
    assert len(set(times_s[3:])) == len(times_s[3:]) >= 9


def test_the_first_leaders_of_two_groups_send_heartbeats_at_different_times() -> None:
    simulation = Simulation(model({"registry": "etcd", "services.api.registry": "{etcd: {members: 5}}"}))
    simulation.run()
    replicas = simulation.tables.state["replica"][:8]
    assert len(set(replicas["led_since"][replicas["leading"] == 1])) == 2
