"""An entry of `between` inherits what it omits, and a farther class of link is never faster by omission."""

import pytest
import yaml

import sim
from sim.model import clients_site
from sim.scenario.diagnostics import scenario_notes

pytestmark = pytest.mark.quick

SYSTEM = """
run: {duration: 20s, replications: 2}
nodes: {app: {count: 3, zones: [a, b, c]}}
services: {api: {nodes: app, instances: 3, io: 1ms, response: 100kB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(10/s)}}
"""
REGIONS = "regions: {eu: [a, b], us: [c]}"
POOR = "{latency: 1ms, jitter: 2ms, loss: 1%, bandwidth: 10Mbps, buffer: 100kB}"


def load(network, changes=()):
    return sim.load_text(f"{SYSTEM}network: {{{network}}}\n", "links.yaml", changes)


def links(network, changes=()):
    return load(network, changes).resolve("baseline").network.links


def properties(link):
    """Return the latency, the jitter, the loss, the bandwidth and the buffer."""
    jitter_s = link.jitter.mean() if link.jitter else 0.0
    return link.latency.mean(), jitter_s, link.loss, link.bandwidth_bps, link.buffer_bytes


@pytest.mark.parametrize(
    "network, zone, response, farther",
    [
        (
            "across_zones: {latency: 1ms, bandwidth: 10Mbps}",
            "b",
            "100kB",
            "network.between: [{zones: [a, b], latency: 5ms}]",
        ),
        (
            "regions: {eu: [a], us: [b]}, across_regions: {latency: 1ms, loss: 10%}",
            "b",
            "1kB",
            "network.between: [{regions: [eu, us], latency: 5ms}]",
        ),
        ("same_zone: {latency: 5ms}", "a", "1kB", "services.api.zone: b"),
    ],
)
def test_a_link_that_is_only_made_longer_is_not_faster(network, zone, response, farther):
    tree = yaml.safe_load(f"{SYSTEM}network: {{{network}}}\nvariants: {{near: {{}}, far: {{{farther}}}}}")
    tree["nodes"] = {"office": {"zones": ["a"]}}
    tree["services"]["api"] = {"zone": zone, "io": "1ms", "response": response}
    results = sim.run(sim.load(tree), workers=1)
    near_s, far_s = (results.select(variant=name).table(["mean"])["value"].iloc[0] for name in ("near", "far"))
    assert far_s >= 0.99 * near_s


@pytest.mark.parametrize(
    "entry, expected",
    [
        ("latency: 5ms", (0.005, 0.002, 0.01, 1e7, 1e5)),
        ("bandwidth: 1Mbps", (0.001, 0.002, 0.01, 1e6, 1e5)),
        ("buffer: 50kB", (0.001, 0.002, 0.01, 1e7, 5e4)),
        ("sharing: first_come", (0.001, 0.002, 0.01, 1e7, None)),
        ("bandwidth: unlimited, loss: 0%, jitter: 0ms", (0.001, 0.0, 0.0, None, None)),
    ],
)
def test_an_entry_overrides_only_its_own_keys(entry, expected):
    scenario = load(f"across_zones: {POOR}, between: [{{zones: [a, b], {entry}}}]")
    assert properties(scenario.resolve("baseline").network.links["b", "a"]) == expected
    assert not scenario_notes(scenario)


def test_an_entry_for_zones_inherits_from_that_for_their_regions():
    entries = "[{zones: [a, c], latency: 50ms}, {regions: [eu, us], loss: 5%}]"
    found = links(f"{REGIONS}, across_regions: {POOR}, between: {entries}")
    assert properties(found["a", "c"]) == (0.05, 0.002, 0.05, 1e7, 1e5)
    assert found["a", "c"].trunk == found["b", "c"].trunk == ("eu", "us")


@pytest.mark.parametrize("own", ["bandwidth: 1Mbps", "buffer: 50kB"])
def test_two_zones_with_a_queue_of_their_own_leave_the_trunk(own):
    assert links(f"{REGIONS}, across_regions: {POOR}, between: [{{zones: [a, c], {own}}}]")["a", "c"].trunk is None


