"""Long-lived connections start where their clients would have opened them."""

import pytest
from scipy.stats import binom

import sim
from sim.engine import simulate
from sim.engine.observed.clients import CONNECTED, client_counts
from sim.model.balancing import POLICIES
from sim.scenario import load_text

SYSTEM = """
run: {duration: 30s, replications: 2}
network: {regions: {us: [us-a], eu: [eu-a]}, across_regions: {latency: 40ms}}
nodes: {edge: {count: 2, zones: [us-a, eu-a], cores: 4}}
services: {gateway: {nodes: edge, instances: 2, cpu: 0.1ms}}
traffic:
  sockets:
    to: gateway
    from: {region: {us: 90%, eu: 10%}}
    arrivals: {closed: {users: 10000, think: exponential(1h)}}
    timeout: 1s
    long_lived: {}
failures: {eu dies: {at: 10s, outage: {region: eu}}}
"""
IN_ZONE = {"traffic.sockets.from.region": "null", "traffic.sockets.from.zone": "us-a"}
PROXY = "{nodes: edge, instances: 2, steps: [{call: gateway, locality: envoy}]}"
RESERVE = {"nodes.edge.zones": "[us-a]", "nodes.edge.count": "1", "nodes.spare": "{zones: [eu-a], reserve: true}"}
SHARE_IN_EU = {
    "regions": ({}, 0.1),
    "registry": ({"registry": "consul"}, 0.1),
    "registry and locality": ({"registry": "consul", "traffic.sockets.locality": "envoy"}, 0.1),
    "proxy": ({"services.proxy": PROXY, "traffic.sockets.to": "proxy"}, 0.1),
    "no preference": (IN_ZONE, 0.5),
    "own zone": (IN_ZONE | {"traffic.sockets.locality": "envoy"}, 0.0),
    "pick_first": (IN_ZONE | {"traffic.sockets.balance": "pick_first"}, 0.0),
    "reserve": (IN_ZONE | RESERVE | {"services.gateway.nodes": "[edge, spare]"}, 0.0),
}


def broken(changes: dict[str, str]) -> int:
    run = simulate(load_text(SYSTEM, "s.yaml", changes | {"run.duration": "11s"}).resolve("baseline"))
    return next(iter(client_counts(run, CONNECTED, ["sockets"])))["broken"]


@pytest.mark.parametrize("case", SHARE_IN_EU)
def test_an_outage_breaks_the_connections_that_belong_there(case: str) -> None:
    changes, share = SHARE_IN_EU[case]
    least, most = binom.interval(0.9999, 10_000, share)
    assert least <= broken(changes) <= most


@pytest.mark.parametrize("balance", sorted(name for name, one in POLICIES.items() if "weights" in one.parameters))
def test_connections_start_as_a_weighted_balancer_would_place_them(balance: str) -> None:
    """Compare with connections that have all been opened again several times before the outage."""
    changes = IN_ZONE | {"traffic.sockets.balance": f"{{{balance}: {{weights: [3, 1]}}}}"}
    changes |= {"network.across_regions.latency": "1ns", "services.gateway.cpu": "1ns"}
    renewed = broken(changes | {"traffic.sockets.arrivals.closed.think": "exponential(1s)"})
    assert broken(changes) == pytest.approx(renewed, abs=4 * 2**0.5 * binom.std(10_000, 0.5))


@pytest.mark.slow
def test_reconnects_that_overload_nothing_are_no_storm() -> None:
    (cause,) = sim.why(sim.run(load_text(SYSTEM, "s.yaml"), workers=1)).values()
    assert "eu dies" in cause.sentence and "reconnect storm" not in [factor.mechanism for factor in cause.factors]
    assert cause.fix is None or "long_lived" not in str(cause.fix.options)
