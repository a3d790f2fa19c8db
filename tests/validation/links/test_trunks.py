"""A bandwidth between two regions is one resource, which all pairs of their zones share."""

from itertools import product

import pytest

import sim
from tests.validation.links.runs import mean_s, results, run, utilizations

pytestmark = pytest.mark.quick

WAN = """
run: {duration: 30s, warmup: 10s}
network:
  regions: {east: [east-a, east-b], west: [west-a, west-b]}
  across_regions: {latency: 5ms, bandwidth: 200Mbps}
services:
  archive: {region: east, instances: 2, io: 1ms, response: 1MB}
  etl: {region: west, instances: 2, steps: [{call: archive, balance: random}]}
traffic:
  copy: {to: etl, from: {region: west}, arrivals: {closed: {users: 32, think: 0s}}}
"""
PAIRS = [f"east-{a} → west-{b}" for a, b in product("ab", "ab")]
LINK = {"latency": "5ms", "bandwidth": "200Mbps"}
SPELLINGS = {
    "across_regions": {},
    "between": {"network.across_regions": None, "network.between": [{"zones": ["east", "west"], **LINK}]},
    "regions": {"network.across_regions": None, "network.between": [{"regions": ["east", "west"], **LINK}]},
    "one way": {"network.across_regions.bandwidth": None, "network.between": [{"from": "east", "to": "west", **LINK}]},
    "only a latency": {"network.between": [{"regions": ["east", "west"], "latency": "4ms"}]},
    "first_come": {"network.across_regions.sharing": "first_come"},
    "tcp": {"network.transport": "tcp"},
    "racks": {
        "nodes.store": {"count": 4, "zones": ["east-a", "east-b"], "racks": 2},
        "services.archive": {"nodes": "store", "instances": 4, "io": "1ms", "response": "1MB"},
    },
}


def carried_mbps(finished):
    return 8.0 * finished.scope("source", "copy").throughput_per_s


@pytest.mark.parametrize("spelling", SPELLINGS)
def test_the_zones_of_two_regions_share_their_bandwidth(spelling):
    finished = run(WAN, SPELLINGS[spelling])
    busy = utilizations(finished)
    assert carried_mbps(finished) == pytest.approx(200.0, rel=0.03)
    assert busy["east → west"] == pytest.approx(1.0, abs=0.01)
    assert min(busy[pair] for pair in PAIRS) > 0.1
    if spelling != "first_come":  # there, the pairs count messages when they are queued
        assert sum(busy[pair] for pair in PAIRS) == pytest.approx(1.0, abs=0.01)


def test_an_entry_for_two_zones_gives_them_a_link_of_their_own():
    own = {"network.between": [{"zones": ["east-a", "west-a"], **LINK}]}
    busy = utilizations(run(WAN, own))
    assert busy["east → west"] == pytest.approx(sum(busy[pair] for pair in PAIRS[1:]), abs=0.01)
    assert busy["east → west"] + busy[PAIRS[0]] > 1.25


def test_a_transfer_in_one_pair_of_zones_delays_the_calls_of_another():
    apart = {
        "services.archive": {"zone": "east-a", "io": "0s", "response": "2GB"},
        "services.etl": {"zone": "west-a", "steps": [{"call": "archive"}]},
        "services.api": {"zone": "east-b", "io": "0s"},
        "services.web": {"zone": "west-b", "steps": [{"call": "api"}]},
        "traffic.copy.arrivals": {"once": "1s"},
        "traffic.users": {"to": "web", "arrivals": "poisson(20/s)"},
    }
    buffer_s = 0.02
    assert 0.75 * buffer_s < mean_s(run(WAN, apart), "users") - 0.01 < buffer_s


def slowed(ends):
    return {"failures.slow": {"at": "1s", "link_slow": {"between": ends}, "bandwidth_factor": 0.1}}


def test_a_fault_of_two_regions_slows_their_trunk():
    assert carried_mbps(run(WAN, slowed(["east", "west"]) | {"run.duration": "300s"})) == pytest.approx(20.0, rel=0.05)


def test_a_fault_of_two_zones_slows_only_their_own_traffic():
    finished = run(WAN, slowed(["east-a", "west-a"]) | {"run.duration": "300s"})
    assert utilizations(finished)[PAIRS[0]] == pytest.approx(1.0, abs=0.01)
    assert carried_mbps(finished) == pytest.approx(4 * 20.0, rel=0.1)  # a quarter of the calls takes that pair


@pytest.mark.parametrize("own_latency", [None, "15ms"])
def test_users_lose_the_other_region_when_the_link_of_the_regions_is_down(own_latency):
    users = {"to": "archive", "from": {"region": "west"}, "arrivals": "constant(5/s)", "timeout": "1s"}
    cut = {"failures.cut": {"at": "1s", "link_down": {"between": ["east", "west"]}}}
    changes = {"traffic.users": users | ({"latency": own_latency} if own_latency else {}), "traffic.copy.timeout": "1s"}
    cohort = run(WAN, changes | cut).scope("source", "users").cohort
    assert cohort.offered > 0 and cohort.outcomes["ok"] == 0


def test_the_trunk_has_its_bandwidth_again_after_a_fault():
    fault = slowed(["east-a", "west-a"])
    fault["failures.slow"]["for"] = "2s"
    assert carried_mbps(run(WAN, fault)) == pytest.approx(200.0, rel=0.03)


def test_zones_that_are_named_like_their_regions_keep_the_name_of_their_link():
    busy = utilizations(run(WAN, {"network.regions": {"east": ["east", "east-b"], "west": ["west", "west-b"]}}))
    assert busy["region east → region west"] == pytest.approx(1.0, abs=0.01)
    assert busy["east → west"] < 0.5


def test_users_cross_the_link_of_two_regions_whose_only_zones_have_their_names():
    changes = {"network.regions": {"east": ["east"], "west": ["west"]}, **SPELLINGS["between"]}
    direct = {"traffic.users": {"to": "archive", "from": {"region": "west"}, "arrivals": "constant(5/s)"}}
    quiet = {"traffic.copy.arrivals": "constant(1/s)", "services.archive.response": "1B"}
    assert mean_s(run(WAN, changes | direct | quiet), "users") == pytest.approx(0.011, rel=0.01)


def test_explain_and_the_graph_give_the_load_of_the_trunk():
    steady = {"traffic.copy.arrivals": "constant(20/s)"}
    stations = sim.explain(sim.load_text(WAN, "wan").changed(steady)).stations
    assert next(one for one in stations if one.name == "east → west").utilization == pytest.approx(0.8)
    edges = results(WAN, steady).network_graph().edges
    on_trunk = [link for *_, link in edges(data=True) if link.get("trunk") == ("east", "west")]
    assert edges["east-a", "west-b"]["trunk_utilization"] == pytest.approx(0.8, abs=0.01)
    assert sum(link["carried_bps"] for link in on_trunk) == pytest.approx(160e6, rel=0.01)


def test_two_zones_with_a_latency_of_their_own_stay_on_the_trunk():
    entry = {"zones": ["east-a", "west-a"], "latency": "6ms"}
    assert carried_mbps(run(WAN, {"network.between": [entry]})) == pytest.approx(200.0, rel=0.03)