def test_an_entry_keeps_an_estimated_latency():
    located = f"{REGIONS}, locations: {{eu: Frankfurt, us: Ashburn}}, same_zone: {{latency: 1ms, loss: 1%}}"
    estimated = links(located)["a", "c"]
    limited = links(f"{located}, between: [{{regions: [eu, us], bandwidth: 1Mbps}}]")["a", "c"]
    assert properties(limited) == (estimated.latency.mean(), 0.0, 0.01, 1e6, None)
    assert limited.estimated_range_s == estimated.estimated_range_s is not None


@pytest.mark.parametrize(
    "network, pair, expected",
    [
        ("same_node: {latency: 1ms}", ("a", "a"), (0.001, 0.0, 0.0, None, None)),
        ("same_node: {latency: 1ms}", ("a", "c"), (0.001, 0.0, 0.0, None, None)),
        (f"same_zone: {POOR}", ("a", "b"), (0.001, 0.002, 0.01, None, None)),
        (f"same_zone: {POOR}, across_zones: {{latency: 5ms}}", ("a", "b"), (0.005, 0.002, 0.01, None, None)),
        (f"same_zone: {POOR}, across_zones: {{bandwidth: 1Mbps}}", ("a", "b"), (0.001, 0.002, 0.01, 1e6, None)),
        (
            f"{REGIONS}, across_zones: {POOR}, across_regions: {{latency: 5ms}}",
            ("a", "c"),
            (0.005, 0.002, 0.01, 1e7, 1e5),
        ),
        (
            f"{REGIONS}, across_zones: {POOR}, across_regions: {{bandwidth: unlimited}}",
            ("a", "c"),
            (0.001, 0.002, 0.01, None, None),
        ),
    ],
)
def test_a_class_inherits_from_the_nearer_one(network, pair, expected):
    assert properties(links(network)[pair]) == expected


def test_an_inherited_bandwidth_is_no_new_bottleneck_between_regions():
    network = f"{REGIONS}, across_zones: {POOR}"
    assert links(f"{network}, across_regions: {{latency: 1ms}}") == links(network)


def test_links_beyond_a_rack_inherit_from_it():
    found = links(f"same_rack: {POOR}", ["nodes.app.racks=2", "nodes.app.count=6"])
    for other in ("a-rack-2", "b-rack-1"):
        assert properties(found["a-rack-1", other]) == (0.001, 0.002, 0.01, None, None)


def test_regions_are_as_far_apart_as_the_zones_that_an_entry_names():
    found = links(f"{REGIONS}, between: [{{zones: [a, c], latency: 40ms}}]", ["traffic.users.from={region: eu}"])
    assert {found[site, "c"].latency.mean() for site in ("a", "b", clients_site("eu"))} == {0.04}
    assert ("a", "b") not in found


@pytest.mark.parametrize("usual, expected_s", [("same_zone", 0.04), ("across_zones", 0.001)])
def test_distant_clients_are_not_near_the_zones_that_their_entry_omits(usual, expected_s):
    network = f"{usual}: {{latency: 1ms}}, between: [{{zones: [office, a], latency: 40ms}}]"
    found = links(network, ["traffic.users.from.zone=office"])
    assert found["office", "b"].latency.mean() == found["c", "office"].latency.mean() == expected_s
    assert found["a", "b"].latency.mean() == 0.001


def test_a_queue_without_any_bandwidth_has_no_effect():
    (note,) = load("across_zones: {latency: 1ms, loss: 1%}, between: [{zones: [a, b], buffer: 1MB}]").notes
    assert "without a bandwidth nothing queues" in str(note)


def test_a_link_of_a_graph_may_be_unlimited():
    edges = "[{between: [x, y], bandwidth: unlimited}, {between: [y, z]}]"
    graph = f"topology: {{graph: {{latency: 1ms, bandwidth: 1Mbps, buffer: 50kB, links: {edges}}}}}"
    found = links(graph, ["nodes.app={count: 3, at: [x, y, z]}", "traffic.users.from={vertex: x}"])
    assert (found["x", "y"].bandwidth_bps, found["y", "z"].bandwidth_bps) == (None, 1e6)
