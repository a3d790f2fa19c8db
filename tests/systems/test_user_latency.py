"""The key `latency` of a traffic class gives the result of a zone that is invented for its users."""

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.scenario import Scenario
from sim.scenario.diagnostics import scenario_notes

SYSTEM = """
run: {duration: 3s, warmup: 1s, replications: 1}
nodes: {app: {count: 2, zones: [a, b]}}
network: {across_zones: {latency: 1ms}}
services: {api: {nodes: app, instances: 2, io: 2ms}}
traffic: {users: {to: api, arrivals: poisson(100/s), timeout: 1s}}
"""
LATENCY = "defaults.traffic.latency=15ms"
INVENTED_ZONE = (
    "network.between=[{zones: [internet, a], latency: 15ms}, {zones: [internet, b], latency: 15ms}]",
    "defaults.traffic.from={zone: internet}",
)
REGIONS = ("network+={regions: {us: [a, b], eu: [c]}, across_regions: {latency: 40ms}}", "nodes.far={zones: [c]}")
LONG_LIVED = (
    "traffic.players={to: api, arrivals: {closed: {users: 20, think: 1min}}, long_lived: {}}",
    "traffic.users.over=players",
)
GRAPH = ("network={topology: {star: {leaves: 3, latency: 1ms}}}", "nodes.app={count: 2, at: [leaf-1, leaf-2]}")


def load(*overrides: str) -> Scenario:
    return sim.load_text(SYSTEM, "users.yaml", overrides)


def measure(name: str, *overrides: str, flow: str = "users") -> float:
    return float(sim.run(load(*overrides), workers=1).select(flow=flow).table([name])["value"].item())


@pytest.mark.quick
@pytest.mark.parametrize("more", [(), ("network.transport=tcp",), LONG_LIVED], ids=["plain", "tcp", "long-lived"])
def test_it_equals_an_invented_zone_and_replaces_the_links_of_one(more: tuple[str, ...]) -> None:
    expected = measure("mean", *INVENTED_ZONE, *more)
    assert measure("mean", LATENCY, *more) == pytest.approx(expected)
    assert measure("mean", LATENCY, *INVENTED_ZONE, *more) == pytest.approx(expected)


@pytest.mark.parametrize(
    "overrides",
    [
        ("network=null", "nodes=null", "services.api.nodes=null"),
        ("traffic.users+={from: {zone: a}, locality: envoy}",),
        (*REGIONS, "traffic.users.from={region: us}"),
        (*REGIONS, "traffic.users.from={region: eu}"),
        (*GRAPH, "traffic.users.from={vertex: leaf-3}"),
        ("network.across_zones.latency=uniform(1ms, 2ms)", "traffic.users.from={zone: a}"),
    ],
    ids=["no network", "zone", "own region", "other region", "vertex", "varying network"],
)
def test_it_adds_a_round_trip_to_the_way_from_where_the_users_are(overrides: tuple[str, ...]) -> None:
    assert measure("mean", *overrides, LATENCY) - measure("mean", *overrides) == pytest.approx(0.03, rel=0.01)
    with_it, without = (sim.explain(load(*overrides, *more)).system.users[0] for more in ((LATENCY,), ()))
    added_s = max(with_it.round_trips_s.values()) - max(without.round_trips_s.values(), default=0.0)
    assert added_s == pytest.approx(0.03)


def test_classes_in_one_region_can_differ() -> None:
    mobile = "traffic.mobile={to: api, arrivals: poisson(100/s), latency: 'uniform(40ms, 60ms)'}"
    overrides = *REGIONS, "defaults.traffic.from={region: us}", mobile
    assert measure("mean", *overrides) == pytest.approx(0.004)
    assert measure("mean", *overrides, flow="mobile") == pytest.approx(0.104, abs=0.003)  # five standard errors


def test_requests_have_the_latency_of_the_connections_that_carry_them() -> None:
    assert measure("mean", *LONG_LIVED, "traffic.players.latency=15ms") == pytest.approx(0.032)


def test_the_users_still_share_the_bandwidth_of_their_zone() -> None:
    """Each class alone would use 80 % of the link."""
    overrides = (
        "network.across_zones.bandwidth=10Mbps",
        "services.api+={instances: 1, response: 10kB}",
        "defaults.traffic.from={zone: b}",
        "traffic.mobile={to: api, arrivals: poisson(100/s), timeout: 1s}",
    )
    assert measure("p99", *overrides, "traffic.mobile.latency=15ms") > 0.2


@pytest.mark.parametrize(
    "fault, place",
    [
        ("partition: [{source: users}, {nodes: app}]", ()),
        ("partition: [{zone: internet}, {nodes: app}]", INVENTED_ZONE),
        ("partition: [{region: eu}, {region: us}]", (*REGIONS, "traffic.users.from={region: eu}")),
    ],
)
def test_faults_reach_the_users(fault: str, place: tuple[str, ...]) -> None:
    assert measure("errors", LATENCY, *place, f"failures={{x: {{at: 0s, {fault}}}}}") == 1.0


def test_a_note_says_that_it_replaces_other_links() -> None:
    assert not scenario_notes(load(*INVENTED_ZONE, LATENCY))
    (note,) = scenario_notes(load(*INVENTED_ZONE, "traffic.users.latency=5ms"))
    assert "replaces that of the links of internet" in str(note)


@pytest.mark.parametrize(
    "overrides, message",
    [
        ((*GRAPH, LATENCY), "add from: {vertex: …}"),
        (
            (
                "network.across_zones.latency=exponential(1ms)",
                "traffic.users+={from: {zone: a}, latency: exponential(9ms)}",
            ),
            "one of them must be constant",
        ),
    ],
)
def test_a_mistake_gets_one_error_that_names_it(overrides: tuple[str, ...], message: str) -> None:
    with pytest.raises(ScenarioErrors) as raised:
        load(*overrides)
    (error,) = raised.value.messages
    assert message in error
