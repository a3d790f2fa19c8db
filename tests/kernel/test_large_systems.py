"""The structures that speed up large systems change no result."""

import numpy as np
import pytest

import sim
from sim.engine.simulation import Simulation
from sim.kernel.rpc.server_lists import CACHED_MEMBERS
from sim.kernel.state.calendar import add_to_calendar, remove_from_calendar
from sim.kernel.state.calendar_tables import BUCKETS
from sim.kernel.state.tables import new_state
from sim.model.balancing.policy import POLICIES, SPECIALIZED

FLEET = """
run: {duration: 6s, warmup: 0s}
network: {regions: {us: [a, b], eu: [c]}, across_zones: {latency: 1ms}, across_regions: {latency: 20ms}}
nodes: {app: {count: 60, zones: [a, b, c], cores: 2}, front: {count: 4, zones: [a, b, c]}}
services:
  web: {nodes: front, instances: 4, steps: [{call: api, timeout: 100ms, retry: {attempts: 2}, %s}]}
  api: {nodes: app, instances: 60, cpu: exponential(10ms)}
traffic: {users: {to: web, arrivals: poisson(3000/s), key: zipf(500), timeout: 1s}}
failures:
  crash: {at: 1s, crash: [api-1, api-4, api-7, api-8], for: 2s}
  pause: {at: 2s, pause: [api-2, api-10], for: 1s}
"""
EJECT = "eject: {envoy: {sweep: 0.5s, out_for: 0.5s, share: 50%}}"
SELECTIONS = [
    *(f"locality: {name}" for name in ("envoy", "prefer_close", "kubernetes", "zone_aware")),
    "locality: {envoy_weighted: {weights: [3, 2, 1]}}",
    *(f"subset: {name}" for name in ("random", "deterministic", "shards", "cells", "shuffle")),
    "stick: cookie",
    "eject: finagle",
    "eject: linkerd",
    "eject: {grpc: {sweep: 0.5s, out_for: 0.5s, requests: 3}}",
    EJECT,
    f"{EJECT}, locality: envoy, balance: ring_hash",
    f"{EJECT}, subset: shuffle, stick: haproxy",
]


def start(policy):
    """Return a simulation in which the clients' views shrink, differ, and change their order."""
    model = sim.load_text(FLEET % policy, "fleet").resolve("baseline")
    simulation, random = Simulation(model), np.random.default_rng(1)
    for number, size in enumerate((55, 20, 40, 60, 60, 50)):
        view = [f"api-{server + 1}" for server in random.permutation(60)[:size]]
        simulation.env.call_later(0.9 * number + 0.3, simulation.cluster.publish, f"web-{number % 3 + 1}", "api", view)
    return simulation


def counters(simulation):
    assert simulation.run().events > 100_000
    return simulation.tables.state["stat"][:100].tobytes()


@pytest.mark.parametrize("policy", SELECTIONS)
def test_cached_server_lists_equal_selecting_for_each_call(policy):
    plain = start(policy)
    hooks = plain.tables.state["filter"]["_cache_key"][:10]
    assert hooks.any()
    hooks[:] = 0
    assert counters(start(policy)) == counters(plain)


def test_a_full_cache_of_server_lists_is_cleared():
    crowded = start("subset: shards")
    crowded.env.run(until=1.0)
    crowded.tables.state["cached_members"] = CACHED_MEMBERS
    assert counters(crowded) == counters(start("subset: shards"))
    assert 0 < crowded.tables.state["cached_members"] < 1000


@pytest.mark.parametrize("name", SPECIALIZED)
@pytest.mark.parametrize("selection", ["", f", {EJECT}", ", eject: linkerd"])
def test_specialized_balancers_pick_the_same_servers(name, selection, monkeypatch):
    fast = start(f"balance: {name}{selection}")
    monkeypatch.setattr(POLICIES[name], "_implementation", lambda *_: POLICIES[name])
    plain = start(f"balance: {name}{selection}")
    assert fast.tables.state["policy"][:2].tobytes() != plain.tables.state["policy"][:2].tobytes()
    assert counters(fast) == counters(plain)


def test_a_run_is_the_same_without_the_calendar_queue():
    fast, plain = start("deadline: 150ms"), start("deadline: 150ms")
    plain.tables.state["calendar"]["tuned_sequence"] = 1 << 60
    assert counters(fast) == counters(plain)
    assert fast.tables.state["calendar"]["used"] > 0 == plain.tables.state["calendar"]["horizon"]


@pytest.mark.parametrize("spread", [0.5, 100, 0.99 * BUCKETS])
def test_the_calendar_always_knows_its_earliest_event(spread):
    state, random, pending, now, refused = new_state(), np.random.default_rng(1), {}, BUCKETS - 2.0, 0
    state.calendar.buckets_per_s = 1.0
    for order in range(3000):
        if len(pending) < random.integers(1, 40):
            time = now + round(random.uniform(0, spread), 1)
            if row := add_to_calendar(state, time, order, 0, 0):
                assert row not in pending
                pending[row] = time, order
            refused += not row
        else:
            is_cancelled = random.random() < 0.3
            row = random.choice(list(pending)) if is_cancelled else state.calendar.first
            remove_from_calendar(state, row)
            time, _ = pending.pop(row)
            now = now if is_cancelled else time
        assert state.calendar.first == min(pending, key=pending.get, default=0)
    assert now > BUCKETS and (refused > 0) == (spread < 1)
