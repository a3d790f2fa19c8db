"""Neither the way of writing where users are, nor a failing registry that they do not use, changes what they get."""

import pytest

import sim
from sim.experiment.metrics.registry import journals_of
from sim.model import RESOLVERS
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.scenario.resolution.discovery import registry_kinds
from sim.systems.base import REGISTRIES

REGION, ZONE = {"region": "north"}, {"zone": "north-a"}
STATELESS_BALANCERS = {
    *("envoy_round_robin", "haproxy_roundrobin", "nginx_round_robin", "round_robin", "weighted_round_robin"),
    *("hash_slots", "maglev", "rendezvous_hash", "ring_hash", "pick_first", "random"),
}
COUNTING_FILTERS = {
    "limit": {"limit": {"fixed": {"concurrent": 3}}},
    "breaker": {"breaker": "gobreaker"},
    "eject": {"eject": "envoy"},
    "hedge": {"hedge": {"after": "50ms"}},
    "budget": {"retry": {"attempts": 2, "budget": "finagle"}},
    "cache": {"cache": {"local": {"entries": 10}}, "key": "uniform(100)"},
}
BALANCERS = [name for name, kind in POLICIES.items() if kind.__module__.startswith("sim.")]


def scenario(origin, **policy):
    users = {"to": "map", "from": origin, "arrivals": "poisson(100/s)", "timeout": "2s", **policy}
    service = {
        "region": "north",
        "instances": 4,
        "concurrency": {"threads": {"workers": 2}},
        "cpu": "exponential(30ms)",
    }
    return sim.load(
        {
            "scenario": "users",
            "run": {"duration": "20s", "warmup": "5s", "replications": 1},
            "network": {"regions": {"north": ["north-a"]}},
            "services": {"map": service},
            "traffic": {"users": users},
            "failures": {"slow": {"at": "0s", "slow": "map-1", "factor": 0.2}},
        }
    )


def client_groups(**policy):
    return len(scenario(REGION, **policy).models["baseline"].client_groups)


@pytest.mark.parametrize("name", [name for name in BALANCERS if name not in STATELESS_BALANCERS])
def test_a_balancer_that_sees_the_load_sees_all_of_its_region(name):
    required = {key: "1s" for key, one in POLICIES[name].parameters.items() if one.default is None}
    assert client_groups(balance={name: required}) == 1


def test_other_users_keep_their_separate_resolvers():
    assert client_groups() == client_groups(balance="random", retry={"attempts": 2}) == RESOLVERS


def test_a_filter_that_counts_requests_counts_all_of_its_region():
    assert set(FILTERS) - set(COUNTING_FILTERS) == {"retry", "locality", "subset", "stick", "filters"}
    assert {client_groups(**policy) for policy in COUNTING_FILTERS.values()} == {1}


@pytest.mark.parametrize("policy", [{"balance": "least_outstanding"}, COUNTING_FILTERS["limit"]], ids=str)
def test_a_region_of_one_zone_is_that_zone(policy):
    regional, zonal = (sim.run(scenario(origin, **policy)) for origin in (REGION, ZONE))
    columns = ["throughput_per_s", "latency_mean_s"]
    assert regional.summary()[columns].iloc[0].tolist() == pytest.approx(zonal.summary()[columns].iloc[0].tolist())
    (journal,) = journals_of(regional, "baseline")
    assert [view.client for view in journal.views] == ["source:users@north-1"]


def front_and_back(registry, **changes):
    """Return regional users, a front and a back end. The registry's servers are down from 20 s to 80 s."""
    tree = {
        "scenario": "front",
        "run": {"duration": "130s", "replications": 1},
        "network": {"regions": {"north": ["north-a"]}},
        "nodes": {"control": {"count": 3, "zones": ["north-a"]}},
        "registry": {registry: {"nodes": "control"}},
        "services": {
            "edge": {"region": "north", "instances": 2, "endpoints": {"page": [], "order": [{"call": "api"}]}},
            "api": {"region": "north", "cpu": "1ms"},
        },
        "traffic": {"users": {"to": "edge.page", "from": REGION, "arrivals": "poisson(20/s)", "timeout": "1s"}},
        "failures": {"down": {"at": "20s", "for": "60s", "crash": "control"}},
    }
    return sim.load(tree, changes)


def registries_of(scenario):
    return registry_kinds(scenario.forms["baseline"])


@pytest.mark.parametrize("kind", [name for name, one in REGISTRIES.items() if one.__module__.startswith("sim.")])
def test_users_outside_the_system_are_no_clients_of_its_registry(kind):
    if kind in ("dns", "kubernetes", "static"):
        assert not REGISTRIES[kind]._has_only_inside_clients
        return
    scenario = front_and_back(kind)
    assert registries_of(scenario) == {"edge": "dns", "api": kind}
    assert sim.run(scenario).select(source="users").table("errors").value.item() == 0.0


@pytest.mark.parametrize(
    "changes",
    [
        {"services.edge.registry": "etcd"},
        {"services.api.registry": "none"},
        {"services.pusher": "{steps: [{parallel: [{call: edge.page}]}]}"},
        {"services.pusher": "{steps: [{broadcast: edge.page}]}"},
        {"traffic.users.from": "{zone: north-a}"},
    ],
    ids=str,
)
def test_the_registry_lists_a_front_if_it_is_meant_for_it(changes):
    assert registries_of(front_and_back("etcd", **changes))["edge"] == "etcd"
