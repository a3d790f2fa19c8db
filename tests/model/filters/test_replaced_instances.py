"""After instances have been replaced or added, every key of a subset has a server, and the servers share the keys."""

import pytest

import sim

SYSTEM = """
run: {duration: 150s, warmup: 0s, replications: 1}
nodes: {app: {count: 7, cores: 4, zones: [a, b, c]}}
services:
  front: {steps: [{call: api}]}
  other: {nodes: app, instances: 2, cpu: 1ms}
  api: {nodes: app, instances: 3, cpu: 1ms, start: {boot: 1s}}
traffic: {users: {to: front, arrivals: poisson(100/s), keys: {user: uniform(1000)}, timeout: 1s}}
"""
CANARY = {"step": "50%", "max": "50%", "interval": "10s", "while": "errors < 90%"}
CHANGES = {
    **{
        strategy: {"rollouts.v2": {"at": "5s", "service": "api", "by": strategy}}
        for strategy in ("kubernetes", "recreate", "statefulset")
    },
    "flagger": {
        "rollouts.v2": {"at": "5s", "service": "api", "by": {"flagger": CANARY}},
    },
    "drain": {"failures.patch": {"at": "5s", "drain": "app", "for": "5s"}},
}
SUBSETS = {"shards": {"size": 1}, "cells": {"count": 3}, "shuffle": {"size": 1}}


@pytest.mark.parametrize("subset", SUBSETS)
@pytest.mark.parametrize("change", CHANGES)
def test_the_new_instances_take_over_all_keys(change: str, subset: str) -> None:
    for nodes in (4, 6, 7):
        changes = {"services.front.calls.api.subset": {subset: SUBSETS[subset]}, "nodes.app.count": nodes}
        results = sim.run(sim.load_text(SYSTEM, "keys.yaml", changes | CHANGES[change]), workers=1)
        at_the_end = results.select(time=(120.0, 150.0))
        assert at_the_end.select(source="users").table("errors").value.item() == 0.0, nodes
        rates = at_the_end.select(instance="api-*").table("throughput").value
        assert list(rates[rates > 0.0]) == pytest.approx([100 / 3] * 3, abs=7.0), nodes
