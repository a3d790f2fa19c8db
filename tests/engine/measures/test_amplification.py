"""Amplification, where it can be counted by hand."""

import pytest

import sim

LAYERS = """\
scenario: layers
run: {duration: 5s, warmup: 1s, replications: 1}
services:
  web: {steps: [{call: api}]}
  api: {steps: [{call: db}]}
  db: {io: 1ms, fail: 100%}
traffic: {users: {to: web, arrivals: constant(10/s)}}
"""
RETRY = {"attempts": 4, "on": ["error"]}


@pytest.mark.parametrize(
    "changes, requests",
    [
        ({}, 1 + 1 + 1),
        ({"services.api.calls.db.retry": RETRY}, 1 + 1 + 4),
        ({"defaults.calls.retry": RETRY, "traffic.users.retry": RETRY}, 4 + 16 + 64),
        (
            {
                "services.db.fail": "0%",
                "services.api.calls.db.health": {"haproxy": {"interval": "100ms", "endpoint": "main"}},
            },
            1 + 1 + 1,
        ),
    ],
    ids=["once", "one layer retries", "attempts of layers multiply", "probes do not count"],
)
def test_requests_that_reach_services(changes: dict[str, object], requests: int) -> None:
    results = sim.run(sim.load_text(LAYERS, "layers.yaml").changed(changes))
    assert results._measured("baseline")["amplification"].value == pytest.approx(requests)
